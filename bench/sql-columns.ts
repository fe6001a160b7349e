// Measures how fast records become SQL columns, with DuckDB in this process and without fetching: `node bench/sql-columns.ts [RECORDS]`.

import avsc from 'avsc'
import protobufjs from 'protobufjs'
import { testSchema, TestTable } from '#side-processes/query/columns/testing/table.ts'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import { avroRecord } from '#foundation/schemas/testing/avro-record.ts'

const RECORDS = Number(process.argv[2] ?? 300_000)
const DISTINCT_RECORDS = 2000

const orders = Array.from({ length: DISTINCT_RECORDS }, (_, i) => ({
  id: 1_000_000 + i,
  created: 1_700_000_000_000 + i * 37,
  city: ['Berlin', 'Lisbon', 'München', 'San Francisco'][i % 4]!,
  status: i % 10 === 0 ? 'failed' : 'paid',
  amount: (1999 + i * 13) / 100,
  express: i % 3 === 0,
  customer: { name: `Customer ${i}`, email: `customer${i}@example.com` },
  tags: ['web', `campaign-${i % 7}`],
  note: `Please leave parcel ${i} with the neighbour on the second floor if nobody is at home.`,
}))

const avro = avroRecord('Order', {
  id: 'long',
  created: { type: 'long', logicalType: 'timestamp-millis' },
  city: 'string',
  status: 'string',
  amount: 'double',
  express: 'boolean',
  customer: avroRecord('Customer', { name: 'string', email: ['null', 'string'] }),
  tags: { type: 'array', items: 'string' },
  note: 'string',
})
const proto = `syntax = "proto3";
  message Order { int64 id = 1; int64 created = 2; string city = 3; string status = 4; double amount = 5; bool express = 6;
    Customer customer = 7; repeated string tags = 8; string note = 9; }
  message Customer { string name = 1; string email = 2; }`
const avroType = avsc.Type.forSchema(avro as avsc.Schema)
const protoType = protobufjs.parse(proto).root.lookupType('Order')

const schemas = [testSchema('AVRO', avro), testSchema('PROTOBUF', proto)]
const formats: Record<string, (order: object) => Uint8Array> = {
  JSON: (order) => Buffer.from(JSON.stringify(order)),
  Avro: (order) => frameWithSchemaId(1, avroType.toBuffer(order)),
  Protobuf: (order) => frameWithSchemaId(2, Buffer.concat([Buffer.of(0), protoType.encode(order).finish()])),
}
const queries = {
  'filter and group': "SELECT city, sum(amount) FROM t WHERE status = 'paid' GROUP BY city",
  'all fields': "SELECT max(hash(*COLUMNS('^[^_]'))) FROM t",
  'text search': "SELECT count(*) FROM t WHERE contains(lower(_kafka_value), 'parcel 17 ')",
}

await new TestTable([]).column('count(*)')
const rates: Record<string, Record<string, number>> = {}
for (const [format, encode] of Object.entries(formats)) {
  const values = orders.map((order) => Buffer.from(encode(order)))
  const records = Array.from({ length: RECORDS }, (_, i) => values[i % DISTINCT_RECORDS]!)
  const table = new TestTable(records, { schemas, versions: 0, sample: DISTINCT_RECORDS })
  const row: Record<string, number> = (rates[format] = { bytes: values.at(-1)!.length })
  for (const [name, sql] of Object.entries(queries)) {
    const before = process.cpuUsage()
    await table.rows(sql)
    const { user, system } = process.cpuUsage(before)
    if (table.undecodable > 0) throw new Error(`${table.undecodable} ${format} records were undecodable`)
    row[name] = Math.round((RECORDS / (user + system)) * 1000) * 1000
  }
}
console.log('Records per CPU second:')
console.table(rates)
