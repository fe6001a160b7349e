// Ids that stay unique until their job has finished, and a job's state by its id, against simulated nodes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { deleteRecordsBefore, deleteTopic } from '#clients/client/admin/topics.ts'
import { UnrecoverableError } from '#clients/queue/errors.ts'
import { ABANDONED_AFTER_MS } from '#clients/queue/group-watch.ts'
import { FINISHED_JOBS_SEARCHED_MAX } from '#clients/queue/job-state.ts'
import type { Job, JobOptions } from '#clients/queue/types.ts'
import { readCopies } from '#node/server/testing/schedules.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, type AppQueueOptions, CONFIG, numbers, poseAsKafka } from './app.ts'

const ONCE = { deduplication: { id: 'a' } }
const config = { ...CONFIG, 'transaction.state.log.num.partitions': '1' }
let shared: Promise<App> | undefined

async function open(name: string, options: AppQueueOptions = {}) {
  const app = await (shared ??= SimCluster.start({ nodes: 1, config }).then((cluster) => new App(cluster)))
  const queue = app.queue(name, options)
  return {
    app,
    queue,
    add: (data: string, given?: JobOptions) => app.settle(queue.add(data, given)),
    stateOf: (id: string) => app.settle(queue.getJobState(id)),
    configure: (configs: Record<string, string | null>) =>
      app.settle(alterConfig(app.admin, { type: 'topic', name: `${name}-scheduled` }, configs)),
    async stored(): Promise<string> {
      await app.cluster.pass(100)
      return (await app.settle(readCopies(app.admin, name))).map(({ value }) => value.replaceAll('"', '')).join(' ')
    },
  }
}

test('an id is taken while its job waits, runs or awaits a retry, and is free in the event of its end', async () => {
  for (const [name, options] of Object.entries({ deduplicated: ONCE, named: { jobId: 'a' } })) {
    const { app, queue, add, stateOf, stored } = await open(name)
    assert.equal(await stateOf('a'), 'unknown')
    const added = await app.settle(
      Promise.all(['first', 'x'].map((data) => queue.add(data, { ...options, backoff: 3000 }))),
    )
    const states: string[] = []
    const addDuplicate = async () => states.push(await add('x', options).then(() => stateOf(added[0]!.id)))
    await app.cluster.pass(5000)
    await addDuplicate()
    const worker = app.worker(name, async ({ data, attemptsMade }: Job) => {
      app.events.push(`began ${data}`)
      await app.sleep(1000)
      if (data === 'second') throw new UnrecoverableError('never')
      if (data === 'first' && attemptsMade === 0) throw new Error('again')
    })
    worker.once('completed', () => void queue.add('second', options))
    for (const event of [/^began first/, /^retried first/]) await app.until(event).then(addDuplicate)
    await app.until(/^dead second/)
    states.push(await stateOf('a'))
    await add('third', options)
    await app.until(/^completed third/)
    states.push(await stateOf('a'))
    assert.deepEqual(states, ['waiting', 'active', 'delayed', 'failed', 'completed'])
    assert.equal(await stored(), 'first second third')
    await app.settle(worker.close())
    assert.equal(await app.settle(queue.retryJobs()), 1)
    assert.equal(await stateOf('a'), 'waiting')
    await app.settle(queue.close())
  }
})

test('a delayed job holds its ids until it is removed, and a dropped job takes none', async () => {
  const { app, queue, add, stateOf, stored } = await open('delayed', { separatesIds: true, encoding: 'text' })
  const both = { ...ONCE, jobId: 'j', delay: 100_000 }
  await add('removed', both)
  await app.cluster.pass(3000)
  for (const options of [ONCE, { jobId: 'j' }, { ...ONCE, jobId: 'k' }, { deduplication: { id: 'a', ttl: 5 } }])
    await add('x', options)
  await add('k', { jobId: 'k' })
  assert.deepEqual([await stateOf('j'), await stateOf('a')], ['delayed', 'unknown'])
  // These keep their order.
  await app.settle(Promise.all([queue.remove('j'), queue.add('x', both), queue.remove('j'), queue.add('late', both)]))
  await app.cluster.pass(100_000)
  for (const options of [ONCE, { jobId: 'j' }]) await add('x', options)
  await app.settle(queue.removeDeduplicationKey('a'))
  await add('freed', ONCE)
  assert.equal(await stored(), 'k late freed')
  await app.settle(queue.close())
})

test('a job that is removed during its delivery either never runs, or keeps its id', async () => {
  const { app, queue, add, stored } = await open('raced', { separatesIds: true, encoding: 'text' })
  await add('never', { delay: 1e9 })
  for (const waitMs of numbers(40).map((i) => 15 + i / 4)) {
    const jobId = `${waitMs}`
    const race = async () => {
      await app.sleep(waitMs)
      await queue.remove(jobId)
      await queue.add(`again:${jobId}`, { jobId })
    }
    await app.settle(Promise.all([queue.add(`delivered:${jobId}`, { jobId, delay: 20 }), race()]))
  }
  const delivered = (await stored()).split(' ').filter((value) => value.startsWith('delivered'))
  assert.ok(delivered.length > 0 && delivered.length < 40, 'no removal met a delivery')
  const jobIds = (await app.runJobs('raced', 40, { encoding: 'text' })).map((value) => String(value).split(':')[1])
  assert.deepEqual([jobIds.length, new Set(jobIds).size], [40, 40])
  await app.settle(queue.close())
})

test('by default, a delayed jobId replaces its job, and refuses an immediate one, which a scheduler does not', async () => {
  const { app, queue, add, stateOf, stored } = await open('replaced')
  for (const data of ['x', 'replacement']) await add(data, { jobId: 'j', delay: 2000 })
  await app.settle(queue.upsertJobScheduler('s', { pattern: '0 0 29 2 *' }))
  const refusal = { code: 'refused', message: /a delayed job has this job id.*at: new Date/ }
  // These share a batch.
  await app.settle(
    Promise.all([assert.rejects(queue.add('x', { jobId: 'j' }), refusal), queue.add('beside', { jobId: 's' })]),
  )
  assert.equal(await stateOf('j'), 'delayed')
  await app.cluster.pass(2000)
  assert.deepEqual([await stored(), await stateOf('j')], ['beside replacement', 'waiting'])
  await app.settle(queue.close())
})

test("only the Queue's group frees an id, and the Queue warns once if that has not started or is abandoned", async () => {
  const { app, queue, add, stored } = await open('groups', { group: 'groups' })
  const [poller, later] = [app.queue('groups'), app.queue('groups')]
  const warnings = [queue, poller, later].map((one) => {
    const own: string[] = []
    one.on('warning', (message) => own.push(message))
    return own
  })
  const runOnce = async (group: string): Promise<void> => {
    const worker = app.worker('groups', () => undefined, { group })
    await app.until(/^completed/)
    await app.settle(worker.close())
    await app.cluster.pass(5000)
  }
  await add('first', ONCE)
  await runOnce('audit')
  assert.deepEqual(warnings, [[], [], []])
  await add('x', ONCE)
  const unnamed = app.queue('groups')
  await assert.rejects(app.settle(unnamed.add('x', ONCE)), { code: 'refused', message: /group: 'audit'/ })
  assert.equal(await app.settle(poller.getJobState('a')), 'waiting')
  await app.settle(poller.close())
  await runOnce('groups')
  await app.settle(unnamed.add('second', ONCE).then(() => unnamed.close()))
  await runOnce('audit')
  await app.settle(later.add('x', ONCE))
  await app.cluster.pass(ABANDONED_AFTER_MS)
  assert.deepEqual(warnings[2], [])
  for (const one of [queue, later]) await app.settle(Promise.all([one.add('x', ONCE), one.close()]))
  assert.equal(await stored(), 'first second')
  assert.deepEqual(
    warnings.map((own) => own.map((message) => /group audit reads it|has no worker/.exec(message)?.[0])),
    [['group audit reads it'], ['group audit reads it'], ['has no worker']],
  )
})

test('an id stays taken in a paused topic and across a restart, and is free once its topic is deleted', async () => {
  const { app, queue, add, stored, configure } = await open('paused')
  await add('first', { ...ONCE, delay: 1 })
  await app.cluster.pass(100)
  await configure({ 'chronik.schedule.paused': 'true' })
  await app.cluster.pass(1500)
  await add('held', { deduplication: { id: 'j' }, delay: 1 })
  await app.cluster.stop(1)
  await app.cluster.boot(1)
  for (const options of [ONCE, { deduplication: { id: 'j' } }]) await add('x', options)
  assert.equal(await stored(), 'first')
  await app.settle(deleteTopic(app.admin, 'paused'))
  await app.add('paused', 'other')
  await add('again', ONCE)
  await configure({ 'chronik.schedule.paused': null })
  await app.cluster.pass(1500)
  assert.equal(await stored(), 'other again')
  await app.settle(queue.close())
})

test('the ids of delayed jobs count towards the limit of windows until their jobs have finished', async () => {
  const { app, queue, add, configure } = await open('limited')
  const delayed = (id: string) => ({ deduplication: { id }, delay: 1 })
  await add('0', delayed('0'))
  await configure({ 'chronik.schedule.pending.max': '3' })
  for (const id of ['1', '2', '2']) await app.cluster.pass(100).then(() => add(id, delayed(id)))
  await app.cluster.pass(5000)
  await assert.rejects(add('3', delayed('3')), { code: 'refused', message: /more than 3 .* unique ids/ })
  const worker = app.worker('limited', () => undefined)
  await app.until(/^completed/, 3)
  await app.cluster.pass(15_000)
  await app.settle(Promise.all(['3', '4', '5'].map((id) => queue.add(id, delayed(id)))))
  await app.until(/^completed/, 6)
  await app.settle(Promise.all([worker.close(), queue.close()]))
})

test('a job without a unique id has a state too, and none is called completed without proof', async () => {
  const { app, queue, add, stateOf } = await open('states')
  const jobs = [
    await add('good'),
    await add('bad'),
    await add('bad', { delay: 1000 }),
    await add('good', { delay: 1000 }),
  ]
  const states = async () => (await app.settle(Promise.all(jobs.map(({ id }) => queue.getJobState(id))))).join(' ')
  assert.equal(await states(), 'waiting waiting delayed delayed')
  const handler = ({ data }: Job) => (data === 'bad' ? Promise.reject(new UnrecoverableError('bad')) : undefined)
  const worker = app.worker('states', handler, { concurrency: 2000 })
  await app.until(/^(completed|dead)/, 4)
  assert.equal(await states(), 'completed failed failed completed')
  assert.deepEqual([await stateOf('0:99'), await stateOf('7:0')], ['unknown', 'unknown'])
  await app.add('states', ...numbers(FINISHED_JOBS_SEARCHED_MAX))
  await app.cluster.until('all have run', () => app.events.length >= FINISHED_JOBS_SEARCHED_MAX + 4, 60_000)
  await app.cluster.pass(1000)
  assert.equal(await states(), 'completed failed failed completed')
  await app.settle(worker.close())
  await app.settle(deleteTopic(app.admin, 'dlq.states'))
  assert.equal(await states(), 'unknown unknown unknown completed')
  await app.settle(queue.close())
})

test("a delayed job can have the queue's size, and BullMQ's further states count 0", async () => {
  const topicConfig = { 'retention.ms': -1, 'max.message.bytes': 1_500_000 }
  const { app, queue, add, stored, configure } = await open('large', { topicConfig })
  const data = 'x'.repeat(1_200_000)
  await add(data, { delay: 1 })
  await app.cluster.pass(1000)
  assert.equal((await stored()).length, data.length)
  assert.deepEqual(await app.settle(queue.getJobCounts('waiting', 'paused')), { waiting: 1, paused: 0 })
  await configure({ 'max.message.bytes': null })
  await assert.rejects(add(data, { delay: 1 }), { code: 'refused', message: /both large-scheduled and large$/ })
  await app.settle(queue.close())
})

test('a job that is newer than the failures without a dead letter is completed, also after further failures and a restart', async () => {
  const { app, queue, add } = await open('expired')
  const ids: string[] = []
  const states = async () => (await app.settle(Promise.all(ids.map((id) => queue.getJobState(id))))).join(' ')
  const handler = ({ data }: Job) => (data === 'bad' ? Promise.reject(new UnrecoverableError('bad')) : undefined)
  const run = async (jobs: string[], options = {}): Promise<void> => {
    for (const data of jobs) ids.push((await add(data)).id)
    const worker = app.worker('expired', handler, options)
    await app.until(/^(completed|dead)/, jobs.length)
    await app.settle(worker.close())
    await app.cluster.pass(500)
  }
  await run(['bad', 'good'])
  await app.settle(deleteRecordsBefore(app.admin, [{ topic: 'dlq.expired', partition: 0, offset: 1 }]))
  assert.equal(await states(), 'unknown completed')
  await run(['bad', 'bad', 'good'], { concurrency: 3 })
  await app.cluster.stop(1)
  await app.cluster.boot(1)
  assert.equal(await states(), 'unknown completed failed failed completed')
  await run(['bad', 'good'], { deadLetterTopic: null })
  assert.match(await states(), / unknown unknown completed$/)
  await app.settle(queue.close())
})

test('with Kafka, the calls are refused', async (t) => {
  poseAsKafka(t)
  const cluster = await SimCluster.start({ nodes: 1, config })
  const app = new App(cluster)
  const queue = app.queue('q')
  await app.settle(queue.add(0))
  for (const call of [() => queue.add(1, ONCE), () => queue.add(1, { jobId: 'a' }), () => queue.getJobState('a')])
    await assert.rejects(app.settle<unknown>(call()), { code: 'unsupported', message: /needs? Chronik/ })
  await app.settle(queue.close())
})
