import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asLeaderEpoch, asLogId, asNodeId, asOffset } from '#foundation/base/brand.ts'
import { ByteReader, ByteWriter, FormatError } from '../byte-io.ts'
import {
  decodeJournalRecord,
  encodeJournalRecord,
  JOURNAL_RECORD_BYTES_MAX,
  type JournalRecord,
} from './journal-record.ts'

const int = fc.maxSafeNat()
const u32 = fc.nat(0xffff_ffff)
const offset = int.map(asOffset)
const epoch = fc.integer({ min: -1, max: 0x7fff_ffff }).map(asLeaderEpoch)
const time = fc.maxSafeInteger().map((value) => value + 0)
const config = fc.record({ segmentBytes: int, segmentMs: int, indexIntervalBytes: int })

const record: fc.Arbitrary<JournalRecord> = fc.oneof(
  fc.record({
    type: fc.constant('create' as const),
    incarnation: int,
    id: fc.string().map(asLogId),
    directory: fc.string(),
    config,
    descriptor: fc.uint8Array({ maxLength: 300 }),
  }),
  fc.record({ type: fc.constant('drop' as const), incarnation: int }),
  fc.record({
    type: fc.constant('hard-state' as const),
    incarnation: int,
    hardState: fc.record({
      term: int,
      votedFor: fc.option(int.map(asNodeId), { nil: undefined }),
      suspect: fc.boolean(),
    }),
  }),
  fc.record({ type: fc.constant('epoch-start' as const), incarnation: int, epoch, start: offset }),
  fc.record({
    type: fc.constantFrom('append' as const, 'copy' as const),
    incarnation: int,
    base: offset,
    end: offset,
    maxTimestampMs: time,
    bytes: u32,
    crc: u32,
  }),
  fc.record({
    type: fc.constant('extent' as const),
    incarnation: int,
    epoch,
    base: offset,
    end: offset,
    segment: offset,
    position: int,
    bytes: int,
    crc: u32,
    maxTimestampMs: time,
    firstTimestampMs: time,
  }),
  fc.record({ type: fc.constant('truncate' as const), incarnation: int, epoch, offset, keptBytes: int }),
  fc.record(
    {
      type: fc.constant('install' as const),
      incarnation: int,
      logStart: offset,
      begin: offset,
      tombstonesRemovedBelow: offset,
      epochs: fc.array(fc.record({ epoch, start: offset }), { maxLength: 20 }),
    },
    { requiredKeys: ['type', 'incarnation', 'logStart', 'tombstonesRemovedBelow', 'epochs'] },
  ),
  fc.record({
    type: fc.constant('replace' as const),
    incarnation: int,
    base: offset,
    end: offset,
    revision: int,
    bytes: int,
    crc: u32,
    maxTimestampMs: time,
    tombstonesRemovedBelow: offset,
  }),
  fc.record({ type: fc.constantFrom('log-start' as const, 'release' as const), incarnation: int, offset }),
)

/** Converts a generated record to a plain object, because fast-check creates objects without a prototype. */
function plain(each: JournalRecord): JournalRecord {
  if (each.type === 'hard-state') return { ...each, hardState: { ...each.hardState } }
  if (each.type === 'create') return { ...each, config: { ...each.config } }
  if (each.type !== 'install') return { ...each }
  // An absent `begin` means the log start, and the decoder returns that form.
  const { begin = each.logStart, ...rest } = each
  return { ...rest, ...(begin === each.logStart ? {} : { begin }), epochs: each.epochs.map((one) => ({ ...one })) }
}

test('a sequence of records round-trips', async () => {
  await fc.assert(
    fc.property(fc.array(record, { maxLength: 8 }), (records) => {
      const out = new ByteWriter(8)
      for (const each of records) {
        const before = out.length
        encodeJournalRecord(out, each)
        const free = each.type === 'install' ? 12 * each.epochs.length : 0
        const bytes = out.length - before - free
        if (each.type !== 'create') assert.ok(bytes <= JOURNAL_RECORD_BYTES_MAX)
      }
      const input = new ByteReader(out.view())
      for (const each of records) assert.deepEqual(decodeJournalRecord(input), plain(each))
      assert.equal(input.remaining, 0)
    }),
  )
})

test('a truncated record or an unknown record type is a format error', async () => {
  await fc.assert(
    fc.property(record, fc.nat(), (each, cut) => {
      const out = new ByteWriter()
      encodeJournalRecord(out, each)
      const bytes = out.view().subarray(0, cut % out.length)
      assert.throws(() => decodeJournalRecord(new ByteReader(bytes)), FormatError)
    }),
  )
  assert.throws(() => decodeJournalRecord(new ByteReader(new Uint8Array(64).fill(99))), FormatError)
})

/** The encoding as of feature level 6. */
const ABOVE_THE_LOG_START = [
  ['0e00000000000000070000000000000009', { type: 'release', incarnation: 7, offset: asOffset(9) }],
  [
    '0f00000000000000070000000000000004000000000000000900000000000000020000000100000006' + '0000000000000003',
    {
      type: 'install',
      incarnation: 7,
      logStart: asOffset(4),
      begin: asOffset(9),
      tombstonesRemovedBelow: asOffset(2),
      epochs: [{ epoch: asLeaderEpoch(6), start: asOffset(3) }],
    },
  ],
] as const satisfies readonly (readonly [string, JournalRecord])[]

test('the encoding of records that put the local start above the log start is unchanged', () => {
  for (const [bytes, value] of ABOVE_THE_LOG_START) {
    assert.deepEqual(decodeJournalRecord(new ByteReader(Buffer.from(bytes, 'hex'))), value)
    const out = new ByteWriter()
    encodeJournalRecord(out, value)
    assert.equal(Buffer.from(out.view()).toString('hex'), bytes)
  }
})

test('version 1 create and hard state records are still readable', () => {
  const create = new ByteWriter()
  create.u8(1)
  create.i64(7)
  create.string('id')
  create.string('topic-0.7')
  for (const setting of [1, 2, 3]) create.i64(setting)
  assert.deepEqual(decodeJournalRecord(new ByteReader(create.view())), {
    type: 'create',
    incarnation: 7,
    id: 'id',
    directory: 'topic-0.7',
    config: { segmentBytes: 1, segmentMs: 2, indexIntervalBytes: 3 },
    descriptor: new Uint8Array(0),
  })
  const vote = new ByteWriter()
  vote.u8(3)
  vote.i64(7)
  vote.i64(5)
  vote.i64(2)
  const input = new ByteReader(vote.view())
  const hardState = { term: 5, votedFor: 2, suspect: false }
  assert.deepEqual(decodeJournalRecord(input), { type: 'hard-state', incarnation: 7, hardState })
  assert.equal(input.remaining, 0)
})
