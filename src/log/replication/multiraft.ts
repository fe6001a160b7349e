// The Raft groups of one node. Opens and closes them, passes peer events to them, and tracks each group's leader.
// `GroupRouter` delivers their frames, and `ReplicaServices` provides the node's services to them. Transport, liveness
// and RPC are in `peers/`.

import { assert } from '#foundation/base/assert.ts'
import type { LeaderEpoch, LogId, NodeId } from '#foundation/base/brand.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { InternPool } from '#foundation/base/collections/intern-pool.ts'
import { VoterSet } from '#foundation/base/voter-set.ts'
import type { Env } from '#foundation/env/env.ts'
import { forEachInTurns, type PassEnv } from '#foundation/env/turns.ts'
import { ClusterNode } from '#log/peers/cluster-node.ts'
import type { ClusterHandlers } from '#log/peers/cluster-node-options.ts'
import { KnownEras } from './loss/log-eras.ts'
import { FrameKind } from '#log/peers/frame-kinds.ts'
import { hardStateAfterRemoval } from '#log/raft/removal.ts'
import { BATCH_BYTES_MAX } from '#foundation/records/batch-header.ts'
import type { LogConfig, Store, StoredLog } from '#log/storage/store.ts'
import { LearnerProgressReporter } from './catch-up/learner-progress.ts'
import { decodeRaftConfiguration, encodeRaftConfiguration, type RaftConfiguration } from './group/descriptor.ts'
import { RaftGroup } from './group/group.ts'
import type { GroupListener } from './group/group-listener.ts'
import { GroupRouter } from './group-router.ts'
import { ReplicaServices } from './replica-services.ts'
import { InSyncView } from './leader/in-sync-view.ts'
import { LeaderTransfers } from './leader/leader-transfers.ts'
import type { StandaloneRaftOptions, MultiRaftOptions } from './options.ts'
import { QuorumDescriber } from './leader/quorum.ts'

export interface GroupSpec {
  readonly id: LogId
  readonly directory: string
  readonly config: LogConfig
  readonly descriptor: RaftConfiguration
  /** The epoch of the last voter configuration that the controller has recorded. */
  readonly recordedEpoch?: LeaderEpoch
  /** If true, followers may learn of a commit with the next append instead of at once. */
  readonly commitMayWait?: boolean
}

/** The largest frame: a message with one batch of the maximum size, plus headers. */
const FRAME_BYTES_MAX = BATCH_BYTES_MAX + (8 << 20)

export class MultiRaft {
  readonly nodeId: NodeId
  readonly cluster: ClusterNode
  readonly store: Store
  readonly services: ReplicaServices
  readonly isr: InSyncView
  readonly transfers: LeaderTransfers
  readonly quorums: QuorumDescriber
  readonly catchUps: LearnerProgressReporter
  readonly eras = new KnownEras()
  readonly #groups = new Map<LogId, RaftGroup>()
  /** By descriptor. */
  readonly #initialVoters = new InternPool<VoterSet | undefined>()
  readonly #router: GroupRouter
  readonly #env: PassEnv & Pick<Env, 'scheduler'>
  readonly #changeListeners = new Set<(id: LogId) => void>()
  /** How many replicas the store held at startup. */
  readonly #storedCount: number
  #closed = false

  private constructor(options: StandaloneRaftOptions, peers: readonly NodeId[], memoryBytes?: number) {
    const { env, nodeId, store, replicasMax, founders, isShard, levels = SUPPORTED_FEATURE_LEVELS } = options
    const cluster = new ClusterNode({ env, nodeId, store, peers, levels, replicasMax, founders, isShard })
    const { calls } = cluster
    const { clock, timers } = env
    const get = (id: LogId): RaftGroup | undefined => this.#groups.get(id)
    const onChanged = (id: LogId): void => {
      const raft = get(id)?.raft
      if (raft?.leader !== undefined) this.eras.notice(id, raft.term)
      for (const listener of this.#changeListeners) listener(id)
    }
    this.#env = env
    this.#storedCount = [...store.logs()].length
    this.nodeId = nodeId
    this.cluster = cluster
    this.store = store
    this.#router = new GroupRouter(this.#groups, cluster)
    this.services = new ReplicaServices({
      ...options,
      cluster,
      memoryBytes,
      groups: this.#groups,
      onChanged,
      onProgress: (group) => this.isr.track(group),
      handOver: (group, allowed) => this.transfers.moveAway(group, allowed),
    })
    this.isr = new InSyncView({
      nodeId,
      clock,
      timers,
      onChanged,
      groups: this.#groups,
      peers: () => cluster.peers,
      isUp: (peer) => cluster.isUp(peer),
      leaderOf: (id) => this.leaderOf(id)?.nodeId,
      send: (to, frame) => cluster.send(to, 'control', frame),
    })
    const leaders = {
      nodeId,
      clock,
      timers,
      calls,
      timing: this.services.timing,
      get,
      groups: () => this.services.led,
      leaderOf: (id: LogId) => this.leaderOf(id),
      isLeaderEligible: (peer: NodeId) => cluster.isLeaderEligible(peer),
      isDemoted: (peer: NodeId) => cluster.isDemoted(peer),
    }
    this.transfers = new LeaderTransfers(leaders)
    this.quorums = new QuorumDescriber(leaders)
    this.catchUps = new LearnerProgressReporter({
      calls,
      peers: () => cluster.peers.filter((peer) => cluster.isUp(peer)),
      local: () => [...this.#groups.values()].flatMap((group) => group.catchUps()),
    })
  }

  /** Creates a standalone node. Every group has one voter, and there is no Raft listener. */
  static standalone(options: StandaloneRaftOptions): MultiRaft {
    return new MultiRaft(options, [])
  }

  /** Resolves once the Raft port is listening. Fails with NetError or TransportConfigError. */
  static async open(options: MultiRaftOptions): Promise<MultiRaft> {
    const { env, timing, cluster } = options
    const peers = cluster.peers.map((peer) => peer.nodeId)
    const node = new MultiRaft(options, peers, cluster.memory?.bytesOf('replication'))
    const handlers = node.#handlers()
    await node.cluster.join({ ...cluster, env, timing, frameBytesMax: FRAME_BYTES_MAX, handlers })
    node.isr.watch()
    return node
  }

  #handlers(): ClusterHandlers {
    return {
      onPeerUp: (peer) => {
        this.isr.peerReturning(peer)
        this.services.peerEvents.add(peer, true, () => this.isr.peerUp(peer))
      },
      hasReportedOn: (peer) => this.isr.hasReportedOn(peer),
      onPeerDown: (peer) => {
        this.isr.peerDown(peer)
        this.services.peerEvents.add(peer, false)
      },
      onDrain: () => this.services.drained(),
      onFrame: (from, kind, reader) => {
        // Keep event loop turns short, because a latency-sensitive client of the sender may be waiting for this node.
        this.#env.scheduler.keepSlicesShort()
        if (kind !== FrameKind.LAGGING) return this.#router.onFrame(from, kind, reader)
        this.isr.receive(from.nodeId, reader)
        return true
      },
      onClaim: (group, leader, epoch) => {
        this.services.peerElected()
        this.eras.notice(group, epoch)
        this.#groups.get(group)?.claimed(leader, epoch)
      },
      onClaimGone: (group, leader) => this.#groups.get(group)?.claimGone(leader),
      onHigherEpoch: (group, epoch, from) => this.#groups.get(group)?.higherEpoch(from, epoch),
      epochOf: (group) => this.#groups.get(group)?.trustedEpoch,
      replicaCount: () => Math.max(this.#groups.size, this.#storedCount),
      groupPeers: () => [...this.#groups.values()].flatMap((group) => group.peers.partners),
      onFit: () => forEachInTurns(this.#env, this.#groups.values(), (group) => group.setDiskHealthy(this.cluster.fit)),
      onHandOver: () => void this.transfers.handOver({ withinMs: this.services.timing.transferMs }),
    }
  }

  get(id: LogId): RaftGroup | undefined {
    return this.#groups.get(id)
  }

  groups(): Iterable<RaftGroup> {
    return this.#groups.values()
  }

  /** See `ReplicatedLogHost.onReplicaChanged`. */
  onReplicaChanged(listener: (id: LogId) => void): () => void {
    this.#changeListeners.add(listener)
    return () => this.#changeListeners.delete(listener)
  }

  /**
   * The initial configuration of the stored replica. Undefined if there is no replica, or it is a standalone one
   * without a descriptor.
   */
  descriptorOf(id: LogId): RaftConfiguration | undefined {
    const stored = this.store.get(id)
    return stored === undefined ? undefined : decodeRaftConfiguration(stored.descriptor)
  }

  /**
   * Opens this node's replica, creating it durably if necessary. It is running when returned. Its initial voters are
   * those of its creation record (law R7 in docs/laws.md), whatever the spec says, and a replica that is not among them
   * starts as a learner. Fails with StoreError `storage-full`.
   */
  async open(spec: GroupSpec, listenerOf: (group: RaftGroup) => GroupListener): Promise<RaftGroup> {
    const { id, config, commitMayWait = false } = spec
    assert(!this.#closed, () => `open ${id} on a closed node`)
    assert(!this.#groups.has(id), () => `${id} is open already`)
    const stored = this.store.get(id) ?? this.#create(spec)
    // After journal damage, a replica in term 0 may have existed before and lost its state, so mark it as suspect (law
    // R5). A higher term means that it has been active since the damage.
    const { term, suspect } = stored.hardState
    if (this.store.suspect && term === 0 && !suspect) {
      stored.saveHardState({ term, votedFor: undefined, suspect: true })
    }
    // Wait until a term restored from a tombstone is durable, because the Raft core assumes that its initial hard state
    // is (law R2).
    if (stored.durableHardState.term < term) {
      await stored.settled()
      assert(!this.#closed, () => `${id} opened while its node closed`)
    }
    stored.configure(config)
    const initialVoters = this.#initialVotersOf(stored) ?? new VoterSet(spec.descriptor.voters)
    const own = initialVoters.members.find(({ nodeId }) => nodeId === this.nodeId)
    assert(
      own === undefined || own.directoryId === this.store.directoryId,
      () => `${id}: this node's directory is not a voter`,
    )
    const group: RaftGroup = new RaftGroup({ node: this.services, stored, initialVoters, listenerOf, commitMayWait })
    this.#groups.set(id, group)
    this.#router.add(group)
    if (!this.cluster.fit) group.setDiskHealthy(false)
    group.start()
    this.cluster.liveness?.opened(id)
    await stored.settled()
    this.#router.announce(id)
    return group
  }

  #initialVotersOf({ descriptor }: StoredLog): VoterSet | undefined {
    return this.#initialVoters.ofBytes(descriptor, () => {
      const voters = decodeRaftConfiguration(descriptor)?.voters
      return voters && new VoterSet(voters)
    })
  }

  /**
   * Creates the stored replica. With a recorded epoch, it starts as if an earlier replica had been removed in that
   * epoch, because that may have happened and the tombstone been lost (law R7).
   */
  #create({ id, directory, config, descriptor, recordedEpoch: epoch }: GroupSpec): StoredLog {
    const tombstone =
      epoch === undefined
        ? undefined
        : { ...hardStateAfterRemoval({ self: this.nodeId, epoch }), suspect: this.store.suspect }
    const encoded = encodeRaftConfiguration(descriptor)
    return this.store.create(id, { directory, config, descriptor: encoded, tombstone })
  }

  /** Closes the group, but keeps the stored replica. */
  shut(id: LogId): void {
    const group = this.#groups.get(id)
    if (group === undefined) return
    group.close()
    this.#groups.delete(id)
    this.#router.delete(group)
    this.services.forget(group)
    this.isr.forget(group)
  }

  /** The group's leader, from the local replica or the peers' leadership claims. The highest epoch wins. */
  leaderOf(id: LogId): { readonly nodeId: NodeId; readonly epoch: LeaderEpoch } | undefined {
    const raft = this.#groups.get(id)?.raft
    let best: { readonly nodeId: NodeId; readonly epoch: LeaderEpoch } | undefined
    if (raft?.leader !== undefined) best = { nodeId: raft.leader, epoch: raft.term }
    const { liveness } = this.cluster
    for (const nodeId of liveness?.claimantsOf(id) ?? []) {
      const claim = liveness?.claimsOf(nodeId).get(id)
      if (claim === undefined || (best !== undefined && best.epoch >= claim.epoch)) continue
      best = { nodeId, epoch: claim.epoch }
    }
    return best !== undefined && raft !== undefined && best.epoch < raft.term ? undefined : best
  }

  /**
   * What is known of a group without a reachable leader. `doubts` keeps the last claims of unreachable peers, and a
   * claim `mayHold` until its peer is proven to be down.
   */
  lastLeaderOf(id: LogId): { readonly nodeId: NodeId | undefined; readonly epoch: number } {
    const group = this.#groups.get(id)
    const claim = this.cluster.doubts.lastClaim(id)
    if (claim?.mayHold === true && claim.epoch >= (group?.raft.term ?? 0)) return claim
    // Don't report the replica's term. It may never have had a leader, and clients would then ignore a real leader with
    // a lower epoch.
    return { nodeId: undefined, epoch: Math.max(claim?.epoch ?? -1, group?.stored.end.epoch ?? -1) }
  }

  /**
   * Controlled shutdown: transfers this node's leaderships to other nodes, as far as possible within the time limit.
   */
  async leave(withinMs: number): Promise<void> {
    this.cluster.leave()
    const { peers, stopOrder } = this.cluster
    // Announce the shutdown, so that the peers do not count it as an outage.
    void stopOrder.exchange()
    // Skip the transfers if all live peers are stopping too, because none would accept a leadership.
    if (peers.every((peer) => !this.cluster.isUp(peer) || stopOrder.isStopRequested(peer))) return
    await this.transfers.handOver({ withinMs })
  }

  async close(): Promise<void> {
    this.#closed = true
    this.services.close()
    this.isr.close()
    this.transfers.close()
    for (const id of [...this.#groups.keys()]) this.shut(id)
    await this.cluster.close()
  }
}
