// One replica of one Raft group. It carries out the effects of its core against storage and the network, in the order of law R2: term
// and vote, then the log, then messages, then the listener.

import { assert } from '../../base/assert.ts'
import type { LeaderEpoch, LogId, NodeId, Offset } from '../../base/brand.ts'
import { comparePositions } from '../../base/position.ts'
import type { Voter } from '../../base/voter.ts'
import { VoterSet } from '../../base/voter-set.ts'
import { Raft } from '../../raft/raft.ts'
import type { Effects, RaftEvent } from '../../raft/events.ts'
import type { AppendRequest, InstallRequest } from '../../raft/messages.ts'
import { stampBatches } from '../../records/batch-header.ts'
import { priorityOfAppend } from '../../storage/directory/space.ts'
import { type SegmentRange, type StoredLog, StoreError } from '../../storage/store.ts'
import type { CatchUp } from '../catch-up/catch-ups.ts'
import { Followers } from '../leader/followers.ts'
import { type GroupAppend, rejected } from './group-append.ts'
import type { GroupMessage, WireBatch } from './group-codec.ts'
import { GroupCatchUp } from './group-catch-up.ts'
import { GroupClaims } from './group-claims.ts'
import type { GroupListener } from './group-listener.ts'
import { acceptanceEvents, lossReportOf } from '../loss/group-loss.ts'
import type { GroupNode, GroupOptions } from './group-node.ts'
import { GroupPeers } from './group-peers.ts'
import { GroupSender } from './group-sender.ts'
import { healedByRelease, soundEnd } from '../loss/healing.ts'
import { IncomingInstall } from '../catch-up/incoming-install.ts'
import { assertConsistent } from './storage-consistency.ts'
import { LogChanges } from './log-changes.ts'
import { LogStarts } from './log-starts.ts'
import type { ReplicaReport } from '../loss/loss-verdicts.ts'
import { Replicator } from '../leader/replicator.ts'
import { canHealSuspect } from '../loss/spare.ts'
import { canStore } from './storage-admission.ts'

/** What a leader appends was validated, or made here. */
const JUST_CHECKED = { checked: true }

export class RaftGroup {
  readonly id: LogId
  /** The id in UTF-8. */
  readonly key: Uint8Array
  readonly stored: StoredLog
  readonly peers: GroupPeers
  /** As leader. */
  readonly followers: Followers
  readonly #node: GroupNode
  readonly #listener: GroupListener
  readonly #raft: Raft<WireBatch>
  readonly #sender: GroupSender
  readonly #replicator: Replicator
  readonly #catchUp: GroupCatchUp
  readonly #logStarts: LogStarts
  readonly #changes: LogChanges
  readonly #claims: GroupClaims
  readonly #incoming: IncomingInstall
  /** This replica lost what it must know of the records below its log start. */
  #needsSnapshot = false
  #nodeFit = true
  #closed = false

  constructor({ node, stored, descriptor, listenerOf, commitMayWait }: GroupOptions) {
    this.id = stored.id
    this.stored = stored
    this.#node = node
    this.#sender = new GroupSender(node, this.id)
    this.key = this.#sender.key
    this.#raft = new Raft({
      self: node.nodeId,
      directoryId: node.store.directoryId,
      voters: new VoterSet(descriptor.voters),
      hardState: { ...stored.hardState, term: stored.hardState.term as LeaderEpoch },
      log: stored,
      timing: node.timing,
      random: () => node.random.float(),
      mayLead: (peer) => node.mayLead(peer),
      nowMs: node.clock.monotonicMs(),
    })
    this.#claims = new GroupClaims(this.id, node, this.vouchedEpoch)
    this.#logStarts = new LogStarts({
      node,
      stored,
      group: this.id,
      onMajority: (own) => this.#raft.logStartOnMajority(own),
      onDurable: () => this.#onDurable(),
    })
    const followers = new Followers({ node, stored, raft: this.#raft })
    const parts = { node, group: this.id, stored, raft: this.#raft, followers }
    const again = (): void => node.markDirty(this)
    // As if the follower had asked for it.
    const defer = (to: NodeId) => this.#stepMessage(to, { kind: 'deferred', term: this.#raft.term })
    this.followers = followers
    this.peers = new GroupPeers({
      ...parts,
      step: (event) => this.#step(event),
      forget: (learner) => this.#forget(learner),
    })
    this.#catchUp = new GroupCatchUp({ ...parts, defer, ready: again, remoteEnd: () => this.#listener.remoteEnd?.() })
    this.#replicator = new Replicator({
      ...parts,
      again,
      defer,
      catchUp: this.#catchUp,
      sender: this.#sender,
      commitWaits: commitMayWait === true ? () => node.commitWaits(this) : undefined,
      snapshotWanted: () => this.#listener.snapshotWanted(),
    })
    this.#incoming = new IncomingInstall({
      node,
      stored,
      install: (from, message) => this.#install(from, message),
      refuse: (from, term) => this.#send(from, { kind: 'deferred', term }),
    })
    this.#listener = listenerOf(this)
    this.#changes = new LogChanges({
      node,
      stored,
      listener: this.#listener,
      logStarts: this.#logStarts,
      commit: () => this.#raft.commit,
      isClosed: () => this.#closed,
    })
    stored.onDurable(() => this.#onDurable())
    stored.onDamage(() => this.#damaged())
  }

  /** Begins to take part. Separate, so that its owner knows it before the first callback. */
  start(): void {
    // Found as the log was opened, when nobody listened.
    if (this.stored.damage !== undefined) this.#damaged()
    for (const voter of this.voterSet.nodes) this.peers.track(voter)
    if (this.isSoleVoter) this.tick()
    this.#node.deadlineMoved(this)
    this.#node.observer?.stepped(this)
  }

  get raft(): Raft<WireBatch> {
    return this.#raft
  }

  /** The configuration that this replica's log ends with (law R7). */
  get voterSet(): VoterSet {
    return this.#raft.voters
  }

  /** The members of `voterSet`. */
  get voters(): readonly Voter[] {
    return this.#raft.voters.members
  }

  /** Below its floor a replica only replays a configuration that it knows to be outdated. */
  get isSoleVoter(): boolean {
    const { voters, isVoter, floor, end } = this.#raft
    if (voters.nodes.length > 1 || !isVoter) return false
    return floor === undefined || comparePositions(end, floor) >= 0
  }

  get deadlineMs(): number {
    return this.#raft.deadlineMs
  }

  // ── Events ──────────────────────────────────────────────────────────────────────────────────────────────────────────

  tick(): void {
    this.#step({ kind: 'tick', nowMs: this.#now() })
  }

  peerUp(peer: NodeId): void {
    this.#step({ kind: 'peer-up', peer, nowMs: this.#now() })
  }

  peerDown(peer: NodeId): void {
    this.#forget(peer)
    this.#incoming.forget(peer)
    this.#step({ kind: 'peer-down', peer, nowMs: this.#now() })
  }

  #forget(follower: NodeId): void {
    this.#replicator.forget(follower)
    this.#catchUp.forget(follower)
    this.followers.down(follower)
  }

  claimed(leader: NodeId, epoch: LeaderEpoch): void {
    this.peers.track(leader)
    this.#step({ kind: 'leader-claim', leader, epoch, nowMs: this.#now() })
  }

  claimGone(leader: NodeId): void {
    if (this.#raft.leader !== leader) return
    this.#step({ kind: 'leader-unsupported', nowMs: this.#now() })
  }

  /** A node knows a higher epoch than the one that is claimed here (law R8). */
  higherEpoch(from: NodeId, epoch: LeaderEpoch): void {
    this.#stepMessage(from, { kind: 'higher-term', term: epoch })
  }

  /** The term, where this replica can vouch that it did nothing in a higher one. */
  get vouchedEpoch(): LeaderEpoch | undefined {
    return this.#raft.suspect ? undefined : this.#raft.term
  }

  /** Of the node's disk (law R8). */
  setFit(fit: boolean): void {
    this.#nodeFit = fit
    this.#fitness()
  }

  /** Law R5: what was damaged is as the leader has it. */
  healed(): void {
    this.#fitness()
    this.#onDurable()
    this.#node.markDirty(this)
  }

  /** Law R5: its bytes can be healed only as a whole. It forgets its log and is suspect until it has the leader's. */
  distrust(): void {
    const { role, voters, self } = this.#raft
    if (role === 'leader' || !canHealSuspect(voters, self)) return
    this.#step({ kind: 'distrust' })
  }

  /** For an operator who may have to accept loss. */
  get lossState(): ReplicaReport {
    return lossReportOf(this)
  }

  /**
   * Law R5: what this suspect forgot is accepted as lost. `voters`: as `Judgement.reconfigure`. False: that is not possible, or must be
   * repeated.
   */
  acceptLoss(term: LeaderEpoch, voters?: readonly Voter[]): boolean {
    const events = acceptanceEvents(this, this.#node, term, voters)
    for (const event of events) this.#step(event)
    return events.length > 0 && !this.#raft.suspect
  }

  transfer(to: NodeId): void {
    this.#step({ kind: 'transfer', to, urgent: this.#isDamaged, nowMs: this.#now() })
  }

  /** A message of a node that `peers` admits. */
  receive(from: NodeId, { message, bytes }: Omit<GroupMessage, 'group'>): void {
    if (this.#closed) return
    this.peers.track(from)
    if (message.kind === 'install') return this.#receiveInstall(from, message, bytes)
    if (message.kind === 'append' && !canStore(this.#node, this.stored, message, bytes)) {
      return this.#defer(from, message)
    }
    this.#stepMessage(from, message)
    if (message.kind === 'ack') {
      this.#replicator.acknowledged(from, message.durable)
      this.followers.acknowledged(from, message.durable)
      this.#logStarts.settle()
      this.#listener.onAcknowledged()
      this.peers.changeIfReady()
    } else if (message.kind === 'mismatch' || message.kind === 'deferred') {
      this.#replicator.forget(from)
    }
  }

  #receiveInstall(from: NodeId, message: InstallRequest, piece: Uint8Array): void {
    if (!canStore(this.#node, this.stored, message, piece)) {
      this.#send(from, { kind: 'deferred', term: message.term })
    } else if (message.snapshot === undefined) {
      this.#begin(from, message)
    } else {
      this.#incoming.receive(from, message, piece)
    }
  }

  #begin(from: NodeId, message: InstallRequest): void {
    this.#stepMessage(from, message)
    if (this.#closed || this.#raft.term !== message.term) return
    const to = healedByRelease(this.stored, message)
    if (to === undefined) return
    const released = this.release(to)
    released.catch((error: unknown) => this.#node.failed(`the release of ${this.id}`, error))
  }

  /** Its snapshot is durable here. */
  #install(from: NodeId, message: InstallRequest): void {
    this.#begin(from, message)
    this.#needsSnapshot = false
    this.#fitness()
    if (!this.#closed) this.#listener.onSnapshot()
  }

  /** Law R5: it neither campaigns nor leads until it has the leader's. False: there is no other replica. */
  needSnapshot(): boolean {
    if (this.isSoleVoter) return false
    this.#needsSnapshot = true
    this.#fitness()
    this.#node.heal(this)
    return true
  }

  get needsSnapshot(): boolean {
    return this.#needsSnapshot
  }

  /** As leader: the follower asked for it. */
  sendSnapshot(to: NodeId): void {
    if (!this.#closed && this.#raft.followers.has(to)) this.#replicator.sendSnapshot(to)
  }

  /** As leader: how far its learners are. */
  catchUps(): readonly CatchUp[] {
    return this.#catchUp.describe()
  }

  /** As `GroupListener.verifyRemote`. */
  verifyRemote(range: SegmentRange): Promise<Offset> | undefined {
    return this.#listener.verifyRemote?.(range)
  }

  /** The disk is full, or its directory is below the feature level: the follower reports that, and still learns who the leader is. */
  #defer(from: NodeId, append: AppendRequest<WireBatch>): void {
    this.#stepMessage(from, { ...append, starts: [], batches: [] })
    if (append.term === this.#raft.term) this.#send(from, { kind: 'deferred', term: append.term })
  }

  // ── Leading ─────────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Takes whole, validated batches into the log and stamps them. The listener does not hear of them: they come from there. */
  append(batches: Uint8Array, expectedEpoch: LeaderEpoch | undefined): GroupAppend {
    if (this.#closed || !this.#raft.acceptsAppends) return rejected('not-leader')
    const epoch = this.#raft.term
    if (expectedEpoch !== undefined && expectedEpoch !== epoch) return rejected('fenced-epoch')
    // What full followers can't take would never commit, and would keep the next leader from applying retention.
    const priority = priorityOfAppend(this.stored.priority, batches)
    if (priority === 'records') {
      if (this.#node.lacksSpace(this.voterSet)) return rejected('storage-full')
      this.#node.throttle.hasProduced = true
    }
    const baseOffset = this.stored.end.offset
    const summary = stampBatches(batches, baseOffset, epoch)
    assert(summary.length > 0, 'an append without a batch')
    try {
      this.stored.append(batches, summary, JUST_CHECKED)
    } catch (error) {
      if (error instanceof StoreError && error.code === 'storage-full') return rejected('storage-full')
      throw error
    }
    const { end } = this.stored
    this.followers.appending()
    this.#replicator.appended(batches, baseOffset, end)
    this.#step({ kind: 'appended', end })
    return { kind: 'accepted', baseOffset, end }
  }

  /** Resolves to true once this replica has moved its log start, and a majority durably; false when this leadership ended before. */
  advanceLogStart(offset: Offset): Promise<boolean> {
    if (this.#closed || this.#raft.role !== 'leader') return Promise.resolve(false)
    this.#step({ kind: 'advance-log-start', offset })
    return this.#logStarts.wait(offset)
  }

  /** See `LogChanges.release`. */
  release(to: Offset): Promise<boolean> {
    return this.#changes.release(to)
  }

  /** Sends the followers what there is for them. Called once a turn, after `markDirty`. */
  pump(): void {
    if (!this.#closed) this.#replicator.pump()
  }

  /** Sends the commit to those followers that no records have brought it to. Called after `commitWaits`. */
  tellCommit(): void {
    if (!this.#closed) this.#replicator.tellCommit()
  }

  sendCommitsPromptly(): void {
    this.#replicator.sendCommitsPromptly()
  }

  /** Law R9: this leadership stood at some moment after the call. */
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
    this.#claims.lead(undefined)
    this.#replicator.forgetAll()
    this.#catchUp.forgetAll()
    this.#logStarts.fail()
    this.#node.observer?.closed(this)
  }

  // ── Carrying out ────────────────────────────────────────────────────────────────────────────────────────────────────

  #now(): number {
    return this.#node.clock.monotonicMs()
  }

  #onDurable(): void {
    const { durable, durableHardState } = this.stored
    const log = this.#isDamaged ? soundEnd(this.stored) : durable
    const hardState = durableHardState as typeof durableHardState & { term: LeaderEpoch }
    this.#step({ kind: 'durable', log, logStart: this.#logStarts.durable, hardState, nowMs: this.#now() })
    // The leader is one of those that hold it, and may be the last.
    if (!this.#closed && this.#raft.role === 'leader') this.#listener.onAcknowledged()
  }

  #stepMessage(from: NodeId, message: GroupMessage['message']): void {
    this.#step({ kind: 'message', from, message, nowMs: this.#now() })
  }

  #step(event: RaftEvent<WireBatch>): void {
    if (this.#closed) return
    const before = this.#raft.deadlineMs
    const effects = this.#raft.step(event)
    const { votersChanged, roleChanged } = effects
    this.#carryOut(effects)
    if (this.#raft.deadlineMs !== before) this.#node.deadlineMoved(this)
    this.#node.observer?.stepped(this)
    if (votersChanged) this.#votersChanged()
    if (roleChanged && this.#raft.role !== 'leader') this.peers.leadershipEnded()
  }

  #votersChanged(): void {
    for (const voter of this.voterSet.nodes) this.peers.track(voter)
    this.#fitness()
    // A sole voter had nobody to repair it from.
    if (this.#isDamaged) this.#damaged()
  }

  #carryOut(effects: Effects<WireBatch>): void {
    if (effects.hardState !== undefined) {
      this.stored.saveHardState(effects.hardState)
      this.#claims.vouch(this.vouchedEpoch)
    }
    for (const op of effects.log) this.#changes.apply(op)
    assertConsistent(this.stored, this.#raft, effects.committed)
    for (const { to, message } of effects.send) this.#send(to, message)
    if (effects.roleChanged) this.#roleChanged()
    if (effects.committed !== undefined) {
      this.stored.snapshots.settled(effects.committed)
      this.#listener.onCommitted(effects.committed)
    }
    if (effects.replicate) this.#replicator.wake()
  }

  /** Law R5. A sole voter has nobody to heal from: it goes on with what it has. */
  get #isDamaged(): boolean {
    return this.stored.damage !== undefined && !this.isSoleVoter
  }

  #damaged(): void {
    if (this.#closed) return
    this.#fitness()
    this.#onDurable()
    this.#node.heal(this)
  }

  #fitness(): void {
    // Nobody else could lead for a sole voter, be its node stopping or its disk slow.
    const nodeFit = this.#nodeFit || this.isSoleVoter
    this.#step({ kind: 'fitness', fit: nodeFit && !this.#isDamaged && !this.#needsSnapshot })
  }

  #roleChanged(): void {
    const raft = this.#raft
    const leads = raft.role === 'leader' ? raft.term : undefined
    if (this.#claims.lead(leads)) {
      if (leads !== undefined) {
        this.followers.elected()
      } else {
        this.#replicator.forgetAll()
        this.#catchUp.forgetAll()
        this.#logStarts.fail()
      }
    }
    this.#listener.onRole()
    if (raft.established) this.#node.established(this)
  }

  #send(to: NodeId, message: GroupMessage['message']): void {
    this.#node.observer?.sent?.(this, to, message)
    this.#sender.sendControl(to, message)
  }
}
