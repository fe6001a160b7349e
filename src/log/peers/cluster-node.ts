// This node's view of the cluster: peer connections, liveness, disk health, peer builds, RPCs and cluster formation.
// Events and frames that concern Raft groups go to the replication layer.
//
// A connected peer takes part once `admission` has checked its build, and `rollbacks` that neither node seems rolled
// back. `doubts` tells peers that are down from those that only this node has lost.

import { assert } from '#foundation/base/assert.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import { directoryGeneration, originalDirectoryId } from '#foundation/base/directory-id.ts'
import { VERSION } from '#foundation/base/version.ts'
import type { Env } from '#foundation/env/env.ts'
import type { Connection, NetAddress } from '#foundation/env/network.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { Reader } from '#foundation/protocol/reader.ts'
import { Rpc } from './rpc.ts'
import type { DiskHealth, DiskStalls } from './disk-health.ts'
import type { ClusterFormation } from './formation.ts'
import { FrameKind, KINDS_BEFORE_ADMISSION, FORMATION_HEAD } from './frame-kinds.ts'
import { LatePartners } from './late-partners.ts'
import { LevelAdmission, newBootId } from './level-admission.ts'
import type { Liveness } from './liveness/liveness.ts'
import { Partners } from './partners.ts'
import { BUILD_INFO_RPC, type NodeBuildInfo, PeerBuildTracker } from './peer-build-tracker.ts'
import { PeerDoubts } from './peer-doubts.ts'
import { ShutdownSequencer } from './stop-order.ts'
import type { FrameSendOptions } from './transport/frames.ts'
import type { FrameEntryQueue } from './transport/send-queue.ts'
import { type Lane, type NodeIdentity, type PeerAddress, type PeerState, Transport } from './transport/transport.ts'
import type {
  ClusterHandlers,
  ClusterJoinOptions,
  ClusterNodeOptions,
  ClusterTiming,
  HealthPolicy,
} from './cluster-node-options.ts'
import { stallGraceMsFor } from './grace.ts'
import { RollbackGuard } from './history/rollback-guard.ts'
import { watchDisk, watchPeers } from './watchers.ts'

/** RPC requests and responses are refused while more than this is queued on the control lane. Raft messages are not. */
const CALL_PENDING_BYTES_MAX = 4 << 20

const NO_PEERS: ReadonlySet<NodeId> = new Set()

export class ClusterNode {
  readonly nodeId: NodeId
  readonly bootId: string
  readonly store: ClusterNodeOptions['store']
  readonly calls: Rpc
  readonly stopOrder: ShutdownSequencer
  readonly doubts: PeerDoubts
  readonly partners: Partners
  readonly admission: LevelAdmission
  readonly #latePartners: LatePartners
  readonly #levels: PeerBuildTracker
  readonly #upSinceMs = new Map<NodeId, number>()
  #peers: readonly NodeId[]
  #handlers: ClusterHandlers | undefined
  #diskHealth: DiskHealth | undefined
  #health: HealthPolicy | undefined
  #transport: Transport | undefined
  #liveness: Liveness | undefined
  #rollbacks: RollbackGuard | undefined
  #formation: ClusterFormation | undefined
  #onClient: ((from: NodeId, connection: Connection) => void) | undefined
  #onMemberRequest: ((from: NodeIdentity, connection: Connection) => void) | undefined

  /** A standalone node is ready once constructed. A node with peers must also call `join`. */
  constructor(options: ClusterNodeOptions) {
    const { env, nodeId, store, peers, levels, replicasMax = 0, founders = 0, isShard = false } = options
    this.nodeId = nodeId
    this.store = store
    this.#peers = peers
    this.bootId = newBootId(env.random, levels)
    this.calls = new Rpc({
      timers: env.timers,
      log: env.log,
      host: env.host,
      send: (to, frame, lane, method) =>
        method === BUILD_INFO_RPC.id
          ? this.#transport?.send(to, lane, frame) === true
          : this.#hasRoomForCall(to) && this.send(to, lane, frame),
    })
    this.admission = new LevelAdmission({
      levels,
      onAdmitted: (peer) => this.#onLevelAdmitted(peer),
      disconnect: (peer, reason) => this.#transport?.reconnect(peer, reason),
    })
    const own = { levels, version: VERSION, replicasMax, founders, knownForMs: () => store.levelAge.ms }
    const onBuild = this.admission.onBuild.bind(this.admission)
    this.#levels = new PeerBuildTracker({ ...env, calls: this.calls, own, onBuild })
    this.partners = new Partners({
      nodeId,
      isShard,
      clock: env.clock,
      peers: () => this.#peers,
      groupPeers: () => this.#handlers?.groupPeers() ?? [],
    })
    this.#latePartners = new LatePartners(env.clock, this)
    this.doubts = new PeerDoubts(env, this)
    this.stopOrder = new ShutdownSequencer({
      nodeId,
      peers: () => this.#peers,
      calls: this.calls,
      isUp: (peer) => this.isUp(peer),
      hasReportedOn: (peer) => this.#handlers?.hasReportedOn(peer) ?? false,
      bootIdOf: (peer) => this.bootIdOf(peer),
    })
  }

  /** Resolves once the node listens for its peers. Fails with NetError or TransportConfigError. */
  async join(options: ClusterJoinOptions): Promise<void> {
    const { env, timing, handlers, frameBytesMax, listen, peers, secret, encryption } = options
    const liveness = this.#watchPeers(env, timing, handlers)
    this.#liveness = liveness
    this.#handlers = handlers
    this.#rollbacks =
      options.rollbacks &&
      new RollbackGuard({
        ...options.rollbacks,
        env,
        cluster: this,
        onAdmitted: (peer) => liveness.transportUp(peer),
        onRefused: (peer) => liveness.transportDown(peer),
        reconnect: (peer) => this.#transport?.reconnect(peer, 'its refusal has ended'),
      })
    this.#transport = await Transport.open({
      env,
      self: { nodeId: this.nodeId, directoryId: this.store.advertisedId, bootId: this.bootId },
      listen,
      peers,
      ...(secret === undefined ? {} : { secret }),
      ...(encryption === undefined ? {} : { encryption }),
      frameBytesMax,
      memory: options.memory,
      graceMs: () => stallGraceMsFor(handlers.replicaCount(), liveness.ownStalls, this.partners.isLarge),
      partners: this.partners,
      isQuiet: (peer) => liveness.isQuiet(peer),
      clusterId: () => this.#formation?.clusterId,
      handlers: {
        checkPeer: (peer) => this.admission.checkHandshake(peer),
        onFrame: (from, lane, frame) => {
          if (!this.admission.isWaiting(from.nodeId)) return this.#onFrame(from, lane, frame, handlers)
          this.admission.hold(from.nodeId, frame, () => this.#onFrame(from, lane, frame, handlers))
        },
        onPeerUp: (peer) => this.#onConnected(peer, env),
        onPeerDown: (peer) => {
          this.#formation?.peerDown(peer.nodeId)
          this.#levels.peerDown(peer.nodeId)
          this.admission.peerDisconnected(peer.nodeId)
          this.#rollbacks?.peerDisconnected(peer.nodeId)
          this.calls.sessionEnded(peer.nodeId)
          liveness.transportDown(peer.nodeId)
        },
        onDrain: (peer) => handlers.onDrain(peer),
        onRefused: (failure, remote) => this.#formation?.onRefused(failure, remote),
        onMemberRequest: (from, connection) => {
          if (this.#onMemberRequest === undefined) return connection.destroy()
          this.#onMemberRequest(from, connection)
        },
        onClient: (from, connection) => {
          if (this.#onClient === undefined || !this.isCurrentDirectory(from.directoryId)) return connection.destroy()
          this.#onClient(from.nodeId, connection)
        },
      },
    })
    const hasFindings = (): boolean => this.partners.isLarge && this.#health?.hasFindings() === true
    this.#diskHealth = watchDisk(env, this.store, handlers, { hasFindings, say: (bytes) => liveness.setStatus(bytes) })
    liveness.start()
    this.doubts.peersChanged()
  }

  #onConnected(peer: NodeIdentity, env: Env): void {
    if (!this.isCurrentDirectory(peer.directoryId)) {
      this.#formation?.turnAway(peer.nodeId)
      return this.relearnReplacement(peer, env)
    }
    this.#levels.peerUp(peer.nodeId)
    this.admission.peerConnected(peer)
  }

  #onLevelAdmitted(peer: NodeIdentity): void {
    this.stopOrder.peerUp(peer.nodeId)
    if (this.#rollbacks === undefined) this.#liveness?.transportUp(peer)
    else this.#rollbacks.peerConnected(peer)
    this.#formation?.announceMembers([peer.nodeId])
  }

  /** Peers record a new disk before its use (law R6 in docs/laws.md), so only a restored snapshot lacks that record. */
  relearnReplacement(peer: NodeIdentity, env: Env): void {
    const { nodeId, directoryId } = peer
    const { replacedDirectories } = this.store
    const known = replacedDirectories.current(originalDirectoryId(directoryId))
    if (this.#formation?.clusterId === undefined || directoryGeneration(directoryId) <= directoryGeneration(known))
      return
    replacedDirectories.accept([directoryId]).then(
      () => {
        if (this.#transport?.identityOf(nodeId) === peer) this.#onConnected(peer, env)
      },
      (error: unknown) =>
        env.log.warn('the replacement disk of a node could not be recorded', { node: nodeId, error: String(error) }),
    )
  }

  #watchPeers(env: Env, timing: ClusterTiming, handlers: ClusterHandlers): Liveness {
    return watchPeers(env, this, timing, {
      replicaCount: () => handlers.replicaCount(),
      latePartners: this.#latePartners,
      onInterval: () => this.#rollbacks?.tick(),
      handlers: {
        onPeerUp: (peer) => {
          this.#upSinceMs.set(peer, env.clock.monotonicMs())
          this.doubts.peerUp(peer)
          handlers.onPeerUp(peer)
        },
        onPeerDown: (peer, _reason, claims) => {
          this.doubts.peerDown(peer, claims)
          this.calls.peerDown(peer)
          this.#diskHealth?.peerDown(peer)
          this.#rollbacks?.peerDown()
          this.#health?.onPeerDown(peer)
          handlers.onPeerDown(peer)
        },
        onClaim: (group, leader, epoch) => handlers.onClaim(group, leader, epoch),
        onClaimGone: (group, leader) => handlers.onClaimGone(group, leader),
        onHigherEpoch: (group, epoch, from) => handlers.onHigherEpoch(group, epoch, from),
        epochOf: (group) => handlers.epochOf(group),
        onStatus: (peer, status) => {
          this.doubts.peerReported(peer)
          this.#diskHealth?.onStatus(peer, status)
        },
      },
    })
  }

  // ── The other nodes ────────────────────────────────────────────────────────────────────────────────────────────────

  /** The other nodes. The list is replaced when a node joins or is removed, so do not cache it. */
  get peers(): readonly NodeId[] {
    return this.#peers
  }

  /** Replaces the peer list. A peer that is no longer listed is marked as down, and frames to that peer are refused. */
  setPeers(peers: readonly PeerAddress[]): void {
    this.#peers = peers.map(({ nodeId }) => nodeId)
    this.#liveness?.setPeers(this.#peers)
    this.#transport?.setPeers(peers)
    this.doubts.peersChanged()
  }

  peerStates(): readonly PeerState[] {
    return this.#transport?.peers() ?? []
  }

  /** Tracks which nodes are up and which groups they lead. Undefined on a standalone node, and before `join`. */
  get liveness(): Liveness | undefined {
    return this.#liveness
  }

  /** Undefined on a standalone node, and before `join`. */
  get rollbacks(): RollbackGuard | undefined {
    return this.#rollbacks
  }

  isUp(node: NodeId): boolean {
    return this.#liveness?.isUp(node) ?? false
  }

  /** See `Liveness.longestSilenceMs`. */
  get longestSilenceMs(): number {
    return this.#liveness?.longestSilenceMs ?? 0
  }

  /** Whether the peer has timed out but still counts as up. A rule that needs a recent response must not count it. */
  isOverdue(node: NodeId): boolean {
    return this.#liveness?.isOverdue(node) ?? false
  }

  /** The monotonic time at which the peer last came up, or undefined if it never did. */
  upSinceMs(peer: NodeId): number | undefined {
    return this.#upSinceMs.get(peer)
  }

  /** The boot id of the peer's process, or undefined while it is not connected. */
  bootIdOf(peer: NodeId): string | undefined {
    return this.#transport?.identityOf(peer)?.bootId
  }

  /** Whether all traffic between the peer and this node is encrypted. Undefined if they are not connected. */
  encryptsWith(peer: NodeId): boolean | undefined {
    const state = this.#transport?.peerState(peer)
    return state?.connected === true ? state.encrypted : undefined
  }

  /** Explains why the peer is unreachable. Undefined if it is reachable or the reason is not known yet. */
  connectionProblemOf(peer: NodeId): string | undefined {
    const trouble = this.#transport?.peerState(peer)?.trouble
    return this.#rollbacks?.refusalOf(peer) ?? trouble ?? this.admission.refusalOf(peer)
  }

  /** True if nothing listens on the peer's port, which shows that its process has ended. */
  refusesConnections(peer: NodeId): boolean {
    return this.#transport?.peerState(peer)?.isRefusing === true
  }

  /** Formats nodes with their connection problems, for example `node 2 (the name n2 is not known), node 3`. */
  describeNodes(nodes: readonly NodeId[]): string {
    const nameOf = (node: NodeId): string => {
      const trouble = this.connectionProblemOf(node)
      return trouble === undefined ? `node ${node}` : `node ${node} (${trouble})`
    }
    return nodes.map(nameOf).join(', ')
  }

  /** The build that the node runs. Undefined if it is down or has not reported its build yet. */
  buildOf(node: NodeId): NodeBuildInfo | undefined {
    return node === this.nodeId ? this.#levels.own : this.#levels.of(node)
  }

  /** Returns false if the frame is refused. A refused control frame is lost, as on a broken connection. */
  send(to: NodeId, lane: Lane, frame: readonly Uint8Array[], notes?: FrameSendOptions): boolean {
    return !this.admission.isWaiting(to) && this.#transport?.send(to, lane, frame, notes) === true
  }

  /** See `Transport.queueTo`. */
  queueTo(to: NodeId, lane: Lane): FrameEntryQueue | undefined {
    return this.admission.isWaiting(to) ? undefined : this.#transport?.queueTo(to, lane)
  }

  /** What the data lane to the peer has sent on its current connection, and what it still holds. */
  dataLaneOf(peer: NodeId): { readonly sentBytes: number; readonly pendingBytes: number } {
    const sentBytes = this.#transport?.sentBytes(peer, 'data') ?? 0
    return { sentBytes, pendingBytes: this.#transport?.pendingBytes(peer, 'data') ?? 0 }
  }

  /** See `Transport.flush`. */
  flush(lane: Lane): void {
    this.#transport?.flush(lane)
  }

  /** Sets the handler for Kafka client connections from other nodes. Until then they are closed at once. */
  setClientHandler(onClient: (from: NodeId, connection: Connection) => void): void {
    this.#onClient = onClient
  }

  /** Connects to a node as a Kafka client. Fails with NetError. */
  connectClient(to: NodeId, timeoutMs: number): Promise<Connection> {
    assert(this.#transport !== undefined, 'a node by itself has no other to connect to')
    return this.#transport.connectClient(to, timeoutMs)
  }

  /** Sets the handler for connections that carry membership requests. Until then they are closed at once. */
  setMemberRequestHandler(handler: (from: NodeIdentity, connection: Connection) => void): void {
    this.#onMemberRequest = handler
  }

  /** A connection for one membership request. Fails with NetError. */
  connectMember(address: NetAddress, timeoutMs: number): Promise<Connection> {
    assert(this.#transport !== undefined, 'a standalone node has no Raft listener')
    return this.#transport.connectMember(address, timeoutMs)
  }

  #hasRoomForCall(to: NodeId): boolean {
    return (this.#transport?.pendingBytes(to, 'control') ?? 0) <= CALL_PENDING_BYTES_MAX
  }

  // ── Leader eligibility ─────────────────────────────────────────────────────────────────────────────────────────────

  /** Whether this node may campaign (law R8). */
  get fit(): boolean {
    return this.#diskHealth?.fit ?? true
  }

  /** The current sync latency of this node's disk. */
  get syncMs(): number {
    return this.#diskHealth?.syncMs ?? 0
  }

  get stalls(): DiskStalls {
    return this.#diskHealth?.stalls ?? { count: 0, currentMs: 0 }
  }

  setHealthPolicy(policy: HealthPolicy): void {
    this.#health = policy
  }

  /** Whether the node is unhealthy, and so should lead only where no other node can. */
  isDemoted(node: NodeId): boolean {
    return this.#health?.isDemoted(node) ?? false
  }

  /** Whether the peer asks the nodes that are not its partners to fetch its health report. */
  hasFindings(peer: NodeId): boolean {
    return this.#diskHealth?.hasFindings(peer) ?? false
  }

  /** How many groups the node leads, by its own account. 0 on a standalone node. */
  leadershipsOf(node: NodeId): number {
    return this.#liveness?.claimCountOf(node) ?? 0
  }

  /** Peers that are up and refuse producers because their disk is full. */
  get fullPeers(): ReadonlySet<NodeId> {
    return this.#diskHealth?.fullPeers ?? NO_PEERS
  }

  /** True if the node can take over a leadership: it is up, and its disk is responsive and not full (law R8). */
  isLeaderEligible(node: NodeId): boolean {
    if (node === this.nodeId) return this.#diskHealth?.mayTakeOver ?? true
    return this.isUp(node) && (this.#diskHealth?.mayPeerTakeOver(node) ?? true)
  }

  /**
   * True if the node is up and is not suspect (law R5). New replicas on a suspect node don't vote, so a group with too
   * many of them never elects a leader.
   */
  takesReplicas(node: NodeId): boolean {
    return node === this.nodeId ? !this.store.suspect : this.#diskHealth?.isPeerTrusted(node) === true
  }

  mayLead(node: NodeId): boolean {
    return this.isLeaderEligible(node) && this.takesReplicas(node)
  }

  get leaves(): boolean {
    return this.#diskHealth?.leaves ?? false
  }

  /** This node is about to stop: from now on it takes no leadership. */
  leave(): void {
    this.stopOrder.leave()
    this.#diskHealth?.leave()
  }

  /** Cancels `leave`, so that this node may lead again. Its peers still count it when they order their stops. */
  stay(): void {
    this.#diskHealth?.stay()
  }

  // ── How the cluster forms ──────────────────────────────────────────────────────────────────────────────────────────

  setFormation(formation: ClusterFormation): void {
    this.#formation = formation
  }

  sendFormation(to: NodeId, body: Uint8Array): boolean {
    return this.#transport?.send(to, 'control', [FORMATION_HEAD, body]) === true
  }

  // ── Frames ─────────────────────────────────────────────────────────────────────────────────────────────────────────

  #onFrame(from: NodeIdentity, lane: Lane, frame: Uint8Array, handlers: ClusterHandlers): void {
    const reader = new Reader(frame)
    const kind = reader.uint8()
    // A node that waits with an empty disk knows of no replacements yet, and any member may ask it to accept a loss.
    const isCallToEmptyNode = kind === FrameKind.CALL && this.#formation?.lacksMajority === true
    if (kind !== FrameKind.FORMATION && !isCallToEmptyNode && !this.isCurrentDirectory(from.directoryId)) return
    if (this.#rollbacks?.admits(from.nodeId) === false && !KINDS_BEFORE_ADMISSION.has(kind)) return
    switch (kind) {
      case FrameKind.PROGRESS:
        return this.#rollbacks?.onProgress(from.nodeId, reader)
      case FrameKind.LIVENESS:
        return this.#liveness?.receive(from, reader.rest())
      case FrameKind.LATE_PARTNER:
        return this.#latePartners.receive(reader)
      case FrameKind.CALL:
      case FrameKind.ANSWER:
        return this.calls.receive(from.nodeId, kind, reader)
      case FrameKind.FORMATION:
        return this.#formation?.receive(from, reader.rest())
      default:
        if (handlers.onFrame(from, kind, reader)) return
        throw new ProtocolError(`a peer sent a frame of the unexpected kind ${kind} on its ${lane} connection`)
    }
  }

  /**
   * Returns false if the peer runs on a data directory that has been replaced, or on a replacement that this node has
   * not accepted yet (law R6).
   */
  isCurrentDirectory(directoryId: string): boolean {
    return this.store.replacedDirectories.current(originalDirectoryId(directoryId)) === directoryId
  }

  /** The member's current data directory. Undefined until the cluster is formed. */
  directoryOf(peer: NodeId): string | undefined {
    const original = this.#formation?.originalDirectoryOf(peer)
    return original && this.store.replacedDirectories.current(original)
  }

  async close(): Promise<void> {
    this.#diskHealth?.close()
    this.#rollbacks?.close()
    this.doubts.close()
    this.#levels.close()
    this.calls.close()
    this.#liveness?.close()
    await this.#transport?.close()
  }
}
