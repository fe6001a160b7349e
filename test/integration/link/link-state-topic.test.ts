// Every later link must read what an earlier one stored in its state topic, so the stored key here never changes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LINK_STATE_TOPIC } from '#foundation/base/features/link-status.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import type { TopicCopyState } from '#side-processes/link/copy/topic-copy.ts'
import { UnconfirmedTopics } from '#side-processes/link/copy/unconfirmed-topics.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const STORED_KEY = '1 unconfirmed source XSYR1aTdK0Cyd9_bXs9bSYGRUNfVxi9O75YMsMJNsgw'
const TOPIC_IDS = { stored: 'AAECAwQFBgcICQoLDA0ODw', other: 'AAAAAAAAAAAAAAAAAAAAAQ' }

test('a stored record of the kind unconfirmed marks its topic, and no other', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  const env = cluster.simulation.host('link').boot()
  const destination = cluster.client(env)
  const topic = LINK_STATE_TOPIC
  await cluster.settle(
    createTopic(destination, { name: topic, partitions: 1, configs: { 'cleanup.policy': 'compact' } }),
  )
  await cluster.settle(
    new Producer(destination, {}).send({ topic, key: Buffer.from(STORED_KEY), value: new Uint8Array(0) }),
  )

  const topics = Object.entries(TOPIC_IDS).map(([name, topicId]) => {
    const link = { name, topicId, sourceClusterId: 'source', sourceTopicId: ZERO_UUID }
    return [name, { link, partitions: [], isStoredAsUnconfirmed: false } as unknown as TopicCopyState] as const
  })
  const log = new QuietLog({ clock: env.clock, log: FakeLogger.failingAt('warn'), intervalMs: 1 })
  const unconfirmed = new UnconfirmedTopics(destination, new Map(topics), log)
  await cluster.settle(unconfirmed.sync())
  assert.deepEqual(
    unconfirmed.problems.map(({ name }) => name),
    ['stored'],
  )
})
