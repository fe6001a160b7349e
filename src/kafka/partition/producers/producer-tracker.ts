// Keeps a partition's producer state in sync with its log. Every appended or replicated batch is applied at once. After
// a truncation or restart, the state is rebuilt from the newest valid snapshot and the batch headers after it. Until
// the state is loaded, the partition rejects batches with a producer id and has no last stable offset.
//
// Invariant: once the log start has moved, a snapshot (possibly empty) exists for a committed position at or above the
// log start, because no replica can replay the deleted records. A replica that is rebuilt from the leader gets the
// leader's snapshot (law R10 in docs/laws.md), which may be ahead of the replica's log.

import { assert } from '#foundation/base/assert.ts'
import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { NO_EPOCH } from '#foundation/base/epoch-table.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { Clock, Logger } from '#foundation/env/env.ts'
import type { Limiter } from '#foundation/env/limiter.ts'
import { nextOffsetAt } from '#foundation/records/batch-header.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { runWithLimiter } from '../background.ts'
import { batchEnd, eachBatch } from '../batches.ts'
import { BudgetedProducerState, type ProducerStateTimes } from './budgeted-state.ts'
import type { ProducerAdmission, ProducerMemory } from './producer-memory.ts'
import type { ProducerState } from './producer-state.ts'
import { readBatchesUnlessDeleted, ProducerSnapshots } from './snapshot-store.ts'
import { SequenceValidator } from './sequence-validator.ts'

/** A snapshot is saved after at most this many appended bytes, which limits how much a restart has to replay. */
const SNAPSHOT_BYTES = 16 * 1024 * 1024
const SNAPSHOT_BATCHES = 10_000
/**
 * A large state is saved less often: after a batch for every this many producers, and as many times its packed size in
 * bytes.
 */
const SNAPSHOT_SIZE_FACTOR = 4
const IDLE_SNAPSHOT_BYTES = 1024 * 1024
/** On close, a snapshot is saved only if at least this many bytes were appended since the last one. */
const CLOSE_SNAPSHOT_BYTES = 256 * 1024
/** The minimum delay before a failed rebuild is retried on demand. */
const REBUILD_RETRY_MS = 1_000

export class ProducerTracker implements ProducerStateTimes {
  readonly state: ProducerState
  #sequences: SequenceValidator | undefined
  readonly #memory: ProducerMemory
  readonly #budgeted: BudgetedProducerState
  readonly #log: ReplicatedLog
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #rebuilds: Limiter
  readonly #snapshots: ProducerSnapshots
  readonly #thresholdFactor: number
  readonly #onLoaded: (() => void) | undefined
  /** Wall-clock minus monotonic time at construction, so that expiry is immune to clock jumps. */
  readonly #wallClockOffsetMs: number
  /** The state covers the log up to here, exclusive. */
  #next: Offset = asOffset(0)
  #isLoaded = false
  /** Monotonic time at which the state finished loading. */
  #loadedSinceMs = 0
  /** Monotonic time at which the replica's role or epoch last changed. */
  #roleSinceMs: number
  #closed = false
  /** The offset of the newest snapshot that is known to be durable and committed. */
  #snapshotCoversTo: Offset = asOffset(0)
  /** Monotonic time at which the last rebuild failed. */
  #failedAtMs: number | undefined
  #failedWithoutTransactions = false
  /** Callbacks for when the high watermark moves, the log is truncated, or the tracker closes. */
  #waiting: (() => void)[] = []
  /** The rebuild generation, so that a rebuild superseded by a truncation stops. */
  #rebuild = 0
  #rebuilding: Promise<void> = Promise.resolve()
  /**
   * The position of a snapshot that is ahead of the log. Loading waits for the log to reach it, since no other snapshot
   * covers deleted records.
   */
  #awaited: Position | undefined
  /**
   * True while the only snapshots that cover the deleted records can't be read. The log start must not pass them
   * meanwhile.
   */
  #isSnapshotUnreadable = false
  #bytesSinceSnapshot = 0
  #batchesSinceSnapshot = 0
  /** The value of `#bytesSinceSnapshot` at the last idle check. */
  #bytesWhenChecked = 0

  constructor(options: {
    readonly log: ReplicatedLog
    readonly clock: Clock
    readonly logger: Logger
    /** Limits how many partitions of a node replay their logs at once, because each replay reads megabytes. */
    readonly rebuilds: Limiter
    readonly memory: ProducerMemory
    /** Scales the snapshot thresholds, so that partitions don't all save at once (`staggerFactor`). Default: 1. */
    readonly thresholdFactor?: number
    /** Called at the end of each rebuild, but never from within the constructor. */
    readonly onLoaded?: () => void
  }) {
    this.#log = options.log
    this.#clock = options.clock
    this.#roleSinceMs = options.clock.monotonicMs()
    this.#logger = options.logger
    this.#rebuilds = options.rebuilds
    this.#thresholdFactor = options.thresholdFactor ?? 1
    this.#snapshots = new ProducerSnapshots(options.log, options.logger)
    this.#wallClockOffsetMs = options.clock.nowMs() - options.clock.monotonicMs()
    this.#budgeted = new BudgetedProducerState({ memory: options.memory, times: this })
    this.state = this.#budgeted.state
    this.#memory = options.memory
    this.#startRebuild()
    this.#onLoaded = options.onLoaded
  }

  /** Created on first use, because an idle partition or a follower needs none. */
  get sequences(): SequenceValidator {
    return (this.#sequences ??= new SequenceValidator({
      log: this.#log,
      state: this.state,
      slots: this.#memory.missingBatchSlots,
      isLoaded: () => this.#isLoaded,
      ledForMs: () => this.#clock.monotonicMs() - this.#roleSinceMs,
      nowMs: () => this.nowMs(),
    }))
  }

  /** Whether the state covers the whole log, so that sequences can be validated. */
  get isLoaded(): boolean {
    return this.#isLoaded
  }

  /** True if the last rebuild could not read the log. */
  get hasFailed(): boolean {
    return this.#failedAtMs !== undefined
  }

  /** True if the last rebuild failed before it saw any transaction. Stays true during a retry. */
  get failedWithoutTransactions(): boolean {
    return this.#failedWithoutTransactions
  }

  /** How long the oldest open transaction has been open; undefined if none is, or the state is not loaded. */
  get oldestTransactionAgeMs(): number | undefined {
    const oldest = this.#isLoaded ? this.state.transactionIndex.oldestOpen : undefined
    return oldest === undefined ? undefined : this.nowMs() - oldest.startedMs
  }

  /**
   * Resolves when no rebuild is running. Retries a failed one, because the damage may have been repaired since (law
   * R5).
   */
  async settled(): Promise<void> {
    const failedAtMs = this.#failedAtMs ?? Infinity
    if (this.#clock.monotonicMs() - failedAtMs >= REBUILD_RETRY_MS) this.#startRebuild()
    for (let seen = -1; seen !== this.#rebuild;) {
      seen = this.#rebuild
      await this.#rebuilding
    }
  }

  onAppended(batches: Uint8Array): void {
    // While the state is not loaded, skip these batches: the rebuild reads up to the log end and so applies them later.
    if (!this.#isLoaded) return this.#checkAwaitedSnapshot()
    const nowMs = this.nowMs()
    for (let at = 0; at < batches.length; at = batchEnd(batches, at)) {
      this.#budgeted.observe(batches, at, nowMs)
      this.#sequences?.onBatchAppended(batches, at, nowMs)
      this.#batchesSinceSnapshot++
      this.#next = nextOffsetAt(batches, at)
    }
    this.#bytesSinceSnapshot += batches.length
    const { packed } = this.state
    const progress = Math.max(
      this.#bytesSinceSnapshot / Math.max(SNAPSHOT_BYTES, packed.bytes * SNAPSHOT_SIZE_FACTOR),
      this.#batchesSinceSnapshot / Math.max(SNAPSHOT_BATCHES, packed.size / SNAPSHOT_SIZE_FACTOR),
    )
    if (progress >= this.#thresholdFactor) this.#saveSnapshotLater()
  }

  onTruncated(to: Position): void {
    // No rebuild is needed if the truncation removed no batch that the state has applied.
    if (this.#isLoaded && this.#next <= to.offset && to.epoch !== NO_EPOCH) return
    if (this.#isLoaded) this.sequences.markTruncatedMissing(to.offset)
    this.#startRebuild()
  }

  /**
   * Call periodically. Snapshots an idle partition that has grown since its last snapshot, so that a restart has little
   * to replay even after a kill. Returns true if it does. It also reads an unreadable snapshot again.
   */
  snapshotIfIdle(): boolean {
    // Wake callers that wait to save a snapshot before moving the log start. Disk space may be free now, and no append
    // would wake them.
    this.#wake()
    if (this.#isSnapshotUnreadable) this.#startRebuild()
    const bytes = this.#bytesSinceSnapshot
    const resting = bytes === this.#bytesWhenChecked
    this.#bytesWhenChecked = bytes
    const isDue = this.#isLoaded && resting && bytes >= IDLE_SNAPSHOT_BYTES
    if (isDue) this.#saveSnapshotLater()
    return isDue
  }

  /** Applies `producer.id.expiration.ms`. */
  expire(expirationMs: number): void {
    this.#sequences?.expire(this.nowMs())
    if (this.#isLoaded) this.#budgeted.expire(expirationMs)
  }

  /**
   * Whether there is memory for this producer's entry. It may shrink the state, so call it before the sequence check.
   */
  admission(producerId: number): ProducerAdmission {
    if (this.state.get(producerId) !== undefined) return 'admitted'
    const admission = this.#budgeted.admission()
    // A producer whose entry was evicted to free memory is not new, and must be able to continue.
    return admission === 'refused' && this.state.evicted.mayInclude(producerId) ? 'throttled' : admission
  }

  /**
   * Call before deleting the records below `offset`. Saves a snapshot that covers them, or a restart would treat their
   * retries as new batches. Returns false if the snapshot could not be made durable.
   */
  async ensureSnapshotCovers(offset: Offset): Promise<boolean> {
    await this.settled()
    if (this.#isSnapshotUnreadable) return false
    // If the log is unreadable there is no state to save, and idempotent producers are rejected anyway.
    return !this.#isLoaded || this.state.isEmpty || (await this.#ensureSnapshot(offset))
  }

  /**
   * Delays moving the log start to `offset` until this replica has a producer snapshot that covers the deleted records
   * (law R10). Returns undefined if it already has one; otherwise a promise that resolves once one exists or none can
   * be made.
   */
  beforeLogStart(offset: Offset): Promise<void> | undefined {
    if (offset <= this.#snapshotCoversTo) return undefined
    return this.#ensureSnapshotWhenCommitted(offset)
  }

  /**
   * Called when a follower needs this leader's snapshot and none could be read. Saves a new one if the producer state
   * is loaded.
   */
  snapshotWanted(): boolean {
    if (this.#isLoaded) this.#saveSnapshotLater()
    return true
  }

  /** Called when the leader's snapshot has arrived. */
  onSnapshot(): void {
    if (!this.#isLoaded) this.#startRebuild()
  }

  onRoleChanged(): void {
    this.#roleSinceMs = this.#clock.monotonicMs()
    this.#checkAwaitedSnapshot()
  }

  /** Rebuilds once the log has reached the awaited snapshot's position, or has diverged past it. */
  #checkAwaitedSnapshot(): void {
    const { logEnd } = this.#log
    if (this.#awaited === undefined) return
    if (comparePositions(this.#awaited, logEnd) > 0) return
    this.#startRebuild()
  }

  async #ensureSnapshotWhenCommitted(offset: Offset): Promise<void> {
    for (;;) {
      await this.settled()
      // The process is shutting down. Never resolve, so that the log start stays where it is.
      if (this.#closed) return new Promise<void>(() => {})
      if (offset <= this.#snapshotCoversTo || this.#coversWithoutState) return
      const rebuild = this.#rebuild
      if (this.#log.highWatermark >= offset && (await this.#ensureSnapshot(offset))) return
      if (rebuild !== this.#rebuild) continue
      // Wait for the commit, for disk space, or for another replica to repair the unreadable data.
      await new Promise<void>((resolve) => this.#waiting.push(resolve))
    }
  }

  /**
   * Ensures a committed snapshot at or above `offset`. Returns false if the disk is full or the log was truncated
   * meanwhile.
   */
  async #ensureSnapshot(offset: Offset): Promise<boolean> {
    const rebuild = this.#rebuild
    let found = await this.#snapshots.committed(offset)
    if (found === undefined && this.#isLoaded && (await this.#saveCommitted())) {
      // Look the snapshot up again, because the store may have written a later, still uncommitted one instead.
      found = await this.#snapshots.committed(offset)
    }
    if (found === undefined || rebuild !== this.#rebuild) return false
    if (found > this.#snapshotCoversTo) this.#snapshotCoversTo = found
    return true
  }

  /**
   * Saves a snapshot at the high watermark rather than the log end, which may never commit while followers' disks are
   * full. If the committed records are unreadable, falls back to the log end; that snapshot becomes valid once
   * committed.
   */
  async #saveCommitted(): Promise<boolean> {
    const to = this.#log.highWatermark
    if (to < this.#log.logEnd.offset) {
      const copy = this.#budgeted.emptyCopy()
      const state = await runWithLimiter(this.#rebuilds, () => this.#snapshots.stateAt(to, copy, this.nowMs()))
      if (state !== undefined) return this.#snapshots.save(to, state)
    }
    return this.#isLoaded && this.#saveSnapshot()
  }

  /**
   * True if the log start may move although the state is not loaded: a snapshot ahead of the log exists, or no other
   * replica could repair it.
   */
  get #coversWithoutState(): boolean {
    if (this.#isLoaded || this.#isSnapshotUnreadable) return false
    return this.#awaited !== undefined || this.#log.isSoleVoter
  }

  onCommitted(): void {
    this.state.transactionIndex.markCommitted(this.#log.highWatermark)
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
    this.#budgeted.close()
    this.#sequences?.expire(Infinity)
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

  loadedForMs(): number | undefined {
    return this.#isLoaded ? this.#clock.monotonicMs() - this.#loadedSinceMs : undefined
  }

  /** Milliseconds since 1970, ignoring any clock jumps since construction. */
  nowMs(): number {
    return this.#wallClockOffsetMs + this.#clock.monotonicMs()
  }

  #startRebuild(): void {
    if (this.#closed) return
    this.#isLoaded = false
    this.#failedAtMs = undefined
    this.#awaited = undefined
    const rebuild = ++this.#rebuild
    if (this.#snapshotCoversTo > this.#log.logEnd.offset) this.#snapshotCoversTo = asOffset(0)
    this.#wake()
    // A log that was never written loads at once. (A log that was deleted up to its end may still have state in a
    // snapshot.)
    if (this.#log.logEnd.offset === 0) {
      this.#budgeted.clear()
      this.#finish()
      return
    }
    const replayed = runWithLimiter(this.#rebuilds, () => this.#replay(rebuild))
    this.#rebuilding = replayed.catch((error: unknown) => {
      if (rebuild !== this.#rebuild) return
      // The log stays readable; idempotent produce and `read_committed` reads of transactions are refused until a
      // rebuild succeeds.
      this.#failedAtMs = this.#clock.monotonicMs()
      this.#failedWithoutTransactions = this.state.transactionIndex.isUnused
      this.#logger.error('producer state could not be rebuilt from the log', { error: stackOfError(error) })
    })
  }

  async #replay(rebuild: number): Promise<void> {
    if (rebuild !== this.#rebuild) return
    const known = await this.#snapshots.newest()
    if (rebuild !== this.#rebuild) return
    if (known.kind === 'unreadable' && this.#log.localStart > 0) return this.#reportUnreadableState()
    if (this.#isSnapshotUnreadable && known.kind === 'found') this.#log.foundSnapshot()
    this.#isSnapshotUnreadable = false
    if (known.kind === 'awaited') {
      this.#awaited = known.at
      return this.#checkAwaitedSnapshot()
    }
    // `onSnapshot` restarts the rebuild when the leader's snapshot arrives.
    if (known.kind === 'damaged' && this.#log.localStart > 0 && this.#reportLostState()) return
    this.#budgeted.clear()
    let next = asOffset(this.#log.localStart)
    const { tombstonesRemovedBelow } = this.#log
    if (known.kind === 'found') {
      this.#snapshots.restore(this.#budgeted, known.image, known.at.offset, this.nowMs())
      next = asOffset(Math.max(next, known.at.offset))
    }
    this.#bytesSinceSnapshot = 0
    this.#batchesSinceSnapshot = 0
    while (next < this.#log.logEnd.offset) {
      const after = await this.#replayFrom(next, rebuild)
      if (rebuild !== this.#rebuild) return
      next = after
    }
    // Start over if compaction removed tombstones or markers meanwhile, because the replay may have missed a marker.
    if (tombstonesRemovedBelow !== this.#log.tombstonesRemovedBelow) return this.#replay(rebuild)
    this.#finish()
  }

  /**
   * Asks for the leader's snapshot, if there is another replica. The state stays unloaded until that or the local one
   * can be read.
   */
  #reportUnreadableState(): void {
    if (this.#isSnapshotUnreadable) return
    this.#isSnapshotUnreadable = true
    this.#log.needSnapshot()
    this.#logger.error('the disk failed to read a producer snapshot, and the read will be retried', { event: 'damage' })
  }

  /** Reports that the state below the log start is lost. Returns true if the leader will send its snapshot. */
  #reportLostState(): boolean {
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
    const read = await readBatchesUnlessDeleted(this.#log, from, below)
    if (rebuild !== this.#rebuild) return from
    if (read === undefined) return asOffset(Math.max(from, this.#log.localStart))
    assert(read.next > from, () => `a read from ${from} below ${below} returned nothing`)
    const nowMs = this.nowMs()
    for (const bytes of read.chunks) {
      eachBatch(bytes, (at) => {
        this.#budgeted.observe(bytes, at, nowMs)
        this.#batchesSinceSnapshot++
      })
    }
    this.#bytesSinceSnapshot += read.bytes
    return read.next
  }

  #finish(): void {
    this.#next = this.#log.logEnd.offset
    this.#isLoaded = true
    this.#isSnapshotUnreadable = false
    this.#failedWithoutTransactions = false
    this.#loadedSinceMs = this.#clock.monotonicMs()
    if (this.#bytesSinceSnapshot >= SNAPSHOT_BYTES) this.#saveSnapshotLater()
    this.#onLoaded?.()
  }
}
