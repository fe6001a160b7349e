// Tests that JSON lines yield the same records in any file encoding, that errors name the line, and that plain lines are sent as raw
// bytes unless --trim is given.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { type InputFormat, readInputRecords } from './record-input.ts'

const PLAIN: InputFormat = {
  topic: 't',
  kind: undefined,
  keyColumn: undefined,
  delimiter: undefined,
  trim: false,
  encoding: undefined,
  keySeparator: undefined,
  partition: undefined,
  headers: [],
}
const JSON_LINES: InputFormat = { ...PLAIN, kind: 'json' }
const TRIMMED: InputFormat = { ...PLAIN, trim: true }

/** Returns each record's key and value as a string with one character per byte. */
async function read(input: string | Uint8Array, format: InputFormat, chunkBytes = 1000) {
  const bytes = Buffer.from(input)
  const chunks = async function* (): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes)
  }
  const all: [string | null, string | null][] = []
  const text = (part: Uint8Array | null): string | null => (part === null ? null : Buffer.from(part).toString('latin1'))
  for await (const records of readInputRecords(chunks(), format)) {
    for (const { key, value } of records) all.push([text(key), text(value)])
  }
  return all
}

test('plain lines are bytes, with a key before the separator', async () => {
  const bytes = Uint8Array.of(0xef, 0xbb, 0xbf, 0xff, 0, 32, 13, 10, 10, 58, 58, 1)
  assert.deepEqual(await read(bytes, PLAIN), [
    [null, '\xef\xbb\xbf\xff\0 \r'],
    [null, ''],
    [null, '::\x01'],
  ])
  const keyed = { ...PLAIN, keySeparator: '::' }
  assert.deepEqual(await read('a::b::c \n::\n', keyed), [
    ['a', 'b::c '],
    ['', ''],
  ])
  await assert.rejects(read('a::1\nno separator', keyed), /line 2 has no key separator "::"/)
})

test('a probable mistake in plain lines is pointed out once', async () => {
  const seconds =
    'line 1: the timestamp 1798033569 is read as milliseconds, which is a date in 1970; if it is in seconds, put it in quotes'
  for (const [text, remarks, format = PLAIN] of [
    ['a\nb\n', []],
    ['{"timestamp":1798033569}\n{"timestamp":1798033570}', [seconds], JSON_LINES],
    ['{"timestamp":"1798033569"}\n{"timestamp":1798033569000}', [], JSON_LINES],
    [
      'a\nb\r\nc\r\n',
      ['line 2 ends with a carriage return, which is sent unchanged; use --trim to read lines as text'],
    ],
    [
      '\uFEFFa\r\nb\r\n',
      ['line 1 begins with a byte order mark, which is sent unchanged; use --trim to read lines as text'],
    ],
  ] as const) {
    const heard: string[] = []
    const input = async function* (): AsyncGenerator<Uint8Array> {
      yield Buffer.from(text)
    }
    const records = readInputRecords(input(), format, { remark: (remark) => heard.push(remark) })
    for await (const _ of records);
    assert.deepEqual(heard, remarks)
  }
})

test('trimmed lines are text', async () => {
  const saved = Buffer.from('\uFEFF a b \r\n\r\n\tc\r\n \r\nd', 'utf16le')
  assert.deepEqual(await read(saved, TRIMMED), [
    [null, 'a b'],
    [null, 'c'],
    [null, 'd'],
  ])
  assert.deepEqual(await read(' k : v\r\n\r\nempty\t:\r\n', { ...TRIMMED, keySeparator: ':' }), [
    ['k', 'v'],
    ['empty', ''],
  ])
  const latin1 = Buffer.from('caf\xe9\n', 'latin1')
  await assert.rejects(read(latin1, TRIMMED), /line 1: this is not UTF-8 text.*"café"/)
  assert.deepEqual(await read(latin1, { ...TRIMMED, encoding: 'latin1' }), [[null, 'caf\xc3\xa9']])
})

test('JSON lines yield the same records however the file was saved', async () => {
  const line = fc.tuple(
    fc.string({ unit: 'grapheme' }),
    fc.constantFrom('', ' ', '\t', '\u00A0', '\uFEFF'),
    fc.constantFrom('', '\n', ' \n \n'),
  )
  await fc.assert(
    fc.property(
      fc.array(line, { maxLength: 5 }),
      fc.constantFrom('\n', '\r\n', '\r', '\r\r\n'),
      fc.constantFrom<BufferEncoding>('utf8', 'utf16le'),
      fc.record({ mark: fc.boolean(), lastEnd: fc.boolean(), chunkBytes: fc.integer({ min: 1, max: 9 }) }),
      async (lines, lineEnd, encoding, { mark, lastEnd, chunkBytes }) => {
        const expected = lines.map(([value]) => [null, Buffer.from(value).toString('latin1')])
        const text = lines
          .map(([value, space, blank]) => `${JSON.stringify({ value })}${space}\n${blank}`)
          .join('')
          .replace(lastEnd ? '' : /\n$/, '')
          .replaceAll('\n', lineEnd)
        const saved = Buffer.from(mark ? `\uFEFF${text}` : text, encoding)
        assert.deepEqual(await read(saved, JSON_LINES, chunkBytes), expected)
      },
    ),
  )
})

test('arrays and multi-line objects are accepted too', async () => {
  const objects = [
    { key: 'a', value: { n: 1 } },
    { key: 'b', value: 'x' },
  ]
  const expected = [
    ['a', '{"n":1}'],
    ['b', 'x'],
  ]
  for (const text of [JSON.stringify(objects), JSON.stringify(objects, undefined, 2)]) {
    assert.deepEqual(await read(text, JSON_LINES), expected)
  }
  const pretty = objects.map((one) => JSON.stringify(one, undefined, 2)).join('\r\n')
  assert.deepEqual(await read(pretty, JSON_LINES), expected)
  const count = process.env['EXHAUSTIVE_TESTS'] === undefined ? 20_000 : 200_000
  const many = `[${'{"value":1},'.repeat(count)}{"value":2}]`
  assert.equal((await read(many, JSON_LINES, 5 * count)).length, count + 1)
  await assert.rejects(read('[\n{"value":1},\n{"valu":2}]', JSON_LINES), /line 3: unknown field/)
  await assert.rejects(read('[{"value":1},\n{"value":', JSON_LINES), /line 2: .* is never closed/)
})

test('errors have the line number that an editor shows', async () => {
  for (const lineEnd of ['\n', '\r\n', '\r']) {
    const text = ['{"value":"1"}', '', '{"value":"2"}', '{"value":'].join(lineEnd)
    await assert.rejects(read(text, JSON_LINES), /^Failure: line 4: invalid JSON/)
  }
  const latin1 = Buffer.from('{"value":"1"}\n\n{"value":"Caf\xe9 cr\xe8me"}\n', 'latin1')
  await assert.rejects(read(latin1, JSON_LINES), /line 3: this is not UTF-8.*Café crème/)
  assert.deepEqual((await read(latin1, { ...JSON_LINES, encoding: 'latin1' })).length, 2)
})
