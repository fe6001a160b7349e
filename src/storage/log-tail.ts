// The recent batches of one log in memory. Its chunks are contiguous and reach to the log's accepted end. Appends are copied into
// them: what arrived from the network then dies young, and many small batches are one object and not many. Bytes in a chunk never change.

import { asOffset, type Offset } from '../base/brand.ts'
import {
  baseOffsetAt,
  batchBytesAt,
  lastOffsetAt,
  maxTimestampAt,
  type BatchSummary,
} from '../records/batch-header.ts'
import type { ReadRequest, StoredBytes } from './store.ts'
import { type TailCache, TailChunk } from './tail-cache.ts'

/** A chunk is made for several appends only up to this size. */
const SHARED_BYTES_MAX = 64 * 1024
/** A read walks through the batches of a chunk to find its first. */
const APPENDS_PER_CHUNK_MAX = 64
/** A larger append stays where it is: a few such buffers would fill the pool. */
const COPIED_BYTES_MAX = 2 * 1024 * 1024

export class LogTail {
  readonly #cache: TailCache
  /** Slots before `#from` are empty. */
  #chunks: (TailChunk | undefined)[] = []
  #from = 0
  /** Chunks before this index are clean. */
  #heldFrom = 0
  /** So many bytes were appended since something became clean. */
  #newBytes = 0

  constructor(cache: TailCache) {
    this.#cache = cache
  }

  /** Returns the bytes as they are kept here. They stay so until `markClean` has passed them. */
  append(data: Uint8Array, batches: readonly BatchSummary[]): Uint8Array {
    const chunk = this.#chunkFor(data, batches[0]!.baseOffset)
    const at = chunk.to
    if (chunk.isPooled) chunk.memory.set(data, at)
    chunk.to += data.length
    chunk.end = asOffset(batches.at(-1)!.lastOffset + 1)
    this.#newBytes += data.length
    this.#cache.appended(chunk)
    return chunk.memory.subarray(at, chunk.to)
  }

  #chunkFor(data: Uint8Array, base: Offset): TailChunk {
    const last = this.#chunks.at(-1)
    const isOpen = last?.state === 'held' && last.isPooled
    if (isOpen && last.to + data.length <= last.memory.length) return last
    const isPooled = data.length <= COPIED_BYTES_MAX
    const memory = isPooled ? this.#cache.pool.take(this.#roomFor(data.length)) : data
    const chunk = new TailChunk(base, { memory, isPooled }, this.#evictTo)
    this.#cache.hold(chunk)
    this.#chunks.push(chunk)
    return chunk
  }

  /** The room for further appends grows with what the log has got lately, so thousands of quiet logs take little. */
  #roomFor(bytes: number): number {
    const appends = Math.floor(Math.min(this.#newBytes / 2, SHARED_BYTES_MAX) / bytes)
    return bytes * Math.max(1, Math.min(appends, APPENDS_PER_CHUNK_MAX))
  }

  /** Everything below `offset` is in a segment file now, and no write has its bytes any more. */
  markClean(offset: Offset): void {
    this.#newBytes = 0
    // One after the other: a chunk that becomes clean may evict others, and so move those that stay.
    while ((this.#chunks[this.#heldFrom]?.end ?? Infinity) <= offset) {
      this.#cache.clean(this.#chunks[this.#heldFrom++]!)
    }
  }

  /** What is below `offset` is in a segment file or no longer the log's. The journal may be writing it at this moment. */
  letGo(offset: Offset): void {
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
    // Writes and reads may have the bytes that are cut.
    last.isPooled = false
    last.to = placeOf(last, offset)
    last.end = offset
  }

  clear(): void {
    for (let i = this.#from; i < this.#chunks.length; i++) this.#cache.drop(this.#chunks[i]!)
    this.#chunks = []
    this.#from = 0
    this.#heldFrom = 0
  }

  /** What is below `offset` is in a file, and there it is not the same any more: nothing of it is read from here. */
  forget(offset: Offset): void {
    // Always the oldest that is left: those behind it may get other places when it goes.
    for (let chunk; (chunk = this.#chunks[this.#from]) !== undefined && chunk.base < offset;) {
      if (chunk.end > offset) {
        chunk.from = placeOf(chunk, offset)
        chunk.base = offset
        return
      }
      this.#cache.drop(chunk)
      this.#evictTo(chunk)
    }
  }

  /** `chunk`, the oldest one, went. */
  readonly #evictTo = (chunk: TailChunk): void => {
    while (this.#from < this.#chunks.length && this.#chunks[this.#from]!.end <= chunk.end) {
      this.#chunks[this.#from++] = undefined
    }
    this.#heldFrom = Math.max(this.#heldFrom, this.#from)
    if (this.#from < 64 || this.#from * 2 < this.#chunks.length) return
    this.#chunks = this.#chunks.slice(this.#from)
    this.#heldFrom -= this.#from
    this.#from = 0
  }

  /** The first offset held, if any. */
  get start(): Offset | undefined {
    return this.#chunks[this.#from]?.base
  }

  /** Undefined when `from` is not in memory. */
  read(request: ReadRequest): StoredBytes | undefined {
    let i = this.#find(request.from)
    if (i === undefined) return undefined
    const chunks: Uint8Array[] = []
    const lent: TailChunk[] = []
    let bytes = 0
    let next = request.from
    for (; i < this.#chunks.length; i++) {
      const chunk = this.#chunks[i]!
      const part = partOf(chunk, request, request.maxBytes - bytes, bytes === 0)
      if (part.bytes > 0) {
        chunks.push(chunk.memory.subarray(part.at, part.at + part.bytes))
        lent.push(chunk)
        bytes += part.bytes
        next = part.next
      }
      if (!part.whole) break
    }
    return { chunks, bytes, next, release: this.#cache.lend(lent) }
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

  /** Bytes at or above `from`, a batch border. */
  bytesFrom(from: Offset): number {
    let bytes = 0
    for (let i = this.#chunks.length - 1; (this.#chunks[i]?.end ?? -1) > from; i--) {
      const chunk = this.#chunks[i]!
      bytes += chunk.to - (chunk.base < from ? placeOf(chunk, from) : chunk.from)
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

/** The batches of a chunk that belong into the answer. `whole`: the answer may go on in the next chunk. */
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
  const at = (chunk.readAt = placeOfRead(chunk, request.from))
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

/** Where the first batch lies that ends above `offset`. */
function placeOfRead({ memory, from, to, readAt }: TailChunk, offset: Offset): number {
  let at = readAt > from && readAt < to && baseOffsetAt(memory, readAt) <= offset ? readAt : from
  while (at < to && lastOffsetAt(memory, at) < offset) at += batchBytesAt(memory, at)
  return at
}

/** Where the batch at `offset`, a batch border, lies in the chunk's memory. */
function placeOf({ memory, from, to }: TailChunk, offset: Offset): number {
  let at = from
  while (at < to && baseOffsetAt(memory, at) < offset) at += batchBytesAt(memory, at)
  return at
}
