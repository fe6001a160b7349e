// The connections between the nodes of a cluster, on the Raft port. Each node dials each peer, once per lane, and a
// connection carries the dialler's frames only: catch-up on the data lane never stands before a heartbeat or a vote, and
// a network that fails in one direction shows as that.
//
// What holds for its users: `onPeerUp` and `onPeerDown` alternate for a peer; between them, the frames of one lane arrive
// in order and without gaps, up to where the session ends. What was sent shortly before the end may be lost.

import type { NodeId } from '../../base/brand.ts'
import { assert } from '../../base/assert.ts'
import { hostPort } from '../../base/hosts.ts'
import type { Env, Timer } from '../../env/env.ts'
import { type Connection, type NetAddress, NetError, type NetListener, OTHER_KEY } from '../../env/network.ts'
import { QuietLog } from '../../env/quiet-log.ts'
import type { HandshakeFailure } from './handshake.ts'
import { dialClient, dialMember } from './client-lane.ts'
import { marked } from './cluster-mark.ts'
import { transportEncryption, type Encryption } from './encryption.ts'
import type { FrameNotes } from './frames.ts'
import { NONCE_BYTES } from './handshake-messages.ts'
import { IncomingLink } from './incoming-link.ts'
import { PeerLinks } from './peer.ts'
import type { EntryQueue } from './send-queue.ts'
import { checkConfig } from './transport-config.ts'
import type { TransportContext } from './transport-context.ts'

/** control: heartbeats, votes, acknowledgements, requests; data: log entries, live and catch-up. */
export type Lane = 'control' | 'data'

/** One process of a node. */
export interface NodeIdentity {
  readonly nodeId: NodeId
  /** Random and durable before the first hello (law R6). 1 to 64 bytes, as is `bootId`. */
  readonly directoryId: string
  /** Random for each process start (law R8). */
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
  /** The others, without this node. */
  readonly peers: readonly PeerAddress[]
  /** The cluster secret; required unless every address, the own one included, is a loopback address. */
  readonly secret?: Uint8Array
  /** Without effect where there is no secret; absent: accepted. */
  readonly encryption?: Encryption
  /** That this node belongs to; undefined: none yet. Nodes of other clusters are refused, except for membership requests. */
  readonly clusterId?: () => string | undefined
  /** The largest frame that is sent or accepted. */
  readonly frameBytesMax: number
  readonly handlers: TransportHandlers
}

/** None is called before `open` resolved, nor after `close` was called. */
export interface TransportHandlers {
  /**
   * Called from the event-loop turn in which the bytes arrived, frames of one lane in order, never before the peer is up
   * or after it is down. The bytes are the callee's to keep; a small frame may be a view of a larger buffer.
   */
  onFrame(from: NodeIdentity, lane: Lane, frame: Uint8Array): void
  /** The peer's process is reachable: both directions of the control lane stand, both sides are verified. */
  onPeerUp(peer: NodeIdentity): void
  /**
   * Once per up: a connection with the peer ended, or it was silent for some seconds. `lost: …` is the end of a
   * connection, as of a killed process: suspicion at once.
   */
  onPeerDown(peer: NodeIdentity, reason: string): void
  /** The peer is a Kafka client of this node by this connection. Absent: none is taken. */
  readonly onClient?: (from: NodeIdentity, connection: Connection) => void
  /** A node that has proved the cluster secret, but need not be a peer, sends a membership request. Absent: none is accepted. */
  readonly onMemberRequest?: (from: NodeIdentity, connection: Connection) => void
  /** An incoming connection's handshake has failed. `remote`: the caller's host. */
  readonly onRefused?: (failure: HandshakeFailure, remote: string) => void
  /** Room again after `send` returned false to a peer that is up. */
  onDrain(peer: NodeId, lane: Lane): void
}

/** For status pages. */
export interface PeerState {
  readonly nodeId: NodeId
  readonly address: NetAddress
  /** Up. */
  readonly connected: boolean
  /** Up, and nothing that either side sends is in the clear. */
  readonly encrypted: boolean
  /** While up. */
  readonly identity: NodeIdentity | undefined
  /** Of both lanes. */
  readonly pendingBytes: number
  /** Why it is not connected, or what was last wrong. */
  readonly lastError: string | undefined
  /** Why the last attempt to reach it failed, in words for people; undefined while it is connected, and before. */
  readonly trouble: string | undefined
  /**
   * A node responds at the address, but no session starts. `identity`: it is another node, or does not know this one. `one-way`: it does
   * not dial back.
   */
  readonly mismatch: 'identity' | 'one-way' | undefined
}

/** Since the start. */
export interface TransportCounters {
  /** Frames with a wrong checksum or a forbidden length. */
  readonly badFrames: number
  /** Incoming connections whose handshake was refused or failed. */
  readonly handshakesFailed: number
  /** Incoming connections that there was no room for. */
  readonly connectionsDropped: number
}

const TICK_MS = 1_000
/** How long what is queued may take to leave when the transport closes. */
const FINISH_MS_MAX = 300
/** Of lines about connections that fail or are refused, for each cause. */
const LOG_INTERVAL_MS = 60_000
const LANES = 2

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
    const { env, self, peers, secret, encryption = 'accepted', frameBytesMax, handlers } = options
    this.#context = {
      env,
      self,
      secret,
      encryption: transportEncryption(encryption, secret),
      frameBytesMax,
      handlers,
      nonce: () => marked(env.random.bytes(NONCE_BYTES), options.clusterId?.()),
      quietLog: new QuietLog({ clock: env.clock, log: env.log, intervalMs: LOG_INTERVAL_MS }),
      counters: this.#counters,
      clients: this.#clients,
      opened: (connection) => void this.#connections.add(connection),
      gone: (connection) => this.#gone(connection),
    }
    this.#peers = new Map(peers.map((peer) => [peer.nodeId, new PeerLinks(this.#context, peer)]))
  }

  /** Listening when it resolves. TransportConfigError for settings that can't work, NetError when the port is taken. */
  static async open(options: TransportOptions): Promise<Transport> {
    checkConfig(options)
    const transport = new Transport(options)
    transport.#listener = await transport.#listen(options.listen)
    transport.#watch()
    // In the next turn, so that the caller has the transport before its handlers are called.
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

  /** With the port that was taken. */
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

  /** Dials new peers and those whose address has changed. A peer that is no longer listed goes down, and is refused from then on. */
  setPeers(peers: readonly PeerAddress[]): void {
    if (this.#closed) return
    const wanted = new Map(peers.map((peer) => [peer.nodeId, hostPort(peer)]))
    assert(!wanted.has(this.#context.self.nodeId), 'a node is no peer of itself')
    for (const [nodeId, links] of [...this.#peers]) {
      if (wanted.get(nodeId) === hostPort(links.state.address)) continue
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

  /** Of the peer's process, while it is up. */
  identityOf(peer: NodeId): NodeIdentity | undefined {
    return this.#peers.get(peer)?.identity
  }

  /**
   * Queues one frame (1 to `frameBytesMax` bytes, in any number of chunks, which must not change until `onTaken`); it is
   * written together with the others of this event-loop turn. False: nothing was queued, since the peer is not up or the
   * lane is over its high mark; `onPeerUp` or `onDrain` tells when to try again.
   */
  send(to: NodeId, lane: Lane, frame: readonly Uint8Array[], notes?: FrameNotes): boolean {
    const bytes = frame.reduce((sum, chunk) => sum + chunk.byteLength, 0)
    assert(bytes > 0 && bytes <= this.#context.frameBytesMax, () => `a frame of ${bytes} bytes`)
    return !this.#closed && this.#peers.get(to)?.send(lane, frame, notes) === true
  }

  /** For frames that are built in place; do not keep it. Undefined: the peer is down, or the lane is not connected yet. */
  queueTo(to: NodeId, lane: Lane): EntryQueue | undefined {
    return this.#peers.get(to)?.queueOf(lane)
  }

  /** Writes the lane's queued frames now. For a sender that runs at the end of a turn, whose frames would wait for the next one. */
  flush(lane: Lane): void {
    for (const peer of this.#peers.values()) peer.queueOf(lane)?.flush()
  }

  /** A connection to the peer's Kafka protocol, by which this node is its client. Fails with NetError (see `dialClient`). */
  connectClient(to: NodeId, timeoutMs: number): Promise<Connection> {
    const peer = this.#peers.get(to)
    if (peer === undefined) {
      return Promise.reject(new NetError('EHOSTUNREACH', `node ${to} is not a member of the cluster`))
    }
    const { encrypts } = peer
    return dialClient(this.#context, { nodeId: to, ...peer.state.address }, { timeoutMs, encrypts })
  }

  /** A connection for one membership request. Fails with NetError. */
  connectMember(address: NetAddress, timeoutMs: number): Promise<Connection> {
    return dialMember(this.#context, address, timeoutMs)
  }

  pendingBytes(to: NodeId, lane: Lane): number {
    return this.#peers.get(to)?.pendingBytes(lane) ?? 0
  }

  /** Sends what is queued, for a moment, and ends all connections. */
  async close(): Promise<void> {
    if (this.#closed) return
    this.#closed = true
    this.#tick?.cancel()
    for (const peer of this.#peers.values()) peer.finish()
    for (const link of this.#incoming) if (!link.isStanding) link.destroy()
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

  #watch(): void {
    this.#tick = this.#context.env.timers.after(TICK_MS, () => {
      this.#watch()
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

  /** Those that stand are bounded by the peers' lanes. Of the others the oldest makes room. */
  #hasRoom(): boolean {
    if (this.#incoming.size < this.#peers.size * LANES * 4 + 16) return true
    for (const link of this.#incoming) {
      if (link.isStanding) continue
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
    // Peers that do not require encryption begin every session so. One that can't encrypt shows when this node dials it.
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
