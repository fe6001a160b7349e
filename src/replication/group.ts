// One replica of one group: carries out what its Raft core asks for, against storage and towards the other replicas. The
// order within a step is law R2's: term and vote, then the log, then what may be said, then what others are told.

import { assert } from '../base/assert.ts'
import type { LeaderEpoch, LogId, NodeId, Offset } from '../base/brand.ts'
import { Level } from '../base/format-level.ts'
import { eventsOfLoss, lossStateOf, type ReplicaState } from '../raft/accepted-loss.ts'
import { Raft } from '../raft/raft.ts'
import type { Effects, RaftEvent } from '../raft/events.ts'
import type { AppendRequest, InstallRequest } from '../raft/messages.ts'
import { stampBatches } from '../records/batch-header.ts'
import { priorityOfAppend } from '../storage/space.ts'
import { type StoredLog, StoreError } from '../storage/store.ts'
import type { GroupDescriptor } from './descriptor.ts'
import { Followers } from './followers.ts'
import { type GroupAppend, rejected } from './group-append.ts'
import { encodeGroupMessage, type GroupMessage, type WireBatch } from './group-codec.ts'
import { GroupClaims } from './group-claims.ts'
import type { GroupListener } from './group-listener.ts'
import type { GroupNode, GroupOptions } from './group-node.ts'
import { healedByRelease, soundEnd } from './healing.ts'
import { IncomingInstall } from './incoming-install.ts'
import { checkInStep } from './in-step.ts'
import { LogChanges } from './log-changes.ts'
import { LogStarts } from './log-starts.ts'
import { Replication } from './sending.ts'
import { hasTransactionalWireBatch, isTransactionalSnapshot } from './transaction-level.ts'

/** What a leader appends was validated, or made here. */
const JUST_CHECKED = { checked: true }

export class RaftGroup {
  readonly id: LogId
  readonly stored: StoredLog
  readonly voters: GroupDescriptor['voters']
  /** As leader. */
  readonly followers: Followers
  readonly #node: GroupNode
  readonly #listener: GroupListener
  readonly #raft: Raft<WireBatch>
  readonly #replication: Replication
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
    this.voters = descriptor.voters
    this.#node = node
    this.#raft = new Raft({
      self: node.nodeId,
      voters: descriptor.voters.map(({ nodeId }) => nodeId),
      hardState: { ...stored.hardState, term: stored.hardState.term as LeaderEpoch },
      log: stored,
      timing: node.timing,
      random: () => node.random.float(),
      mayLead: (peer) => node.mayLead(peer),
      nowMs: node.clock.monotonicMs(),
    })
    this.#claims = new GroupClaims(this.id, node, this.vouchedEpoch)
    this.#logStarts = new LogStarts({
      ...{ node, stored, group: this.id },
      onMajority: (own) => this.#raft.logStartOnMajority(own),
      onDurable: () => this.#onDurable(),
    })
    this.followers = new Followers({ node, stored, raft: this.#raft })
    this.#replication = new Replication({
      node,
      group: this.id,
      stored,
      raft: this.#raft,
      again: () => node.markDirty(this),
      commitWaits: commitMayWait === true ? () => node.commitWaits(this) : undefined,
      defer: (to) => this.#deferred(to),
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
      ...{ node, stored, listener: this.#listener, logStarts: this.#logStarts },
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
    for (const { nodeId } of this.voters) if (this.#node.isUp(nodeId)) this.peerUp(nodeId)
    if (this.voters.length === 1) this.tick()
    this.#node.deadlineMoved(this)
    this.#node.observer?.stepped(this)
  }

  get raft(): Raft<WireBatch> {
    return this.#raft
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
    this.#replication.forget(peer)
    this.#incoming.forget(peer)
    this.followers.down(peer)
    this.#step({ kind: 'peer-down', peer, nowMs: this.#now() })
  }

  claimed(leader: NodeId, epoch: LeaderEpoch): void {
    this.#step({ kind: 'leader-claim', leader, epoch, nowMs: this.#now() })
  }

  claimGone(leader: NodeId): void {
    if (this.#raft.leader !== leader) return
    this.#step({ kind: 'leader-unsupported', nowMs: this.#now() })
  }

  /** A node knows a higher epoch than the one that is claimed here (law R8). */
  higherEpoch(from: NodeId, epoch: LeaderEpoch): void {
    const message = { kind: 'higher-term', term: epoch } as const
    this.#step({ kind: 'message', from, message, nowMs: this.#now() })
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

  /**
   * Law R5: its bytes can be healed only as a whole. It forgets its log and is suspect until it has the leader's. Between fewer
   * than three voters it would stay so.
   */
  distrust(): void {
    assert(
      this.voters.length > 2,
      () => `${this.id}: a suspect of ${this.voters.length} voters stays one`,
    )
    if (this.#raft.role === 'leader') return
    this.#step({ kind: 'distrust' })
  }

  /** For an operator who may have to accept loss. */
  get lossState(): ReplicaState {
    return lossStateOf(this.#raft, this.stored)
  }

  /** Law R5: what this suspect forgot is accepted as lost. False: that can't be, or has to be said once more. */
  acceptLoss(term: LeaderEpoch): boolean {
    const events = eventsOfLoss(this.#raft, this.stored, { term, nowMs: this.#now() })
    for (const event of events) this.#step(event as RaftEvent<WireBatch>)
    return events.length > 0 && !this.#raft.suspect
  }

  transfer(to: NodeId): void {
    this.#step({ kind: 'transfer', to, urgent: this.#isDamaged, nowMs: this.#now() })
  }

  /** A message of a voter whose identity was checked. */
  receive(from: NodeId, { message, bytes }: GroupMessage): void {
    if (this.#closed) return
    if (message.kind === 'append' && bytes.length > 0 && !this.#canStore(message, bytes)) {
      this.#defer(from, message)
      return
    }
    if (message.kind === 'install') return this.#receiveInstall(from, message, bytes)
    this.#step({ kind: 'message', from, message, nowMs: this.#now() })
    if (message.kind === 'ack') {
      this.#replication.acknowledged(from, message.durable)
      this.followers.acknowledged(from, message.durable)
      this.#logStarts.settle()
      this.#listener.onAcknowledged()
    } else if (message.kind === 'mismatch' || message.kind === 'deferred') {
      this.#replication.forget(from)
    }
  }

  #canStore({ batches }: AppendRequest<WireBatch>, bytes: Uint8Array): boolean {
    const { store } = this.#node
    if (store.level < Level.TRANSACTIONS && hasTransactionalWireBatch(batches)) return false
    return store.admits(bytes.length, priorityOfAppend(this.stored.priority, bytes))
  }

  #receiveInstall(from: NodeId, message: InstallRequest, piece: Uint8Array): void {
    const { level } = this.#node.store
    const hasTransactions =
      message.snapshot?.from === 0 && isTransactionalSnapshot(this.stored, piece)
    if (
      (message.begin > message.logStart && level < Level.TIERS) ||
      (hasTransactions && level < Level.TRANSACTIONS)
    ) {
      // A build that does not know such a log may still open this directory. It says its level once the metadata is here.
      this.#send(from, { kind: 'deferred', term: message.term })
    } else if (message.snapshot === undefined) {
      this.#begin(from, message)
    } else {
      this.#incoming.receive(from, message, piece)
    }
  }

  #begin(from: NodeId, message: InstallRequest): void {
    this.#step({ kind: 'message', from, message, nowMs: this.#now() })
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

  /** As leader: as if the follower had asked for it. */
  #deferred(to: NodeId): void {
    const message = { kind: 'deferred', term: this.#raft.term } as const
    this.#step({ kind: 'message', from: to, message, nowMs: this.#now() })
  }

  /** Law R5: it neither campaigns nor leads until it has the leader's. False: there is no other replica. */
  needSnapshot(): boolean {
    if (this.voters.length === 1) return false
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
    if (!this.#closed && this.#raft.role === 'leader') this.#replication.sendSnapshot(to)
  }

  /** The disk is full, or its directory is below the feature level: the follower reports that, and still learns who the leader is. */
  #defer(from: NodeId, append: AppendRequest<WireBatch>): void {
    const message = { ...append, starts: [], batches: [] }
    this.#step({ kind: 'message', from, message, nowMs: this.#now() })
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
    if (priority === 'records' && this.#node.lacksSpace(this.voters)) {
      return rejected('storage-full')
    }
    const baseOffset = this.stored.end.offset
    const summary = stampBatches(batches, baseOffset, epoch)
    assert(summary.length > 0, () => `${this.id}: an append without a batch`)
    try {
      this.stored.append(batches, summary, JUST_CHECKED)
    } catch (error) {
      if (error instanceof StoreError && error.code === 'storage-full')
        return rejected('storage-full')
      throw error
    }
    const { end } = this.stored
    this.followers.appending()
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
    if (!this.#closed) this.#replication.pump()
  }

  /** Sends the commit to those followers that no records have brought it to. Called after `commitWaits`. */
  tellCommit(): void {
    if (!this.#closed) this.#replication.tellCommit()
  }

  /** Law R9: this leadership stood at some moment after the call. */
  async confirm(): Promise<boolean> {
    const raft = this.#raft
    if (this.#closed || raft.role !== 'leader') return false
    const epoch = raft.term
    const confirmed = await this.#node.confirm(
      this.id,
      this.voters.map(({ nodeId }) => nodeId),
      epoch,
    )
    return confirmed && !this.#closed && raft.role === 'leader' && raft.term === epoch
  }

  close(): void {
    if (this.#closed) return
    this.#closed = true
    this.#claims.lead(undefined)
    this.#replication.forgetAll()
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
    this.#step({
      kind: 'durable',
      log,
      logStart: this.#logStarts.durable,
      hardState,
      nowMs: this.#now(),
    })
    // The leader is one of those that hold it, and may be the last.
    if (!this.#closed && this.#raft.role === 'leader') this.#listener.onAcknowledged()
  }

  #step(event: RaftEvent<WireBatch>): void {
    if (this.#closed) return
    const before = this.#raft.deadlineMs
    this.#carryOut(this.#raft.step(event))
    if (this.#raft.deadlineMs !== before) this.#node.deadlineMoved(this)
    this.#node.observer?.stepped(this)
  }

  #carryOut(effects: Effects<WireBatch>): void {
    if (effects.hardState !== undefined) {
      this.stored.saveHardState(effects.hardState)
      this.#claims.vouch(this.vouchedEpoch)
    }
    for (const op of effects.log) this.#changes.apply(op)
    checkInStep(this.stored, this.#raft, effects.committed)
    for (const { to, message } of effects.send) this.#send(to, message)
    if (effects.roleChanged) this.#roleChanged()
    if (effects.committed !== undefined) {
      this.stored.snapshots.settled(effects.committed)
      this.#listener.onCommitted(effects.committed)
    }
    if (effects.replicate) this.#node.markDirty(this)
  }

  /** Law R5. A sole voter has nobody to heal from: it goes on with what it has. */
  get #isDamaged(): boolean {
    return this.stored.damage !== undefined && this.voters.length > 1
  }

  #damaged(): void {
    if (this.#closed) return
    this.#fitness()
    this.#onDurable()
    this.#node.heal(this)
  }

  #fitness(): void {
    // Nobody else could lead for a sole voter, be its node stopping or its disk slow.
    const nodeFit = this.#nodeFit || this.voters.length === 1
    this.#step({ kind: 'fitness', fit: nodeFit && !this.#isDamaged && !this.#needsSnapshot })
  }

  #roleChanged(): void {
    const raft = this.#raft
    const leads = raft.role === 'leader' ? raft.term : undefined
    if (this.#claims.lead(leads)) {
      if (leads !== undefined) {
        this.followers.elected()
      } else {
        this.#replication.forgetAll()
        this.#logStarts.fail()
      }
    }
    this.#listener.onRole()
  }

  #send(to: NodeId, message: GroupMessage['message']): void {
    this.#node.observer?.sent?.(this, to, message)
    const writer = this.#node.groupFrame()
    encodeGroupMessage(writer, this.id, message)
    this.#node.send(to, 'control', writer.finish())
  }
}
