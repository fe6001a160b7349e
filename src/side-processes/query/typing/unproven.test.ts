import assert from 'node:assert/strict'
import { test } from 'node:test'
import { askEngine, topicOfValues } from '../testing/engine-in-process.ts'
import { checkExcludedRecord } from '../testing/excluded-record.ts'

test('a record that the filter excludes does not change an answer silently', async () => {
  for (let seed = 1; seed <= 12; seed++) {
    const { kind, text } = await checkExcludedRecord(seed, askEngine)
    assert.notEqual(kind, 'wrong', text)
  }
})

test('an index means one element, or the query says that it may not', async () => {
  const t = topicOfValues([{ n: 1, l: [7], d: { l: ['a', 'b'], m: ['c', 'd'] } }, { d: 'oops' }])
  for (const [select, outcome] of [
    ['d.l[n]', /Error.*computed index is ambiguous/],
    ['d.l[0], d.m[1]', /Error.*"d.m".*ambiguous/],
    ['d.l[0], d.l[1]', /^a,b .*count from 0/],
    ['l[0]', /Error.*first element is \[1\], not \[0\]/],
    ['list_extract(d.l, n), d.l ->> n, d.l[-1], l[n]', /^a,b,b,7 $/],
  ] as const) {
    const answer = askEngine({ t }, `SELECT ${select} FROM t WHERE n = 1`)
    assert.match(await answer.then(({ rows, warnings }) => `${rows.join()} ${warnings.join()}`, String), outcome)
  }
})

test('a number in quotes equals a string by its text, and a number by its value', async () => {
  const t = topicOfValues(['1.10', '1.1', 1.1, 2, 'x'].map((v, n) => ({ n, v })))
  const { rows, warnings } = await askEngine({ t }, "SELECT n FROM t WHERE v = '1.10'")
  assert.deepEqual([rows.flat(), warnings], [['0', '2'], []])
})

test('the casts that the warnings advise end them', async () => {
  const t = topicOfValues([
    { v: '010', ts: '2026-03-02T10:00:00Z' },
    { v: 9, ts: '2026-03-02T11:00:00+01:00' },
  ])
  assert.equal((await askEngine({ t }, 'SELECT max(v), count(DISTINCT ts) FROM t')).warnings.length, 2)
  const { rows, warnings } = await askEngine(
    { t },
    'SELECT max(TRY_CAST(v AS DOUBLE)), max(v::VARCHAR), count(DISTINCT ts::TIMESTAMPTZ), count(DISTINCT ts::VARCHAR) FROM t',
  )
  assert.deepEqual([rows, warnings], [[['10', '9', '1', '2']], []])
})
