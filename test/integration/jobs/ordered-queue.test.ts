// The option `ordering` of `chronik/queue`, against simulated nodes.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import type { Job } from '#clients/queue/types.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG, numbers, poseAsKafka } from './app.ts'

let app: App
before(async () => {
  app = new App(await SimCluster.start({ nodes: 3, config: CONFIG }))
})

function failsOnce({ data, attemptsMade }: Job): void {
  if (data === 1 && attemptsMade === 0) throw new Error('once')
}

const completed = (): string[] =>
  app.events.filter((event) => event.startsWith('completed')).map((event) => event.slice(10))

for (const isWorkerFirst of [false, true]) {
  test(`a retry keeps its place, and holds up no other key, if the ${isWorkerFirst ? 'Worker' : 'Queue'} creates the topic`, async () => {
    const name = `first-${isWorkerFirst}`
    const queue = app.queue(name, { ordering: 'key' })
    if (!isWorkerFirst) await app.settle(queue.waitUntilReady())
    const worker = app.worker(name, failsOnce, { concurrency: 8 })
    await app.settle(worker.waitUntilReady())
    await app.cluster.pass(2000)
    await app.settle(
      Promise.all([...numbers(4).map((n) => queue.add(n, { key: 'a' })), queue.add('other', { key: 'b' })]),
    )
    await app.until(/^completed/, 5)
    assert.deepEqual(completed(), ['0', 'other', '1', '2', '3'])
    await app.settle(Promise.all([queue.close(), worker.close()]))
  })
}

test("a handler that ignores its timeout ends before its key's next job begins", async () => {
  const queue = app.queue('slow', { ordering: 'key' })
  await app.settle(Promise.all([3000, 0].map((ms) => queue.add(ms, { key: 'a', timeout: 500, attempts: 1 }))))
  const ended: unknown[] = []
  const worker = app.worker('slow', ({ data }) => app.sleep(data as number).then(() => ended.push(data)), {
    concurrency: 2,
  })
  await app.until(/^completed/)
  assert.deepEqual(ended, [3000, 0])
  assert.equal(app.count(/^dead 3000: the job timed out/), 1)
  await app.settle(Promise.all([queue.close(), worker.close()]))
})

test('the jobs around one that is refused keep their order', async () => {
  const queue = app.queue('refusals', {
    ordering: 'key',
    topicConfig: { 'retention.ms': -1, 'max.message.bytes': 2000 },
  })
  await app.settle(queue.waitUntilReady())
  const adds: Promise<unknown>[] = []
  for (const n of numbers(60)) {
    adds.push(
      queue.add(n % 7 === 3 ? 'x'.repeat(3000) : n, { key: 'a' }).catch(({ code }) => assert.equal(code, 'refused')),
    )
    if (n % 5 === 4) await app.cluster.pass(1)
  }
  await app.settle(Promise.all([...adds, queue.close()]))
  assert.deepEqual(
    await app.values('refusals'),
    numbers(60)
      .filter((n) => n % 7 !== 3)
      .map(String),
  )
})

test('a queue that cannot be ordered takes no job', async (t) => {
  const off = app.queue('off', { topicConfig: { 'retention.ms': -1, 'chronik.share.ordering': 'none' } })
  const queue = app.queue('off', { ordering: 'key' })
  await app.settle(off.waitUntilReady())
  await assert.rejects(app.settle(queue.add(1, { key: 'a' })), {
    code: 'refused',
    message: /has chronik.share.ordering=none/,
  })
  await app.settle(Promise.all([off.close(), queue.close()]))
  poseAsKafka(t)
  const cluster = await SimCluster.start({ nodes: 1, config: CONFIG })
  const kafka = new App(cluster)
  await assert.rejects(kafka.settle(kafka.queue('plain', { ordering: 'key' }).add(1)), {
    code: 'unsupported',
    message: /ordering needs Chronik/,
  })
  assert.throws(
    () => app.queue('both', { ordering: 'key', topicConfig: { 'chronik.share.ordering': 'none' } }),
    /contradicts/,
  )
  assert.throws(() => app.queue('typo', { ordering: true as never }), /ordering must be 'key'/)
})
