// Real Debezium on PostgreSQL, in JSON and in Avro. After a snapshot, changes, deletes and an ALTER TABLE, the latest state of each topic
// must equal the database's, in SQL and in the Iceberg table as PyIceberg reads it.

import assert from 'node:assert/strict'
import path from 'node:path'
import { Engine } from '../../../harness/iceberg/engine.ts'
import { Lake } from '../../../harness/iceberg/lake.ts'
import { type Cell, offsetOf, type Row } from '../../../harness/iceberg/rows.ts'
import { throwIfInstallFailed, tryInstallJava } from '../../../harness/install/provide.ts'
import { PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { prepareJavaLauncher } from '../ecosystem/java.ts'
import { type Postgres, startPostgres } from '../ecosystem/postgres.ts'
import type { Suite, SuiteContext } from '../suite.ts'

const TOPICS = ['json', 'avro'] as const
const ROWS = 300
/** Includes the download of the libraries. */
const timeoutMs = 900_000

/** How PostgreSQL and Chronik's SQL spell a value of each kind exactly. `$` is the column. Dates and times count from 1970 or midnight. */
const microseconds = { postgres: '(extract(epoch FROM $) * 1000000)::bigint', sql: 'epoch_us($)' }
const KINDS = {
  int: { postgres: '$', sql: '$' },
  text: { postgres: '$', sql: '$' },
  decimal: { postgres: '$', sql: '$' },
  date: { postgres: "$ - date '1970-01-01'", sql: "$ - DATE '1970-01-01'" },
  time: microseconds,
  local: microseconds,
  instant: microseconds,
}

/** Each column's kind, its type, the value of row `i`, and its kind in Iceberg if that differs. */
const COLUMNS: Readonly<Record<string, readonly [keyof typeof KINDS, string, string, string?]>> = {
  id: ['int', 'int PRIMARY KEY', 'i'],
  name: ['text', 'text', "'Müller ' || i"],
  quantity: ['int', 'int', 'i * 7'],
  price: ['decimal', 'numeric(10,2)', '(i - 100) * 123.45'],
  wide: ['decimal', 'numeric(50,4)', 'i * 12345678901234567890.1234', 'text'],
  free: ['decimal', 'numeric', 'round((i - 50) / 7.0, i % 6)', 'text'],
  born: ['date', 'date', "date '1969-06-01' + i * 31"],
  opens: ['time', 'time(6)', "time '00:00' + i * interval '4 minutes 1.000001 seconds'", 'int'],
  rings: ['time', 'time(3)', "time '00:00' + i * interval '1.001 seconds'", 'int'],
  seen: ['local', 'timestamp(3)', "timestamp '1969-12-01' + i * interval '100 days 0.001 seconds'"],
  paid: ['instant', 'timestamptz', "timestamptz '2026-03-01 12:00+02' + i * interval '1 hour 0.000001 seconds'"],
}
const ALL_COLUMNS = { ...COLUMNS, refund: ['decimal', 'numeric(8,3)', ''] } as typeof COLUMNS

/** Some rows have values that PostgreSQL stores apart (TOAST). With the default replica identity, it sends them only if they change. */
const LARGE_COLUMNS = {
  body: ['text', "string_agg(md5(g::text), '')"],
  image: ['bytea', "decode(string_agg(md5(g::text), ''), 'hex')"],
  codes: ['int[]', 'array_agg(hashint4(g))'],
  links: ['uuid[]', 'array_agg(md5(g::text)::uuid)'],
} as const

const insert = (from: number, to: number): string => {
  const values = Object.values(COLUMNS).map(([, , value]) => value)
  return `INSERT INTO orders (${Object.keys(COLUMNS).join()}) SELECT ${values.join()} FROM generate_series(${from}, ${to}) i`
}

const CHANGES = [
  insert(101, 200),
  'UPDATE orders SET price = price + 0.01, free = NULL, paid = NULL WHERE id % 5 = 0',
  'DELETE FROM orders WHERE id % 7 = 0',
  `ALTER TABLE orders ADD refund numeric(8,3), ADD tier int NOT NULL DEFAULT 3, ALTER seen TYPE timestamp(6),
    ALTER price TYPE numeric(14,2), ALTER quantity TYPE bigint`,
  insert(201, ROWS),
  'ALTER TABLE orders REPLICA IDENTITY FULL',
  `UPDATE orders SET seen = seen + interval '0.000123 seconds', price = price * 100000, quantity = quantity * 10000000000,
    refund = id / 8.0 WHERE id % 3 = 0`,
  'DELETE FROM orders WHERE id % 11 = 0',
  insert(7, 7),
  'UPDATE orders SET id = 1000 WHERE id = 1',
]

type State = Record<string, string | null>[]

const trimmed = (kind: string, text: string | null): string | null =>
  kind === 'decimal' && text?.includes('.') === true ? text.replace(/\.?0*$/, '') : text

function stateOf(rows: readonly Readonly<Record<string, string | null>>[]): State {
  const cells = (row: (typeof rows)[number]) =>
    Object.entries(ALL_COLUMNS).map(([name, [kind]]) => [name, trimmed(kind, row[name] ?? null)] as const)
  return rows.map((row) => Object.fromEntries(cells(row))).toSorted((a, b) => Number(a['id']) - Number(b['id']))
}

function selectList(engine: 'postgres' | 'sql', prefix: string): string {
  const cell = (name: string, kind: keyof typeof KINDS): string => KINDS[kind][engine].replace('$', prefix + name)
  return Object.entries(ALL_COLUMNS)
    .map(([name, [kind]]) => `(${cell(name, kind)})::varchar AS ${name}`)
    .join()
}

const jsonLines = (text: string): Record<string, string | null>[] =>
  text
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line) as Record<string, string | null>)

class Capture {
  readonly lake: Lake
  readonly postgres: Postgres

  constructor(lake: Lake, postgres: Postgres) {
    this.lake = lake
    this.postgres = postgres
  }

  async query(sql: string): Promise<Record<string, string | null>[]> {
    return jsonLines(await this.lake.chronik('sql', sql, '--json', ...addressesOf(this.lake)))
  }

  async inDatabase(select: string): Promise<Record<string, string | null>[]> {
    return jsonLines(await this.postgres.sql(`SELECT row_to_json(t) FROM (${select}) t`))
  }
}

async function capture(context: SuiteContext): Promise<Capture> {
  const java = await prepareJavaLauncher(context, 'debezium-avro', 'DebeziumFormats')
  const directory = path.join(context.directory, 'debezium')
  const lake = new Lake({ directory, portBase: await context.freePorts(PORTS_PER_CLUSTER) })
  context.afterSuite(() => lake.close())
  await lake.open()
  for (const topic of TOPICS) {
    await lake.createTopic(topic, 1, ['chronik.iceberg.mode=schema', 'chronik.iceberg.commit.ms=1000'])
  }
  lake.startWriter()
  const postgres = await startPostgres(context)
  context.afterSuite(() => postgres.stop())
  const columns = Object.entries(COLUMNS).map(([name, [, type]]) => `${name} ${type}`)
  const large = Object.entries(LARGE_COLUMNS).map(([name, [type]]) => `ADD ${name} ${type}`)
  const values = Object.entries(LARGE_COLUMNS).map(
    ([name, [, value]]) => `${name} = (SELECT ${value} FROM generate_series(1, 1000) g)`,
  )
  await postgres.sql(
    `CREATE TABLE orders (${columns.join()}); ALTER TABLE orders ${large.join()}; ${insert(1, 100)};
    UPDATE orders SET ${values.join()} WHERE id <= 20`,
  )
  const engine = java(lake.cluster.bootstrap(), lake.registry, postgres.port)
  const result = new Capture(lake, postgres)
  // The Avro topic is written second.
  const has = async (id: number): Promise<boolean> =>
    (await lake.chronik('consume', 'avro', '-e', '--decode', '--where-key', `id=${id}`, ...addressesOf(lake))) !== ''
  await engine.until('the snapshot', () => has(100))
  // The tables must have their columns before the ALTER TABLE.
  for (const topic of TOPICS) await lake.waitForRows(topic, [rowAt(99)])
  for (const statement of CHANGES) await postgres.sql(statement)
  await engine.until('the changes', () => has(1000))
  await engine.kill()
  return result
}

const addressesOf = (lake: Lake): string[] => ['--bootstrap', lake.cluster.bootstrap(), '--registry', lake.registry]
const rowAt = (offset: number): Row => ({ _kafka_partition: 'int:0', _kafka_offset: `int:${offset}` })

async function latestInSql(run: Capture, topic: string): Promise<void> {
  const payload = topic === 'json' ? 'payload.' : ''
  const latest = `(FROM ${topic} QUALIFY row_number() OVER (PARTITION BY _kafka_key_fields.${payload}id ORDER BY _kafka_offset DESC) = 1)
    WHERE _kafka_value IS NOT NULL`
  const expected = stateOf(await run.inDatabase(`SELECT ${selectList('postgres', '')} FROM orders`))
  assert.ok(expected.length > ROWS / 2 && expected.length < ROWS)
  assert.deepEqual(stateOf(await run.query(`SELECT ${selectList('sql', `${payload}after.`)} FROM ${latest}`)), expected)
  // Text would have the same spelling, but another order.
  for (const name of ['price', 'wide', 'free', 'seen', 'paid']) {
    const top = (prefix: string, from: string): string =>
      `SELECT ${prefix}id::varchar AS id FROM ${from} AND ${prefix}${name} IS NOT NULL ORDER BY ${prefix}${name} DESC, 1 LIMIT 20`
    assert.deepEqual(
      await run.query(top(`${payload}after.`, latest)),
      await run.inDatabase(top('', 'orders WHERE true')),
      name,
    )
  }
  // Debezium sends no events for the rows that get a new column's default. Only Avro says what it is for them.
  if (topic === 'avro') {
    assert.deepEqual(await run.query(`SELECT DISTINCT after.tier::varchar AS tier FROM ${latest}`), [{ tier: '3' }])
  }
}

async function largeValuesInSql(run: Capture, topic: string): Promise<void> {
  const after = topic === 'json' ? 'payload.after' : 'after'
  const count = (name: string) => run.query(`SELECT count(${after}.${name}) FROM latest(${topic})`)
  for (const name of Object.keys(LARGE_COLUMNS)) {
    await assert.rejects(count(name), /records of 3 of the keys .* Debezium's placeholder/, name)
  }
  await count('name')
  // The manual's query.
  const body = `arg_max_null(${after}.body, _kafka_offset) FILTER (${after}.body IS DISTINCT FROM '__debezium_unavailable_value')`
  assert.deepEqual(
    await run.query(`SELECT arg_max_null(${after}.id, _kafka_offset) AS id, md5(${body}) AS body FROM ${topic}
      GROUP BY _kafka_key_bytes HAVING id IS NOT NULL ORDER BY id`),
    await run.inDatabase('SELECT id, md5(body) AS body FROM orders ORDER BY id'),
  )
}

async function latestInIceberg(run: Capture, engine: Engine, topic: string): Promise<void> {
  const { lake } = run
  const [last] = await run.query(`SELECT max(_kafka_offset)::varchar AS last FROM ${topic}`)
  const status = await lake.waitForRows(topic, [rowAt(Number(last!['last']))])
  assert.equal(status.undecodableRecords, 0)
  await engine.attach(lake.catalog)
  const payloadOf = (cell: Cell | undefined): Row | undefined =>
    (topic === 'json' ? (cell as Row | undefined)?.['payload'] : cell) as Row | undefined
  const latest = new Map<Cell | undefined, Row | undefined>()
  for (const row of (await engine.rows(topic)).toSorted((a, b) => offsetOf(a) - offsetOf(b))) {
    latest.set(payloadOf(row['_kafka_key_fields'])!['id'], payloadOf(row)?.['after'] as Row | undefined)
  }
  const rows = [...latest.values()].flatMap((after) => {
    if (after === undefined) return []
    const cells = Object.entries(ALL_COLUMNS).map(([name, [kind, , , stored = kind]]) => {
      const cell = after[name] as string | undefined
      assert.ok(cell === undefined || cell.startsWith(`${stored}:`), `${name} is ${cell}`)
      return [name, cell?.slice(stored.length + 1) ?? null] as const
    })
    return [Object.fromEntries(cells)]
  })
  assert.deepEqual(stateOf(rows), stateOf(await run.inDatabase(`SELECT ${selectList('postgres', '')} FROM orders`)))
  await lake.verify(topic)
}

export const debeziumSuite: Suite = {
  name: 'debezium',
  needs: [],
  async tests(context) {
    if (context.server.kind !== 'chronik') return []
    throwIfInstallFailed(await tryInstallJava())
    let captured: Promise<Capture> | undefined
    let started: Promise<Engine> | undefined
    const run = () => (captured ??= capture(context))
    const engine = () => (started ??= Engine.start('PyIceberg', context.directory))
    context.afterSuite(async () => (await started)?.close())
    return TOPICS.flatMap((topic) => [
      {
        name: `the latest state in SQL equals the database's (${topic})`,
        timeoutMs,
        run: async () => latestInSql(await run(), topic),
      },
      {
        name: `latest refuses large values that an UPDATE left out (${topic})`,
        timeoutMs,
        run: async () => largeValuesInSql(await run(), topic),
      },
      {
        name: `the latest state in Iceberg equals the database's (${topic})`,
        timeoutMs,
        run: async () => latestInIceberg(await run(), await engine(), topic),
      },
    ])
  },
}
