// Tests the codec of group messages: every message round-trips, and every byte string is either rejected or the canonical encoding of
// its result.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asLeaderEpoch, asLogId, asNodeId, asOffset } from '#foundation/base/brand.ts'
import type { Position } from '#foundation/base/position.ts'
import { VoterSet } from '#foundation/base/voter-set.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { Reader } from '#foundation/protocol/reader.ts'
import { Writer } from '#foundation/protocol/writer.ts'
import type { Message } from '#log/raft/messages.ts'
import { testBatch } from '#log/storage/testing/batches.ts'
import { decodeGroupMessage, encodeGroupMessage, SNAPSHOT_BYTES_MAX, type GroupMessage } from './group-codec.ts'

const GROUP = asLogId('topic-0')
const term = fc.nat(0x7fff_ffff).map(asLeaderEpoch)
const offset = fc.maxSafeNat().map(asOffset)
const uint32 = fc.integer({ min: 0, max: 0xffff_ffff })
const flag = fc.boolean()
const position: fc.Arbitrary<Position> = recordOf({
  epoch: fc.integer({ min: -1, max: 0x7fff_ffff }).map(asLeaderEpoch),
  offset,
})
const starts = fc.array(fc.tuple(fc.nat(1000), fc.nat(1000)), { maxLength: 5 }).map((steps) => {
  let epoch = -1
  let start = 0
  return steps.map(([epochs, offsets]) => {
    epoch += epochs + 1
    start += offsets
    return { epoch: asLeaderEpoch(epoch), start: asOffset(start) }
  })
})

/** Generates records that have a prototype, as the decoder's do. */
function recordOf<T>(model: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> {
  return fc.record(model, { noNullPrototype: true })
}

const is = <K extends Message['kind']>(kind: K): fc.Arbitrary<K> => fc.constant(kind)
const logStart = offset
const round = uint32
const candidacy = uint32

const MODELS: { [K in Message['kind']]: fc.Arbitrary<Extract<Message, { kind: K }>> } = {
  'pre-vote': recordOf({ kind: is('pre-vote'), term, end: position }),
  'pre-vote-reply': recordOf({ kind: is('pre-vote-reply'), term, forTerm: term, granted: flag }),
  vote: recordOf({ kind: is('vote'), term, end: position, candidacy }),
  'vote-grant': recordOf({ kind: is('vote-grant'), term, candidacy, logStart }),
  'vote-refusal': recordOf({ kind: is('vote-refusal'), term }),
  append: recordOf({
    kind: is('append'),
    term,
    prev: position,
    starts,
    batches: fc.constant([]),
    commit: position,
    logStart,
    probe: flag,
    round,
  }),
  ack: recordOf({
    kind: is('ack'),
    term,
    durable: position,
    accepted: position,
    logStart,
    round,
    suspect: flag,
    begunBelow: logStart,
  }),
  mismatch: recordOf({ kind: is('mismatch'), term, prev: position, end: position, epochs: starts, logStart }),
  deferred: recordOf({ kind: is('deferred'), term }),
  install: recordOf({
    kind: is('install'),
    term,
    logStart: fc.nat().map(asOffset),
    begin: fc.nat().map(asOffset),
    keep: position,
    tombstonesRemovedBelow: logStart,
    epochs: starts,
    snapshot: fc.option(recordOf({ at: position, totalBytes: fc.constant(0), from: fc.constant(0) }), {
      nil: undefined,
    }),
  }).map((fields) => ({ ...fields, begin: asOffset(Math.max(fields.begin, fields.logStart)) })),
  clear: recordOf({ kind: is('clear'), term, at: position, round }),
  'timeout-now': recordOf({ kind: is('timeout-now'), term }),
  'higher-term': recordOf({ kind: is('higher-term'), term }),
}

const message: fc.Arbitrary<Message> = fc.oneof(...Object.values<fc.Arbitrary<Message>>(MODELS))

function bytesOf(value: Message, batches: readonly Uint8Array[] = []): Uint8Array {
  const writer = new Writer(64)
  encodeGroupMessage(writer, GROUP, value, batches)
  return Buffer.concat(writer.finish())
}

const decoded = (bytes: Uint8Array): GroupMessage => decodeGroupMessage(new Reader(bytes))

for (const [kind, model] of Object.entries<fc.Arbitrary<Message>>(MODELS)) {
  test(`${kind}: round-trips`, async () => {
    await fc.assert(
      fc.property(model, (value) => {
        const { group, message: read, bytes } = decoded(bytesOf(value))
        assert.equal(group, GROUP)
        assert.deepEqual(read, value)
        assert.equal(bytes.length, 0)
      }),
    )
  })
}

const APPEND = {
  kind: 'append',
  term: asLeaderEpoch(3),
  prev: { epoch: asLeaderEpoch(3), offset: asOffset(5) },
  starts: [],
  batches: [],
  commit: { epoch: asLeaderEpoch(3), offset: asOffset(5) },
  logStart: asOffset(0),
  probe: false,
  round: 0,
} as const satisfies Message

test('the batches of an append round-trip byte for byte', () => {
  const first = testBatch({ baseOffset: 5, epoch: 3, count: 3 })
  const second = testBatch({ baseOffset: 8, epoch: 3 })
  const { message: read, bytes } = decoded(bytesOf(APPEND, [first, second]))
  assert.ok(read.kind === 'append')
  assert.deepEqual(Buffer.from(bytes), Buffer.concat([first, second]))
  assert.deepEqual(
    read.batches.map(({ baseOffset, nextOffset, at }) => [baseOffset, nextOffset, at]),
    [
      [5, 8, 0],
      [8, 9, first.length],
    ],
  )
})

test('batches that overlap, go backwards or are cut off are refused', () => {
  const first = testBatch({ baseOffset: 5, epoch: 3, count: 3 })
  for (const baseOffset of [0, 5, 7]) {
    const second = testBatch({ baseOffset, epoch: 3 })
    assert.throws(() => decoded(bytesOf(APPEND, [first, second])), ProtocolError)
  }
  for (let bytes = 1; bytes < first.length; bytes++) {
    assert.throws(() => decoded(bytesOf(APPEND, [first.subarray(0, bytes)])), ProtocolError)
  }
})

test('arbitrary bytes are either rejected or the canonical encoding of their result', async () => {
  await fc.assert(
    fc.property(message, fc.nat(), fc.nat(255), fc.nat(3), (value, place, byte, kind) => {
      const bytes = bytesOf(value)
      const at = place % bytes.length
      const other = [
        bytes.with(at, byte),
        bytes.subarray(0, at),
        Uint8Array.of(...bytes, byte),
        Uint8Array.of(byte, ...bytes.subarray(at)),
      ][kind]!
      try {
        const { group, message: read, bytes: batches } = decoded(other)
        // Real group ids are ASCII, so skip others.
        if (Buffer.byteLength(group) !== group.length) return
        const writer = new Writer(64)
        encodeGroupMessage(writer, group, read, [batches])
        assert.deepEqual(Buffer.concat(writer.finish()), Buffer.from(other))
      } catch (error) {
        assert.ok(error instanceof ProtocolError, String(error))
      }
    }),
    { numRuns: 2000 },
  )
})

test('non-ascending epoch starts, and an invalid epoch, offset or flag, are rejected', () => {
  const start = (epoch: number, at: number) => ({ epoch: asLeaderEpoch(epoch), start: asOffset(at) })
  const kind = 'install'
  const none = asOffset(0)
  const keep = { epoch: asLeaderEpoch(1), offset: none }
  const install = { kind, term: asLeaderEpoch(3), logStart: none, begin: none, keep } as const
  const fields = { ...install, tombstonesRemovedBelow: none, snapshot: undefined }
  for (const epochs of [
    [start(1, 0), start(1, 1)],
    [start(2, 0), start(1, 1)],
    [start(1, 1), start(2, 0)],
    [start(-2, 0)],
    [start(1, -1)],
  ]) {
    assert.throws(() => decoded(bytesOf({ ...fields, epochs })), ProtocolError)
  }
  const grant = { kind: 'vote-grant', term: asLeaderEpoch(1), candidacy: 1 } as const
  assert.throws(() => decoded(bytesOf({ ...grant, logStart: asOffset(-1) })), ProtocolError)
  const reply = bytesOf({ kind: 'pre-vote-reply', term: asLeaderEpoch(1), forTerm: asLeaderEpoch(1), granted: true })
  assert.throws(() => decoded(reply.with(-1, 2)), ProtocolError)
})

/** The wire bytes, as of feature level 6, of an install whose log begins above the log start offset. */
const INSTALL_ABOVE =
  '0f0007746f7069632d300000000600000000000000040000000000000009000000060000000000000009' +
  '000000000000000200000002000000010000000000000000000000060000000000000008010000000600' +
  '0000000000000b000000040000000077686174'

test('an install of a log that begins above its log start keeps its wire format', () => {
  const { message: read, bytes } = decoded(Buffer.from(INSTALL_ABOVE, 'hex'))
  const epochs = [
    { epoch: 1, start: 0 },
    { epoch: 6, start: 8 },
  ]
  const keep = { epoch: 6, offset: 9 }
  const snapshot = { at: { epoch: 6, offset: 11 }, totalBytes: 4, from: 0 }
  const starts = { logStart: 4, begin: 9, keep, epochs, tombstonesRemovedBelow: 2 }
  assert.deepEqual(read, { kind: 'install', term: 6, ...starts, snapshot })
  assert.equal(Buffer.from(bytesOf(read, [bytes])).toString('hex'), INSTALL_ABOVE)
  const below = Buffer.from(INSTALL_ABOVE, 'hex')
  below.writeBigInt64BE(4n, 22)
  assert.throws(() => decoded(below), /a log from 4/)
})

/**
 * The wire bytes, as of feature level 12, of four epoch starts: epoch 1 has no configuration, epochs 4 and 5 are joint ({1,2} to
 * {1,3}), and epoch 6 has {1,3}.
 */
const STARTS_WITH_VOTERS =
  '00000004' +
  '00000001000000000000000000' +
  '00000004000000000000000803' +
  '020000000100016100000002000162020000000100016100000003000163' +
  '00000005000000000000000801' +
  '00000006000000000000000802' +
  '020000000100016100000003000163'
const APPEND_WITH_VOTERS =
  '100007746f7069632d3000000006' +
  '000000000000000000000000' +
  '000000060000000000000008' +
  '0000000000000000' +
  '0100000002' +
  STARTS_WITH_VOTERS
const INSTALL_WITH_VOTERS =
  '110007746f7069632d3000000006' +
  '00000000000000040000000000000009' +
  '000000060000000000000009' +
  '0000000000000002' +
  `${STARTS_WITH_VOTERS}00`

test('appends and installs with configurations keep their bytes, and a malformed configuration is refused', () => {
  const [a, b, c] = ['a', 'b', 'c'].map((directoryId, i) => ({ nodeId: asNodeId(i + 1), directoryId }))
  const joint = new VoterSet([a!, b!], [a!, c!])
  const epochs = [
    { epoch: 1, start: 0 },
    { epoch: 4, start: 8, voters: joint },
    { epoch: 5, start: 8, voters: joint },
    { epoch: 6, start: 8, voters: joint.final },
  ]
  const append = {
    kind: 'append',
    term: 6,
    prev: { epoch: 0, offset: 0 },
    commit: { epoch: 6, offset: 8 },
    logStart: 0,
    probe: true,
    round: 2,
    starts: epochs,
    batches: [],
  }
  const install = {
    kind: 'install',
    term: 6,
    logStart: 4,
    begin: 9,
    keep: { epoch: 6, offset: 9 },
    tombstonesRemovedBelow: 2,
    epochs,
    snapshot: undefined,
  }
  for (const [hex, expected] of [
    [APPEND_WITH_VOTERS, append],
    [INSTALL_WITH_VOTERS, install],
  ] as const) {
    const { message: read } = decoded(Buffer.from(hex, 'hex'))
    assert.deepEqual(read, expected)
    assert.equal(Buffer.from(bytesOf(read)).toString('hex'), hex)
  }
  const changed = (from: string, to: string) => () => decoded(Buffer.from(APPEND_WITH_VOTERS.replace(from, to), 'hex'))
  assert.throws(changed('00000002000162', '00000001000162'), /names a node twice/)
  for (const nodeId of ['00000001', 'ffffffff']) {
    assert.throws(changed('00000002000162', `${nodeId}000162`), ProtocolError)
  }
  assert.throws(changed('0000000803', '0000000804'), /of form 4/)
  assert.throws(changed('0000000803', '0000000801'), /without a first/)
})

test('a snapshot chunk round-trips, and an empty or oversized one is rejected', () => {
  const head = {
    kind: 'install',
    term: asLeaderEpoch(3),
    logStart: asOffset(7),
    begin: asOffset(7),
    epochs: [{ epoch: asLeaderEpoch(3), start: asOffset(0) }],
    keep: { epoch: asLeaderEpoch(3), offset: asOffset(7) },
    tombstonesRemovedBelow: asOffset(2),
  } as const
  const at = { epoch: asLeaderEpoch(3), offset: asOffset(9) }
  const piece = Buffer.from('a piece')
  const encoded = (from: number, totalBytes: number, bytes: Uint8Array): Uint8Array =>
    bytesOf({ ...head, snapshot: { at, totalBytes, from } }, [bytes])
  const { message: read, bytes } = decoded(encoded(3, 10, piece))
  assert.deepEqual(read, { ...head, snapshot: { at, totalBytes: 10, from: 3 } })
  assert.deepEqual(Buffer.from(bytes), piece)
  for (const refused of [
    encoded(4, 10, piece),
    encoded(3, 10, new Uint8Array(0)),
    encoded(0, SNAPSHOT_BYTES_MAX + 1, piece),
  ]) {
    assert.throws(() => decoded(refused), ProtocolError)
  }
})
