// Rate and concurrency limits of a whole queue, against simulated nodes.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { CONCURRENCY_LIMIT_CONFIG, isLimitConfig, RATE_LIMIT_CONFIG } from '#foundation/base/features/queue-limits.ts'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { ShareConsumer } from '#clients/client/share/share-consumer.ts'
import type { JobQueue } from '#clients/queue/queue.ts'
import type { Job, WorkerOptions } from '#clients/queue/types.ts'
import { LinkedClusters } from '#node/server/testing/linked.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG, numbers, poseAsKafka } from './app.ts'

let app: App
before(async () => {
  app = new App(await SimCluster.start({ config: CONFIG }))
})

/** Workers whose jobs each take `jobMs`, and ignore their signal. */
function startWorkers(name: string, count: number, jobMs: number, options: Partial<WorkerOptions> = {}) {
  const seen = { running: 0, peak: 0, startsMs: [] as number[], partitions: new Set<number>() }
  const handler = async ({ partition }: Job): Promise<void> => {
    seen.startsMs.push(app.cluster.simulation.nowMs)
    seen.partitions.add(partition)
    seen.peak = Math.max(seen.peak, ++seen.running)
    await app.sleep(jobMs)
    seen.running--
  }
  const workers = numbers(count).map(() => app.worker(name, handler, { concurrency: 4, ...options }))
  return { seen, close: () => app.settle(Promise.all(workers.map((worker) => worker.close()))) }
}

async function queueOf(name: string, partitions: number): Promise<JobQueue> {
  await app.cluster.create(name, { partitions, configs: { 'chronik.queue.enable': 'true' } })
  return app.queue(name)
}

const add = (queue: JobQueue, count: number, key?: string) =>
  app.settle(Promise.all(numbers(count).map((n) => queue.add(n, { key: key ?? `${n}` }))))

function produce(topic: string, partition: number, count: number): Promise<unknown> {
  const producer = new Producer(app.admin, {})
  const send = (n: number) => producer.send({ topic, partition, key: null, value: Buffer.from(`${n}`) })
  return app.settle(Promise.all(numbers(count).map(send)))
}

/** The shortest time in which one more than `max` jobs started. */
const shortestSpanOf = (startsMs: readonly number[], max: number): number =>
  Math.min(...startsMs.slice(max).map((ms, i) => ms - startsMs[i]!))

const limitedPartitions = (): number =>
  app.cluster.up.reduce((sum, id) => sum + app.cluster.node(id).metrics.sum('chronik_share_limited'), 0)

test('limits are set, read and removed, and bad ones are refused', async () => {
  const queue = app.queue('settings')
  const read = () => app.settle(Promise.all([queue.getGlobalConcurrency(), queue.getGlobalRateLimit()]))
  assert.deepEqual(await read(), [null, null])
  await app.settle(Promise.all([queue.setGlobalConcurrency(3), queue.setGlobalRateLimit(2 ** 31 - 1, 30 * 86_400_000)]))
  assert.deepEqual(await read(), [3, { max: 2 ** 31 - 1, duration: 30 * 86_400_000 }])
  await app.settle(Promise.all([queue.removeGlobalConcurrency(), queue.removeGlobalRateLimit()]))
  assert.deepEqual(await read(), [null, null])
  await assert.rejects(queue.setGlobalConcurrency(0), /concurrency must be an integer from 1/)
  await assert.rejects(queue.setGlobalRateLimit(1, 30 * 86_400_000 + 1), /duration must be an integer/)
  for (const limiter of [null, { max: 1 }, { max: 0.5, duration: 1 }, { max: 1, duration: 1, groupKey: 'a' }])
    assert.throws(() => app.worker('settings', () => 0, { limiter: limiter as never }), /TypeError.*limiter/)
  for (const configs of [{ [RATE_LIMIT_CONFIG]: '50' }, { [CONCURRENCY_LIMIT_CONFIG]: '0' }])
    await assert.rejects(
      app.settle(alterConfig(app.admin, { type: 'topic', name: 'settings' }, configs)),
      /give at least 1/,
    )
  await app.settle(queue.close())
})

test('the concurrency limit holds and is used, over all partitions or in one', async () => {
  for (const key of [undefined, 'one']) {
    const queue = await queueOf(`five-${key}`, 3)
    await app.settle(queue.setGlobalConcurrency(5))
    const { seen, close } = startWorkers(queue.name, 6, 200)
    await add(queue, 150, key)
    await app.until(/^completed/, 10)
    const ms = await app.until(/^completed/, 60)
    assert.deepEqual([seen.peak, seen.partitions.size], [5, key === undefined ? 3 : 1])
    assert.ok(ms < 2000 / 0.8, `50 jobs took ${ms} ms`)
    assert.ok(limitedPartitions() > 0)
    await app.settle(queue.removeGlobalConcurrency())
    await app.until(/^completed/, 150)
    assert.ok(seen.peak > 5)
    await close()
    await app.settle(queue.close())
  }
})

test('the rate limit holds and is used, as does a limiter', async () => {
  for (const limiter of [undefined, { max: 20, duration: 1000 }]) {
    const queue = await queueOf(`twenty-${limiter?.max}`, 3)
    if (limiter === undefined) await app.settle(queue.setGlobalRateLimit(20, 1000))
    const { seen, close } = startWorkers(queue.name, 6, 10, { limiter })
    await add(queue, 100)
    await app.until(/^completed/, 100)
    assert.ok(shortestSpanOf(seen.startsMs, 20) >= 1000)
    assert.ok(seen.startsMs[80]! - seen.startsMs[0]! < 4000 / 0.8)
    await close()
    await app.settle(queue.close())
  }
})

test('a new limit counts the running jobs, and binds a consumer that takes whole batches', async () => {
  const queue = await queueOf('late', 1)
  const { close } = startWorkers('late', 1, 5000, { concurrency: 2 })
  await add(queue, 2)
  await app.cluster.pass(2000)
  await app.settle(queue.setGlobalConcurrency(3))
  await add(queue, 10)
  const consumer = new ShareConsumer(app.admin, { groupId: 'late', topics: ['late'] })
  assert.equal((await app.settle(consumer.poll(1000))).length, 1)
  assert.equal((await app.settle(consumer.poll(500))).length, 0)
  await app.settle(Promise.all([consumer.close(), queue.close()]))
  await close()
})

test('a partition is not starved while its worker also fetches from another node', async () => {
  const configs = { 'chronik.queue.enable': 'true', [CONCURRENCY_LIMIT_CONFIG]: '1' }
  await app.cluster.create('fair', { assignments: [[1], [2], [3]], configs })
  for (const partition of numbers(3)) await produce('fair', partition, 40)
  const { seen, close } = startWorkers('fair', 2, 500)
  await app.until(/^completed/, 6)
  seen.partitions.clear()
  await app.until(/^completed/, 18)
  assert.deepEqual([seen.peak, seen.partitions.size], [1, 3])
  await close()
})

test('a busy topic without limits does not starve a limited one in the same fetch', async () => {
  for (const [topic, limit] of Object.entries({ unlimited: '', slow: '100/1s' })) {
    const configs = { 'chronik.queue.enable': 'true', [RATE_LIMIT_CONFIG]: limit }
    await app.cluster.create(topic, { assignments: [[1]], configs })
    await produce(topic, 0, 100)
  }
  const consumer = new ShareConsumer(app.admin, { groupId: 'both', topics: ['unlimited', 'slow'], exact: true })
  await app.settle(consumer.poll(1000, 1))
  const topics: string[] = []
  while (topics.length < 40) for (const { topic } of await app.settle(consumer.poll(1000, 1))) topics.push(topic)
  assert.deepEqual(new Set(topics.slice(-4)), new Set(['unlimited', 'slow']))
  await app.settle(consumer.close())
})

test('a rolling restart neither exceeds the concurrency limit nor pauses the queue, and a crash does not exceed it', async () => {
  const { cluster } = app
  const queue = await queueOf('exclusive', 2)
  await app.settle(queue.setGlobalConcurrency(1))
  await add(queue, 100)
  const { seen, close } = startWorkers('exclusive', 4, 2500)
  for (const id of cluster.ids) {
    await cluster.stop(id)
    await cluster.boot(id)
    assert.ok((await app.until(/^completed/, app.count(/^completed/) + 2)) < 9000)
  }
  const count = seen.startsMs.length
  await cluster.until('a job starts', () => seen.startsMs.length > count)
  for (const id of cluster.ids) cluster.kill(id)
  await cluster.boot(...cluster.ids)
  await app.until(/^completed/, app.count(/^completed/) + 2)
  assert.equal(seen.peak, 1)
  await close()
  await app.settle(queue.close())
})

test('a long window survives a crash of all nodes, and is not begun again', async () => {
  const one = new App(await SimCluster.start({ nodes: 1, config: CONFIG }))
  await one.add('rare', 1, 2)
  const worker = one.worker('rare', () => undefined, { limiter: { max: 1, duration: 20_000 } })
  await one.until(/^completed 1/)
  const sinceMs = one.cluster.simulation.nowMs
  await one.cluster.pass(8000)
  one.cluster.kill(1)
  await one.cluster.boot(1)
  await one.until(/^completed 2/)
  assert.equal(Math.round((one.cluster.simulation.nowMs - sinceMs) / 1000), 21)
  await one.settle(worker.close())
})

test('a link follows the limits of its source', async () => {
  const clusters = await LinkedClusters.start()
  await clusters.source.create('linked', { configs: { [CONCURRENCY_LIMIT_CONFIG]: '2' } })
  await clusters.linkFor(3000)
  await clusters.settle(alterConfig(clusters.from, { type: 'topic', name: 'linked' }, { [RATE_LIMIT_CONFIG]: '5/1s' }))
  await clusters.linkFor(15_000)
  const configs = await clusters.settle(describeConfig(clusters.to, { type: 'topic', name: 'linked' }))
  assert.deepEqual(
    configs.filter(({ name }) => isLimitConfig(name)).map(({ value }) => value),
    ['2', '5/1s'],
  )
})

test('with Kafka, every limit is refused', async (t) => {
  poseAsKafka(t)
  const cluster = await SimCluster.start({ nodes: 1, config: CONFIG })
  const kafka = new App(cluster)
  await kafka.add('jobs', 1)
  const queue = kafka.queue('jobs')
  const worker = kafka.worker('jobs', () => undefined, { limiter: { max: 1, duration: 1 } })
  const advice = { message: /needs Chronik; this cluster can't limit/ }
  await assert.rejects(kafka.settle(worker.waitUntilReady()), { code: 'unsupported', ...advice })
  await assert.rejects(kafka.settle(queue.setGlobalConcurrency(1)), { code: 'unsupported', ...advice })
  await cluster.pass(2000)
  assert.equal(kafka.count(/^completed/), 0)
  await kafka.settle(Promise.all([queue.close(), worker.close()]))
})
