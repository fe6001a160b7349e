// The option `topicConfig` of `chronik/queue` on a topic that exists, against a simulated node.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { deleteTopic } from '#clients/client/admin/topics.ts'
import type { QueueOptions } from '#clients/queue/types.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG } from './app.ts'

let app: App
before(async () => {
  app = new App(await SimCluster.start({ nodes: 1, config: CONFIG }))
})

const HOUR = { 'retention.ms': 3_600_000 }

function add(name: string, topicConfig: QueueOptions['topicConfig']) {
  const queue = app.queue(name, { topicConfig })
  return app.settle(queue.add(1).finally(() => queue.close()))
}

async function configOf(name: string, config: string) {
  const entries = await app.settle(describeConfig(app.admin, { type: 'topic', name }))
  return entries.find((entry) => entry.name === config)!.value
}

test("the Queue's configs hold although a Worker has created the topic", async () => {
  const worker = app.worker('charges', () => assert.fail('no response'))
  await app.settle(worker.waitUntilReady())
  await add('charges', { 'chronik.queue.attempts': 1, 'chronik.deletion.protection': true, ...HOUR })
  await app.until(/^dead/)
  await app.settle(worker.close())
  assert.deepEqual(app.events, ['dead 1: no response'])
  assert.equal(await configOf('charges', 'retention.ms'), '3600000')
  await assert.rejects(app.settle(deleteTopic(app.admin, 'charges')), /is protected/)
  await assert.rejects(add('charges', { 'chronik.queue.attempts': 2 }), {
    code: 'refused',
    message: /has chronik.queue.attempts=1, but this client asks for chronik.queue.attempts=2/,
  })
})

test("a program never overrides an operator's retention", async () => {
  for (const [name, first] of Object.entries({ limited: HOUR, undecided: {} })) {
    for (const topicConfig of [first, HOUR]) await add(name, topicConfig)
    await app.settle(alterConfig(app.admin, { type: 'topic', name }, { 'retention.ms': '-1' }))
    await add(name, HOUR)
    assert.equal(await configOf(name, 'retention.ms'), '-1')
  }
})

test('an ordinary topic becomes a queue, and one that cannot takes no job that it may delete', async () => {
  await app.cluster.create('ordinary', { configs: { 'retention.ms': '3600000' } })
  await add('ordinary', HOUR)
  assert.equal(await configOf('ordinary', 'chronik.queue.enable'), 'true')

  await app.cluster.create('compacted', { configs: { 'cleanup.policy': 'compact', 'retention.ms': '-1' } })
  await assert.rejects(add('compacted', {}), { code: 'refused', message: /cleanup.policy=compact, so jobs can be/ })
  const confirmed = app.queue('compacted', { topicConfig: { 'cleanup.policy': 'compact' } })
  await app.settle(confirmed.add(1, { key: 'k' }).then(() => confirmed.close()))
})
