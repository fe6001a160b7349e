// The connections between the nodes of a cluster, on the Raft port. Each node dials each peer once per lane, and a
// connection carries only the dialler's frames. So catch-up traffic on the data lane never delays a heartbeat or a
// vote, and a one-way network failure is visible as such.
//
// Guarantees: `onPeerUp` and `onPeerDown` alternate for each peer. Between them, the frames of one lane arrive in order
// and without gaps. Frames sent shortly before a session ends may be lost.

import type { NodeId } from '#foundation/base/brand.ts'
import { assert } from '#foundation/base/assert.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import type { MemoryBudget } from '#foundation/base/memory-budget.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import { type Connection, type NetAddress, NetError, type NetListener, OTHER_KEY } from '#foundation/env/network.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { type Partners, SMALL_CLUSTER_MEMBERS_MAX } from '../partners.ts'
import type { HandshakeFailure } from './handshake.ts'
import { dialPeerAsKafkaClient, dialMembershipConnection } from './client-lane.ts'
import { withClusterMark } from './cluster-mark.ts'
import { transportEncryption, type PeerEncryptionMode } from './encryption.ts'
import type { FrameSendOptions } from './frames.ts'
import { NONCE_BYTES } from './handshake-messages.ts'
import { IncomingLink } from './incoming-link.ts'
import { PeerLinks } from './peer.ts'
import type { FrameEntryQueue } from './send-queue.ts'
import { checkTransportConfig } from './transport-config.ts'
import type { TransportContext } from './transport-context.ts'

/**
 * The connection that a frame uses. `control`: heartbeats, votes, acknowledgements and RPCs. `data`: log entries, live
 * and catch-up.
 */
export type Lane = 'control' | 'data'

/** One process of a node. */
export interface NodeIdentity {
  readonly nodeId: NodeId
  /**
   * The random id of the data directory, persisted before the first handshake (law R6 in docs/laws.md). 1 to 64 bytes,
   * like `bootId`.
   */
  readonly directoryId: string
  /** Random for each process start (law R8). It also names the build's latest level (`../level-admission.ts`). */
  readonly bootId: string
}

export interface PeerAddress {
  readonly nodeId: NodeId
  readonly host: string
  readonly port: number
}

export interface TransportOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random' | 'network' | 'log'>
  readonly self: NodeIdentity
  readonly listen: NetAddress
  /** The other nodes, excluding this one. */
  readonly peers: readonly PeerAddress[]
  /** The cluster secret. Required unless every address, including this node's, is a loopback address. */
  readonly secret?: Uint8Array
  /**
   * Defaults to `accepted`, which dials in plaintext unless the peer requires encryption. Has no effect without a
   * secret.
   */
  readonly encryption?: PeerEncryptionMode
  /**
   * Returns this node's cluster id, or undefined if it has none yet. Nodes of other clusters may only send membership
   * requests.
   */
  readonly clusterId?: () => string | undefined
  /** The largest frame that is sent or accepted. */
  readonly frameBytesMax: number
  /**
   * The node's memory for replication is divided among the peers' data lanes. If absent, each has its default limit.
   */
  readonly memory?: MemoryBudget | undefined
  /** How much longer than usual a peer may be silent before its session is closed. Default 0. */
  readonly graceMs?: () => number
  /** A peer that is no partner gets its data lane on first use, and is redialled less often. Default: all are partners. */
  readonly partners?: Pick<Partners, 'isLarge' | 'has' | 'count'>
  /** Whether both nodes have agreed to send nothing while they have nothing to say. Default false. */
  readonly isQuiet?: (peer: NodeId) => boolean
  readonly handlers: TransportHandlers
}

/** No handler is called before `open` has resolved, or after `close` was called. */
export interface TransportHandlers {
  /** Returns why an authenticated process may open no lane and no client connection. */
  readonly checkPeer?: (peer: NodeIdentity) => string | undefined
  /**
   * Called in the event loop turn in which the bytes arrived, in order per lane, and only while the peer is up. The
   * handler may keep the bytes, but a small frame may be a view of a larger buffer.
   */
  onFrame(from: NodeIdentity, lane: Lane, frame: Uint8Array): void
  /** Called when the control lane is established in both directions and both sides are authenticated. */
  onPeerUp(peer: NodeIdentity): void
  /**
   * Called once per `onPeerUp`, when a connection with the peer closes or the peer is silent for a few seconds. A
   * reason of `lost: …` means a closed connection, as from a killed process, so the peer can be presumed failed at
   * once.
   */
  onPeerDown(peer: NodeIdentity, reason: string): void
  /** Receives a peer's Kafka client connection. If absent, such connections are refused. */
  readonly onClient?: (from: NodeIdentity, connection: Connection) => void
  /**
   * Receives a membership connection from a node that knows the cluster secret but need not be a peer. If absent, these
   * are refused.
   */
  readonly onMemberRequest?: (from: NodeIdentity, connection: Connection) => void
  /** Called when an incoming handshake has failed. `remote` is the caller's host. */
  readonly onRefused?: (failure: HandshakeFailure, remote: string) => void
  /** Called when a lane accepts frames again, after `send` returned false for a peer that is up. */
  onDrain(peer: NodeId, lane: Lane): void
}

/** The state of the connections with one peer, for status pages. */
export interface PeerState {
  readonly nodeId: NodeId
  readonly address: NetAddress
  /** True while the peer is up. */
  readonly connected: boolean
  /** True if the peer is up and all traffic in both directions is encrypted. */
  readonly encrypted: boolean
  /** The identity of the peer's process, while it is up. */
  readonly identity: NodeIdentity | undefined
  /** The bytes queued on both lanes. */
  readonly pendingBytes: number
  /** Why the peer is not connected, or the most recent error. */
  readonly lastError: string | undefined
  /** A human-readable reason why the last dial failed. Undefined while connected, and before the first failure. */
  readonly trouble: string | undefined
  /** True if the last dial found nothing listening. */
  readonly isRefusing: boolean
  /**
   * Set if a node responds at the address but no session starts. `identity`: it is a different node, or does not know
   * this one. `one-way`: it does not dial back.
   */
  readonly mismatch: 'identity' | 'one-way' | undefined
}

/** Totals since the transport opened. */
export interface TransportCounters {
  /** Frames with a wrong checksum or a forbidden length. */
  readonly badFrames: number
  /** Incoming connections whose handshake was refused or failed. */
  readonly handshakesFailed: number
  /** Incoming connections that were dropped because of the connection limit. */
  readonly connectionsDropped: number
}

const TICK_MS = 1_000
/** How long `close` waits for queued frames to be sent. */
const FINISH_MS_MAX = 300
/** The minimum interval between log lines about failed or refused connections, per cause. */
const LOG_INTERVAL_MS = 60_000
const LANES = 2
/** The limit on the connections for Kafka and membership requests from other nodes. */
const CLIENTS_MAX = { least: 512, perPeer: 8 }

export class Transport {
  readonly #context: TransportContext
  readonly #peers: Map<NodeId, PeerLinks>
  readonly #connections = new Set<Connection>()
  readonly #clients = new Set<Connection>()
  readonly #incoming = new Set<IncomingLink>()
  readonly #counters = { badFrames: 0, handshakesFailed: 0, connectionsDropped: 0 }
  #listener: NetListener | undefined
  #accepted = 0
  #tick: Timer | undefined
  #closed = false
  /** Called when the last connection of a closing transport is gone. */
  #onEmpty: (() => void) | undefined

  private constructor(options: TransportOptions) {
    const { env, self, peers, secret, encryption = 'accepted', frameBytesMax, handlers, partners } = options
    this.#context = {
      env,
      self,
      secret,
      encryption: transportEncryption(encryption, secret),
      frameBytesMax,
      dataBytesPerPeer: () =>
        (options.memory?.bytesOf('replication') ?? Infinity) /
        (partners?.isLarge === true ? Math.max(partners.count, SMALL_CLUSTER_MEMBERS_MAX - 1) : this.#peers.size),
      patienceMs: () => (partners?.isLarge === true ? (options.graceMs?.() ?? 0) : undefined),
      isPartner: (peer) => partners?.has(peer) ?? true,
      isQuiet: options.isQuiet ?? (() => false),
      clientsMax: () => Math.max(CLIENTS_MAX.least, CLIENTS_MAX.perPeer * this.#peers.size),
      graceTicks: () => Math.round((options.graceMs?.() ?? 0) / TICK_MS),
      handlers,
      // The mark lets the handshake recognize a node of another cluster.
      nonce: () => withClusterMark(env.random.bytes(NONCE_BYTES), options.clusterId?.()),
      quietLog: new QuietLog({ clock: env.clock, log: env.log, intervalMs: LOG_INTERVAL_MS }),
      counters: this.#counters,
      clients: this.#clients,
      opened: (connection) => void this.#connections.add(connection),
      gone: (connection) => this.#gone(connection),
    }
    this.#peers = new Map(peers.map((peer) => [peer.nodeId, new PeerLinks(this.#context, peer)]))
    options.memory?.track('replication', () =>
      [...this.#peers.values()].reduce((sum, peer) => sum + peer.pendingBytes('data'), 0),
    )
  }

  /**
   * Resolves once the port is listening. Fails with TransportConfigError for invalid settings, or NetError if the port
   * is in use.
   */
  static async open(options: TransportOptions): Promise<Transport> {
    checkTransportConfig(options)
    const transport = new Transport(options)
    transport.#listener = await transport.#listen(options.listen)
    transport.#scheduleTick()
    // Start dialling in the next event loop turn, so that `open` returns before any handler is called.
    options.env.timers.soon(() => {
      if (transport.#closed) return
      for (const peer of transport.#peers.values()) peer.start()
    })
    return transport
  }

  #listen(address: NetAddress): Promise<NetListener> {
    const { env, encryption } = this.#context
    const accept = (connection: Connection): void => this.#accept(connection)
    if (encryption === undefined) return env.network.listen(address, accept)
    const onRefused = (host: string, { code, message }: NetError): void => {
      this.#counters.handshakesFailed += 1
      const [fault, detail] =
        code === OTHER_KEY
          ? (['secret-mismatch', 'the cluster secrets differ'] as const)
          : (['foreign', `the TLS handshake failed: ${message}`] as const)
      this.#handshakeFailed({ kind: 'failed', fault, detail, claimed: undefined }, host)
    }
    return env.network.listen(address, accept, { sharedKey: { key: encryption.key, onRefused } })
  }

  /** The listening address, with the port that was actually bound. */
  get address(): NetAddress {
    assert(this.#listener !== undefined, 'open has resolved')
    return this.#listener.address
  }

  get counters(): TransportCounters {
    return { ...this.#counters }
  }

  peers(): readonly PeerState[] {
    return [...this.#peers.values()].map((peer) => peer.state)
  }

  peerState(peer: NodeId): PeerState | undefined {
    return this.#peers.get(peer)?.state
  }

  /**
   * Dials new peers and those whose address has changed. A peer that is no longer listed goes down, and is refused from
   * then on.
   */
  setPeers(peers: readonly PeerAddress[]): void {
    if (this.#closed) return
    const wanted = new Map(peers.map((peer) => [peer.nodeId, hostPort(peer)]))
    assert(!wanted.has(this.#context.self.nodeId), 'a node is no peer of itself')
    for (const [nodeId, links] of [...this.#peers]) {
      if (wanted.get(nodeId) === hostPort(links.address)) continue
      this.#peers.delete(nodeId)
      links.remove(wanted.has(nodeId) ? 'its address has changed' : 'it was removed')
    }
    for (const peer of peers) {
      if (this.#peers.has(peer.nodeId)) continue
      const links = new PeerLinks(this.#context, peer)
      this.#peers.set(peer.nodeId, links)
      links.start()
    }
  }

  /** Ends the session with the peer, if there is one. Both nodes then dial again. */
  reconnect(peer: NodeId, reason: string): void {
    this.#peers.get(peer)?.reconnect(reason)
  }

  /** The identity of the peer's process, or undefined while it is down. */
  identityOf(peer: NodeId): NodeIdentity | undefined {
    return this.#peers.get(peer)?.identity
  }

  /**
   * Queues one frame of 1 to `frameBytesMax` bytes, in any number of chunks, which must not change until `onTaken`. It
   * is written together with the other frames of this event loop turn. Returns false if the peer is down or the lane is
   * above its limit of queued bytes; `onPeerUp` or `onDrain` then signals when to retry.
   */
  send(to: NodeId, lane: Lane, frame: readonly Uint8Array[], notes?: FrameSendOptions): boolean {
    const bytes = frame.reduce((sum, chunk) => sum + chunk.byteLength, 0)
    assert(bytes > 0 && bytes <= this.#context.frameBytesMax, () => `a frame of ${bytes} bytes`)
    return !this.#closed && this.#peers.get(to)?.send(lane, frame, notes) === true
  }

  /**
   * Returns the lane's queue for building frames in place; do not cache it. Undefined if the peer is down or the lane
   * is not connected yet.
   */
  queueTo(to: NodeId, lane: Lane): FrameEntryQueue | undefined {
    return this.#peers.get(to)?.queueOf(lane)
  }

  /**
   * Writes the lane's queued frames now. Use this at the end of an event loop turn, where frames would otherwise wait
   * for the next turn.
   */
  flush(lane: Lane): void {
    for (const peer of this.#peers.values()) peer.queueOf(lane)?.flush()
  }

  /** Opens a Kafka client connection to the peer. Fails with NetError (see `dialPeerAsKafkaClient`). */
  connectClient(to: NodeId, timeoutMs: number): Promise<Connection> {
    const peer = this.#peers.get(to)
    if (peer === undefined) {
      return Promise.reject(new NetError('EHOSTUNREACH', `node ${to} is not a member of the cluster`))
    }
    const { encrypts } = peer
    return dialPeerAsKafkaClient(this.#context, { nodeId: to, ...peer.state.address }, { timeoutMs, encrypts })
  }

  /** Opens a connection for one membership request. Fails with NetError. */
  connectMember(address: NetAddress, timeoutMs: number): Promise<Connection> {
    return dialMembershipConnection(this.#context, address, timeoutMs)
  }

  pendingBytes(to: NodeId, lane: Lane): number {
    return this.#peers.get(to)?.pendingBytes(lane) ?? 0
  }

  /** The bytes that the lane's current connection has passed to the OS. */
  sentBytes(to: NodeId, lane: Lane): number {
    return this.#peers.get(to)?.sentBytes(lane) ?? 0
  }

  /** Waits briefly for queued frames to be sent, then closes all connections. */
  async close(): Promise<void> {
    if (this.#closed) return
    this.#closed = true
    this.#tick?.cancel()
    for (const peer of this.#peers.values()) peer.finish()
    for (const link of this.#incoming) if (!link.isEstablished) link.destroy()
    await this.#listener?.close()
    if (this.#connections.size > 0) await this.#emptied()
    for (const link of this.#incoming) link.destroy()
    for (const connection of this.#connections) connection.destroy()
  }

  #emptied(): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#context.env.timers.after(FINISH_MS_MAX, resolve)
      this.#onEmpty = () => {
        timer.cancel()
        resolve()
      }
    })
  }

  #scheduleTick(): void {
    this.#tick = this.#context.env.timers.after(TICK_MS, () => {
      this.#scheduleTick()
      for (const peer of this.#peers.values()) peer.tick()
    })
  }

  #accept(connection: Connection): void {
    if (this.#closed || !this.#hasRoom()) {
      this.#counters.connectionsDropped += 1
      return connection.destroy()
    }
    this.#accepted += 1
    const link = new IncomingLink({
      context: this.#context,
      connection,
      sequence: this.#accepted,
      ownerOf: (nodeId) => this.#peers.get(nodeId),
      onFailed: (failure, remote) => this.#handshakeFailed(failure, remote),
      onGone: (gone) => void this.#incoming.delete(gone),
    })
    this.#incoming.add(link)
  }

  /**
   * Returns whether another connection may be accepted. At the limit, evicts the oldest connection that has not
   * finished its handshake.
   */
  #hasRoom(): boolean {
    if (this.#incoming.size < this.#peers.size * LANES * 4 + 16) return true
    for (const link of this.#incoming) {
      if (link.isEstablished) continue
      this.#counters.connectionsDropped += 1
      link.destroy()
      this.#incoming.delete(link)
      return true
    }
    return false
  }

  #handshakeFailed(failure: HandshakeFailure, remote: string): void {
    const { fault, detail, claimed } = failure
    if (!this.#closed) this.#context.handlers.onRefused?.(failure, remote)
    const known = claimed !== undefined && this.#peers.has(claimed)
    // Do not log this refusal, because a peer that does not require encryption always tries plaintext first. A peer
    // that cannot encrypt at all is logged when this node dials it.
    if (known && fault === 'unencrypted') return
    const cause = `accept ${known ? claimed : 'stranger'} ${fault}`
    const fields = { remote, peer: claimed, reason: detail }
    this.#context.quietLog.write('warn', cause, 'a connection to the Raft port was refused', fields)
  }

  #gone(connection: Connection): void {
    this.#connections.delete(connection)
    this.#clients.delete(connection)
    if (this.#connections.size === 0) this.#onEmpty?.()
  }
}
