// The compression codecs of record batches, with Kafka's ids and names. `compress` and `decompress` are synchronous and
// pure. Decompression is bounded: a declared size is checked before anything is allocated, and the output never exceeds
// the caller's limit. gzip and zstd come from Node; snappy and lz4 are implemented here. Each decoder has a fast path
// in scratch/, which reuses its memory. Whatever that path does not accept is decoded again without it, so every fault
// comes from the portable decoders.

import {
  constants,
  crc32,
  createGunzip,
  createInflateRaw,
  createZstdDecompress,
  gunzipSync,
  gzipSync,
  inflateRawSync,
  zstdCompressSync,
  zstdDecompressSync,
} from 'node:zlib'
import { assert, unreachable } from '#foundation/base/assert.ts'
import { CodecFault, corruptDataFault, type DecompressionStrictness, outputTooLargeFault } from './codec-fault.ts'
import { lz4Compress, lz4Decompress } from './lz4.ts'
import { SCRATCH_OUTPUT_BYTES } from './scratch/block-decoders.ts'
import { DecompressionScratch } from './scratch/scratch.ts'
import { zstdExpectedBytes } from './scratch/zstd-frame.ts'
import { snappyCompress, snappyDecompress } from './snappy.ts'
import {
  type DecodedStream,
  ConcatenatedStreamDecoder,
  gzipExpectedBytes,
  type LargeOutputPlan,
  type ZlibStreamFormat,
} from './stream-decoder.ts'

export type Codec = 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd'

/** The codecs, indexed by the id in the lowest three bits of a batch's attributes. */
export const CODECS: readonly Codec[] = ['none', 'gzip', 'snappy', 'lz4', 'zstd']

export const codecId = (codec: Codec): number => CODECS.indexOf(codec)

/** Undefined for the ids 5 to 7, which Kafka does not assign. */
export const codecOf = (id: number): Codec | undefined => CODECS[id]

/**
 * The default limit on a batch's decompressed size. Kafka has no such limit, because it streams. A batch of the default
 * maximum size stays below it at any realistic compression ratio.
 */
export const UNCOMPRESSED_BYTES_MAX = 64 * 1024 * 1024
/** The same for a topic whose batches the event loop decodes, to check their jobs or schema ids. */
export const CHECKED_UNCOMPRESSED_BYTES_MAX = 2 * 1024 * 1024

/**
 * The decompression limit for batches that are already in a log. It is effectively unlimited, because their size was
 * checked on append.
 */
export const STORED_UNCOMPRESSED_BYTES_MAX = 0x7fff_ffff

const GZIP_TRAILER_BYTES = 8
const OUTPUT_CHUNK_BYTES_MIN = 16 * 1024
const OUTPUT_CHUNK_BYTES_MAX = 1024 * 1024

/**
 * The zlib options for decoding one of several concatenated streams. The output chunk is small, because a batch may
 * contain thousands of tiny streams.
 */
const smallChunkOptions = (input: Uint8Array, maxBytes: number) => ({
  ...zlibOptions(input, maxBytes),
  chunkSize: OUTPUT_CHUNK_BYTES_MIN,
})

const DEFLATE_STREAMS: ZlibStreamFormat = {
  create: createInflateRaw,
  finish: constants.Z_FINISH,
  decodeFirst: (input, maxBytes) => inflated(inflateRawSync(input, smallChunkOptions(input, maxBytes))),
}

const SMALL_GZIP_BYTES_MAX = 256 * 1024

const GZIP_MEMBERS: ZlibStreamFormat = {
  create: createGunzip,
  finish: constants.Z_FINISH,
  decodeFirst: (input, maxBytes) => inflated(gunzipSync(input, zlibOptions(input, maxBytes))),
}

const ZSTD_FRAMES: ZlibStreamFormat = {
  create: createZstdDecompress,
  finish: constants.ZSTD_e_end,
  decodeFirst: (input, maxBytes) => inflated(zstdDecompressSync(input, smallChunkOptions(input, maxBytes))),
}

/**
 * Shared by all callers on this thread. That is safe because it is only borrowed synchronously, and no result depends
 * on its content.
 */
const threadScratch = new DecompressionScratch()

export type DecompressResult =
  | { readonly kind: 'ok'; readonly bytes: Uint8Array }
  /** Malformed input; the message says how. */
  | { readonly kind: 'corrupt'; readonly message: string }
  /** The output would exceed `maxBytes`. */
  | { readonly kind: 'too-large'; readonly message: string }

/** Decompresses at most `maxBytes`. The codec `none` returns the input itself. */
export function decompress(
  codec: Codec,
  bytes: Uint8Array,
  maxBytes: number,
  strictness: DecompressionStrictness = 'strict',
): DecompressResult {
  return threadScratch.borrow(() => {
    const result = decompressUsing(threadScratch, codec, bytes, maxBytes, strictness)
    if (result.kind !== 'ok') return result
    threadScratch.large.free(result.bytes)
    return threadScratch.holds(result.bytes) ? { kind: 'ok', bytes: Buffer.from(result.bytes) } : result
  })
}

/**
 * Decompresses strictly, and calls `inspect` with the result. This saves `decompress`'s allocation and copy, because
 * the bytes may be in reused memory. So `inspect` must not keep or return them, and must not decompress anything
 * itself.
 */
export function inspectDecompressed<T>(
  codec: Codec,
  bytes: Uint8Array,
  maxBytes: number,
  inspect: (result: DecompressResult) => T,
): T {
  return threadScratch.borrow(() => inspect(decompressUsing(threadScratch, codec, bytes, maxBytes, 'strict')))
}

/**
 * Like `inspectDecompressed`, but gives up on gzip or zstd that can't be decoded in the reused memory, and on any output
 * that exceeds it. It then returns undefined, as it does for a fault.
 */
export function inspectIfSmall<T>(codec: Codec, bytes: Uint8Array, inspect: (payload: Uint8Array) => T): T | undefined {
  return threadScratch.borrow(() => {
    if (codec === 'gzip' || codec === 'zstd') {
      const payload = threadScratch.tryDecode(codec, bytes, SCRATCH_OUTPUT_BYTES)
      return payload && inspect(payload)
    }
    const result = decompressUsing(threadScratch, codec, bytes, SCRATCH_OUTPUT_BYTES, 'strict')
    return result.kind === 'ok' ? inspect(result.bytes) : undefined
  })
}

/** With a `scratch`, the bytes are valid only until its next use. Without one, only the portable decoders run. */
export function decompressUsing(
  scratch: DecompressionScratch | undefined,
  codec: Codec,
  bytes: Uint8Array,
  maxBytes: number,
  strictness: DecompressionStrictness,
): DecompressResult {
  try {
    return { kind: 'ok', bytes: decompressed(scratch, codec, bytes, maxBytes, strictness) }
  } catch (error) {
    return faultOf(error, codec)
  }
}

/** Decompresses strictly, then retries leniently, to accept everything that Kafka's reader does. */
export function decompressWithLenientFallback(codec: Codec, bytes: Uint8Array, maxBytes: number): DecompressResult {
  const strict = decompress(codec, bytes, maxBytes)
  return strict.kind === 'corrupt' ? decompress(codec, bytes, maxBytes, 'lenient') : strict
}

/**
 * `level` is as in Kafka's `compression.gzip.level` and `compression.zstd.level`. If it is omitted, the codec's default
 * applies.
 */
export function compress(codec: Codec, bytes: Uint8Array, level?: number): Uint8Array {
  switch (codec) {
    case 'none':
      return bytes
    case 'gzip':
      return gzipSync(bytes, level === undefined ? {} : { level })
    case 'snappy':
      return snappyCompress(bytes)
    case 'lz4':
      return lz4Compress(bytes)
    case 'zstd':
      return zstdCompressSync(bytes, {
        params: level === undefined ? {} : { [constants.ZSTD_c_compressionLevel]: level },
      })
    default:
      return unreachable(codec)
  }
}

function decompressed(
  scratch: DecompressionScratch | undefined,
  codec: Codec,
  bytes: Uint8Array,
  maxBytes: number,
  strictness: DecompressionStrictness,
): Uint8Array {
  switch (codec) {
    case 'none':
      if (bytes.length > maxBytes) throw new CodecFault('too-large', `more than ${maxBytes} bytes`)
      return bytes
    case 'gzip':
      if (strictness === 'strict') return wholeStreams(scratch, codec, bytes, maxBytes)
      return leadingGzip(bytes, maxBytes, scratch && { outputs: scratch.large, expectedBytes: 0 })
    case 'snappy':
      return snappyDecompress(bytes, maxBytes, strictness, scratch)
    case 'lz4':
      return lz4Decompress(bytes, maxBytes, strictness, scratch)
    case 'zstd':
      return wholeStreams(scratch, codec, bytes, maxBytes)
    default:
      return unreachable(codec)
  }
}

/** Node's functions return small output. They would hold large output twice, first in chunks and then in one piece. */
function wholeStreams(
  scratch: DecompressionScratch | undefined,
  codec: 'gzip' | 'zstd',
  bytes: Uint8Array,
  maxBytes: number,
): Uint8Array {
  const whole = codec === 'gzip' ? wholeGzip : wholeZstd
  if (scratch === undefined) return whole(bytes, maxBytes)
  if (maxBytes < SCRATCH_OUTPUT_BYTES) return scratch.tryDecode(codec, bytes, maxBytes) ?? whole(bytes, maxBytes)
  const expectedBytes = codec === 'gzip' ? gzipExpectedBytes(bytes) : zstdExpectedBytes(bytes)
  if (expectedBytes <= SCRATCH_OUTPUT_BYTES) {
    try {
      // Well-formed gzip gets past the reused decoder only if it is large, and `whole` would leave that much garbage.
      const wholeBytesMax = codec === 'gzip' ? SMALL_GZIP_BYTES_MAX : SCRATCH_OUTPUT_BYTES
      return scratch.tryDecode(codec, bytes, maxBytes) ?? whole(bytes, wholeBytesMax)
    } catch (error) {
      if (faultOf(error, codec).kind !== 'too-large') throw error
    }
  }
  const format = codec === 'gzip' ? GZIP_MEMBERS : ZSTD_FRAMES
  const large = { outputs: scratch.large, expectedBytes: Math.max(expectedBytes, SCRATCH_OUTPUT_BYTES + 1) }
  const decoder = new ConcatenatedStreamDecoder(format, maxBytes, large)
  try {
    if (codec === 'zstd') decodeZstdFrames(decoder, bytes, 0)
    else if (decoder.decode(bytes, 0) !== bytes.length) throw extraGzipBytesFault()
    return decoder.output()
  } finally {
    decoder.close()
  }
}

const extraGzipBytesFault = (): CodecFault =>
  corruptDataFault('gzip: there are extra bytes after the end of the stream')

/** Decompresses all gzip members and rejects trailing bytes, which Node can silently ignore. */
function wholeGzip(bytes: Uint8Array, maxBytes: number): Uint8Array {
  const { buffer, consumed } = inflated(gunzipSync(bytes, zlibOptions(bytes, maxBytes)))
  if (consumed !== bytes.length) throw extraGzipBytesFault()
  return buffer
}

/**
 * Decompresses gzip like Java, ignoring any bytes after the last member. Node ignores them only if they begin with a
 * zero.
 */
function leadingGzip(bytes: Uint8Array, maxBytes: number, large: LargeOutputPlan | undefined): Uint8Array {
  if (!isGzipMemberAt(bytes, 0)) throw corruptDataFault('gzip: the data contains no gzip stream')
  const decoder = new ConcatenatedStreamDecoder(DEFLATE_STREAMS, maxBytes, large)
  try {
    for (let at = 0; isGzipMemberAt(bytes, at); at += GZIP_TRAILER_BYTES) {
      const from = decoder.length
      at = decoder.decode(bytes, Math.min(gzipHeaderEnd(bytes, at), bytes.length))
      if (at + GZIP_TRAILER_BYTES > bytes.length) throw corruptDataFault('gzip: the trailer is cut off')
      const crc = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
      if (crc >>> 0 !== crc32(decoder.output(from))) throw corruptDataFault('gzip: the checksum is wrong')
      decoder.reset()
    }
    return decoder.output()
  } finally {
    decoder.close()
  }
}

const isGzipMemberAt = (bytes: Uint8Array, at: number): boolean => bytes[at] === 0x1f && bytes[at + 1] === 0x8b

/**
 * Returns the end of a gzip header (RFC 1952): ten bytes, then, depending on the flags, an extra field, a name, a
 * comment and a checksum.
 */
function gzipHeaderEnd(bytes: Uint8Array, from: number): number {
  const flags = bytes[from + 3] ?? 0
  let at = from + 10
  if ((flags & 0x04) !== 0) at += 2 + (bytes[at] ?? 0) + 256 * (bytes[at + 1] ?? 0)
  for (const text of [0x08, 0x10]) {
    if ((flags & text) !== 0) at = bytes.indexOf(0, at) + 1 || bytes.length
  }
  return at + (flags & 0x02)
}

/**
 * Decompresses all concatenated zstd frames. Node decodes only one frame per call, so any further frames are decoded in
 * a loop.
 */
function wholeZstd(bytes: Uint8Array, maxBytes: number): Uint8Array {
  const { buffer, consumed } = inflated(zstdDecompressSync(bytes, zlibOptions(bytes, maxBytes)))
  if (consumed === 0) throw corruptDataFault('zstd: the data contains no frame')
  if (buffer.length > maxBytes) throw outputTooLargeFault(maxBytes)
  if (consumed === bytes.length) return buffer
  const decoder = new ConcatenatedStreamDecoder(ZSTD_FRAMES, maxBytes - buffer.length)
  try {
    decodeZstdFrames(decoder, bytes, consumed)
    return Buffer.concat([buffer, decoder.output()])
  } finally {
    decoder.close()
  }
}

function decodeZstdFrames(decoder: ConcatenatedStreamDecoder, bytes: Uint8Array, from: number): void {
  for (let at = from; at < bytes.length;) {
    const end = decoder.decode(bytes, at)
    if (end === at) throw corruptDataFault('zstd: there are extra bytes after the last frame')
    at = end
  }
}

/** Unpacks the result of a zlib call with the `info` option, which Node's type declarations do not describe. */
function inflated(result: unknown): DecodedStream {
  assert(typeof result === 'object' && result !== null, 'zlib gave no result')
  assert('buffer' in result && result.buffer instanceof Uint8Array, 'zlib gave no buffer')
  assert('engine' in result && typeof result.engine === 'object', 'zlib gave no engine')
  const engine = result.engine
  assert(engine !== null && 'bytesWritten' in engine, 'zlib gave no count')
  assert(typeof engine.bytesWritten === 'number', 'zlib gave no count')
  return { buffer: result.buffer, consumed: engine.bytesWritten }
}

function zlibOptions(bytes: Uint8Array, maxBytes: number): { maxOutputLength: number; chunkSize: number; info: true } {
  const guess = Math.min(bytes.length * 4, maxBytes, OUTPUT_CHUNK_BYTES_MAX)
  return { maxOutputLength: Math.max(maxBytes, 1), chunkSize: Math.max(guess, OUTPUT_CHUNK_BYTES_MIN), info: true }
}

function faultOf(error: unknown, codec: Codec): DecompressResult {
  if (error instanceof CodecFault) return { kind: error.kind, message: error.message }
  if (error instanceof Error && 'code' in error && typeof error.code === 'string') {
    if (error.code === 'ERR_BUFFER_TOO_LARGE') {
      return { kind: 'too-large', message: `${codec}: decompresses to more than allowed` }
    }
    if (error.code.startsWith('Z_') || error.code.startsWith('ZSTD_')) {
      return { kind: 'corrupt', message: `${codec}: ${error.message}` }
    }
  }
  throw error
}
