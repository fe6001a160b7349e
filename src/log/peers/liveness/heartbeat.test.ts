// Tests the heartbeat codec: every message round-trips, and every byte string is either rejected or the canonical encoding of its result.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asLeaderEpoch, asLogId } from '#foundation/base/brand.ts'
import {
  leaderClaimBytesMax,
  decodeHeartbeat,
  encodeHeartbeat,
  HEARTBEAT_BYTES_MAX,
  CLAIM_OBJECTION_BYTES_MAX,
  type LeaderClaimChange,
  type Heartbeat,
  type ListDelta,
  type ClaimObjectionChange,
} from './heartbeat.ts'

const number = fc.oneof(fc.nat(300), fc.maxSafeNat())
const id = fc.string({ unit: 'grapheme', minLength: 1, maxLength: 20 }).filter((text) => Buffer.byteLength(text) <= 64)
const epoch = fc.nat(0x7fff_ffff).map(asLeaderEpoch)

/** Generates records that have a prototype, as the decoder's do. */
function recordOf<T>(model: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> {
  return fc.record(model, { noNullPrototype: true })
}

function newsOf<T>(entry: fc.Arbitrary<T>): fc.Arbitrary<ListDelta<T & { readonly version: number }>> {
  const parts = fc.record({
    after: fc.nat(1_000_000),
    beyond: fc.nat(5),
    steps: fc.array(fc.record({ step: fc.integer({ min: 1, max: 300 }), entry }), { maxLength: 20 }),
  })
  return parts.map(({ after, beyond, steps }) => {
    let version = after
    const entries = steps.map(({ step, entry: one }) => ({ ...one, version: (version += step) }))
    return { after, through: version + beyond, entries }
  })
}

const claims: fc.Arbitrary<ListDelta<LeaderClaimChange>> = newsOf(
  fc.record({ group: id.map(asLogId), epoch: fc.option(epoch, { nil: undefined }) }),
)
const objections: fc.Arbitrary<ListDelta<ClaimObjectionChange>> = newsOf(
  fc.record({ claim: number, objection: fc.oneof(fc.constantFrom('unknown' as const, 'withdrawn' as const), epoch) }),
)
const heartbeat: fc.Arbitrary<Heartbeat> = recordOf({
  fromBoot: id,
  toBoot: id,
  session: number,
  echoSession: number,
  seq: number,
  urgent: fc.boolean(),
  round: number,
  receipt: recordOf({ seq: number, claims: number, objections: number, status: number, round: number }),
  objectionsVersion: number,
  claims: fc.option(claims, { nil: undefined }),
  objections: fc.option(objections, { nil: undefined }),
  status: fc.option(fc.record({ version: number, bytes: fc.uint8Array({ maxLength: 1_024 }) }), { nil: undefined }),
})

const plain = (message: Heartbeat | undefined): unknown =>
  message?.status === undefined
    ? message
    : { ...message, status: { ...message.status, bytes: [...message.status.bytes] } }

test('a heartbeat round-trips', async () => {
  await fc.assert(
    fc.property(heartbeat, (message) => {
      assert.deepEqual(plain(decodeHeartbeat(encodeHeartbeat(message))), plain(message))
    }),
    { numRuns: 300 },
  )
})

test('the size bounds used for filling frames hold', async () => {
  await fc.assert(
    fc.property(heartbeat, claims, objections, (message, someClaims, someObjections) => {
      const bytesWith = (parts: Partial<Heartbeat>): number =>
        encodeHeartbeat({ ...message, claims: undefined, objections: undefined, ...parts }).length
      const alone = bytesWith({})
      const claimBytes = someClaims.entries.reduce((sum, { group }) => sum + leaderClaimBytesMax(group), 24)
      assert.ok(bytesWith({ claims: someClaims }) - alone <= claimBytes)
      const objectionBytes = someObjections.entries.length * CLAIM_OBJECTION_BYTES_MAX + 24
      assert.ok(bytesWith({ objections: someObjections }) - alone <= objectionBytes)
    }),
    { numRuns: 200 },
  )
})

test('every truncated or extended frame is rejected', async () => {
  await fc.assert(
    fc.property(heartbeat, (message) => {
      const bytes = encodeHeartbeat(message)
      for (let length = 0; length < bytes.length; length++) {
        assert.equal(decodeHeartbeat(bytes.subarray(0, length)), undefined, `${length} bytes`)
      }
      assert.equal(decodeHeartbeat(Uint8Array.from([...bytes, 0])), undefined)
    }),
    { numRuns: 20 },
  )
})

test('a mutated frame is either rejected or decoded faithfully', async () => {
  const change = fc.array(fc.record({ at: fc.nat(), byte: fc.nat(255) }), { minLength: 1, maxLength: 3 })
  await fc.assert(
    fc.property(heartbeat, change, (message, changes) => {
      const bytes = Uint8Array.from(encodeHeartbeat(message))
      for (const { at, byte } of changes) bytes[at % bytes.length] = byte
      const read = decodeHeartbeat(bytes)
      if (read !== undefined) assert.deepEqual([...encodeHeartbeat(read)], [...bytes])
    }),
    { numRuns: 1_000 },
  )
})

test('random bytes are either rejected or decoded', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (tail) => {
      const bytes = Uint8Array.from([1, 15, 1, 65, 1, 66, ...tail])
      const read = decodeHeartbeat(bytes)
      if (read !== undefined) assert.deepEqual([...encodeHeartbeat(read)], [...bytes])
    }),
    { numRuns: 1_000 },
  )
})

test('another version, unknown flags, a frame too long and a count too large are refused', async () => {
  const [message] = await fc.sample(heartbeat, { numRuns: 1, seed: 1 })
  assert.ok(message !== undefined)
  const bytes = Uint8Array.from(encodeHeartbeat(message))
  assert.ok(decodeHeartbeat(bytes) !== undefined)
  for (const version of [1, 3]) {
    assert.equal(decodeHeartbeat(Uint8Array.of(version, ...bytes.subarray(1))), undefined)
  }
  assert.equal(decodeHeartbeat(Uint8Array.from(bytes, (byte, i) => (i === 1 ? byte | 32 : byte))), undefined)
  assert.equal(decodeHeartbeat(new Uint8Array(HEARTBEAT_BYTES_MAX + 1)), undefined)
  const head = encodeHeartbeat({
    ...message,
    urgent: false,
    claims: undefined,
    objections: undefined,
    status: undefined,
  })
  // A claims delta with `after` 0, `through` and count 2^49 - 1, and no entries.
  const huge = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f]
  const lie = Uint8Array.from([...head, 0, ...huge, ...huge])
  lie[1] = 2
  assert.equal(decodeHeartbeat(lie), undefined)
})
