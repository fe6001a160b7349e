// A data directory of the feature level of payload validation keeps validating for ever (decision 0225).
// `CHRONIK_WRITE_FIXTURE=1` writes the fixture if it is missing.

import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { test } from 'node:test'
import { fetchPayloadReport } from '#clients/client/admin/payload-findings.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { RegistryClient } from '#node/server/testing/registry-client.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { packSimHostDisk, unpackSimHostDisk } from './host-files.ts'

const FIXTURE = path.join(import.meta.dirname, 'level-fixtures', `level-${FeatureLevel.PAYLOAD_VALIDATION}-payloads`)
const NODE = { nodes: 1, bounds: { storage: { journalFileBytes: 1 << 20 } } }
const CONFIGS = {
  'chronik.key.payload.validation': 'warn',
  'chronik.value.payload.validation': 'reject',
  'chronik.value.schema.subject': 'order',
}

async function write(): Promise<void> {
  const cluster = await SimCluster.start(NODE)
  await new RegistryClient(cluster).register('order', { schemaType: 'JSON', schema: '{"required":["amount"]}' })
  await cluster.create('orders', { configs: CONFIGS })
  await cluster.stop(1)
  writeFileSync(FIXTURE, packSimHostDisk(cluster.host(1)))
}

test('a directory of the level of payload validation rejects invalid values, and counts invalid keys', async () => {
  if (!existsSync(FIXTURE) && process.env['CHRONIK_WRITE_FIXTURE'] !== undefined) await write()
  const cluster = SimCluster.off({ ...NODE, seed: 2 })
  unpackSimHostDisk(cluster.host(1), readFileSync(FIXTURE))
  await cluster.boot(1)
  const client = cluster.client()
  const producer = new Producer(client, {})
  const send = (text: string) =>
    cluster.settle(producer.send({ topic: 'orders', key: Buffer.from('k'), value: Buffer.from(text) }))
  await assert.rejects(send('{}'), /INVALID_RECORD.*amount/)
  await send('{"amount":1}')
  await cluster.pass(100)
  const { topics } = await cluster.settle(fetchPayloadReport(client, { topic: 'orders', expectedNodes: [] }))
  assert.equal(topics[0]?.invalid, 1)
})

test('the configs need their feature level', async () => {
  const cluster = SimCluster.off({ nodes: 1 })
  cluster.levels.set(1, { min: FeatureLevel.FIRST, max: FeatureLevel.PAYLOAD_VALIDATION - 1 })
  await cluster.boot(1)
  for (const [name, value] of Object.entries(CONFIGS)) {
    await assert.rejects(cluster.create('orders', { configs: { [name]: value } }), /cluster upgrade/)
  }
})
