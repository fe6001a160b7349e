// One connection that this node dialled, from the connect to its end: it carries this node's frames of one lane.

import { assert } from '../../base/assert.ts'
import type { Timer } from '../../env/env.ts'
import { NetError, NO_ENCRYPTION, OTHER_KEY, type Connection } from '../../env/network.ts'
import { keyFor, shouldEncrypt } from './encryption.ts'
import type { FrameNotes } from './frames.ts'
import { DiallerHandshake, type DiallerStep, type HandshakeFault } from './handshake.ts'
import { type EntryQueue, SendQueue } from './send-queue.ts'
import { type ReachFault, reachFaultOf } from './unreached.ts'
import type { TransportContext } from './transport-context.ts'
import type { Lane, NodeIdentity, PeerAddress } from './transport.ts'

const TOO_OLD =
  'if its version does not support TLS between nodes, upgrade it, or start ' +
  'this node with chronik.cluster.encryption=preferred until then'
const HINDERED = 'the other node announced support for TLS, so something on the network may be interfering'
const CONNECT_MS_MAX = 1_000
export const HANDSHAKE_MS_MAX = 5_000

/**
 * An acknowledgement that was refused is not said again while the connection stands, so the control lane refuses none because of a
 * large frame before it: there is room for two of the largest. Whoever sends such frames looks at what is pending.
 */
export const HIGH_MARK_BYTES = { control: 256 << 20, data: 32 << 20 } as const satisfies Record<Lane, number>

/**
 * A refusal of the handshake, or what kept the connection from being made. `unencrypted` also where this side gave it up, since it
 * should be encrypted.
 */
export type DialFault = HandshakeFault | ReachFault | 'unwanted'

export interface OutgoingOwner {
  /** Whether a connection is encrypted from its start. */
  readonly encrypts: boolean
  /** The other side proved who it is. A text: why the connection is not wanted. */
  onVerified(link: OutgoingLink, identity: NodeIdentity): string | undefined
  /** Frames may be sent from now on. */
  onStanding(link: OutgoingLink, identity: NodeIdentity): void
  /** Called once, unless the owner ended it. */
  onEnded(link: OutgoingLink, fault: DialFault, reason: string): void
  onRoom(link: OutgoingLink): void
}

export interface OutgoingLinkOptions {
  readonly context: TransportContext
  readonly to: PeerAddress
  readonly lane: Lane
  readonly owner: OutgoingOwner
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
  /** While it stands. */
  #queue: SendQueue | undefined
  #ended = false

  constructor(options: OutgoingLinkOptions) {
    const { context, to, lane, owner } = options
    const { encrypts } = owner
    this.#options = options
    this.isEncrypted = encrypts
    this.lane = lane
    this.#waitsSinceMs = context.env.clock.monotonicMs()
    const key = keyFor(context.encryption, encrypts)
    context.env.network.connect(to, { timeoutMs: CONNECT_MS_MAX, ...key }).then(
      (connection) => this.#connected(connection),
      (error: unknown) => {
        if (!(error instanceof NetError)) throw error
        const { code, message } = error
        // A node that does not insist has heard before that the other side can.
        const why = context.encryption?.policy === 'required' ? TOO_OLD : HINDERED
        if (code === OTHER_KEY) this.#end('secret-mismatch', 'the cluster secrets differ')
        else if (code === NO_ENCRYPTION) this.#end('network', `${message}; ${why}`)
        else this.#end(reachFaultOf(code), message)
      },
    )
  }

  /** Somebody took the connection; the handshake may be under way. */
  get isConnected(): boolean {
    return this.#connection !== undefined
  }

  /** Monotonic: since when the other side has to take the connection, and from then on to do its part of the handshake. */
  get waitsSinceMs(): number {
    return this.#waitsSinceMs
  }

  get pendingBytes(): number {
    return this.#queue?.pendingBytes ?? 0
  }

  get queue(): EntryQueue | undefined {
    return this.#queue
  }

  /** False: over the high mark. */
  send(frame: readonly Uint8Array[], notes?: FrameNotes): boolean {
    assert(this.#queue !== undefined, 'frames follow the handshake')
    return this.#queue.push(frame, notes)
  }

  /** Where nothing was sent since it was last called, sends a sign of life. */
  keepAlive(): void {
    if (this.#queue?.takeIdle() === true) {
      this.#queue.push([])
      this.#queue.takeIdle()
    }
  }

  /** Ends without a word to the owner; what is queued is dropped. */
  destroy(): void {
    this.#ended = true
    this.#timeout?.cancel()
    this.#queue?.end()
    this.#connection?.destroy()
  }

  /**
   * Sends what is queued, and the control lane then ends. The other lane is left to the peer, who ends the session when
   * it has read the control lane to its end; one that ended before could take the last votes with it.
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
    this.#timeout = context.env.timers.after(HANDSHAKE_MS_MAX, () => {
      connection.destroy()
      this.#end('network', `no handshake in ${HANDSHAKE_MS_MAX} ms`)
    })
  }

  #receive(connection: Connection, chunk: Uint8Array): void {
    if (this.#ended) return
    if (this.#handshake === undefined) {
      connection.destroy()
      return this.#end('malformed', 'unexpected frame on an outgoing connection')
    }
    this.#take(connection, this.#handshake.receive(chunk))
  }

  #take(connection: Connection, step: DiallerStep): void {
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
        return this.#stand(connection)
      case 'failed':
        if (step.send === undefined) connection.destroy()
        else {
          connection.write([step.send])
          connection.close()
        }
        return this.#end(step.fault, step.detail)
    }
  }

  #stand(connection: Connection): void {
    const { context, lane, owner } = this.#options
    assert(this.#identity !== undefined, 'accepted before verified')
    this.#timeout?.cancel()
    this.#handshake = undefined
    this.#queue = new SendQueue({
      connection,
      timers: context.env.timers,
      highMarkBytes: HIGH_MARK_BYTES[lane],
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
