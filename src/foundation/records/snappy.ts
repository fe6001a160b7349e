// Snappy as Kafka uses it. Java writes the "xerial" framing (snappy-java's SnappyOutputStream): an 8-byte magic, two
// int32 versions, then chunks of [int32 length, raw Snappy block]. librdkafka and others also write a single raw block.
// This module reads both and writes the xerial framing. Raw blocks follow google/snappy's format_description.txt.
// Chronik has its own decoder so that it can limit the output size and handle malicious input safely.
// `scratch` holds a reused output buffer, and faster block decoders in WebAssembly.

import { corruptDataFault, type DecompressionStrictness, outputTooLargeFault } from './codec-fault.ts'
import { copyLiteral, copyMatch, hashFourBytes, fourBytesEqual } from './copy-match.ts'
import { int32At, putInt32 } from './batch-header.ts'
import type { DecompressionScratch } from './scratch/scratch.ts'

const XERIAL_MAGIC = Uint8Array.of(0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0x00)
const XERIAL_HEADER_BYTES = 16
/** The uncompressed chunk size that snappy-java uses. */
const CHUNK_BYTES = 32 * 1024
/**
 * An upper bound on the compression ratio (a 3-byte copy yields 64 bytes). A larger declared size is rejected before
 * allocating.
 */
const EXPANSION_MAX = 22
const HASH_BITS = 13

/**
 * Decompresses xerial-framed or raw Snappy data. Throws CodecFault. With `scratch`, the result may be a view of its
 * memory.
 */
export function snappyDecompress(
  sent: Uint8Array,
  maxBytes: number,
  strictness: DecompressionStrictness = 'strict',
  scratch?: DecompressionScratch,
): Uint8Array {
  const bytes = strictness === 'lenient' && isXerial(sent) ? asOneStream(sent) : sent
  const isFramed = isXerial(bytes)
  const length = snappyExpectedBytes(bytes, maxBytes)
  if (length > maxBytes) throw outputTooLargeFault(maxBytes)
  let out = scratch?.output ?? new Uint8Array(length)
  if (length > out.length) out = scratch!.large.grow(out.subarray(0, 0), length, length, length)
  let written = 0
  const decodeBlock = (from: number, end: number): void => {
    const raw = rawHeader(bytes, from, end)
    const limit = written + raw.length
    const decoded = scratch?.blockDecoders?.decode('snappy', bytes.subarray(raw.at, end), out, written, limit)
    if (decoded === undefined) decodeRaw(bytes, raw.at, end, out, written, limit)
    written = limit
  }
  if (isFramed) {
    for (let at = XERIAL_HEADER_BYTES; at < bytes.length;) {
      const end = at + 4 + int32At(bytes, at)
      decodeBlock(at + 4, end)
      at = end
    }
  } else {
    decodeBlock(0, bytes.length)
  }
  return out.subarray(0, written)
}

/** The size that the data declares. Throws CodecFault. */
export function snappyExpectedBytes(bytes: Uint8Array, maxBytes = Infinity): number {
  return isXerial(bytes) ? xerialLength(bytes, maxBytes) : rawHeader(bytes, 0, bytes.length).length
}

/** Compresses in the xerial framing, as Java's producer does. */
export function snappyCompress(bytes: Uint8Array): Uint8Array {
  const chunks = Math.ceil(bytes.length / CHUNK_BYTES)
  // Reserve 16 extra bytes per chunk, because an incompressible chunk grows by its length prefixes and a literal tag.
  const out = new Uint8Array(XERIAL_HEADER_BYTES + bytes.length + chunks * 16)
  out.set(XERIAL_MAGIC)
  putInt32(out, 8, 1)
  putInt32(out, 12, 1)
  const table = new Int32Array(1 << HASH_BITS)
  let at = XERIAL_HEADER_BYTES
  for (let from = 0; from < bytes.length; from += CHUNK_BYTES) {
    const to = Math.min(from + CHUNK_BYTES, bytes.length)
    const end = encodeRaw(bytes, from, to, out, at + 4, table)
    putInt32(out, at, end - at - 4)
    at = end
  }
  return out.subarray(0, at)
}

/**
 * Merges concatenated xerial streams and drops trailing bytes too short for a chunk length, because snappy-java accepts
 * both.
 */
function asOneStream(bytes: Uint8Array): Uint8Array {
  const out = new Uint8Array(bytes)
  let to = XERIAL_HEADER_BYTES
  for (let at = XERIAL_HEADER_BYTES; at + 4 <= bytes.length;) {
    if (isXerial(bytes, at)) {
      at += XERIAL_HEADER_BYTES
      continue
    }
    // Clamp an invalid chunk length instead of failing here. Decoding the merged stream reports the error.
    const length = Math.min(4 + Math.max(0, int32At(bytes, at)), bytes.length - at)
    copyLiteral(bytes, at, out, to, length)
    to += length
    at += length
  }
  return out.subarray(0, to)
}

function isXerial(bytes: Uint8Array, at = 0): boolean {
  if (bytes.length - at < XERIAL_HEADER_BYTES || bytes[at] !== XERIAL_MAGIC[0]) return false
  return XERIAL_MAGIC.every((byte, i) => bytes[at + i] === byte)
}

/** Validates the xerial framing and returns the total uncompressed size that the chunks declare. */
function xerialLength(bytes: Uint8Array, maxBytes: number): number {
  let total = 0
  for (let at = XERIAL_HEADER_BYTES; at < bytes.length;) {
    if (at + 4 > bytes.length) throw corruptDataFault('snappy: the data ends in the middle of a chunk length')
    const length = int32At(bytes, at)
    if (length <= 0 || length > bytes.length - at - 4) {
      throw corruptDataFault(`snappy: a chunk declares ${length} bytes, but ${bytes.length - at - 4} are left`)
    }
    total += rawHeader(bytes, at + 4, at + 4 + length).length
    if (total > maxBytes) throw outputTooLargeFault(maxBytes)
    at += 4 + length
  }
  return total
}

/** The declared length of a raw block and where its elements start. */
function rawHeader(bytes: Uint8Array, from: number, to: number): { length: number; at: number } {
  let length = 0
  let at = from
  for (let scale = 1; ; scale *= 128) {
    if (at >= to || at - from >= 5) throw corruptDataFault('snappy: the uncompressed length is not a valid varint')
    const byte = bytes[at++]!
    length += (byte & 0x7f) * scale
    if (byte < 0x80) break
  }
  if (length > (to - from) * EXPANSION_MAX) {
    throw corruptDataFault(`snappy: ${to - from} bytes can't decompress to the declared ${length}`)
  }
  return { length, at }
}

/** Decodes the elements in `source[at, end)` into exactly `out[start, limit)`. See also block-decoders.wat. */
function decodeRaw(source: Uint8Array, at: number, end: number, out: Uint8Array, start: number, limit: number): void {
  let to = start
  while (at < end) {
    const tag = source[at++]!
    const kind = tag & 3
    if (kind === 0) {
      let length = (tag >>> 2) + 1
      if (length > 60) {
        const extra = length - 60
        if (at + extra > end) throw corruptDataFault('snappy: the data ends in the middle of a literal length')
        length = 1
        for (let i = 0, scale = 1; i < extra; i++, scale *= 256) length += source[at++]! * scale
      }
      if (length > end - at || length > limit - to)
        throw corruptDataFault('snappy: a literal runs past the end of the input or the declared size')
      copyLiteral(source, at, out, to, length)
      at += length
      to += length
      continue
    }
    const operand = kind === 1 ? 1 : kind === 2 ? 2 : 4
    if (at + operand > end) throw corruptDataFault('snappy: the data ends in the middle of a back-reference')
    const length = kind === 1 ? ((tag >>> 2) & 7) + 4 : (tag >>> 2) + 1
    let distance = source[at]!
    if (kind === 1) distance |= (tag >>> 5) << 8
    else distance |= source[at + 1]! << 8
    if (kind === 3) distance = (distance | (source[at + 2]! << 16) | (source[at + 3]! << 24)) >>> 0
    at += operand
    if (distance === 0 || distance > to - start)
      throw corruptDataFault('snappy: a back-reference points outside the decompressed data')
    if (length > limit - to) throw corruptDataFault('snappy: a back-reference runs past the declared size')
    copyMatch(out, to, distance, length)
    to += length
  }
  if (to !== limit) throw corruptDataFault('snappy: the decompressed data is shorter than declared')
}

/**
 * Writes `source[from, to)` (at most 64 KiB) as a raw block at `out[at]`; returns where it ends. `table` holds, per
 * hash, the last position + 1; positions before `from` belong to earlier chunks and are not taken.
 */
function encodeRaw(
  source: Uint8Array,
  from: number,
  to: number,
  out: Uint8Array,
  at: number,
  table: Int32Array,
): number {
  let length = to - from
  for (; length >= 0x80; length >>>= 7) out[at++] = (length & 0x7f) | 0x80
  out[at++] = length
  let literalFrom = from
  let position = from
  let misses = 32
  while (position + 4 <= to) {
    const hash = hashFourBytes(source, position, HASH_BITS)
    const candidate = table[hash]! - 1
    table[hash] = position + 1
    if (candidate < from || !fourBytesEqual(source, candidate, position)) {
      position += misses++ >>> 5
      continue
    }
    let end = position + 4
    for (let match = candidate + 4; end < to && source[end] === source[match]; match++) end++
    if (literalFrom < position) at = emitLiteral(source, literalFrom, position, out, at)
    at = emitCopy(out, at, position - candidate, end - position)
    position = end
    literalFrom = end
    misses = 32
  }
  return literalFrom < to ? emitLiteral(source, literalFrom, to, out, at) : at
}

function emitLiteral(source: Uint8Array, from: number, to: number, out: Uint8Array, at: number): number {
  const length = to - from
  const less = length - 1
  if (less < 60) {
    out[at++] = less << 2
  } else if (less < 256) {
    out[at++] = 60 << 2
    out[at++] = less
  } else {
    out[at++] = 61 << 2
    out[at++] = less
    out[at++] = less >>> 8
  }
  copyLiteral(source, from, out, at, length)
  return at + length
}

/**
 * Writes a back-reference, split into Snappy copy elements of at most 64 bytes. The last element is kept at 4 bytes or
 * more, the minimum for the short encoding. `distance` must be below 64 KiB.
 */
function emitCopy(out: Uint8Array, at: number, distance: number, length: number): number {
  while (length > 0) {
    const piece = length > 67 ? 64 : length > 64 ? 60 : length
    if (piece >= 4 && piece <= 11 && distance < 2048) {
      out[at++] = 1 | ((piece - 4) << 2) | ((distance >>> 8) << 5)
      out[at++] = distance
    } else {
      out[at++] = 2 | ((piece - 1) << 2)
      out[at++] = distance
      out[at++] = distance >>> 8
    }
    length -= piece
  }
  return at
}
