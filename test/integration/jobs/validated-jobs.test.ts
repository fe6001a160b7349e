// Payload validation with job queues, their dead letters and redrives.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Redrive } from '#clients/client/redrive/redrive.ts'
import { type QueueError, UnrecoverableError } from '#clients/queue/errors.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { configure, registerOrder, REJECT, valuesOf } from '../schema-registry/validated-topics.ts'
import { App, CONFIG, numbers } from './app.ts'

async function start(): Promise<App> {
  const app = new App(await SimCluster.start({ nodes: 1, config: CONFIG }))
  await registerOrder(app.cluster)
  return app
}

test('a refused job gets its own reason, and the valid jobs beside it are stored in order', async () => {
  const app = await start()
  const queue = app.queue('orders', { topicConfig: { 'retention.ms': -1, ...REJECT } })
  const jobs = numbers(240).map((i) => ({ amount: i % 2 === 0 ? i : 'x' }))
  const valid = jobs.filter((_, i) => i % 2 === 0).map((job) => JSON.stringify(job))
  for (const options of [{}, { delay: 1000 }]) {
    const added = jobs.map((job) =>
      queue.add(job, options).then(
        () => 'added',
        ({ code, message }: QueueError) => `${code}: ${message}`,
      ),
    )
    for (const [i, outcome] of (await app.settle(Promise.all(added))).entries()) {
      assert.match(outcome, i % 2 === 0 ? /^added$/ : /^refused: .*invalid value: field amount/)
    }
  }
  await app.cluster.pass(5000)
  const stored = await valuesOf(app.cluster, 'orders')
  assert.deepEqual(stored.slice(0, valid.length), valid)
  assert.deepEqual(stored.slice(valid.length).toSorted(), valid.toSorted())
})

test('invalid jobs reach a validated dead-letter topic, and a redrive keeps them there without stopping the others', async () => {
  const app = await start()
  const { cluster } = app
  const jobs = [1, 'x', 2, 3, 'y', 4].map((amount) => ({ amount }))
  const texts = jobs.map((job) => JSON.stringify(job))
  await app.add('orders', ...jobs)
  await cluster.create('dlq.orders', { configs: { ...REJECT, 'errors.deadletterqueue.group.enable': 'true' } })
  await configure(cluster, 'orders', REJECT)
  const worker = app.worker('orders', () => Promise.reject(new UnrecoverableError('bad')))
  await app.until(/^dead/, jobs.length)
  await app.settle(worker.close())
  await cluster.pass(1000)
  assert.deepEqual(await valuesOf(cluster, 'dlq.orders'), texts)

  const redrive = async (): Promise<string[]> => {
    const failed: string[] = []
    await app.settle(
      new Redrive(app.admin, {
        groupId: 'orders',
        deadLetterTopic: 'dlq.orders',
        execute: true,
        onResult({ outcome, letter, message }) {
          if (outcome !== 'failed') return
          assert.match(message!, /invalid value: field amount/)
          failed.push(texts[letter.offset]!)
        },
      }).run(),
    )
    return failed
  }
  const redriven = async () => (await valuesOf(cluster, 'orders')).slice(jobs.length)
  const invalid = [texts[1], texts[4]]
  const valid = texts.filter((text) => !invalid.includes(text))
  for (const _ of [1, 2]) assert.deepEqual([await redrive(), await redriven()], [invalid, valid])
  const queue = app.queue('orders')
  await assert.rejects(app.settle(queue.retryJobs()), /2 stay failed: .*field amount/)
  assert.equal((await app.settle(queue.getJobCounts('failed'))).failed, 2)
  await configure(cluster, 'orders', { 'chronik.value.payload.validation': 'warn' })
  assert.equal(await app.settle(queue.retryJobs()), 2)
  assert.deepEqual(await redriven(), [...valid, ...invalid])
})
