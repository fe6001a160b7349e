// Ids that a program uses again: a scheduler's at each start, and a finished job's. Against a simulated node.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { SCHEDULE_LIST_MAX } from '#foundation/base/features/schedule-terms.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { deleteRecordsBefore } from '#clients/client/admin/topics.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { UnrecoverableError } from '#clients/queue/errors.ts'
import { FINISHED_JOBS_SEARCHED_MAX } from '#clients/queue/job-state.ts'
import type { Job, JobOptions } from '#clients/queue/types.ts'
import { partitionOfKey } from '#foundation/records/partitioner.ts'
import { scheduleConfigs } from '#node/server/testing/schedules.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG, numbers } from './app.ts'

let app: App
before(async () => {
  const config = { ...CONFIG, 'transaction.state.log.num.partitions': '1' }
  app = new App(await SimCluster.start({ nodes: 1, config }))
})

const keyIn = (partition: number): string =>
  [...'abcdef'].find((key) => partitionOfKey(Buffer.from(key), 2) === partition)!
const trim = (topic: string, partition: number, offset: number) =>
  app.settle(deleteRecordsBefore(app.admin, [{ topic, partition, offset }]))

async function open(name: string, partitions = 1) {
  await app.cluster.create(name, { partitions, configs: { 'chronik.queue.enable': 'true' } })
  const queue = app.queue(name)
  const handler = ({ data }: Job) => (data === 'bad' ? Promise.reject(new UnrecoverableError('bad')) : undefined)
  const worker = app.worker(name, handler, { concurrency: 2000 })
  return {
    queue,
    worker,
    async run(data: string, options: JobOptions = {}, count = 1): Promise<void> {
      app.events.length = 0
      await app.settle(Promise.all(numbers(count).map(() => queue.add(data, options))))
      await app.cluster.until('the jobs have run', () => app.events.length >= count, 60_000)
      await app.cluster.pass(500)
    },
    states: async (...ids: string[]) =>
      (await app.settle(Promise.all(ids.map((id) => queue.getJobState(id))))).join(' '),
    close: () => app.settle(Promise.all([worker.close(), queue.close()])),
  }
}

test('at every start, a scheduler keeps the name and the days that it is stored with', async () => {
  const pattern = '0 9 */1 * FRI'
  const first = app.queue('starts')
  await app.settle(first.upsertJobScheduler('new', { pattern }).then(() => first.close()))
  const producer = new Producer(app.admin, {})
  const headers = [{ key: Buffer.from('chronik-repeat-pattern'), value: Buffer.from(pattern) }]
  // As 0.5.0 stores them.
  for (const id of ['upserted', 'added', 'changed'])
    await app.settle(
      producer.send({ topic: 'starts-scheduled', key: Buffer.from(id), value: Buffer.from('0'), headers }),
    )
  producer.abort()
  for (const data of [1, 2]) {
    const queue = app.queue('starts')
    for (const id of ['new', 'upserted']) await app.settle(queue.upsertJobScheduler(id, { pattern }, { data }))
    await app.settle(queue.add(data, { repeat: { pattern, key: 'added' } }))
    await app.settle(queue.upsertJobScheduler('changed', { pattern: '0 9 * * FRI' }, { name: 'weekly', data }))
    const schedulers = await app.settle(queue.getJobSchedulers())
    assert.deepEqual(
      Object.fromEntries(
        schedulers.map((stored) => [stored.key, [stored.name, stored.pattern, stored.template?.data]]),
      ),
      {
        new: ['new', '0 9 * * FRI', data],
        upserted: [undefined, pattern, data],
        added: [undefined, pattern, data],
        changed: ['weekly', '0 9 * * FRI', data],
      },
    )
    await app.settle(queue.close())
  }
})

test('an earlier job does not stand in for a later one that is far back or deleted, in any partition', async () => {
  const { run, states, close } = await open('far', 2)
  const [idle, busy] = [keyIn(0), keyIn(1)]
  await run('bad', { jobId: 'mended', key: idle })
  await run('good', { jobId: 'broken', key: idle })
  await run('good', { jobId: 'once', key: idle })
  for (const jobId of ['beside', 'broken']) await run('bad', { jobId, key: busy })
  for (const jobId of ['beside', 'mended']) await run('good', { jobId, key: busy })
  await run('good', { key: busy }, FINISHED_JOBS_SEARCHED_MAX)
  const ids = ['beside', 'mended', 'broken', 'once']
  assert.equal(await states(...ids), 'completed completed failed completed')
  await trim('far', 1, FINISHED_JOBS_SEARCHED_MAX)
  assert.equal(await states(...ids), 'unknown unknown failed completed')
  await trim('dlq.far', 0, 3)
  assert.equal(await states('broken'), 'unknown')
  await close()
})

test('a deleted job stays failed while no later job can have had its id', async () => {
  const { run, states, close } = await open('deleted')
  await run('bad')
  await run('bad', { jobId: 'a' })
  await trim('deleted', 0, 2)
  assert.equal(await states('0:0', 'a'), 'failed failed')
  await run('good', { jobId: 'a' })
  await trim('deleted', 0, 3)
  assert.equal(await states('0:0', 'a'), 'failed unknown')
  await close()
})

test('a job whose id was used once keeps its state when the queue deletes other jobs', async () => {
  const { run, states, close } = await open('single', 2)
  await run('bad', { key: keyIn(1) })
  await run('bad', { jobId: 'deleted', key: keyIn(1) })
  await run('bad', { jobId: 'delayed', delay: 100, key: keyIn(1) })
  await run('bad', { deduplication: { id: 'throttled', ttl: 100 }, key: keyIn(1) })
  await run('good', { key: keyIn(1) })
  await trim('single', 1, 5)
  await trim('dlq.single', 0, 1)
  await run('bad', { jobId: 'failed', key: keyIn(0) })
  await run('good', { jobId: 'completed', key: keyIn(0) })
  await app.cluster.pass(30_000)
  assert.equal(
    await states('deleted', 'delayed', 'throttled', 'failed', 'completed'),
    'failed failed failed failed completed',
  )
  await close()
})

test('a newer job counts behind an open transaction, and in a paused schedule topic', async () => {
  const { queue, worker, run, states, close } = await open('hidden')
  // Only a schedule topic can take such a TTL, so these jobs pass through it.
  const configs = { ...scheduleConfigs('hidden'), 'chronik.schedule.delay.max.ms': `${500 * 86_400_000}` }
  await app.cluster.create('hidden-scheduled', { partitions: 1, configs })
  const add = (id: string) => queue.add('good', { deduplication: { id, ttl: 400 * 86_400_000 } })
  for (const jobId of ['behind', 'paused', 'unlisted']) await run('bad', { jobId })
  await app.settle(worker.close())
  const producer = new TransactionalProducer(app.admin, { transactionalId: 'hidden' })
  await app.settle(producer.init().then(() => producer.begin()))
  await app.settle(producer.send({ topic: 'hidden', key: null, value: Buffer.from('1') }))
  await app.settle(add('behind'))
  await app.cluster.pass(500)
  await app.settle(
    alterConfig(app.admin, { type: 'topic', name: 'hidden-scheduled' }, { 'chronik.schedule.paused': 'true' }),
  )
  await app.cluster.pass(1500)
  await app.settle(add('paused').then(() => queue.removeDeduplicationKey('paused')))
  await app.cluster.pass(1500)
  assert.equal(await states('behind', 'paused', 'unlisted', '0:3'), 'waiting waiting failed unknown')
  await app.settle(Promise.all(numbers(SCHEDULE_LIST_MAX).map((i) => add(`${i}`))))
  assert.equal(await states('unlisted'), 'unknown')
  await app.settle(producer.abort())
  producer.close()
  await close()
})
