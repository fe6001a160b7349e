// The most recent batches of one log, cached in memory as contiguous chunks up to the log end. Appends are copied into
// the chunks, so that network buffers can be freed early and many small batches share one allocation. Bytes in a chunk
// never change.
//
// A chunk is *held* in memory while its only copy on disk is in the journal. It becomes *clean*, and may be evicted,
// once it is in a segment file. A *pooled* chunk takes further appends, and its memory is reused after eviction.

import { assert } from '#foundation/base/assert.ts'
import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { pushTightly } from '#foundation/base/collections/push-tightly.ts'
import {
  baseOffsetAt,
  batchBytesAt,
  lastOffsetAt,
  maxTimestampAt,
  type BatchSummary,
} from '#foundation/records/batch-header.ts'
import { newTailAppend, type TailAppend } from './tail-append.ts'
import { COPIED_APPEND_BYTES_MAX, type ReadRequest, type LogReadResult } from '../store.ts'
import { SHARED_CHUNK_BYTES_MAX, type TailCache, TailChunk } from './tail-cache.ts'

/**
 * The chunk size that an active log reaches after a few appends. Allocating a smaller buffer costs more CPU time than
 * the appends that fill it.
 */
const SMALL_CHUNK_BYTES = 8 * 1024
/** A shared chunk must fit at least this many appends, or too much of it would be wasted. */
const APPENDS_PER_CHUNK_MIN = 3
/** Limits the linear scan by which a read finds its first batch in a chunk. */
export const APPENDS_PER_CHUNK_MAX = 96

export class LogTail {
  readonly #cache: TailCache
  /** Entries before index `#from` have been evicted and are undefined. */
  #chunks: (TailChunk | undefined)[] = []
  #from = 0
  /** The index of the first chunk that is not fully in a segment file yet. */
  #heldFrom = 0
  /** Bytes appended since the last `markClean`. */
  #newBytes = 0
  /** The value of `#newBytes` at the last `markClean`. */
  #earlierBytes = 0

  constructor(cache: TailCache) {
    this.#cache = cache
  }

  /**
   * Adds batches to the tail. The memory of the returned append stays valid until `markClean` is called with its end
   * offset or a later one.
   */
  append(data: Uint8Array, batches: readonly BatchSummary[]): TailAppend {
    const base = batches[0]!.baseOffset
    const end = asOffset(batches[batches.length - 1]!.lastOffset + 1)
    let maxTimestampMs = -1
    for (const batch of batches) maxTimestampMs = Math.max(maxTimestampMs, batch.maxTimestampMs)
    const chunk = this.#openChunkFor(data) ?? this.#newChunkFor(data, base)
    if (chunk.isPooled) chunk.memory.set(data, chunk.to)
    const piece = newTailAppend({ base, end, bytes: data.length, maxTimestampMs }, chunk.memory, chunk.to)
    this.#extend(chunk, piece)
    return piece
  }

  /**
   * Adds a batch to `piece`, the log's last append, which no write may have seen yet. Returns false and does nothing
   * unless it fits directly behind that append in memory.
   */
  merge(piece: TailAppend, data: Uint8Array, batch: BatchSummary): boolean {
    const chunk = this.#openChunkFor(data)
    if (chunk?.memory !== piece.memory) return false
    // `blobBytes` is the append's size in the journal, and 0 until it is written there.
    assert(piece.blobBytes === 0 && piece.at + piece.bytes === chunk.to, 'only the last, unwritten append may grow')
    chunk.memory.set(data, chunk.to)
    piece.maxTimestampMs = Math.max(piece.maxTimestampMs, batch.maxTimestampMs)
    piece.end = asOffset(batch.lastOffset + 1)
    piece.bytes += data.length
    chunk.to += data.length
    chunk.end = piece.end
    this.#newBytes += data.length
    return true
  }

  /**
   * Adds an append that recovery loaded, without copying it. Consecutive appends that share a buffer must fill it from
   * its start.
   */
  adopt(piece: TailAppend): void {
    const { base, memory } = piece
    const last = this.#chunks.at(-1)
    this.#extend(last?.memory === memory ? last : this.#addChunk(base, { memory, isPooled: false }), piece)
  }

  #extend(chunk: TailChunk, { bytes, end }: TailAppend): void {
    chunk.to += bytes
    chunk.end = end
    this.#newBytes += bytes
    this.#cache.appended(chunk)
  }

  #openChunkFor(data: Uint8Array): TailChunk | undefined {
    const last = this.#chunks.at(-1)
    const isOpen = last?.state === 'held' && last.isPooled
    return isOpen && last.to + data.length <= last.memory.length ? last : undefined
  }

  #newChunkFor(data: Uint8Array, base: Offset): TailChunk {
    const isPooled = data.length <= COPIED_APPEND_BYTES_MAX
    const memory = isPooled ? this.#cache.poolFor(data.length).take(this.#chunkSizeFor(data.length)) : data
    return this.#addChunk(base, { memory, isPooled })
  }

  #addChunk(base: Offset, place: Pick<TailChunk, 'memory' | 'isPooled'>): TailChunk {
    const chunk = new TailChunk(base, place, this)
    this.#cache.hold(chunk)
    this.#chunks = pushTightly(this.#chunks, chunk)
    return chunk
  }

  /**
   * Chooses a new chunk's size. Spare capacity grows with the log's recent traffic, so thousands of quiet logs use
   * little memory. Shared chunks are sized in powers of two, so that the pool can reuse them across logs.
   */
  #chunkSizeFor(bytes: number): number {
    const recentBytes = this.#newBytes + this.#earlierBytes
    const wanted = Math.max(Math.min(2 * recentBytes, SMALL_CHUNK_BYTES), recentBytes / 8)
    const allowed = Math.min(wanted, SHARED_CHUNK_BYTES_MAX, bytes * APPENDS_PER_CHUNK_MAX)
    const shared = (1 << 30) >>> (Math.clz32(allowed) - 1)
    return shared >= APPENDS_PER_CHUNK_MIN * bytes ? shared : bytes
  }

  /** Records that everything below `offset` is in a segment file, and that no write references its bytes any more. */
  markClean(offset: Offset): void {
    this.#earlierBytes = this.#newBytes
    this.#newBytes = 0
    // Re-read the index on each iteration: cleaning a chunk may evict others and shift the array.
    while ((this.#chunks[this.#heldFrom]?.end ?? Infinity) <= offset) {
      this.#cache.clean(this.#chunks[this.#heldFrom++]!)
    }
  }

  /**
   * Like `markClean`, but the chunks' memory is not returned to the pool, because the journal may still be writing it.
   * The data below `offset` must be in a segment or deleted.
   */
  markCleanWithoutReuse(offset: Offset): void {
    for (let i = this.#heldFrom; (this.#chunks[i]?.end ?? Infinity) <= offset; i++) {
      this.#chunks[i]!.isPooled = false
    }
    this.markClean(offset)
  }

  truncate(offset: Offset): void {
    while ((this.#chunks.at(-1)?.base ?? -1) >= offset) this.#cache.drop(this.#chunks.pop()!)
    this.#heldFrom = Math.min(this.#heldFrom, this.#chunks.length)
    const last = this.#chunks.at(-1)
    if (last === undefined || last.end <= offset) return
    // Don't reuse this memory, because writes and reads may still reference the truncated bytes.
    last.isPooled = false
    last.to = positionOfBatch(last, offset)
    last.end = offset
  }

  clear(): void {
    for (let i = this.#from; i < this.#chunks.length; i++) this.#cache.drop(this.#chunks[i]!)
    this.#chunks = []
    this.#from = 0
    this.#heldFrom = 0
  }

  /**
   * Drops everything below `offset` from memory, because its segment files were rewritten and the cached copy is stale.
   */
  forget(offset: Offset): void {
    // Always take the oldest remaining chunk, because evicting one may shift the array.
    for (let chunk; (chunk = this.#chunks[this.#from]) !== undefined && chunk.base < offset;) {
      if (chunk.end > offset) {
        chunk.from = positionOfBatch(chunk, offset)
        chunk.base = offset
        return
      }
      this.#cache.drop(chunk)
      this.evictTo(chunk)
    }
  }

  /** Removes the chunks up to and including the evicted `chunk`. */
  evictTo(chunk: TailChunk): void {
    while (this.#from < this.#chunks.length && this.#chunks[this.#from]!.end <= chunk.end) {
      this.#chunks[this.#from++] = undefined
    }
    this.#heldFrom = Math.max(this.#heldFrom, this.#from)
    if (this.#from < 64 || this.#from * 2 < this.#chunks.length) return
    this.#chunks = this.#chunks.slice(this.#from)
    this.#heldFrom -= this.#from
    this.#from = 0
  }

  /** The first offset in memory, if any. */
  get start(): Offset | undefined {
    return this.#chunks[this.#from]?.base
  }

  /** Returns undefined if `from` is not in memory. `from` must be less than `below`. */
  read(request: ReadRequest): LogReadResult | undefined {
    const last = this.#chunks.at(-1)
    if (last === undefined || request.from < last.base || request.from >= last.end) return this.#readChunks(request)
    // Fast path: followers and consumers that are caught up read only from the newest chunk.
    const { at, bytes, next } = partOf(last, request, request.maxBytes, true)
    return { chunks: [last.memory.subarray(at, at + bytes)], bytes, next, release: this.#cache.lend(last) }
  }

  #readChunks(request: ReadRequest): LogReadResult | undefined {
    let i = this.#find(request.from)
    if (i === undefined) return undefined
    const chunks: Uint8Array[] = []
    const releases: (() => void)[] = []
    let bytes = 0
    let next = request.from
    for (; i < this.#chunks.length; i++) {
      const chunk = this.#chunks[i]!
      const part = partOf(chunk, request, request.maxBytes - bytes, bytes === 0)
      if (part.bytes > 0) {
        chunks.push(chunk.memory.subarray(part.at, part.at + part.bytes))
        releases.push(this.#cache.lend(chunk))
        bytes += part.bytes
        next = part.next
      }
      if (!part.whole) break
    }
    const release = (): void => {
      for (const each of releases) each()
    }
    return { chunks, bytes, next, release }
  }

  /** The first batch at or above `from` whose max timestamp is at least `timestampMs`. */
  seekTimestamp(timestampMs: number, from: Offset): Offset | undefined {
    for (let i = this.#from; i < this.#chunks.length; i++) {
      const chunk = this.#chunks[i]!
      const { memory } = chunk
      for (let at = chunk.from; at < chunk.to; at += batchBytesAt(memory, at)) {
        if (lastOffsetAt(memory, at) < from) continue
        if (maxTimestampAt(memory, at) >= timestampMs) return baseOffsetAt(memory, at)
      }
    }
    return undefined
  }

  /** The greatest timestamp at or above `from`. */
  maxTimestampMs(from: Offset): number {
    let max = -1
    for (let i = this.#chunks.length - 1; (this.#chunks[i]?.end ?? -1) > from; i--) {
      const chunk = this.#chunks[i]!
      const { memory } = chunk
      for (let at = chunk.from; at < chunk.to; at += batchBytesAt(memory, at)) {
        if (lastOffsetAt(memory, at) >= from) max = Math.max(max, maxTimestampAt(memory, at))
      }
    }
    return max
  }

  /** The number of bytes at or above `from`, which must be a batch boundary. */
  bytesFrom(from: Offset): number {
    let bytes = 0
    for (let i = this.#chunks.length - 1; (this.#chunks[i]?.end ?? -1) > from; i--) {
      const chunk = this.#chunks[i]!
      bytes += chunk.to - (chunk.base < from ? positionOfBatch(chunk, from) : chunk.from)
    }
    return bytes
  }

  #find(offset: Offset): number | undefined {
    let low = this.#from
    let high = this.#chunks.length
    if (low === high || offset < this.#chunks[low]!.base) return undefined
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#chunks[middle]!.end <= offset) low = middle + 1
      else high = middle
    }
    return low < this.#chunks.length ? low : undefined
  }
}

/**
 * Selects the batches of a chunk that belong in the read. `whole` is true if the read may continue in the next chunk.
 */
function partOf(
  chunk: TailChunk,
  request: ReadRequest,
  bytesLeft: number,
  first: boolean,
): { at: number; bytes: number; next: Offset; whole: boolean } {
  const { memory, from, to } = chunk
  if (chunk.base >= request.from && chunk.end <= request.below && to - from <= bytesLeft) {
    return { at: from, bytes: to - from, next: chunk.end, whole: true }
  }
  const at = (chunk.readAt = readStartPosition(chunk, request.from))
  let bytes = 0
  let next = request.from
  while (at + bytes < to) {
    const batchAt = at + bytes
    const batchBytes = batchBytesAt(memory, batchAt)
    const fits = bytes + batchBytes <= bytesLeft || (first && bytes === 0)
    if (!fits || baseOffsetAt(memory, batchAt) >= request.below) {
      return { at, bytes, next, whole: false }
    }
    bytes += batchBytes
    next = asOffset(lastOffsetAt(memory, batchAt) + 1)
  }
  return { at, bytes, next, whole: true }
}

/** Returns the byte position of the first batch that ends above `offset`. */
function readStartPosition({ memory, from, to, readAt }: TailChunk, offset: Offset): number {
  let at = readAt > from && readAt < to && baseOffsetAt(memory, readAt) <= offset ? readAt : from
  while (at < to && lastOffsetAt(memory, at) < offset) at += batchBytesAt(memory, at)
  return at
}

/** Returns the byte position in the chunk of the batch that starts at `offset`, which must be a batch boundary. */
function positionOfBatch({ memory, from, to }: TailChunk, offset: Offset): number {
  let at = from
  while (at < to && baseOffsetAt(memory, at) < offset) at += batchBytesAt(memory, at)
  return at
}
