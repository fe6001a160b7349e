// LZ4 as Kafka uses it: one frame with independent blocks. Anything else is rejected, because Kafka's
// `Lz4BlockInputStream` could not read it. The format follows lz4_Frame_format.md and lz4_Block_format.md. Chronik has
// its own decoder so that it can limit the output size and handle malicious input safely.
// `scratch` holds a reused output buffer, and faster block decoders in WebAssembly.

import { corruptDataFault, type DecompressionStrictness, outputTooLargeFault } from './codec-fault.ts'
import { copyLiteral, copyMatch, hashFourBytes, fourBytesEqual } from './copy-match.ts'
import type { DecompressionScratch } from './scratch/scratch.ts'
import { xxhash32 } from './xxhash32.ts'

const FRAME_MAGIC = 0x184d2204
const UNCOMPRESSED_BLOCK_BIT = 0x8000_0000
const VERSION = 0x40
const VERSION_MASK = 0xc0
const INDEPENDENT_BLOCKS = 0x20
const BLOCK_CHECKSUMS = 0x10
const CONTENT_SIZE = 0x08
const CONTENT_CHECKSUM = 0x04
const RESERVED_AND_DICTIONARY = 0x03
/** The id for 64 KiB blocks, which is what Java writes. */
const BLOCK_SIZE_ID = 4
const BLOCK_BYTES = 64 * 1024
const HASH_BITS = 13
/**
 * The format requires the last five bytes to be literals, and the last match to start at least twelve bytes before the
 * end.
 */
const LAST_LITERALS = 5
const MATCH_SAFE_DISTANCE = 12
/** An upper bound on the compression ratio, because each length byte adds at most 255 bytes of output. */
const EXPANSION_MAX = 256
const FIRST_OUTPUT_BYTES_MIN = 64 * 1024

interface Frame {
  readonly at: number
  readonly blockBytesMax: number
  readonly blockChecksums: boolean
  readonly contentChecksum: boolean
  readonly contentBytes: number | undefined
}

/**
 * Decompresses one LZ4 frame, or throws CodecFault. Lenient mode ignores the content size, the content checksum and
 * trailing bytes, like Kafka's reader. It also reads the blocks that Kafka's reader fails on or stops at, so that they
 * can be repaired. With `scratch`, the result may be a view of its memory.
 */
export function lz4Decompress(
  bytes: Uint8Array,
  maxBytes: number,
  strictness: DecompressionStrictness = 'strict',
  scratch?: DecompressionScratch,
): Uint8Array {
  const declared = readFrameHeader(bytes)
  const frame = strictness === 'strict' ? declared : { ...declared, contentBytes: undefined }
  if (frame.contentBytes !== undefined && frame.contentBytes > maxBytes) throw outputTooLargeFault(maxBytes)
  let out = scratch?.output ?? new Uint8Array(firstCapacity(frame, bytes.length, maxBytes))
  // Filling the reused memory first would keep its pages resident, in a thread that has no other use for them.
  if (scratch !== undefined && Math.min(maxBytes, bytes.length * EXPANSION_MAX) > out.length) {
    const expected = expectedBytes(bytes, frame)
    if (expected > out.length) out = scratch.large.grow(out.subarray(0, 0), 0, expected, maxBytes)
  }
  let written = 0
  let at = frame.at
  let hadEmptyBlock = false
  for (;;) {
    const word = littleEndian32(bytes, at)
    at += 4
    if (word === 0) break
    // Kafka's reader also takes an empty stored block for the end mark, which only a content checksum may follow.
    if (strictness === 'lenient' && word === UNCOMPRESSED_BLOCK_BIT && bytes.length - at <= 4) break
    const length = word % UNCOMPRESSED_BLOCK_BIT
    const trailer = frame.blockChecksums ? 4 : 0
    if (length > frame.blockBytesMax)
      throw corruptDataFault(`lz4: a block of ${length} bytes exceeds the block size of its frame`)
    if (length + trailer > bytes.length - at) throw corruptDataFault('lz4: a block is cut off')
    const stored = word >= UNCOMPRESSED_BLOCK_BIT
    const blockMax = stored ? length : Math.min(frame.blockBytesMax, length * EXPANSION_MAX)
    const needed = Math.min(written + blockMax, maxBytes)
    if (needed > out.length) {
      const kept = out.subarray(0, written)
      out = scratch?.large.grow(kept, needed, expectedBytes(bytes, frame), maxBytes) ?? doubled(kept, needed, maxBytes)
    }
    const limit = Math.min(written + blockMax, maxBytes)
    const start = written
    if (!stored) {
      written =
        scratch?.blockDecoders?.decode('lz4', bytes.subarray(at, at + length), out, written, limit) ??
        decodeBlock(bytes, at, at + length, out, written, limit, maxBytes, strictness)
    } else {
      if (length > limit - written) throw outputTooLargeFault(maxBytes)
      copyLiteral(bytes, at, out, written, length)
      written += length
    }
    if (written === start) hadEmptyBlock = true
    else if (hadEmptyBlock && strictness === 'strict') {
      throw corruptDataFault("lz4: data follows an empty block, at which Kafka's reader stops")
    }
    if (trailer > 0 && littleEndian32(bytes, at + length) !== xxhash32(bytes, at, at + length)) {
      throw corruptDataFault('lz4: a block checksum is wrong')
    }
    at += length + trailer
  }
  if (strictness === 'lenient') return out.subarray(0, written)
  if (frame.contentChecksum) {
    if (littleEndian32(bytes, at) !== xxhash32(out, 0, written)) {
      throw corruptDataFault('lz4: the content checksum is wrong')
    }
    at += 4
  }
  if (at !== bytes.length) throw corruptDataFault('lz4: there are extra bytes after the end of the frame')
  if (frame.contentBytes !== undefined && frame.contentBytes !== written) {
    throw corruptDataFault('lz4: the decompressed size differs from the size in the frame header')
  }
  return out.subarray(0, written)
}

/** Assumes that the blocks are full, except the last, which counts with its compressed size. Throws CodecFault. */
export const lz4ExpectedBytes = (bytes: Uint8Array): number => expectedBytes(bytes, readFrameHeader(bytes))

function expectedBytes(bytes: Uint8Array, frame: Frame): number {
  let [full, expected] = [0, 0]
  for (let at = frame.at; at + 4 <= bytes.length;) {
    const length = littleEndian32(bytes, at) % UNCOMPRESSED_BLOCK_BIT
    if (length === 0) break
    expected = full + Math.min(frame.blockBytesMax, length)
    full += Math.min(frame.blockBytesMax, length * EXPANSION_MAX)
    at += 4 + length + (frame.blockChecksums ? 4 : 0)
  }
  return expected
}

/** Compresses to one LZ4 frame as Java's producer does, with independent 64 KiB blocks and only a header checksum. */
export function lz4Compress(bytes: Uint8Array): Uint8Array {
  const blocks = Math.ceil(bytes.length / BLOCK_BYTES)
  const out = new Uint8Array(bytes.length + blocks * 4 + 16)
  putLittleEndian32(out, 0, FRAME_MAGIC)
  out[4] = VERSION | INDEPENDENT_BLOCKS
  out[5] = BLOCK_SIZE_ID << 4
  out[6] = xxhash32(out, 4, 6) >>> 8
  let at = 7
  const table = new Int32Array(1 << HASH_BITS)
  const scratch = new Uint8Array(BLOCK_BYTES + Math.ceil(BLOCK_BYTES / 255) + 16)
  for (let from = 0; from < bytes.length; from += BLOCK_BYTES) {
    const to = Math.min(from + BLOCK_BYTES, bytes.length)
    const length = encodeBlock(bytes, from, to, scratch, table)
    if (length < to - from) {
      putLittleEndian32(out, at, length)
      out.set(scratch.subarray(0, length), at + 4)
      at += 4 + length
    } else {
      putLittleEndian32(out, at, UNCOMPRESSED_BLOCK_BIT + (to - from))
      out.set(bytes.subarray(from, to), at + 4)
      at += 4 + to - from
    }
  }
  putLittleEndian32(out, at, 0)
  return out.subarray(0, at + 4)
}

function readFrameHeader(bytes: Uint8Array): Frame {
  if (bytes.length < 7 || littleEndian32(bytes, 0) !== FRAME_MAGIC)
    throw corruptDataFault('lz4: the data does not begin with an LZ4 frame')
  const flags = bytes[4]!
  const sizeId = bytes[5]! >>> 4
  if ((flags & VERSION_MASK) !== VERSION || (flags & RESERVED_AND_DICTIONARY) !== 0) {
    throw corruptDataFault('lz4: the frame has an unsupported version or flags')
  }
  if ((flags & INDEPENDENT_BLOCKS) === 0) throw corruptDataFault('lz4: dependent blocks are not supported')
  if (sizeId < 4 || sizeId > 7 || (bytes[5]! & 0x8f) !== 0)
    throw corruptDataFault('lz4: the block size in the frame header is invalid')
  const withSize = (flags & CONTENT_SIZE) !== 0
  const checksumAt = withSize ? 14 : 6
  if (bytes.length <= checksumAt) throw corruptDataFault('lz4: the frame header is cut off')
  if (bytes[checksumAt] !== ((xxhash32(bytes, 4, checksumAt) >>> 8) & 0xff)) {
    throw corruptDataFault('lz4: the header checksum is wrong')
  }
  return {
    at: checksumAt + 1,
    blockBytesMax: 1 << (8 + 2 * sizeId),
    blockChecksums: (flags & BLOCK_CHECKSUMS) !== 0,
    contentChecksum: (flags & CONTENT_CHECKSUM) !== 0,
    contentBytes: withSize ? littleEndian32(bytes, 10) * 0x1_0000_0000 + littleEndian32(bytes, 6) : undefined,
  }
}

/**
 * The initial output capacity: the declared size if it is plausible, or else an estimate. The buffer grows as needed.
 */
function firstCapacity(frame: Frame, inputBytes: number, maxBytes: number): number {
  const possible = Math.min(maxBytes, inputBytes * EXPANSION_MAX)
  const wanted = frame.contentBytes ?? Math.max(FIRST_OUTPUT_BYTES_MIN, inputBytes * 4)
  return Math.min(wanted, possible)
}

function doubled(written: Uint8Array, needed: number, maxBytes: number): Uint8Array<ArrayBuffer> {
  const grown = new Uint8Array(Math.min(maxBytes, Math.max(needed, written.length * 2)))
  grown.set(written)
  return grown
}

/**
 * Decodes `source[at, end)` into `out` from `start`, not beyond `limit`; returns where the output ends. See also
 * block-decoders.wat.
 */
function decodeBlock(
  source: Uint8Array,
  at: number,
  end: number,
  out: Uint8Array,
  start: number,
  limit: number,
  maxBytes: number,
  strictness: DecompressionStrictness,
): number {
  let to = start
  let lastMatchAt: number | undefined
  const overflow = (): Error =>
    limit === maxBytes
      ? outputTooLargeFault(maxBytes)
      : corruptDataFault('lz4: a block is larger than its frame allows')
  while (at < end) {
    const token = source[at++]!
    let literals = token >>> 4
    if (literals === 15) {
      let byte = 255
      while (byte === 255) {
        if (at >= end) throw corruptDataFault('lz4: a block ends in the middle of a length field')
        byte = source[at++]!
        literals += byte
      }
    }
    if (literals > end - at) throw corruptDataFault('lz4: a block ends in the middle of its literals')
    if (literals > limit - to) throw overflow()
    copyLiteral(source, at, out, to, literals)
    at += literals
    to += literals
    if (at === end) {
      // liblz4, which Java and librdkafka use, relies on these distances.
      const endsEarly =
        lastMatchAt !== undefined && (literals < LAST_LITERALS || to - lastMatchAt < MATCH_SAFE_DISTANCE)
      if (endsEarly && strictness === 'strict')
        throw corruptDataFault('lz4: a match is too close to the end of its block')
      return to
    }
    if (at + 2 > end) throw corruptDataFault('lz4: a block ends in the middle of a match offset')
    const distance = source[at]! | (source[at + 1]! << 8)
    at += 2
    if (distance === 0 || distance > to - start)
      throw corruptDataFault('lz4: a back-reference points outside the data decompressed from its block')
    let length = (token & 15) + 4
    if (length === 19) {
      let byte = 255
      while (byte === 255) {
        if (at >= end) throw corruptDataFault('lz4: a block ends in the middle of a length field')
        byte = source[at++]!
        length += byte
      }
    }
    if (length > limit - to) throw overflow()
    copyMatch(out, to, distance, length)
    lastMatchAt = to
    to += length
  }
  throw corruptDataFault('lz4: a block is malformed: it does not end with literal bytes')
}

/** Writes `source[from, to)` (at most 64 KiB) as one block at the start of `out`; returns its length. */
function encodeBlock(source: Uint8Array, from: number, to: number, out: Uint8Array, table: Int32Array): number {
  const matchStartEnd = to - MATCH_SAFE_DISTANCE
  const matchEnd = to - LAST_LITERALS
  let at = 0
  let literalFrom = from
  let position = from
  let misses = 64
  while (position <= matchStartEnd) {
    const hash = hashFourBytes(source, position, HASH_BITS)
    const candidate = table[hash]! - 1
    table[hash] = position + 1
    if (candidate < from || !fourBytesEqual(source, candidate, position)) {
      position += misses++ >>> 6
      continue
    }
    let end = position + 4
    for (let match = candidate + 4; end < matchEnd && source[end] === source[match]; match++) end++
    at = emitSequence(source, literalFrom, position, out, at, end - position - 4)
    const distance = position - candidate
    out[at] = distance
    out[at + 1] = distance >>> 8
    at += 2
    if (end - position - 4 >= 15) at = emitLength(out, at, end - position - 4 - 15)
    position = end
    literalFrom = end
    misses = 64
  }
  return emitSequence(source, literalFrom, to, out, at, 0)
}

/**
 * Writes a sequence's token and literals. `extra` is the match length minus four, or 0 for the last sequence, which has
 * no match.
 */
function emitSequence(
  source: Uint8Array,
  from: number,
  to: number,
  out: Uint8Array,
  at: number,
  extra: number,
): number {
  const literals = to - from
  out[at++] = (Math.min(literals, 15) << 4) | Math.min(extra, 15)
  if (literals >= 15) at = emitLength(out, at, literals - 15)
  copyLiteral(source, from, out, at, literals)
  return at + literals
}

function emitLength(out: Uint8Array, at: number, rest: number): number {
  for (; rest >= 255; rest -= 255) out[at++] = 255
  out[at++] = rest
  return at
}

/** Reads an unsigned 32-bit integer. Throws CodecFault past the end of the input. */
function littleEndian32(bytes: Uint8Array, at: number): number {
  if (at + 4 > bytes.length) throw corruptDataFault('lz4: the frame is cut off')
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0
}

function putLittleEndian32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value
  bytes[at + 1] = value >>> 8
  bytes[at + 2] = value >>> 16
  bytes[at + 3] = value >>> 24
}
