// A data directory of feature level 33 keeps its order by key for ever (decision 0221). One key's head is in a
// back-off, and another key has finished records between the blocked ones.
// `CHRONIK_WRITE_FIXTURE=1` writes the fixture if it is missing.

import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { test } from 'node:test'
import { describeTopics } from '#clients/client/admin/topics.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { ShareMember } from '#kafka/broker/testing/share-member.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { packSimHostDisk, unpackSimHostDisk } from './host-files.ts'

const FIXTURE = path.join(import.meta.dirname, 'level-fixtures', 'level-33-key-order')
const NODE = { nodes: 1, config: SMALL_INTERNAL_TOPICS, bounds: { storage: { journalFileBytes: 1 << 20 } } }
const JOBS = { topic: 'jobs', partition: 0 }
const { ACCEPT, RELEASE } = AcknowledgeType

async function memberOf(cluster: SimCluster): Promise<ShareMember> {
  const [topic] = await cluster.settle(describeTopics(cluster.client(), ['jobs']))
  return new ShareMember(await cluster.connect(1), topic!.topicId, 'm')
}

async function write(): Promise<void> {
  const cluster = await SimCluster.start(NODE)
  const queue = { 'chronik.queue.enable': 'true', 'chronik.queue.backoff.ms': '20000' }
  await cluster.create('jobs', { configs: { ...queue, 'chronik.share.ordering': 'key' } })
  const client = cluster.client(cluster.simulation.host('setup').boot())
  const producer = new Producer(client, { codec: 'gzip' })
  const sent = Array.from('aababab', (key) => producer.send({ ...JOBS, key: Buffer.from(key), value: null }))
  await cluster.settle(Promise.all(sent))
  await cluster.settle(resetShareOffsets(client, 'g', [{ ...JOBS, offset: 0 }]))
  const member = await memberOf(cluster)
  await cluster.settle(member.acquire())
  await cluster.settle(
    member.acknowledge([
      [0, 0, RELEASE],
      [2, 2, ACCEPT],
    ]),
  )
  await cluster.stop(1)
  writeFileSync(FIXTURE, packSimHostDisk(cluster.host(1)))
}

test('a directory of level 33 delivers each key in order', async () => {
  if (!existsSync(FIXTURE) && process.env['CHRONIK_WRITE_FIXTURE'] !== undefined) await write()
  const cluster = SimCluster.off({ ...NODE, seed: 2 })
  unpackSimHostDisk(cluster.host(1), readFileSync(FIXTURE))
  await cluster.boot(1)
  const member = await memberOf(cluster)
  const delivered = [await cluster.settle(member.acquire())]
  for (const offset of [4, 6, 0, 1, 3]) {
    const next = member.acquire({ acks: [[offset, offset, ACCEPT]], maxWaitMs: 25_000 })
    delivered.push(await cluster.settle(next, 30_000))
  }
  assert.deepEqual(delivered, ['4-4#1', '6-6#1', '0-0#2', '1-1#1', '3-3#1', '5-5#1'])
})
