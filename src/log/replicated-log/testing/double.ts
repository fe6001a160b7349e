// Test support: an in-memory replicated log that a test controls. It can do whatever a real group may do to its state
// machine: hold the high watermark behind the log end, lose leadership, report unknown outcomes, be truncated by a
// later leader, and reject appends.

import { KnownEras } from '#log/replication/loss/log-eras.ts'
import { assert } from '#foundation/base/assert.ts'
import {
  asLeaderEpoch,
  asLogId,
  asNodeId,
  asOffset,
  type LeaderEpoch,
  type LocalLogStartOffset,
  type LogId,
  type NodeId,
  type Offset,
} from '#foundation/base/brand.ts'
import type { EpochTable } from '#foundation/base/epoch-table.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import { VoterSet } from '#foundation/base/voter-set.ts'
import { assignBatchOffsetsAndEpoch, summarizeBatches } from '#foundation/records/batch-header.ts'
import type { ReadRequest, SegmentInfo, LogReadResult } from '#log/storage/store.ts'
import { COMMITTED, CommitWaiters } from '../commit-waiters.ts'
import { LogObserverList } from '../observers.ts'
import type {
  AppendRejection,
  AppendResult,
  CatchUp,
  CommitOutcome,
  LastLeader,
  Leader,
  PeerCondition,
  ReplicatedLogHost,
  LogObserver,
  LogSpec,
  OnCommit,
  QuorumDescription,
  ReplicatedLog,
  Role,
  TransferOutcome,
} from '../replicated-log.ts'
import { MemoryLog } from '#log/storage/testing/memory-log.ts'
import type { LogSnapshotStore } from '#log/storage/derived-state.ts'

/** A host that throws fatal errors, so that the test sees them. */
const throwing = {
  fatal(message: string, cause?: unknown): never {
    throw new Error(message, { cause })
  },
}

export class ReplicatedLogDouble implements ReplicatedLog {
  readonly id: LogId
  readonly incarnation = 1
  voters: readonly NodeId[] = [asNodeId(1)]
  /** If true, every append commits in a later microtask. If false, the test calls `commit`. */
  autoCommit = true
  /** While set, appends are rejected with this reason. */
  refuseWith: AppendRejection | undefined
  handsOver = false
  /** While false, `release` deletes nothing. */
  releases = true
  tombstonesRemovedBelow = asOffset(0)
  tombstonesKeptFrom = asOffset(0)
  /** The outcome of read barriers while this log leads. */
  barrier: CommitOutcome = COMMITTED
  readonly #log = new MemoryLog()
  readonly #waiters = new CommitWaiters()
  readonly #observers = new LogObserverList(throwing)
  #role: Role = { kind: 'follower', epoch: asLeaderEpoch(-1), leader: undefined }
  #committed: Position = this.#log.end

  /** Starts as the established leader of epoch 1, unless `follower`. */
  constructor(options: { readonly id?: LogId; readonly follower?: boolean } = {}) {
    this.id = options.id ?? asLogId('double-0')
    if (options.follower !== true) this.lead()
  }

  get voterSet(): VoterSet {
    return new VoterSet(this.voters.map((nodeId) => ({ nodeId, directoryId: '' })))
  }

  get isSoleVoter(): boolean {
    return this.voters.length === 1
  }

  // Test controls.

  /** Wins an election: a new epoch begins. `established: false` leaves its epoch start uncommitted until `commit`. */
  lead(options: { readonly established?: boolean; readonly epoch?: LeaderEpoch } = {}): void {
    const epoch = options.epoch ?? asLeaderEpoch(Math.max(this.#log.end.epoch, this.#role.epoch, 0) + 1)
    this.#log.startEpoch(epoch)
    this.#setRole({ kind: 'leader', epoch, established: false })
    if (options.established !== false) this.commit()
  }

  /** Loses leadership, so that pending appends end as unknown. The log is unchanged until `truncate` or `replicate`. */
  loseLeadership(to: { readonly leader?: NodeId } = {}): void {
    const epoch = asLeaderEpoch(this.#role.epoch + 1)
    this.#setRole({ kind: 'follower', epoch, leader: to.leader })
    this.#waiters.fail('leadership-lost')
  }

  /** Simulates a prolonged loss of quorum: pending appends end as unknown, but the role is unchanged. */
  failWaiting(reason: 'quorum-lost' | 'leadership-lost' = 'quorum-lost'): void {
    this.#waiters.fail(reason)
  }

  /** Follower only. Truncates the log to the position, as the current leader would. */
  truncate(to: Position): void {
    assert(this.#role.kind === 'follower', 'a leader never truncates its log')
    assert(comparePositions(to, this.#committed) >= 0, 'committed entries are never truncated')
    this.#log.truncate(to)
    this.#observers.notify((observer) => observer.onTruncated?.(to))
  }

  /**
   * Follower only. Empties the log and resets the commit, as happens when the leader has compacted away tombstones
   * below this offset that the follower never received (law R10).
   */
  beginAnew(tombstonesRemovedBelow: Offset): void {
    assert(this.#role.kind === 'follower', 'a leader never begins its log anew')
    const { logStart, epochs } = this.#log
    const before = epochs.entries.filter(({ start }) => start <= logStart)
    this.#log.install({ logStart, epochs: before })
    this.#committed = this.#log.end
    this.tombstonesRemovedBelow = tombstonesRemovedBelow
    const to = { epoch: asLeaderEpoch(-1), offset: asOffset(0) }
    this.#observers.notify((observer) => observer.onTruncated?.(to))
    this.#observers.notify((observer) => observer.onLogStartChanged?.(logStart))
  }

  /** Follower only. Appends a leader's batches, already stamped with offsets and epoch, without committing them. */
  replicate(batches: Uint8Array, epoch: LeaderEpoch): void {
    assert(this.#role.kind === 'follower', 'a leader takes no entries')
    if (epoch > this.#log.end.epoch) this.#log.startEpoch(epoch)
    const baseOffset = this.#log.end.offset
    this.#log.append(batches, summarizeBatches(batches))
    this.#observers.notify((observer) => observer.onReplicated?.(batches, baseOffset))
  }

  /** Advances the commit to the offset (the log end by default), and notifies observers and waiters. */
  commit(upTo: Offset = this.#log.end.offset): void {
    const position = { epoch: this.#log.epochs.last, offset: upTo }
    assert(this.#log.epochs.holds(position, this.#log.end.offset), `commit of ${upTo} not held`)
    if (comparePositions(position, this.#committed) <= 0) return
    const moved = position.offset > this.#committed.offset
    this.#committed = position
    const { role } = this
    if (role.kind === 'leader' && !role.established) {
      this.#setRole({ ...role, established: true })
    }
    if (moved) this.#observers.notify((observer) => observer.onCommitted?.(upTo))
    this.#waiters.advance(position)
  }

  /** Seals the active segment, so that the next one begins at this offset. */
  roll(at: Offset = this.#log.end.offset): void {
    this.#log.roll(at)
  }

  /** Calls the observers' `beforeLogStart`, as a real log does before its log start advances. */
  beforeLogStart(logStart: Offset): Promise<void> | undefined {
    return this.#observers.ask((observer) => observer.beforeLogStart?.(logStart))
  }

  close(): void {
    this.refuseWith = 'closed'
    this.#setRole({ kind: 'follower', epoch: this.#role.epoch, leader: undefined })
    this.#waiters.fail('closed')
    this.#observers.notify((observer) => observer.onClosed?.())
  }

  #setRole(role: Role): void {
    this.#role = role
    this.#observers.notify((observer) => observer.onRoleChanged?.(role))
  }

  // The `ReplicatedLog` implementation.

  get role(): Role {
    return this.#role
  }

  get logStart(): Offset {
    return this.#log.logStart
  }

  get localStart(): LocalLogStartOffset {
    return this.#log.localStart
  }

  get logEnd(): Position {
    return this.#log.end
  }

  get highWatermark(): Offset {
    return this.#committed.offset
  }

  get epochs(): EpochTable {
    return this.#log.epochs
  }

  get bytes(): number {
    return this.#log.bytes
  }

  get snapshots(): LogSnapshotStore {
    return this.#log.snapshots
  }

  get cleanerFiles(): MemoryLog['cleanerFiles'] {
    return this.#log.cleanerFiles
  }

  get txnIndex(): MemoryLog['txnIndex'] {
    return this.#log.txnIndex
  }

  /** The double has no followers. */
  followerEnd(): undefined {
    return undefined
  }

  sendCommitsPromptly(): void {}

  snapshotWanted(): boolean {
    return false
  }

  needSnapshot(): boolean {
    return false
  }

  foundSnapshot(): void {}

  segments(): readonly SegmentInfo[] {
    return this.#log.segments()
  }

  append(batches: Uint8Array, { expectedEpoch }: { readonly expectedEpoch?: LeaderEpoch } = {}): AppendResult {
    if (this.refuseWith !== undefined) return { kind: 'rejected', reason: this.refuseWith }
    if (this.#role.kind !== 'leader' || this.handsOver) {
      return { kind: 'rejected', reason: 'not-leader' }
    }
    const { epoch } = this.#role
    if (expectedEpoch !== undefined && expectedEpoch !== epoch) {
      return { kind: 'rejected', reason: 'fenced-epoch' }
    }
    const baseOffset = this.#log.end.offset
    this.#log.append(batches, assignBatchOffsetsAndEpoch(batches, baseOffset, epoch))
    const end = this.#log.end
    this.#observers.notify((observer) => observer.onAppended?.(batches))
    if (this.autoCommit) void Promise.resolve().then(() => this.#commitIfLeading(end))
    return { kind: 'accepted', baseOffset, end }
  }

  #commitIfLeading(end: Position): void {
    if (this.autoCommit && this.#role.kind === 'leader' && this.#role.epoch === end.epoch) {
      this.commit(end.offset)
    }
  }

  whenHeld(position: Position): Promise<CommitOutcome> {
    return this.whenCommitted(position)
  }

  whenCommitted(position: Position): Promise<CommitOutcome> {
    return new Promise((settle) => this.onceCommitted(position, settle))
  }

  onceCommitted(position: Position, settle: OnCommit, token = 0): void {
    if (comparePositions(position, this.#committed) <= 0) settle(COMMITTED, token)
    else this.#waiters.add(position, settle, token)
  }

  readBarrier(): Promise<CommitOutcome> {
    const leading = this.#role.kind === 'leader'
    return Promise.resolve(leading ? this.barrier : { kind: 'unknown', reason: 'leadership-lost' })
  }

  read(request: ReadRequest): LogReadResult {
    return this.#log.read(request)
  }

  /** The double has no sealed segments to rewrite. */
  rewriteSegments(): Promise<undefined> {
    return Promise.resolve(undefined)
  }

  seekTimestamp(timestampMs: number, below: Offset): Promise<Offset | undefined> {
    return Promise.resolve(this.#log.seekTimestamp(timestampMs, below))
  }

  advanceLogStart(offset: Offset): Promise<CommitOutcome> {
    assert(this.#role.kind === 'leader' && offset <= this.highWatermark, `log start ${offset}`)
    this.#log.advanceLogStart(offset)
    this.#observers.notify((observer) => observer.onLogStartChanged?.(offset))
    return Promise.resolve(COMMITTED)
  }

  /** Behaves like a real log's `release`, but assumes that the observers have already saved their state. */
  release(to: Offset): Promise<boolean> {
    const allowed = this.releases && this.#observers.allowRelease
    return Promise.resolve(allowed && this.#log.release(minOf(to, this.#committed.offset)))
  }

  observe(observer: LogObserver): () => void {
    return this.#observers.add(observer)
  }
}

const minOf = (a: Offset, b: Offset): Offset => (a < b ? a : b)

/** A `ReplicatedLogHost` of log doubles. Every log leads at once, and the test can look it up by id. */
export class LogHostDouble implements ReplicatedLogHost {
  readonly nodeId: NodeId
  /** Empty by default, as for a node that had not registered its directory when the topics were created. */
  directoryId = ''
  storageFull = false
  peerStorageFull = false
  isShortOfDisk = (): boolean => this.storageFull || this.peerStorageFull
  leaves = false
  /** The `autoCommit` setting for each log that is opened. */
  autoCommit = true
  /** Every `open` waits for this promise, so that a test can simulate a stalled disk. */
  opening: Promise<void> = Promise.resolve()
  readonly doubles = new Map<LogId, ReplicatedLogDouble>()
  readonly configured = new Map<LogId, LogSpec['config']>()
  readonly specs: LogSpec[] = []

  constructor(nodeId: NodeId = asNodeId(1)) {
    this.nodeId = nodeId
  }

  isUp(): boolean {
    return true
  }

  leaderOf(id: LogId): Leader | undefined {
    const role = this.doubles.get(id)?.role
    if (role === undefined) return undefined
    const nodeId = role.kind === 'leader' ? this.nodeId : role.leader
    return nodeId === undefined ? undefined : { nodeId, epoch: role.epoch }
  }

  doubtOf(): undefined {
    return undefined
  }

  peerCondition(): PeerCondition {
    return 'none'
  }

  lastLeaderOf(id: LogId): LastLeader {
    return { nodeId: undefined, epoch: this.doubles.get(id)?.logEnd.epoch ?? -1 }
  }

  lastLagging(): readonly NodeId[] {
    return []
  }

  /** Never calls the listener, because a double has no other replica to share its leadership with. */
  readonly eras = new KnownEras()

  /** No log of this host ever loses records. */
  readEras(): Promise<ReadonlyMap<LogId, never>> {
    return Promise.resolve(new Map<LogId, never>())
  }

  onReplicaChanged(): () => void {
    return () => {}
  }

  holdElections(): () => void {
    return () => {}
  }

  expediteElection(): void {}

  isDemoted(): boolean {
    return false
  }

  isLeaderEligible(): boolean {
    return true
  }

  transferLeadership(): Promise<TransferOutcome> {
    return Promise.resolve('target-unfit')
  }

  describeQuorum(): Promise<QuorumDescription | undefined> {
    return Promise.resolve(undefined)
  }

  describeCatchUps(): Promise<readonly CatchUp[]> {
    return Promise.resolve([])
  }

  inSync(_id: LogId, replicas: readonly NodeId[]): readonly NodeId[] {
    return replicas
  }

  logs(): Iterable<ReplicatedLog> {
    return this.doubles.values()
  }

  get(id: LogId): ReplicatedLogDouble | undefined {
    return this.doubles.get(id)
  }

  async open(spec: LogSpec): Promise<ReplicatedLogDouble> {
    await this.opening
    let log = this.doubles.get(spec.id)
    if (log === undefined) {
      log = new ReplicatedLogDouble({ id: spec.id })
      log.autoCommit = this.autoCommit
      this.doubles.set(spec.id, log)
      this.specs.push(spec)
    }
    this.configured.set(spec.id, spec.config)
    return log
  }

  configure(id: LogId, config: LogSpec['config']): void {
    this.configured.set(id, config)
  }

  isStored(id: LogId): boolean {
    return this.doubles.has(id)
  }

  remove(id: LogId): Promise<void> {
    return this.drop(id)
  }

  drop(id: LogId): Promise<void> {
    this.doubles.get(id)?.close()
    this.doubles.delete(id)
    return Promise.resolve()
  }

  close(): Promise<void> {
    for (const log of this.doubles.values()) log.close()
    return Promise.resolve()
  }
}
