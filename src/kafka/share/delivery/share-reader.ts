// Reads a partition's log for one share partition. Records are acquired only from memory: a read that needs the disk or
// tiered storage runs in the background, one at a time, and its consumers are served when it arrives.

import type { Timer, Timers } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ShareSourceReplica, ShareReadResult } from '../ports.ts'
import { CachedRead, type CachedBatch } from './cached-read.ts'
import type { ShareReadCache } from './read-cache.ts'

export interface ShareReaderOptions {
  readonly timers: Timers
  readonly source: ShareSourceReplica
  readonly cache: ShareReadCache
  readonly readCommitted: boolean
  readonly isForRetries?: boolean
  /** If given, this many of the latest reads are kept. Otherwise the latest, and the other one that is furthest ahead. */
  readonly readsMax?: number | undefined
  /** Called when a `batchAt` call that returned undefined is worth retrying. */
  readonly onReady: () => void
  /** Called when a read turns out to need tiered storage. */
  readonly onSlow?: () => void
  /** Called when storage has failed to return the batch at this offset. */
  readonly onFailed?: (offset: number) => void
}

/** A smaller read size for redeliveries, because released records are scattered. */
const REREAD_BYTES = 128 * 1024
const RETRY_MS = 100
/** The retry delay while the cache is full. */
const BUSY_MS = 5

export class ShareReader {
  readonly readCommitted: boolean
  readonly #options: ShareReaderOptions
  /** The cached reads, oldest first. */
  #reads: CachedRead[] = []
  /** True if the latest read stopped short of the end of the log. */
  #isBehind = false
  #isReading = false
  #isReadingRemotely = false
  #pause: Timer | undefined
  #errorCode: ErrorCode = ErrorCode.NONE
  #closed = false

  constructor(options: ShareReaderOptions) {
    this.#options = options
    this.readCommitted = options.readCommitted
  }

  /** The error of the latest read, or NONE. */
  get errorCode(): ErrorCode {
    return this.#errorCode
  }

  /** True while it waits for tiered storage, or its reads fail. */
  get isSlow(): boolean {
    return this.#isReadingRemotely || this.hasFailed
  }

  get hasFailed(): boolean {
    return this.#errorCode !== ErrorCode.NONE
  }

  has(offset: number): boolean {
    return this.#reads.some((read) => read.covers(offset))
  }

  /**
   * Returns the batch that holds `offset`, which must be below the end offset. If it is not in memory yet, returns
   * undefined and calls `onReady` later.
   */
  batchAt(offset: number): CachedBatch | undefined {
    return this.#readCovering(offset)?.batchAt(offset)
  }

  /**
   * The number of bytes available from the offset on, for the fetch's `minBytes` check. Infinity if there is more than
   * one read returns.
   */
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

  /** Drops cached reads that end at or below the offset. The caller guarantees that no record below it is available. */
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
    const maxBytes = this.#options.isForRetries === true ? Math.min(readBytes, REREAD_BYTES) : readBytes
    const endOffset = source.endOffset(this.readCommitted)
    const read = source.read(offset, maxBytes, this.readCommitted)
    if (!(read instanceof Promise) && read.readRemote === undefined) return this.#keep(offset, endOffset, read)
    this.#isReading = true
    // Remote reads don't count against the cache: tiered storage has its own limits, and its outage must not block disk
    // reads.
    void cache
      .whileReading(maxBytes, Promise.resolve(read))
      .then((local) => {
        this.#isReadingRemotely = local.readRemote !== undefined
        if (this.#isReadingRemotely && !this.#closed) this.#options.onSlow?.()
        return local.readRemote?.() ?? local
      })
      .then((arrived) => {
        this.#isReading = false
        this.#isReadingRemotely = false
        if (this.#closed) return arrived.records?.release?.()
        if (this.#keep(offset, endOffset, arrived) !== undefined) this.#options.onReady()
      })
    return undefined
  }

  #keep(offset: number, endOffset: number, { errorCode, records, aborted }: ShareReadResult): CachedRead | undefined {
    this.#errorCode = fetchErrorOf(errorCode)
    if (this.#errorCode === ErrorCode.KAFKA_STORAGE_ERROR || errorCode === ErrorCode.CORRUPT_MESSAGE)
      this.#options.onFailed?.(offset)
    if (records === undefined || records.next <= offset) return this.#retryAfter(RETRY_MS)
    const read = new CachedRead(offset, records, aborted)
    const { cache, readsMax } = this.#options
    const spare =
      readsMax === undefined
        ? this.#reads.toSorted((a, b) => b.nextOffset - a.nextOffset)[1]
        : this.#reads.at(-readsMax)
    if (spare !== undefined) cache.remove(spare)
    cache.add(read, () => (this.#reads = this.#reads.filter((other) => other !== read)))
    this.#reads = [...this.#reads, read]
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

/** Maps a read error to one of the codes that share consumers handle. Any other code would be fatal to them. */
function fetchErrorOf(errorCode: ErrorCode): ErrorCode {
  switch (errorCode) {
    // The log start offset has moved. The next attempt will start from there.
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
