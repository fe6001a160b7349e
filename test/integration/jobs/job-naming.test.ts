// Tests how `chronik/queue` and the commands name a job and its group, and what they say if a name does not fit.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG } from './app.ts'

const HOUR_MS = 3_600_000
let app: App
let cli: SimulatedCliRunner

before(async () => {
  app = new App(await SimCluster.start({ nodes: 1, config: CONFIG }))
  cli = new SimulatedCliRunner(app.cluster)
})

test('queue remove says why it has not stopped a job with an id', async () => {
  const queue = app.queue('why')
  for (const jobId of ['done', 'running', 'waiting']) await app.settle(queue.add(jobId, { jobId }))
  await app.settle(queue.add('later', { jobId: 'later', delay: HOUR_MS }))
  const worker = app.worker('why', ({ data, signal }) => data === 'done' || app.sleep(HOUR_MS, signal))
  await app.until(/^completed done/)
  await app.cluster.pass(500)
  assert.deepEqual((await cli.run('queue remove why done running waiting later none')).said.split('\n'), [
    'job done has already finished',
    'job running is running; "chronik queue cancel" stops it',
    'job waiting is cancelled',
    'job later is delayed; "chronik schedule cancel" removes it',
    'job none is not among the unfinished jobs',
    '4 of 5 jobs could not be stopped',
  ])
  await app.settle(Promise.all([worker.close(true), queue.close()]))
})

test("an id that is one job's position and another's own is refused, unless the caller says which it means", async () => {
  const [queue, events] = [app.queue('twins', { results: true }), app.queueEvents('twins')]
  const plain = await app.settle(queue.addBulk([{ data: 'plain 0' }, { data: 'plain 1' }]))
  const named = await app.settle(queue.add('named', { jobId: '0:1' }))
  const delayed = await app.settle(queue.add('delayed', { jobId: '0:0', delay: 30_000 }))
  await app.settle(queue.add('alone', { jobId: '12:345' }))
  const refusal = { code: 'refused', message: /is ambiguous/ }
  for (const [id, own] of Object.entries({ '0:0': 'delayed', '0:1': 'named' })) {
    await assert.rejects(app.settle(queue.getJob(id)), refusal)
    await assert.rejects(app.settle(events.waitUntilFinished(id)), refusal)
    for (const command of ['get', 'remove'])
      assert.match((await cli.run(`queue ${command} twins ${id}`)).said, refusal.message)
    assert.equal((await app.settle(queue.getJob(id, { by: 'id' })))!.data, own)
    assert.match(JSON.parse(await cli.out(`queue get twins ${id} --by position`)).data, /^plain/)
  }
  await assert.rejects(app.settle(queue.cancel('0:1')), refusal)
  await assert.rejects(queue.getJob('0:1', { by: 'name' as never }), TypeError)
  assert.equal((await app.settle(queue.getJob('12:345')))!.data, 'alone')
  await cli.out('queue remove twins 12:345')

  const listed = await app.settle(queue.getJobs(['waiting', 'delayed'], 0, -1, true))
  const waits = Promise.all([...plain, named, delayed, ...listed].map((job) => job.waitUntilFinished(events)))
  const worker = app.worker('twins', ({ data }) => data)
  const all = ['plain 0', 'plain 1', 'named', 'delayed']
  assert.deepEqual(await app.settle(waits), [...all, ...all])
  await app.settle(Promise.all([worker.close(), queue.close(), events.close()]))
})

test('getJobState reports the newer of a job with an id and the job at that position', async () => {
  const queue = app.queue('newer')
  await app.settle(queue.add('named', { jobId: '0:1' }))
  await app.runJobs('newer', 1)
  await app.settle(queue.add('plain'))
  await app.settle(queue.add('named', { jobId: '0:3' }))
  assert.equal(await app.settle(queue.getJobState('0:1')), 'waiting')
  await app.settle(queue.add('plain'))
  await app.runJobs('newer', 3)
  await app.settle(queue.add('named', { jobId: '0:3' }))
  assert.equal(await app.settle(queue.getJobState('0:3')), 'waiting')
  await app.settle(queue.close())
})

test('the commands refuse a group that the queue lacks, unless it has none yet', async () => {
  await app.add('grouped', 'job')
  const stateIn = async (group: string) => JSON.parse(await cli.out(`queue get grouped 0:0 -g ${group}`)).state
  assert.equal(await stateIn('workers'), 'waiting')
  await app.runJobs('grouped', 1, { group: 'workers' })
  assert.equal(await stateIn('workers'), 'completed')
  for (const line of [
    'get grouped 0:0',
    'get grouped 0:0 --wait',
    'jobs grouped',
    'retry grouped 0:0',
    'remove grouped 0:0',
  ]) {
    const { code, said } = await cli.run(`queue ${line} -g typo`)
    assert.deepEqual([code, said], [1, 'queue grouped has no group typo; it is read by workers'], line)
  }
})
