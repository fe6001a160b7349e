// Tests priorities, the pause, `addBulk`, `remove` and `cancel` in `chronik/queue` and on the command line.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { setQueuePaused } from '#clients/client/admin/jobs.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { BrokerConnection } from '#clients/client/connection.ts'
import { AddBulkError } from '#clients/queue/add-bulk.ts'
import { JobSearch } from '#clients/queue/job-search.ts'
import type { JobHandler } from '#clients/queue/types.ts'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { FeatureLevel, SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG, numbers } from './app.ts'

let app: App
let cli: SimulatedCliRunner

before(async () => {
  const cluster = SimCluster.off({ nodes: 3, config: CONFIG })
  await cluster.boot(...cluster.ids)
  app = new App(cluster)
  cli = new SimulatedCliRunner(cluster)
})

async function crashLeader(topic: string): Promise<void> {
  const leader = app.cluster.leaderOf(topic)!
  app.cluster.kill(leader)
  await app.cluster.pass(3000)
  await app.cluster.boot(leader)
}

test('priorities need no config, also for unique and delayed jobs, and outlast a leader', async () => {
  const queue = app.queue('urgent', { defaultJobOptions: { priority: 50 } })
  const jobs = [
    { priority: 9 },
    {},
    { priority: 0 },
    { priority: 2, jobId: 'a' },
    { priority: 1, delay: 100 },
    { priority: 9 },
  ]
  await app.settle(queue.addBulk(jobs.map((opts, data) => ({ data, opts }))))
  await app.cluster.pass(1000)
  await crashLeader('urgent')
  assert.equal((await app.settle(queue.getJobCounts('waiting'))).waiting, jobs.length)
  const seen: unknown[] = []
  const worker = app.worker('urgent', ({ data, priority }) => void seen.push(`${data}:${priority}`))
  await app.until(/^completed/, jobs.length)
  assert.deepEqual(seen, ['2:0', '4:1', '3:2', '0:9', '5:9', '1:50'])
  await app.settle(Promise.all([queue.close(), worker.close()]))
})

test('a priority that would be ignored is refused', async () => {
  const ordered = app.queue('by-key', { ordering: 'key' })
  for (const delay of [undefined, 1000])
    await assert.rejects(
      app.settle(ordered.add(1, { priority: 1, delay })),
      /can't be used in a queue that is ordered by key/,
    )
  await app.settle(ordered.add(1, { priority: 0 }))
  const plain = app.queue('no-queue', { topicConfig: { 'chronik.queue.enable': false } })
  await assert.rejects(app.settle(plain.add(1, { priority: 1 })), {
    code: 'unsupported',
    message: /chronik.queue.enable=true/,
  })
  await assert.rejects(app.settle(plain.pause()), /chronik.queue.paused has no effect without/)
  await app.settle(Promise.all([ordered.close(), plain.close()]))
})

test('a pause binds all groups, outlasts a leader, and lets running jobs finish', async () => {
  const queue = app.queue('paused')
  assert.equal(await app.settle(queue.isPaused()), false)
  const { promise: finished, resolve: finish } = Promise.withResolvers<void>()
  let started = 0
  const workers = ['paused', 'other'].map((group) =>
    app.worker('paused', () => (started++, finished), { group, concurrency: 2 }),
  )
  await app.settle(queue.add(0))
  await app.cluster.until('both groups run the job', () => started === 2)
  await app.settle(queue.pause().then(() => queue.add(1)))
  finish()
  await app.until(/^completed 0/, 2)
  await crashLeader('paused')
  await app.cluster.pass(5000)
  assert.deepEqual([started, await app.settle(queue.isPaused())], [2, true])
  await app.cluster.pass(20_000)
  assert.match(await cli.out('group list --lag'), /^paused .*the queue is paused/m)
  await app.settle(Promise.all([queue.resume(), queue.pause(), queue.resume()]))
  await app.until(/^completed 1/, 2)
  await app.settle(Promise.all([queue.close(), ...workers.map((worker) => worker.close())]))
})

test('a pause waits for a leader that does not have the config yet', async (t) => {
  await app.add('lagging', 1)
  const client = app.cluster.client(app.cluster.simulation.host('pausing').boot(), { requestTimeoutMs: 1000 })
  const { request } = BrokerConnection.prototype
  t.mock.method(
    BrokerConnection.prototype,
    'request',
    function (this: BrokerConnection, ...[api, body, options]: Parameters<typeof request>) {
      const validated = (version: number) => ({ ...(body(version) as object), validateOnly: true })
      return request.call(this, api, api.name === 'IncrementalAlterConfigs' ? validated : body, options)
    },
  )
  await assert.rejects(app.settle(setQueuePaused(client, 'lagging', true)), /has not applied chronik.queue.paused/)
})

test('addBulk checks all jobs first, exceeds the buffer, and says what it added before a failure', async () => {
  const queue = app.queue('bulk', { bufferBytes: 8192, topicConfig: { 'max.message.bytes': 3000 } })
  await assert.rejects(
    queue.addBulk([{ data: 'lost' }, { data: 1, opts: { attempts: -1 } }]),
    /^TypeError: job 1 of addBulk: attempts/,
  )
  assert.deepEqual(await app.settle(queue.addBulk([])), [])
  const jobs = numbers(40).map((data) => ({ name: 'n', data }))
  const failure = await app.settle(
    queue.addBulk([{ data: -1 }, { data: 'x'.repeat(3500) }, ...jobs]).catch((error: unknown) => error),
  )
  assert.ok(failure instanceof AddBulkError)
  assert.match(failure.message, /^1 of 42 jobs were added; job 1 failed/)
  assert.deepEqual(
    [failure.code, failure.results[0], failure.results[2]],
    ['refused', { id: '0:0', data: -1 }, undefined],
  )
  const [added] = await app.settle(Promise.all([queue.addBulk(jobs), queue.close()]))
  assert.deepEqual(added.at(-1), { id: '0:40', data: 39 })
  assert.deepEqual(await app.runJobs('bulk', 41), [-1, ...numbers(40)])
})

test('remove takes waiting jobs before any worker has started, frees their ids, and outlasts a leader', async () => {
  const queue = app.queue('removed')
  const [plain, kept] = await app.settle(
    Promise.all([queue.add('plain'), queue.add('kept'), queue.add('low', { priority: 5 })]),
  )
  const removeAtOnce = () =>
    queue.add('unique', { jobId: 'u' }).then(() => Promise.all([queue.remove('u'), queue.add('again', { jobId: 'u' })]))
  assert.equal((await app.settle(removeAtOnce()))[0], true)
  const removed = await app.settle(Promise.all([plain.id, '0:2', '0:99', 'none'].map((id) => queue.remove(id))))
  assert.deepEqual(removed, [true, true, false, false])
  await crashLeader('removed')
  assert.deepEqual(await app.settle(queue.getJobCounts()), { waiting: 2, active: 0, delayed: 0, failed: 0 })
  assert.deepEqual(await app.runJobs('removed', 2), ['kept', 'again'])
  const states = await app.settle(Promise.all([plain.id, kept.id, 'u'].map((id) => queue.getJobState(id))))
  assert.deepEqual(states, ['unknown', 'completed', 'completed'])
  assert.deepEqual(await app.settle(Promise.all([queue.remove(plain.id), queue.cancel(kept.id)])), [false, false])
  await app.settle(queue.close())
})

test('remove leaves a running job, and cancel aborts it, without a retry or a dead letter', async () => {
  const queue = app.queue('running')
  const handler: JobHandler = ({ data }, signal) => {
    if (data === 'retried') throw new Error('later')
    return app.sleep(data === 'quick' ? 1000 : 60_000, signal).then(() => signal.throwIfAborted())
  }
  const worker = app.worker('running', handler, { concurrency: 3, backoff: { type: 'fixed', delay: 5000 } })
  const [slow, quick, retried] = await app.settle(queue.addBulk(['slow', 'quick', 'retried'].map((data) => ({ data }))))
  await app.until(/^retried/)
  const calls = [queue.remove(slow!.id), queue.cancel(slow!.id), queue.cancel(quick!.id), queue.remove(retried!.id)]
  assert.deepEqual(await app.settle(Promise.all(calls)), [false, true, true, true])
  assert.ok((await app.until(/^dead/, 2)) < 3100)
  await app.cluster.pass(40_000)
  assert.deepEqual(app.events, [
    'retried retried: later',
    'dead quick: the job was cancelled',
    'dead slow: the job was cancelled',
  ])
  assert.deepEqual(await app.settle(queue.getJobCounts()), { waiting: 0, active: 0, delayed: 0, failed: 0 })
  await app.settle(Promise.all([queue.close(), worker.close()]))
})

test("a Queue without its workers' group cancels nothing, searches nothing, and creates no group", async (t) => {
  const worker = app.worker('grouped', () => undefined, { group: 'own' })
  const queue = app.queue('grouped')
  const warnings: string[] = []
  queue.on('warning', (message) => warnings.push(message))
  await app.settle(queue.add(0))
  await app.until(/^completed/)
  await app.settle(worker.close())
  const { id } = await app.settle(queue.add(1))
  await assert.rejects(app.settle(queue.cancel(id)), { code: 'refused', message: /Name the workers' group/ })
  assert.equal(await app.settle(queue.remove(id)), false)
  assert.match(warnings.join(), /remove can't remove waiting jobs/)
  const searches = t.mock.method(JobSearch.prototype, 'readBackTo')
  assert.deepEqual([await app.settle(queue.remove('none')), searches.mock.callCount()], [false, 0])
  assert.equal(await app.progress('grouped'), undefined)
  await app.settle(queue.close())
})

test('the commands add by priority, pause, resume, remove and cancel', async () => {
  await app.settle(createTopic(app.admin, { name: 'cli', partitions: 1, configs: {} }))
  assert.match(
    (await cli.run('produce cli --priority 2', { input: 'a\n' })).said,
    /--priority needs a topic with chronik.queue.enable=true/,
  )
  await app.settle(alterConfig(app.admin, { type: 'topic', name: 'cli' }, { 'chronik.queue.enable': 'true' }))
  await cli.out('queue pause cli')
  assert.match(
    (await cli.run('produce cli --priority high', { input: 'a\n' })).said,
    /--priority must be a whole number/,
  )
  for (const priority of [3, 2, 1, 4]) await cli.out(`produce cli --priority ${priority}`, { input: `p${priority}\n` })
  const removal = await cli.run('queue remove cli 0:1 0:9 none')
  assert.equal(removal.code, 1)
  assert.match(removal.said, /job 0:1 is cancelled\njob 0:9 is not in the queue\njob none is not among the unfinished/)
  await cli.out('queue cancel cli 0:3')
  await cli.out('queue resume cli')
  assert.equal(await cli.out('consume cli --share cli -n 2'), 'p1\np3\n')
})

test('below feature level 38, priorities, the pause and cancellations are refused', async (t) => {
  const cluster = SimCluster.off({ nodes: 1, config: CONFIG })
  cluster.levels.set(1, { ...SUPPORTED_FEATURE_LEVELS, max: FeatureLevel.KEYS_AND_JOBS - 1 })
  await cluster.boot(1)
  const early = new App(cluster)
  const queue = early.queue('early')
  const { id } = await early.settle(queue.add(0))
  const refusal = /run "chronik cluster upgrade"/
  for (const call of [() => queue.add(1, { priority: 1 }), () => queue.pause(), () => queue.cancel(id)])
    await assert.rejects(early.settle<unknown>(call()), { code: 'unsupported', message: refusal })
  const searches = t.mock.method(JobSearch.prototype, 'readBackTo')
  assert.deepEqual([await early.settle(queue.remove(id)), searches.mock.callCount()], [false, 0])
  const shell = new SimulatedCliRunner(cluster)
  for (const delay of ['', ' --delay 1s'])
    assert.match((await shell.run(`produce early -H chronik-priority=1${delay}`, { input: 'a\n' })).said, refusal)
  assert.match((await shell.run('topic alter early --config chronik.queue.paused=true')).said, refusal)
  assert.deepEqual(await early.runJobs('early', 1), [0])
  await early.settle(queue.close())
})
