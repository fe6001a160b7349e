// Measures how many small records each codec checks and decodes in a second of CPU time: `node bench/payload-checks.ts [RECORDS]`.

import assert from 'node:assert/strict'
import { parseExactJson } from '#foundation/schemas/exact-json.ts'
import { loadRecordCodec } from '#foundation/schemas/records/load-codec.ts'
import type { SchemaType } from '#foundation/schemas/schema.ts'
import { avroRecord } from '#foundation/schemas/testing/avro-record.ts'

const RECORDS = Number(process.argv[2] ?? 500_000)

const order = (i: number, firstId: bigint): string =>
  `{"id":${firstId + BigInt(i)},"city":"${['Berlin', 'München', 'San Francisco'][i % 3]}","amount":${(1999 + i * 13) / 100},` +
  `"express":${i % 3 === 0},"customer":{"name":"Customer ${i}","email":"customer${i}@example.com"},"tags":["web","campaign-${i % 7}"]}`

const avro = avroRecord('Order', {
  id: 'long',
  city: 'string',
  amount: 'double',
  express: 'boolean',
  customer: avroRecord('Customer', { name: 'string', email: ['null', 'string'] }),
  tags: { type: 'array', items: 'string' },
})
const proto = `syntax = "proto3";
  message Order { int64 id = 1; string city = 2; double amount = 3; bool express = 4; Customer customer = 5; repeated string tags = 6; }
  message Customer { string name = 1; optional string email = 2; }`

function jsonSchema(hasPatterns: boolean): string {
  const text = (pattern: string) => ({ type: 'string', maxLength: 100, ...(hasPatterns ? { pattern } : {}) })
  const object = (properties: object) => ({
    type: 'object',
    properties,
    required: Object.keys(properties),
    additionalProperties: false,
  })
  return JSON.stringify(
    object({
      id: { type: 'integer', minimum: 1 },
      city: text('^[\\p{L} ]+$'),
      amount: { type: 'number', multipleOf: 0.01 },
      express: { type: 'boolean' },
      customer: object({ name: { type: 'string' }, email: text('^[^@\\s]+@[^@\\s]+\\.[a-z]{2,}$') }),
      tags: { type: 'array', items: text('^[\\w\\-]{1,20}$'), uniqueItems: true },
    }),
  )
}

const CASES: readonly (readonly [string, SchemaType, string, bigint])[] = [
  ['Avro', 'AVRO', JSON.stringify(avro), 1_000_000n],
  ['Protobuf', 'PROTOBUF', proto, 1_000_000n],
  ['JSON Schema', 'JSON', jsonSchema(false), 1_000_000n],
  ['JSON Schema, 64-bit ids', 'JSON', jsonSchema(false), 2n ** 62n],
  ['JSON Schema, 4 strings with patterns', 'JSON', jsonSchema(true), 1_000_000n],
]

function perCpuSecond(count: number, work: (i: number) => void): string {
  const before = process.cpuUsage()
  for (let i = 0; i < count; i++) work(i)
  const { user, system } = process.cpuUsage(before)
  return Number(((count * 1e6) / (user + system)).toPrecision(2)).toLocaleString('en')
}

console.log('| Format | Bytes | Checked | Decoded |\n|---|--:|--:|--:|')
for (const [name, type, text, firstId] of CASES) {
  const codec = await loadRecordCodec({ type, text, references: [] })
  const payloads = Array.from({ length: 1000 }, (_, i) => codec.encode(parseExactJson(order(i, firstId)), undefined))
  const checked = perCpuSecond(RECORDS, (i) => assert.equal(codec.check(payloads[i % 1000]!), undefined))
  const decoded = perCpuSecond(RECORDS / 5, (i) => codec.decode(payloads[i % 1000]!))
  console.log(`| ${name} | ${payloads[500]!.length} | ${checked} | ${decoded} |`)
}
