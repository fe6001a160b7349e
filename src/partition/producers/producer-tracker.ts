// Keeps a partition's producer state in step with its log: every batch the log takes is observed at once, whoever appended
// it; a truncation or a restart rebuilds the state from the newest snapshot that the log still holds and the batch headers
// after it. While it is not loaded, the partition takes no batch that carries a producer id, and has no last stable offset.
//
// Invariant: once the log start has moved, a snapshot is there of a committed position at or above it, though it be empty: what
// lay below is in no log any more. A replica that is installed gets the leader's (law R10), and its log may not be there yet.

import { assert } from '../../base/assert.ts'
import { asOffset, type Offset } from '../../base/brand.ts'
import { NO_EPOCH } from '../../base/epoch-table.ts'
import { stackOfError } from '../../base/error-text.ts'
import { comparePositions, type Position } from '../../base/position.ts'
import type { Clock, Logger } from '../../env/env.ts'
import type { Limiter } from '../../env/limiter.ts'
import { nextOffsetAt } from '../../records/batch-header.ts'
import type { ReplicatedLog } from '../../replicated-log/replicated-log.ts'
import { runLimited } from '../background.ts'
import { batchEnd, eachBatch } from '../batches.ts'
import { ProducerState } from './producer-state.ts'
import { readOrSkip, SavedProducers } from './saved-producers.ts'
import { SequenceValidator } from './sequence-validator.ts'

/** A restart replays at most about this much per partition. */
const SNAPSHOT_BYTES = 16 * 1024 * 1024
const SNAPSHOT_BATCHES = 10_000
/** For a partition that rests. */
const RESTING_SNAPSHOT_BYTES = 1024 * 1024
/** At close, less than this is not worth a file. */
const CLOSE_SNAPSHOT_BYTES = 256 * 1024
/** A rebuild that failed is tried again when somebody needs it, but no sooner. */
const REBUILD_RETRY_MS = 1_000
/** For so long after a rebuild nobody is forgotten: longer than clients retry a batch. */
const KEPT_AFTER_REBUILD_MS = 3_600_000

export class ProducerTracker {
  readonly state = new ProducerState()
  readonly judge: SequenceValidator
  readonly #log: ReplicatedLog
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #rebuilds: Limiter
  readonly #snapshots: SavedProducers
  readonly #onLoaded: (() => void) | undefined
  /** What the monotonic clock lacked to the time of day when the tracker began: expiry must not go by a clock that jumps. */
  readonly #beganMs: number
  /** The state covers the log up to here, exclusive. */
  #next: Offset = asOffset(0)
  #isLoaded = false
  /** Since when, by the monotonic clock. */
  #loadedSinceMs = 0
  #closed = false
  /** A snapshot of what lies below is durable, and never truncated. */
  #keptTo: Offset = asOffset(0)
  /** By the monotonic clock: when the last rebuild failed. */
  #failedAtMs: number | undefined
  #failedWithoutTransactions = false
  /** Called back when the commit has moved, the log was truncated, or the tracker closes. */
  #waiting: (() => void)[] = []
  /** Counts rebuilds, so that one that was overtaken by a truncation stops. */
  #rebuild = 0
  #rebuilding: Promise<void> = Promise.resolve()
  /** All that is known of what lies below the log start is a snapshot of this position, which the log has not reached. */
  #awaited: Position | undefined
  #bytesSinceSnapshot = 0
  #batchesSinceSnapshot = 0
  /** `#bytesSinceSnapshot` when it was last looked at whether the partition rests. */
  #bytesWhenChecked = 0

  constructor(options: {
    readonly log: ReplicatedLog
    readonly clock: Clock
    readonly logger: Logger
    /** Bounds how many partitions of a node rebuild their state, or that of an earlier offset, at once: each reads megabytes. */
    readonly rebuilds: Limiter
    /** Of the formats that may be in the log's directory. */
    readonly formatLevel: () => number
    /** Called at the end of each rebuild, but never from within the constructor. */
    readonly onLoaded?: () => void
  }) {
    this.#log = options.log
    this.#clock = options.clock
    this.#logger = options.logger
    this.#rebuilds = options.rebuilds
    this.#snapshots = new SavedProducers(options.log, options.logger, options.formatLevel)
    this.#beganMs = options.clock.nowMs() - options.clock.monotonicMs()
    this.judge = new SequenceValidator({
      log: options.log,
      state: this.state,
      isLoaded: () => this.#isLoaded,
      nowMs: () => this.#nowMs(),
    })
    this.#startRebuild()
    this.#onLoaded = options.onLoaded
  }

  /** Whether the state covers the whole log, so that sequences can be judged. */
  get isLoaded(): boolean {
    return this.#isLoaded
  }

  /** The last rebuild could not read the log. */
  get hasFailed(): boolean {
    return this.#failedAtMs !== undefined
  }

  /** The last rebuild that ended had met no transaction when it failed. This holds while it is retried. */
  get failedWithoutTransactions(): boolean {
    return this.#failedWithoutTransactions
  }

  /** How long the oldest open transaction has been open; undefined if none is, or the state is not loaded. */
  get oldestTransactionAgeMs(): number | undefined {
    const oldest = this.#isLoaded ? this.state.ledger.oldestOpen : undefined
    return oldest === undefined ? undefined : this.#nowMs() - oldest.startedMs
  }

  /** Resolves when no rebuild is under way. One that failed is tried again: what was damaged may be healed by now (law R5). */
  async settled(): Promise<void> {
    const failedAtMs = this.#failedAtMs ?? Infinity
    if (this.#clock.monotonicMs() - failedAtMs >= REBUILD_RETRY_MS) this.#startRebuild()
    for (let seen = -1; seen !== this.#rebuild;) {
      seen = this.#rebuild
      await this.#rebuilding
    }
  }

  onAppended(batches: Uint8Array): void {
    // A rebuild reads up to the log end, so what arrives meanwhile is found there.
    if (!this.#isLoaded) return this.#lookAgain()
    const nowMs = this.#nowMs()
    for (let at = 0; at < batches.length; at = batchEnd(batches, at)) {
      this.state.observe(batches, at, nowMs)
      this.judge.appended(batches, at, nowMs)
      this.#batchesSinceSnapshot++
      this.#next = nextOffsetAt(batches, at)
    }
    this.#bytesSinceSnapshot += batches.length
    if (this.#bytesSinceSnapshot >= SNAPSHOT_BYTES || this.#batchesSinceSnapshot >= SNAPSHOT_BATCHES) {
      this.#saveSnapshotLater()
    }
  }

  onTruncated(to: Position): void {
    // Loaded, and nothing that was seen is gone: only an epoch start fell.
    if (this.#isLoaded && this.#next <= to.offset && to.epoch !== NO_EPOCH) return
    if (this.#isLoaded) this.judge.lost(to.offset)
    this.#startRebuild()
  }

  /**
   * To be called now and then: a partition that got bytes since the last snapshot and rests now is worth one, so that a
   * restart has little to replay even after a kill.
   */
  saveWhereResting(): void {
    // A log start may wait for a disk that had no room, and where nothing is appended nobody else wakes it.
    this.#wake()
    const bytes = this.#bytesSinceSnapshot
    const resting = bytes === this.#bytesWhenChecked
    this.#bytesWhenChecked = bytes
    if (this.#isLoaded && resting && bytes >= RESTING_SNAPSHOT_BYTES) this.#saveSnapshotLater()
  }

  /** A snapshot tells when producers were seen by the clock of another process, which may have been wrong. */
  expire(expirationMs: number): void {
    const loadedMs = this.#clock.monotonicMs() - this.#loadedSinceMs
    if (!this.#isLoaded || loadedMs < Math.min(expirationMs, KEPT_AFTER_REBUILD_MS)) return
    this.state.expire(this.#nowMs(), expirationMs)
  }

  /**
   * To be called before records below `offset` go: what they alone say of their producers is kept in a snapshot past them, or
   * else a restart would take a retry of theirs for something new. False when that could not be made durable.
   */
  async keepPast(offset: Offset): Promise<boolean> {
    await this.settled()
    // Where the log can't be read there is nothing to keep; producers with ids are refused then.
    return !this.#isLoaded || this.state.isEmpty || (await this.#keep(offset))
  }

  /**
   * Every replica needs a snapshot of its own before its log start moves, whoever moves it (law R10). Undefined: there is one.
   * Resolves, however long that takes, when there is one, or none can be made.
   */
  beforeLogStart(offset: Offset): Promise<void> | undefined {
    if (offset <= this.#keptTo) return undefined
    return this.#keepWhenCommitted(offset)
  }

  /** A follower is to be installed, and no snapshot could be read: there will be one once this replica knows its state. */
  snapshotWanted(): boolean {
    if (this.#isLoaded) this.#saveSnapshotLater()
    return true
  }

  /** The leader's snapshot is here. */
  onSnapshot(): void {
    if (!this.#isLoaded) this.#startRebuild()
  }

  onRoleChanged(): void {
    this.#lookAgain()
  }

  /** The awaited snapshot counts now, or never will: the log went another way. */
  #lookAgain(): void {
    const { logEnd } = this.#log
    if (this.#awaited === undefined) return
    if (comparePositions(this.#awaited, logEnd) > 0) return
    this.#startRebuild()
  }

  async #keepWhenCommitted(offset: Offset): Promise<void> {
    for (;;) {
      await this.settled()
      // The process ends: the log start stays where it is.
      if (this.#closed) return new Promise<void>(() => {})
      if (offset <= this.#keptTo || this.#coversWithoutState) return
      const rebuild = this.#rebuild
      if (this.#log.highWatermark >= offset && (await this.#keep(offset))) return
      if (rebuild !== this.#rebuild) continue
      // For the commit, for room on the disk, or for another replica that heals what can't be read.
      await new Promise<void>((resolve) => this.#waiting.push(resolve))
    }
  }

  /** False where there is no room for it, or the log went another way. */
  async #keep(offset: Offset): Promise<boolean> {
    const rebuild = this.#rebuild
    let found = await this.#snapshots.committed(offset)
    if (found === undefined && this.#isLoaded && (await this.#saveCommitted())) {
      // Looked at again: a later one, which may be cut off, may have been written in its place.
      found = await this.#snapshots.committed(offset)
    }
    if (found === undefined || rebuild !== this.#rebuild) return false
    if (found > this.#keptTo) this.#keptTo = found
    return true
  }

  /**
   * The end of the log may never be committed before followers have room, for which records have to go: so it is left out. Where
   * what is committed can't be read, it is the whole log after all, and counts once that is committed.
   */
  async #saveCommitted(): Promise<boolean> {
    const to = this.#log.highWatermark
    if (to < this.#log.logEnd.offset) {
      const state = await runLimited(this.#rebuilds, () => this.#snapshots.stateAt(to, this.#nowMs()))
      if (state !== undefined) return this.#snapshots.save(to, state)
    }
    return this.#isLoaded && this.#saveSnapshot()
  }

  /** The snapshot that is awaited stands for all below its position; where nobody heals what can't be read, nothing can be kept. */
  get #coversWithoutState(): boolean {
    if (this.#isLoaded) return false
    return this.#awaited !== undefined || this.#log.isSoleVoter
  }

  onCommitted(): void {
    this.state.ledger.markCommitted(this.#log.highWatermark)
    if (this.#waiting.length > 0) this.#wake()
  }

  #wake(): void {
    const waiting = this.#waiting
    this.#waiting = []
    for (const resolve of waiting) resolve()
  }

  /** Queues a last snapshot where one is worth it. The log must still be open. */
  close(): void {
    if (this.#closed) return
    this.#closed = true
    if (this.#isLoaded && this.#bytesSinceSnapshot >= CLOSE_SNAPSHOT_BYTES) this.#saveSnapshotLater()
    this.#isLoaded = false
    this.#rebuild++
    this.#wake()
  }

  #saveSnapshotLater(): void {
    this.#saveSnapshot().catch((error: unknown) => {
      this.#logger.error('a producer snapshot could not be saved', { error: stackOfError(error) })
    })
  }

  #saveSnapshot(): Promise<boolean> {
    this.#bytesSinceSnapshot = 0
    this.#batchesSinceSnapshot = 0
    return this.#snapshots.save(this.#log.logEnd.offset, this.state)
  }

  /** Milliseconds since 1970, but for how far the clock was put forward or back meanwhile. */
  #nowMs(): number {
    return this.#beganMs + this.#clock.monotonicMs()
  }

  #startRebuild(): void {
    if (this.#closed) return
    this.#isLoaded = false
    this.#failedAtMs = undefined
    this.#awaited = undefined
    const rebuild = ++this.#rebuild
    if (this.#keptTo > this.#log.logEnd.offset) this.#keptTo = asOffset(0)
    this.#wake()
    // Nothing was ever written: loaded at once. (Of a log that was deleted up to its end, a snapshot may still tell.)
    if (this.#log.logEnd.offset === 0) {
      this.state.clear()
      this.#finish()
      return
    }
    const replayed = runLimited(this.#rebuilds, () => this.#replay(rebuild))
    this.#rebuilding = replayed.catch((error: unknown) => {
      if (rebuild !== this.#rebuild) return
      // The log stays readable; idempotent produce and `read_committed` reads of transactions are refused until a rebuild succeeds.
      this.#failedAtMs = this.#clock.monotonicMs()
      this.#failedWithoutTransactions = this.state.ledger.isUnused
      this.#logger.error('producer state could not be rebuilt from the log', { error: stackOfError(error) })
    })
  }

  async #replay(rebuild: number): Promise<void> {
    if (rebuild !== this.#rebuild) return
    const known = await this.#snapshots.newest()
    if (rebuild !== this.#rebuild) return
    if (known.kind === 'awaited') {
      this.#awaited = known.at
      return this.#lookAgain()
    }
    // Taken up again by `onSnapshot`.
    if (known.kind === 'damaged' && this.#log.localStart > 0 && this.#giveUp()) return
    this.state.clear()
    let next = asOffset(this.#log.localStart)
    const { tombstonesRemovedBelow } = this.#log
    if (known.kind === 'found') {
      this.#snapshots.restore(this.state, known.image, known.at.offset, this.#nowMs())
      next = asOffset(Math.max(next, known.at.offset))
    }
    this.#bytesSinceSnapshot = 0
    this.#batchesSinceSnapshot = 0
    while (next < this.#log.logEnd.offset) {
      const after = await this.#replayFrom(next, rebuild)
      if (rebuild !== this.#rebuild) return
      next = after
    }
    // A marker may have been removed under the replay.
    if (tombstonesRemovedBelow !== this.#log.tombstonesRemovedBelow) return this.#replay(rebuild)
    this.#finish()
  }

  /** What lies below the log start is not known here. True: the leader's snapshot will come. */
  #giveUp(): boolean {
    const comes = this.#log.needSnapshot()
    this.#logger.error('this replica lost the idempotent producer state for records below the log start offset', {
      logStart: this.#log.logStart,
      ...(comes
        ? { next: 'requesting a snapshot from the leader' }
        : { next: 'retries by the affected producers cannot be deduplicated' }),
    })
    return comes
  }

  async #replayFrom(from: Offset, rebuild: number): Promise<Offset> {
    const below = this.#log.logEnd.offset
    const read = await readOrSkip(this.#log, from, below)
    if (rebuild !== this.#rebuild) return from
    if (read === undefined) return asOffset(Math.max(from, this.#log.localStart))
    assert(read.next > from, () => `a read from ${from} below ${below} returned nothing`)
    const nowMs = this.#nowMs()
    for (const bytes of read.chunks) {
      eachBatch(bytes, (at) => {
        this.state.observe(bytes, at, nowMs)
        this.#batchesSinceSnapshot++
      })
    }
    this.#bytesSinceSnapshot += read.bytes
    return read.next
  }

  #finish(): void {
    this.#next = this.#log.logEnd.offset
    this.#isLoaded = true
    this.#failedWithoutTransactions = false
    this.#loadedSinceMs = this.#clock.monotonicMs()
    if (this.#bytesSinceSnapshot >= SNAPSHOT_BYTES) this.#saveSnapshotLater()
    this.#onLoaded?.()
  }
}
