// The deletions that the HTTP API refuses, or makes only with consent, against a real node.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Cluster } from '#clients/client/cluster.ts'
import { resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { parseAddresses } from '#foundation/base/parse-options.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { Chronik } from '#node/server/chronik.ts'

let node: Chronik
let api: ApiCaller
before(async () => {
  const counts = ['offsets.topic', 'share.coordinator.state.topic', 'transaction.state.log']
  const config = Object.fromEntries(counts.map((name) => [`${name}.num.partitions`, '1']))
  node = await Chronik.start({ http: { host: '127.0.0.1', port: 0 }, config })
  api = new ApiCaller(node.http)
})
after(() => node.stop())

const query = { consent: true }

async function assertNeedsConsent(harm: RegExp, ...request: Parameters<ApiCaller['refused']>): Promise<void> {
  const { status, code, message } = await api.refused(...request)
  assert.deepEqual([status, code], [409, 'CONSENT_REQUIRED'])
  assert.match(message, harm)
}

async function createQueue(name: string, jobs: readonly string[] = []): Promise<void> {
  await api.call('createTopic', { body: { name, configs: { 'chronik.queue.enable': 'true' } } })
  for (const value of jobs) await api.call('produce', { params: { name }, body: { value } })
}

test("running a queue's finished jobs again, or deleting unfinished ones, needs consent", async () => {
  await createQueue('mails', ['1', '2', '3', '4'])
  const [group, params] = [{ id: 'senders' }, { name: 'mails' }]
  const client = new Cluster(nodeEnv(), { bootstrap: parseAddresses(node.bootstrap, 'the node') })
  await resetShareOffsets(client, group.id, [{ topic: 'mails', partition: 0, offset: 2 }]).finally(() => client.close())
  await api.call('deleteRecords', { params, body: { partition: 0, before: 1 } })
  await assertNeedsConsent(/run 1 finished job of mails again/, 'deleteGroup', { params: group })
  await assertNeedsConsent(/1 unfinished job /, 'deleteRecords', { params, body: { partition: 0, before: 3 } })
  for (const name of ['emptyTopic', 'deleteTopic'] as const)
    await assertNeedsConsent(/2 unfinished jobs/, name, { params })
  await api.call('deleteGroup', { params: group, query })
  await api.call('deleteRecords', { params, body: { partition: 0, before: 3, consent: true } })
  await api.call('emptyTopic', { params, query })
  await api.call('deleteTopic', { params })
})

test('deleting delayed jobs with their queue, or the companion of a queue that stays, needs consent', async () => {
  await createQueue('later')
  const params = { name: 'later' }
  await api.call('schedule', { params, body: { value: 'job', delayMs: 3_600_000 } })
  await assertNeedsConsent(/jobs of later in later-scheduled are deleted too/, 'deleteTopic', { params })
  const companion = { params: { name: 'later-scheduled' } }
  await assertNeedsConsent(/deleting later-scheduled loses .* of later/, 'deleteTopic', companion)
  await api.call('deleteTopic', { params, query })
  await api.call('deleteTopic', companion)
})

test('no deletion cuts an open transaction', async (t) => {
  await api.call('createTopic', { body: { name: 'cut' } })
  const client = new Cluster(nodeEnv(), { bootstrap: parseAddresses(node.bootstrap, 'the node') })
  const producer = new TransactionalProducer(client, { transactionalId: 'open' })
  t.after(() => [producer, client].forEach((opened) => opened.close()))
  await producer.init()
  await producer.begin()
  await producer.send({ topic: 'cut', key: null, value: Buffer.from('first') })
  const params = { name: 'cut' }
  for (const { message } of [
    await api.refused('emptyTopic', { params, query }),
    await api.refused('deleteRecords', { params, body: { partition: 0, before: 1, consent: true } }),
  ])
    assert.match(message, /would cut an open transaction in cut-0/)
})
