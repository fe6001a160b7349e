// One replica of a Raft group. It carries out the effects of the Raft core in the order that law R2 in docs/laws.md
// requires: save term and vote, write the log, send messages, notify the listener.

import { assert, isDefect } from '#foundation/base/assert.ts'
import type { LeaderEpoch, LogId, NodeId, Offset } from '#foundation/base/brand.ts'
import { comparePositions } from '#foundation/base/position.ts'
import type { Voter } from '#foundation/base/voter.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { LossOrder } from '#log/raft/accepted-loss.ts'
import type { ReplicaDataLossReport } from '#log/raft/loss-verdicts.ts'
import type { Raft } from '#log/raft/raft.ts'
import type { RaftEffects, RaftEvent } from '#log/raft/events.ts'
import type { AppendRequest, InstallRequest } from '#log/raft/messages.ts'
import { assignBatchOffsetsAndEpoch } from '#foundation/records/batch-header.ts'
import { priorityOfAppend } from '#log/storage/directory/space.ts'
import { type SegmentRange, type StoredLog, StoreError } from '#log/storage/store.ts'
import type { LearnerProgress } from '../catch-up/learner-progress.ts'
import { createReplicator } from '../leader/create-replicator.ts'
import { FollowerTracker } from '../leader/followers.ts'
import { type GroupAppendResult, JUST_CHECKED, rejectedGroupAppend } from './group-append.ts'
import type { GroupMessage, WireBatch } from './group-codec.ts'
import { GroupInstalls } from './group-installs.ts'
import { LeadershipAnnouncer } from './group-claims.ts'
import type { GroupListener } from './group-listener.ts'
import { lossAcceptanceEvents, lossReportOf } from '../loss/group-loss.ts'
import type { RaftGroupServices, GroupOptions } from './group-services.ts'
import { GroupPeers } from './group-peers.ts'
import { GroupSender } from './group-sender.ts'
import { lastIntactPosition } from '../loss/healing.ts'
import { assertDurableBeforeSend, assertMayLead, assertStorageMatchesRaft } from './storage-consistency.ts'
import { LogOpApplier } from './log-changes.ts'
import { LogStartTracker } from './log-starts.ts'
import type { Replicator } from '../leader/replicator.ts'
import { hasQuorumWithout } from '../loss/spare.ts'
import { createRaft } from './create-raft.ts'

export class RaftGroup {
  readonly id: LogId
  readonly key: Uint8Array // the id in UTF-8
  readonly stored: StoredLog
  readonly peers: GroupPeers
  /** The followers' progress, meaningful only while this replica leads. */
  readonly followers: FollowerTracker
  readonly #node: RaftGroupServices
  readonly #listener: GroupListener
  readonly #raft: Raft<WireBatch>
  readonly #sender: GroupSender
  readonly #logStarts: LogStartTracker
  readonly #changes: LogOpApplier
  readonly #claims: LeadershipAnnouncer
  readonly #commitMayWait: boolean
  /** Set exactly while this replica leads. */
  #replicator: Replicator | undefined
  #installs: GroupInstalls | undefined
  /** True if this replica has lost the snapshot of the state below its log start. */
  #needsSnapshot = false
  #nodeFit = true
  #closed = false

  constructor({ node, stored, initialVoters, listenerOf, commitMayWait }: GroupOptions) {
    this.id = stored.id
    this.stored = stored
    this.#node = node
    this.#commitMayWait = commitMayWait === true
    this.#sender = new GroupSender(node, this.id)
    this.key = this.#sender.key
    this.#raft = createRaft(node, stored, initialVoters)
    this.#claims = new LeadershipAnnouncer(this.id, node, this.trustedEpoch)
    const onDurable = (): void => this.#onDurable()
    this.#logStarts = new LogStartTracker({ node, stored, group: this.id, raft: this.#raft, onDurable })
    this.followers = new FollowerTracker({ node, stored, raft: this.#raft })
    this.peers = new GroupPeers({
      node,
      stored,
      raft: this.#raft,
      followers: this.followers,
      step: (event) => this.#step(event),
      forget: (learner) => this.#forget(learner),
    })
    this.#listener = listenerOf(this)
    this.#changes = new LogOpApplier({
      node,
      stored,
      listener: this.#listener,
      logStarts: this.#logStarts,
      raft: this.#raft,
      group: this,
    })
    stored.onDurable(onDurable)
    stored.onDamage(() => this.#onDamage())
  }

  /** Separate from the constructor, so that the caller can register the group before any callback runs. */
  start(): void {
    // Handle damage that was found while the log was opened, before the listener existed.
    if (this.stored.damage !== undefined) this.#onDamage()
    this.peers.trackVoters()
    if (this.isSoleVoter) this.tick()
    this.#node.deadlineMoved(this)
    this.#node.observer?.stepped(this)
  }

  get raft(): Raft<WireBatch> {
    return this.#raft
  }

  /** The latest voter configuration in this replica's log (law R7). */
  get voterSet(): VoterSet {
    return this.#raft.voters
  }

  get voters(): readonly Voter[] {
    return this.#raft.voters.members
  }

  /** True if this replica is the only voter. False while its log ends below `floor`, where the voters are outdated. */
  get isSoleVoter(): boolean {
    const { voters, isVoter, floor, end } = this.#raft
    if (voters.nodes.length > 1 || !isVoter) return false
    return floor === undefined || comparePositions(end, floor) >= 0
  }

  get isClosed(): boolean {
    return this.#closed
  }

  get deadlineMs(): number {
    return this.#raft.deadlineMs
  }

  // ── Events ─────────────────────────────────────────────────────────────────────────────────────────────────────────

  tick(): void {
    this.#node.deliverPeerEvents(this)
    this.#step({ kind: 'tick', nowMs: this.#now() })
  }

  peerUp(peer: NodeId): void {
    this.#step({ kind: 'peer-up', peer, nowMs: this.#now() })
  }

  /** Called when a peer that is up has opened its replica. Earlier messages to it are lost, as after a reconnect. */
  peerOpened(peer: NodeId): void {
    this.#node.deliverPeerEvents(this)
    if (this.peers.isTracked(peer)) this.peerUp(peer)
  }

  peerDown(peer: NodeId): void {
    this.#forget(peer)
    this.#installs?.forget(peer)
    this.#step({ kind: 'peer-down', peer, nowMs: this.#now() })
  }

  #forget(follower: NodeId): void {
    this.#replicator?.forget(follower)
    this.#replicator?.catchUp.forget(follower)
    this.followers.down(follower)
  }

  claimed(leader: NodeId, epoch: LeaderEpoch): void {
    this.#node.deliverPeerEvents(this)
    this.peers.track(leader)
    this.#step({ kind: 'leader-claim', leader, epoch, nowMs: this.#now() })
  }

  claimGone(leader: NodeId): void {
    this.#node.deliverPeerEvents(this)
    if (this.#raft.leader !== leader) return
    this.#step({ kind: 'leader-unsupported', nowMs: this.#now() })
  }

  /** Called when a peer reports a higher epoch than the one in which this replica claims to lead (law R8). */
  higherEpoch(from: NodeId, epoch: LeaderEpoch): void {
    this.#stepMessage(from, { kind: 'higher-term', term: epoch })
  }

  /** The current term, or undefined if this replica may have lost state and so might have acted in a higher term. */
  get trustedEpoch(): LeaderEpoch | undefined {
    return this.#raft.suspect ? undefined : this.#raft.term
  }

  /** Sets whether the node's disk is healthy enough to campaign (law R8). */
  setDiskHealthy(fit: boolean): void {
    this.#nodeFit = fit
    this.#updateEligibility()
  }

  /** Called when the damage has been repaired, or when what the replica may do despite it has changed (law R5). */
  repairChanged(): void {
    this.#updateEligibility()
    this.#onDurable()
    this.#node.markDirty(this)
  }

  /** Discards an unrepairable log (law R5). The replica is suspect until it has copied the leader's log. */
  distrust(): void {
    const { role, voters, self } = this.#raft
    if (role !== 'leader' && hasQuorumWithout(voters, self)) this.#step({ kind: 'distrust' })
  }

  /** This replica's state, as reported to an operator who decides whether to accept data loss. */
  get lossState(): ReplicaDataLossReport {
    return lossReportOf(this)
  }

  /** Lets this replica vote again (law R5). Returns false if that is not possible, or if the call must be repeated. */
  acceptLoss(order: LossOrder): boolean {
    const events = lossAcceptanceEvents(this, this.#node, order)
    for (const event of events) this.#step(event)
    return events.length > 0 && !this.#raft.suspect
  }

  /** Transfers the leadership. A `forced` transfer does not wait for the target to catch up. */
  transfer(to: NodeId, forced = false): void {
    this.#node.deliverPeerEvents(this)
    this.#step({ kind: 'transfer', to, urgent: this.isBarredFrom('leading'), forced, nowMs: this.#now() })
  }

  /** Handles a Raft message. The caller has already checked the sender with `peers.admits`. */
  receive(from: NodeId, { message, bytes }: Omit<GroupMessage, 'group'>): void {
    if (this.#closed) return
    this.#node.deliverPeerEvents(this)
    this.peers.track(from)
    if (message.kind === 'install') return this.#receiveInstall(from, message, bytes)
    if (message.kind === 'append' && !this.#hasSpaceFor(bytes)) return this.#defer(from, message)
    this.#stepMessage(from, message)
    if (message.kind === 'ack') {
      this.#replicator?.acknowledged(from, message.durable)
      this.followers.acknowledged(from, message.durable)
      this.#logStarts.settle()
      this.#listener.onAcknowledged()
      this.peers.changeIfReady()
    } else if (message.kind === 'mismatch' || message.kind === 'deferred') {
      this.#replicator?.forget(from)
    } else if (message.kind === 'pre-vote' || message.kind === 'pre-vote-reply') {
      this.#node.preVoteReceived(this, from, message)
    }
  }

  #receiveInstall(leader: NodeId, install: InstallRequest, piece: Uint8Array): void {
    this.#installs ??= new GroupInstalls({
      node: this.#node,
      group: this,
      listener: this.#listener,
      step: (from, message) => this.#stepMessage(from, message),
      refuse: (from, term) => this.#send(from, { kind: 'deferred', term }),
    })
    this.#installs.receive(leader, install, piece)
  }

  foundSnapshot(): void {
    this.#needsSnapshot = false
    this.#updateEligibility()
  }

  /**
   * Requests the leader's snapshot, and neither campaigns nor leads until it arrives (law R5). False if there is no
   * other replica.
   */
  needSnapshot(): boolean {
    if (this.isSoleVoter) return false
    this.#needsSnapshot = true
    this.#updateEligibility()
    this.#node.heal(this)
    return true
  }

  get needsSnapshot(): boolean {
    return this.#needsSnapshot
  }

  /** Leader only. Sends the snapshot to a follower that has requested it. */
  sendSnapshot(to: NodeId): void {
    if (this.#raft.followers.has(to)) this.#replicator?.sendSnapshot(to)
  }

  catchUps(): readonly LearnerProgress[] {
    return this.#replicator?.catchUp.describe() ?? []
  }

  verifyRemote(range: SegmentRange): Promise<Offset> | undefined {
    return this.#listener.verifyRemote?.(range)
  }

  /** The priority decides how much of the disk's reserved space the batches may use. */
  #hasSpaceFor(batches: Uint8Array): boolean {
    return (
      batches.length === 0 || this.#node.store.admits(batches.length, priorityOfAppend(this.stored.priority, batches))
    )
  }

  /**
   * Asks the leader to retry an append later, because the disk is full. The append is still processed without its
   * content, so that this follower learns who leads.
   */
  #defer(from: NodeId, append: AppendRequest<WireBatch>): void {
    this.#stepMessage(from, { ...append, starts: [], batches: [] })
    if (append.term === this.#raft.term) this.#send(from, { kind: 'deferred', term: append.term })
  }

  // ── Leader operations ──────────────────────────────────────────────────────────────────────────────────────────────

  /** Appends whole, validated batches, and assigns their offsets and epoch. Does not notify the listener. */
  append(batches: Uint8Array, expectedEpoch: LeaderEpoch | undefined): GroupAppendResult {
    if (this.#closed || !this.#raft.acceptsAppends) return rejectedGroupAppend('not-leader')
    const epoch = this.#raft.term
    if (expectedEpoch !== undefined && expectedEpoch !== epoch) return rejectedGroupAppend('fenced-epoch')
    // Reject records if too many followers have full disks. Such records could never commit, and would keep the next
    // leader from applying retention.
    if (priorityOfAppend(this.stored.priority, batches) === 'records') {
      if (this.#node.lacksSpace(this.voterSet)) return rejectedGroupAppend('storage-full')
      this.#node.throttle.hasProduced = true
    }
    const baseOffset = this.stored.end.offset
    const summary = assignBatchOffsetsAndEpoch(batches, baseOffset, epoch)
    assert(summary.length > 0, 'an append without a batch')
    try {
      this.stored.append(batches, summary, JUST_CHECKED)
    } catch (error) {
      if (error instanceof StoreError && error.code === 'storage-full') return rejectedGroupAppend('storage-full')
      throw error
    }
    const { end } = this.stored
    this.followers.appending()
    this.#replicator?.appended(batches, baseOffset, end)
    this.#step({ kind: 'appended', end })
    return { kind: 'accepted', baseOffset, end }
  }

  /** Resolves to true once the log start has moved locally and durably on a majority; to false if deposed first. */
  advanceLogStart(offset: Offset): Promise<boolean> {
    if (this.#closed || this.#raft.role !== 'leader') return Promise.resolve(false)
    this.#step({ kind: 'advance-log-start', offset })
    return this.#logStarts.wait(offset)
  }

  release(to: Offset): Promise<boolean> {
    return this.#changes.release(to)
  }

  /** Sends the followers whatever is pending for them. Called once per event loop turn, after `markDirty`. */
  pump(): void {
    this.#node.deliverPeerEvents(this)
    this.#replicator?.pump()
  }

  /** Sends the commit to followers that have not received it with an append. Called after `commitWaits`. */
  tellCommit(): void {
    this.#node.deliverPeerEvents(this)
    this.#replicator?.tellCommit()
  }

  sendCommitsPromptly(): void {
    this.#replicator?.sendCommitsPromptly()
  }

  /** Law R9: resolves to true if this replica was still the leader at some moment after the call. */
  async confirm(): Promise<boolean> {
    const raft = this.#raft
    if (this.#closed || raft.role !== 'leader') return false
    const epoch = raft.term
    const confirmed = await this.#node.confirm(this.id, raft.voters, epoch)
    return confirmed && !this.#closed && raft.role === 'leader' && raft.term === epoch
  }

  close(): void {
    if (this.#closed) return
    this.#closed = true
    this.#claims.publishLeadership(undefined)
    this.#stopReplicating()
    this.#node.observer?.closed(this)
  }

  #now(): number {
    return this.#node.clock.monotonicMs()
  }

  #onDurable(): void {
    this.#node.deliverPeerEvents(this)
    const { durable, durableHardState } = this.stored
    const log = this.isBarredFrom('acknowledging') ? lastIntactPosition(this.stored) : durable
    const hardState = durableHardState as typeof durableHardState & { term: LeaderEpoch }
    this.#step({ kind: 'durable', log, logStart: this.#logStarts.durable, hardState, nowMs: this.#now() })
    // The leader's own sync may be the last acknowledgement that an append is waiting for.
    if (!this.#closed && this.#raft.role === 'leader') this.#listener.onAcknowledged()
  }

  #stepMessage(from: NodeId, message: GroupMessage['message']): void {
    this.#step({ kind: 'message', from, message, nowMs: this.#now() })
  }

  #step(event: RaftEvent<WireBatch>): void {
    if (this.#closed) return
    try {
      const before = this.#raft.deadlineMs
      const effects = this.#raft.step(event)
      const { votersChanged, roleChanged, conflictWith } = effects
      this.#applyEffects(effects)
      if (this.#raft.deadlineMs !== before) this.#node.deadlineMoved(this)
      this.#node.observer?.stepped(this)
      if (votersChanged) this.#votersChanged()
      if (roleChanged && this.#raft.role !== 'leader') this.peers.leadershipEnded()
      if (conflictWith !== undefined) this.#node.keepCommitted(this, conflictWith)
    } catch (error) {
      if (!isDefect(error)) throw error
      this.#node.failed(`a step of ${this.id}`, error)
    }
  }

  #votersChanged(): void {
    this.peers.trackVoters()
    this.#updateEligibility()
    // Retry the repair, because a former sole voter may now have another replica to fetch from.
    if (this.isBarredFrom('leading')) this.#onDamage()
  }

  #applyEffects(effects: RaftEffects<WireBatch>): void {
    if (effects.hardState !== undefined) {
      this.stored.saveHardState(effects.hardState)
      this.#claims.publishEpoch(this.trustedEpoch)
    }
    for (const op of effects.log) this.#changes.apply(op)
    assertStorageMatchesRaft(this.stored, this.#raft, effects.committed)
    for (const { to, message } of effects.send) this.#send(to, message)
    if (effects.roleChanged) this.#roleChanged()
    if (effects.committed !== undefined) {
      this.stored.snapshots.settled(effects.committed)
      this.#node.storedCommits?.record(this.stored, effects.committed)
      this.#listener.onCommitted(effects.committed)
    }
    if (effects.replicate) this.#replicator?.wake()
  }

  /** Whether a damaged range bars the activity (law R5). Never on a sole voter, which can't be repaired. */
  isBarredFrom(activity: 'acknowledging' | 'leading'): boolean {
    return this.stored.damage !== undefined && !this.isSoleVoter && !this.#node.toleratesDamage(this, activity)
  }

  #onDamage(): void {
    if (this.#closed) return
    this.#updateEligibility()
    this.#onDurable()
    this.#node.heal(this)
  }

  #updateEligibility(): void {
    // A sole voter leads even if its node is stopping or its disk is slow, because no other replica can.
    const nodeFit = this.#nodeFit || this.isSoleVoter
    this.#step({ kind: 'fitness', fit: nodeFit && !this.isBarredFrom('leading') && !this.#needsSnapshot })
  }

  #roleChanged(): void {
    const raft = this.#raft
    const leads = raft.role === 'leader' ? raft.term : undefined
    if (this.#claims.publishLeadership(leads)) {
      if (leads === undefined) this.#stopReplicating()
      else this.#startReplicating()
    }
    this.#listener.onRole()
    this.#node.roleChanged(this)
  }

  #startReplicating(): void {
    assertMayLead(this.#raft)
    this.followers.elected()
    this.#replicator = createReplicator(this, {
      node: this.#node,
      sender: this.#sender,
      listener: this.#listener,
      commitMayWait: this.#commitMayWait,
      // Pause replication to a follower by simulating a `deferred` message from it.
      defer: (to) => this.#stepMessage(to, { kind: 'deferred', term: this.#raft.term }),
    })
  }

  #stopReplicating(): void {
    this.#replicator?.forgetAll()
    this.#replicator = undefined
    this.followers.deposed()
    this.#logStarts.fail()
  }

  #send(to: NodeId, message: GroupMessage['message']): void {
    this.#node.observer?.sent?.(this, to, message)
    assertDurableBeforeSend(this.stored, message)
    this.#sender.sendControl(to, message)
  }
}
