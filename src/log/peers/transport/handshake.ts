// The handshake of one connection, as two pure state machines for the dialler and the acceptor: bytes in, next step
// out. Each side proves that it knows the cluster secret with an HMAC-SHA256 over both sides' messages. These contain a
// fresh nonce from each side, so neither a hello nor a proof can be replayed:
//
//   dialler  → hello    identity, addressed node, lane, nonce
//   acceptor → welcome  identity, nonce, proof
//   dialler  → proof    proof
//   acceptor → accepted frames may follow
//
// Either side may instead respond with `refused` and a reason. Without a secret the proofs use an empty key, so they
// authenticate nobody, but a replay still fails. Individual frames are not authenticated; encryption protects against
// tampering on the wire (`encryption.ts`).
//
// The hello's `lane` says what the connection will carry. The `member` lane opens a membership connection.

import { assert } from '#foundation/base/assert.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import { equalMacs, hmacSha256 } from '#foundation/security/crypto/mac.ts'
import { haveDifferentClusterMarks, hasClusterMark, withoutClusterMark } from './cluster-mark.ts'
import { readEncryptionOffer, type EncryptionOffer } from './encryption.ts'
import {
  decodeHandshakeMessage,
  encodeHandshakeMessage,
  MESSAGE_BYTES_MAX,
  NONCE_BYTES,
  type HandshakeMessage,
  type HandshakeHello,
  type ConnectionPurpose,
  type RefusalCause,
  type HandshakeWelcome,
} from './handshake-messages.ts'
import type { NodeIdentity } from './transport.ts'

/** Why a handshake failed: a refusal by either side, or `foreign` for a peer that is not a Chronik node. */
export type HandshakeFault = RefusalCause | 'foreign'

export interface HandshakeFailure {
  readonly kind: 'failed'
  readonly fault: HandshakeFault
  readonly detail: string
  /** The node id that the other side claims, if the handshake got that far. Not verified. */
  readonly claimed: NodeId | undefined
  /** True if the refused hello claims that the caller belongs to a cluster. Not verified. */
  readonly callerHasCluster?: boolean
  /** The refusal to send before closing. Absent if the other side refused, or would not understand it. */
  readonly send?: Uint8Array
}

interface More {
  /** The message is still incomplete. */
  readonly kind: 'more'
}

const MORE: More = { kind: 'more' }

class MessageBuffer {
  #bytes = new Uint8Array(0)

  push(chunk: Uint8Array): HandshakeMessage | HandshakeFailure | More {
    const room = MESSAGE_BYTES_MAX + 1 - this.#bytes.byteLength
    const grown = new Uint8Array(this.#bytes.byteLength + Math.min(room, chunk.byteLength))
    grown.set(this.#bytes)
    grown.set(chunk.subarray(0, room), this.#bytes.byteLength)
    this.#bytes = grown
    const decoded = decodeHandshakeMessage(grown)
    if (decoded.kind === 'incomplete') return MORE
    this.#bytes = new Uint8Array(0)
    if (decoded.kind === 'message') return decoded.message
    const { fault, detail } = decoded
    return fault === 'foreign' ? { kind: 'failed', fault, detail, claimed: undefined } : refuseHandshake(fault, detail)
  }
}

export function refuseHandshake(cause: RefusalCause, reason: string, claimed?: NodeId): HandshakeFailure {
  const send = encodeHandshakeMessage({ kind: 'refused', cause, reason })
  return { kind: 'failed', fault: cause, detail: reason, claimed, send }
}

function refusedByPeer(
  message: { readonly cause: RefusalCause; readonly reason: string },
  claimed?: NodeId,
): HandshakeFailure {
  const detail = `refused by the other side: ${message.reason}`
  return { kind: 'failed', fault: message.cause, detail, claimed }
}

function outOfTurn(message: HandshakeMessage, claimed?: NodeId): HandshakeFailure {
  return refuseHandshake('malformed', `a ${message.kind} out of turn`, claimed)
}

function proofOf(
  side: 'dialler' | 'acceptor',
  secret: Uint8Array | undefined,
  hello: HandshakeHello,
  welcome: Omit<HandshakeWelcome, 'proof'>,
): Uint8Array {
  // Each encoded message contains its own length, so the concatenation is unambiguous.
  return hmacSha256(secret ?? new Uint8Array(0), [
    new TextEncoder().encode(`chronik ${side}\n`),
    encodeHandshakeMessage(hello),
    encodeHandshakeMessage({ ...welcome, proof: new Uint8Array(0) }),
  ])
}

const oneSided = (mine: boolean): string =>
  mine
    ? 'this node has a cluster secret, the other side has none'
    : 'the other side has a cluster secret, this node has none'

export interface DiallerOptions {
  readonly self: NodeIdentity
  readonly to: NodeId
  readonly lane: ConnectionPurpose
  readonly secret: Uint8Array | undefined
  readonly nonce: Uint8Array
}

export type DiallerStep =
  | More
  /** The acceptor is authenticated. `send` is the dialler's proof, to be sent if the connection is still wanted. */
  | {
      readonly kind: 'verified'
      readonly peer: NodeIdentity
      readonly encryption: EncryptionOffer | undefined
      readonly send: Uint8Array
    }
  | { readonly kind: 'accepted' }
  | HandshakeFailure

export class DiallerHandshake {
  readonly hello: Uint8Array
  readonly #options: DiallerOptions
  readonly #hello: HandshakeHello
  readonly #buffer = new MessageBuffer()
  #proved = false

  constructor(options: DiallerOptions) {
    const { self, to, lane, secret, nonce } = options
    assert(nonce.byteLength === NONCE_BYTES, () => `a nonce of ${nonce.byteLength} bytes`)
    this.#options = options
    this.#hello = { kind: 'hello', lane, hasSecret: secret !== undefined, from: self, to, nonce }
    this.hello = encodeHandshakeMessage(this.#hello)
  }

  receive(chunk: Uint8Array): DiallerStep {
    const message = this.#buffer.push(chunk)
    if (message.kind === 'more' || message.kind === 'failed') return message
    if (message.kind === 'refused') return refusedByPeer(message, this.#options.to)
    if (message.kind === 'accepted' && this.#proved) return { kind: 'accepted' }
    if (message.kind === 'welcome' && !this.#proved) return this.#onWelcome(message)
    return outOfTurn(message, this.#options.to)
  }

  #onWelcome(welcome: HandshakeWelcome): DiallerStep {
    const { to, secret } = this.#options
    const { from } = welcome
    if (haveDifferentClusterMarks(this.#hello.nonce, welcome.nonce)) {
      const reason = `the address of node ${to} belongs to node ${from.nodeId} of another cluster`
      return refuseHandshake('other-cluster', reason, to)
    }
    if (from.nodeId !== to && this.#options.lane !== 'member') {
      return refuseHandshake('wrong-node', `the address of node ${to} belongs to node ${from.nodeId}`, to)
    }
    if (welcome.hasSecret !== (secret !== undefined)) {
      return refuseHandshake('secret-one-sided', oneSided(secret !== undefined), to)
    }
    if (!equalMacs(welcome.proof, proofOf('acceptor', secret, this.#hello, welcome))) {
      return refuseHandshake('secret-mismatch', 'the cluster secrets differ', to)
    }
    this.#proved = true
    const proof = proofOf('dialler', secret, this.#hello, welcome)
    const send = encodeHandshakeMessage({ kind: 'proof', proof })
    return { kind: 'verified', peer: from, encryption: readEncryptionOffer(welcome.nonce), send }
  }
}

export interface AcceptorOptions {
  readonly self: NodeIdentity
  readonly isPeer: (nodeId: NodeId) => boolean
  readonly secret: Uint8Array | undefined
  /** True if the connection is plaintext although this node requires encryption. The dialler then gets no proof. */
  readonly lacksEncryption?: boolean
  readonly nonce: Uint8Array
}

export type AcceptorStep =
  | More
  | { readonly kind: 'send'; readonly send: Uint8Array }
  /**
   * The dialler is authenticated. Respond with `encodeHandshakeAccepted()`, or with the result of `refuseHandshake`.
   */
  | { readonly kind: 'verified'; readonly peer: NodeIdentity; readonly lane: ConnectionPurpose }
  | HandshakeFailure

export class AcceptorHandshake {
  readonly #options: AcceptorOptions
  readonly #buffer = new MessageBuffer()
  #asked: { readonly hello: HandshakeHello; readonly welcome: Omit<HandshakeWelcome, 'proof'> } | undefined

  constructor(options: AcceptorOptions) {
    assert(options.nonce.byteLength === NONCE_BYTES, () => `a nonce of ${options.nonce.byteLength} bytes`)
    this.#options = options
  }

  receive(chunk: Uint8Array): AcceptorStep {
    const message = this.#buffer.push(chunk)
    if (message.kind === 'more' || message.kind === 'failed') return message
    const claimed = this.#asked?.hello.from.nodeId
    if (message.kind === 'refused') return refusedByPeer(message, claimed)
    if (message.kind === 'hello' && this.#asked === undefined) {
      const step = this.#onHello(message)
      return step.kind === 'failed' ? { ...step, callerHasCluster: hasClusterMark(message.nonce) } : step
    }
    if (message.kind === 'proof' && this.#asked !== undefined) return this.#onProof(message.proof)
    return outOfTurn(message, claimed)
  }

  #onHello(hello: HandshakeHello): AcceptorStep {
    const { self, secret } = this.#options
    const { nodeId } = hello.from
    // If the caller belongs to another cluster, this node may be an accidental duplicate of one of its members (law
    // R6 in docs/laws.md). Only the caller's member list can show that. To obtain the list, refuse with `wrong-node`,
    // which makes the caller open a membership connection, and remove the cluster mark from the nonce there, so that
    // the caller completes the handshake.
    const isOtherCluster = haveDifferentClusterMarks(this.#options.nonce, hello.nonce)
    if (isOtherCluster && hello.lane !== 'member') {
      return refuseHandshake('wrong-node', `this is node ${self.nodeId} of another cluster`, nodeId)
    }
    const nonce = isOtherCluster ? withoutClusterMark(this.#options.nonce) : this.#options.nonce
    // Skip the node id checks for membership connections, because a joining node knows no ids yet, and a node with a
    // stale member list may have wrong ones.
    const misdirected = hello.lane === 'member' ? undefined : this.#checkIds(hello)
    if (misdirected !== undefined) return misdirected
    const hasSecret = secret !== undefined
    if (hello.hasSecret !== hasSecret) return refuseHandshake('secret-one-sided', oneSided(hasSecret), nodeId)
    if (this.#options.lacksEncryption === true) {
      // Send no proof in plaintext, because any caller could use it to guess the secret offline. A node that supports
      // encryption redials with it.
      const reason =
        `node ${self.nodeId} takes only encrypted connections; if node ${nodeId} can't encrypt, upgrade it, ` +
        `or start node ${self.nodeId} with chronik.cluster.encryption=preferred until then`
      return refuseHandshake('unencrypted', reason, nodeId)
    }
    const welcome = { kind: 'welcome', hasSecret, from: self, nonce } as const
    this.#asked = { hello, welcome }
    const proof = proofOf('acceptor', secret, hello, welcome)
    return { kind: 'send', send: encodeHandshakeMessage({ ...welcome, proof }) }
  }

  #checkIds(hello: HandshakeHello): HandshakeFailure | undefined {
    const { self, isPeer } = this.#options
    const { nodeId } = hello.from
    if (hello.from.bootId === self.bootId) {
      const reason = `node ${nodeId} connected to itself at the address of node ${hello.to}; check the peers list and DNS`
      return refuseHandshake('wrong-node', reason, nodeId)
    }
    if (nodeId === self.nodeId) {
      return refuseHandshake('own-id', `node ${nodeId} is this node: two nodes have one id`, nodeId)
    }
    if (hello.to !== self.nodeId) {
      return refuseHandshake('wrong-node', `this is node ${self.nodeId}, not node ${hello.to}`, nodeId)
    }
    if (!isPeer(nodeId)) {
      const reason = `node ${nodeId} is not in the list of peers of node ${self.nodeId}`
      return refuseHandshake('unknown-node', reason, nodeId)
    }
    return undefined
  }

  #onProof(proof: Uint8Array): AcceptorStep {
    assert(this.#asked !== undefined, 'a proof before the hello')
    const { hello, welcome } = this.#asked
    if (!equalMacs(proof, proofOf('dialler', this.#options.secret, hello, welcome))) {
      return refuseHandshake('secret-mismatch', 'the cluster secrets differ', hello.from.nodeId)
    }
    return { kind: 'verified', peer: hello.from, lane: hello.lane }
  }
}

export function encodeHandshakeAccepted(): Uint8Array {
  return encodeHandshakeMessage({ kind: 'accepted' })
}
