// Tests that JSON lines yield the same records in any file encoding, that errors name the line, and that a document is never cut
// into lines.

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

test('a text file gives the records of the clean file, unless --lines asks for its bytes', async () => {
  const values = async (input: string, format: InputFormat, chunkBytes?: number) =>
    (await read(input, format, chunkBytes)).map(([, value]) => value)
  const objects = ['{"id":9007199254740993,"note":"a \\" }  b"}', '{"list":[{"n":1.0}]}']
  const indented = objects.map((text) => text.replaceAll(/(?<=[[{,])(?=["{])|(?=}$)/g, '\n  '))
  for (const text of [
    objects.join('\n\n'),
    indented.join('\n'),
    `[\n${indented.join()}\n]`,
    `${objects[0]}\n${indented[1]}`,
  ]) {
    for (const saved of [text, `\uFEFF\n${text}\n\n`.replaceAll('\n', '\r\n')]) {
      for (const format of [PLAIN, TRIMMED]) assert.deepEqual(await values(saved, format, 7), objects, saved)
    }
  }
  for (const text of [
    '\n a \n\nb',
    '[INFO] up\n{\n}',
    '[2026-01-31] up,',
    '<a>1</a>',
    '[1,2]',
    '{"id":',
    '# a\nb',
    ' ',
  ])
    assert.deepEqual(await values(text, PLAIN), text.split('\n'))
  assert.deepEqual(await values(`[${objects.join()}]`, { ...PLAIN, path: 'minified.json' }), objects)
  assert.deepEqual(await values('{\r\n}', { ...PLAIN, lines: true }), ['{\r', '}'])
})

test('input whose lines are not records is refused', async () => {
  for (const [input, expected, format = PLAIN] of [
    ['[\n1,\n2]', /line 2: expected a JSON object; use --whole/],
    ['{\n"a": 1,\n}', /line 1: .* not valid JSON/],
    ['[\n{"a": 1},', /array is never closed/],
    ['{"a":1\n{"a":2}}', /line 1: .* never closed/],
    ['```json\n{"a":1}', /line 1 is not part of the JSON/],
    ['// a\n{\n}', /line 1 is not part of the JSON/],
    ['<?xml version="1.0"?><a>\n</a>', /XML document/],
    ['%PDF-1.7\n', /binary file/],
    ['{"a":1}\r{"a":2}\r', /carriage returns.*--trim/],
    [Buffer.from('\uFEFFa\nb', 'utf16le'), /UTF-16.*--trim/],
    ['{"topic":"t","partition":0,"offset":0,"timestamp":1}', /use --json/],
    ['id,line2\n1,2', /use --csv/, { ...PLAIN, path: 'a.csv' }],
    ['{"timestamp":1798033569}', /line 1: .* in 1970; put seconds in quotes/, JSON_LINES],
    ['{"timestamp":46085}', /in 1970/, JSON_LINES],
  ] as const) {
    await assert.rejects(read(input, format), expected)
  }
  const meant = ['{"timestamp":"1798033569"}', '{"timestamp":46085}', '{"offset":0,"timestamp":1798033569}']
  assert.equal((await read(meant.join('\n'), JSON_LINES)).length, 3)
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
  await assert.rejects(read(latin1, TRIMMED), /line 1: this is not UTF-8 text.*--encoding windows-1252/)
  const unmarked = Buffer.from('a\nb', 'utf16le')
  await assert.rejects(read(unmarked, TRIMMED), /line 1: this is not UTF-8 text.*--encoding utf-16le/)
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
        const format = mark || encoding === 'utf8' ? JSON_LINES : { ...JSON_LINES, encoding: 'utf-16le' }
        assert.deepEqual(await read(saved, format, chunkBytes), expected)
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
  await assert.rejects(read(latin1, JSON_LINES), /line 3: this is not UTF-8/)
  assert.deepEqual((await read(latin1, { ...JSON_LINES, encoding: 'latin1' })).length, 2)
})
