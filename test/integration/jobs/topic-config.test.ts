// What `chronik/queue`, its option `topicConfig` and the commands may do to a queue's topic, against a simulated node.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { deleteTopic, describeTopics } from '#clients/client/admin/topics.ts'
import type { QueueOptions } from '#clients/queue/types.ts'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG } from './app.ts'

let app: App
let cli: SimulatedCliRunner
before(async () => {
  app = new App(await SimCluster.start({ nodes: 1, config: CONFIG }))
  cli = new SimulatedCliRunner(app.cluster)
})

const HOUR = { 'retention.ms': 3_600_000 }

function add(name: string, topicConfig: QueueOptions['topicConfig']) {
  const queue = app.queue(name, { topicConfig })
  return app.settle(queue.add(1).finally(() => queue.close()))
}

async function configOf(name: string, config: string) {
  const entries = await app.settle(describeConfig(app.admin, { type: 'topic', name }))
  return entries.find((entry) => entry.name === config)?.value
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

test('reading a queue does not create its topic', async () => {
  const queue = app.queue('absent')
  const reads = [
    queue.getJobCounts('waiting'),
    queue.getJobState('a'),
    queue.getJobSchedulers(),
    queue.retryJobs(),
    queue.clean(0),
    queue.getGlobalConcurrency(),
    queue.getGlobalRateLimit(),
  ]
  assert.deepEqual(await app.settle(Promise.all(reads)), [{ waiting: 0 }, 'unknown', [], 0, 0, null, null])
  await assert.rejects(app.settle(describeTopics(app.admin, ['absent'])), { error: 'UNKNOWN_TOPIC_OR_PARTITION' })
  await app.settle(queue.close())
})

test('a Queue stops the retention of a topic that no worker reads only on request', async () => {
  await app.cluster.create('limited-events', { configs: { 'retention.ms': '3600000' } })
  for (const topic of ['events', 'unread']) await cli.out(`produce ${topic}`, { input: 'a\n' })
  await cli.out('consume events --group billing --from-beginning --until-end')
  for (const name of ['limited-events', 'events']) {
    await assert.rejects(add(name, {}), { code: 'refused', message: /retention would stop/ })
    assert.notEqual(await configOf(name, 'chronik.queue.enable'), 'true')
    await add(name, { 'chronik.queue.enable': true })
  }
  await add('unread', {})
})

test("commands run a queue's jobs again, or delete unfinished ones, only with a consent of its own", async () => {
  await app.add('mails', 1, 2, 3)
  await cli.out('consume mails --share senders --max 2')
  await cli.out('topic trim mails --before 1 --yes')
  for (const line of ['group delete senders --yes', 'group delete-offsets senders --topic mails --yes'])
    assert.match((await cli.run(line)).said, /run 1 finished job of mails again.*\n.*--allow-rerun/)
  assert.match((await cli.run('topic trim mails --before end --yes')).said, /1 unfinished job.*\n.*--allow-unfinished/)
  assert.deepEqual(await app.values('mails'), ['2', '3'])
  await cli.out('group delete senders --yes --allow-rerun')
  await cli.out('topic trim mails --before end --yes --allow-unfinished')
})
