// The handshake messages of the Raft port and their encoding. All protocol versions, including future ones, share one
// envelope, so that a node can name a version that it refuses and can read a refusal from a newer node:
//
//   magic u32 | version u16 | kind u8 | 0 u8 | body length u16 | body | CRC-32C u32 of the preceding bytes
//
// Numbers are big-endian, and a string is a u8 length followed by UTF-8. Each message has exactly one encoding. A
// node's identity has the id of its data directory and its boot id.

import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import type { Lane, NodeIdentity } from './transport.ts'

/**
 * What a connection carries: one of the two lanes to a peer, a Kafka client's bytes, or a membership request
 * (`client-lane.ts`). A build rejects an unknown purpose as malformed.
 */
export type ConnectionPurpose = Lane | 'client' | 'member'

const MAGIC_BYTES = [...'CHRN'].map((letter) => letter.charCodeAt(0))
/**
 * The version of the handshake and of all frames after it. Nodes that would misread each other's frames refuse to
 * connect.
 */
export const PROTOCOL_VERSION = 2
export const NONCE_BYTES = 32
/** The maximum UTF-8 length of `directoryId` and `bootId`. */
export const HANDSHAKE_ID_BYTES_MAX = 64

const HEADER_BYTES = 10
const CRC_BYTES = 4
const BODY_BYTES_MAX = 512
const PROOF_BYTES = 32
const REASON_BYTES_MAX = 255
export const MESSAGE_BYTES_MAX = HEADER_BYTES + BODY_BYTES_MAX + CRC_BYTES

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
/** A scratch buffer shared by all message bodies. Each body is copied out before the next is written. */
const bodyScratch = new Uint8Array(BODY_BYTES_MAX)
const bodyView = new DataView(bodyScratch.buffer)

/** The dialler's first message. */
export interface HandshakeHello {
  readonly kind: 'hello'
  readonly lane: ConnectionPurpose
  readonly hasSecret: boolean
  readonly from: NodeIdentity
  /** The node that the dialler wants to reach. */
  readonly to: NodeId
  readonly nonce: Uint8Array
}

/** The acceptor's response to a hello. `proof` covers the hello and this message. */
export interface HandshakeWelcome {
  readonly kind: 'welcome'
  readonly hasSecret: boolean
  readonly from: NodeIdentity
  readonly nonce: Uint8Array
  readonly proof: Uint8Array
}

/** The dialler's proof over hello and welcome. */
export interface HandshakeProof {
  readonly kind: 'proof'
  readonly proof: Uint8Array
}

/** The acceptor's final message, after which the dialler may send frames. */
export interface HandshakeAccepted {
  readonly kind: 'accepted'
}

/** Ends the handshake. Either side may send it. */
export interface HandshakeRefusal {
  readonly kind: 'refused'
  readonly cause: RefusalCause
  /** For the other side's log. */
  readonly reason: string
}

export type HandshakeMessage = HandshakeHello | HandshakeWelcome | HandshakeProof | HandshakeAccepted | HandshakeRefusal

const KINDS = { hello: 1, welcome: 2, proof: 3, accepted: 4, refused: 5 } as const
const LANES = { control: 0, data: 1, client: 2, member: 3 } as const satisfies Record<ConnectionPurpose, number>
const PURPOSES = ['control', 'data', 'client', 'member'] as const

/** A cause's wire number is its index here, so never reorder the list. An unknown number decodes as `other`. */
const REFUSAL_CAUSES = [
  'other',
  /** A protocol version that this node does not speak, or a build that is too old. */
  'version',
  /** The hello is addressed to a different node. */
  'wrong-node',
  /** The dialler is not in this node's list of peers. */
  'unknown-node',
  /** The dialler has this node's own id. */
  'own-id',
  /** One side has a cluster secret, the other has none. */
  'secret-one-sided',
  /** Both sides have a cluster secret, but the secrets differ. */
  'secret-mismatch',
  /** Another process with the dialler's node id is connected. */
  'occupied',
  /** The dialler opened its data connection before its control connection. */
  'control-first',
  /** A newer connection from the same node exists for this lane. */
  'superseded',
  'malformed',
  /** The connection is plaintext, and this node requires encryption. */
  'unencrypted',
  /** The two nodes belong to different clusters. */
  'other-cluster',
] as const

export type RefusalCause = (typeof REFUSAL_CAUSES)[number]

export function encodeHandshakeMessage(message: HandshakeMessage): Uint8Array {
  const body = new BodyWriter()
  writeBody(body, message)
  const content = body.bytes()
  const bytes = new Uint8Array(HEADER_BYTES + content.byteLength + CRC_BYTES)
  const view = new DataView(bytes.buffer)
  bytes.set(MAGIC_BYTES)
  view.setUint16(4, PROTOCOL_VERSION)
  view.setUint8(6, KINDS[message.kind])
  view.setUint16(8, content.byteLength)
  bytes.set(content, HEADER_BYTES)
  const crcAt = bytes.byteLength - CRC_BYTES
  view.setUint32(crcAt, crc32c(bytes.subarray(0, crcAt)))
  return bytes
}

function writeBody(body: BodyWriter, message: HandshakeMessage): void {
  switch (message.kind) {
    case 'hello':
      body.u8(LANES[message.lane])
      body.u8(message.hasSecret ? 1 : 0)
      body.u32(message.to)
      body.identity(message.from)
      body.raw(message.nonce)
      return
    case 'welcome':
      body.u8(message.hasSecret ? 1 : 0)
      body.identity(message.from)
      body.raw(message.nonce)
      body.raw(message.proof)
      return
    case 'proof':
      body.raw(message.proof)
      return
    case 'accepted':
      return
    case 'refused':
      body.u8(REFUSAL_CAUSES.indexOf(message.cause))
      body.text(message.reason.slice(0, REASON_BYTES_MAX).replace(/[^\x20-\x7e]/g, '?'))
      return
  }
}

export type HandshakeDecodeResult =
  | { readonly kind: 'incomplete' }
  | { readonly kind: 'message'; readonly message: HandshakeMessage }
  /** `foreign` means that the bytes are not Chronik's protocol. */
  | { readonly kind: 'fault'; readonly fault: 'foreign' | 'version' | 'malformed'; readonly detail: string }

/**
 * Decodes exactly one message of at most `MESSAGE_BYTES_MAX`. Trailing bytes are a fault, because each side must wait
 * for a reply before sending again.
 */
export function decodeHandshakeMessage(bytes: Uint8Array): HandshakeDecodeResult {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  if (MAGIC_BYTES.some((byte, i) => i < bytes.byteLength && bytes[i] !== byte)) {
    return { kind: 'fault', fault: 'foreign', detail: 'the other side is not a Chronik node' }
  }
  if (bytes.byteLength < HEADER_BYTES) return { kind: 'incomplete' }
  const version = view.getUint16(4)
  const kind = view.getUint8(6)
  // A refusal has the same layout in every version, so that a newer node can tell us that it is incompatible.
  if (version !== PROTOCOL_VERSION && kind !== KINDS.refused) {
    const age = version > PROTOCOL_VERSION ? 'newer' : 'older'
    const detail = `protocol version ${version} is ${age} than ${PROTOCOL_VERSION}, the version of this node`
    return { kind: 'fault', fault: 'version', detail }
  }
  const bodyBytes = view.getUint16(8)
  if (bodyBytes > BODY_BYTES_MAX) return malformed(`a body of ${bodyBytes} bytes`)
  const total = HEADER_BYTES + bodyBytes + CRC_BYTES
  if (bytes.byteLength < total) return { kind: 'incomplete' }
  if (bytes.byteLength > total) return malformed('bytes after the message')
  const crcAt = total - CRC_BYTES
  if (view.getUint32(crcAt) !== crc32c(bytes.subarray(0, crcAt))) {
    return malformed('the checksum does not match')
  }
  if (view.getUint8(7) !== 0) return malformed('the reserved byte is set')
  const body = new BodyReader(bytes.subarray(HEADER_BYTES, crcAt))
  const message = readBody(body, kind)
  if (message === undefined || !body.atEnd) return malformed(`kind ${kind} does not read`)
  return { kind: 'message', message }
}

function malformed(detail: string): HandshakeDecodeResult {
  return { kind: 'fault', fault: 'malformed', detail }
}

function readBody(body: BodyReader, kind: number): HandshakeMessage | undefined {
  switch (kind) {
    case KINDS.hello: {
      const lane = PURPOSES[body.u8()]
      const hasSecret = body.u8()
      const to = asNodeId(body.u32())
      const from = body.identity()
      const nonce = body.raw(NONCE_BYTES)
      if (lane === undefined || hasSecret > 1 || from === undefined) return undefined
      return { kind: 'hello', lane, hasSecret: hasSecret === 1, from, to, nonce }
    }
    case KINDS.welcome: {
      const hasSecret = body.u8()
      const from = body.identity()
      const nonce = body.raw(NONCE_BYTES)
      const proof = body.raw(PROOF_BYTES)
      if (hasSecret > 1 || from === undefined) return undefined
      return { kind: 'welcome', hasSecret: hasSecret === 1, from, nonce, proof }
    }
    case KINDS.proof:
      return { kind: 'proof', proof: body.raw(PROOF_BYTES) }
    case KINDS.accepted:
      return { kind: 'accepted' }
    case KINDS.refused: {
      const cause = REFUSAL_CAUSES[body.u8()] ?? 'other'
      const reason = body.text()
      if (reason === undefined) return undefined
      return { kind: 'refused', cause, reason: reason.replace(/[^\x20-\x7e]/g, '?') }
    }
    default:
      return undefined
  }
}

class BodyWriter {
  #at = 0

  u8(value: number): void {
    bodyView.setUint8(this.#at, value)
    this.#at += 1
  }

  u32(value: number): void {
    bodyView.setUint32(this.#at, value)
    this.#at += 4
  }

  raw(bytes: Uint8Array): void {
    bodyScratch.set(bytes, this.#at)
    this.#at += bytes.byteLength
  }

  text(text: string): void {
    const bytes = encoder.encode(text)
    this.u8(bytes.byteLength)
    this.raw(bytes)
  }

  identity(identity: NodeIdentity): void {
    this.u32(identity.nodeId)
    this.text(identity.directoryId)
    this.text(identity.bootId)
  }

  /** Returns a view of the shared scratch buffer, valid until the next body is written. */
  bytes(): Uint8Array {
    return bodyScratch.subarray(0, this.#at)
  }
}

/** Reading past the end gives zeros and leaves `atEnd` false. */
class BodyReader {
  readonly #bytes: Uint8Array
  #at = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
  }

  get atEnd(): boolean {
    return this.#at === this.#bytes.byteLength
  }

  u8(): number {
    return this.raw(1)[0] ?? 0
  }

  u32(): number {
    const [a = 0, b = 0, c = 0, d = 0] = this.raw(4)
    return ((a << 24) | (b << 16) | (c << 8) | d) >>> 0
  }

  raw(count: number): Uint8Array {
    const bytes = this.#bytes.slice(this.#at, this.#at + count)
    this.#at += count
    return bytes
  }

  text(): string | undefined {
    const bytes = this.raw(this.u8())
    try {
      return decoder.decode(bytes)
    } catch {
      // Invalid UTF-8 makes the message malformed.
      return undefined
    }
  }

  identity(): NodeIdentity | undefined {
    const nodeId = asNodeId(this.u32())
    const directoryId = this.text()
    const bootId = this.text()
    if (directoryId === undefined || bootId === undefined) return undefined
    if (!isValidHandshakeId(directoryId) || !isValidHandshakeId(bootId)) return undefined
    return { nodeId, directoryId, bootId }
  }
}

/** Whether a directory id or boot id has a length that handshake messages can carry. */
export function isValidHandshakeId(id: string): boolean {
  const { byteLength } = encoder.encode(id)
  return byteLength > 0 && byteLength <= HANDSHAKE_ID_BYTES_MAX
}
