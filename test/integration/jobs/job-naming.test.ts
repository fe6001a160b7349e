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
