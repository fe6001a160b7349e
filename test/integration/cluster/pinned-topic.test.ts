// Tests that a record with a topic id never reaches a later topic of the same name, as a webhook's must not.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { deleteTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import type { ProduceError } from '#clients/client/producer/produce-batch.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { consumeAllValues } from '#node/server/testing/transaction-script.ts'

const topic = 'hooks'

test('a record for a deleted topic is not retried into its successor', async () => {
  const cluster = await SimCluster.start({ nodes: 3 })
  const bootstrap = [{ host: 'node-1', port: cluster.node(1).listeners[0]!.advertisedPort }]
  const client = new Cluster(cluster.simulation.host('sender').boot(), { bootstrap })
  const producer = new Producer(client, { lingerMs: 0, autoCreateTopics: false })
  await cluster.create(topic, { assignments: [[3]] })
  await cluster.settle(client.refresh([topic]))
  const { topicId } = client.topic(topic)!
  const send = (value: string, pin: { topicId?: string }): Promise<string> =>
    producer.send({ topic, ...pin, key: null, value: Buffer.from(value) }).then(
      () => 'stored',
      ({ outcome }: ProduceError) => outcome,
    )
  assert.equal(await cluster.settle(send('first', { topicId })), 'stored')
  cluster.kill(3)
  const inFlight = send('in flight', { topicId })
  await cluster.pass(5_000)
  const waiting = [send('waiting', { topicId }), send('unpinned', {})]
  await cluster.settle(deleteTopic(client, topic))
  await cluster.create(topic, { assignments: [[1]] })
  assert.deepEqual(await cluster.settle(Promise.all([inFlight, ...waiting]), 60_000), ['unknown', 'refused', 'stored'])
  assert.equal(await cluster.settle(send('late', { topicId })), 'refused')
  assert.deepEqual(await cluster.settle(consumeAllValues(client, topic)), ['unpinned'])
})
