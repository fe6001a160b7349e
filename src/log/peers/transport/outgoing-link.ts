// The lifecycle of one connection that this node dialled. It carries this node's frames for one lane.

import { assert } from '#foundation/base/assert.ts'
import type { Timer } from '#foundation/env/env.ts'
import { NetError, NO_ENCRYPTION, OTHER_KEY, type Connection } from '#foundation/env/network.ts'
import { encryptedConnectionOptions, shouldEncrypt } from './encryption.ts'
import type { FrameSendOptions } from './frames.ts'
import { DiallerHandshake, type DiallerStep, type HandshakeFault } from './handshake.ts'
import { type FrameEntryQueue, SendQueue } from './send-queue.ts'
import { type ConnectFault, connectFaultOf } from './connect-fault.ts'
import type { TransportContext } from './transport-context.ts'
import type { Lane, NodeIdentity, PeerAddress } from './transport.ts'

const TOO_OLD =
  'if its version does not support TLS between nodes, upgrade it, or start ' +
  'this node with chronik.cluster.encryption=preferred until then'
const HINDERED = 'the other node announced support for TLS, so something on the network may be interfering'
const CONNECT_MS_MAX = 1_000
const HANDSHAKE_MS_MAX = 5_000

export const handshakeMsMax = (context: TransportContext): number =>
  HANDSHAKE_MS_MAX + Math.round(2 * (context.patienceMs() ?? 0))

/**
 * The limit on pending bytes per lane. The control lane's limit holds two of the largest frames, so that a large frame
 * never causes an acknowledgement to be refused, which would not be resent on that connection. Senders of large frames
 * must check the pending bytes themselves.
 */
export const LANE_PENDING_BYTES_MAX = { control: 256 << 20, data: 32 << 20 } as const satisfies Record<Lane, number>
/** A small memory budget lowers the data lane's limit, but not below what keeps the socket busy. */
const DATA_PENDING_BYTES_MIN = 2 << 20

/**
 * Why a dial failed: a handshake refusal or a connection error. `unencrypted` is also used when this node closes a
 * plaintext connection to redial with encryption.
 */
export type DialFault = HandshakeFault | ConnectFault | 'unwanted'

export interface OutgoingLinkOwner {
  /** Whether new connections are dialled with encryption. */
  readonly encrypts: boolean
  /** Called when the peer has authenticated. Returns a reason if the connection is not wanted. */
  onVerified(link: OutgoingLink, identity: NodeIdentity): string | undefined
  /** Called when the connection is established and frames may be sent. */
  onStanding(link: OutgoingLink, identity: NodeIdentity): void
  /** Called once when the link ends, unless the owner ended it. */
  onEnded(link: OutgoingLink, fault: DialFault, reason: string): void
  /** Called when the send queue accepts frames again after it has refused one. */
  onRoom(link: OutgoingLink): void
}

export interface OutgoingLinkOptions {
  readonly context: TransportContext
  readonly to: PeerAddress
  readonly lane: Lane
  readonly owner: OutgoingLinkOwner
}

export class OutgoingLink {
  readonly lane: Lane
  readonly isEncrypted: boolean
  readonly #options: OutgoingLinkOptions
  #waitsSinceMs: number
  #connection: Connection | undefined
  #handshake: DiallerHandshake | undefined
  #timeout: Timer | undefined
  #identity: NodeIdentity | undefined
  /** Set once the connection is established. */
  #queue: SendQueue | undefined
  #ended = false

  constructor(options: OutgoingLinkOptions) {
    const { context, to, lane, owner } = options
    const { encrypts } = owner
    this.#options = options
    this.isEncrypted = encrypts
    this.lane = lane
    this.#waitsSinceMs = context.env.clock.monotonicMs()
    const key = encryptedConnectionOptions(context.encryption, encrypts)
    context.env.network.connect(to, { timeoutMs: CONNECT_MS_MAX + (context.patienceMs() ?? 0), ...key }).then(
      (connection) => this.#connected(connection),
      (error: unknown) => {
        if (!(error instanceof NetError)) throw error
        const { code, message } = error
        // Choose the hint for a failed TLS handshake. Unless encryption is required, TLS was only tried because the
        // peer offered it, so the peer's version is not the cause.
        const why = context.encryption?.policy === 'required' ? TOO_OLD : HINDERED
        if (code === OTHER_KEY) this.#end('secret-mismatch', 'the cluster secrets differ')
        else if (code === NO_ENCRYPTION) this.#end('network', `${message}; ${why}`)
        else this.#end(connectFaultOf(code), message)
      },
    )
  }

  /** True once the socket is connected. The handshake may still be in progress. */
  get isConnected(): boolean {
    return this.#connection !== undefined
  }

  /**
   * The monotonic time at which the current wait began: first for the connect, then for the peer's part of the
   * handshake.
   */
  get waitsSinceMs(): number {
    return this.#waitsSinceMs
  }

  get pendingBytes(): number {
    return this.#queue?.pendingBytes ?? 0
  }

  get sentBytes(): number {
    return this.#queue?.sentBytes ?? 0
  }

  get queue(): FrameEntryQueue | undefined {
    return this.#queue
  }

  /** Returns false if the queue is above its high mark. */
  send(frame: readonly Uint8Array[], notes?: FrameSendOptions): boolean {
    assert(this.#queue !== undefined, 'frames follow the handshake')
    return this.#queue.push(frame, notes)
  }

  /** Sends a keepalive if nothing was sent since the last call. */
  keepAlive(): void {
    if (this.#queue?.takeIdle() === true) {
      this.#queue.push([])
      this.#queue.takeIdle()
    }
  }

  /** Closes the connection without notifying the owner, and drops queued frames. */
  destroy(): void {
    this.#ended = true
    this.#timeout?.cancel()
    this.#queue?.end()
    this.#connection?.destroy()
  }

  /**
   * Sends the queued frames, then closes the connection if it is the control lane. The peer closes the data lane after
   * reading the rest of the control lane. Closing the data lane here would end the session early and could lose the
   * last votes.
   */
  finish(): void {
    if (this.#queue === undefined) return this.destroy()
    this.#ended = true
    this.#queue.finish()
    if (this.lane === 'control') this.#connection?.close()
  }

  #connected(connection: Connection): void {
    const { context, to, lane } = this.#options
    if (this.#ended) return connection.destroy()
    this.#connection = connection
    this.#waitsSinceMs = context.env.clock.monotonicMs()
    context.opened(connection)
    connection.start({
      onData: (chunk) => this.#receive(connection, chunk),
      onClose: (error) => {
        context.gone(connection)
        this.#end('network', error?.message ?? 'the other side ended the connection')
      },
      onDrain: () => this.#queue?.drained(),
    })
    const { self, secret } = context
    const nonce = context.nonce()
    this.#handshake = new DiallerHandshake({ self, to: to.nodeId, lane, secret, nonce })
    connection.write([this.#handshake.hello])
    const timeoutMs = handshakeMsMax(context)
    this.#timeout = context.env.timers.after(timeoutMs, () => {
      connection.destroy()
      this.#end('network', `no handshake in ${timeoutMs} ms`)
    })
  }

  #receive(connection: Connection, chunk: Uint8Array): void {
    if (this.#ended) return
    if (this.#handshake === undefined) {
      connection.destroy()
      return this.#end('malformed', 'unexpected frame on an outgoing connection')
    }
    this.#onHandshakeStep(connection, this.#handshake.receive(chunk))
  }

  #onHandshakeStep(connection: Connection, step: DiallerStep): void {
    const { owner } = this.#options
    switch (step.kind) {
      case 'more':
        return
      case 'verified': {
        if (!this.isEncrypted && shouldEncrypt(this.#options.context.encryption, step.encryption)) {
          connection.destroy()
          return this.#end('unencrypted', 'it encrypts')
        }
        const unwanted = owner.onVerified(this, step.peer)
        if (this.#ended) return
        if (unwanted !== undefined) {
          connection.destroy()
          return this.#end('unwanted', unwanted)
        }
        this.#identity = step.peer
        connection.write([step.send])
        return
      }
      case 'accepted':
        return this.#establish(connection)
      case 'failed':
        if (step.send === undefined) connection.destroy()
        else {
          connection.write([step.send])
          connection.close()
        }
        return this.#end(step.fault, step.detail)
    }
  }

  #establish(connection: Connection): void {
    const { context, lane, owner } = this.#options
    assert(this.#identity !== undefined, 'accepted before verified')
    this.#timeout?.cancel()
    this.#handshake = undefined
    const budgetBytes = lane === 'data' ? Math.max(DATA_PENDING_BYTES_MIN, context.dataBytesPerPeer()) : Infinity
    this.#queue = new SendQueue({
      connection,
      timers: context.env.timers,
      highMarkBytes: Math.min(LANE_PENDING_BYTES_MAX[lane], budgetBytes),
      onDrain: () => owner.onRoom(this),
    })
    owner.onStanding(this, this.#identity)
  }

  #end(fault: DialFault, reason: string): void {
    if (this.#ended) return
    this.#ended = true
    this.#timeout?.cancel()
    this.#queue?.end()
    this.#options.owner.onEnded(this, fault, reason)
  }
}
