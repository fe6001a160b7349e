import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JsonWriter } from '#foundation/base/text/json-writer.ts'
import { BASE_TIMESTAMP_FIELD_POS } from '#foundation/records/batch-header.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { contentBytes } from '#foundation/records/content-bytes.ts'
import { recordsOf } from '#foundation/records/read.ts'
import { recordJson } from './record-json.ts'
import { RecordRef } from './record-ref.ts'
import { writeRecordJson } from './write-record.ts'

const PARTS = [
  ...['', '{"a":"b\\n"}\r\n', '\ufeffü\ufffd😀'].map((text) => Buffer.from(text)),
  ...Array.from({ length: 256 }, (_, byte) => Buffer.from([0x61, byte])),
]
const partAt = (i: number): Buffer => PARTS[i % PARTS.length]!
const RECORDS = PARTS.map((part, i) => ({
  key: i % 5 === 0 ? null : partAt(i + 1),
  value: i % 7 === 6 ? null : part,
  timestampMs: i === 0 ? -1 : 1_800_000_000_000 - i,
  headers: Array.from({ length: i % 3 }, (_, at) => ({ key: partAt(i + at), value: at === 0 ? partAt(i + 2) : null })),
}))

function refsOf(batch: Uint8Array): RecordRef[] {
  const refs: RecordRef[] = []
  for (let ref = RecordRef.firstIn(batch, 12, 0); ref !== undefined; ref = ref.next()) refs.push(ref)
  return refs
}

test('a record is written as its object would be, in whatever order the references are used', () => {
  const out = new JsonWriter()
  const decoded = { keyDecoded: { json: '"ü"' }, valueDecoded: { id: 1, error: 'no' } }
  for (const [compression, isClamped] of [
    ['none', false],
    ['zstd', false],
    ['none', true],
  ] as const) {
    const batch = Buffer.from(buildBatch(RECORDS, { codec: compression }))
    if (isClamped) batch.writeBigInt64BE(2n ** 60n, BASE_TIMESTAMP_FIELD_POS)
    const [refs, records] = [refsOf(batch), [...recordsOf(batch, 0)]]
    assert.equal(refs.length, RECORDS.length)
    for (const [i, record] of [...records.entries()].toReversed()) {
      const more = i % 2 === 0 ? decoded : undefined
      writeRecordJson(out, refs[i]!, more)
      const expected = { ...recordJson({ ...record, partition: 12, compression }), ...more }
      assert.equal(out.take().toString(), JSON.stringify(expected))
      assert.equal(refs[i]!.contentBytes, contentBytes(record))
      assert.equal(refs[i]!.next()?.offset, records[i + 1]?.offset)
    }
  }
})
