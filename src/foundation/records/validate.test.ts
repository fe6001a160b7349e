// Tests the validation of produced batches, along with building, reading and rewriting. Every rule has a batch that violates it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { crc32c } from '#foundation/base/crc32c.ts'
import * as header from './batch-header.ts'
import { buildBatch, assembleBatchWithCrc, type BatchOptions, type RecordToAppend } from './build.ts'
import { CODECS, compress } from './codecs.ts'
import { recordsOf } from './read.ts'
import { setProducer, setTimestamps } from './rewrite.ts'
import { copyBatchWithCodec } from './testing/recompressed.ts'
import { putVarint, putVarlong } from './varint.ts'
import {
  summarizeCompressedBatch,
  validateProducedBatch,
  VALIDATION_ERRORS,
  type ValidationError,
  type ValidationRules,
} from './validate.ts'

const NOW_MS = 1_700_000_000_000
const RULES: ValidationRules = {
  nowMs: NOW_MS,
  timestampType: 'CreateTime',
  timestampBeforeMaxMs: Infinity,
  timestampAfterMaxMs: 3_600_000,
  batchBytesMax: 1_048_588,
  uncompressedBytesMax: 1 << 24,
  keyRequired: false,
  zstdAllowed: true,
}
const text = (value: string): Uint8Array => new TextEncoder().encode(value)

function records(count: number): RecordToAppend[] {
  return Array.from({ length: count }, (_, i) => ({
    key: i % 3 === 0 ? null : text(`key ${i}`),
    value: i % 4 === 1 ? null : text(`value ${i}`),
    timestampMs: NOW_MS + ((i * 7) % 5),
    headers:
      i % 2 === 0
        ? []
        : [
            { key: text('h'), value: null },
            { key: text(''), value: text('v') },
          ],
  }))
}

function expectInvalid(bytes: Uint8Array, error: ValidationError, match: RegExp, rules = RULES): void {
  const result = validateProducedBatch(bytes, rules)
  assert(result.kind === 'invalid', `valid, but expected ${error} ${match}`)
  assert.equal(result.error, error, result.message)
  assert.equal(result.code, VALIDATION_ERRORS[error])
  assert.match(result.message, match)
}

/** Returns a copy of the batch with a modified header and a recomputed CRC. */
function changed(bytes: Uint8Array, change: (copy: Uint8Array) => void): Uint8Array {
  const copy = bytes.slice()
  change(copy)
  header.putInt32(copy, header.CRC_FIELD_POS, crc32c(copy.subarray(header.ATTRIBUTES_FIELD_POS)))
  return copy
}

/** Builds a batch from a raw payload, with `count` as its declared record count. */
function handmade(payload: readonly number[], count = 1, codec: BatchOptions['codec'] = 'none'): Uint8Array {
  const head = buildBatch(records(count), { codec }).subarray(0, header.BATCH_HEADER_BYTES)
  return assembleBatchWithCrc(head, compress(codec, Uint8Array.from(payload)))
}

test('a batch in every codec validates, stays unmodified and decodes to its records', () => {
  for (const codec of CODECS) {
    const sent = records(50)
    const batch = buildBatch(sent, { codec, producer: { producerId: 7, producerEpoch: 0, baseSequence: 5 } })
    const before = batch.slice()
    const result = validateProducedBatch(batch, RULES)
    assert(result.kind === 'valid', JSON.stringify(result))
    assert.equal(result.codec, codec)
    assert.equal(result.recordCount, 50)
    assert.equal(result.maxTimestampMs, NOW_MS + 4)
    assert.equal(result.maxTimestampRight, true)
    assert.deepEqual(batch, before)
    const read = [...recordsOf(batch, 0)]
    assert.deepEqual(
      read.map((record) => record.offset),
      sent.map((_, i) => i),
    )
    assert.deepEqual(
      read.map(({ key, value, timestampMs, headers }) => plain({ key, value, timestampMs, headers })),
      sent.map(plain),
    )
  }
})

function plain(record: RecordToAppend): unknown {
  const list = (bytes: Uint8Array | null): number[] | null => (bytes === null ? null : [...bytes])
  return {
    key: list(record.key),
    value: list(record.value),
    timestampMs: record.timestampMs,
    headers: (record.headers ?? []).map((h) => [list(h.key), list(h.value)]),
  }
}

test('any records round-trip through builder, validation and reader', async () => {
  const bytes = fc.uint8Array({ maxLength: 200 })
  const record = fc.record({
    key: fc.option(bytes),
    value: fc.option(bytes),
    timestampMs: fc.oneof(fc.integer({ min: -1, max: 2 ** 52 }), fc.constant(NOW_MS)),
    headers: fc.array(fc.record({ key: bytes, value: fc.option(bytes) }), { maxLength: 3 }),
  })
  const rules = { ...RULES, timestampAfterMaxMs: Infinity }
  await fc.assert(
    fc.property(fc.array(record, { minLength: 1, maxLength: 20 }), fc.constantFrom(...CODECS), (sent, codec) => {
      const batch = buildBatch(sent, { codec })
      const result = validateProducedBatch(batch, rules)
      assert(result.kind === 'valid', JSON.stringify(result))
      assert.equal(result.maxTimestampMs, Math.max(...sent.map((r) => r.timestampMs)))
      assert.deepEqual([...recordsOf(batch, 0)].map(plain), sent.map(plain))
    }),
  )
})

test('anything but exactly one complete v2 batch is rejected', () => {
  const batch = buildBatch(records(3))
  expectInvalid(new Uint8Array(0), 'INVALID_RECORD', /no record batch/)
  expectInvalid(Buffer.concat([batch, batch]), 'INVALID_RECORD', /exactly one/)
  expectInvalid(Buffer.concat([batch, Uint8Array.of(0)]), 'INVALID_RECORD', /exactly one/)
  for (let cut = 1; cut < batch.length; cut++) {
    expectInvalid(batch.subarray(0, cut), 'CORRUPT_MESSAGE', /cut off|batch length of/)
  }
  for (const magic of [0, 1]) {
    expectInvalid(
      changed(batch, (b) => (b[header.MAGIC_FIELD_POS] = magic)),
      'INVALID_RECORD',
      /format v[01]/,
    )
  }
  expectInvalid(
    changed(batch, (b) => (b[header.MAGIC_FIELD_POS] = 3)),
    'CORRUPT_MESSAGE',
    /magic byte 3/,
  )
  expectInvalid(batch, 'MESSAGE_TOO_LARGE', /max\.message\.bytes/, { ...RULES, batchBytesMax: batch.length - 1 })
})

test('every flipped bit is detected, except in the fields that the log stamps', () => {
  const batch = buildBatch(records(3))
  for (let bit = 0; bit < batch.length * 8; bit++) {
    const at = bit >> 3
    if (at >= header.LEADER_EPOCH_FIELD_POS && at < header.MAGIC_FIELD_POS) continue
    const copy = batch.slice()
    copy[at] = copy[at]! ^ (1 << (bit & 7))
    assert.equal(validateProducedBatch(copy, RULES).kind, 'invalid', `bit ${bit}`)
  }
})

test('header values that a client may not send are rejected', () => {
  const batch = buildBatch(records(3), { producer: { producerId: 7, producerEpoch: 1, baseSequence: 0 } })
  const with32 = (at: number, value: number): Uint8Array => changed(batch, (b) => header.putInt32(b, at, value))
  const withBits = (bits: number): Uint8Array =>
    changed(batch, (b) => header.putInt16(b, header.ATTRIBUTES_FIELD_POS, bits))
  expectInvalid(
    changed(batch, (b) => header.putInt64(b, 0, 5)),
    'INVALID_RECORD',
    /base offset .* is 5/,
  )
  expectInvalid(with32(header.RECORD_COUNT_FIELD_POS, 0), 'INVALID_RECORD', /record count .* is 0/)
  expectInvalid(with32(header.RECORD_COUNT_FIELD_POS, -1), 'INVALID_RECORD', /record count .* is -1/)
  expectInvalid(with32(header.LAST_OFFSET_DELTA_FIELD_POS, 3), 'INVALID_RECORD', /last offset delta of the batch is 3/)
  expectInvalid(with32(header.BASE_SEQUENCE_FIELD_POS, -1), 'INVALID_RECORD', /base sequence is negative \(-1\)/)
  expectInvalid(
    changed(batch, (b) => header.putInt16(b, header.PRODUCER_EPOCH_FIELD_POS, -1)),
    'INVALID_RECORD',
    /producer epoch is negative \(-1\)/,
  )
  expectInvalid(
    changed(batch, (b) => header.putInt64(b, header.PRODUCER_ID_FIELD_POS, -2)),
    'INVALID_RECORD',
    /id -2/,
  )
  expectInvalid(with32(header.PRODUCER_ID_FIELD_POS, 0x7fff_ffff), 'INVALID_RECORD', /producer id/)
  expectInvalid(with32(header.BASE_TIMESTAMP_FIELD_POS, 0x7fff_ffff), 'INVALID_TIMESTAMP', /is not within/)
  expectInvalid(with32(header.MAX_TIMESTAMP_FIELD_POS, 0x7fff_ffff), 'INVALID_TIMESTAMP', /out of range/)
  expectInvalid(withBits(header.CONTROL_BIT), 'INVALID_RECORD', /control/)
  expectInvalid(withBits(header.DELETE_HORIZON_BIT), 'INVALID_RECORD', /delete horizon/)
  expectInvalid(withBits(header.TIMESTAMP_TYPE_BIT), 'INVALID_TIMESTAMP', /LogAppendTime/)
  for (const codec of [5, 6, 7]) expectInvalid(withBits(codec), 'UNSUPPORTED_COMPRESSION_TYPE', /codec/)
  expectInvalid(buildBatch(records(1), { transactional: true }), 'INVALID_RECORD', /transactional/)
  const zstd = buildBatch(records(1), { codec: 'zstd' })
  expectInvalid(zstd, 'UNSUPPORTED_COMPRESSION_TYPE', /version 7/, { ...RULES, zstdAllowed: false })
})

test('counts and offset deltas must be exact, compressed or not', () => {
  for (const codec of CODECS) {
    const batch = buildBatch(records(4), { codec })
    const declare = (count: number): Uint8Array =>
      changed(batch, (b) => {
        header.putInt32(b, header.RECORD_COUNT_FIELD_POS, count)
        header.putInt32(b, header.LAST_OFFSET_DELTA_FIELD_POS, count - 1)
      })
    expectInvalid(declare(3), 'INVALID_RECORD', /more records than the 3/)
    expectInvalid(declare(5), 'INVALID_RECORD', /4 records, but declares 5/)
    //                     length attributes time offset key value headers
    const record = (offset: number): number[] => [12, 0, 0, offset * 2, 1, 1, 0]
    expectInvalid(handmade([...record(0), ...record(2)], 2, codec), 'INVALID_RECORD', /record 1 has the offset delta 2/)
    expectInvalid(handmade([...record(1)], 1, codec), 'INVALID_RECORD', /offset delta 1/)
    assert.equal(validateProducedBatch(handmade([...record(0), ...record(1)], 2, codec), RULES).kind, 'valid')
  }
})

test('every malformed record is refused', () => {
  const cases: readonly [string, number[], RegExp][] = [
    ['length beyond the batch', [14, 0, 0, 0, 1, 1, 0], /a record of 7 bytes/],
    ['negative length', [1, 0, 0, 0, 1, 1, 0], /a record of -1 bytes/],
    ['empty', [0], /cut off/],
    ['shorter than its fields', [10, 0, 0, 0, 1, 1, 0], /cut off/],
    ['longer than its fields', [14, 0, 0, 0, 1, 1, 0, 0], /before or after its length/],
    ['key beyond the record', [12, 0, 0, 0, 8, 1, 0], /a key of 4 bytes/],
    ['key length -2', [12, 0, 0, 0, 3, 1, 0], /a key of -2 bytes/],
    ['value beyond the record', [12, 0, 0, 0, 1, 8, 0], /a value of 4 bytes/],
    ['value length -2', [12, 0, 0, 0, 1, 3, 0], /a value of -2 bytes/],
    ['negative header count', [12, 0, 0, 0, 1, 1, 1], /-1 headers/],
    ['more headers than bytes', [14, 0, 0, 0, 1, 1, 4, 0], /2 headers/],
    ['null header key', [16, 0, 0, 0, 1, 1, 2, 1, 0], /a header key of -1 bytes/],
    ['header key beyond the record', [16, 0, 0, 0, 1, 1, 2, 8, 0], /a header key of 4 bytes/],
    ['header value beyond the record', [16, 0, 0, 0, 1, 1, 2, 0, 8], /a header value of 4 bytes/],
    ['varint of six bytes', [22, 0, 0, 0x80, 0x80, 0x80, 0x80, 0x80, 0, 1, 1, 0], /32 bits/],
    ['varint above 32 bits', [20, 0, 0, 0xfe, 0xff, 0xff, 0xff, 0x1f, 1, 1, 0], /32 bits/],
    ['varlong of eleven bytes', [32, 0, ...Array.from({ length: 10 }, () => 0x80), 0, 0, 1, 1, 0], /64 bits/],
  ]
  const readByKafka = ['key length -2', 'value length -2', 'varint above 32 bits']
  for (const [name, payload, match] of cases) {
    for (const codec of CODECS) {
      const result = validateProducedBatch(handmade(payload, 1, codec), RULES)
      assert(result.kind === 'invalid', `${name}, ${codec}`)
      assert.match(result.message, match, `${name}, ${codec}`)
      const read = () => [...recordsOf(handmade(payload, 1, codec), 0)]
      if (readByKafka.includes(name)) assert.equal(read().length, 1)
      else assert.throws(read, match, `${name}, ${codec}`)
    }
  }
  assert.equal(validateProducedBatch(handmade([12, 0, 0, 0, 1, 1, 0]), RULES).kind, 'valid')
})

test('a truncated payload is refused at every byte', () => {
  for (const codec of CODECS) {
    const batch = buildBatch(records(3), { codec })
    const head = batch.subarray(0, header.BATCH_HEADER_BYTES)
    for (let end = header.BATCH_HEADER_BYTES; end < batch.length; end++) {
      const cut = assembleBatchWithCrc(head, batch.subarray(header.BATCH_HEADER_BYTES, end))
      expectInvalid(cut, 'INVALID_RECORD', /./)
    }
  }
})

test('hostile payloads with a valid CRC never throw', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 80 }), fc.constantFrom(...CODECS), fc.boolean(), (payload, codec, raw) => {
      const head = buildBatch(records(2), { codec }).subarray(0, header.BATCH_HEADER_BYTES)
      validateProducedBatch(assembleBatchWithCrc(head, raw ? payload : compress(codec, payload)), RULES)
    }),
    { numRuns: 2000 },
  )
})

test('a payload that decompresses to more than allowed is too large', () => {
  const bomb = [{ key: null, value: new Uint8Array(1 << 20), timestampMs: NOW_MS }]
  for (const codec of CODECS.filter((each) => each !== 'none')) {
    expectInvalid(buildBatch(bomb, { codec }), 'MESSAGE_TOO_LARGE', /decompresses to more than \d+ bytes/, {
      ...RULES,
      batchBytesMax: 1 << 24,
      uncompressedBytesMax: 1 << 20,
    })
  }
})

test('errors for out-of-range timestamps and missing keys identify the records', () => {
  const at = (timestampMs: number): RecordToAppend => ({ key: text('k'), value: null, timestampMs })
  const rules = { ...RULES, timestampBeforeMaxMs: 1000, timestampAfterMaxMs: 500 }
  const edges = buildBatch([at(NOW_MS - 1000), at(NOW_MS + 500), at(-1)])
  assert.equal(validateProducedBatch(edges, rules).kind, 'valid')
  const result = validateProducedBatch(buildBatch([at(NOW_MS), at(NOW_MS - 1001), at(NOW_MS), at(NOW_MS + 501)]), rules)
  assert(result.kind === 'invalid')
  assert.equal(result.error, 'INVALID_TIMESTAMP')
  assert.deepEqual(
    result.recordErrors.map((error) => error.index),
    [1, 3],
  )
  const appendTime = { ...rules, timestampType: 'LogAppendTime' as const }
  assert.equal(validateProducedBatch(buildBatch([at(5)]), appendTime).kind, 'valid')

  const keyless = validateProducedBatch(buildBatch(records(5)), { ...RULES, keyRequired: true })
  assert(keyless.kind === 'invalid')
  assert.equal(keyless.error, 'INVALID_RECORD')
  assert.deepEqual(
    keyless.recordErrors.map((error) => error.index),
    [0, 3],
  )
})

test('a wrong maximum timestamp is reported, and corrected with a new CRC', () => {
  const batch = changed(buildBatch(records(5)), (b) => header.putInt64(b, header.MAX_TIMESTAMP_FIELD_POS, 5))
  const result = validateProducedBatch(batch, RULES)
  assert(result.kind === 'valid')
  assert.equal(result.maxTimestampRight, false)
  assert.equal(result.maxTimestampMs, NOW_MS + 4)
  setTimestamps(batch, 0, { type: 'CreateTime', maxTimestampMs: result.maxTimestampMs })
  assert.deepEqual(batch, buildBatch(records(5)))
})

test('LogAppendTime stamps type and maximum, and readers see it on every record', () => {
  const sent = buildBatch(records(5), { codec: 'lz4' })
  const batch = new Uint8Array(Buffer.concat([sent, sent, sent]))
  setTimestamps(batch, sent.length, { type: 'LogAppendTime', maxTimestampMs: NOW_MS + 99 })
  assert.deepEqual(batch.subarray(0, sent.length), sent)
  assert.deepEqual(batch.subarray(sent.length * 2), sent)
  const middle = batch.subarray(sent.length, sent.length * 2)
  assert.equal(header.crcAt(middle, 0), crc32c(middle.subarray(header.ATTRIBUTES_FIELD_POS)))
  assert.ok(header.isLogAppendTimeAt(middle, 0))
  assert.ok([...recordsOf(batch, sent.length)].every((record) => record.timestampMs === NOW_MS + 99))
  const once = batch.slice()
  setTimestamps(batch, sent.length, { type: 'LogAppendTime', maxTimestampMs: NOW_MS + 99 })
  assert.deepEqual(batch, once)
})

test('recompression keeps everything but codec, length and CRC', () => {
  const options = { producer: { producerId: 7, producerEpoch: 1, baseSequence: 9 } }
  for (const from of CODECS) {
    for (const to of CODECS) {
      const batch = copyBatchWithCodec(buildBatch(records(20), { ...options, codec: from }), 0, to)
      assert.deepEqual(batch, buildBatch(records(20), { ...options, codec: to }), `${from} to ${to}`)
    }
  }
})

test('setting the producer fields later gives the same batch as building with them', () => {
  const producer = { producerId: 2 ** 40, producerEpoch: 3, baseSequence: 0x7fff_ffff }
  const batch = buildBatch(records(3), { codec: 'gzip' })
  setProducer(batch, 0, producer)
  assert.deepEqual(batch, buildBatch(records(3), { codec: 'gzip', producer }))
})

test('varints and varlongs are exact up to the edges', async () => {
  await fc.assert(
    fc.property(fc.maxSafeInteger(), (value) => {
      const bytes = new Uint8Array(10)
      const end = putVarlong(bytes, 0, value)
      let zigzag = 0n
      for (let i = end - 1; i >= 0; i--) zigzag = (zigzag << 7n) | BigInt(bytes[i]! & 0x7f)
      assert.equal((zigzag >> 1n) ^ -(zigzag & 1n), BigInt(value))
    }),
    { examples: [[0], [-1], [63], [64], [-64], [-65], [Number.MAX_SAFE_INTEGER], [Number.MIN_SAFE_INTEGER]] },
  )
  await fc.assert(
    fc.property(fc.integer(), (value) => {
      const bytes = new Uint8Array(10)
      const other = new Uint8Array(10)
      assert.equal(putVarint(bytes, 0, value), putVarlong(other, 0, value))
      assert.deepEqual(bytes, other)
    }),
  )
  const far = { key: null, value: null }
  const batch = buildBatch([
    { ...far, timestampMs: Number.MIN_SAFE_INTEGER + 1 },
    { ...far, timestampMs: 0 },
  ])
  assert.equal([...recordsOf(batch, 0)][1]?.timestampMs, 0)
})

test("a batch that is cut short is not completed by the previous batch's decompressed bytes", () => {
  const payload = [...buildBatch(records(3)).subarray(header.BATCH_HEADER_BYTES)]
  for (const codec of CODECS) {
    for (const kept of [0, 1, payload.length >>> 1, payload.length - 1]) {
      assert.equal(validateProducedBatch(handmade(payload, 3, codec), RULES).kind, 'valid')
      expectInvalid(handmade(payload.slice(0, kept), 3, codec), 'INVALID_RECORD', /record/)
    }
  }
})

test('max.decompressed.message.bytes limits each record of a compressed batch, and no uncompressed one', () => {
  const rules = { ...RULES, decompressedRecordBytesMax: 512 }
  // The attributes, deltas and lengths inside such a record take 7 bytes.
  const sized = (bytes: number) => ({ key: null, value: new Uint8Array(bytes - 7), timestampMs: NOW_MS })
  for (const codec of CODECS) {
    assert.equal(validateProducedBatch(buildBatch([512, 512].map(sized), { codec }), rules).kind, 'valid')
    const oversized = buildBatch([10, 513].map(sized), { codec })
    if (codec === 'none') assert.equal(validateProducedBatch(oversized, rules).kind, 'valid')
    else expectInvalid(oversized, 'INVALID_RECORD', /^record 1 decompresses to 513 bytes/, rules)
  }
})

test('a summary never changes the result, whatever the rules and the damage', async () => {
  const timestampMs = fc.constantFrom(-1, NOW_MS - 11, NOW_MS - 10, NOW_MS + 10, NOW_MS + 11, Number.MAX_SAFE_INTEGER)
  const part = fc.option(fc.uint8Array({ maxLength: 20 }))
  const someRules = fc.record({
    timestampType: fc.constantFrom('CreateTime', 'LogAppendTime'),
    timestampBeforeMaxMs: fc.constantFrom(10, Infinity),
    timestampAfterMaxMs: fc.constantFrom(10, Infinity),
    uncompressedBytesMax: fc.constantFrom(30, 1000),
    decompressedRecordBytesMax: fc.constantFrom(20, undefined),
    keyRequired: fc.boolean(),
  })
  let summarized = 0
  const property = fc.property(
    fc.array(fc.record({ key: part, value: part, timestampMs }), { minLength: 1, maxLength: 3 }),
    fc.constantFrom(...CODECS.slice(1)),
    someRules,
    fc.option(fc.tuple(fc.nat(), fc.nat(255)), { freq: 2 }),
    (content, codec, changed, damage) => {
      // A batch can't hold timestamps that differ by more than 2^53.
      fc.pre(content.every((one) => Number.isSafeInteger(one.timestampMs - content[0]!.timestampMs)))
      const payload = Uint8Array.from(buildBatch(content).subarray(header.BATCH_HEADER_BYTES))
      if (damage !== null) payload[damage[0] % payload.length] = damage[1]
      const head = buildBatch(content, { codec }).subarray(0, header.BATCH_HEADER_BYTES)
      const batch = assembleBatchWithCrc(head, compress(codec, payload))
      const rules = { ...RULES, ...changed }
      const summaries = { summaryOf: summarizeCompressedBatch }
      assert.deepEqual(validateProducedBatch(batch, { ...rules, summaries }), validateProducedBatch(batch, rules))
      if (summarizeCompressedBatch(batch) !== undefined) summarized++
    },
  )
  await fc.assert(property, { numRuns: 1000 })
  assert.ok(summarized > 100)
})
