// Implements `ReplicatedLog` on Raft: the view that state machines and partitions have of one group's local replica.

import { assert, isDefect } from '#foundation/base/assert.ts'
import type { LeaderEpoch, LocalLogStartOffset, LogId, NodeId, Offset } from '#foundation/base/brand.ts'
import type { EpochTable } from '#foundation/base/epoch-table.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { Host } from '#foundation/env/env.ts'
import { DEFECT_MESSAGE, haltingOnDefect, haltOnDefects } from '#foundation/env/halt-on-defects.ts'
import type { RaftGroup } from '#log/replication/group/group.ts'
import type { GroupListener } from '#log/replication/group/group-listener.ts'
import { tombstoneRetentionOffset } from '#log/replication/loss/spare.ts'
import type { ReadRequest, SegmentInfo, SegmentRange, SegmentRewriter, LogReadResult } from '#log/storage/store.ts'
import { COMMITTED, CommitWaiters } from './commit-waiters.ts'
import { type LogMetrics, ElectionMetricsRecorder } from './log-metrics.ts'
import { LogObserverList } from './observers.ts'
import type { AppendResult, CommitOutcome, LogObserver, OnCommit, ReplicatedLog, Role } from './replicated-log.ts'
import type { LogSnapshotStore, TxnIndexStore } from '#log/storage/derived-state.ts'

export class RaftLog implements ReplicatedLog, GroupListener {
  readonly id: LogId
  readonly #group: RaftGroup
  readonly #host: Pick<Host, 'fatal'>
  readonly #waiters: CommitWaiters
  readonly #watch: ElectionMetricsRecorder | undefined
  readonly #observers: LogObserverList
  #replicaCountWaiters: ReplicaCountWaiter[] = []
  #role: Role
  #highWatermark: Offset
  /** Set while something waits for the first observer. */
  #observed: PromiseWithResolvers<void> | undefined
  #wasObserved = false
  #state: 'open' | 'closing' | 'ended' = 'open'

  // A failed assertion or a TypeError in any method stops the node, so that no caller can swallow it.
  static {
    haltOnDefects(this.prototype, (self) => self.#host)
  }

  constructor(group: RaftGroup, host: Pick<Host, 'fatal'>, metrics?: LogMetrics) {
    this.id = group.id
    this.#waiters = new CommitWaiters(metrics)
    this.#watch = metrics && new ElectionMetricsRecorder(metrics)
    this.#group = group
    this.#host = host
    this.#observers = new LogObserverList(host)
    this.#role = roleOf(group)
    this.#highWatermark = group.raft.commit.offset
  }

  get role(): Role {
    return this.#role
  }

  get voterSet(): VoterSet {
    return this.#group.voterSet
  }

  get voters(): readonly NodeId[] {
    return this.#group.voterSet.nodes
  }

  get isSoleVoter(): boolean {
    return this.#group.isSoleVoter
  }

  /** True while this leader pauses appends, to transfer its leadership or to change the voters. */
  get handsOver(): boolean {
    return this.#role.kind === 'leader' && !this.#group.raft.acceptsAppends
  }

  get logStart(): Offset {
    return this.#group.stored.logStart
  }

  get localStart(): LocalLogStartOffset {
    return this.#group.stored.localStart
  }

  get logEnd(): Position {
    return this.#group.stored.end
  }

  get highWatermark(): Offset {
    return this.#highWatermark
  }

  get epochs(): EpochTable {
    return this.#group.stored.epochs
  }

  get bytes(): number {
    return this.#group.stored.bytes
  }

  get snapshots(): LogSnapshotStore {
    return this.#group.stored.snapshots
  }

  get incarnation(): number {
    return this.#group.stored.incarnation
  }

  get cleanerFiles(): ReplicatedLog['cleanerFiles'] {
    return this.#group.stored.cleanerFiles
  }

  get txnIndex(): TxnIndexStore {
    return this.#group.stored.txnIndex
  }

  followerEnd(node: NodeId): Offset | undefined {
    return this.#group.followers.acknowledgedEnd(node)
  }

  sendCommitsPromptly(): void {
    this.#group.sendCommitsPromptly()
  }

  /** Asks the leader for its snapshot, because this replica can't read its own. `foundSnapshot` withdraws that. */
  needSnapshot(): boolean {
    return this.#group.needSnapshot()
  }

  foundSnapshot(): void {
    this.#group.foundSnapshot()
  }

  segments(): readonly SegmentInfo[] {
    return this.#group.stored.segments()
  }

  roll(): void {
    this.#group.stored.roll()
  }

  append(batches: Uint8Array, { expectedEpoch }: { readonly expectedEpoch?: LeaderEpoch } = {}): AppendResult {
    if (this.#state !== 'open') return { kind: 'rejected', reason: 'closed' }
    try {
      const result = this.#group.append(batches, expectedEpoch)
      if (result.kind === 'accepted') this.#observers.notify((observer) => observer.onAppended?.(batches))
      return result
    } catch (error) {
      if (!isDefect(error)) throw error
      this.#host.fatal(DEFECT_MESSAGE, error)
      // `fatal` returns only if the node is embedded in another program. Reject the append instead of throwing, because
      // an uncaught exception would end that program.
      return { kind: 'rejected', reason: 'closed' }
    }
  }

  whenCommitted(position: Position): Promise<CommitOutcome> {
    return new Promise((settle) => this.onceCommitted(position, settle))
  }

  /**
   * Like `whenCommitted`, without a promise. `settle` receives `token`, so that one callback can serve many appends.
   */
  onceCommitted(position: Position, settle: OnCommit, token = 0): void {
    if (comparePositions(position, this.#group.raft.commit) <= 0) settle(COMMITTED, token)
    else if (this.#state === 'ended') settle(CLOSED, token)
    else if (this.#role.kind !== 'leader') settle(LOST, token)
    else this.#waiters.add(position, settle, token)
  }

  /** Waits for the commit, and until this many voters have persisted the position (`min.insync.replicas`). */
  async whenHeld(position: Position, voters: number): Promise<CommitOutcome> {
    const outcome = await this.whenCommitted(position)
    if (outcome.kind !== 'committed' || this.#group.followers.holders(position) >= voters) return outcome
    if (this.#state === 'ended') return CLOSED
    if (this.#role.kind !== 'leader') return LOST
    return new Promise((settle) => this.#replicaCountWaiters.push({ position, voters, settle }))
  }

  /**
   * Confirms this node's leadership for a linearizable read. A new leader first waits for its epoch start to commit,
   * because its commit index may be stale until then.
   */
  async readBarrier(): Promise<CommitOutcome> {
    const { role } = this
    if (this.#state === 'ended') return CLOSED
    if (role.kind !== 'leader') return LOST
    if (!role.established) {
      const start = this.epochs.entries.at(-1)
      assert(start?.epoch === role.epoch, () => `${this.id}: leads in ${role.epoch} without its start`)
      const outcome = await this.whenCommitted({ epoch: start.epoch, offset: start.start })
      if (outcome.kind !== 'committed') return outcome
    }
    if (await this.#group.confirm()) return COMMITTED
    return this.#state === 'open' ? LOST : CLOSED
  }

  read(request: ReadRequest): LogReadResult | Promise<LogReadResult> {
    return this.#group.stored.read(request)
  }

  seekTimestamp(timestampMs: number, below: Offset): Promise<Offset | undefined> {
    return this.#group.stored.seekTimestamp(timestampMs, below)
  }

  async rewriteSegments(range: SegmentRange): Promise<SegmentRewriter | undefined> {
    // A log reset may have lowered the high watermark since the caller chose the range (law R10 in docs/laws.md).
    if (this.#state !== 'open' || range.to > this.highWatermark) return undefined
    const rewriter = await this.#group.stored.rewriteSegments(range)
    if (rewriter === undefined) return undefined
    return {
      write: (batches) => haltingOnDefect(this.#host, rewriter.write(batches)),
      commit: (options) => haltingOnDefect(this.#host, rewriter.commit(options)),
      abandon: () => haltingOnDefect(this.#host, rewriter.abandon()),
    }
  }

  get tombstonesRemovedBelow(): Offset {
    return this.#group.stored.tombstonesRemovedBelow
  }

  /** Compaction must keep the tombstones from this offset on, because another replica may still need them. */
  get tombstonesKeptFrom(): Offset {
    return tombstoneRetentionOffset(this.#group)
  }

  async advanceLogStart(offset: Offset): Promise<CommitOutcome> {
    if (this.#state !== 'open') return CLOSED
    if (this.#role.kind !== 'leader') return LOST
    assert(offset <= this.highWatermark, () => `${this.id}: log start ${offset} above the commit`)
    return (await this.#group.advanceLogStart(offset)) ? COMMITTED : LOST
  }

  async release(to: Offset): Promise<boolean> {
    if (this.#state !== 'open' || !this.#observers.allowRelease) return false
    const upTo = Math.min(to, this.#highWatermark)
    // Delete only up to the start of the segment that contains `upTo`, so that only whole, sealed segments are deleted.
    const begin = this.segments().findLast(({ baseOffset }) => baseOffset <= upTo)?.baseOffset
    return begin !== undefined && (await this.#group.release(begin))
  }

  observe(observer: LogObserver): () => void {
    const stop = this.#observers.add(observer)
    this.#wasObserved = true
    this.#observed?.resolve()
    this.#observed = undefined
    return stop
  }

  refuseAppends(): void {
    if (this.#state === 'open') this.#state = 'closing'
  }

  /** Closes the log. Pending waits resolve with an unknown outcome. */
  end(): void {
    if (this.#state === 'ended') return
    this.#state = 'ended'
    this.#role = { kind: 'follower', epoch: this.#role.epoch, leader: undefined }
    this.#waiters.fail('closed')
    this.#failReplicaCountWaiters(CLOSED)
    this.#observers.notify((observer) => observer.onClosed?.())
  }

  // ── As the group's listener ────────────────────────────────────────────────────────────────────────────────────────

  onReplicated(batches: Uint8Array, baseOffset: Offset): void {
    this.#observers.notify((observer) => observer.onReplicated?.(batches, baseOffset))
  }

  onTruncated(to: Position): void {
    // Truncation below the high watermark happens only when the log is reset (law R10).
    if (to.offset < this.#highWatermark) this.#highWatermark = to.offset
    this.#observers.notify((observer) => observer.onTruncated?.(to))
  }

  /**
   * Lets the observers save their state before the log start advances. Without any observer yet, waits for the first,
   * so that no records are deleted before it can save them.
   */
  beforeLogStart(logStart: Offset): Promise<void> | undefined {
    const ask = () => this.#observers.ask((observer) => observer.beforeLogStart?.(logStart))
    return this.#wasObserved ? ask() : (this.#observed ??= Promise.withResolvers()).promise.then(ask)
  }

  onLogStart(logStart: Offset): void {
    if (this.#highWatermark < logStart) this.#highWatermark = logStart
    this.#observers.notify((observer) => observer.onLogStartChanged?.(logStart))
  }

  snapshotWanted(): boolean {
    let wanted = false
    this.#observers.notify((observer) => {
      if (observer.snapshotWanted?.() === true) wanted = true
    })
    return wanted
  }

  onSnapshot(): void {
    this.#observers.notify((observer) => observer.onSnapshot?.())
  }

  /** The offset up to which the committed records are in tiered storage. */
  remoteEnd(): Offset | undefined {
    return this.#observers.first((observer) => observer.remoteEnd?.())
  }

  /** Resolves to the offset up to which this node can read the range from tiered storage. */
  verifyRemote(range: SegmentRange): Promise<Offset> | undefined {
    return this.#observers.first((observer) => observer.verifyRemote?.(range))
  }

  onCommitted(commit: Position): void {
    if (this.#state === 'ended') return
    const moved = commit.offset > this.#highWatermark
    if (moved) {
      this.#highWatermark = commit.offset
      this.#observers.notify((observer) => observer.onCommitted?.(commit.offset))
    }
    this.#waiters.advance(commit)
  }

  onAcknowledged(): void {
    if (this.#replicaCountWaiters.length === 0) return
    const holding = this.#replicaCountWaiters
    const isHeld = ({ position, voters }: ReplicaCountWaiter): boolean =>
      this.#group.followers.holders(position) >= voters
    this.#replicaCountWaiters = holding.filter((each) => !isHeld(each))
    for (const each of holding) if (isHeld(each)) each.settle(COMMITTED)
  }

  #failReplicaCountWaiters(outcome: CommitOutcome): void {
    const holding = this.#replicaCountWaiters
    this.#replicaCountWaiters = []
    for (const { settle } of holding) settle(outcome)
  }

  onRole(): void {
    if (this.#state === 'ended') return
    this.#watch?.changed(this.#group.raft)
    const before = this.#role
    const now = roleOf(this.#group)
    if (sameRole(before, now)) return
    this.#role = now
    if (before.kind === 'leader' && (now.kind !== 'leader' || now.epoch !== before.epoch)) {
      const reason = now.epoch === before.epoch ? 'quorum-lost' : 'leadership-lost'
      this.#waiters.fail(reason)
      this.#failReplicaCountWaiters({ kind: 'unknown', reason })
    }
    this.#observers.notify((observer) => observer.onRoleChanged?.(now))
  }
}

/** A pending `whenHeld` call, which waits for more voters than a majority. */
interface ReplicaCountWaiter {
  readonly position: Position
  readonly voters: number
  readonly settle: (outcome: CommitOutcome) => void
}

const CLOSED: CommitOutcome = { kind: 'unknown', reason: 'closed' }
const LOST: CommitOutcome = { kind: 'unknown', reason: 'leadership-lost' }

function roleOf({ raft }: RaftGroup): Role {
  const epoch = raft.term
  if (raft.role === 'leader') return { kind: 'leader', epoch, established: raft.established }
  return { kind: 'follower', epoch, leader: raft.leader }
}

function sameRole(a: Role, b: Role): boolean {
  if (a.epoch !== b.epoch) return false
  if (a.kind === 'leader') return b.kind === 'leader' && a.established === b.established
  return b.kind === 'follower' && a.leader === b.leader
}
