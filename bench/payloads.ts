// The cost of payload validation: one node receives small records in each format and mode. Reports records a second, and the node's CPU
// time for each record over all its threads, from which the rate of one core follows.
//   node bench/payloads.ts [--records 1000000] [--batch 150] [--codec none] [--port 23400]

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { fetchPayloadReport } from '#clients/client/admin/payload-findings.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { ClusterProcesses } from '#commands/testbed/processes/nodes.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { CODECS } from '#foundation/records/codecs.ts'
import { parseRecordJson } from '#foundation/schemas/records/codec.ts'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import { loadRecordCodec } from '#foundation/schemas/records/load-codec.ts'
import { SCHEMA_TYPES, type SchemaType } from '#foundation/schemas/schema.ts'
import { parseProgramArguments } from '../harness/command-line.ts'
import { sampleProcess } from '../harness/process-sample.ts'
import { waitFor } from '../harness/wait.ts'
import { formatMachineStatus } from './machine.ts'

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: {
    records: { type: 'string', default: '1000000' },
    batch: { type: 'string', default: '150' },
    codec: { type: 'string', default: 'none' },
    port: { type: 'string', default: '23400' },
  },
})
const batchRecords = Number(options.batch)
const codec = CODECS.find((each) => each === options.codec)
assert.ok(codec !== undefined, `--codec is one of ${CODECS.join(', ')}`)

const IN_FLIGHT = 5
const FIELDS = {
  id: 'long',
  customer: 'string',
  city: 'string',
  status: 'string',
  amount: 'double',
  paid: 'boolean',
} as const
const entries = Object.entries(FIELDS)
const JSON_TYPES = { long: 'integer', string: 'string', double: 'number', boolean: 'boolean' }
const PROTO_TYPES = { long: 'int64', string: 'string', double: 'double', boolean: 'bool' }
const protoFields = entries.map(([name, type], i) => `${PROTO_TYPES[type]} ${name} = ${i + 1};`)
const SCHEMAS: Record<SchemaType, string> = {
  AVRO: JSON.stringify({ type: 'record', name: 'Order', fields: entries.map(([name, type]) => ({ name, type })) }),
  PROTOBUF: `syntax = "proto3"; message Order { ${protoFields.join(' ')} }`,
  JSON: JSON.stringify({
    type: 'object',
    properties: Object.fromEntries(entries.map(([name, type]) => [name, { type: JSON_TYPES[type] }])),
    required: Object.keys(FIELDS),
  }),
}

const directory = mkdtempSync(path.join(tmpdir(), 'chronik-payloads-'))
const nodes = new ClusterProcesses({ directory, nodes: 1, portBase: Number(options.port) })
const client = new Cluster(nodeEnv({ log: { level: 'error' } }), { bootstrap: [...nodes.kafka.values()] })

async function batchOf(topic: string, type: SchemaType): Promise<Uint8Array> {
  const response = await fetch(
    `http://127.0.0.1:${nodes.httpPort(1)}/schema-registry/subjects/${topic}-value/versions`,
    {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ schemaType: type, schema: SCHEMAS[type] }),
    },
  )
  const { id } = (await response.json()) as { id: number }
  const encoder = await loadRecordCodec({ type, text: SCHEMAS[type], references: [] })
  const records = Array.from({ length: batchRecords }, (_, i) => {
    const order = {
      id: 1e9 + i,
      customer: `customer-${i}@example.com`,
      city: 'Köln',
      status: 'shipped',
      amount: i + 0.99,
      paid: true,
    }
    const value = frameWithSchemaId(id, encoder.encode(parseRecordJson(JSON.stringify(order)), undefined))
    return { key: null, value, timestampMs: Date.now() }
  })
  return buildBatch(records, { codec: codec! })
}

/** Sends the batch over one connection, as a producer with the default five requests in flight does. */
async function send(name: string, batch: Uint8Array, count: number): Promise<void> {
  const connection = await client.connectionTo(nodes.kafka.get(1)!)
  const request = () => ({
    acks: -1,
    timeoutMs: 30_000,
    topicData: [{ name, partitionData: [{ index: 0, records: [batch] }] }],
  })
  let left = count
  const sendInTurn = async (): Promise<void> => {
    while (left-- > 0) {
      const { responses } = await connection.request(produce, request, { versionMax: 12 })
      const { errorCode, errorMessage } = responses[0]!.partitionResponses[0]!
      assert.equal(errorCode, 0, errorMessage ?? '')
    }
  }
  await Promise.all(Array.from({ length: IN_FLIGHT }, sendInTurn))
}

/** Waits until `warn` has counted this many records, and returns how many of them it skipped. */
async function skippedOf(topic: string, records: number): Promise<number> {
  const counted = await waitFor('the checks', 120_000, async () => {
    const [found] = (await fetchPayloadReport(client, { topic, expectedNodes: [] })).topics
    assert.equal(found?.invalid ?? 0, 0)
    return found !== undefined && found.valid + found.skipped === records && found
  })
  return counted.skipped
}

async function measure(type: SchemaType, mode: string): Promise<string> {
  const name = `${type}-${mode}`
  const configs: Record<string, string> = mode === 'unset' ? {} : { 'chronik.value.payload.validation': mode }
  await createTopic(client, { name, partitions: 1, replicationFactor: 1, configs })
  const batch = await batchOf(name, type)
  const batches = Math.ceil(Number(options.records) / batchRecords)
  const warmUp = Math.ceil(batches / 4)
  await send(name, batch, warmUp)
  const skippedBefore = mode === 'warn' ? await skippedOf(name, warmUp * batchRecords) : 0
  const [startMs, before] = [performance.now(), sampleProcess(nodes.pidOf(1)!)]
  await send(name, batch, batches)
  const records = batches * batchRecords
  const rate = records / ((performance.now() - startMs) / 1000)
  const skipped = mode === 'warn' ? (await skippedOf(name, records + warmUp * batchRecords)) - skippedBefore : 0
  const after = sampleProcess(nodes.pidOf(1)!)
  const micros = ((after.cpuSeconds - before.cpuSeconds) * 1e6) / records
  const cells = [
    type,
    mode,
    Math.round(batch.length / batchRecords),
    Math.round(rate),
    micros.toFixed(2),
    Math.round(1e6 / micros),
    skipped,
  ]
  return `| ${[...cells, Math.round(after.residentMegabytes)].join(' | ')} |`
}

try {
  await nodes.open()
  console.log(`${formatMachineStatus()}\n`)
  console.log('| format | mode | bytes | records/s | CPU µs a record | records a CPU second | skipped | resident MB |')
  console.log('|---|---|--:|--:|--:|--:|--:|--:|')
  // The first run warms up the node.
  await measure('JSON', 'unset')
  for (const mode of ['off', 'reject', 'warn']) for (const type of SCHEMA_TYPES) console.log(await measure(type, mode))
} finally {
  client.close()
  await nodes.close()
  rmSync(directory, { recursive: true, force: true })
}
