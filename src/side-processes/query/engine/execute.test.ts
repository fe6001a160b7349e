import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DuckDBPreparedStatement } from '@duckdb/node-api'
import { COLUMN_LIMITS } from '../columns/types.ts'
import { askEngine, searchInProcess, type MemoryRecord, topicOfValues } from '../testing/engine-in-process.ts'

const TOPICS = {
  orders: topicOfValues([1, 2, 3].map((id) => ({ id, amount: 10 }))),
  events: topicOfValues(
    [
      { type: 'view', n: 1, s: { a: 1 }, was: null, j: { x: 1 }, at: null },
      { type: 'view', j: [] },
      {
        type: 'refund',
        id: 2,
        amount: -10,
        n: 1.5,
        s: { b: 'late' },
        was: { k: 3 },
        j: { x: 0.5 },
        at: '2026-01-01T10:00:00Z',
      },
    ],
    2,
  ),
}

test("a stale plan's statement is not left to the garbage collector, which would deadlock with the next scan", async (t) => {
  const destroy = t.mock.method(DuckDBPreparedStatement.prototype, 'destroySync')
  const stream = t.mock.method(DuckDBPreparedStatement.prototype, 'stream')
  await askEngine(TOPICS, 'SELECT s FROM events WHERE s IS NOT NULL')
  const stale = stream.mock.calls.slice(0, -1).map((call) => call.this)
  assert.ok(stale.length > 0)
  assert.ok(stale.every((statement) => destroy.mock.calls.some((call) => call.this === statement)))
})

test('a query is planned again for a field or a type that the sample lacked', async () => {
  for (const [sql, rows] of [
    ["SELECT count(*) FROM orders WHERE id IN (SELECT id FROM events WHERE type = 'refund')", [['1']]],
    ['SELECT o.id FROM orders o WHERE EXISTS (FROM events WHERE id = o.id)', [['2']]],
    ['SELECT sum(amount) FROM (FROM orders UNION ALL BY NAME FROM events)', [['20']]],
    ['SELECT sum(amount), max(s.b), max(was.k) FROM events', [['-10', 'late', '3']]],
    ["SELECT max(was['k']) FROM events", [['3']]],
    ['SELECT sum(n), sum(j.x) FROM events', [['2.5', '1.5']]],
    [`SELECT count(*) FROM events WHERE "at" < '2026-01-01 11:00'`, [['1']]],
    ['SELECT s FROM events WHERE s IS NOT NULL', [['{"a":1,"b":null}'], ['{"a":null,"b":"late"}']]],
    ['SELECT count(*) FROM orders NATURAL JOIN events', [['0']]],
  ] as const) {
    const answer = await askEngine(TOPICS, sql)
    assert.deepEqual([answer.rows, answer.warnings, answer.restarts > 0], [rows, [], true], sql)
  }
  const unaffected = await askEngine(
    TOPICS,
    'SELECT type, s.a, count(*) AS amount FROM (FROM events) GROUP BY ALL ORDER BY amount',
  )
  assert.deepEqual([unaffected.restarts, unaffected.warnings, unaffected.counts.scannedRecords], [0, [], 3])
  const inserts = { t: topicOfValues([{ before: null, after: { id: 1 }, items: [] }]) }
  const { rows, warnings } = await askEngine(inserts, 'SELECT coalesce(before.id, after.id), items[1].price FROM t')
  assert.deepEqual([rows, warnings], [[['1', null]], []])
  await assert.rejects(askEngine(TOPICS, 'SELECT colour FROM events'), /There is no column "colour"/)
})

test('once a row is sent, what the plan lacks fails the query, or is reported if the query does not name it', async () => {
  const ask = (sql: string) => askEngine(TOPICS, sql, { delivery: 'immediate' })
  await assert.rejects(ask('SELECT n FROM events'), /"n" has the value 1.5.*--column n=DOUBLE/)
  await assert.rejects(ask('SELECT j.x FROM events'), /"j.x" of events has a type of value .*TRY_CAST\(j.x AS DOUBLE\)/)
  await assert.rejects(
    ask('SELECT amount FROM (FROM orders UNION ALL BY NAME FROM events)'),
    /"amount" occurs in topic events/,
  )
  assert.match((await ask('SELECT s FROM events')).warnings.join(), /"s.b" occurs in topic events/)
})

test('an export has every field, even if it is too large to be held back', async () => {
  const large = Array.from({ length: 12 }, () => ({ text: 'x'.repeat(500_000) }))
  const t = topicOfValues([...large, { late: 1 }], 1)
  const { names, rows, warnings } = await askEngine({ t }, 'FROM t', { delivery: 'export' })
  assert.deepEqual([names.slice(0, 2), rows.length, rows.at(-1)![1], warnings], [['text', 'late'], 13, '1', []])
  await assert.rejects(
    askEngine({ t }, 'FROM t LIMIT 99', { delivery: 'export' }),
    /"late" occurs in topic t.*--column/,
  )
})

test('a named field is a column beyond the limit on columns, and one line of JSON does not spoil a topic of text', async () => {
  const wide = Object.fromEntries(Array.from({ length: COLUMN_LIMITS.columnsMax + 2 }, (_, i) => [`k${i}`, i]))
  assert.deepEqual((await askEngine({ t: topicOfValues([wide]) }, 'SELECT k1001 FROM t')).rows, [['1001']])
  const text = await askEngine({ t: topicOfValues(['a line', { a: 1 }], 1) }, 'FROM t')
  assert.deepEqual([text.counts.undecodableRecords, text.warnings.length], [0, 1])
})

test('latest has the last record of each live key, also after partitions were added', async () => {
  const record = (key: string | null, partition: number, timestampMs: number, v: string | null) => ({
    key: key === null ? null : Buffer.from(key),
    partition,
    timestampMs,
    value: v === null ? null : { v },
  })
  const records = [
    [record('moved', 1, 1, 'old'), record('moved', 0, 2, 'new')],
    [record('deleted', 0, 1, 'old'), record('deleted', 3, 1, null)],
    [record('skewed', 0, 9, 'old'), record('skewed', 0, 1, 'new')],
    [record('back', 0, 1, null), record('back', 2, 2, 'new'), record(null, 0, 1, 'no key')],
  ].flat()
  const topics = { 'shop.t': { records } }
  for (const from of ['latest("shop.t")', "latest('shop.t') l", 'LATEST(shop.t)']) {
    const { rows } = await askEngine(topics, `SELECT _kafka_key || v FROM ${from} ORDER BY 1`)
    assert.deepEqual(rows.flat(), ['backnew', 'movednew', 'skewednew'], from)
  }
  assert.deepEqual((await askEngine(topics, `FROM latest(shop.t) WHERE v = 'old' AND _kafka_partition = 0`)).rows, [])
  await assert.rejects(askEngine(topics, 'FROM latest()'), /takes the name of one topic/)
})

test('a search counts the binary records that it cannot read, and reads them in a format', async () => {
  const long = (n: number) => Buffer.from(n.toString(16).padStart(16, '0'), 'hex')
  const headers = (n: number) => [
    { key: Buffer.from('from'), value: long(n) },
    { key: Buffer.from('app'), value: Buffer.from('checkout') },
  ]
  const t = { records: [9, 4711].map((n) => ({ key: long(n), value: long(n + 1), headers: headers(n + 200) })) }
  const search = (...terms: string[]) => ({ topic: 't', terms })
  const blind = await searchInProcess(t, search('4711'))
  assert.deepEqual([blind.rows, blind.counts.binaryRecords], [[], 2])
  assert.deepEqual(
    blind.warnings.map((warning) => /^2 (\w+)s are binary.*--\1-format int64 or double$/.exec(warning)?.[1]),
    ['value', 'key', 'header'],
  )
  const formats = { key: 'int64', value: 'int64', header: 'int64' } as const
  const found = await searchInProcess(t, search('4711', '4712', 'from=4911', 'checkout'), formats)
  assert.deepEqual([found.rows.length, found.counts.binaryRecords, found.warnings], [1, 0, []])
  assert.deepEqual((await askEngine({ t }, 'SELECT max(_kafka_key) FROM t', { formats })).rows, [['4711']])
  await assert.rejects(askEngine({ t }, "FROM t WHERE _kafka_key = '4711'"), /binary.*--key-format int64/)
  const misread = await searchInProcess(t, search('4711'), { ...formats, key: 'int32', value: 'int16' })
  assert.deepEqual([misread.counts.binaryRecords, misread.counts.undecodableRecords], [2, 2])
  const shown = await askEngine({ t }, 'SELECT _kafka_key, _kafka_headers FROM t')
  assert.deepEqual([shown.warnings, shown.rows[0]![1]!.includes(String.raw`\\xD1`)], [[], true])
})

test('SHOW TABLES lists the topics', async () => {
  assert.deepEqual((await askEngine(TOPICS, 'SHOW TABLES')).rows, [['orders'], ['events']])
})

test("a change of an envelope's schema is reported where it affects the result", async () => {
  const envelope = (fields: readonly object[], payload: object) => ({ schema: { type: 'struct', fields }, payload })
  const id = { field: 'id', type: 'int32' }
  const tier = { field: 'tier', type: 'string', default: 'free' }
  const key = (field: object): Buffer => Buffer.from(JSON.stringify(envelope([field], { id: 1 })))
  const old = { key: key(id), value: envelope([id], { id: 1 }) }
  const altered = { key: key({ ...id, default: 0 }), value: envelope([id, tier], { id: 1, tier: 'pro' }) }
  for (const [records, sql, warning] of [
    [[old, altered], 'SELECT payload.tier FROM t', /^The field "payload.tier" of t has a default/],
    [[old, altered], 'SELECT payload.id FROM t', /^$/],
    [[altered, altered], 'SELECT payload FROM latest(t)', /^$/],
  ] as const) {
    assert.match((await askEngine({ t: { records } }, sql)).warnings.join(), warning, sql)
  }
})

test('latest compares keys by their fields once their schema has changed, or fails if it cannot', async () => {
  const keySchema = (name: string, fields: object) => {
    const list = Object.entries(fields).map(([name, type]: [string, string]) => ({ name, type }))
    return { type: 'AVRO', text: JSON.stringify({ type: 'record', name, fields: list }), references: [] } as const
  }
  const schemas = [
    keySchema('Key', { id: 'int' }),
    keySchema('Key', { id: 'long' }),
    keySchema('Key', { number: 'int' }),
    keySchema('Other', { id: 'int' }),
    keySchema('Other', { number: 'int' }),
  ]
  const record = (schemaId: number, id: number, v: string | null) => ({
    key: Uint8Array.of(0, 0, 0, 0, schemaId, id * 2),
    value: v === null ? null : { v },
  })
  const plain = ['a', 'b'].map((v) => ({ key: Buffer.from(v), value: { v } }))
  const old = [record(1, 1, 'old'), record(1, 2, 'deleted'), record(1, 3, 'kept'), ...plain]
  const ask = async (schemaId: number, sql = 'SELECT v FROM latest(t) ORDER BY v') => {
    const records = [...old, record(schemaId, 1, 'new'), record(schemaId, 2, null)]
    return (await askEngine({ t: { records, schemas, sample: 2 } }, sql)).rows.flat()
  }
  assert.deepEqual(await ask(2), ['a', 'b', 'kept', 'new'])
  assert.deepEqual(await ask(5), ['a', 'b', 'deleted', 'kept', 'new', 'old'])
  await assert.rejects(ask(3), /offset 5 has another schema/)
  const { message } = await ask(4).then(
    () => assert.fail('the keys may be equal'),
    (error: Error) => error,
  )
  const advised = message.split('as in: ')[1]!.replace('TOPIC', 't')
  assert.deepEqual(await ask(4, `SELECT v FROM (${advised}) WHERE v > 'b' ORDER BY v`), ['kept', 'new'])

  const envelopes = [{}, { default: 0 }].map((more, v) => {
    const schema = { type: 'struct', fields: [{ field: 'id', type: 'int32', ...more }] }
    return { key: Buffer.from(JSON.stringify({ schema, payload: { id: 1 } })), value: { v } }
  })
  const { rows, warnings } = await askEngine({ t: { records: envelopes } }, 'SELECT v FROM latest(t)')
  assert.deepEqual([rows, warnings], [[['1']], []])
})

test("latest fails if it would return Debezium's placeholder, and warns of records without a key", async () => {
  const placeholder = '__debezium_unavailable_value'
  const row = (body: string, codes: number[] = []) => ({
    key: Buffer.from('k'),
    value: { op: 'u', after: { id: 1, body, title: body, codes } },
  })
  const unchanged = row(placeholder, [...Buffer.from(placeholder)])
  const ask = (select: string, records: readonly MemoryRecord[] = [unchanged], rest = '') =>
    askEngine({ t: { records } }, `SELECT ${select} FROM latest(t) ${rest}`, { delivery: 'immediate' })
  const asNull = `nullif(after.body, '${placeholder}')`
  await assert.rejects(ask('after.body'), /1 of the keys .*"after.body".*nullif/)
  await assert.rejects(ask('*'), /"after.body"/)
  await assert.rejects(ask('len(after.codes)'), /"after.codes"/)
  await assert.rejects(ask(`${asNull}, after.title`), /"after.title"/)
  await assert.rejects(ask(asNull, [row(btoa(placeholder))]), /"after.body"/)
  await assert.rejects(ask("_kafka_value ->> '$.after.body'"), /"_kafka_value"/)
  for (const [select, cell, records, rest] of [
    ['after.id', '1'],
    ['count(*)', '1', undefined, 'WHERE after IS NOT NULL'],
    ['after.id', '1', undefined, 'WHERE after IS NOT NULL'],
    ['* EXCLUDE (after)', 'u'],
    [asNull, null],
    ['count(after.body)', '0', undefined, `WHERE after.body <> '${placeholder}'`],
    ['after.body', `see ${placeholder}`, [row(`see ${placeholder}`)]],
  ] as const) {
    const { rows, warnings } = await ask(select, records, rest)
    assert.deepEqual([rows[0]![0], warnings], [cell, []], select)
  }
  const replaced = await ask('*', [unchanged, row('new'), { value: {} }])
  assert.match(replaced.warnings.join(), /^latest left out 1 [^.]*\.$/)
})

test('a byte order mark stays in its cell', async () => {
  const { rows } = await askEngine({ t: topicOfValues([{ s: '\ufeffa' }]) }, 'SELECT s, [s] FROM t')
  assert.deepEqual(rows, [['\ufeffa', '["\ufeffa"]']])
})

test('a value that the query does not get as it was written is reported', async () => {
  const value = Buffer.from('{"d":{"name":"Müller","unused":"ü"},"ts":"2026-03-02T10:00:00.1234567Z"}', 'latin1')
  const overrides = [{ name: 'ts', type: 'TIMESTAMP' }]
  const t = { records: [{ value }] }
  const json = await askEngine({ t }, 'SELECT d.name, ts FROM t', { overrides })
  assert.match(json.warnings.join('\n'), /^.*"ts".*cut.*\n.*"d.name".*not UTF-8.*$/)

  const record = (name: string, field: object) => ({ type: 'record', name, fields: [field] })
  const schemas = [{ name: 'old' }, { name: 'young', aliases: ['old'] }].map((names) => {
    const text = JSON.stringify(record('Outer', { name: 'd', type: record('Inner', { ...names, type: 'bytes' }) }))
    return { type: 'AVRO', text, references: [] } as const
  })
  const framed = Uint8Array.of(0, 0, 0, 0, 2, 0)
  const u = { schemas, records: [framed, Buffer.from('text')].map((key) => ({ key, value: framed })) }
  const avro = await askEngine({ u }, "SELECT d.young, _kafka_key_fields FROM u WHERE _kafka_value LIKE '%d%'")
  assert.match(avro.warnings.join('\n'), /has bytes.*\n.*NULL for keys/)
  await assert.rejects(askEngine({ u }, 'SELECT d.old FROM u'), /"d.old" of u was renamed to "young"/)
  const flat = [{ name: 'old' }, { name: 'young', aliases: ['old'] }].map((names) => {
    return { type: 'AVRO', text: JSON.stringify(record('Outer', { ...names, type: 'int' })), references: [] } as const
  })
  await assert.rejects(askEngine({ u: { ...u, schemas: flat } }, 'SELECT sum(old) FROM u'), /"old" of u was renamed/)
})
