// Schedulers with `skipIfWaiting`, against simulated nodes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { deleteTopic } from '#clients/client/admin/topics.ts'
import type { Job } from '#clients/queue/types.ts'
import { readCopies } from '#node/server/testing/schedules.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG } from './app.ts'

const RULE = { every: 1000, skipIfWaiting: true }

test('one occurrence waits for an absent worker, across upserts and the loss of each node', async () => {
  const app = new App(await SimCluster.start({ config: CONFIG }))
  const { cluster } = app
  const queue = app.queue('q')
  const upsert = () => app.settle(queue.upsertJobScheduler('tick', RULE, { data: 'tick' }))
  await upsert()
  for (const id of cluster.ids) {
    await cluster.pass(1500)
    cluster.kill(id)
    await upsert()
    await cluster.boot(id)
  }
  await cluster.pass(2000)
  assert.equal((await app.settle(readCopies(app.admin, 'q'))).length, 1)
  const worker = app.worker('q', () => undefined)
  await app.until(/^completed/, 2)
  assert.equal(Math.round((await app.until(/^completed/, 5)) / 1000), 3)
  await app.settle(worker.close())
  const completed = app.count(/^completed/)
  await cluster.pass(5000)
  assert.equal((await app.settle(readCopies(app.admin, 'q'))).length, completed + 1)
  await app.settle(queue.close())
})

test('no occurrence is skipped for a job that runs, has finished behind a retry, is left by one group, or is gone', async () => {
  const app = new App(await SimCluster.start({ nodes: 1, config: CONFIG }))
  const { cluster } = app
  const queue = app.queue('q')
  const stored = async () =>
    (await app.settle(readCopies(app.admin, 'q'))).filter(({ value }) => value === '"tick"').length
  await app.settle(queue.add('retries', { backoff: 999_000 }))
  const abandoned = app.worker('q', () => undefined, { group: 'abandoned' })
  await app.until(/^completed/)
  await app.settle(abandoned.close())
  const handler = ({ data }: Job) => (data === 'retries' ? Promise.reject(new Error('no')) : app.sleep(2500))
  const worker = app.worker('q', handler, { concurrency: 9 })
  await app.until(/^retried/)
  await app.settle(queue.upsertJobScheduler('tick', { ...RULE, limit: 3 }, { data: 'tick' }))
  assert.ok((await app.until(/^completed tick/, 3)) < 5000)
  await app.settle(worker.close())
  // The restart leaves no share partition loaded.
  await cluster.stop(1)
  await cluster.boot(1)
  await app.settle(queue.upsertJobScheduler('tick', { ...RULE, every: 60_000 }, { data: 'tick' }))
  await cluster.pass(3000)
  assert.equal(await stored(), 4)
  await app.settle(deleteTopic(app.admin, 'q'))
  await app.add('q', ...Array.from({ length: 9 }, () => 'other'))
  await cluster.pass(60_000)
  assert.equal(await stored(), 0, "a new topic gets none of the deleted one's occurrences")
  await app.settle(queue.close())
})
