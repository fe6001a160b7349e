// Checks the outline of a zstd frame (RFC 8878, section 3.1.1) without decoding it.

const MAGIC = [0x28, 0xb5, 0x2f, 0xfd]
const SINGLE_SEGMENT = 0x20
const CONTENT_CHECKSUM = 0x04
const RESERVED_AND_DICTIONARY = 0x0b
const BLOCK_HEADER_BYTES = 3
const RLE_BLOCK = 1
const COMPRESSED_BLOCK = 2
const BLOCK_BYTES_MAX = 128 * 1024

export interface ZstdFrameOutline {
  /** A lower bound on the window size. */
  readonly windowBytes: number
  /** The declared size of the content, if there is one. */
  readonly contentBytes: number | undefined
}

/** Returns undefined unless `bytes` is exactly one complete frame without a dictionary. */
export function outlineOfSoleZstdFrame(bytes: Uint8Array): ZstdFrameOutline | undefined {
  if (bytes.length < 6 || !MAGIC.every((byte, at) => bytes[at] === byte)) return undefined
  const descriptor = bytes[4]!
  if ((descriptor & RESERVED_AND_DICTIONARY) !== 0) return undefined
  // A single-segment frame has no byte for its window, which is as large as its content.
  const isSingleSegment = (descriptor & SINGLE_SEGMENT) !== 0
  const [sizeAt, sizeBytes] = [sizeFieldAt(descriptor), sizeFieldBytes(descriptor)]
  const trailerBytes = (descriptor & CONTENT_CHECKSUM) === 0 ? 0 : 4
  if (endOfBlocks(bytes, sizeAt + sizeBytes) !== bytes.length - trailerBytes) return undefined
  let size = 0
  for (let i = sizeBytes - 1; i >= 0; i--) size = size * 256 + bytes[sizeAt + i]!
  if (sizeBytes === 2) size += 256
  return {
    windowBytes: isSingleSegment ? size : 2 ** (10 + (bytes[5]! >>> 3)),
    contentBytes: sizeBytes === 0 ? undefined : size,
  }
}

const sizeFieldAt = (descriptor: number): number => ((descriptor & SINGLE_SEGMENT) !== 0 ? 5 : 6)
const sizeFieldBytes = (descriptor: number): number =>
  (descriptor & SINGLE_SEGMENT) !== 0 || descriptor >>> 6 > 0 ? 1 << (descriptor >>> 6) : 0

/** Of the first frame. It assumes that the blocks are full, except the last, which counts with its compressed size. */
export function zstdExpectedBytes(bytes: Uint8Array): number {
  if (bytes.length < 6 || bytes[0] !== MAGIC[0]) return 0
  let expected = 0
  for (let at = sizeFieldAt(bytes[4]!) + sizeFieldBytes(bytes[4]!); at + BLOCK_HEADER_BYTES <= bytes.length;) {
    const header = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16)
    const [type, size] = [(header >>> 1) & 3, header >>> 3]
    if ((header & 1) === 1) return expected + size
    expected += type === COMPRESSED_BLOCK ? BLOCK_BYTES_MAX : size
    at += BLOCK_HEADER_BYTES + (type === RLE_BLOCK ? 1 : size)
  }
  return 0
}

function endOfBlocks(bytes: Uint8Array, from: number): number | undefined {
  for (let at = from; at + BLOCK_HEADER_BYTES <= bytes.length;) {
    const header = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16)
    const type = (header >>> 1) & 3
    const size = header >>> 3
    // An empty compressed block is malformed, but zstd does not notice that when it streams.
    if (type === COMPRESSED_BLOCK && size === 0) return undefined
    at += BLOCK_HEADER_BYTES + (type === RLE_BLOCK ? 1 : size)
    if ((header & 1) === 1) return at
  }
  return undefined
}
