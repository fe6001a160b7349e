// Tests when an idle worker has its acknowledgements made durable (decision 0242).

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { ShareStateWriter } from '#kafka/share/delivery/state-writer.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG, numbers } from './app.ts'

const JOBS = 200

/** Adds each job once the last one has had this event. Returns the state writes and the time for a job. */
async function addOneAtATime(t: TestContext, event: 'active' | 'completed') {
  const cluster = SimCluster.off({ nodes: 1, config: CONFIG })
  await cluster.boot(...cluster.ids)
  const app = new App(cluster)
  const [queue, worker] = [app.queue('jobs'), app.worker('jobs', () => undefined)]
  const run = (data: number) =>
    Promise.all([new Promise((resolve) => worker.once(event, () => resolve(0))), queue.add(data)])
  await app.settle(run(-1))
  const flushes = t.mock.method(ShareStateWriter.prototype, 'flush')
  const { clock } = app.admin.env
  const runAll = async (): Promise<number> => {
    const startMs = clock.monotonicMs()
    for (const data of numbers(JOBS)) await run(data)
    return clock.monotonicMs() - startMs
  }
  const totalMs = await app.settle(runAll())
  const lastMs = await app.until(/^completed/, JOBS + 1)
  assert.equal(app.events.length, JOBS + 1)
  return { writes: flushes.mock.callCount(), jobMs: totalMs / JOBS, lastMs }
}

test('jobs that arrive one after another share the write of their acknowledgements', async (t) => {
  const { writes, lastMs } = await addOneAtATime(t, 'active')
  assert.ok(writes < JOBS / 3, `${writes} writes`)
  assert.ok(lastMs < 100, `the last job was confirmed after ${lastMs} ms`)
})

test('a program that awaits each completion does not wait for the deferral', async (t) => {
  const { jobMs } = await addOneAtATime(t, 'completed')
  assert.ok(jobMs < 10, `${jobMs} ms for a job`)
})
