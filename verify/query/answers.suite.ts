// Whole queries in real engine processes: streaming, limits, errors and Parquet output. Run it with `node --test`.

import assert from 'node:assert/strict'
import { chmodSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { test } from 'node:test'
import { DuckDBInstance } from '@duckdb/node-api'
import type { QueryProgress, QueryRequest } from '#side-processes/query/query.ts'
import { queryAnswer } from '#side-processes/query/testing/query-answer.ts'
import { LARGE_RECORDS, MIB, startQueryFixture, writeTopic } from './fixture.ts'

const { cluster, directory } = await startQueryFixture()
const ask = (request: string | QueryRequest) => queryAnswer({ cluster }, request)

test('a rare hit arrives before the scan ends, and progress reaches the total', async () => {
  const progress: QueryProgress[] = []
  const doneAtHit: number[] = []
  await queryAnswer({ cluster }, 'SELECT id FROM large WHERE id = 4', {
    onProgress: (one) => void progress.push(one),
    onRows: () => void doneAtHit.push(progress.at(-1)!.offsetsDone),
  })
  assert.ok(doneAtHit.length === 1 && doneAtHit[0]! < LARGE_RECORDS / 2, `the hit came at ${doneAtHit.join()}`)
  const { offsetsDone, offsetsTotal, scannedRecords } = progress.at(-1)!
  assert.deepEqual([offsetsDone, offsetsTotal, scannedRecords], [LARGE_RECORDS, LARGE_RECORDS, LARGE_RECORDS])
})

test('LIMIT ends the scan, and explain starts none', async () => {
  const limited = await ask('SELECT id FROM large LIMIT 3')
  assert.ok(limited.rowCount === 3 && limited.fetchedBytes < 10 * MIB, `${limited.fetchedBytes} bytes`)
  const explained = await ask({ sql: 'SELECT id FROM large WHERE _kafka_partition = 2', explain: true })
  assert.deepEqual(explained.ranges, [{ topic: 'large', partition: 2, start: 0, end: LARGE_RECORDS / 4 }])
  assert.deepEqual([explained.rows, explained.scannedRecords, explained.columns[0]?.name], [[], 0, 'id'])
})

test('an empty range still has the columns of its topic', async () => {
  for (const where of ['_kafka_timestamp > now()', '_kafka_partition = 9']) {
    assert.deepEqual((await ask(`SELECT sum(amount) FROM orders WHERE ${where}`)).rows, [[null]])
  }
})

test('a field named like a time keyword is not taken for the time', async () => {
  await writeTopic(cluster, 'clock', 1, ['{"current_timestamp":"2001-01-01"}'])
  const sql = 'SELECT count(*) FROM clock WHERE _kafka_timestamp > current_timestamp::TIMESTAMPTZ'
  assert.deepEqual((await ask(sql)).rows, (await ask({ sql, pushdown: false })).rows)
})

test('only the row limit truncates', async () => {
  assert.equal((await ask({ sql: 'FROM range(5000)', limits: { rows: 5000 } })).truncated, false)
  const cut = await ask({ sql: 'FROM range(100000000000)', limits: { rows: 4096 } })
  assert.deepEqual([cut.truncated, cut.rows.length], [true, 4096])
  for (const sql of ['FROM large', "SELECT repeat('x', 20000000)"]) {
    await assert.rejects(ask({ sql, limits: { resultBytes: MIB } }), { code: 'result-limit' })
  }
})

test('one row may take a quarter of the result, counted as JSON', async () => {
  const limits = { resultBytes: 16 * MIB }
  assert.equal((await ask({ sql: "SELECT repeat('x', 4000000)", limits })).rowCount, 1)
  await assert.rejects(ask({ sql: 'SELECT repeat(chr(1), 800000)', limits }), {
    code: 'result-limit',
    message: /A row/,
  })
})

test('an error after the first rows fails the query', async () => {
  const late = "SELECT CASE WHEN id = 39999 THEN error('late') ELSE id END FROM large"
  await assert.rejects(ask(late), { code: 'query-failed', message: /late/ })
  const values = Array.from({ length: 5000 }, (_, i) => `{"n":${i === 2500 ? 1.5 : i}}`)
  await writeTopic(cluster, 'mixed', 1, values)
  await assert.rejects(ask({ sql: 'SELECT n FROM mixed', columns: [{ name: 'n', type: 'BIGINT' }] }), {
    code: 'query-failed',
    message: /2500[^]*--column/,
  })
  assert.equal((await ask({ sql: 'SELECT n FROM mixed', delivery: 'delayed' })).rows[2500]![0], '1.5')
  const fixed = await ask({ sql: 'SELECT n FROM mixed WHERE n = 1.5', columns: [{ name: 'n', type: 'DOUBLE' }] })
  assert.deepEqual(fixed.rows, [['1.5']])
})

test('a typo names the column or topic', async () => {
  for (const [sql, code, message] of [
    ['SELECT amout FROM orders', 'invalid-query', /"amout"\. Did you mean "amount"/],
    ['SELECT o.timestamp FROM orders o', 'invalid-query', /Did you mean "_kafka_timestamp"/],
    ['SELECT colour FROM orders', 'invalid-query', /--column colour=/],
    ['FROM Orders', 'unknown-topic', /"Orders"\. Did you mean "orders"/],
    ["FROM orders WHERE _kafka_offset > 'x'::INT", 'query-failed', /^(?![^]*typeof).*'x'/],
  ] as const) {
    await assert.rejects(ask(sql), { code, message }, sql)
  }
})

test('a missing column is not taken for a function of the session', async () => {
  for (const name of ['user', 'current_user', 'session_user', 'current_role', 'current_schema', 'current_catalog']) {
    const message = new RegExp(`^There is no column "${name}".*--column ${name}=`)
    await assert.rejects(ask(`FROM orders WHERE id < 0 AND ${name} = 'bob'`), { code: 'invalid-query', message })
  }
  await writeTopic(cluster, 'logins', 1, ['{"user":"bob"}'])
  for (const sql of ['SELECT (SELECT user) FROM logins', "SELECT max(id) AS user FROM orders HAVING user = '3'"]) {
    await assert.rejects(ask(sql), { message: /as in t\.user, or repeat the expression/ }, sql)
  }
  const queries = [
    "SELECT user FROM logins WHERE user = 'bob' GROUP BY user",
    "SELECT 'bob' AS user FROM range(1) WHERE user = 'bob' GROUP BY user ORDER BY user",
    "WITH c(user) AS (SELECT 'bob') SELECT user FROM c",
    "SELECT user FROM (SELECT 'bob' AS user)",
    'SELECT (SELECT l.user) FROM logins l',
    "SELECT list_transform(['bob'], lambda user: user)[1]",
    "SELECT b FROM (SELECT 'bob' AS user, user AS b)",
  ]
  const { rows } = await ask(queries.map((sql) => `(${sql})`).join(' UNION ALL '))
  assert.deepEqual(
    rows,
    queries.map(() => ['bob']),
  )
})

test('an error names its cause, if that is known', async () => {
  await writeTopic(cluster, 'framed', 1, ['\0\0\0\0\x01x'])
  await writeTopic(cluster, 'nan', 1, ['{"paid":NaN}'])
  await writeTopic(cluster, 'order', 1, [])
  await writeTopic(cluster, 'Nested', 1, [])
  await writeTopic(cluster, 'nested', 1, ['{"m":{"a":1},"st":200}', '{"st":"OK"}'])
  for (const [sql, message] of [
    ['SELECT paid FROM framed', /^(?!.*--column).*name a schema.*no schema registry/],
    ['SELECT paid FROM nan', /^(?!.*--column).*do not parse: .*JSON/],
    ['SELECT paid FROM "order"', /^(?!.*--column).*order is empty/],
    ['SELECT * FROM order', /needs double quotes: "order"/],
    ['FROM nestde', /Did you mean "nested"/],
    ['SELECT n.m.b FROM nested n', /no field "m\.b".*--column m\.b=VARCHAR/],
    ['FROM orders WHERE id = "Lyon"', /^There is no column "Lyon"\. Text needs single quotes: 'Lyon'/],
    ['SELECT max(st) FROM nested', /"st" of nested is used as a number, but has the value "OK"/],
  ] as const) {
    await assert.rejects(ask(sql), { message }, sql)
  }
})

test('an override without effect is reported', async () => {
  const warnings = async (sql: string, ...names: string[]): Promise<string> =>
    (await ask({ sql, columns: names.map((name) => ({ name, type: 'DOUBLE' })) })).warnings.join('\n')
  assert.match(await warnings('SELECT amount FROM orders', 'amuont'), /"amuont".*does not use.*mean "amount"/)
  assert.match(await warnings('FROM orders', 'amuont'), /"amuont".*no record/)
  assert.equal(await warnings('SELECT o.amount, s.salary FROM orders o, salaries s', 'amount', 'salary'), '')
  assert.equal(await warnings('DESCRIBE orders', 'amount'), '')
  await writeTopic(
    cluster,
    'rare',
    1,
    Array.from({ length: 5000 }, (_, i) => `{"l":[{"${i === 2500 ? 'b' : 'a'}":1}]}`),
  )
  assert.match(await warnings('SELECT max(l) FROM rare', 'l.b', 'l.c'), /^The type given for "l\.c"[^\n]*$/)
})

test('an integer that Parquet cannot hold is refused with a remedy', async () => {
  const request = { sql: `SELECT ${2n ** 127n - 1n} AS big`, parquetFile: path.join(directory, 'big.parquet') }
  await assert.rejects(ask(request), { code: 'query-failed', message: /39 digits.*CAST\("big" AS VARCHAR\)\.$/ })
})

test("an error of the caller's functions is passed on", async () => {
  const error = new Error('the registry is down')
  const schemas = { byId: () => Promise.reject(error), versions: () => Promise.reject(error) }
  await assert.rejects(queryAnswer({ cluster, schemas }, 'FROM orders'), (thrown) => thrown === error)
})

test('a Parquet file has the fields that the sample lacked', async () => {
  await writeTopic(
    cluster,
    'late',
    1,
    Array.from({ length: 9000 }, (_, i) => `{"${i === 5000 ? 'b' : 'a'}":1}`),
  )
  const parquetFile = path.join(directory, 'late.parquet')
  assert.deepEqual((await ask({ sql: 'FROM late', parquetFile })).warnings, [])
  const connection = await (
    await DuckDBInstance.create(':memory:', { autoinstall_known_extensions: 'false' })
  ).connect()
  const stored = await connection.runAndReadAll('SELECT count(a), count(b) FROM read_parquet($1)', [parquetFile])
  assert.deepEqual(stored.getRows(), [[8999n, 1n]])
  rmSync(parquetFile)
})

test('a Parquet file is exact, and appears only when it is complete', async () => {
  const parquetFile = path.join(directory, "it's.parquet")
  const sql = 'SELECT sum(id + 9007199254740000) a, [sum(id)] a, INTERVAL 1000001 MICROSECOND i FROM orders; -- done'
  assert.equal((await ask({ sql, parquetFile })).rowCount, 1)
  const connection = await (
    await DuckDBInstance.create(':memory:', { autoinstall_known_extensions: 'false' })
  ).connect()
  const stored = await connection.runAndReadAll('SELECT a::VARCHAR, a_1::VARCHAR, i::VARCHAR FROM read_parquet($1)', [
    parquetFile,
  ])
  assert.deepEqual(stored.getRows(), [['27021597764220006', '[6]', '00:00:01.000001']])

  writeFileSync(parquetFile, 'earlier')
  const failing = "SELECT CASE WHEN id = 39999 THEN error('late') ELSE id END FROM large"
  await assert.rejects(ask({ sql: failing, parquetFile }), { code: 'query-failed' })
  assert.deepEqual([readdirSync(directory), readFileSync(parquetFile, 'utf8')], [["it's.parquet"], 'earlier'])

  chmodSync(parquetFile, 0o640)
  await ask({ sql: 'SELECT 1', parquetFile })
  assert.equal(statSync(parquetFile).mode & 0o777, 0o640)
})
