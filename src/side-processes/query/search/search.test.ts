import assert from 'node:assert/strict'
import { test } from 'node:test'
import { askEngine, type MemoryRecord, type MemoryTopic, searchInProcess } from '../testing/engine-in-process.ts'
import { searchSql } from './sql.ts'
import { literalTermWarning, SEARCH_TERMS_MAX, searchTermsOf, searchTermsProblem, type TextSearch } from './terms.ts'

const TOPIC = 'app.logs-1'
const RECORDS: readonly (readonly [key: string | null, value: string | null, header?: [string, string | null]])[] = [
  ['user-7', 'Login TIMEOUT after 30 s'],
  [null, 'timeout during login'],
  ['ÄRGER', null],
  [null, String.raw`{"id":4711,"path":"C:\\temp","said":"it's \"50%\""}`],
  ['login', 'ok', ['Trace', 'abc123']],
  [null, 'a\0b 500', ['empty', null]],
  ['ΟΔΟΣ', 'νομος'],
  [null, '{\n  "total": 12,\n  "city": "Mu\u0308nchen",\n  "road": "Hauptstraße\u00a05"\n}'],
  [null, String.raw`{"doc":"{\"name\":\"J\\u00d6rg\",\"url\":\"a\\/b\"}","note":"reset\nby  peer in İzmir"}`],
  [null, String.raw`{"message":"relation \"orders\" does not exist","ids":[1, 2]}`],
  [null, 'relation "orders" does not exist\nin D:\\new/é😀'],
  [null, String.raw`sent {"q":"a\u003db\u0026c"}`],
]

const bytesOf = (text: string | null): Buffer | null => (text === null ? null : Buffer.from(text))

const records = RECORDS.map(([key, value, header], offset): MemoryRecord => {
  const headers = header === undefined ? [] : [{ key: Buffer.from(header[0]), value: bytesOf(header[1]) }]
  return { partition: offset % 2, timestampMs: 1000 * offset, key: bytesOf(key), value, headers }
})

type SearchCase = readonly [text: string, offsets: readonly number[], more?: Partial<TextSearch>]

/** Also checks that each search's SQL has the same answer. */
async function assertHits(cases: readonly SearchCase[], topic: MemoryTopic = { records }): Promise<void> {
  const searches = cases.map(([text, , more]) => ({ topic: TOPIC, terms: searchTermsOf(text), ...more }))
  const union = searches.map((search, i) => `SELECT ${i}, * FROM (${searchSql(search)})`).join(' UNION ALL ')
  // Without a sample, the query has no fields either.
  const queried = await askEngine({ [TOPIC]: { ...topic, sample: 0 } }, union)
  for (const [i, [text, offsets]] of cases.entries()) {
    const { names, types, rows } = await searchInProcess(topic, searches[i]!)
    assert.deepEqual(
      rows.map(([, offset]) => Number(offset)),
      offsets,
      text,
    )
    const expected = queried.rows.filter(([index]) => index === String(i)).map((row) => row.slice(1))
    assert.deepEqual([names, types, rows], [queried.names.slice(1), queried.types.slice(1), expected], text)
  }
}

test('each word or phrase must occur in the key, the value or a header, ignoring case', async () => {
  await assertHits(
    Object.entries({
      'login timeout': [0, 1],
      '"login timeout"': [0],
      'USER-7 timeout': [0],
      ärger: [2],
      'login trace=ABC': [4],
      empty: [5],
      'οδος ΝΟΜΟΣ': [6],
      value: [],
    }),
  )
})

test('a term matches every spelling that reads the same', async () => {
  await assertHits(
    Object.entries({
      '"total":12,"city"': [7],
      MÜNCHEN: [7],
      '"hauptstrasse 5"': [7],
      '{"name":"jörg" a/b': [8],
      '"reset by peer" izmir': [8],
      '"total":2': [],
      '"resetby peer"': [],
      jürg: [],
    }),
  )
})

test('a term may have quotes, and the escapes and spaces of the text that it was copied from', async () => {
  await assertHits([
    [String.raw`"relation \"orders\" does not exist"`, [9, 10]],
    ['"relation "orders" does not exist"', [9, 10]],
    ['"relation "orders"" "does not"', [9, 10]],
    [String.raw`"relation \"order\" does"`, []],
    [String.raw`"\"message\" : \"relation" [1,2]`, [9]],
    [String.raw`exist\nin "D:\" "new" D:\\new\/\u00e9\ud83d\ude00`, [10]],
    ['"does\tnot\nexist"', [9, 10]],
    ['a=b b&c', [11]],
    [String.raw`\ud83d \u005c \U0041`, []],
  ])
})

test('the syntax of other search engines is named', () => {
  for (const text of ['a OR b', 'time*', '-debug', 'level:error', '"login timeout', "'a b'", '“a b”']) {
    assert.match(literalTermWarning(searchTermsOf(text)) ?? '', /as it is written/, text)
  }
  assert.equal(literalTermWarning(searchTermsOf('"a b" "id":4711 -5 http://x 12:30 or')), undefined)
})

test('no character of a term has a meaning in SQL or in a pattern', async () => {
  await assertHits([
    ...['"id":4711', String.raw`C:\temp`, "it's", '50%', `s "50%"`].map((text) => [text, [3]] as const),
    ...["')) OR true --", 'l_gin', '.*', 'log%'].map((text) => [text, []] as const),
    ['a\0b', [5]],
  ])
})

test('times, partitions and the limit narrow a search', async () => {
  await assertHits([
    ['login', [1, 4], { sinceMs: 1000 }],
    ['login', [0, 1], { untilMs: 4000 }],
    ['login', [0], { limit: 1 }],
    ['login', [0, 4], { partitions: [0] }],
  ])
  const absent = { topic: TOPIC, terms: ['login'], partitions: [4] }
  await assert.rejects(searchInProcess({ records }, absent), /has only partitions 0 to 3/)
})

test('a hit shows what SQL shows of schemas, invalid text, odd times and undecodable values', async () => {
  const schemas = [{ type: 'AVRO', text: '"string"', references: [] }] as const
  const header = { key: Buffer.from('a "wanted" \xff', 'latin1'), value: Buffer.of(0xff) }
  const odd: MemoryRecord[] = [
    { value: Buffer.from('\0\0\0\0\x01\x0cwanted'), timestampMs: -1 },
    { value: Buffer.from('\0\0\0\0\x09wanted'), timestampMs: 9e15 },
    { value: Buffer.from('["wanted, and cut: \xc3"]', 'latin1'), timestampMs: -7e13 },
    { value: String.raw`["\u0077anted\ud83d\ude00\ud83d\u000a\u0001\u0022\/"]`, timestampMs: 2 ** 53 - 1 },
    { value: null, headers: [header, { key: Buffer.alloc(0), value: null }] },
  ]
  await assertHits(
    [
      ['wanted', [0, 1, 2, 3, 4]],
      ['wanted', [2, 4], { untilMs: 1 }],
    ],
    { records: odd, schemas },
  )
})

test('a near miss takes no exponential time, and a long term overflows no table', async () => {
  const quotes = String.raw`\"`.repeat(100)
  const long = Array.from({ length: 500 }, (_, i) => i).join('é')
  const topic = { records: [`${quotes}y`, `${'\\'.repeat(100_000)}y`, long].map((value) => ({ value })) }
  const found = async (term: string) => (await searchInProcess(topic, { topic: TOPIC, terms: [term] })).rows.length
  assert.deepEqual([await found(`${quotes}x`), await found(`${quotes}y`), await found(long.toUpperCase())], [0, 1, 1])
})

test('a term is found at every position, also across the name and the value of a header', async () => {
  for (const term of ['k', 'ab', 'a=b', 'aab=ab', 'Жук=ЖУК', 'abcdefghijklmnopqrstu=vwxyz']) {
    const texts = Array.from(
      { length: 80 },
      (_, i) => `${'a'.repeat(i >> 2)}${term.toLowerCase()}${'.'.repeat(3 * (i & 3))}`,
    )
    const inHeaders = texts.map((text) => {
      const [name, value = ''] = text.split('=')
      return { value: null, headers: [{ key: Buffer.from(name!), value: Buffer.from(value) }] }
    })
    const topic = { records: [...texts.map((value) => ({ value })), ...inHeaders] }
    assert.equal((await searchInProcess(topic, { topic: TOPIC, terms: [term] })).rows.length, 160, term)
  }
})

test('an empty search and one of too many words are refused', () => {
  const words = Array.from({ length: SEARCH_TERMS_MAX + 1 }, (_, i) => `w${i}`)
  assert.match(searchTermsProblem(searchTermsOf(' "" ')) ?? '', /at least one word/)
  assert.match(searchTermsProblem(words) ?? '', /at most 32/)
  assert.equal(searchTermsProblem(words.slice(1)), undefined)
})
