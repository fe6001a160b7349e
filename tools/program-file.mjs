// Strips symbols and debug information from an executable. Plain JavaScript without dependencies, like its caller tools/image.mjs.

const MAGIC = 0x7f454c46
const LOADED = 1

/**
 * Truncates a 64-bit little-endian ELF executable after its last loaded byte, which drops the symbol tables, debug information and
 * section headers. Like `strip`, but for any architecture.
 */
export function withoutSections(bytes) {
  if (bytes.readUInt32BE(0) !== MAGIC || bytes[4] !== 2 || bytes[5] !== 1) {
    throw new Error('this is no program of a 64-bit Linux')
  }
  const headersAt = Number(bytes.readBigUInt64LE(32))
  const headerSize = bytes.readUInt16LE(54)
  const count = bytes.readUInt16LE(56)
  const ends = Array.from({ length: count }, (_, index) => {
    const at = headersAt + index * headerSize
    const isLoaded = bytes.readUInt32LE(at) === LOADED
    return isLoaded ? Number(bytes.readBigUInt64LE(at + 8) + bytes.readBigUInt64LE(at + 32)) : 0
  })
  const kept = Buffer.from(bytes.subarray(0, Math.max(...ends)))
  kept.writeBigUInt64LE(0n, 40) // e_shoff: the offset of the section headers
  kept.fill(0, 58, 64) // e_shentsize, e_shnum and e_shstrndx
  return kept
}
