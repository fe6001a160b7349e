// Batches that Kafka accepts although they break the format, and timestamps at the limits of int64.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join as joinPath } from 'node:path'
import { test } from 'node:test'
import * as fc from 'fast-check'
import * as header from './batch-header.ts'
import { buildBatch, assembleBatchWithCrc } from './build.ts'
import { type Codec, CODECS, compress } from './codecs.ts'
import { filterBatch } from './filter.ts'
import { openRecordCursor, recordsOf, recordsWithoutHeaders } from './read.ts'
import { RecordCursor } from './record-cursor.ts'
import { validateOrRepairBatch } from './repair.ts'
import { exactTimestamp } from './timestamps.ts'
import { validateProducedBatch, type ValidationRules } from './validate.ts'
import { encodeBigIntVarlong } from './varint.ts'
import { xxhash32 } from './xxhash32.ts'

const NOW_MS = 1_700_000_000_000
const RULES: ValidationRules = {
  nowMs: NOW_MS,
  timestampType: 'CreateTime',
  timestampBeforeMaxMs: Infinity,
  timestampAfterMaxMs: Infinity,
  batchBytesMax: 1 << 20,
  uncompressedBytesMax: 1 << 24,
  keyRequired: false,
  zstdAllowed: true,
}
const RECORDS = ['a', 'b', 'c'].map((text, i) => ({
  key: i === 1 ? null : Buffer.from(text),
  value: Buffer.from(text.repeat(100)),
  timestampMs: NOW_MS + i,
  headers: [{ key: Uint8Array.of(0xff), value: null }],
}))
const PLAIN = buildBatch(RECORDS)
const PAYLOAD = PLAIN.subarray(header.BATCH_HEADER_BYTES)

function batchOf(codec: Codec, payload: Uint8Array, change?: (head: Buffer) => void): Uint8Array {
  const head = Buffer.from(buildBatch(RECORDS, { codec }).subarray(0, header.BATCH_HEADER_BYTES))
  change?.(head)
  return assembleBatchWithCrc(head, payload)
}

const withHead = (change: (head: Buffer) => void): Uint8Array => batchOf('none', PAYLOAD, change)
const join = (...parts: readonly ArrayLike<number>[]): Uint8Array =>
  Uint8Array.from(parts.flatMap((part) => Array.from(part)))

/** An LZ4 frame that declares a content size and a content checksum, both wrong. */
function lz4WithWrongContent(): Uint8Array {
  const descriptor = Uint8Array.of(0x6c, 0x40, 1, 0, 0, 0, 0, 0, 0, 0)
  const checksum = (xxhash32(descriptor, 0, descriptor.length) >>> 8) & 0xff
  const frame = compress('lz4', PAYLOAD)
  return join(frame.subarray(0, 4), descriptor, [checksum], frame.subarray(7), [1, 2, 3, 4])
}

const halves = (codec: Codec): Uint8Array =>
  join(compress(codec, PAYLOAD.subarray(0, 50)), compress(codec, PAYLOAD.subarray(50)))

test('a malformed batch that Kafka accepts is stored as a well-formed batch with the same records', () => {
  const skippable = [0x50, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 7, 7]
  const sent: Record<string, Uint8Array> = {
    padding: join(PLAIN, [0, 0, 0]),
    'delete horizon': withHead((head) => head.writeInt16BE(0x40, header.ATTRIBUTES_FIELD_POS)),
    'LogAppendTime bit': withHead((head) => head.writeInt16BE(0x08, header.ATTRIBUTES_FIELD_POS)),
    'maximum timestamp': withHead((head) => head.writeInt32BE(2 ** 31 - 1, header.MAX_TIMESTAMP_FIELD_POS)),
    'producer id -2': withHead((head) => head.writeBigInt64BE(-2n, header.PRODUCER_ID_FIELD_POS)),
    'producer without an epoch': withHead((head) => {
      head.writeBigInt64BE(0n, header.PRODUCER_ID_FIELD_POS)
      head.writeInt32BE(0, header.BASE_SEQUENCE_FIELD_POS)
    }),
    'gzip members, then bytes': batchOf('gzip', join(halves('gzip'), [7, 7, 7])),
    'gzip, then zeros': batchOf('gzip', join(compress('gzip', PAYLOAD), [0, 0])),
    'lz4, then bytes': batchOf('lz4', join(compress('lz4', PAYLOAD), [7])),
    'lz4 content size and checksum': batchOf('lz4', lz4WithWrongContent()),
    'two snappy streams': batchOf('snappy', halves('snappy')),
    'zstd frames, one skippable': batchOf('zstd', join(skippable, halves('zstd'))),
  }
  for (const [name, bytes] of Object.entries(sent)) {
    const { records, valid } = validateOrRepairBatch(bytes, RULES)
    assert.equal(valid.kind === 'invalid' ? valid.message : 'valid', 'valid', name)
    assert.equal(validateProducedBatch(records, RULES).kind, 'valid', name)
    const stored = buildBatch([...recordsOf(records, 0)])
    assert.deepEqual(stored, PLAIN, name)
  }
})

test("an LZ4 frame that Java's consumer would fail on or cut short is stored as one that it reads", () => {
  const word = (value: number): number[] => [0, 8, 16, 24].map((shift) => (value >>> shift) & 0xff)
  const stored = (...bytes: number[]): number[] => [...word(0x8000_0000 + bytes.length), ...bytes]
  const compressed = (...bytes: number[]): number[] => [...word(bytes.length), ...bytes]
  const sevens = (count: number): number[] => Array.from({ length: count }, () => 7)
  // One record, whose value is 20 sevens.
  const head = [52, 0, 0, 0, 1, 40]
  const payload = [...head, ...sevens(20), 0]
  const endingWith = (match: number, literals: number): number[] => [
    ...stored(...head, ...sevens(20 - match - literals)),
    ...compressed(0x10 | (match - 4), 7, 1, 0, literals << 4, ...sevens(literals - 1), 0),
  ]
  const frameOf = (...blocks: number[][]): Uint8Array => join(compress('lz4', PAYLOAD).subarray(0, 7), ...blocks)
  const repairedFrame = (frame: Uint8Array): Uint8Array => {
    const sent = batchOf('lz4', frame, (batch) => {
      batch.writeInt32BE(1, header.RECORD_COUNT_FIELD_POS)
      batch.writeInt32BE(0, header.LAST_OFFSET_DELTA_FIELD_POS)
    })
    // An earlier version may have stored the batch as it was sent.
    assert.equal([...recordsOf(sent, 0)][0]!.value!.length, 20)
    const { records, valid } = validateOrRepairBatch(sent, RULES)
    assert.equal(valid.kind, 'valid')
    return Uint8Array.from(records.subarray(header.BATCH_HEADER_BYTES))
  }
  const unreadable = {
    'a block ends with four literals': frameOf(endingWith(12, 4), word(0)),
    'a match begins 11 bytes before the end of its block': frameOf(endingWith(6, 5), word(0)),
    'data after an empty stored block': frameOf(stored(), stored(...payload), word(0)),
    'data after an empty compressed block': frameOf(compressed(0), stored(...payload), word(0)),
    'an empty stored block as the end mark': frameOf(stored(...payload), stored()),
  }
  for (const [name, frame] of Object.entries(unreadable)) {
    assert.deepEqual(repairedFrame(frame), compress('lz4', Uint8Array.from(payload)), name)
  }
  for (const frame of [frameOf(endingWith(7, 5), word(0)), frameOf(stored(...payload), stored(), word(0))]) {
    assert.deepEqual(repairedFrame(frame), frame)
  }
})

test('offset deltas are renumbered and any negative length is a null, in every codec', () => {
  //                  length attributes time offset key value headers
  const record = (value: number): number[] => [14, 0, 0, 0, 5, 2, value, 0]
  for (const codec of CODECS) {
    const sent = batchOf(codec, compress(codec, join(record(1), record(2), record(3))))
    const { records, valid } = validateOrRepairBatch(sent, RULES)
    assert.equal(valid.kind === 'valid' && valid.codec, codec)
    const read = [...recordsOf(records, 0)].map(({ offset, key, value }) => [offset, key, value?.[0]])
    assert.deepEqual(
      read,
      [0, 1, 2].map((i) => [i, null, i + 1]),
    )
  }
})

test('a repair neither hides damage nor drops a record', async () => {
  const odd = withHead((head) => head.writeInt16BE(0x40, header.ATTRIBUTES_FIELD_POS))
  const gzip = join(compress('gzip', PAYLOAD), [7])
  const refused = [
    odd.with(100, odd[100]! ^ 1),
    join(PLAIN, PLAIN.subarray(0, 100)),
    batchOf('none', join(PAYLOAD, PAYLOAD)),
    batchOf('gzip', gzip.with(-9, gzip.at(-9)! ^ 1)),
  ]
  for (const bytes of refused) assert.equal(validateOrRepairBatch(bytes, RULES).valid.kind, 'invalid')
  await fc.assert(
    fc.property(fc.constantFrom(...CODECS), fc.nat(), fc.nat(255), (codec, at, byte) => {
      const payload = compress(codec, PAYLOAD)
      const sent = batchOf(codec, Uint8Array.from(payload).with(at % payload.length, byte))
      const { records, valid } = validateOrRepairBatch(sent, RULES)
      if (valid.kind === 'valid') assert.equal([...recordsOf(records, 0)].length, RECORDS.length)
    }),
    { numRuns: 1_000 },
  )
})

test('neither a repair nor a broker scan allocates an object per header', (t) => {
  const headers = t.mock.method(RecordCursor.prototype, 'headers')
  const { records, valid } = validateOrRepairBatch(join(PLAIN, [0]), RULES)
  assert.equal(valid.kind, 'valid')
  assert.equal([...recordsWithoutHeaders(records, 0)].length, RECORDS.length)
  assert.equal(headers.mock.callCount(), 0)
})

/** Builds a batch of three tombstones with the given timestamps. */
function withTimestamps(times: readonly bigint[]): Uint8Array {
  const records = times.map((time, i) => {
    const body = join([0], encodeBigIntVarlong(BigInt.asIntN(64, time - times[0]!)), [i * 2, 2, i, 1, 0])
    return join([body.length * 2], body)
  })
  return batchOf('none', join(...records), (head) => {
    head.writeBigInt64BE(times[0]!, header.BASE_TIMESTAMP_FIELD_POS)
    head.writeBigInt64BE(2n ** 63n - 1n, header.MAX_TIMESTAMP_FIELD_POS)
  })
}

function exactTimestampsIn(batch: Uint8Array): bigint[] {
  const cursor = openRecordCursor(batch, 0, 1 << 20)
  const times: bigint[] = []
  while (cursor.next()) times.push(exactTimestamp(cursor, batch, 0))
  return times
}

test('timestamps at the limits of int64 are kept exactly, through compaction too', () => {
  const times = [2n ** 63n - 1n, -(2n ** 63n), BigInt(NOW_MS)]
  const sent = withTimestamps(times)
  const { records, valid } = validateOrRepairBatch(sent, RULES)
  assert.equal(valid.kind === 'valid' && valid.maxTimestampMs, Number.MAX_SAFE_INTEGER)
  assert.deepEqual(exactTimestampsIn(records), times)
  assert.deepEqual(
    [...recordsOf(records, 0)].map(({ timestampMs }) => timestampMs),
    [Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER, NOW_MS],
  )
  const { batch } = filterBatch(records, 0, ({ offset }) => offset > 0, NOW_MS + 5)
  assert.deepEqual(exactTimestampsIn(batch!), times.slice(1))
  assert.equal(header.maxTimestampAt(batch!, 0), NOW_MS)

  const messageWith = (rules: Partial<ValidationRules>): string => {
    const result = validateOrRepairBatch(sent, { ...RULES, ...rules }).valid
    return result.kind === 'valid' ? 'valid' : `${result.error}: ${result.message}`
  }
  const limited = { timestampAfterMaxMs: 3_600_000 }
  assert.match(messageWith(limited), /^INVALID_TIMESTAMP: .*record 0/)
  assert.equal(messageWith({ ...limited, timestampType: 'LogAppendTime' }), 'valid')
})

test('batches with wide timestamps, as stored at feature level 7, remain readable', () => {
  // For each codec, the fixture has a batch as appended and the same batch after compaction. The file must never change.
  const stored = readFileSync(joinPath(import.meta.dirname, 'fixtures', 'wide-timestamps.bin'))
  const batches = Array.from(header.batchPositionsIn(stored), (at) => stored.subarray(at))
  const times = [2n ** 63n - 1n, -(2n ** 63n), 2n ** 53n + 1n]
  assert.deepEqual(
    batches.map(exactTimestampsIn),
    CODECS.flatMap(() => [times, times.slice(1)]),
  )
  const { MAX_SAFE_INTEGER: max, MIN_SAFE_INTEGER: min } = Number
  assert.deepEqual(
    batches.map((batch) => Array.from(recordsOf(batch, 0), ({ timestampMs }) => timestampMs)),
    CODECS.flatMap(() => [
      [max, min, max],
      [min, max],
    ]),
  )
})
