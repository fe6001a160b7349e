// The status of a queue whose jobs fail with retries left, or wait for their key, against simulated nodes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import type { JobHandler, QueueOptions } from '#clients/queue/types.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG, numbers } from './app.ts'

async function open(options: Partial<QueueOptions>, handlerOf: (app: App) => JobHandler, nodes = 1) {
  const app = new App(await SimCluster.start({ nodes, config: CONFIG }))
  const queue = app.queue('jobs', { defaultJobOptions: { attempts: 1000, backoff: 600_000 }, ...options })
  await app.settle(queue.waitUntilReady())
  app.worker('jobs', handlerOf(app))
  const chronik = new SimulatedCliRunner(app.cluster)
  return {
    app,
    async add(count: number, everyMs: number, keys = 1): Promise<void> {
      for (const job of numbers(count)) {
        await app.settle(queue.add(job, { key: `${job % keys}` }))
        await app.cluster.pass(everyMs)
      }
    },
    async verdict(): Promise<string> {
      const { status, cause } = JSON.parse(await chronik.out('group describe jobs --json')).progress[0]
      return `${status} ${cause?.kind}`
    },
  }
}

test('jobs that keep failing with retries left make a queue stuck until one succeeds, but one burst does not', async () => {
  let isDown = true
  const { app, add, verdict } = await open({}, () => () => assert.ok(!isDown))
  await add(20, 0)
  await app.cluster.pass(200_000)
  assert.equal(await verdict(), 'ok undefined')
  await add(40, 5000)
  assert.equal(await verdict(), 'stuck failing')
  isDown = false
  await add(1, 30_000)
  assert.equal(await verdict(), 'ok undefined')
})

test('an ordered queue is stuck while all keys wait for a retry, and recovers with them', async () => {
  let isDown = true
  const { app, add, verdict } = await open({ ordering: 'key' }, () => () => assert.ok(!isDown))
  await add(40, 5000, 2)
  assert.equal(await verdict(), 'stuck key-order')
  isDown = false
  await app.cluster.pass(500_000)
  assert.equal(await verdict(), 'ok undefined')
})

test('a key that gets jobs faster than they run is behind', async () => {
  const { add, verdict } = await open({ ordering: 'key' }, (app) => () => app.sleep(2000))
  await add(240, 1000)
  assert.equal(await verdict(), 'behind key-order')
})

test('a new leader names the job that hangs, although its worker does not fetch', async () => {
  const { app, add, verdict } = await open({ ordering: 'key' }, () => () => new Promise(() => {}), 3)
  await add(3, 30_000)
  assert.equal(await verdict(), 'stuck key-order')
  await app.settle(app.admin.refresh(['jobs']))
  const { leader } = app.admin.topic('jobs')!.partitions[0]!
  await app.cluster.stop(leader)
  await app.cluster.boot(leader)
  await app.cluster.pass(40_000)
  assert.equal(await verdict(), 'stuck key-order')
})
