// Tests records as text: `produce --json` reads back what `consume --json` prints, for any bytes, and errors name the invalid line.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asOffset } from '#foundation/base/brand.ts'
import type { ConsumedRecord } from '#clients/client/consumer/consumer.ts'
import { bytesText, plural } from '#commands/cli-common/terminal/amounts.ts'
import { linesOf } from './produce/lines.ts'
import { jsonFromRecord, recordFromJson } from './record-text.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'

const read = (bytes: Uint8Array): string => new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes)
const text = (value: string): Uint8Array => new TextEncoder().encode(value)
const hex = (bytes: Uint8Array | null): string | null => (bytes === null ? null : Buffer.from(bytes).toString('hex'))
const ODD_AS_TEXT = String.raw`b\u000a\u001b[2K\u009b2K\u202e`
const DEFAULTS = { topic: 't', partition: undefined, headers: [] }

test('every record survives a round trip through JSON lines', async () => {
  const content = fc.option(fc.oneof(fc.uint8Array(), fc.string({ unit: 'binary' }).map(text)))
  const header = fc.tuple(fc.string(), fc.option(fc.string()))
  await fc.assert(
    fc.property(content, content, fc.array(header, { maxLength: 4 }), fc.nat(), (key, value, pairs, at) => {
      const headers = pairs.map(([name, of]) => ({ key: text(name), value: of === null ? null : text(of) }))
      const record: ConsumedRecord = {
        topic: 'other',
        partition: 3,
        offset: asOffset(17),
        timestampMs: at,
        key,
        value,
        headers,
      }
      const line = jsonFromRecord(record)
      assert(!line.includes('\n'))
      const back = recordFromJson(line, 1, DEFAULTS)
      assert.deepEqual([hex(back.key), hex(back.value)], [hex(key), hex(value)])
      assert.deepEqual([back.topic, back.partition, back.timestampMs], ['t', 3, at])
      assert.deepEqual(
        back.headers?.map((h) => [hex(h.key), hex(h.value)]),
        headers.map((h) => [hex(h.key), hex(h.value)]),
      )
    }),
  )
})

test('JSON lines accept non-string values and dates as text, and errors name the problem', () => {
  const take = (line: string) => recordFromJson(line, 4, DEFAULTS)
  assert.equal(hex(take('{"value": {"a": [1, true]}}').value), hex(text('{"a":[1,true]}')))
  assert.equal(take('{"timestamp": "2026-01-31T12:00:00Z"}').timestampMs, 1_769_860_800_000)
  assert.equal(take('{}').value, null)
  for (const [line, what] of [
    ['{', /line 4: invalid JSON/],
    ['[]', /line 4: not a JSON object/],
    ['{"vlaue": 1}', /line 4: unknown field "vlaue"/],
    ['{"partition": -1}', /line 4: the partition/],
    ['{"timestamp": "yesterday"}', /line 4: the timestamp yesterday is not a date/],
    ['{"timestamp": "2026-02-30"}', /line 4: the timestamp 2026-02-30: 2026-02 has 28 days/],
    ['{"timestamp": true}', /line 4: the timestamp must be milliseconds/],
    ['{"headers": 3}', /line 4: the headers/],
    ['{"headers": [["a"]]}', /line 4: each header/],
    ['{"keyBase64": 3}', /line 4: keyBase64/],
    ['{"valueBase64": "not base64!"}', /line 4: valueBase64 is not base64: "not base64!"/],
    ['{"valueBase64": "AAAAA"}', /line 4: valueBase64 is not base64/],
    ['{"valueBase64": "AA="}', /line 4: valueBase64 is not base64/],
    ['{"headersBase64": {"a": "é"}}', /line 4: a value in headersBase64 is not base64/],
    [String.raw`{"value": "cut \ud83d"}`, /line 4: "cut.* contains an unpaired surrogate/],
  ] as const) {
    assert.throws(() => take(line), what)
  }
})

test('input is cut at line feeds, wherever its chunks end', async () => {
  await fc.assert(
    fc.property(fc.array(fc.array(fc.constantFrom(10, 13, 65, 66), { maxLength: 6 })), async (chunks) => {
      const input = async function* (): AsyncGenerator<Uint8Array> {
        for (const chunk of chunks) yield Uint8Array.from(chunk)
      }
      const lines: string[] = []
      for await (const some of linesOf(input())) lines.push(...some.map(read))
      const all = Buffer.from(chunks.flat()).toString()
      const expected = all.split('\n')
      if (expected.at(-1) === '') expected.pop()
      assert.deepEqual(lines, expected)
    }),
  )
})

test('base64 is accepted in its common variants', () => {
  for (const [given, bytes] of [
    ['/+8A', 'ffef00'],
    ['_-8A', 'ffef00'],
    ['/w==', 'ff'],
    ['/w', 'ff'],
    ['/+8A\n/w==\n', 'ffef00ff'],
    ['', ''],
  ] as const) {
    const line = JSON.stringify({ valueBase64: given })
    assert.equal(hex(recordFromJson(line, 1, DEFAULTS).value), bytes, given)
  }
})

test('table columns are aligned, with numbers on the right', () => {
  const rows = [
    ['a', 1],
    ['long name', 20],
  ]
  assert.equal(textTable(['name', 'count'], rows), 'name       count\na              1\nlong name     20\n')
  assert.equal(textTable(['name', 'n'], [['東京都', 1]]), 'name    n\n東京都  1\n')
  // Control characters in client-chosen names must be escaped, so that they cannot forge or hide terminal output.
  assert.equal(textTable(['a'], [['b\n\u001b[2K\u009b2K\u202e']]).split('\n')[1], ODD_AS_TEXT)
  assert.deepEqual(
    [1, 2].map((n) => plural(n, 'record')),
    ['1 record', '2 records'],
  )
  assert.deepEqual([1, 999, 1000, 2_500_000].map(bytesText), ['1 byte', '999 bytes', '1.0 kB', '2.5 MB'])
})

test('JSON lines preserve numbers exactly, and binary headers', () => {
  const line = '{"key": 12345678901234567891, "value": {"id": 9007199254740993, "price": 1.10}}'
  const record = recordFromJson(line, 1, DEFAULTS)
  assert.equal(Buffer.from(record.key!).toString(), '12345678901234567891')
  assert.equal(Buffer.from(record.value!).toString(), '{"id":9007199254740993,"price":1.10}')
  const headers = [{ key: text('offset'), value: Uint8Array.of(0, 0xff, 0xfe, 7) }]
  const consumed = { topic: 't', partition: 0, offset: asOffset(1), timestampMs: 1, key: null, value: null }
  const printed = jsonFromRecord({ ...consumed, headers })
  const again = recordFromJson(printed, 1, DEFAULTS)
  assert.equal(hex(again.headers?.[0]?.value ?? null), '00fffe07')
})
