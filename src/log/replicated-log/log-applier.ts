// Applies the committed batches of one replicated log to a state machine, in order and exactly once. It reads them from
// the log at startup and as a follower, and takes its own pending batches from memory as a leader. It also signals when
// this node may serve: it leads, its epoch start is committed, and everything before that is applied (law R9 in
// docs/laws.md).

import { assert } from '#foundation/base/assert.ts'
import { asOffset, type LeaderEpoch, type Offset } from '#foundation/base/brand.ts'
import type { Host, Timers } from '#foundation/env/env.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { StoreError, UnreadableError } from '#log/storage/store.ts'
import { StateSnapshotter, type SnapshotInterval } from './state-snapshotter.ts'
import type { AppendRejection, CommitOutcome, ReplicatedLog } from './replicated-log.ts'

export interface LogApplierHandlers<Entry> {
  /** Decodes concatenated batches into their entries. Throws if this version cannot read them. */
  decode(batches: Uint8Array): readonly DecodedBatch<Entry>[]
  /** Applies one committed batch. `next` is the offset after it. Must not throw. */
  apply(entries: readonly Entry[], next: Offset): void
  /** Called when this node starts serving as leader in this epoch. */
  onServing?(epoch: LeaderEpoch): void
  /**
   * Called when all applied state must be discarded, because the log was reset or compaction removed tombstones that
   * this node has not read yet (law R10). Only needed for compacted logs.
   */
  onBegunAnew?(): void
  /** Absent if the log keeps all records or relies on compaction. */
  readonly snapshots?: SnapshotHandlers
  /** Called when this node stops serving as leader. Its pending proposals may still commit and reach `apply` later. */
  onResigned?(): void
}

export interface SnapshotHandlers {
  readonly every: SnapshotInterval
  /** Serializes all applied state. */
  take(): Uint8Array
  /** Replaces all applied state with the snapshot. Throws if this version cannot read it. */
  restore(snapshot: Uint8Array, next: Offset): void
}

export interface DecodedBatch<Entry> {
  readonly entries: readonly Entry[]
  /** The offset after the batch. */
  readonly next: Offset
}

export interface LogApplierOptions<Entry> {
  readonly log: ReplicatedLog
  readonly env: { readonly timers: Timers; readonly host: Pick<Host, 'fatal'> }
  readonly handlers: LogApplierHandlers<Entry>
}

export type ProposeResult =
  | { readonly kind: 'accepted'; readonly committed: Promise<CommitOutcome> }
  | { readonly kind: 'rejected'; readonly reason: AppendRejection }

interface Pending<Entry> {
  readonly base: Offset
  readonly end: Offset
  readonly entries: readonly Entry[]
  readonly bytes: number
}

const REPLAY_READ_BYTES_MAX = 1 << 20
/** The delay before a damaged range is read again, which gives the repair time to finish. */
const DAMAGE_RETRY_MS = 100

export class LogApplier<Entry> {
  readonly log: ReplicatedLog
  readonly #timers: Timers
  readonly #host: Pick<Host, 'fatal'>
  readonly #handlers: LogApplierHandlers<Entry>
  readonly #stopObserving: () => void
  /** The batches that this leader has proposed but not applied yet, in offset order and without gaps. */
  #pending: Pending<Entry>[] = []
  #appliedTo: Offset
  #waiters: { readonly offset: Offset; readonly resolve: () => void }[] = []
  #serving: LeaderEpoch | undefined
  #reading = false
  /** True if `#advance` was called while a read was in progress. */
  #advancePending = false
  readonly #snapshots: StateSnapshotter | undefined
  /** True once the newest snapshot has been looked up. That happens at startup, and again if the log is damaged. */
  #snapshotChecked = false
  /** Incremented on each reset, so that the results of earlier reads are not applied. */
  #generation = 0
  /** The log's `tombstonesRemovedBelow` at startup or at the last reset. */
  #tombstonesRemovedBelow: Offset
  #replayEnd: number
  #proposing = false
  #closed = false

  constructor({ log, env, handlers }: LogApplierOptions<Entry>) {
    this.log = log
    this.#timers = env.timers
    this.#host = env.host
    this.#handlers = handlers
    this.#snapshots = this.#newSnapshots()
    this.#appliedTo = this.#snapshots === undefined ? log.logStart : asOffset(0)
    this.#tombstonesRemovedBelow = log.tombstonesRemovedBelow
    this.#replayEnd = log.logEnd.offset
    this.#stopObserving = log.observe({
      onTruncated: (to) => {
        this.#replayEnd = Math.min(this.#replayEnd, to.offset)
        if (to.offset < this.#appliedTo) this.#resetState()
      },
      onCommitted: () => this.#advance(),
      onRoleChanged: () => {
        this.#resignIfMoved()
        this.#advance()
      },
      beforeLogStart: (logStart) => this.#snapshots?.beforeLogStart(logStart),
      snapshotWanted: () => this.#snapshots?.wanted() ?? false,
      onSnapshot: () => this.#advance(),
      onClosed: () => this.close(),
    })
  }

  #newSnapshots(): StateSnapshotter | undefined {
    const { snapshots } = this.#handlers
    if (snapshots === undefined) return undefined
    return new StateSnapshotter({
      log: this.log,
      timers: this.#timers,
      every: snapshots.every,
      take: () => snapshots.take(),
      appliedTo: () => this.#appliedTo,
      whenApplied: (offset) => this.#whenApplied(offset),
      failed: (error) => this.#failed(error),
    })
  }

  /**
   * Starts applying. Separate from the constructor, so that the handlers' owner is fully constructed before they are
   * called.
   */
  start(): void {
    this.#advance()
  }

  /** All records below this offset are applied. */
  get appliedTo(): Offset {
    return this.#appliedTo
  }

  /**
   * How many offsets that the log had at startup are not applied yet. 0 after damage, whose repair may take any time.
   */
  get startupBacklog(): number {
    return Math.max(0, this.#replayEnd - this.#appliedTo)
  }

  /** The epoch in which this node serves as leader, or undefined if it does not. */
  get serving(): LeaderEpoch | undefined {
    return this.#serving
  }

  /**
   * Appends one batch that encodes the entries. They are applied when it commits, before `committed` resolves. Rejected
   * unless this node is serving, so that a decision based on another epoch's state never enters the log.
   */
  propose(
    entries: readonly Entry[],
    batch: Uint8Array,
    writer: Pick<ReplicatedLog, 'append'> = this.log,
  ): ProposeResult {
    if (this.#serving === undefined) return { kind: 'rejected', reason: 'not-leader' }
    // The commit may be signalled from within `append`, so defer applying until the batch is recorded as pending.
    this.#proposing = true
    const result = writer.append(batch, { expectedEpoch: this.#serving })
    this.#proposing = false
    if (result.kind === 'rejected') return result
    const end = result.end.offset
    const committed = this.log.whenCommitted(result.end)
    this.#pending.push({ base: result.baseOffset, end, entries, bytes: batch.length })
    this.#advance()
    return { kind: 'accepted', committed: this.#appliedOutcome(committed, end) }
  }

  /** Resolves to true when everything committed so far is applied, or to false if applying has stopped. */
  async caughtUp(): Promise<boolean> {
    const committed = this.log.highWatermark
    await this.#whenApplied(committed)
    return this.#appliedTo >= committed
  }

  /** Resolves once everything below `offset` is applied, or applying has stopped. */
  async #whenApplied(offset: Offset): Promise<void> {
    if (this.#appliedTo >= offset || this.#closed) return
    await new Promise<void>((resolve) => this.#waiters.push({ offset, resolve }))
  }

  /**
   * Reports a commit only once the batch is also applied. Applying lags only if an earlier batch from another writer
   * must first be read from the log.
   */
  async #appliedOutcome(committed: Promise<CommitOutcome>, end: Offset): Promise<CommitOutcome> {
    const outcome = await committed
    if (outcome.kind !== 'committed' || this.#appliedTo >= end) return outcome
    return (await this.caughtUp()) ? outcome : { kind: 'unknown', reason: 'closed' }
  }

  /** Stops applying. The log's owner must close the log itself. */
  close(): void {
    if (this.#closed) return
    this.#closed = true
    this.#snapshots?.close()
    this.#stopObserving()
    this.#resign()
    this.#wake(Infinity)
  }

  #advance(): void {
    if (this.#closed || this.#proposing) return
    if (this.#reading) {
      this.#advancePending = true
      return
    }
    if (this.#snapshots !== undefined && this.#needsSnapshotCheck) {
      return this.#restore(this.#snapshots)
    }
    const committed = this.log.highWatermark
    while (this.#appliedTo < committed) {
      this.#dropReplayed()
      const [head] = this.#pending
      if (head === undefined || head.base !== this.#appliedTo) {
        this.#replay()
        return
      }
      if (head.end > committed) break
      this.#pending.shift()
      this.#apply(head.entries, head.end, head.bytes)
    }
    this.#dropReplayed()
    this.#serveIfReady()
    this.#wake(this.#appliedTo)
  }

  /** Drops pending batches that have already been read back from the log and applied. */
  #dropReplayed(): void {
    while ((this.#pending[0]?.base ?? Infinity) < this.#appliedTo) this.#pending.shift()
  }

  #wake(appliedTo: number): void {
    if (this.#waiters.length === 0) return
    const waiters = this.#waiters
    this.#waiters = waiters.filter(({ offset }) => offset > appliedTo)
    for (const { offset, resolve } of waiters) if (offset <= appliedTo) resolve()
  }

  #apply(entries: readonly Entry[], next: Offset, bytes: number): void {
    this.#appliedTo = next
    this.#handlers.apply(entries, next)
    this.#snapshots?.applied({ records: entries.length, bytes })
  }

  /** True if the next records to apply are no longer stored locally, so that a snapshot must replace them. */
  get #isBehindStart(): boolean {
    return this.#snapshots !== undefined && this.#appliedTo < this.log.localStart
  }

  get #needsSnapshotCheck(): boolean {
    return this.#snapshots !== undefined && (!this.#snapshotChecked || this.#isBehindStart)
  }

  #restore(snapshots: StateSnapshotter): void {
    this.#reading = true
    this.#advancePending = false
    const restored = snapshots.find(this.#appliedTo).then((found) => {
      this.#reading = false
      this.#snapshotChecked = true
      if (this.#closed) return
      if (found !== undefined) {
        this.#appliedTo = found.at.offset
        this.#handlers.snapshots?.restore(found.bytes, found.at.offset)
        this.#wake(this.#appliedTo)
      }
      // Continue unless the needed snapshot is still missing. In that case, the next commit or the leader's snapshot
      // triggers a retry.
      if (!this.#isBehindStart || this.#advancePending) this.#advance()
    })
    restored.catch((error: unknown) => this.#failed(error))
  }

  #failed(error: unknown): void {
    this.#closed = true
    this.#host.fatal(`the log ${this.log.id} cannot be replayed from ${this.#appliedTo}`, error)
  }

  #replay(): void {
    this.#reading = true
    const caughtUp = this.#readCommitted().then(() => {
      this.#reading = false
      this.#advance()
    })
    caughtUp.catch((error: unknown) => this.#failed(error))
  }

  async #readCommitted(): Promise<void> {
    while (!this.#closed && this.#appliedTo < this.log.highWatermark) {
      if (this.#needsSnapshotCheck) return
      if (this.#missedDeletedRecords) {
        this.#resetState()
        continue
      }
      const from = asOffset(Math.max(this.#appliedTo, this.log.logStart))
      const below = this.log.highWatermark
      const life = this.#generation
      const read = await this.#read(from, below)
      if (this.#closed) return
      if (this.#lacksTombstones) this.#resetState()
      if (read === undefined || this.#generation !== life) continue
      const { chunks, next } = read
      assert(next > from, () => `${this.log.id}: nothing to read at ${from} below the commit ${below}`)
      for (const chunk of chunks) {
        const batches = this.#handlers.decode(chunk)
        const bytes = chunk.length / batches.length
        for (const { entries, next: end } of batches) this.#apply(entries, end, bytes)
      }
      this.#appliedTo = next
      this.#wake(next)
      await new Promise<void>((resolve) => this.#timers.soon(resolve))
    }
  }

  /**
   * Reads committed batches. Returns undefined if the log is closed or the read should be retried, as when a damaged
   * range can be repaired from other replicas (law R5). Corruption on a sole replica is thrown, because it cannot be
   * repaired, but a failed read is retried.
   */
  async #read(from: Offset, below: Offset): Promise<{ chunks: readonly Uint8Array[]; next: Offset } | undefined> {
    const life = this.#generation
    try {
      return await this.log.read({ from, below, maxBytes: REPLAY_READ_BYTES_MAX })
    } catch (error) {
      if (error instanceof StoreError && error.code === 'closed') {
        this.close()
        return undefined
      }
      if (error instanceof StoreError && error.code === 'offset-out-of-range') {
        // The log was reset, or its start offset has advanced.
        if (this.#generation !== life || from < this.log.logStart) return undefined
      }
      if (error instanceof StoreError && error.code === 'not-local' && this.#isBehindStart) {
        return undefined
      }
      if (
        error instanceof StoreError &&
        error.code === 'corrupt' &&
        (!this.log.isSoleVoter || error instanceof UnreadableError)
      ) {
        this.#replayEnd = 0
        await sleepFor(this.#timers, DAMAGE_RETRY_MS)
        // Check for a snapshot again. If the leader has already deleted the damaged range, only its snapshot can
        // replace that range.
        this.#snapshotChecked = false
        return undefined
      }
      throw error
    }
  }

  /** True if compaction has removed tombstones that this node had not read yet. */
  get #lacksTombstones(): boolean {
    const { tombstonesRemovedBelow } = this.log
    return tombstonesRemovedBelow > this.#tombstonesRemovedBelow && tombstonesRemovedBelow > this.#appliedTo
  }

  /**
   * True if the log start offset has advanced past records that were not applied here, which may have included
   * tombstones.
   */
  get #missedDeletedRecords(): boolean {
    const canReplay = this.#snapshots === undefined && this.#handlers.onBegunAnew !== undefined
    return canReplay && this.#appliedTo < this.log.logStart
  }

  #resetState(): void {
    if (this.#handlers.onBegunAnew === undefined) return
    this.#generation++
    this.#resign()
    this.#appliedTo = this.log.logStart
    this.#tombstonesRemovedBelow = this.log.tombstonesRemovedBelow
    this.#handlers.onBegunAnew()
  }

  #resignIfMoved(): void {
    const { role } = this.log
    if (this.#serving === undefined) return
    if (role.kind === 'leader' && role.epoch === this.#serving) return
    this.#resign()
  }

  #resign(): void {
    this.#pending = []
    if (this.#serving === undefined) return
    this.#serving = undefined
    this.#handlers.onResigned?.()
  }

  #serveIfReady(): void {
    const { role } = this.log
    if (this.#serving !== undefined || role.kind !== 'leader' || !role.established) return
    const start = this.log.epochs.entries.at(-1)
    assert(start?.epoch === role.epoch, () => `${this.log.id}: leads in ${role.epoch} without its start`)
    if (this.#appliedTo < start.start) return
    this.#serving = role.epoch
    this.#handlers.onServing?.(role.epoch)
  }
}
