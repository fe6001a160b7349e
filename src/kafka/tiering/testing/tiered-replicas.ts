// Test support: the replicas of one partition, each with its own segments. Leadership can change, a deposed leader can
// lag without knowing it, and data loss can be accepted.

import { assert } from '#foundation/base/assert.ts'
import { asLeaderEpoch, asOffset, type LeaderEpoch, type LogId, type Offset } from '#foundation/base/brand.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import { baseOffsetAt, assignBatchOffsetsAndEpoch, summarizeBatches } from '#foundation/records/batch-header.ts'
import { COMMITTED } from '#log/replicated-log/commit-waiters.ts'
import type { AbortedRange } from '#log/replicated-log/remote-log.ts'
import type { CommitOutcome, Role } from '#log/replicated-log/replicated-log.ts'
import { opaqueBatch } from '#log/replicated-log/testing/batches.ts'
import { MemoryLog } from '#log/storage/testing/memory-log.ts'
import type { ReadRequest, SegmentInfo, LogReadResult } from '#log/storage/store.ts'
import type { UploadableLog } from '../copy/tier-writer.ts'
import type { PartitionTxnState } from '../copy/segment-upload.ts'

/** A batch as the leader stamped it, or the start of its epoch. */
type Entry = { readonly epoch: LeaderEpoch } | { readonly batch: Uint8Array }

export class TieredReplica implements UploadableLog, PartitionTxnState {
  readonly id: LogId
  role: Role = { kind: 'follower', epoch: asLeaderEpoch(-1), leader: undefined }
  highWatermark = asOffset(0)
  /** The first offset of the oldest open transaction. */
  firstUnstableOffset: number | 'loading' = Infinity
  aborted: readonly AbortedRange[] = []
  /** Awaited before each read. */
  beforeRead: () => Promise<void> = () => Promise.resolve()
  /** Awaited inside `advanceLogStart`, so that a test can delay the replication of a new log start offset. */
  beforeStartHeld: () => Promise<void> = () => Promise.resolve()
  /** True once another replica has been elected, whether or not this one knows. */
  isDeposed = false
  /** How many of the group's entries this replica has applied. */
  applied = 0
  readonly #segmentBytes: number
  #log = new MemoryLog()
  #segments: SegmentInfo[] = []

  constructor(id: LogId, segmentBytes: number) {
    this.id = id
    this.#segmentBytes = segmentBytes
  }

  get lastStableOffset(): Offset | undefined {
    const first = this.firstUnstableOffset
    return first === 'loading' ? undefined : asOffset(Math.min(first, this.highWatermark))
  }

  abortedIn(from: Offset, to: Offset): readonly AbortedRange[] {
    return this.aborted.filter((transaction) => transaction.lastOffset >= from && transaction.firstOffset < to)
  }

  get logStart(): Offset {
    return this.#log.logStart
  }

  get localStart(): UploadableLog['localStart'] {
    return this.#log.localStart
  }

  get logEnd(): UploadableLog['logEnd'] {
    return this.#log.end
  }

  get epochs(): UploadableLog['epochs'] {
    return this.#log.epochs
  }

  get snapshots(): UploadableLog['snapshots'] {
    return this.#log.snapshots
  }

  segments(): readonly SegmentInfo[] {
    return this.#segments.filter(({ endOffset }, i) => {
      return endOffset > this.localStart || i === this.#segments.length - 1
    })
  }

  async read(request: ReadRequest): Promise<LogReadResult> {
    await this.beforeRead()
    return this.#log.read(request)
  }

  apply(entry: Entry): void {
    this.applied++
    if ('epoch' in entry) {
      this.#log.startEpoch(entry.epoch)
      return
    }
    const [summary] = summarizeBatches(entry.batch)
    assert(summary !== undefined, 'an entry is one batch')
    this.#log.append(entry.batch, [summary])
    const last = this.#segments.at(-1)
    const isNew = last === undefined || last.bytes + summary.bytes > this.#segmentBytes
    if (!isNew) this.#segments.pop()
    this.#segments.push({
      baseOffset: isNew ? summary.baseOffset : last.baseOffset,
      endOffset: this.#log.end.offset,
      bytes: (isNew ? 0 : last.bytes) + summary.bytes,
      maxTimestampMs: Math.max(isNew ? -1 : last.maxTimestampMs, summary.maxTimestampMs),
    })
  }

  moveLogStart(to: Offset): void {
    this.#log.advanceLogStart(to)
  }

  async advanceLogStart(to: Offset): Promise<CommitOutcome> {
    const { role } = this
    this.moveLogStart(to)
    await this.beforeStartHeld()
    return this.role === role ? COMMITTED : { kind: 'unknown', reason: 'leadership-lost' }
  }

  readBarrier(): Promise<CommitOutcome> {
    return Promise.resolve(this.isDeposed ? { kind: 'unknown', reason: 'leadership-lost' } : COMMITTED)
  }

  /** Deletes the local segments that are in the bucket, if the log contains the tier's end. */
  releaseBelow(state: TierState): void {
    if (!this.epochs.holds(state.end, this.logEnd.offset)) return
    const kept = this.#segments.find(({ endOffset }) => endOffset > state.end.offset)
    if (kept !== undefined && kept.baseOffset > this.localStart) this.#log.release(kept.baseOffset)
  }

  /** Empties the replica, which then catches up with the group from scratch. */
  beginAnew(): void {
    this.#log = new MemoryLog()
    this.#segments = []
    this.applied = 0
  }
}

export class TieredReplicas {
  readonly replicas: readonly TieredReplica[]
  #entries: Entry[] = []
  #epoch = 0
  #end = asOffset(0)
  #logStart = asOffset(0)
  /** The replicas that receive the leader's appends. */
  readonly #following = new Set<TieredReplica>()

  constructor(id: LogId, segmentBytes: readonly number[]) {
    this.replicas = segmentBytes.map((bytes) => new TieredReplica(id, bytes))
    for (const replica of this.replicas) this.#following.add(replica)
    this.elect(this.replicas[0]!)
  }

  get end(): Offset {
    return this.#end
  }

  get logStart(): Offset {
    return this.#logStart
  }

  get leader(): TieredReplica {
    const found = this.replicas.find(({ role }) => role.kind === 'leader' && role.epoch === this.#epoch)
    assert(found !== undefined, 'a group without a leader')
    return found
  }

  bytes(from: Offset, to: Offset): Buffer {
    const batches = this.#entries.flatMap((entry) => ('batch' in entry ? [entry.batch] : []))
    return Buffer.concat(batches.filter((batch) => baseOffsetAt(batch, 0) >= from && baseOffsetAt(batch, 0) < to))
  }

  append(records: number, payload: number): void {
    const batch = opaqueBatch(records, { payload, timestampMs: this.#end })
    assignBatchOffsetsAndEpoch(batch, this.#end, asLeaderEpoch(this.#epoch))
    this.#end = asOffset(this.#end + records)
    this.#entries.push({ batch })
    this.#replicate()
  }

  /**
   * Makes `replica` the leader, after it has caught up. With `unheard`, the old leader does not learn of the election.
   */
  elect(replica: TieredReplica, options: { readonly unheard?: boolean } = {}): void {
    const old = this.#epoch === 0 ? undefined : this.leader
    this.#following.add(replica)
    this.#replicate()
    if (options.unheard === true && old !== undefined && old !== replica) this.#following.delete(old)
    const epoch = asLeaderEpoch(++this.#epoch)
    this.#entries.push({ epoch })
    for (const other of this.#following) {
      other.role = { kind: 'follower', epoch, leader: undefined }
    }
    this.#replicate()
    for (const other of this.replicas) other.isDeposed = other !== replica
    replica.role = { kind: 'leader', epoch, established: true }
  }

  /** Disconnects a follower until `reconnect`. */
  cutOff(replica: TieredReplica): void {
    if (replica !== this.leader) this.#following.delete(replica)
  }

  /** Reconnects all replicas that were cut off. */
  reconnect(): void {
    for (const replica of this.replicas) {
      if (this.#following.has(replica)) continue
      this.#following.add(replica)
      replica.role = { kind: 'follower', epoch: asLeaderEpoch(this.#epoch), leader: undefined }
    }
    this.#replicate()
  }

  /** Makes a lagging replica the leader. The records that only the others had are lost. */
  acceptLoss(replica: TieredReplica): void {
    this.#entries = this.#entries.slice(0, replica.applied)
    this.#end = replica.logEnd.offset
    for (const other of this.replicas) {
      if (other.applied > replica.applied) other.beginAnew()
      this.#following.add(other)
    }
    this.elect(replica)
  }

  moveLogStart(to: Offset): void {
    this.#logStart = to
    this.#replicate()
  }

  #replicate(): void {
    for (const replica of this.#following) {
      for (const entry of this.#entries.slice(replica.applied)) replica.apply(entry)
      replica.highWatermark = this.#end
      replica.moveLogStart(this.#logStart)
    }
  }
}
