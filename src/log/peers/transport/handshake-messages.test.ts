// Tests the handshake codec: every kind of message round-trips, and invalid input is rejected.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asNodeId } from '#foundation/base/brand.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import {
  decodeHandshakeMessage,
  encodeHandshakeMessage,
  MESSAGE_BYTES_MAX,
  NONCE_BYTES,
  type HandshakeDecodeResult,
  type HandshakeMessage,
} from './handshake-messages.ts'

/** Generates plain objects, so that they are deep-equal to decoded messages. */
const record = <T>(fields: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> =>
  fc.record(fields, { noNullPrototype: true })

const id = fc.oneof(
  fc.string({ minLength: 1, maxLength: 16, unit: 'grapheme-ascii' }),
  fc.constantFrom('é', '節点', 'x'.repeat(64)),
)
const identity = record({ nodeId: fc.nat(2 ** 31 - 1).map(asNodeId), directoryId: id, bootId: id })
const nonce = fc.uint8Array({ minLength: NONCE_BYTES, maxLength: NONCE_BYTES })
const message: fc.Arbitrary<HandshakeMessage> = fc.oneof(
  record({
    kind: fc.constant('hello' as const),
    lane: fc.constantFrom('control' as const, 'data' as const, 'client' as const, 'member' as const),
    hasSecret: fc.boolean(),
    from: identity,
    to: fc.nat(2 ** 31 - 1).map(asNodeId),
    nonce,
  }),
  record({ kind: fc.constant('welcome' as const), hasSecret: fc.boolean(), from: identity, nonce, proof: nonce }),
  record({ kind: fc.constant('proof' as const), proof: nonce }),
  fc.constant({ kind: 'accepted' as const }),
  record({
    kind: fc.constant('refused' as const),
    cause: fc.constantFrom('version' as const, 'occupied' as const, 'other' as const),
    reason: fc.string({ maxLength: 255, unit: 'grapheme-ascii' }),
  }),
)

/** Recomputes the checksum of modified bytes, so that `decodeHandshakeMessage` gets past it. */
function sealed(bytes: Uint8Array): Uint8Array {
  const crcAt = bytes.byteLength - 4
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(crcAt, crc32c(bytes.subarray(0, crcAt)))
  return bytes
}

const faultOf = (decoded: HandshakeDecodeResult): string => (decoded.kind === 'fault' ? decoded.fault : decoded.kind)

test('messages round-trip', async () => {
  await fc.assert(
    fc.property(message, (sent) => {
      const bytes = encodeHandshakeMessage(sent)
      assert.ok(bytes.byteLength <= MESSAGE_BYTES_MAX)
      const decoded = decodeHandshakeMessage(bytes)
      assert.ok(decoded.kind === 'message')
      assert.deepEqual(decoded.message, sent)
    }),
  )
})

test('a partial message is incomplete, trailing bytes are malformed, and a flipped bit is detected', async () => {
  await fc.assert(
    fc.property(message, fc.nat(), fc.nat(7), (sent, at, bit) => {
      const bytes = encodeHandshakeMessage(sent)
      assert.equal(decodeHandshakeMessage(bytes.subarray(0, at % bytes.byteLength)).kind, 'incomplete')
      assert.equal(faultOf(decodeHandshakeMessage(Uint8Array.of(...bytes, 0))), 'malformed')
      const flipped = bytes.slice()
      flipped[at % bytes.byteLength]! ^= 1 << bit
      assert.notEqual(decodeHandshakeMessage(flipped).kind, 'message')
    }),
  )
})

test('a hello has exactly these bytes', () => {
  const bytes = encodeHandshakeMessage({
    kind: 'hello',
    lane: 'data',
    hasSecret: true,
    from: { nodeId: asNodeId(258), directoryId: 'dir', bootId: 'b' },
    to: asNodeId(3),
    nonce: new Uint8Array(NONCE_BYTES).fill(0xab),
  })
  const body = `01 01 00000003 00000102 03 646972 01 62 ${'ab'.repeat(32)}`
  const head = `4348524e 0002 01 00 0030 ${body}`.replaceAll(' ', '')
  assert.equal(Buffer.from(bytes.subarray(0, -4)).toString('hex'), head)
})

test('another protocol is recognized as foreign from its first byte', () => {
  assert.equal(faultOf(decodeHandshakeMessage(Buffer.from('GET / HTTP/1.1\r\n'))), 'foreign')
  assert.equal(faultOf(decodeHandshakeMessage(Buffer.from('X'))), 'foreign')
  assert.equal(faultOf(decodeHandshakeMessage(Buffer.from('CHRX'))), 'foreign')
  assert.equal(decodeHandshakeMessage(Buffer.from('CHR')).kind, 'incomplete')
})

test('another protocol version is rejected by number, but refusals decode in every version', () => {
  const accepted = encodeHandshakeMessage({ kind: 'accepted' })
  new DataView(accepted.buffer).setUint16(4, 7)
  // A message of a newer version is rejected from its header alone.
  assert.deepEqual(decodeHandshakeMessage(accepted.subarray(0, 10)), {
    kind: 'fault',
    fault: 'version',
    detail: 'protocol version 7 is newer than 2, the version of this node',
  })
  new DataView(accepted.buffer).setUint16(4, 0)
  assert.equal(faultOf(decodeHandshakeMessage(accepted)), 'version')
  const refused = encodeHandshakeMessage({ kind: 'refused', cause: 'version', reason: 'too old' })
  new DataView(refused.buffer).setUint16(4, 7)
  assert.deepEqual(decodeHandshakeMessage(sealed(refused)), {
    kind: 'message',
    message: { kind: 'refused', cause: 'version', reason: 'too old' },
  })
})

test('lengths and values out of range are malformed', () => {
  const hello = encodeHandshakeMessage({
    kind: 'hello',
    lane: 'control',
    hasSecret: false,
    from: { nodeId: asNodeId(1), directoryId: 'd', bootId: 'b' },
    to: asNodeId(2),
    nonce: new Uint8Array(NONCE_BYTES),
  })
  const changed = (at: number, value: number): string => {
    const bytes = hello.slice()
    bytes[at] = value
    return faultOf(decodeHandshakeMessage(sealed(bytes)))
  }
  assert.equal(changed(6, 9), 'malformed', 'kind')
  assert.equal(changed(7, 1), 'malformed', 'reserved')
  assert.equal(changed(8, 0xff), 'malformed', 'body length')
  assert.equal(changed(10, 4), 'malformed', 'lane')
  assert.equal(changed(11, 2), 'malformed', 'secret')
  assert.equal(changed(20, 0), 'malformed', 'an empty directory id')
  assert.equal(changed(20, 200), 'malformed', 'a text beyond the body')
  assert.equal(changed(21, 0xff), 'malformed', 'not UTF-8')
})

test('a reason is truncated and sanitized for the log', () => {
  const decoded = decodeHandshakeMessage(
    encodeHandshakeMessage({ kind: 'refused', cause: 'other', reason: `a\nb\u001b${'x'.repeat(500)}` }),
  )
  assert.ok(decoded.kind === 'message' && decoded.message.kind === 'refused')
  assert.match(decoded.message.reason, /^a\?b\?x{251}$/)
})

test('an unknown refusal cause from a later version decodes as other', () => {
  const bytes = encodeHandshakeMessage({ kind: 'refused', cause: 'other', reason: '' })
  bytes[10] = 200
  const decoded = decodeHandshakeMessage(sealed(bytes))
  assert.ok(decoded.kind === 'message' && decoded.message.kind === 'refused')
  assert.equal(decoded.message.cause, 'other')
})

test('arbitrary bytes never throw', async () => {
  const anyBytes = fc.oneof(
    fc.uint8Array({ maxLength: 80 }),
    fc
      .tuple(fc.nat(6), fc.uint8Array({ maxLength: 120 }))
      .map(([kind, body]) =>
        sealed(Uint8Array.of(...Buffer.from('CHRN'), 0, 1, kind, 0, 0, body.length, ...body, 0, 0, 0, 0)),
      ),
  )
  await fc.assert(fc.property(anyBytes, (bytes) => assert.ok(decodeHandshakeMessage(bytes).kind.length > 0)))
})
