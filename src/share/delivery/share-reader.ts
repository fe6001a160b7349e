// Reads a partition's log for one share partition. Records are acquired only from memory: a read that needs the disk or tiered
// storage runs in the background, one at a time, and its consumers are served when it arrives.

import type { Timer, Timers } from '../../env/env.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import type { ShareSource, SourceRead } from '../ports.ts'
import { CachedRead, type OfferedBatch } from './cached-read.ts'
import type { ShareReadCache } from './read-cache.ts'

export interface ShareReaderOptions {
  readonly timers: Timers
  readonly source: ShareSource
  readonly cache: ShareReadCache
  readonly readCommitted: boolean
  /** `batchAt` may succeed where it did not. */
  readonly onReady: () => void
}

/** Released records lie scattered, so little is read around them. */
const REREAD_BYTES = 128 * 1024
const RETRY_MS = 100
/** The retry delay while the cache is full. */
const BUSY_MS = 5

export class ShareReader {
  readonly readCommitted: boolean
  readonly #options: ShareReaderOptions
  /** At most two: where new records are delivered, and where released ones are. */
  #reads: CachedRead[] = []
  /** The end of the furthest read so far. */
  #frontier = 0
  /** The latest read stopped short of the end of the log. */
  #isBehind = false
  #isReading = false
  #pause: Timer | undefined
  #errorCode: ErrorCode = ErrorCode.NONE
  #closed = false

  constructor(options: ShareReaderOptions) {
    this.#options = options
    this.readCommitted = options.readCommitted
  }

  /** Why the latest read failed; 0 if it did not. */
  get errorCode(): ErrorCode {
    return this.#errorCode
  }

  /** The batch that holds the offset, which must be below the end offset. Undefined: not yet; `onReady` will be called. */
  batchAt(offset: number): OfferedBatch | undefined {
    return this.#readCovering(offset)?.batchAt(offset)
  }

  /** How many bytes the log has from the offset on, for `minBytes`; Infinity where that is more than one read takes. */
  bytesFrom(offset: number): number {
    const { source, cache } = this.#options
    const known = this.#reads.find((read) => read.covers(offset))
    if (known !== undefined && known.nextOffset < source.endOffset(this.readCommitted)) {
      if (this.#isBehind) return Infinity
      cache.remove(known)
    }
    const read = this.#readCovering(offset)
    if (read === undefined) return 0
    return this.#isBehind ? Infinity : read.bytesFrom(offset)
  }

  /** No record below the offset is available. */
  discardBelow(offset: number): void {
    for (const read of this.#reads) if (read.nextOffset <= offset) this.#options.cache.remove(read)
  }

  close(): void {
    this.#closed = true
    this.#pause?.cancel()
    this.discardBelow(Infinity)
  }

  #readCovering(offset: number): CachedRead | undefined {
    for (const read of this.#reads) if (read.covers(offset)) return read
    if (this.#isReading || this.#pause !== undefined) return undefined
    const { source, cache } = this.#options
    const { readBytes } = cache
    if (readBytes === undefined) return this.#retryAfter(BUSY_MS)
    const maxBytes = offset < this.#frontier ? Math.min(readBytes, REREAD_BYTES) : readBytes
    const endOffset = source.endOffset(this.readCommitted)
    const read = source.read(offset, maxBytes, this.readCommitted)
    if (!(read instanceof Promise) && read.readRemote === undefined) return this.#keep(offset, endOffset, read)
    this.#isReading = true
    // Tiered storage has its own bounds, and an outage of it must not hold up reads from the disk.
    void cache
      .whileReading(maxBytes, Promise.resolve(read))
      .then((local) => local.readRemote?.() ?? local)
      .then((arrived) => {
        this.#isReading = false
        if (this.#closed) return arrived.records?.release?.()
        if (this.#keep(offset, endOffset, arrived) !== undefined) this.#options.onReady()
      })
    return undefined
  }

  #keep(offset: number, endOffset: number, { errorCode, records, aborted }: SourceRead): CachedRead | undefined {
    this.#errorCode = fetchErrorOf(errorCode)
    if (records === undefined || records.next <= offset) return this.#retryAfter(RETRY_MS)
    const read = new CachedRead(offset, records, aborted)
    const { cache } = this.#options
    // The read that reaches further stays.
    const [, spare] = this.#reads.toSorted((a, b) => b.nextOffset - a.nextOffset)
    if (spare !== undefined) cache.remove(spare)
    cache.add(read, () => (this.#reads = this.#reads.filter((other) => other !== read)))
    this.#reads = [...this.#reads, read]
    this.#frontier = Math.max(this.#frontier, read.nextOffset)
    this.#isBehind = read.nextOffset < endOffset
    return read
  }

  #retryAfter(delayMs: number): undefined {
    this.#pause = this.#options.timers.after(delayMs, () => {
      this.#pause = undefined
      this.#options.onReady()
    })
    return undefined
  }
}

/** Share consumers fail on any code that they do not expect. */
function fetchErrorOf(errorCode: ErrorCode): ErrorCode {
  switch (errorCode) {
    // The log start offset has moved, which the next attempt sees.
    case ErrorCode.OFFSET_OUT_OF_RANGE:
      return ErrorCode.NONE
    case ErrorCode.NONE:
    case ErrorCode.NOT_LEADER_OR_FOLLOWER:
    case ErrorCode.OFFSET_NOT_AVAILABLE:
    case ErrorCode.CORRUPT_MESSAGE:
      return errorCode
    default:
      return ErrorCode.KAFKA_STORAGE_ERROR
  }
}
