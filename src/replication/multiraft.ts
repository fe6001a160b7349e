// The Raft groups of one node. It opens them, routes frames and timer events to them, and knows who leads the groups of other nodes.
// Transport, liveness and RPC are in `cluster/`.

import { assert } from '../base/assert.ts'
import type { LeaderEpoch, LogId, NodeId } from '../base/brand.ts'
import { voterOf } from '../base/directory-id.ts'
import { isKnown, KNOWN_LEVELS, Level } from '../base/format-level.ts'
import type { VoterSet } from '../base/voter-set.ts'
import { ClusterNode, type ClusterHandlers } from '../peers/cluster-node.ts'
import { FrameKind } from '../peers/frame-kinds.ts'
import type { EntrySpace } from '../peers/transport/frame-builder.ts'
import type { FrameNotes } from '../peers/transport/frames.ts'
import type { Lane, NodeIdentity } from '../peers/transport/transport.ts'
import type { Clock, Random } from '../env/env.ts'
import { Limiter } from '../env/limiter.ts'
import type { Reader } from '../protocol/reader.ts'
import { Writer } from '../protocol/writer.ts'
import type { RaftTiming } from '../raft/raft.ts'
import { tombstoneOf } from '../raft/removal.ts'
import { BATCH_BYTES_MAX } from '../records/batch-header.ts'
import { isDiskError } from '../storage/files.ts'
import type { LogConfig, Store, StoredLog } from '../storage/store.ts'
import { readEntry } from './batched/entry-codec.ts'
import { GroupIndex } from './batched/group-index.ts'
import { CatchUpThrottle } from './catch-up/catch-up-throttle.ts'
import { CatchUps } from './catch-up/catch-ups.ts'
import { decodeDescriptor, encodeDescriptor, type RaftConfiguration } from './group/descriptor.ts'
import { DiskReads } from './catch-up/disk-reads.ts'
import { RaftGroup } from './group/group.ts'
import { decodeGroupMessage, type GroupMessage } from './group/group-codec.ts'
import { groupIdOf, readGroupId } from './group/group-id.ts'
import type { GroupListener } from './group/group-listener.ts'
import type { GroupNode } from './group/group-node.ts'
import { Healing } from './loss/healing.ts'
import { InSyncView } from './leader/in-sync-view.ts'
import { LeaderTransfers, type TransferOutcome } from './leader/leader-transfers.ts'
import { MeasuredTiming } from './measured-timing.ts'
import type { GroupObserver } from './observer.ts'
import type { AloneOptions, MultiRaftOptions } from './options.ts'
import { type QuorumDescription, QuorumDescriptions } from './leader/quorum.ts'
import { RemoteStarts } from './catch-up/remote-starts.ts'
import { UnknownGroups } from './unknown-groups.ts'
import { Wakeups } from './wakeups.ts'

export interface GroupSpec {
  readonly id: LogId
  readonly directory: string
  readonly config: LogConfig
  readonly descriptor: RaftConfiguration
  /** See `LogSpec`. */
  readonly recordedEpoch?: LeaderEpoch
  /** See `GroupOptions`. */
  readonly commitMayWait?: boolean
}

/** Snapshots that are sent at a time: to whichever nodes, of whichever groups. */
const INSTALLS_MAX = 2
/** Largest frame: a message of one huge batch and its head. */
const FRAME_BYTES_MAX = BATCH_BYTES_MAX + (8 << 20)

export class MultiRaft implements GroupNode {
  readonly nodeId: NodeId
  readonly cluster: ClusterNode
  readonly store: Store
  readonly clock: Clock
  readonly random: Random
  readonly timing: RaftTiming
  readonly diskReads = new DiskReads()
  readonly installs = new Limiter(INSTALLS_MAX)
  readonly throttle: CatchUpThrottle
  readonly remoteStarts: RemoteStarts
  readonly catchUps: CatchUps
  readonly observer: GroupObserver | undefined
  /** As `GroupNode.established`. Must not step the group. */
  onEstablished: ((group: RaftGroup) => void) | undefined
  readonly #env: AloneOptions['env']
  readonly #groups = new Map<LogId, RaftGroup>()
  readonly #index = new GroupIndex<RaftGroup>()
  readonly #wakeups: Wakeups
  readonly #unknown = new UnknownGroups((to, frame) => this.send(to, 'control', frame))
  readonly #transfers: LeaderTransfers
  readonly #quorums: QuorumDescriptions
  readonly #inSync: InSyncView
  readonly #healing: Healing
  #isRaisingLevel = false
  #closed = false

  private constructor({ env, store, timing, observer }: AloneOptions, cluster: ClusterNode) {
    const { nodeId, calls } = cluster
    this.#env = env
    this.nodeId = nodeId
    this.cluster = cluster
    this.store = store
    this.clock = env.clock
    this.random = env.random
    this.timing = new MeasuredTiming(timing, () => cluster.syncMs)
    this.observer = observer
    this.#wakeups = new Wakeups(env, () => cluster.flush('data'))
    this.#healing = new Healing({
      env,
      calls,
      groupOf: (id) => this.#groups.get(id),
      handOver: (group) => this.#transfers.moveAway(group),
    })
    this.#inSync = new InSyncView({
      nodeId,
      timers: env.timers,
      groups: this.#groups,
      peers: () => cluster.peers,
      isUp: (peer) => this.isUp(peer),
      leaderOf: (id) => this.leaderOf(id)?.nodeId,
      send: (to, frame) => this.send(to, 'control', frame),
    })
    const { clock, timers } = env
    const shared = { nodeId, clock, timers, calls, timing: this.timing }
    const groups = {
      get: (id: LogId) => this.#groups.get(id),
      groups: () => this.#groups.values(),
      leaderOf: (id: LogId) => this.leaderOf(id),
      isLeaderEligible: (peer: NodeId) => cluster.isLeaderEligible(peer),
    }
    this.#transfers = new LeaderTransfers({ ...shared, ...groups })
    this.#quorums = new QuorumDescriptions({ ...shared, ...groups })
    const knowsMembership = (peer: NodeId): boolean => this.knowsLevel(peer, Level.MEMBERSHIP)
    this.throttle = new CatchUpThrottle({
      env,
      calls,
      grantsCredit: knowsMembership,
      failed: (what, error) => this.failed(what, error),
    })
    this.remoteStarts = new RemoteStarts({ calls, verify: (id, range) => this.#groups.get(id)?.verifyRemote(range) })
    this.catchUps = new CatchUps({
      calls,
      peers: () => cluster.peers.filter((peer) => this.isUp(peer) && knowsMembership(peer)),
      local: () => [...this.#groups.values()].flatMap((group) => group.catchUps()),
    })
  }

  /** A node by itself: every group has one voter, nothing listens. */
  static alone(options: AloneOptions): MultiRaft {
    return MultiRaft.#over(options, [])
  }

  /** Listens on the Raft port when it resolves. Fails with NetError or TransportConfigError. */
  static async open(options: MultiRaftOptions): Promise<MultiRaft> {
    const { env, timing, cluster } = options
    const node = MultiRaft.#over(
      options,
      cluster.peers.map((peer) => peer.nodeId),
    )
    const handlers = node.#handlers()
    await node.cluster.join({ ...cluster, env, timing, frameBytesMax: FRAME_BYTES_MAX, handlers })
    node.#inSync.watch()
    return node
  }

  static #over(options: AloneOptions, peers: readonly NodeId[]): MultiRaft {
    const { env, nodeId, store, levels = KNOWN_LEVELS } = options
    return new MultiRaft(options, new ClusterNode({ env, nodeId, store, peers, levels }))
  }

  #handlers(): ClusterHandlers {
    return {
      onPeerUp: (peer) => {
        this.#inSync.peerUp(peer)
        for (const group of this.#groupsWith(peer)) group.peerUp(peer)
      },
      onPeerDown: (peer) => {
        this.#inSync.peerDown(peer)
        for (const group of this.#groupsWith(peer)) group.peerDown(peer)
      },
      onDrain: (peer) => {
        for (const group of this.#groupsWith(peer)) this.markDirty(group)
      },
      onFrame: (from, kind, reader) => this.#onFrame(from, kind, reader),
      onClaim: (group, leader, epoch) => this.#groups.get(group)?.claimed(leader, epoch),
      onClaimGone: (group, leader) => this.#groups.get(group)?.claimGone(leader),
      onHigherEpoch: (group, epoch, from) => this.#groups.get(group)?.higherEpoch(from, epoch),
      epochOf: (group) => this.#groups.get(group)?.vouchedEpoch,
      onFit: (fit) => {
        for (const group of this.#groups.values()) group.setFit(fit)
      },
      onHandOver: () => void this.#transfers.handOver({ withinMs: this.timing.transferMs }),
    }
  }

  // ── Groups ──────────────────────────────────────────────────────────────────────────────────────────────────────────

  get(id: LogId): RaftGroup | undefined {
    return this.#groups.get(id)
  }

  groups(): Iterable<RaftGroup> {
    return this.#groups.values()
  }

  /** What the stored replica was created with; undefined: there is none, or it is of a node by itself. */
  descriptorOf(id: LogId): RaftConfiguration | undefined {
    const stored = this.store.get(id)
    return stored === undefined ? undefined : decodeDescriptor(stored.descriptor)
  }

  /**
   * Creates (durably) or opens this node's replica; it takes part once it is returned. Its initial voters are those of its creation
   * record (law R7), whatever the spec says. A replica that they don't name begins as a learner. Fails with StoreError `storage-full`.
   */
  async open(spec: GroupSpec, listenerOf: (group: RaftGroup) => GroupListener): Promise<RaftGroup> {
    const { id, config, commitMayWait = false } = spec
    // The metadata has proven the level, and the directory may not have followed yet.
    if (spec.recordedEpoch !== undefined && this.store.level < Level.MEMBERSHIP) {
      await this.store.raiseLevel(Level.MEMBERSHIP)
    }
    assert(!this.#closed, () => `open ${id} on a closed node`)
    assert(!this.#groups.has(id), () => `${id} is open already`)
    const stored = this.store.get(id) ?? this.#create(spec)
    // Law R5: it may have been here before the journal was damaged. Where it took part since, its term is above 0.
    const { term, suspect } = stored.hardState
    if (this.store.suspect && term === 0 && !suspect) {
      stored.saveHardState({ term, votedFor: undefined, suspect: true })
    }
    // Law R2: the core takes the hard state that it opens with as durable, and that of a tombstone is not yet.
    if (stored.durableHardState.term < term) {
      await stored.settled()
      assert(!this.#closed, () => `${id} opened while its node closed`)
    }
    stored.configure(config)
    const descriptor = decodeDescriptor(stored.descriptor) ?? spec.descriptor
    const own = descriptor.voters.find(({ nodeId }) => nodeId === this.nodeId)
    assert(
      own === undefined || own.directoryId === this.store.directoryId,
      () => `${id}: this node's directory is not a voter`,
    )
    const group: RaftGroup = new RaftGroup({ node: this, stored, descriptor, listenerOf, commitMayWait })
    this.#groups.set(id, group)
    this.#index.add(group)
    if (!this.cluster.fit) group.setFit(false)
    group.start()
    this.cluster.liveness?.opened(id)
    await stored.settled()
    this.#unknown.opened(id)
    return group
  }

  /** Law R7: an earlier replica may have been removed from this directory, and its tombstone lost. */
  #create({ id, directory, config, descriptor, recordedEpoch: epoch }: GroupSpec): StoredLog {
    const tombstone =
      epoch === undefined ? undefined : { ...tombstoneOf({ self: this.nodeId, epoch }), suspect: this.store.suspect }
    const encoded = encodeDescriptor(descriptor)
    return this.store.create(id, { directory, config, descriptor: encoded, tombstone })
  }

  /** Stops taking part; the stored replica stays. */
  shut(id: LogId): void {
    const group = this.#groups.get(id)
    if (group === undefined) return
    group.close()
    this.#groups.delete(id)
    this.#index.delete(group)
    this.#wakeups.shut(group)
    this.cluster.liveness?.termChanged(id)
  }

  // ── The node, as groups see it ──────────────────────────────────────────────────────────────────────────────────────

  isUp(node: NodeId): boolean {
    return this.cluster.isUp(node)
  }

  lacksSpace(voters: VoterSet): boolean {
    const full = this.cluster.fullPeers
    if (full.size === 0 || !voters.nodes.some((node) => full.has(node))) return false
    return !voters.hasQuorum((node) => node === this.nodeId || (this.isUp(node) && !full.has(node)))
  }

  /** A node may run an older build again for a while, also once the cluster's level is above that. */
  knowsLevel(node: NodeId, level: number): boolean {
    const build = this.cluster.buildOf(node)
    return build !== undefined && isKnown(build.levels, level)
  }

  mayLead(node: NodeId): boolean {
    return this.cluster.mayLead(node)
  }

  groupFrame(): Writer {
    const writer = new Writer(160)
    writer.int8(FrameKind.GROUP)
    return writer
  }

  send(to: NodeId, lane: Lane, frame: readonly Uint8Array[], notes?: FrameNotes): boolean {
    return this.cluster.send(to, lane, frame, notes)
  }

  addEntry(to: NodeId, lane: Lane, bytes: number): EntrySpace | undefined {
    const level = Level.BATCHED_FRAMES
    if (this.store.level < level || !this.knowsLevel(to, level)) return undefined
    return this.cluster.queueTo(to, lane)?.addEntry(FrameKind.GROUP_BATCH, bytes)
  }

  markDirty(group: RaftGroup): void {
    // A node by itself has nobody to send to.
    if (this.cluster.liveness !== undefined) this.#wakeups.markDirty(group)
  }

  commitWaits(group: RaftGroup): void {
    this.#wakeups.commitWaits(group)
  }

  deadlineMoved(group: RaftGroup): void {
    this.#wakeups.deadlineMoved(group)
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

  established(group: RaftGroup): void {
    this.onEstablished?.(group)
  }

  raiseLevel(level: number): void {
    if (this.#isRaisingLevel) return
    this.#isRaisingLevel = true
    this.store
      .raiseLevel(level)
      .catch((error: unknown) => {
        // On a full disk the leader's next attempt leads here again.
        if (!this.#closed && !isDiskError(error, 'ENOSPC')) this.failed('the feature level', error)
      })
      .finally(() => (this.#isRaisingLevel = false))
  }

  failed(what: string, error: unknown): never {
    return this.#env.host.fatal(`${what} failed`, error)
  }

  // ── What is known of groups ─────────────────────────────────────────────────────────────────────────────────────────

  /** From its own replica, or from what the nodes say that they lead; the highest epoch counts. */
  leaderOf(id: LogId): { readonly nodeId: NodeId; readonly epoch: LeaderEpoch } | undefined {
    const raft = this.#groups.get(id)?.raft
    let best: { readonly nodeId: NodeId; readonly epoch: LeaderEpoch } | undefined
    if (raft?.leader !== undefined) best = { nodeId: raft.leader, epoch: raft.term }
    for (const nodeId of this.cluster.peers) {
      const claim = this.cluster.liveness?.claimsOf(nodeId).get(id)
      if (claim === undefined || (best !== undefined && best.epoch >= claim.epoch)) continue
      best = { nodeId, epoch: claim.epoch }
    }
    return best !== undefined && raft !== undefined && best.epoch < raft.term ? undefined : best
  }

  inSync(id: LogId, replicas: readonly NodeId[]): readonly NodeId[] {
    return this.#inSync.inSync(id, replicas)
  }

  /** The same without the benefit of the doubt; undefined: it is not known. */
  surelyInSync(id: LogId, replicas: readonly NodeId[]): readonly NodeId[] | undefined {
    return this.#inSync.surelyInSync(id, replicas)
  }

  /** `replica.lag.time.max.ms`. */
  setLagMax(ms: number): void {
    this.#inSync.setLagMax(ms)
  }

  /** As the leader knows it, wherever that is; undefined: it can't be asked. */
  describeQuorum(id: LogId): Promise<QuorumDescription | undefined> {
    return this.#quorums.describe(id)
  }

  // ── Leaderships ─────────────────────────────────────────────────────────────────────────────────────────────────────

  transferLeadership(group: LogId, to: NodeId): Promise<TransferOutcome> {
    return this.#transfers.transfer(group, to)
  }

  /** Before a stop: others take over what this node leads, as far as they can within the time. */
  async leave(withinMs: number): Promise<void> {
    this.cluster.leave()
    // Where all are being stopped, nobody takes anything.
    const { peers, stopOrder } = this.cluster
    if (peers.every((peer) => !this.isUp(peer) || stopOrder.isTold(peer))) return
    await this.#transfers.handOver({ withinMs })
  }

  /** How many groups this node leads that another one could take over at this moment. */
  ledForOthers(): number {
    let count = 0
    for (const group of this.#groups.values()) {
      if (group.raft.role === 'leader' && this.#transfers.targetOf(group, () => true)) count++
    }
    return count
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#wakeups.close()
    this.#inSync.close()
    this.#transfers.close()
    this.throttle.close()
    for (const id of [...this.#groups.keys()]) this.shut(id)
    this.#healing.close()
    await this.cluster.close()
  }

  // ── Frames ──────────────────────────────────────────────────────────────────────────────────────────────────────────

  #onFrame(from: NodeIdentity, kind: number, reader: Reader): boolean {
    switch (kind) {
      case FrameKind.GROUP:
        this.#deliver(from, decodeGroupMessage(reader))
        return true
      case FrameKind.GROUP_BATCH:
        this.#onBatchedFrame(from, reader.rest())
        return true
      case FrameKind.GROUP_HERE:
        // All groups hear of a node that is down when it is up.
        if (this.isUp(from.nodeId)) this.#onGroupHere(from.nodeId, readGroupId(reader))
        return true
      case FrameKind.LAGGING:
        this.#inSync.receive(from.nodeId, reader)
        return true
      default:
        return false
    }
  }

  #onGroupHere(from: NodeId, id: LogId): void {
    const group = this.#groups.get(id)
    if (group?.peers.isTracked(from) === true) group.peerUp(from)
  }

  #onBatchedFrame(from: NodeIdentity, frame: Uint8Array): void {
    const voter = voterOf(from.directoryId)
    for (let at = 0; at < frame.length;) {
      const entry = readEntry(frame, at)
      const { keyAt, keyEnd } = entry
      const group = this.#index.find(frame, keyAt, keyEnd)
      if (group === undefined) {
        this.#deliver(from, { ...entry, group: groupIdOf(frame.subarray(keyAt, keyEnd)) })
      } else if (group.peers.admits(from.nodeId, voter)) {
        group.receive(from.nodeId, entry)
      }
      at = entry.end
    }
  }

  #deliver(from: NodeIdentity, message: GroupMessage): void {
    const group = this.#groups.get(message.group)
    if (group === undefined) {
      this.#unknown.onMessage(from.nodeId, message.group, message.message)
      return
    }
    if (!group.peers.admits(from.nodeId, voterOf(from.directoryId))) return
    group.receive(from.nodeId, message)
  }

  *#groupsWith(peer: NodeId): Iterable<RaftGroup> {
    for (const group of [...this.#groups.values()]) {
      if (group.peers.isTracked(peer)) yield group
    }
  }
}
