// Implements `RaftGroupServices`, the services that all Raft groups of a node share: scheduling, catch-up limits,
// replica repair and access to the peers. That interface documents the methods.

import { assert } from '#foundation/base/assert.ts'
import type { LeaderEpoch, LogId, NodeId } from '#foundation/base/brand.ts'
import { hasAbility, type ReplicaFault } from '#foundation/base/features/replica-faults.ts'
import type { RepairState } from '#foundation/base/features/scrub-terms.ts'
import { comparePositions } from '#foundation/base/position.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { ClusterNode } from '#log/peers/cluster-node.ts'
import { FrameKind } from '#log/peers/frame-kinds.ts'
import type { FrameEntrySlot } from '#log/peers/transport/frame-builder.ts'
import type { FrameSendOptions } from '#log/peers/transport/frames.ts'
import type { Lane } from '#log/peers/transport/transport.ts'
import type { Clock } from '#foundation/env/env.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import type { PreVoteReply, PreVoteRequest } from '#log/raft/messages.ts'
import type { RaftTiming } from '#log/raft/raft.ts'
import type { Store } from '#log/storage/store.ts'
import { CatchUpThrottle } from './catch-up/catch-up-throttle.ts'
import { CatchUpReadScheduler } from './catch-up/disk-reads.ts'
import { FollowerGains } from './catch-up/follower-gains.ts'
import type { RaftGroup } from './group/group.ts'
import type { RaftGroupServices } from './group/group-services.ts'
import { type DamagedReplica, ReplicaRepairer, type ReplicaRepairerOptions } from './loss/healing.ts'
import type { DamagedActivity } from './loss/replica-repair.ts'
import { ExpressBudget } from './leader/express-budget.ts'
import { AdaptiveRaftTiming } from './measured-timing.ts'
import type { GroupObserver } from './observer.ts'
import type { StandaloneRaftOptions } from './options.ts'
import { TieredRangeVerifier } from './catch-up/remote-starts.ts'
import type { ElectionPriority } from './election-queue.ts'
import { PeerDistances } from './peer-distances.ts'
import { PeerEvents } from './peer-events.ts'
import { RaftGroupScheduler } from './group-scheduler.ts'

/** The most snapshots that this node sends concurrently, across all peers and groups. */
const INSTALLS_MAX = 2

export interface ReplicaServicesOptions extends Pick<StandaloneRaftOptions, 'env' | 'store' | 'timing' | 'observer'> {
  readonly cluster: ClusterNode
  /** The memory budget's share for replication. */
  readonly memoryBytes: number | undefined
  readonly groups: ReadonlyMap<LogId, RaftGroup>
  /** Called when a leader's followers may have begun to lag. */
  readonly onProgress: (group: RaftGroup) => void
  /** Called when the group's role or leader, or the liveness of one of its replicas, has changed. */
  readonly onChanged: (id: LogId) => void
  /** Moves the group's leadership to another node, if one can take it. */
  readonly handOver: ReplicaRepairerOptions['handOver']
}

export class ReplicaServices implements RaftGroupServices {
  readonly nodeId: NodeId
  readonly cluster: ClusterNode
  readonly store: Store
  readonly clock: Clock
  readonly jitter: () => number
  readonly timing: RaftTiming
  /** The round-trip time to each peer. */
  readonly distances: PeerDistances
  readonly diskReads: CatchUpReadScheduler
  /** Counts by how many bytes each peer has reduced its lag, for the health monitor. */
  readonly gains = new FollowerGains()
  readonly express = new ExpressBudget()
  readonly installs = new Limiter(INSTALLS_MAX)
  readonly throttle: CatchUpThrottle
  /** Asks a learner's node how much of a log it can read from tiered storage, and so need not copy. */
  readonly remoteStarts: TieredRangeVerifier
  readonly observer: GroupObserver | undefined
  /** The groups that this node leads. */
  readonly led = new Set<RaftGroup>()
  readonly peerEvents: PeerEvents<RaftGroup>
  /**
   * Called when a leader has committed its epoch start or cancelled a voter change. It runs inside a Raft step, so it
   * must not start another step of the group.
   */
  onEstablished: ((group: RaftGroup) => void) | undefined
  readonly #host: StandaloneRaftOptions['env']['host']
  readonly #loop: StandaloneRaftOptions['env']['scheduler']
  readonly #scheduler: RaftGroupScheduler<RaftGroup>
  readonly #onProgress: ReplicaServicesOptions['onProgress']
  readonly #onChanged: ReplicaServicesOptions['onChanged']
  readonly #healing: ReplicaRepairer
  /** For a group without a leader, the voter whose pre-vote last showed a shorter log than this replica's. */
  readonly #outdatedVoters = new Map<RaftGroup, NodeId>()

  constructor(options: ReplicaServicesOptions) {
    const { env, store, timing, observer, cluster, groups, handOver, onChanged } = options
    const { nodeId, calls } = cluster
    const groupOf = (id: LogId): RaftGroup | undefined => groups.get(id)
    this.#onProgress = options.onProgress
    this.#onChanged = onChanged
    this.nodeId = nodeId
    this.store = store
    this.clock = env.clock
    this.jitter = () => env.random.float()
    this.distances = new PeerDistances({
      clock: env.clock,
      isUp: (peer) => cluster.isUp(peer),
      memoryBytes: options.memoryBytes,
    })
    this.timing = new AdaptiveRaftTiming(timing, {
      syncMs: () => cluster.syncMs,
      isDemoted: () => cluster.isDemoted(nodeId),
      timerCount: () => this.#scheduler.timerCount,
      distances: this.distances,
    })
    this.observer = observer
    this.diskReads = new CatchUpReadScheduler(env.scheduler)
    this.#host = env.host
    this.#loop = env.scheduler
    this.cluster = cluster
    this.#scheduler = new RaftGroupScheduler({
      env,
      priorityOf: (group) => this.#electionPriorityOf(group),
      onPumped: () => {
        cluster.flush('control')
        cluster.flush('data')
      },
    })
    this.peerEvents = new PeerEvents(
      env,
      () => groups.values(),
      ({ id }) => onChanged(id),
    )
    this.#healing = new ReplicaRepairer({
      env,
      calls,
      groupOf,
      handOver,
      mayHaveDiverged: (peer) => cluster.rollbacks?.admits(peer) === false,
      failed: (what, error) => this.failed(what, error),
    })
    this.throttle = new CatchUpThrottle({
      env,
      calls,
      distances: this.distances,
      failed: (what, error) => this.failed(what, error),
    })
    this.remoteStarts = new TieredRangeVerifier({ calls, verify: (id, range) => groupOf(id)?.verifyRemote(range) })
  }

  addPartner(peer: NodeId): void {
    this.cluster.partners.add(peer)
  }

  isUp(node: NodeId): boolean {
    return this.cluster.isUp(node)
  }

  lacksSpace(voters: VoterSet): boolean {
    const full = this.cluster.fullPeers
    if (full.size === 0 || !voters.nodes.some((node) => full.has(node))) return false
    const faultsOf = (peer: NodeId): ReplicaFault[] => (!this.isUp(peer) ? ['down'] : full.has(peer) ? ['full'] : [])
    return !voters.hasQuorum((node) => node === this.nodeId || hasAbility(faultsOf(node), 'acknowledges') === true)
  }

  readonly mayLead = (node: NodeId): boolean => this.cluster.mayLead(node)

  send(to: NodeId, lane: Lane, frame: readonly Uint8Array[], notes?: FrameSendOptions): boolean {
    return this.cluster.send(to, lane, frame, notes)
  }

  addEntry(to: NodeId, lane: Lane, bytes: number): FrameEntrySlot | undefined {
    return this.cluster.queueTo(to, lane)?.addEntry(FrameKind.GROUP_BATCH, bytes)
  }

  /** Schedules the group's pump. */
  markDirty(group: RaftGroup): void {
    // A standalone node has no peers to send to.
    if (this.cluster.liveness === undefined) return
    this.#scheduler.markDirty(group)
    this.#onProgress(group)
  }

  awaitDrain(group: RaftGroup): void {
    this.#scheduler.awaitDrain(group)
  }

  /** Called when a full lane has room again. */
  drained(): void {
    this.#scheduler.drained()
  }

  /** Schedules sending the commit position, in case no further append carries it. */
  commitWaits(group: RaftGroup): void {
    this.#scheduler.commitWaits(group)
    this.#onProgress(group)
  }

  deadlineMoved(group: RaftGroup): void {
    this.#scheduler.deadlineMoved(group)
  }

  preVoteReceived(group: RaftGroup, from: NodeId, message: PreVoteRequest | PreVoteReply): void {
    const { elections } = this.#scheduler
    const { end, leader } = group.raft
    if (message.kind === 'pre-vote-reply') return message.granted ? undefined : elections.ended(group)
    if (leader !== undefined || comparePositions(message.end, end) >= 0) return
    this.#outdatedVoters.set(group, from)
    if (this.#electionPriorityOf(group) === 'preferred') elections.promote(group, 'preferred')
  }

  isClientQuiet(): boolean {
    return this.#loop.isQuiet
  }

  hasBacklog(to: NodeId): boolean {
    return this.cluster.queueTo(to, 'data')?.isBlocked === true
  }

  hasRoom(to: NodeId): boolean {
    return this.cluster.queueTo(to, 'data')?.hasRoom() ?? true
  }

  /** Called for each leadership that a peer announces. */
  peerElected(): void {
    this.#scheduler.elections.peerElected()
  }

  /** See `ReplicatedLogHost.holdElections`. */
  holdElections(): () => void {
    return this.#scheduler.elections.hold()
  }

  /** Moves the group's election to the front of the queue, if it is waiting. */
  expedite(group: RaftGroup): void {
    this.#scheduler.elections.promote(group, 'wanted')
  }

  /** The metadata log and the coordinators' partitions never wait: they are few, and much depends on each. */
  #electionPriorityOf(group: RaftGroup): ElectionPriority | undefined {
    const { stored, raft } = group
    if (stored.priority !== 'records') return undefined
    if (raft.role !== 'follower' || raft.suspect || !this.cluster.fit) return 'other'
    const outdated = this.#outdatedVoters.get(group)
    const preferred = raft.voters.nodes.find(
      (node) => node === this.nodeId || (node !== outdated && this.mayLead(node)),
    )
    return preferred === this.nodeId ? 'preferred' : 'other'
  }

  get peerEventCount(): number {
    return this.peerEvents.count
  }

  deliverPeerEvents(group: RaftGroup): void {
    this.peerEvents.deliverTo(group)
  }

  claim(group: LogId, epoch: LeaderEpoch): void {
    this.cluster.liveness?.claim(group, epoch)
  }

  unclaim(group: LogId): void {
    this.cluster.liveness?.unclaim(group)
  }

  termChanged(group: LogId): void {
    this.cluster.liveness?.termChanged(group)
  }

  confirm(group: LogId, voters: VoterSet, epoch: LeaderEpoch): Promise<boolean> {
    if (voters.nodes.length === 1) return Promise.resolve(true)
    return this.cluster.liveness?.confirm(group, voters, epoch) ?? Promise.resolve(false)
  }

  heal(group: RaftGroup): void {
    this.#healing.heal(group)
  }

  toleratesDamage(group: RaftGroup, activity: DamagedActivity): boolean {
    return this.#healing.toleratesDamage(group, activity)
  }

  repairStateOf(id: LogId): RepairState {
    return this.#healing.stateOf(id)
  }

  damagedReplicas(): Iterable<DamagedReplica> {
    return this.#healing.damaged()
  }

  get storedCommits(): RaftGroupServices['storedCommits'] {
    return this.cluster.rollbacks?.commits
  }

  mayVoteWith(peer: NodeId): boolean {
    return this.cluster.rollbacks?.mayVoteWith(peer) ?? true
  }

  /**
   * Stops this node's replication, because a leader has told a replica to drop committed records (law R16 in
   * docs/laws.md).
   */
  keepCommitted({ id, raft }: RaftGroup, leader: NodeId): void {
    const { rollbacks } = this.cluster
    assert(rollbacks !== undefined, () => `${id}: node ${leader} truncates below the commit`)
    rollbacks.keepCommitted({ log: id, leader, commitOffset: raft.keptPosition.offset })
  }

  roleChanged(group: RaftGroup): void {
    const { hardState, durableHardState } = group.stored
    const isVoting = hardState.votedFor !== undefined && hardState.term > durableHardState.term
    if (isVoting || group.raft.leader !== undefined) this.cluster.rollbacks?.activate()
    if (group.raft.role === 'leader') this.led.add(group)
    else this.led.delete(group)
    if (group.raft.leader !== undefined) this.#outdatedVoters.delete(group)
    this.#onChanged(group.id)
    if (group.raft.established) this.onEstablished?.(group)
  }

  failed(what: string, error: unknown): void {
    this.#host.fatal(`${what} failed`, error)
  }

  /** Called after the group was closed. */
  forget(group: RaftGroup): void {
    this.#scheduler.shut(group)
    this.led.delete(group)
    this.#outdatedVoters.delete(group)
    this.termChanged(group.id)
  }

  close(): void {
    this.#scheduler.close()
    this.throttle.close()
    this.#healing.close()
  }
}
