// Tests results, progress, `getJob`, `getJobs` and `QueueEvents` in `chronik/queue` and on the command line.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { readFamilyOf } from '#clients/client/admin/companions.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { createTopic, listTopics } from '#clients/client/admin/topics.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { ShareConsumer, type ShareConsumerRecord } from '#clients/client/share/share-consumer.ts'
import { type QueueError, UnrecoverableError } from '#clients/queue/errors.ts'
import type { JobQueue } from '#clients/queue/queue.ts'
import type { JobHandler } from '#clients/queue/types.ts'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import {
  INLINE_RESULT_BYTES_MAX,
  JOB_VALUE_BYTES_MAX,
  jobEventsTopicConfigs,
} from '#foundation/base/features/job-events.ts'
import { FeatureLevel, SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG, numbers } from './app.ts'

const RESULTS = { results: true }
const LARGE_RESULT = 'x'.repeat(INLINE_RESULT_BYTES_MAX)
let app: App
let cli: SimulatedCliRunner

before(async () => {
  const cluster = SimCluster.off({ nodes: 3, config: CONFIG })
  await cluster.boot(...cluster.ids)
  app = new App(cluster)
  cli = new SimulatedCliRunner(cluster)
})

const close = (...all: { close(): Promise<void> }[]) => app.settle(Promise.all(all.map((client) => client.close())))
const configure = (name: string, configs: Record<string, string>) =>
  app.settle(alterConfig(app.admin, { type: 'topic', name }, configs))

async function shown(queue: JobQueue, id: string): Promise<unknown[] | undefined> {
  const job = await app.settle(queue.getJob(id))
  return job && [job.state, job.data, job.progress, job.returnvalue, job.failedReason, job.attemptsMade]
}

test('a job shows its state, progress and outcome, and QueueEvents emits them', async () => {
  const [queue, events] = [app.queue('life', RESULTS), app.queueEvents('life')]
  const seen: string[] = []
  for (const name of ['completed', 'failed', 'progress', 'removed'] as const)
    events.on(name, (event: object) => void seen.push(`${name} ${Object.values(event).join(' ')}`))
  assert.throws(() => events.on('drained' as never, () => undefined), /has no event drained/)
  await app.settle(events.waitUntilReady())
  const [good, bad, dropped] = await app.settle(
    queue.addBulk([{ data: 'good', name: 'n' }, { data: 'bad', opts: { attempts: 2 } }, { data: 'dropped' }]),
  )
  const later = await app.settle(queue.add('later', { delay: 3_600_000, jobId: 'later', key: 'k' }))
  assert.deepEqual(good, { id: '0:0', data: 'good' })
  assert.deepEqual(await shown(queue, '0:0'), ['waiting', 'good', 0, null, undefined, undefined])
  const delayed = (await app.settle(queue.getJob('later')))!
  assert.deepEqual(
    [delayed.state, delayed.data, delayed.key, typeof delayed.dueAt],
    ['delayed', 'later', 'k', 'number'],
  )
  const waits = Promise.allSettled([good!, bad!, dropped!, later].map((job) => job.waitUntilFinished(events)))
  await assert.rejects(app.settle(events.waitUntilFinished('0:0', 1000)), { code: 'timed-out' })
  await assert.rejects(app.settle(events.waitUntilFinished('none')), { code: 'not-found' })
  await app.settle(Promise.all([queue.remove(dropped!.id), queue.remove('later')]))
  const gate = Promise.withResolvers<void>()
  const worker = app.worker('life', async (job) => {
    if (job.data === 'bad') throw new Error(`attempt ${job.attemptsMade}`)
    for (const percent of [10, 20]) void job.updateProgress(percent)
    await job.updateProgress(50)
    app.events.push(`reported ${job.progress}`)
    await gate.promise
    return 'déjà'
  })
  await app.until(/^reported 50/)
  assert.deepEqual(await shown(queue, '0:0'), ['active', 'good', 50, null, undefined, undefined])
  gate.resolve()
  const outcomes = (await app.settle(waits)).map((wait) =>
    wait.status === 'fulfilled' ? wait.value : `${wait.reason.code} ${wait.reason.message}`,
  )
  assert.deepEqual(outcomes, [
    'déjà',
    'job-failed attempt 1',
    'cancelled job 0:2 was cancelled',
    'cancelled job later was cancelled',
  ])
  assert.deepEqual(seen, ['removed 0:2', 'progress 0:0 50', 'completed 0:0 déjà', 'failed 0:1 attempt 1'])
  assert.deepEqual(await shown(queue, '0:0'), ['completed', 'good', 50, 'déjà', undefined, 1])
  assert.deepEqual(await shown(queue, '0:1'), ['failed', 'bad', 0, null, 'attempt 1', 2])
  for (const id of ['0:2', 'later', '0:3', '7:0']) assert.equal(await shown(queue, id), undefined)
  assert.equal(await app.settle(events.waitUntilFinished('0:0')), 'déjà')
  assert.deepEqual(await app.values('dlq.life'), ['"bad"'])
  assert.deepEqual(await app.settle(queue.getJobCounts()), { waiting: 0, active: 0, delayed: 0, failed: 1 })
  await close(worker, queue)
  const unfinished = assert.rejects(events.waitUntilFinished('0:0'), { code: 'closed' })
  await close(events)
  await unfinished
})

test('results of every size are stored, and one that cannot be fails its job', async () => {
  const [queue, events] = [app.queue('sizes', RESULTS), app.queueEvents('sizes')]
  const textOf = (bytes: number): string => 'x'.repeat(bytes - 2)
  const sizes = [INLINE_RESULT_BYTES_MAX, INLINE_RESULT_BYTES_MAX + 1, JOB_VALUE_BYTES_MAX]
  const results = [undefined, false, ...sizes.map(textOf), textOf(JOB_VALUE_BYTES_MAX + 1), 1n]
  const jobs = await app.settle(queue.addBulk(results.map((_, data) => ({ data }))))
  const waits = Promise.all(jobs.map((job) => job.waitUntilFinished(events).catch((error: Error) => error.message)))
  const worker = app.worker('sizes', ({ data }) => results[data as number], { ...RESULTS, concurrency: 10 })
  const returned = await app.settle(waits)
  assert.deepEqual(returned.slice(0, 5), [null, ...results.slice(1, 5)])
  assert.match(returned.slice(5).join(), /limit is 1048576,the job's result can't be stored as JSON/)
  assert.equal((await app.settle(queue.getJob('0:4')))!.returnvalue, results[4])
  await close(worker, queue, events)
})

test('an id names its newest job, also far behind the group, and a reset overrides an outcome', async () => {
  const [queue, events] = [app.queue('named', { ...RESULTS, ordering: 'key' }), app.queueEvents('named')]
  const plain = app.queue('renamed', RESULTS)
  const again = app.queueEvents('renamed')
  const handler: JobHandler = ({ data }) => `${data} done`
  const workers = [app.worker('named', handler), app.worker('renamed', handler, { concurrency: 1000 })]
  const keyed = await app.settle(queue.addBulk(numbers(3).map((data) => ({ data, opts: { key: 'k' } }))))
  assert.equal(await app.settle(keyed[2]!.waitUntilFinished(events)), '2 done')
  for (const data of [1, 2]) {
    const job = await app.settle(plain.add(data, { jobId: 'same' }))
    assert.equal(await app.settle(job.waitUntilFinished(again)), `${data} done`)
  }
  await app.settle(plain.addBulk(numbers(10_100).map((data) => ({ data }))))
  await app.until(/^completed/, 10_105)
  await close(...workers)
  assert.deepEqual(await shown(plain, 'same'), ['completed', 2, 0, '2 done', undefined, 1])
  await assert.rejects(app.settle(plain.getJobs('completed')), /more than 10000 jobs are completed/)
  await cli.out('group reset-offsets named --topic named --to-earliest --execute')
  assert.deepEqual(await shown(queue, '0:0'), ['waiting', 0, 0, null, undefined, undefined])
  await close(queue, events, plain, again)
})

test('getJobs pages each state, and the commands print jobs', async () => {
  const queue = app.queue('listed', RESULTS)
  await app.settle(queue.addBulk(['a', 'b', 'fail', 'retry', 'hold', 'c', 'd', 'e'].map((data) => ({ data }))))
  for (const data of ['soon', 'late']) await app.settle(queue.add(data, { delay: 3_600_000 }))
  const handler: JobHandler = async ({ data, signal }) => {
    if (data === 'fail') throw new UnrecoverableError('no')
    if (data === 'retry') throw new Error('later')
    if (data === 'hold') await app.sleep(3_600_000, signal)
    return data
  }
  const worker = app.worker('listed', handler, { backoff: 3_600_000 })
  await app.until(/^retried/)
  await app.cluster.pass(500)
  const listed = async (...args: Parameters<JobQueue['getJobs']>) =>
    (await app.settle(queue.getJobs(...args))).map(({ data }) => data).join()
  assert.equal(await listed(), 'e,d,c,hold,late,soon,retry,b,a,fail')
  assert.equal(await listed(['completed', 'delayed'], 0, 1, true), 'a,b,retry,soon')
  assert.deepEqual(
    [await listed('waiting', 1, 1), await listed('waiting', 3), await listed('waiting', 2, 1)],
    ['d', '', ''],
  )
  assert.deepEqual([await listed('delayed', 0, 0), await listed('delayed', 1, 2)], ['late', 'soon,retry'])
  await assert.rejects(queue.getJobs('done' as never), TypeError)
  assert.match(
    await cli.out('queue jobs listed -n 1'),
    /0:7 +- +waiting[^]*0:4 +- +active[^]*0:1 +- +completed[^]*0:2 +- +failed .* no\n$/,
  )
  assert.equal(JSON.parse(await cli.out('queue get listed 0:1 --wait')).returnvalue, 'b')
  assert.deepEqual(
    [(await cli.run('queue get listed 0:2 --wait')).code, (await cli.run('queue get listed none')).code],
    [1, 3],
  )
  await app.settle(worker.close(true))
  await close(queue)
})

test('a plain queue has no events topic, and says what it lacks', async () => {
  const [queue, events] = [app.queue('plain'), app.queueEvents('plain')]
  const job = await app.settle(queue.add(1))
  const worker = app.worker('plain', (running) => running.updateProgress(1).then(() => 1n))
  await app.until(/^completed/)
  assert.equal(app.count(/^warning progress is not stored/), 1)
  assert.deepEqual(await shown(queue, job.id), ['completed', 1, 0, null, undefined, undefined])
  await assert.rejects(app.settle(job.waitUntilFinished(events)), { code: 'unsupported' })
  await assert.rejects(app.settle(queue.getJobs('failed')), { code: 'unsupported' })
  assert.ok((await app.settle(listTopics(app.admin))).every(({ name }) => name !== 'plain-job-events'))
  await close(worker, queue, events)
})

test('outcomes wait in the share state for their topic, through a crash and without workers', async () => {
  await app.settle(createTopic(app.admin, { name: 'stuck-job-events', partitions: 1, configs: {} }))
  const queue = app.queue('stuck', { ...RESULTS, timeout: 2000 })
  await app.settle(queue.addBulk([{ data: 1 }, { data: 2 }]))
  const worker = app.worker('stuck', ({ data }) => (data === 1 ? [1] : Promise.reject(new UnrecoverableError('no'))))
  await app.until(/^completed|^dead/, 2)
  await assert.rejects(app.settle(queue.getJob('0:0')), /its outcome can't be published now/)
  assert.match(await cli.out('group describe stuck'), /stuck-job-events takes no outcomes/)
  assert.deepEqual(await app.values('stuck-job-events'), [])
  await close(worker)
  const leader = app.cluster.leaderOf('stuck')!
  app.cluster.kill(leader)
  await app.cluster.pass(3000)
  await app.cluster.boot(leader)
  await configure('stuck-job-events', { 'chronik.job.events.enable': 'true', 'chronik.key.index': 'true' })
  await app.cluster.pass(30_000)
  assert.equal((await app.values('stuck-job-events')).length, 2)
  assert.deepEqual(await shown(queue, '0:0'), ['completed', 1, 0, [1], undefined, 1])
  assert.deepEqual(await shown(queue, '0:1'), ['failed', 2, 0, null, 'no', 1])
  await close(queue)
})

test('unpublished results are limited, malformed ones are refused, and turning results off ends the wait', async () => {
  await app.settle(createTopic(app.admin, { name: 'full-job-events', partitions: 1, configs: {} }))
  await app.configureGroup('full', { 'share.partition.max.record.locks': '4000' })
  const queue = app.queue('full', RESULTS)
  await app.settle(queue.addBulk(numbers(4200).map((data) => ({ data }))))
  const consumer = new ShareConsumer(app.admin, {
    groupId: 'full',
    topics: ['full'],
    exact: false,
    renewLocks: false,
    terms: { keepsLocks: true },
  })
  const records: ShareConsumerRecord[] = []
  while (records.length < 4200) records.push(...(await app.settle(consumer.poll(1000, 4200))))
  const accept = async (some: typeof records, result: string) =>
    (await app.settle(Promise.all(some.map((record) => consumer.acknowledge(record, 'accept', result)))))[0]!
  const largest = JSON.stringify('x'.repeat(INLINE_RESULT_BYTES_MAX - 2))
  for (const result of ['{', `${largest} `])
    assert.match(JSON.stringify(await accept(records.splice(0, 1), result)), /refused.*A result/)
  assert.equal((await accept(records.splice(0, 4096), largest)).kind, 'confirmed')
  assert.match(JSON.stringify(await accept(records.splice(0, 1), '1')), /refused.*Too many results/)
  await configure('full', { 'chronik.queue.results': 'false' })
  await app.cluster.pass(6000)
  assert.equal((await app.settle(queue.getJob('0:2')))!.state, 'completed')
  await close(consumer, queue)
})

test('the events topic is a companion, and an outcome is not taken for that of a new queue', async () => {
  const queue = app.queue('family', RESULTS)
  await app.settle(queue.add('old'))
  await app.runJobs('family', 1)
  await close(queue)
  const roles = (await app.settle(readFamilyOf(app.admin, 'family'))).companionsOf('family').map(({ role }) => role)
  assert.deepEqual(roles, ['dead-letter', 'events'])
  await assert.rejects(app.add('family-job-events', 1), /holds the job results of another queue/)
  await configure('family', { 'chronik.deletion.protection': 'true' })
  assert.match((await cli.run('topic delete family-job-events --yes')).said, /has the job results of family/)
  await assert.rejects(
    configure('family-job-events', { 'chronik.job.events.enable': 'false' }),
    /would end the protection/,
  )
  await configure('family', { 'chronik.deletion.protection': 'false' })
  await cli.out('topic delete family --yes')
  await app.add('family', 'new')
  await app.runJobs('family', 1)
  const next = app.queue('family')
  assert.deepEqual(await shown(next, '0:0'), ['completed', 'new', 0, null, undefined, undefined])
  await close(next)
})

test('a job whose result is lost is unknown, and does not look like one without a result', async () => {
  const [queue, events] = [app.queue('lossy', RESULTS), app.queueEvents('lossy')]
  await app.settle(queue.addBulk(numbers(3).map((data) => ({ data }))))
  const worker = app.worker('lossy', ({ data }) => (data === 1 ? LARGE_RESULT : 'small'))
  await app.settle(events.waitUntilFinished('0:2'))
  await close(worker)
  const topic = 'lossy-job-events'
  const [resultKey] = /result\/\w+/.exec((await app.values(topic)).join())!
  const producer = new Producer(app.admin, {})
  for (const key of ['outcome/lossy/0:0', resultKey])
    await app.settle(producer.send({ topic, key: Buffer.from(key), value: null }))
  producer.abort()
  for (const id of ['0:0', '0:1']) {
    assert.equal((await app.settle(queue.getJob(id)))!.state, 'unknown')
    await assert.rejects(app.settle(events.waitUntilFinished(id)), { code: 'not-found' })
    assert.equal((await cli.run(`queue get lossy ${id} --wait`)).code, 1)
  }
  assert.deepEqual(
    (await app.settle(queue.getJobs('completed'))).map(({ id }) => id),
    ['0:2'],
  )
  await close(queue, events)
})

test('an earlier job with the same id is not taken for one that overtook it, or that was removed', async () => {
  const [queue, events] = [app.queue('twice', RESULTS), app.queueEvents('twice')]
  const gate = Promise.withResolvers<void>()
  const handler: JobHandler = async ({ data }) => {
    app.events.push(`began ${data}`)
    if (data === 'old') await gate.promise
    return data
  }
  await app.settle(queue.add('old', { jobId: 'same', delay: 10 }))
  const worker = app.worker('twice', handler, { concurrency: 2 })
  await app.until(/^began old/)
  await app.settle(queue.add('new', { jobId: 'same', delay: 10 }))
  await app.until(/^completed new/)
  await app.cluster.pass(500)
  gate.resolve()
  await app.until(/^completed old/)
  await app.cluster.pass(500)
  const { returnvalue } = (await app.settle(queue.getJob('same')))!
  await app.settle(queue.add('removed', { jobId: 'same', delay: 3_600_000 }))
  const wait = events.waitUntilFinished('same').catch((error: QueueError) => error.code)
  await app.cluster.pass(1000)
  await app.settle(queue.remove('same'))
  assert.deepEqual([returnvalue, await app.settle(wait)], ['new', 'cancelled'])
  await close(worker, queue, events)
})

test('a deleted events topic is created again, also if every result needs it first', async () => {
  const [queue, events] = [app.queue('reborn', RESULTS), app.queueEvents('reborn')]
  const seen: string[] = []
  events.on('completed', ({ jobId }) => void seen.push(jobId)).on('error', () => undefined)
  await app.settle(events.waitUntilReady())
  const run = async () => (await queue.add(0, { attempts: 1 })).waitUntilFinished(events)
  const worker = app.worker('reborn', () => LARGE_RESULT)
  for (const _ of numbers(2)) await app.settle(run())
  await app.cluster.pass(1000)
  await cli.out('topic delete reborn-job-events --yes')
  assert.equal(await app.settle(run()), LARGE_RESULT)
  await app.cluster.pass(10_000)
  assert.deepEqual(seen, ['0:0', '0:1', '0:2'])
  await close(worker, queue, events)
})

test('an outage of the events topic costs a job with a large result no attempt', async () => {
  const topic = 'outage-job-events'
  const queue = app.queue('outage', RESULTS)
  await app.settle(queue.add(0, { attempts: 1 }))
  await app.settle(
    createTopic(app.admin, { name: topic, partitions: 1, replicationFactor: 1, configs: jobEventsTopicConfigs('-1') }),
  )
  await app.cluster.pass(500)
  const leader = app.cluster.leaderOf(topic)!
  app.cluster.kill(leader)
  await app.cluster.pass(5000)
  let runs = 0
  const worker = app.worker('outage', () => `${++runs}${LARGE_RESULT}`, { timeout: 3000 })
  await app.until(/^retried|^dead/)
  await app.cluster.boot(leader)
  assert.equal(app.count(/^dead/), 0)
  await app.until(/^completed/)
  assert.deepEqual(await shown(queue, '0:0'), ['completed', 0, 0, `1${LARGE_RESULT}`, undefined, 1])
  await close(worker, queue)
})

test('below feature level 38, results are refused', async () => {
  const cluster = SimCluster.off({ nodes: 1, config: CONFIG })
  cluster.levels.set(1, { ...SUPPORTED_FEATURE_LEVELS, max: FeatureLevel.KEYS_AND_JOBS - 1 })
  await cluster.boot(1)
  const early = new App(cluster)
  const [queue, plain] = [early.queue('early', RESULTS), early.queue('early')]
  const refusal = { code: 'unsupported', message: /run "chronik cluster upgrade"/ }
  await assert.rejects(early.settle(queue.add(0)), refusal)
  await early.settle(plain.add(0))
  await assert.rejects(early.settle(plain.getJob('0:0')), refusal)
  const shell = new SimulatedCliRunner(cluster)
  for (const config of ['chronik.queue.results', 'chronik.job.events.enable'])
    assert.match((await shell.run(`topic alter early --config ${config}=true`)).said, refusal.message)
  await early.settle(Promise.all([queue.close(), plain.close()]))
})

test('the removal of a delayed job ends its wait at once', async () => {
  const [queue, events] = [app.queue('postponed', RESULTS), app.queueEvents('postponed')]
  const delay = 3_600_000
  for (const options of [{ delay }, { delay, jobId: 'named' }]) {
    const [job, other] = await app.settle(Promise.all([queue.add(1, options), queue.add(2, { delay })]))
    const waits = [job, other].map((added) => added.waitUntilFinished(events, 3000).catch(({ code }) => code))
    await app.cluster.pass(1000)
    await app.settle(queue.remove(job.id))
    assert.deepEqual(await app.settle(Promise.all(waits)), ['cancelled', 'timed-out'])
    await app.cluster.pass(1000)
  }
  await close(queue, events)
})

test('a result that JSON would change fails its job only in a worker that asks for results', async () => {
  const [queue, events] = [app.queue('lossy-values', RESULTS), app.queueEvents('lossy-values')]
  const results = [new Map([[1, 2]]), { n: NaN }, 1n, { at: new Date(0), none: undefined }]
  const run = async (options: object): Promise<unknown[]> => {
    const jobs = await app.settle(queue.addBulk(results.map((_, data) => ({ data }))))
    const handler: JobHandler = async (job) => {
      await assert.rejects(job.updateProgress(new Set()), /progress .* an instance of Set/)
      return results[job.data as number]
    }
    const worker = app.worker('lossy-values', handler, options)
    const waits = jobs.map((job) => job.waitUntilFinished(events).catch(({ message }) => message))
    return app.settle(Promise.all(waits).finally(() => worker.close()))
  }
  const stored = { at: '1970-01-01T00:00:00.000Z' }
  assert.deepEqual(await run(RESULTS), [
    "the job's result can't be stored as JSON: it is an instance of Map, which JSON can't carry",
    `the job's result can't be stored as JSON: it has, in property "n", NaN, which JSON can't carry`,
    "the job's result can't be stored as JSON: it is a bigint, which JSON can't carry",
    stored,
  ])
  assert.deepEqual(await run({}), [null, null, null, stored])
  assert.deepEqual([app.count(/^completed/), app.count(/^warning .* instance of Map/), app.events.length], [4, 1, 5])
  await close(queue, events)
})
