// BullMQ's job options, and what keeps a job from running twice, against simulated nodes.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import type { Job } from '#clients/queue/types.ts'
import { readCopies, scheduleConfigs } from '#node/server/testing/schedules.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG, numbers, poseAsKafka } from './app.ts'

let app: App
before(async () => {
  app = new App(await SimCluster.start({ nodes: 1, config: CONFIG }))
})

const fail = (): Promise<never> => Promise.reject(new Error('no'))

test("a job's own attempts, back-off and timeout win, and its dead letter has the error", async () => {
  const queue = app.queue('own', { defaultJobOptions: { attempts: 3, timeout: 99_000 } })
  await app.settle(queue.add('hangs', { backoff: { type: 'exponential', delay: 2000 }, timeout: 1000 }))
  const runs: [number, AbortSignal][] = []
  const hang = ({ signal }: Job) => new Promise(() => runs.push([app.cluster.simulation.nowMs, signal]))
  const worker = app.worker('own', hang, { attempts: 1, backoff: 0 })
  await app.until(/^dead hangs/)
  await app.cluster.pass(500)
  assert.deepEqual(
    runs.map(([ms, { reason }]) => `${Math.round((ms - runs[0]![0]) / 1000)} ${reason.code}`),
    ['0 timed-out', '3 timed-out', '8 timed-out'],
  )
  const [letter] = await app.settle(readCopies(app.admin, 'dlq.own'))
  assert.match(letter!.headers['__dlq.errors.message']!, /timeout of 1000 ms/)
  await app.settle(Promise.all([queue.close(), worker.close()]))
})

test('two queues in one group keep their own attempts and dead-letter topics', async () => {
  const workers = [1, 2].map((n) =>
    app.worker(`shared-${n}`, fail, { group: 'shared', attempts: n, deadLetterTopic: `dlq.number-${n}` }),
  )
  for (const n of [1, 2]) await app.add(`shared-${n}`, n)
  await app.until(/^dead/, 2)
  assert.deepEqual(app.events.toSorted(), ['dead 1: no', 'dead 2: no', 'retried 2: no'])
  assert.deepEqual([await app.values('dlq.number-1'), await app.values('dlq.number-2')], [['1'], ['2']])
  await app.settle(Promise.all(workers.map((worker) => worker.close())))
})

test('schedulers are listed, replaced and removed, and a duplicate is dropped', async () => {
  const queue = app.queue('repeats')
  const jobs: Job[] = []
  const worker = app.worker('repeats', (job) => jobs.push(job))
  const deduplication = { id: 'order-1', ttl: 60_000 }
  for (const round of numbers(2)) {
    await app.settle(queue.upsertJobScheduler('tick', { every: 2000 }, { name: 'poll', data: 'tick' }))
    await app.settle(queue.add('yearly', { repeat: { pattern: '0 0 1 7 *', tz: 'Asia/Tokyo' } }))
    assert.equal((await app.settle(queue.add(round, { deduplication }))).id, 'order-1')
  }
  await assert.rejects(app.settle(queue.upsertJobScheduler('bad', { pattern: '* *' })), {
    code: 'refused',
    message: /not a cron pattern/,
  })
  await assert.rejects(queue.add('welcome', { name: 'Ada' }), /looks like BullMQ's add/)
  await app.until(/^completed tick/, 2)
  assert.deepEqual(
    (await app.settle(queue.getJobSchedulers())).map(({ every, tz }) => every ?? tz),
    [2000, 'Asia/Tokyo'],
  )
  for (const existed of [true, false]) assert.equal(await app.settle(queue.removeJobScheduler('tick')), existed)
  await app.settle(queue.removeDeduplicationKey('order-1').then(() => queue.add(2, { deduplication })))
  await app.cluster.pass(3000)
  assert.deepEqual(
    jobs.map(({ id, name, data }) => `${id.replace(/\d{13}$/, '')} ${name ?? data}`),
    ['repeat:tick: poll', 'order-1 0', 'repeat:tick: poll', 'order-1 2'],
  )
  await app.settle(Promise.all([queue.close(), worker.close()]))
})

test("remove frees a job's deduplication id only on request, also after its window was separated, compacted and loaded again", async () => {
  const own = new App(await SimCluster.start({ nodes: 1, config: { ...CONFIG, 'log.cleaner.backoff.ms': '500' } }))
  const { cluster } = own
  const compaction = { 'segment.ms': '300', 'min.cleanable.dirty.ratio': '0.01' }
  await cluster.create('q-scheduled', { configs: { ...scheduleConfigs('q'), ...compaction } })
  const queue = own.queue('q')
  const add = (data: string, delay: number) =>
    own.settle(queue.add(data, { delay, deduplication: { id: 'w', ttl: 9e6 } }))
  const { id } = await add('removed', 600_000)
  for (const _ of numbers(3)) await cluster.pass(1500).then(() => own.settle(queue.remove('other')))
  const stored = (await own.settle(readCopies(own.admin, 'q-scheduled'))).filter(({ key }) => key === id)
  assert.deepEqual(
    stored.map(({ headers }) => headers['chronik-deduplication-window']),
    ['ffe721e49c013f00c62cf59f216354'],
  )
  cluster.kill(1)
  await cluster.boot(1)
  await add('dropped', 1)
  const kept = { delay: 600_000, jobId: 'kept', deduplication: { id: 'k', ttl: 9e6 } }
  await own.settle(queue.add('kept', kept))
  assert.equal(await own.settle(queue.remove('kept')), true)
  await own.settle(queue.add('dropped', { ...kept, delay: 1 }))
  const again = () => queue.add('added', { deduplication: { id: 'w', ttl: 9e6 } })
  await own.settle(Promise.all([queue.remove(id, { keepDeduplication: false }), again()]))
  await cluster.pass(1000)
  assert.deepEqual(await own.values('q'), ['"added"'])
  await own.settle(queue.close())
})

test('a delayed job and a scheduler do not replace each other', async () => {
  const queue = app.queue('kinds')
  const upsert = () => app.settle(queue.upsertJobScheduler('a', { pattern: '@yearly' }))
  const add = () => app.settle(queue.add(1, { jobId: 'a', delay: 9e6 }))
  await upsert()
  await assert.rejects(add(), { code: 'refused', message: /belongs to a scheduler/ })
  assert.equal(await app.settle(queue.removeJobScheduler('a')), true)
  await add()
  await assert.rejects(upsert(), { code: 'refused', message: /belongs to a delayed job/ })
  await app.settle(queue.close())
})

test('concurrent repeating jobs with one jobId replace only their own scheduler, and list their templates', async () => {
  const queue = app.queue('digests')
  const add = (name: string, pattern: string) => queue.add({ name }, { name, jobId: 'user', repeat: { pattern } })
  const refusal = { code: 'refused', message: /belongs to a scheduler with another name/ }
  await app.settle(
    Promise.all([
      add('weekly', '0 9 1 9 *'),
      add('weekly', '0 9 2 7 *'),
      assert.rejects(add('daily', '0 9 1 7 *'), refusal),
    ]),
  )
  await app.settle(Promise.all(numbers(500).map((i) => queue.add(i, { delay: 9e6 }))))
  await app.settle(queue.upsertJobScheduler('far behind', { pattern: '0 9 1 8 *' }))
  assert.deepEqual(
    (await app.settle(queue.getJobSchedulers())).map(({ name, template }) => [name, template]),
    [
      ['weekly', { data: { name: 'weekly' } }],
      ['far behind', undefined],
    ],
  )
  await app.settle(queue.close())
})

test("jobs are counted by state, and only this queue's failed ones are retried, once", async () => {
  const options = { group: 'counted', deadLetterTopic: 'dlq.counted', attempts: 1 }
  const [queue, other] = [app.queue('counted', { group: 'counted' }), app.queue('uncounted', { group: 'counted' })]
  const counts = () => app.settle(queue.getJobCounts())
  assert.equal(await app.settle(queue.retryJobs()), 0)
  await app.settle(queue.add('retries', { attempts: 2, backoff: 9e6 }))
  await app.add('counted', 'fails', 'fails', 'completes', 'runs', 'waits')
  await app.settle(Promise.all([queue.add('later', { delay: 9e6 }), other.add('fails')]))
  assert.deepEqual(await counts(), { waiting: 6, active: 0, delayed: 1, failed: 0 })
  const handler = ({ data, signal }: Job) => (data === 'runs' ? app.sleep(9e6, signal) : data === 'completes' || fail())
  const workers = ['counted', 'uncounted'].map((name) => app.worker(name, handler, options))
  await app.until(/^(dead|completed)/, 4)
  await app.cluster.pass(1000)
  assert.deepEqual(await counts(), { waiting: 1, active: 1, delayed: 2, failed: 2 })
  assert.deepEqual(await app.settle(Promise.all([queue.retryJobs(), queue.retryJobs({ state: 'failed' })])), [2, 0])
  assert.deepEqual(await app.settle(other.getJobCounts('failed')), { failed: 1 })
  await app.settle(Promise.all(workers.map((worker) => worker.close(true))))
  const again: unknown[] = []
  const worker = app.worker('counted', ({ data, attemptsMade }) => again.push(`${data} ${attemptsMade}`), options)
  await app.until(/^completed/, 4)
  assert.deepEqual(again.toSorted(), ['fails 0', 'fails 0', 'runs 0', 'waits 0'])
  assert.deepEqual(await counts(), { waiting: 0, active: 0, delayed: 2, failed: 0 })
  await app.settle(Promise.all([worker.close(), queue.close(), other.close()]))
})

test('failed jobs are retried in a group that has completed them only on request', async () => {
  const queue = app.queue('fanned')
  await app.add('fanned', 1)
  const workers = [app.worker('fanned', fail, { attempts: 1 }), app.worker('fanned', () => 0, { group: 'billing' })]
  await app.until(/^(dead|completed)/, 2)
  await app.cluster.pass(1000)
  await assert.rejects(app.settle(queue.retryJobs()), { code: 'refused', message: /group billing would also/ })
  assert.equal(await app.settle(queue.retryJobs({ allGroups: true })), 1)
  await app.settle(Promise.all([queue, ...workers].map((client) => client.close())))
})

test('a closing worker spends no attempt, neither of its running jobs nor of those on their way', async () => {
  const queue = app.queue('closing')
  await app.settle(queue.add('running'))
  const options = { concurrency: 9, attempts: 1, backoff: 50_000 }
  for (const delayMs of [0, 1, 2, 4]) {
    let hasStarted = false
    const old = app.worker('closing', (_, signal) => ((hasStarted = true), app.sleep(99_000, signal)), options)
    await app.cluster.until('a running job', () => hasStarted)
    await app.settle(Promise.all([queue.add(delayMs), app.sleep(delayMs).then(() => old.close(true))]))
  }
  const made: number[] = []
  const worker = app.worker('closing', (job) => made.push(job.attemptsMade), options)
  assert.ok((await app.until(/^completed/, 5)) < 10_000)
  assert.deepEqual(made, [0, 0, 0, 0, 0])
  await app.settle(Promise.all([queue.close(), worker.close()]))
})

test('clean keeps the jobs that no group has run', async () => {
  await app.add('skipped', 1)
  await app.configureGroup('skipped', { 'share.auto.offset.reset': 'latest' })
  const [queue, worker] = [app.queue('skipped'), app.worker('skipped', () => undefined)]
  await app.cluster.pass(6000)
  assert.equal(await app.settle(queue.clean(0)), 0)
  assert.equal(app.count(/no group has run the jobs of skipped-0 below offset 1/), 1)
  await app.settle(Promise.all([queue.close(), worker.close()]))
})

test('clean keeps a job that failed without a dead letter before its topic was a queue', async () => {
  const topicConfig = { 'chronik.queue.enable': false }
  const queue = app.queue('dropped', { topicConfig })
  await app.settle(queue.add(1))
  const worker = app.worker('dropped', fail, { attempts: 1, deadLetterTopic: false })
  await app.until(/^dead/)
  await app.settle(alterConfig(app.admin, { type: 'topic', name: 'dropped' }, { 'chronik.queue.enable': 'true' }))
  assert.equal(await app.settle(queue.clean(0)), 0)
  assert.equal(app.count(/without a dead letter/), 1)
  await app.settle(worker.close())
  await app.settle(resetShareOffsets(app.admin, 'dropped', [{ topic: 'dropped', partition: 0, offset: 1 }]))
  assert.equal(await app.settle(queue.clean(0)), 0, 'also after a reset has cleared the counters')
  await app.settle(queue.close())
})

test("with Kafka, Chronik's options are refused", async (t) => {
  poseAsKafka(t)
  const cluster = await SimCluster.start({ nodes: 1, config: CONFIG })
  const kafka = new App(cluster)
  const queue = kafka.queue('jobs')
  for (const options of [
    { attempts: 2 },
    { backoff: 1, delay: 1 },
    { repeat: { every: 100 } },
    { deduplication: { id: 'a', ttl: 1 } },
  ]) {
    await assert.rejects(kafka.settle(queue.add(0, options)), { code: 'unsupported', message: /Chronik/ })
  }
  await kafka.settle(queue.close())
})

test("on an ordinary topic, whose dead letters have no headers, clean keeps a dead job's headers", async () => {
  const plain = new App(await SimCluster.start({ nodes: 1, config: CONFIG }))
  const topicConfig = { 'chronik.queue.enable': false }
  const queue = plain.queue('jobs', { topicConfig })
  await plain.settle(Promise.all([queue.add(1), queue.add(2, { headers: { trace: 'a' } })]))
  const worker = plain.worker('jobs', fail, { attempts: 2, topicConfig })
  await plain.until(/^dead/, 2)
  await plain.cluster.pass(1000)
  assert.equal(await plain.settle(queue.clean(0)), 1)
  await plain.settle(Promise.all([queue.close(), worker.close()]))
})

test('a rolling restart repeats no job, and a crash starts no second copy beside the first', async () => {
  const three = new App(await SimCluster.start({ config: CONFIG }))
  const { cluster } = three
  await three.add('long', ...numbers(100))
  const runs: unknown[] = []
  // The jobs end throughout the restarts, and the last one after the crash. It ignores its signal.
  const handler = ({ data }: Job) => (runs.push(data), three.sleep(data === 99 ? 50_000 : 200 + 150 * (data as number)))
  const worker = three.worker('long', handler, { concurrency: 110, attempts: 1 })
  await cluster.until('100 runs', () => runs.length === 100)
  for (const _ of cluster.ids) {
    const leader = cluster.leaderOf('long')!
    await cluster.stop(leader)
    await cluster.boot(leader)
    await cluster.pass(2000)
  }
  await three.until(/^completed/, 99)
  assert.deepEqual(
    three.events.filter((event) => !/^(completed|error unavailable)/.test(event)),
    [],
  )
  cluster.kill(cluster.leaderOf('long')!)
  await cluster.pass(10_000)
  assert.equal(runs.length, 100)
  await three.settle(worker.close(true))
})
