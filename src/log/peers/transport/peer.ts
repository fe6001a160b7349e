// The connections with one peer. All established connections belong to one process of the peer and together form a
// session: each side's control lane, then each side's data lane. If one connection is lost, all are closed and
// redialled. So a lane's frames have no gaps within a session, and both sides agree within one round trip that it has
// ended.
//
// If two processes claim the peer's id, the one that this node's own dial reaches at the configured address wins.

import type { LogFields } from '#foundation/env/env.ts'
import type { Lane, NodeIdentity, PeerAddress, PeerState } from './transport.ts'
import { Dialler } from './dialler.ts'
import type { FrameSendOptions } from './frames.ts'
import type { IncomingLink, IncomingLinkOwner, IncomingLinkRefusal } from './incoming-link.ts'
import type { DialFault, OutgoingLink, OutgoingLinkOwner } from './outgoing-link.ts'
import type { FrameEntryQueue } from './send-queue.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import { describeConnectFault } from './connect-fault.ts'
import type { TransportContext } from './transport-context.ts'

/** A session that lasted this long resets the reconnect backoff. */
const GOOD_SESSION_MS = 1_000
/** Transient faults that are expected while nodes start and stop. */
const RETRIABLE: ReadonlySet<DialFault> = new Set([
  'unknown-name',
  'no-name-server',
  'refused',
  'silent',
  'network',
  'control-first',
  'superseded',
])
const OTHER_IDENTITY: ReadonlySet<DialFault> = new Set(['unknown-node', 'wrong-node'])
/** How long a peer may be unreachable before the reason is logged. */
const UNREACHABLE_WARN_MS = 10_000
/**
 * A session is closed after this many ticks in which the peer sent nothing or was still not connected in both
 * directions.
 */
const QUIET_TICKS_MAX = 4
/**
 * A session is closed after this many ticks of silence on the data lane alone. Higher than `QUIET_TICKS_MAX`, because a
 * congested path may lose several packets in a row.
 */
const QUIET_DATA_TICKS_MAX = 10
/**
 * Between quiet peers (`../partners.ts`), the heartbeats test the control lanes. A data lane that they have opened gets a
 * keepalive only in one of `keepAliveEvery` ticks, and each tick of its silence counts for `weight`.
 */
const QUIET_PEER_TICKS = { keepAliveEvery: 10, weight: 1 / 4 }

interface Session {
  readonly identity: NodeIdentity
  readonly outgoing: Map<Lane, OutgoingLink>
  readonly incoming: Map<Lane, IncomingLink>
  /** The monotonic time at which the peer came up, or undefined if it has not yet. */
  upSinceMs: number | undefined
  quietTicks: number
  /** Consecutive ticks without a byte on the peer's established data lane. */
  quietDataTicks: number
  /** True while the data lane is not dialled, because nothing has needed it. */
  isDataDeferred?: boolean
}

export class PeerLinks implements OutgoingLinkOwner, IncomingLinkOwner {
  readonly #context: TransportContext
  readonly #address: PeerAddress
  readonly #diallers: { readonly [K in Lane]: Dialler }
  #session: Session | undefined
  #lastError: string | undefined
  /** Why the last dial failed. */
  #trouble: { readonly fault: DialFault; readonly text: string } | undefined
  #mismatch: PeerState['mismatch']
  /** Whether the unresolved host name has been logged. Reset when the peer comes up. */
  #loggedUnknownHost = false
  /** The monotonic time since which the peer has been unreachable. Undefined once that has been logged. */
  #unreachableSinceMs: number | undefined
  /** True if a frame was refused because the data lane was not established yet. */
  #wantsData = false
  #ticks = 0
  #closed = false
  #encrypts: boolean

  constructor(context: TransportContext, address: PeerAddress) {
    this.#context = context
    this.#address = address
    this.#encrypts = this.#mustEncrypt
    const dialler = (lane: Lane): Dialler => new Dialler(context, { to: address, lane, owner: this })
    this.#diallers = { control: dialler('control'), data: dialler('data') }
  }

  get address(): PeerAddress {
    return this.#address
  }

  get state(): PeerState {
    const { nodeId, host, port } = this.#address
    return {
      nodeId,
      address: { host, port },
      connected: this.identity !== undefined,
      encrypted: this.identity !== undefined && this.#isEncrypted,
      identity: this.identity,
      pendingBytes: this.pendingBytes('control') + this.pendingBytes('data'),
      lastError: this.#lastError,
      trouble: this.identity === undefined ? this.#trouble?.text : undefined,
      isRefusing: this.identity === undefined && this.#trouble?.fault === 'refused',
      mismatch: this.identity === undefined ? this.#mismatch : undefined,
    }
  }

  /**
   * Whether the next dial is encrypted. Unless encryption is required, each session and each retry starts in plaintext
   * and negotiates again, because the peer may have restarted as another build. If both sides encrypt, nothing else is
   * sent in plaintext.
   */
  get encrypts(): boolean {
    return this.#encrypts
  }

  get #mustEncrypt(): boolean {
    return this.#context.encryption?.policy === 'required'
  }

  get #isEncrypted(): boolean {
    const { outgoing, incoming } = this.#session ?? { outgoing: new Map(), incoming: new Map() }
    return [...outgoing.values(), ...incoming.values()].every((link) => link.isEncrypted)
  }

  /** The identity of the peer's process, or undefined while it is down. */
  get identity(): NodeIdentity | undefined {
    const session = this.#session
    return session?.upSinceMs === undefined ? undefined : session.identity
  }

  start(): void {
    this.#unreachableSinceMs = this.#context.env.clock.monotonicMs()
    this.#diallers.control.now()
  }

  /** Returns false if the peer is down, or the lane is not established yet or is above its high mark. */
  send(lane: Lane, frame: readonly Uint8Array[], notes?: FrameSendOptions): boolean {
    if (this.identity === undefined) return false
    const link = this.#session?.outgoing.get(lane)
    if (link !== undefined) return link.send(frame, notes)
    this.#wantsData = true
    this.#openDataLane()
    return false
  }

  /** Dials the data lane if that was put off, because the peer was no partner. */
  #openDataLane(): void {
    const session = this.#session
    if (session?.isDataDeferred !== true) return
    session.isDataDeferred = false
    this.#diallers.data.now()
  }

  /** Whether a failed dial is repeated only after a longer time. A peer that has dialled this node is waiting for it. */
  get #isLeisurely(): boolean {
    return this.#session === undefined && !this.#context.isPartner(this.#address.nodeId)
  }

  queueOf(lane: Lane): FrameEntryQueue | undefined {
    return this.identity === undefined ? undefined : this.#session?.outgoing.get(lane)?.queue
  }

  pendingBytes(lane: Lane): number {
    return this.#session?.outgoing.get(lane)?.pendingBytes ?? 0
  }

  sentBytes(lane: Lane): number {
    return this.#session?.outgoing.get(lane)?.sentBytes ?? 0
  }

  /**
   * Called once per interval. Silence is counted in ticks, so that a pause of this process is not blamed on the peer.
   */
  tick(): void {
    const session = this.#session
    if (session === undefined) return
    const { nodeId } = this.#address
    const isQuietPeer = this.#context.isQuiet(nodeId)
    if (!isQuietPeer) for (const link of session.outgoing.values()) link.keepAlive()
    else if (++this.#ticks % QUIET_PEER_TICKS.keepAliveEvery === 0) session.outgoing.get('data')?.keepAlive()
    if (!isQuietPeer && this.#context.isPartner(nodeId)) this.#openDataLane()
    const isUp = session.upSinceMs !== undefined
    const isHeard = session.incoming.get('control')?.takeHeard() === true
    session.quietTicks = isUp && (isHeard || isQuietPeer) ? 0 : session.quietTicks + 1
    // Watch the data lane separately, because a network may drop the packets of just one connection, and TCP takes
    // about 15 minutes to give up.
    const isDataQuiet = isUp && session.incoming.get('data')?.takeHeard() === false
    session.quietDataTicks = isDataQuiet ? session.quietDataTicks + (isQuietPeer ? QUIET_PEER_TICKS.weight : 1) : 0
    if (session.quietTicks > QUIET_TICKS_MAX + this.#context.graceTicks()) {
      this.#endSession(session, isUp ? 'silent' : 'connected one way only')
    } else if (session.quietDataTicks > QUIET_DATA_TICKS_MAX) {
      this.#endSession(session, 'its data lane is silent')
    }
  }

  /** Shuts down gracefully: queued frames are still sent, but no more handlers are called. */
  finish(): void {
    this.#closed = true
    for (const dialler of Object.values(this.#diallers)) dialler.stop()
    for (const link of this.#session?.outgoing.values() ?? []) link.finish()
    this.#session = undefined
  }

  /** Ends the session permanently, and notifies the handlers that the peer is down. */
  remove(reason: string): void {
    this.#closed = true
    if (this.#session !== undefined) this.#endSession(this.#session, reason)
    for (const dialler of Object.values(this.#diallers)) dialler.stop()
  }

  reconnect(reason: string): void {
    if (this.#session !== undefined) this.#endSession(this.#session, reason)
  }

  // Outgoing connections.

  onVerified(link: OutgoingLink, identity: NodeIdentity): string | undefined {
    const session = this.#session
    if (session !== undefined && !isSameProcess(session.identity, identity)) {
      this.#endSession(session, 'a different process responds at its address')
    }
    const standing = this.#session?.outgoing
    if (standing?.has(link.lane) === true) return 'this process is already connected'
    if (link.lane === 'data' && standing?.has('control') !== true) return 'its control lane is gone'
    return undefined
  }

  /** Called when a connection that this node dialled has completed its handshake. */
  onStanding(link: OutgoingLink, identity: NodeIdentity): void {
    const { lane } = link
    this.#diallers[lane].settled(link)
    // Check again, because the session may have ended or changed to another process since the link was verified.
    const unwanted = this.onVerified(link, identity)
    if (this.#closed || unwanted !== undefined) return link.destroy()
    this.#session ??= newSession(identity)
    const session = this.#session
    session.outgoing.set(lane, link)
    this.#diallers[lane].stop()
    if (lane === 'control') {
      this.#trouble = undefined
      // The connection counts as one-way until the peer has dialled back.
      this.#mismatch = 'one-way'
      session.isDataDeferred = true
      if (this.#context.isPartner(identity.nodeId)) this.#openDataLane()
      this.#markUpIfReady(session)
    } else if (this.#wantsData) {
      this.#wantsData = false
      this.#context.handlers.onDrain(this.#address.nodeId, lane)
    }
  }

  onEnded(link: OutgoingLink, fault: DialFault, reason: string): void {
    const { lane } = link
    const session = this.#session
    const wasAttempt = this.#diallers[lane].settled(link)
    if (wasAttempt) {
      const shouldEncrypt = fault === 'unencrypted' && !link.isEncrypted
      this.#encrypts = shouldEncrypt || this.#mustEncrypt
      if (fault !== 'unwanted' && !shouldEncrypt) this.#dialFailed(lane, fault, reason)
      const isWanted = lane === 'control' || session?.outgoing.has('control') === true
      if (!isWanted || session?.outgoing.has(lane) === true) return
      if (shouldEncrypt) this.#diallers[lane].now()
      else this.#diallers[lane].later({ isLeisurely: this.#isLeisurely })
    } else if (session?.outgoing.get(lane) === link) {
      this.#endSession(session, `lost: ${reason}`)
    }
  }

  /** Called when the link's send queue accepts frames again after it has refused one. */
  onRoom(link: OutgoingLink): void {
    if (this.#session?.outgoing.get(link.lane) !== link) return
    this.#context.handlers.onDrain(this.#address.nodeId, link.lane)
  }

  // Incoming connections.

  admit(link: IncomingLink, identity: NodeIdentity, lane: Lane): IncomingLinkRefusal | undefined {
    const before = this.#session
    if (before !== undefined && !isSameProcess(before.identity, identity)) {
      if (before.outgoing.has('control')) {
        this.#diallers.control.now()
        const reason = `another process of node ${identity.nodeId} is connected`
        return { cause: 'occupied', reason }
      }
      this.#endSession(before, 'another process took its place')
    }
    const old = this.#session?.incoming.get(lane)
    if (old !== undefined && old.sequence > link.sequence) {
      return { cause: 'superseded', reason: 'superseded by a newer connection' }
    }
    // The peer redials only after ending its session, so the old connection is dead even though its close has not
    // arrived yet.
    if (old !== undefined && this.#session !== undefined) {
      this.#endSession(this.#session, 'lost: replaced by a newer connection')
    }
    if (this.#closed) return { cause: 'other', reason: 'this node is closing' }
    if (lane === 'data' && this.#session?.incoming.has('control') !== true) {
      return { cause: 'control-first', reason: 'a peer must open its control connection before its data connection' }
    }
    return undefined
  }

  onAdmitted(link: IncomingLink, identity: NodeIdentity, lane: Lane): void {
    this.#session ??= newSession(identity)
    const session = this.#session
    session.incoming.set(lane, link)
    // The peer is evidently reachable, so dial back at once.
    if (!session.outgoing.has('control')) this.#diallers.control.now()
    if (session.upSinceMs === undefined) this.#markUpIfReady(session)
    else link.release()
  }

  onFrame(identity: NodeIdentity, lane: Lane, frame: Uint8Array): void {
    if (!this.#closed) this.#context.handlers.onFrame(identity, lane, frame)
  }

  onLost(link: IncomingLink, lane: Lane, reason: string): void {
    const session = this.#session
    if (session?.incoming.get(lane) === link) this.#endSession(session, `lost: ${reason}`)
  }

  /** Marks the peer as up if both control connections are established. */
  #markUpIfReady(session: Session): void {
    if (!session.outgoing.has('control') || !session.incoming.has('control')) return
    const { clock, log } = this.#context.env
    const { identity } = session
    session.upSinceMs = clock.monotonicMs()
    session.quietTicks = 0
    this.#lastError = undefined
    this.#mismatch = undefined
    this.#loggedUnknownHost = false
    const encrypted = this.#isEncrypted
    log.debug('a peer connected', { peer: identity.nodeId, boot: identity.bootId, encrypted })
    this.#context.handlers.onPeerUp(identity)
    for (const link of session.incoming.values()) link.release()
  }

  /**
   * Closes all connections and redials. The caller must recheck its state afterwards, because the handler may have
   * closed everything.
   */
  #endSession(session: Session, reason: string): void {
    const { env, handlers } = this.#context
    const { identity, upSinceMs } = session
    this.#session = undefined
    this.#lastError = reason
    this.#wantsData = false
    this.#encrypts = this.#mustEncrypt
    for (const link of session.outgoing.values()) link.destroy()
    for (const link of session.incoming.values()) link.destroy()
    const { control, data } = this.#diallers
    data.stop()
    if (upSinceMs !== undefined && env.clock.monotonicMs() - upSinceMs >= GOOD_SESSION_MS) {
      control.resetBackoff()
      data.resetBackoff()
    }
    control.later({ isLeisurely: this.#isLeisurely })
    if (upSinceMs === undefined) return
    this.#unreachableSinceMs = env.clock.monotonicMs()
    env.log.debug('a peer disconnected', { peer: identity.nodeId, boot: identity.bootId, reason })
    handlers.onPeerDown(identity, reason)
  }

  #dialFailed(lane: Lane, fault: DialFault, reason: string): void {
    this.#lastError = reason
    this.#trouble = { fault, text: describeConnectFault(fault, this.#address, reason) }
    this.#mismatch = OTHER_IDENTITY.has(fault) ? 'identity' : undefined
    const address = hostPort(this.#address)
    const fields = { event: 'node', node: this.#address.nodeId, address, lane, reason }
    if (!RETRIABLE.has(fault)) {
      const cause = `dial ${this.#address.nodeId} ${fault}`
      this.#context.quietLog.write('warn', cause, 'could not connect to a node', fields)
      return
    }
    if (this.identity !== undefined) return
    if (fault === 'unknown-name' && !this.#loggedUnknownHost) {
      this.#loggedUnknownHost = true
      const what = 'the host name of a node does not resolve yet; retrying'
      this.#context.env.log.info(what, fields)
    }
    this.#warnUnreachable(fields)
  }

  /** Logs that the peer is unreachable, once per outage. */
  #warnUnreachable(fields: LogFields): void {
    const { clock, log } = this.#context.env
    if (this.#unreachableSinceMs === undefined) return
    if (clock.monotonicMs() - this.#unreachableSinceMs < UNREACHABLE_WARN_MS) return
    this.#unreachableSinceMs = undefined
    log.warn('a node has been unreachable for ten seconds', fields)
  }
}

function newSession(identity: NodeIdentity): Session {
  return { identity, outgoing: new Map(), incoming: new Map(), upSinceMs: undefined, quietTicks: 0, quietDataTicks: 0 }
}

function isSameProcess(a: NodeIdentity, b: NodeIdentity): boolean {
  return a.directoryId === b.directoryId && a.bootId === b.bootId
}
