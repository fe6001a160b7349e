import assert from 'node:assert/strict'
import { test } from 'node:test'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import { askEngine, type MemoryTopic, topicOfValues } from '../testing/engine-in-process.ts'

/** Each answer is written as its rows, separated by `;`. Any warning must match `allowed`. */
async function assertAnswers(
  t: MemoryTopic,
  answers: Readonly<Record<string, string>>,
  allowed?: RegExp,
): Promise<void> {
  const actual: Record<string, string> = {}
  for (const sql of Object.keys(answers)) {
    actual[sql] = await askEngine({ t }, sql).then(
      ({ rows, warnings }) =>
        [
          rows.map((row) => row.map(String).join(' ')).join('; '),
          ...warnings.filter((one) => allowed?.test(one) !== true),
        ].join('\n'),
      String,
    )
  }
  assert.deepEqual(actual, answers)
}

const EVENTS = topicOfValues([
  { n: 1, data: { state: 'open', amount: 0.4, ok: true, tags: ['a', 'b'], items: [{ price: 9 }, { price: 10 }] } },
  { n: 2, data: { state: 'open', amount: 100, ok: false, tags: [], body: '{"k":7}', id: 5 } },
  '{"n":3,"data":{"state":"closed","amount":9.5,"ok":null,"id":9007199254740993}}',
  { n: 4, data: [] },
])

test('a path into JSON has the type of its values, wherever the query takes it', () =>
  assertAnswers(EVENTS, {
    "SELECT count(*) FILTER (data.state LIKE 'op%'), count(*) FILTER (data.amount > 0), max(data.amount), sum(data.amount) FROM t":
      '2 3 100 109.9',
    "SELECT max(data['amount']), max((data).amount), max(t.data.amount), max(data->'amount'), max(data->>'$.amount'), max(data.id) FROM t":
      '100 100 100 100 100 9007199254740993',
    'SELECT count(data.ok), count(*) FILTER (data.ok), count(*) FILTER (data.ok IS NULL), max(data.state.upper()) FROM t':
      '2 1 2 OPEN',
    'SELECT data.amount FROM t ORDER BY 1 DESC NULLS LAST LIMIT 2': '100; 9.5',
    "SELECT n FROM t WHERE data->>'amount' > '50' OR data.state IN ('closed', '[bot]', 'null') ORDER BY data->'amount'":
      '3; 2',
    'WITH c(d) AS (SELECT data FROM t) SELECT max(x) FROM (SELECT d.amount AS x FROM c UNION ALL SELECT 1)': '100',
    'SELECT a.n FROM t a JOIN (SELECT * RENAME (data AS e) FROM t) b ON a.data.amount > b.e.amount AND b.n = 3': '2',
    'SELECT data.state, count(*), data.state::JSON FROM t GROUP BY data.state HAVING data.state IS NOT NULL ORDER BY ALL':
      'closed 1 "closed"; open 2 "open"',
    "SELECT max(i.price), max(len(data.tags)), bool_or('b' IN data.tags) FROM t, unnest(data.items) u(i)": '10 2 true',
    'SELECT [x.price FOR x IN data.items IF x.price > 9], list_max(list_transform(data.items, lambda x: x.price)) FROM t LIMIT 1':
      '[10] 10',
    "SELECT coalesce(data.state, 'none'), CASE WHEN n > 0 THEN data.amount END > 9.6 FROM t OFFSET 2":
      'closed false; none null',
    'SELECT n FROM t WHERE data.amount = (SELECT max(data.amount) FROM t) AND data.amount IN (SELECT data.amount FROM t)':
      '2',
    "SELECT max(data.body->>'k'), max(_kafka_value->>'$.data.amount') FROM t": '7 100',
  }))

test('queries that treat a path as JSON keep their results and their column names', async () => {
  await assertAnswers(
    EVENTS,
    {
      "SELECT data.state->>'$', data->'state', json_type(data.amount), data.amount::DOUBLE, data.items[0].price FROM t LIMIT 1":
        'open "open" DOUBLE 0.4 9',
      "SELECT count(*) FILTER (data.state = '\"open\"'), count(*) FILTER (data = '[]'), count(*) FILTER (data.amount LIKE '9%') FROM t":
        '2 1 1',
      "SELECT s->>'$' FROM (SELECT data.state AS s FROM t) LIMIT 1": 'open',
    },
    /count from 0|a comparison|LIKE takes 1 as 1.0/,
  )
  const { names, types } = await askEngine({ t: EVENTS }, "SELECT data.amount, data['state'], data.tags, data FROM t")
  assert.deepEqual(names, ['amount', `"data"['state']`, 'tags', 'data'])
  assert.deepEqual(types, ['DOUBLE', 'VARCHAR', 'JSON', 'JSON'])
})

test('a field of mixed types is read as the expression needs it, or the query names the value that is in the way', async () => {
  const t = topicOfValues([
    { v: 9.5, s: 200 },
    { v: '100', s: 'OK' },
    { v: 0.4, s: 31 },
  ])
  await assertAnswers(
    t,
    {
      "SELECT max(v), sum(v), count(*) FILTER (v > 0), count(*) FILTER (s = 'OK'), count(*) FILTER (lower(s) LIKE 'o%') FROM t":
        '100 109.9 3 1 1',
      'SELECT s FROM t ORDER BY s': '31; 200; "OK"',
      'SELECT max(s) FROM t WHERE v < 50': '200',
    },
    /the result of (max|ORDER BY) may depend/,
  )
  await assert.rejects(askEngine({ t }, 'SELECT max(s) FROM t'), /"s" of t is used as a number, but has the value "OK"/)
})

test("the members of an Avro union are typed, also inside the union's wrapper", () => {
  const paid = { type: 'record', name: 'Paid', fields: [{ name: 'amount', type: ['long', 'double'] }] }
  const late = { type: 'record', name: 'Late', fields: [] }
  const text = JSON.stringify({ type: 'record', name: 'Entry', fields: [{ name: 'event', type: [paid, late] }] })
  const values = [[0, 0, 18], [0, 0, 200, 1], [2]].map((bytes) => frameWithSchemaId(1, Uint8Array.from(bytes)))
  const t = { ...topicOfValues(values), schemas: [{ type: 'AVRO', text, references: [] }] as const }
  return assertAnswers(t, { 'SELECT max(event.Paid.amount), sum(event.Paid.amount) FROM t': '100 109' })
})

const TIMES = ['2026-03-02T11:00:00+02:00', '2026-03-02T10:00:00Z', '2026-03-02T10:00:00.5Z', '2026-03-02 10:20:00,250']
const LOG = topicOfValues(TIMES.map((ts, n) => ({ n, ts, d: n === 0 ? { ts, x: 1 } : { ts } })).toReversed())

test('ISO 8601 text is compared as a time, and keeps its spelling', () =>
  assertAnswers(
    LOG,
    {
      "SELECT n FROM t WHERE ts BETWEEN '2026-03-02 10:00:00' AND '2026-03-02 10:15:00' ORDER BY ts": '1; 2',
      'SELECT min(ts), max(d.ts), arg_min(n, ts), min(greatest(ts, d.ts)) FROM t': `${TIMES[0]} ${TIMES[3]} 0 ${TIMES[0]}`,
      "SELECT count(*) FILTER (ts >= '2026-03-02 10'), count(*) FILTER (ts < '2026-04'), count(*) FILTER (ts LIKE '%T10%') FROM t":
        '3 4 2',
      "SELECT n FROM t WHERE ts IN ('2026-03-02 09:00:00', 'x') OR ts = TIMESTAMP '2026-03-02 10:00:00' ORDER BY n":
        '0; 1',
      "SELECT count(*) FROM t WHERE ts > TIMESTAMPTZ '2026-03-02 11:00:00Z' - INTERVAL 1 HOUR AND ts > _kafka_timestamp":
        '2',
      "SELECT date_trunc('hour', ts) AS h, count(*) FROM t GROUP BY h ORDER BY h":
        '2026-03-02T09:00:00.000Z 1; 2026-03-02T10:00:00.000Z 3',
      'SELECT ts, count(*) FROM t GROUP BY ALL ORDER BY ts LIMIT 1': `${TIMES[0]} 1`,
      'SELECT n % 2, min(ts) AS m FROM t GROUP BY ALL ORDER BY m LIMIT 1': `0 ${TIMES[0]}`,
      'SELECT n, ts FROM t UNION SELECT n, d.ts FROM t ORDER BY 2 LIMIT 1': `0 ${TIMES[0]}`,
      'SELECT list(n ORDER BY ts), max(r) FROM (SELECT *, n * row_number() OVER (ORDER BY ts DESC) AS r FROM t)':
        '[0,1,2,3] 4',
      'SELECT DISTINCT ON (n % 1) n FROM t ORDER BY ts': '0',
      'SELECT n FROM t WHERE ts <= ALL (SELECT ts FROM t)': '0',
    },
    /which (GROUP BY|UNION) tells apart/,
  ))

test('clauses with rules of their own survive the rewrite', async () => {
  await assertAnswers(LOG, {
    'SELECT count(*) OVER (ORDER BY ts RANGE INTERVAL 30 MINUTE PRECEDING) FROM t ORDER BY n': '1; 1; 2; 3',
    "SELECT count(*) FROM t WHERE ts > '2026-03-02 10:00' USING SAMPLE 100 PERCENT (bernoulli, 1)": '2',
  })
  await assertAnswers(EVENTS, {
    'SELECT percentile_disc(0.1) WITHIN GROUP (ORDER BY data.amount DESC), mode() WITHIN GROUP (ORDER BY data.state) FROM t':
      '100 open',
  })
  await assert.rejects(askEngine({ t: LOG }, "SELECT max(COLUMNS('ts')) FROM t"), /"ts" of t .* COLUMNS would compare/)
})

test('nanoseconds count, also beside the year 1', () =>
  assertAnswers(
    topicOfValues(
      ['0001-01-01T00:00:00Z', '2026-03-02T10:00:00.0000009Z', '2026-03-02T10:00:00.00000095Z'].map((ts, n) => ({
        n,
        ts,
      })),
    ),
    {
      "SELECT list(n ORDER BY ts), count_if(ts > '2026-03-02 10:00:00.0000009'), count_if(ts = '2026-03-02 10:00:00') FROM t":
        '[0,1,2] 1 0',
    },
  ))

test('what cannot be typed is reported', async () => {
  const t = topicOfValues(['{"d":{"Total":1,"l":[1,2],"big":0.12345678901234567891}}', { d: [] }])
  for (const [sql, warning] of [
    ['SELECT d.total FROM t', /"d.total" of t is in no record.*did you mean "Total"/],
    ['SELECT d.l[1] FROM t', /"d.l" of t is JSON, whose indexes count from 1/],
    ['SELECT d.big FROM t', /"d.big" of t has numbers .* rounded/],
  ] as const) {
    assert.match((await askEngine({ t }, sql)).warnings.join('\n'), warning, sql)
  }
})

test('the index 0 of a list fails instead of giving NULL', async () => {
  const t = topicOfValues([{ tags: ['a', 'b'] }])
  await assert.rejects(askEngine({ t }, 'SELECT tags[0] FROM t'), /"tags" of t is a list, whose first element is \[1\]/)
  await assertAnswers(t, { 'SELECT tags[1] FROM t': 'a' })
})

test('equal instants are ordered by the next key', () =>
  assertAnswers(
    topicOfValues(['2026-03-02T10:00:00+02:00', '2026-03-02T08:00:00Z', 'b', 'a'].map((ts, n) => ({ n, ts }))),
    { 'SELECT n FROM t ORDER BY ts, n': '0; 1; 3; 2' },
  ))

test('a value that is no boolean fails with the name of its field, and with remedies that work', async () => {
  const t = topicOfValues([
    { pure: false, by: 'a' },
    { pure: ['x'], by: { name: 'b' } },
    { pure: true },
    { pure: null },
  ])
  for (const condition of ['pure = false', 'NOT pure']) {
    await assert.rejects(
      askEngine({ t }, `SELECT 1 FROM t WHERE ${condition}`),
      /"pure" of t is used as a boolean.*TRY_CAST/,
    )
  }
  await assertAnswers(t, {
    'SELECT count(*) FROM t WHERE TRY_CAST(pure AS BOOLEAN) = false': '1',
    "SELECT count(*) FROM t WHERE (pure ->> '$') = 'false'": '1',
    "SELECT count(*) FROM t WHERE pure = 'false'": '1',
    'SELECT count("by".name) FROM t': '1',
  })
})

test('times that would be compared as text, or not at all, fail the query', async () => {
  const others = [
    '28/Feb/2026:10:00:00 +0000',
    'Sat, 28 Feb 2026 10:00:00 GMT',
    'Mar  2 10:00:00',
    '2026-03-02T10:00:00+01:00[Europe/Paris]',
    '2026-03-02 10:00:00 +0100 CET',
    '2/28/2026',
    '28.02.2026 10:00',
    '20260302T100000Z',
  ]
  const row = { ...Object.fromEntries(others.map((text, i) => [`f${i}`, text])), at: TIMES[0], unix: '1772445600' }
  const t = topicOfValues([
    { f0: '-', mixed: 1772445600, text: 'March 2 was sunny', v: '1.2.3' },
    { ...row, v: '7.0.2007', mixed: TIMES[1] },
  ])
  const topics = { t, u: topicOfValues([{ at: '2026-03-02T09:00:00Z', mixed: 1 }, { mixed: true }]) }
  for (const i of others.keys()) await assert.rejects(askEngine({ t }, `SELECT max(f${i}) FROM t`), /not ISO 8601/)
  for (const [where, message] of [
    ["f0 >= '2026-03-02'", /"f0".*strptime/],
    ["unix < '2026-03-02'", /"unix".*to_timestamp/],
    ["mixed < '2026-04-01'", /"mixed" of t is used as a time, but has the value "1772445600"/],
  ] as const) {
    await assert.rejects(askEngine({ t }, `SELECT 1 FROM t WHERE ${where}`), message)
  }
  for (const [sql, warnings] of [
    ['SELECT max(text), max(v) FROM t', []],
    ['SELECT 1 FROM t JOIN u USING ("at", mixed)', [/several spellings/, /"mixed" of t .* USING/]],
    ['SELECT 1 FROM t JOIN t b USING ("at")', []],
  ] as const) {
    const answer = await askEngine(topics, sql)
    assert.equal(answer.warnings.length, warnings.length, answer.warnings.join('\n'))
    for (const [i, warning] of warnings.entries()) assert.match(answer.warnings[i]!, warning)
  }
  const advised = "coalesce(to_timestamp(TRY_CAST(mixed AS DOUBLE)), TRY_CAST(mixed ->> '$' AS TIMESTAMPTZ))"
  await assertAnswers(t, { [`SELECT count(*) FROM t WHERE ${advised} = '2026-03-02 10:00:00Z'`]: '2' })
  const overrides = [{ name: 'unix', type: 'TIMESTAMP' }]
  assert.match((await askEngine({ t }, 'SELECT unix FROM t', { overrides })).warnings.join(), /looks like another unit/)
})

test('a field that is both nested and dotted fails the query, unless it reads both', async () => {
  const t = topicOfValues([{ 'log.level': 'error' }, { log: { level: 'error' } }])
  for (const path of ['log.level', '"log.level"']) {
    await assert.rejects(askEngine({ t }, `SELECT count(${path}) FROM t`), /To read both, use coalesce/)
  }
  await assertAnswers(t, { 'SELECT count(coalesce("log"."level", "log.level")) FROM t': '2' })
})

test('a field outside the sample takes precedence over an alias, as any field does', () =>
  assertAnswers(topicOfValues([{ id: 1 }, { id: 2, rare: 0 }], 1), {
    'SELECT id AS rare FROM t WHERE rare IS NOT NULL':
      '2\nThe field "rare" of t has the name of an alias, and was used in its place. Rename the alias.',
  }))
