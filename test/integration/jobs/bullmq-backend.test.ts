// Calls BullMQ's backend as BullMQ does, against a simulated node. `verify/jobs/bullmq/` runs it with BullMQ itself.

import assert from 'node:assert/strict'
import { before, test, type TestContext } from 'node:test'
import { Deliveries } from '#clients/bullmq/deliveries.ts'
import { JobChanges } from '#clients/bullmq/job-changes.ts'
import { JobFinder } from '#clients/bullmq/job-finder.ts'
import { QueueStore } from '#clients/bullmq/queue-store.ts'
import { JobSchedulers } from '#clients/bullmq/schedulers.ts'
import { BrokerConnection } from '#clients/client/connection.ts'
import type { QueueEnv } from '#clients/queue/queue-env.ts'
import { OutcomeWriter } from '#kafka/share/outcomes/outcome-writer.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { CONFIG } from './app.ts'
import { BullMqApp } from './bullmq-app.ts'

let app: BullMqApp
let env: QueueEnv
before(async () => {
  app = new BullMqApp(await SimCluster.start({ nodes: 1, config: CONFIG }))
  env = app.env
})

const open: BullMqApp['open'] = (...args) => app.open(...args)

const simulated = (name: string, run: (t: TestContext) => Promise<void>): void =>
  void test(name, (t) => app.settle(run(t)))

simulated('a retry waits as long as BullMQ says, and another worker gets its attempts and changed data', async (t) => {
  const { backend, add, take } = open(t, 'retries')
  const id = await add({ step: 1 })
  await backend.updateData((await take())!, { step: 2 })
  await backend.moveToDelayed(id, 0, 5000, 't', { fieldsToUpdate: { failedReason: 'busy', stacktrace: '["at"]' } })
  const other = open(t, 'retries')
  assert.deepEqual([await other.take(), await backend.getState(id)], [undefined, 'delayed'])
  await app.sleep(5000)
  assert.deepEqual(await backend.getCounts(['waiting', 'delayed']), [1, 0])
  const expected = { id, data: '{"step":2}', attemptsMade: 1, attemptsStarted: 2, stalledCounter: 0 }
  assert.partialDeepStrictEqual(await other.take(), { ...expected, failedReason: 'busy' })
  await assert.rejects(other.backend.moveToDelayed(id, 0, 31 * 86_400_000, 't', { skipAttempt: true }), /30 days/)
  await assert.rejects(backend.updateData({ id }, ' '.repeat(2 ** 20)), /the limit is 1048576/)
})

simulated('a job whose lock BullMQ does not renew stalls, and fails if that happens twice', async (t) => {
  const { backend, add, take } = open(t, 'stalls', { lockDuration: 1000 })
  const id = await add(1)
  await take()
  await backend.extendLock(id, 't', 5000)
  await app.sleep(4000)
  assert.equal(await take(), undefined)
  for (const deferredFailure of [undefined, 'job stalled more than allowable limit']) {
    await app.sleep(3000)
    const job = await take()
    assert.deepEqual([job?.id, job?.attemptsMade, job?.deferredFailure], [id, 0, deferredFailure])
  }
})

simulated("counts and lists include a queue's last job as soon as it has finished", async (t) => {
  const { attempt } = OutcomeWriter.prototype
  t.mock.method(OutcomeWriter.prototype, 'attempt', async function (this: OutcomeWriter, ranges: never) {
    await app.sleep(200)
    return attempt.call(this, ranges)
  })
  const { backend, add, take, complete } = open(t, 'last')
  await add(1)
  await complete(await take())
  assert.deepEqual(await backend.getCounts(['completed']), [1])
  const id = await add(2)
  await backend.moveToFailed((await take())!, 'broken', undefined, 't', false)
  assert.deepEqual(await backend.getRanges(['failed'], 0, -1), [[id]])
})

simulated('a jobId is taken until its finished job is removed, also by a later job', async (t) => {
  const { backend, add, take, complete } = open(t, 'ids')
  await add(1, { jobId: 'a' })
  await complete(await take())
  await add(2, { jobId: 'a' })
  await add(3, { removeOnComplete: 1 })
  await complete(await take())
  assert.deepEqual(await backend.getCounts(['waiting', 'completed']), [0, 1])
  await add(4, { jobId: 'a', delay: 1e6 })
  await backend.promote('a')
  assert.partialDeepStrictEqual(await take(), { id: 'a', data: '4' })
  assert.deepEqual(await backend.getCounts(['delayed']), [0])
})

simulated('a jobId stays taken if its job finishes while the id is being checked', async (t) => {
  const { backend, add, take, complete } = open(t, 'checked')
  await add(1, { jobId: 'a' })
  const running = await take()
  const { request } = BrokerConnection.prototype
  let finishing: Promise<unknown> | undefined
  t.mock.method(
    BrokerConnection.prototype,
    'request',
    async function (this: BrokerConnection, ...args: Parameters<typeof request>) {
      if (args[0].name === 'DescribeJob') await (finishing ??= complete(running).then(() => app.sleep(100)))
      return request.apply(this, args)
    },
  )
  await add(2, { jobId: 'a' })
  assert.deepEqual(await backend.getCounts(['waiting', 'completed']), [0, 1])
})

simulated('the last job that arrives while its id is held by a running one runs after it', async (t) => {
  const { add, take, complete } = open(t, 'kept')
  const deduplication = { id: 'd', keepLastIfActive: true }
  const id = await add(1, { deduplication })
  const running = await take()
  assert.deepEqual([await add(2, { deduplication }), await add(3, { deduplication })], [id, id])
  assert.equal(await take(), undefined)
  await complete(running)
  assert.deepEqual([(await take())?.data, await take()], ['3', undefined])
})

simulated(
  "the delayed jobs and schedulers that `compatibility: 'bullmq'` has stored run, and can be removed",
  async (t) => {
    await using queue = app.queue('earlier')
    for (const id of ['a', 'b'])
      await queue.add({ id }, { name: 'old', jobId: `chronik-job:${id}`, delay: 3000, attempts: 4 })
    await queue.upsertJobScheduler('a', { every: 1e6, startDate: env.clock.nowMs() + 4000 })
    const { backend, take } = open(t, 'earlier')
    assert.equal(await backend.remove('b'), 1)
    await app.sleep(5000)
    assert.partialDeepStrictEqual(await take(), { id: 'a', name: 'old', data: '{"id":"a"}', opts: { attempts: 4 } })
    assert.deepEqual([(await take())?.repeatJobKey, await take()], ['a', undefined])
    assert.equal(await backend.removeJobScheduler('a'), 0)
  },
)

simulated("promoting a pattern's next job skips its time, and an upsert keeps the count", async (t) => {
  const { backend, take } = open(t, 'promoted')
  const times = { name: 'n', pattern: '0 3 * * *', tz: 'UTC' }
  const upsert = () =>
    backend.addJobScheduler('s', env.clock.nowMs() + 1, '{}', {}, times, { timestamp: env.clock.nowMs() })
  const read = async () => [
    (await backend.getJobSchedulerData('s'))['ic'],
    Number((await backend.getJobScheduler('s'))[1]),
  ]
  await upsert()
  const [, nextMs] = await read()
  await backend.promote(`repeat:s:${nextMs}`)
  assert.deepEqual([(await take())?.repeatJobKey, await take()], ['s', undefined])
  assert.deepEqual(await read(), ['2', Number(nextMs) + 86_400_000])
  await upsert()
  assert.equal((await read())[0], '2')
})

simulated("a scheduler's first job has the time of the upsert, and the next that of the first", async (t) => {
  const { backend, take } = open(t, 'stamped')
  const timestamp = Math.floor(env.clock.nowMs())
  const startDate = timestamp + 1000
  await backend.addJobScheduler('s', 0, '{}', {}, { name: 'n', every: 1000, startDate }, { timestamp })
  for (const expected of [timestamp, startDate]) {
    await app.sleep(1100)
    assert.equal((await take())?.timestamp, expected)
  }
})

simulated("another queue's topic is not taken for a companion, and so is not obliterated", async (t) => {
  await using other = app.queue('taken-bullmq-notes')
  await other.add(1)
  await assert.rejects(
    open(t, 'taken').backend.obliterate({ force: true }),
    /needs topic taken-bullmq-notes for itself/,
  )
  assert.deepEqual(await other.getJobCounts('waiting'), { waiting: 1 })
})

simulated('of two retries of one failure, the later one adds no job, even if the first has run', async (t) => {
  const { backend, add, take } = open(t, 'twice')
  const fail = async () => backend.moveToFailed((await take())!, 'no', undefined, 't', false)
  const id = await add(1)
  await fail()
  await app.sleep(1000)
  const store = new QueueStore(env, 'twice', app.connection, 'Write', assert.ifError)
  t.after(() => app.settle(store.close(true)))
  const finder = new JobFinder(store, new JobSchedulers(store))
  const found = await finder.find(id)
  await backend.retryFinishedJob({ id }, 'failed')
  await fail()
  await app.sleep(1000)
  await new JobChanges(store, finder).tryToReplace(found!, { dueMs: 0, notes: {} }, 'reprocessJob')
  assert.deepEqual(await backend.getCounts(['waiting', 'failed']), [0, 1])
  await backend.retryFinishedJob({ id }, 'failed')
  assert.partialDeepStrictEqual(await take(), { id, attemptsMade: 2 })
})

simulated("another producer's record that is not JSON fails, and is listed with its text as data", async (t) => {
  const { backend, take } = open(t, 'foreign')
  await using queue = app.queue('foreign', { encoding: 'text' })
  await queue.add('not json')
  assert.equal((await backend.getJobData('1'))?.data, '"not json"')
  assert.match((await take())!.deferredFailure!, /not JSON/)
})

simulated('a worker reports a wrong address at once, and closing does not wait for that cluster', async (t) => {
  const { backend } = open(t, 'away', { connection: { bootstrap: `${app.cluster.hostPrefix}-1:1` } })
  const errors: string[] = []
  backend.on('error', ({ code, message }) => errors.push(`${code} ${message}`))
  const ready = assert.rejects(backend.waitUntilReady())
  await app.sleep(1000)
  assert.deepEqual(errors, ['unavailable no broker is reachable: connect to node-1:1: connection refused'])
  const startMs = env.clock.monotonicMs()
  await Promise.all([backend.close(), ready])
  assert.ok(env.clock.monotonicMs() - startMs < 2000)
})

simulated('what Chronik lacks is refused by name', async (t) => {
  const { backend, add } = open(t, 'refusals')
  await assert.rejects(add(1, { lifo: true }), { code: 'unsupported', message: /lifo/ })
  await assert.rejects(add(1, { parent: { id: 'p', queue: 'q' } }), /flows/)
  await assert.rejects(backend.addFlow(), /flows/)
  await assert.rejects(backend.getRateLimitTtl(), { code: 'unsupported', message: /getRateLimitTtl/ })
  assert.deepEqual(await backend.getClientList(), [`unsupported=getQueueEvents name=${backend.clientName(':qe')}`])
  assert.throws(() => open(t, 'q', { metrics: { maxDataPoints: 1 } }), /metrics/)
  assert.throws(() => open(t, 'q', { settings: { repeatStrategy: () => 0 } }), /repeatStrategy/)
  assert.throws(() => open(t, 'q', { connection: { host: 'redis' } as never }), /must name a broker/)
  assert.deepEqual(await backend.getCounts(['waiting']), [0])
})

simulated("a failed job has its outcome's whole reason, even if its notes are those of another run", async (t) => {
  const { backend, add, take } = open(t, 'reasons')
  const reasonOf = async (id: string) => (await backend.getJobData(id))!.failedReason
  const long = 'é'.repeat(2000)
  const first = await add(1)
  await backend.moveToFailed((await take())!, long, undefined, 't', false)
  assert.equal(await reasonOf(first), long)
  const id = await add(2)
  await take()
  await backend.moveToDelayed(id, 0, 100, 't', { fieldsToUpdate: { failedReason: 'earlier', stacktrace: '["at"]' } })
  await app.sleep(100)
  const job = (await take())!
  // A worker that doubts its lock writes no notes, but its acknowledgement may still be confirmed.
  t.mock.method(Deliveries.prototype, 'isLost', () => true, { times: 1 })
  await backend.moveToFailed(job, 'final', undefined, 't', false)
  assert.equal(await reasonOf(id), 'final')
})
