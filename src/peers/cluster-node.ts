// This node among the others: its connections with them, who of them lives and is fit, which builds they are, what they may ask of each
// other, and how their cluster forms. It knows nodes, no groups: whoever replicates above it is told what concerns groups, and gets the
// frames that are theirs.

import { assert } from '../base/assert.ts'
import type { NodeId } from '../base/brand.ts'
import { voterOf } from '../base/directory-id.ts'
import type { LevelRange } from '../base/format-level.ts'
import { VERSION } from '../base/version.ts'
import type { Env } from '../env/env.ts'
import type { Connection, NetAddress } from '../env/network.ts'
import { ProtocolError } from '../protocol/errors.ts'
import { Reader } from '../protocol/reader.ts'
import type { Store } from '../storage/store.ts'
import { Rpc } from './rpc.ts'
import { DiskHealth } from './disk-health.ts'
import type { Formation } from './formation.ts'
import { FrameKind } from './frame-kinds.ts'
import { Liveness } from './liveness/liveness.ts'
import type { LivenessHandlers } from './liveness/liveness-options.ts'
import { type BuildFacts, PeerLevels } from './peer-levels.ts'
import type { Encryption } from './transport/encryption.ts'
import { StopOrder } from './stop-order.ts'
import type { FrameNotes } from './transport/frames.ts'
import type { EntryQueue } from './transport/send-queue.ts'
import { type Lane, type NodeIdentity, type PeerAddress, type PeerState, Transport } from './transport/transport.ts'

export interface ClusterTiming {
  readonly heartbeatMs: number
  /** Silence after which a node counts as gone. */
  readonly electionTimeoutMs: number
}

export interface ClusterNodeOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random'> & Partial<Pick<Env, 'log'>>
  readonly nodeId: NodeId
  readonly store: Pick<
    Store,
    'directoryId' | 'presentId' | 'replacedDirectories' | 'levelAge' | 'suspect' | 'full' | 'flush'
  >
  /** The others; empty on a node by itself, where nothing listens. */
  readonly peers: readonly NodeId[]
  /** That this node knows. */
  readonly levels: LevelRange
}

export interface JoinOptions {
  readonly env: Env
  readonly timing: ClusterTiming
  readonly listen: { readonly host: string; readonly port: number }
  /** The others. */
  readonly peers: readonly PeerAddress[]
  readonly secret?: Uint8Array
  /** See TransportOptions. */
  readonly encryption?: Encryption
  readonly frameBytesMax: number
  readonly handlers: ClusterHandlers
}

/** What concerns groups. Called synchronously, in the order of what happened. */
export interface ClusterHandlers extends Pick<
  LivenessHandlers,
  'onClaim' | 'onClaimGone' | 'onHigherEpoch' | 'epochOf'
> {
  onPeerUp(peer: NodeId): void
  onPeerDown(peer: NodeId): void
  /** What waited to be sent to the peer has gone. */
  onDrain(peer: NodeId): void
  /** A frame of a kind that is not the cluster's; `reader` is past the kind. False: nobody knows that kind. */
  onFrame(from: NodeIdentity, kind: number, reader: Reader): boolean
  /** Law R8: whether this node may campaign. */
  onFit(fit: boolean): void
  /** Law R8: others should lead in this node's place. Called again and again while they should. */
  onHandOver(): void
}

/** Past so many bytes on the control lane calls and answers are refused; what the groups say is not. */
const CALL_PENDING_BYTES_MAX = 4 << 20

const NO_PEERS: ReadonlySet<NodeId> = new Set()

export class ClusterNode {
  readonly nodeId: NodeId
  readonly bootId: string
  readonly store: ClusterNodeOptions['store']
  readonly calls: Rpc
  readonly stopOrder: StopOrder
  readonly #levels: PeerLevels
  readonly #upSinceMs = new Map<NodeId, number>()
  #peers: readonly NodeId[]
  #diskHealth: DiskHealth | undefined
  #transport: Transport | undefined
  #liveness: Liveness | undefined
  #formation: Formation | undefined
  #onClient: ((from: NodeId, connection: Connection) => void) | undefined
  #onMemberRequest: ((from: NodeIdentity, connection: Connection) => void) | undefined

  /** A node by itself is complete with this; one of several then joins the others. */
  constructor({ env, nodeId, store, peers, levels }: ClusterNodeOptions) {
    this.nodeId = nodeId
    this.store = store
    this.#peers = peers
    this.bootId = Buffer.from(env.random.bytes(16)).toString('base64url')
    this.calls = new Rpc({
      timers: env.timers,
      log: env.log,
      send: (to, frame) => this.#hasRoomForCall(to) && this.send(to, 'control', frame),
    })
    const own = { levels, version: VERSION, knownForMs: () => store.levelAge.ms }
    this.#levels = new PeerLevels({ ...env, calls: this.calls, own })
    this.stopOrder = new StopOrder({
      nodeId,
      peers: () => this.#peers,
      calls: this.calls,
      isUp: (peer) => this.isUp(peer),
      bootIdOf: (peer) => this.bootIdOf(peer),
      buildOf: (peer) => this.#levels.of(peer),
    })
  }

  /** Listens for the other nodes when it resolves. Fails with NetError or TransportConfigError. */
  async join(options: JoinOptions): Promise<void> {
    const { env, timing, handlers, frameBytesMax, listen, peers, secret, encryption } = options
    const liveness = this.#watchPeers(env, timing, handlers)
    this.#liveness = liveness
    this.#transport = await Transport.open({
      env,
      self: { nodeId: this.nodeId, directoryId: this.store.presentId, bootId: this.bootId },
      listen,
      peers,
      ...(secret === undefined ? {} : { secret }),
      ...(encryption === undefined ? {} : { encryption }),
      frameBytesMax,
      clusterId: () => this.#formation?.clusterId,
      handlers: {
        onFrame: (from, lane, frame) => this.#onFrame(from, lane, frame, handlers),
        onPeerUp: (peer) => {
          if (!this.#counts(peer)) return this.#formation?.turnAway(peer.nodeId)
          this.#levels.peerUp(peer.nodeId)
          this.stopOrder.peerUp(peer.nodeId)
          liveness.transportUp(peer)
          this.#formation?.announceMembers([peer.nodeId])
        },
        onPeerDown: (peer) => {
          this.#formation?.peerDown(peer.nodeId)
          this.#levels.peerDown(peer.nodeId)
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
          if (this.#onClient === undefined || !this.#counts(from)) return connection.destroy()
          this.#onClient(from.nodeId, connection)
        },
      },
    })
    this.#diskHealth = this.#watchDisk(env, handlers)
    liveness.start()
  }

  #watchPeers(env: Env, timing: ClusterTiming, handlers: ClusterHandlers): Liveness {
    return new Liveness({
      env,
      self: { nodeId: this.nodeId, bootId: this.bootId },
      peers: this.peers,
      intervalMs: timing.heartbeatMs,
      electionTimeoutMs: timing.electionTimeoutMs,
      send: (to, frame) => this.send(to, 'control', [LIVENESS_HEAD, ...frame]),
      handlers: {
        onPeerUp: (peer) => {
          this.#upSinceMs.set(peer, env.clock.monotonicMs())
          handlers.onPeerUp(peer)
        },
        onPeerDown: (peer) => {
          this.calls.peerDown(peer)
          this.#diskHealth?.peerDown(peer)
          handlers.onPeerDown(peer)
        },
        onClaim: (group, leader, epoch) => handlers.onClaim(group, leader, epoch),
        onClaimGone: (group, leader) => handlers.onClaimGone(group, leader),
        onHigherEpoch: (group, epoch, from) => handlers.onHigherEpoch(group, epoch, from),
        epochOf: (group) => handlers.epochOf(group),
        onStatus: (peer, status) => this.#diskHealth?.onStatus(peer, status),
      },
    })
  }

  /** Law R8: unfit, it does not campaign; unfit or full, it hands over as long as it leads anything. */
  #watchDisk({ clock, timers }: Env, handlers: ClusterHandlers): DiskHealth {
    const diskHealth = new DiskHealth({
      clock,
      timers,
      flush: () => this.store.flush(),
      isFull: () => this.store.full,
      isSuspect: () => this.store.suspect,
      onChanged: (fit) => handlers.onFit(fit),
      onHandOver: () => handlers.onHandOver(),
      say: (status) => this.#liveness?.setStatus(status),
    })
    diskHealth.start()
    return diskHealth
  }

  // ── The other nodes ─────────────────────────────────────────────────────────────────────────────────────────────────

  /** The other nodes. The list is replaced when a node joins or is removed, so do not keep it. */
  get peers(): readonly NodeId[] {
    return this.#peers
  }

  /** A node that is no longer listed goes down, and frames to it are refused from then on. */
  setPeers(peers: readonly PeerAddress[]): void {
    this.#peers = peers.map(({ nodeId }) => nodeId)
    this.#liveness?.setPeers(this.#peers)
    this.#transport?.setPeers(peers)
  }

  peerStates(): readonly PeerState[] {
    return this.#transport?.peers() ?? []
  }

  /** Who lives, and what the nodes claim to lead; undefined on a node by itself, and before it has joined the others. */
  get liveness(): Liveness | undefined {
    return this.#liveness
  }

  isUp(node: NodeId): boolean {
    return this.#liveness?.isUp(node) ?? false
  }

  /** By the monotonic clock, when the peer was last found to be up; undefined: never. */
  upSinceMs(peer: NodeId): number | undefined {
    return this.#upSinceMs.get(peer)
  }

  /** Of the peer's process, while its connections stand. */
  bootIdOf(peer: NodeId): string | undefined {
    return this.#transport?.identityOf(peer)?.bootId
  }

  /** Whether everything is encrypted that the peer and this node send each other; undefined: they are not connected. */
  encryptsWith(peer: NodeId): boolean | undefined {
    const state = this.#transport?.peerState(peer)
    return state?.connected === true ? state.encrypted : undefined
  }

  /** Why it is not reached, in words for people; undefined: it is, or nobody knows yet. */
  troubleWith(peer: NodeId): string | undefined {
    return this.#transport?.peerState(peer)?.trouble
  }

  /** These nodes, as in `node 2 (the name n2 is not known), node 3`. */
  named(nodes: readonly NodeId[]): string {
    const nameOf = (node: NodeId): string => {
      const trouble = this.troubleWith(node)
      return trouble === undefined ? `node ${node}` : `node ${node} (${trouble})`
    }
    return nodes.map(nameOf).join(', ')
  }

  /** Which build runs there; undefined: it is not up, or has not said so yet. */
  buildOf(node: NodeId): BuildFacts | undefined {
    return node === this.nodeId ? this.#levels.own : this.#levels.of(node)
  }

  /** False: not taken. Control frames that are not taken are lost, as on a broken connection. */
  send(to: NodeId, lane: Lane, frame: readonly Uint8Array[], notes?: FrameNotes): boolean {
    return this.#transport?.send(to, lane, frame, notes) ?? false
  }

  /** See `Transport.queueTo`. */
  queueTo(to: NodeId, lane: Lane): EntryQueue | undefined {
    return this.#transport?.queueTo(to, lane)
  }

  /** See `Transport.flush`. */
  flush(lane: Lane): void {
    this.#transport?.flush(lane)
  }

  /** Who takes the connections by which other nodes are Kafka clients of this one; before that they end at once. */
  takeClients(onClient: (from: NodeId, connection: Connection) => void): void {
    this.#onClient = onClient
  }

  /** As such a client of another node. Fails with NetError, with the code NOT_TAKEN where its build knows of none. */
  connectClient(to: NodeId, timeoutMs: number): Promise<Connection> {
    assert(this.#transport !== undefined, 'a node by itself has no other to connect to')
    return this.#transport.connectClient(to, timeoutMs)
  }

  /** Sets the handler of membership connections; until then they are closed at once. */
  takeMemberRequests(handler: (from: NodeIdentity, connection: Connection) => void): void {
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

  // ── Who may lead ────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Whether this node may campaign (law R8). */
  get fit(): boolean {
    return this.#diskHealth?.fit ?? true
  }

  /** How long a sync of this node's disk takes at present. */
  get syncMs(): number {
    return this.#diskHealth?.syncMs ?? 0
  }

  /** Peers that are up and refuse producers because their disk is full. */
  get fullPeers(): ReadonlySet<NodeId> {
    return this.#diskHealth?.fullPeers ?? NO_PEERS
  }

  /** Fit to take a leadership: up, its disk answers and has room (law R8). */
  isLeaderEligible(node: NodeId): boolean {
    if (node === this.nodeId) return this.#diskHealth?.mayTakeOver ?? true
    return this.isUp(node) && (this.#diskHealth?.mayPeerTakeOver(node) ?? true)
  }

  /**
   * Up, and what it creates is no suspect, as it has said itself (law R5): a group of which too many voters begin as suspects is never
   * led.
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

  /** It is needed after all, so it may lead again; others still do without it. */
  stay(): void {
    this.#diskHealth?.stay()
  }

  // ── How the cluster forms ───────────────────────────────────────────────────────────────────────────────────────────

  setFormation(formation: Formation): void {
    this.#formation = formation
  }

  sendFormation(to: NodeId, body: Uint8Array): boolean {
    return this.send(to, 'control', [FORMATION_HEAD, body])
  }

  // ── Frames ──────────────────────────────────────────────────────────────────────────────────────────────────────────

  #onFrame(from: NodeIdentity, lane: Lane, frame: Uint8Array, handlers: ClusterHandlers): void {
    const reader = new Reader(frame)
    const kind = reader.uint8()
    if (kind !== FrameKind.FORMATION && !this.#counts(from)) return
    switch (kind) {
      case FrameKind.LIVENESS:
        return this.#liveness?.receive(from, reader.rest())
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

  /** Law R6: not so a directory whose place another one has taken, nor one that this node has not accepted. */
  #counts({ directoryId }: NodeIdentity): boolean {
    return this.store.replacedDirectories.current(voterOf(directoryId)) === directoryId
  }

  async close(): Promise<void> {
    this.#diskHealth?.close()
    this.#levels.close()
    this.calls.close()
    this.#liveness?.close()
    await this.#transport?.close()
  }
}

const LIVENESS_HEAD = Uint8Array.of(FrameKind.LIVENESS)
const FORMATION_HEAD = Uint8Array.of(FrameKind.FORMATION)
