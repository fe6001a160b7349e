// Unique ids where calls share a batch or the leader has not applied them yet, and a job's state after a retry.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { UnrecoverableError } from '#clients/queue/errors.ts'
import { jobRecordOf, cancellationOf as removalOf } from '#clients/queue/job-record.ts'
import { JobWriter } from '#clients/queue/job-writer.ts'
import { queueSettingsOf } from '#clients/queue/options.ts'
import type { Job, JobOptions } from '#clients/queue/types.ts'
import { cancellationOf, readCopies } from '#node/server/testing/schedules.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { initTransactionalProducer } from '#node/server/testing/transaction-script.ts'
import { App, type AppQueueOptions, CONFIG, numbers } from './app.ts'

const ONCE = { deduplication: { id: 'a' } }
const config = { ...CONFIG, 'transaction.state.log.num.partitions': '1' }
let shared: Promise<App> | undefined

async function open(name: string, options: AppQueueOptions = {}) {
  const app = await (shared ??= SimCluster.start({ nodes: 1, config }).then((cluster) => new App(cluster)))
  const queue = app.queue(name, options)
  const add = (data: string, given?: JobOptions) => app.settle(queue.add(data, given))
  await add('never', { delay: 1e9 })
  return {
    app,
    queue,
    add,
    stateOf: (id: string) => app.settle(queue.getJobState(id)),
    /** Keeps the leader from applying later records, until the result is called. */
    async holdBack(): Promise<() => Promise<void>> {
      const producer = await app.settle(initTransactionalProducer(app.admin, name))
      await app.settle(producer.begin())
      await app.settle(producer.send({ ...cancellationOf('none'), topic: `${name}-scheduled` }))
      return () => app.settle(producer.abort())
    },
    async stored(): Promise<string> {
      await app.cluster.pass(100)
      return (await app.settle(readCopies(app.admin, name))).map(({ value }) => value.replaceAll('"', '')).join(' ')
    },
  }
}

test('a job that is removed and added concurrently during its delivery runs once', async () => {
  const { app, queue } = await open('batched', { separatesIds: true, encoding: 'text' })
  for (const waitMs of numbers(40).map((i) => 15 + i / 4)) {
    const jobId = `${waitMs}`
    const race = () => app.sleep(waitMs).then(() => Promise.all([queue.remove(jobId), queue.add(jobId, { jobId })]))
    await app.settle(Promise.all([queue.add(jobId, { jobId, delay: 20 }), race()]))
  }
  const values = await app.runJobs('batched', 40, { encoding: 'text' })
  assert.deepEqual([values.length, new Set(values).size], [40, 40])
  await app.settle(queue.close())
})

test('a job whose key was removed in the same millisecond does not take the id from its successor', async () => {
  const { app, queue, add, stored } = await open('same-time')
  const first = { ...ONCE, delay: 1000 }
  const second = { ...ONCE, delay: 1e6 }
  await app.settle(
    Promise.all([queue.add('first', first), queue.removeDeduplicationKey('a'), queue.add('second', second)]),
  )
  const worker = app.worker('same-time', () => undefined)
  await app.until(/^completed first/)
  await add('x', ONCE)
  assert.equal(await stored(), 'first')
  await app.settle(Promise.all([worker.close(), queue.close()]))
})

test('before it is applied, a scheduler keeps no job out, and a delayed job has its state', async () => {
  const { app, queue, add, stateOf, stored, holdBack } = await open('unapplied')
  const release = await holdBack()
  await app.settle(queue.upsertJobScheduler('s', { pattern: '0 0 29 2 *' }))
  await add('beside', { jobId: 's' })
  await add('late', { jobId: 'j', delay: 1e6 })
  const state = await stateOf('j')
  await release()
  assert.deepEqual([await stored(), state], ['beside', 'delayed'])
  await app.settle(queue.close())
})

test("before it is applied, a job's two windows keep their own ends", async () => {
  const { app, queue, add, stored, holdBack } = await open('two-ends', { separatesIds: true, encoding: 'text' })
  const brief = { deduplication: { id: 'a', ttl: 1 } }
  await add('first', brief)
  await app.cluster.pass(100)
  const release = await holdBack()
  await add('second', { ...brief, jobId: 'j' })
  await app.cluster.pass(100)
  await add('x', { jobId: 'j' })
  await release()
  assert.equal(await stored(), 'first second')
  await app.settle(queue.close())
})

test('a dead letter that was retried does not make its job failed', async () => {
  const { app, queue, add, stateOf } = await open('retried')
  const jobs = [await add('named', { jobId: 'j' }), await add('plain')]
  const states = async () => (await app.settle(Promise.all(jobs.map(({ id }) => queue.getJobState(id))))).join(' ')
  const handler = ({ offset }: Job) => (offset < 2 ? Promise.reject(new UnrecoverableError('bad')) : undefined)
  const worker = app.worker('retried', handler)
  await app.until(/^dead/, 2)
  await app.cluster.pass(1000)
  assert.equal(await states(), 'failed failed')
  await app.settle(queue.retryJobs())
  await app.until(/^completed/, 2)
  assert.equal(await states(), 'completed unknown')
  await app.cluster.pass(1000)
  assert.ok((await app.settle(queue.clean(0))) >= 4)
  assert.equal(await stateOf('j'), 'unknown')
  await app.settle(Promise.all([worker.close(), queue.close()]))
})

test('remove never says false for a job that it has cancelled', async () => {
  // With distant followers, the leader is still saving a job's deduplication window when the job is looked up.
  const app = new App(await SimCluster.start({ nodes: 3, config }))
  for (const from of app.cluster.ids)
    for (const to of app.cluster.ids)
      app.cluster.simulation.network.setLink(`node-${from}`, `node-${to}`, { latencyMs: 5 })
  const queue = app.queue('cancels')
  const addAndRemove = async (i: number) => {
    await app.sleep(200 * i)
    const id = String(i)
    // With so short a delay, the leader saves the window without writing the schedule again.
    await queue.add(i, { jobId: id, delay: 30_000, deduplication: { id, ttl: 9e6 } })
    return queue.remove(id)
  }
  assert.deepEqual(new Set(await app.settle(Promise.all(numbers(8).map(addAndRemove)))), new Set([true]))
  const paused = { 'chronik.schedule.paused': 'true' }
  await app.settle(alterConfig(app.admin, { type: 'topic', name: 'cancels-scheduled' }, paused))
  await app.cluster.pass(500)
  await app.settle(queue.add('due', { jobId: 'due', delay: 1 }))
  assert.equal(await app.settle(queue.remove('due')), undefined)
  await app.settle(queue.close())
})

test("a removal's lookup holds back only the jobs with its id or a deduplication id", async () => {
  const { app } = await open('slow-lookup')
  const settings = queueSettingsOf('slow-lookup', { bootstrap: 'unused:9092' })
  const writer = new JobWriter({ cluster: app.admin, warn: assert.fail }, settings, () => {})
  const dependent: JobOptions[] = [{ jobId: 'x' }, { jobId: 'x', delay: 1e6 }, ONCE]
  for (const [round, options] of dependent.entries()) {
    const lookup = Promise.withResolvers<void>()
    const removal = { id: 'x', releasesWindow: false, afterwards: () => lookup.promise }
    const stored: string[] = []
    const add = (name: string, given: JobOptions) =>
      writer.send(jobRecordOf(app.admin.env, Buffer.from('1'), given)).then(() => stored.push(name))
    const calls = Promise.all([
      writer.send(removalOf('x'), { removal }),
      add('immediate', { jobId: `now ${round}` }),
      add('delayed', { jobId: `later ${round}`, delay: 1e6 }),
      add('dependent', options),
    ])
    await app.cluster.pass(5000)
    assert.deepEqual(stored.toSorted(), ['delayed', 'immediate'])
    lookup.resolve()
    await app.settle(calls)
  }
  await app.settle(writer.close())
})
