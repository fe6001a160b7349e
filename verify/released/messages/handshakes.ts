// Every message of the handshake on the Raft port, and every message of a membership connection.

import assert from 'node:assert/strict'
import { asNodeId } from '#foundation/base/brand.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import {
  decodeMemberRequest,
  decodeMemberResponse,
  encodeMemberMessage,
  type MemberRequest,
  type MemberResponse,
} from '#log/peers/membership/member-messages.ts'
import {
  decodeHandshakeMessage,
  encodeHandshakeMessage,
  type HandshakeMessage,
} from '#log/peers/transport/handshake-messages.ts'
import { encodeAndCheckRoundTrip, type WireMessageSample } from './sample.ts'

type ByKind<Message extends { readonly kind: string }> = {
  readonly [Kind in Message['kind']]: Message & { readonly kind: Kind }
}

const nodeId = asNodeId(4)
const from = { nodeId, directoryId: 'd', bootId: 'b' }
const nonce = new Uint8Array(32).fill(7)
const BODY_AT = 10
const CRC_BYTES = 4
const LENGTH_BYTES = 4

const handshake: ByKind<HandshakeMessage> = {
  hello: { kind: 'hello', lane: 'control', hasSecret: true, from, to: asNodeId(1), nonce },
  welcome: { kind: 'welcome', hasSecret: true, from, nonce, proof: nonce },
  proof: { kind: 'proof', proof: nonce },
  accepted: { kind: 'accepted' },
  refused: { kind: 'refused', cause: 'other', reason: 'why' },
}

function decoded(bytes: Uint8Array): HandshakeMessage | undefined {
  const result = decodeHandshakeMessage(bytes)
  return result.kind === 'message' ? result.message : undefined
}

/** Returns the name of a message's fixture. Each hello lane and each refusal cause has its own fixture. */
function nameOf(message: HandshakeMessage): string {
  if (message.kind === 'hello') return `hello ${message.lane}`
  return message.kind === 'refused' ? `refused ${message.cause}` : `handshake ${message.kind}`
}

/**
 * Returns all variants of a hello or refusal message that the decoder accepts, found by trying every value of the purpose or cause
 * byte.
 */
function variantsOf(message: HandshakeMessage): HandshakeMessage[] {
  if (message.kind !== 'hello' && message.kind !== 'refused') return [message]
  const variants = new Map<string, HandshakeMessage>()
  for (let number = 0; number < 256; number++) {
    const bytes = encodeHandshakeMessage(message)
    const crcAt = bytes.length - CRC_BYTES
    bytes[BODY_AT] = number
    new DataView(bytes.buffer, bytes.byteOffset).setUint32(crcAt, crc32c(bytes.subarray(0, crcAt)))
    const variant = decoded(bytes)
    if (variant !== undefined) variants.set(nameOf(variant), variant)
  }
  assert.ok(variants.size > 1)
  return [...variants.values()]
}

const address = { host: 'n4', port: 9192 }
const list = {
  clusterId: 'c',
  members: [{ nodeId, ...address, directoryId: 'd', addressEpoch: 2 }],
  removed: [asNodeId(3)],
}

const memberRequests: ByKind<MemberRequest> = {
  list: { kind: 'list', list },
  join: {
    kind: 'join',
    list,
    nodeId,
    address,
    isEmpty: true,
    machine: 'm',
    levels: { min: 1, max: 14 },
    listenerNames: ['LAN'],
    lostDirectories: ['d5'],
  },
}

const listWithPorts: MemberRequest = { kind: 'list', list, kafkaPorts: [9092] }

const memberResponses: ByKind<MemberResponse> = {
  list: { kind: 'list', list: null },
  admitted: { kind: 'admitted', nodeId, list, replaced: ['d2+1.x'] },
  refused: { kind: 'refused', reason: 'no' },
  retry: { kind: 'retry', reason: 'later' },
}

function memberSamples(
  role: string,
  messages: Readonly<Record<string, MemberRequest | MemberResponse>>,
  decode: (body: Uint8Array) => unknown,
): (readonly [string, WireMessageSample])[] {
  const read = (bytes: Uint8Array): unknown => decode(bytes.subarray(LENGTH_BYTES))
  return Object.entries(messages).map(([kind, message]) => [
    `member ${role} ${kind}`,
    () => [encodeAndCheckRoundTrip(message, encodeMemberMessage, read)],
  ])
}

/** The hello of a joining node. Both ids are 0, because it has no id yet and does not know its peer's. */
const joinHello: HandshakeMessage = {
  ...handshake.hello,
  lane: 'member',
  from: { ...from, nodeId: asNodeId(0) },
  to: asNodeId(0),
}

const handshakeSample = (name: string, message: HandshakeMessage): readonly [string, WireMessageSample] => [
  name,
  () => [encodeAndCheckRoundTrip(message, encodeHandshakeMessage, decoded)],
]

export const handshakeSamples: readonly (readonly [name: string, WireMessageSample])[] = [
  ...Object.values(handshake)
    .flatMap(variantsOf)
    .map((message) => handshakeSample(nameOf(message), message)),
  handshakeSample('hello of a joining node', joinHello),
  ...memberSamples('request', memberRequests, decodeMemberRequest),
  ...memberSamples('request', { 'list with Kafka ports': listWithPorts }, decodeMemberRequest),
  ...memberSamples('request', { 'join of a machine': { ...memberRequests.join, joinsWith: 15 } }, decodeMemberRequest),
  ...memberSamples('response', memberResponses, decodeMemberResponse),
]
