// The lifecycle of one inbound connection to the Raft port. After a successful handshake, it carries a peer's frames
// for one lane.

import type { NodeId } from '#foundation/base/brand.ts'
import { copyOf } from '#foundation/base/copy-bytes.ts'
import type { Timer } from '#foundation/env/env.ts'
import type { Connection } from '#foundation/env/network.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { withEncryptionOffer } from './encryption.ts'
import { FrameReader } from './frames.ts'
import {
  encodeHandshakeAccepted,
  AcceptorHandshake,
  refuseHandshake,
  type AcceptorStep,
  type HandshakeFailure,
} from './handshake.ts'
import type { RefusalCause } from './handshake-messages.ts'
import { handshakeMsMax } from './outgoing-link.ts'
import { PostHandshakeConnection } from './client-lane.ts'
import type { TransportContext } from './transport-context.ts'
import type { Lane, NodeIdentity } from './transport.ts'

/**
 * After its frames have taken this long, a data lane is not read until the next event loop turn, so that heartbeats get
 * through.
 */
const DATA_MS_PER_TURN = 20

export interface IncomingLinkRefusal {
  readonly cause: RefusalCause
  readonly reason: string
}

export interface IncomingLinkOwner {
  /** Returns undefined to accept the connection, or a refusal, which is sent to the dialler. */
  admit(link: IncomingLink, identity: NodeIdentity, lane: Lane): IncomingLinkRefusal | undefined
  /** Called after the acceptance was sent. The connection is not read until `release`. */
  onAdmitted(link: IncomingLink, identity: NodeIdentity, lane: Lane): void
  onFrame(identity: NodeIdentity, lane: Lane, frame: Uint8Array): void
  /** Called when an established connection has ended, unless the owner ended it. */
  onLost(link: IncomingLink, lane: Lane, reason: string): void
}

export interface IncomingLinkOptions {
  readonly context: TransportContext
  readonly connection: Connection
  /** Increases with each accepted connection. */
  readonly sequence: number
  /** Returns the owner of this peer's connections, or undefined for an unknown node. */
  readonly ownerOf: (nodeId: NodeId) => IncomingLinkOwner | undefined
  readonly onFailed: (failure: HandshakeFailure, remote: string) => void
  /** Called when the connection has closed or has been handed to a client or membership handler. */
  readonly onGone: (link: IncomingLink) => void
}

interface EstablishedLink {
  readonly identity: NodeIdentity
  readonly lane: Lane
  readonly owner: IncomingLinkOwner
  readonly frames: FrameReader
}

export class IncomingLink {
  readonly sequence: number
  readonly #options: IncomingLinkOptions
  readonly #handshake: AcceptorHandshake
  readonly #timeout: Timer
  #established: EstablishedLink | undefined
  /** Set for a client or membership connection, whose bytes are forwarded instead of being parsed as frames. */
  #handed: PostHandshakeConnection | undefined
  /** Whether any bytes, keepalives included, have arrived since the last `takeHeard`. */
  #heard = false
  /** The time that data frames have taken since the connection last yielded. */
  #busyMs = 0
  #ended = false

  constructor(options: IncomingLinkOptions) {
    const { context, connection, ownerOf } = options
    const { self, secret, env } = context
    this.#options = options
    this.sequence = options.sequence
    this.#handshake = new AcceptorHandshake({
      self,
      isPeer: (nodeId) => ownerOf(nodeId) !== undefined,
      secret,
      lacksEncryption: context.encryption?.policy === 'required' && !this.isEncrypted,
      nonce: withEncryptionOffer(context.nonce(), context.encryption),
    })
    const timeoutMs = handshakeMsMax(context)
    this.#timeout = env.timers.after(timeoutMs, () => {
      this.#fail(refuseHandshake('malformed', `no handshake in ${timeoutMs} ms`))
    })
    context.opened(connection)
    connection.start({
      // A *borrowed* chunk is valid only during the call. `room` lets the socket read straight into a frame's buffer.
      takesBorrowedChunks: true,
      onData: (chunk, isBorrowed) => this.#receive(chunk, isBorrowed === true),
      room: (bytesMin) => this.#established?.frames.lendRoom(bytesMin),
      onClose: (error) => {
        context.gone(connection)
        options.onGone(this)
        this.#handed?.ended(error)
        this.#lose(error?.message ?? 'the other side ended the connection')
      },
      onDrain: () => this.#handed?.drained(),
    })
  }

  get isEstablished(): boolean {
    return this.#established !== undefined
  }

  get isEncrypted(): boolean {
    return this.#options.connection.hasSharedKey === true
  }

  /** Returns whether any bytes have arrived since the last call. */
  takeHeard(): boolean {
    const heard = this.#heard
    this.#heard = false
    return heard
  }

  /** Starts delivering frames. */
  release(): void {
    if (!this.#ended) this.#options.connection.resume()
  }

  /** Closes the connection without notifying the owner. */
  destroy(): void {
    this.#ended = true
    this.#timeout.cancel()
    this.#options.connection.destroy()
  }

  #receive(chunk: Uint8Array, isBorrowed: boolean): void {
    if (this.#ended) return
    if (this.#established?.lane === 'data') return this.#deliverData(this.#established, chunk, isBorrowed)
    if (this.#established !== undefined) return this.#deliver(this.#established, chunk, isBorrowed)
    const owned = isBorrowed ? copyOf(chunk) : chunk
    if (this.#handed !== undefined) this.#handed.received(owned)
    else this.#onHandshakeStep(this.#handshake.receive(owned))
  }

  #deliverData(link: EstablishedLink, chunk: Uint8Array, isBorrowed: boolean): void {
    const { context, connection } = this.#options
    const { clock, timers } = context.env
    const sinceMs = clock.monotonicMs()
    this.#deliver(link, chunk, isBorrowed)
    this.#busyMs += clock.monotonicMs() - sinceMs
    if (this.#busyMs < DATA_MS_PER_TURN || this.#ended) return
    this.#busyMs = 0
    connection.pause()
    timers.soon(() => this.release())
  }

  #deliver({ identity, lane, owner, frames }: EstablishedLink, chunk: Uint8Array, isBorrowed: boolean): void {
    this.#heard = true
    for (const frame of frames.push(chunk, isBorrowed)) {
      try {
        owner.onFrame(identity, lane, frame)
      } catch (error) {
        // A frame from a newer or faulty build ends the session, not this process.
        if (!(error instanceof ProtocolError)) throw error
        return this.#endAtBadFrame(error.message)
      }
      if (this.#ended) return
    }
    if (frames.fault !== undefined) this.#endAtBadFrame(frames.fault)
  }

  #endAtBadFrame(fault: string): void {
    this.#options.context.counters.badFrames += 1
    this.#options.connection.destroy()
    this.#lose(fault)
  }

  #onHandshakeStep(step: AcceptorStep): void {
    const { context, connection } = this.#options
    switch (step.kind) {
      case 'more':
        return
      case 'send':
        connection.write([step.send])
        return
      case 'verified': {
        const { peer, lane } = step
        // The controller judges a node that wants to join.
        const refusal = lane === 'member' ? undefined : context.handlers.checkPeer?.(peer)
        if (refusal !== undefined) return this.#fail(refuseHandshake('version', refusal, peer.nodeId))
        return lane === 'client' || lane === 'member' ? this.#handOver(peer, lane) : this.#verified(peer, lane)
      }
      case 'failed':
        return this.#fail(step)
    }
  }

  #verified(identity: NodeIdentity, lane: Lane): void {
    const { context, connection, ownerOf } = this.#options
    const owner = ownerOf(identity.nodeId)
    if (owner === undefined) return this.#fail(refuseHandshake('unknown-node', 'no such peer'))
    const refusal = owner.admit(this, identity, lane)
    if (this.#ended) return
    if (refusal !== undefined) {
      return this.#fail(refuseHandshake(refusal.cause, refusal.reason, identity.nodeId))
    }
    this.#timeout.cancel()
    const frames = new FrameReader({ frameBytesMax: context.frameBytesMax })
    this.#established = { identity, lane, owner, frames }
    connection.pause()
    connection.write([encodeHandshakeAccepted()])
    owner.onAdmitted(this, identity, lane)
  }

  #handOver(identity: NodeIdentity, purpose: 'client' | 'member'): void {
    const { context, connection, onGone } = this.#options
    const { clients, handlers } = context
    const take = purpose === 'client' ? handlers.onClient : handlers.onMemberRequest
    if (clients.size >= this.#options.context.clientsMax() || take === undefined) {
      return this.#fail(refuseHandshake('other', 'this node is not accepting clients at the moment', identity.nodeId))
    }
    this.#timeout.cancel()
    clients.add(connection)
    // Stop tracking this link, so that a client or membership connection neither counts towards the limit on incoming
    // links nor is evicted.
    onGone(this)
    this.#handed = new PostHandshakeConnection(connection)
    connection.write([encodeHandshakeAccepted()])
    take(identity, this.#handed)
  }

  #fail(failure: HandshakeFailure): void {
    const { context, connection, onFailed } = this.#options
    if (this.#ended) return
    this.#ended = true
    this.#timeout.cancel()
    context.counters.handshakesFailed += 1
    if (failure.send === undefined) connection.destroy()
    else {
      connection.write([failure.send])
      connection.close()
    }
    onFailed(failure, connection.remote.host)
  }

  #lose(reason: string): void {
    if (this.#ended) return
    this.#ended = true
    this.#timeout.cancel()
    const standing = this.#established
    if (standing !== undefined) standing.owner.onLost(this, standing.lane, reason)
  }
}
