// Pins the records of a queue's events topic, which feature level 38 began to store. The fixture never changes.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { before, test } from 'node:test'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { UnrecoverableError } from '#clients/queue/errors.ts'
import { storedJobsIn, storedRangesOf } from '#clients/queue/job-search.ts'
import type { JobHandler } from '#clients/queue/types.ts'
import { jobEventsTopicConfigs } from '#foundation/base/features/job-events.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG, numbers } from './app.ts'

/** The key and the value of each record. */
const FIXTURE: [string, string][] = JSON.parse(
  readFileSync(new URL('fixtures/job-events-v0.json', import.meta.url), 'utf8'),
)
const RESULT_KEY = `result/${'0123456789abcdef'.repeat(2)}`
const LARGE_RESULT = 'x'.repeat(1024)
const group = 'a/é'
let app: App
let producer: Producer

before(async () => {
  const cluster = SimCluster.off({ nodes: 1, config: CONFIG })
  await cluster.boot(1)
  app = new App(cluster)
  producer = new Producer(app.admin, {})
})

/** Adds the fixture's five jobs, removes the first, and runs the others. */
async function runJobs(topic: string, results: boolean, handler: JobHandler): Promise<void> {
  const queue = app.queue(topic, { group, results })
  await app.settle(queue.waitUntilReady())
  for (const i of numbers(5)) {
    const headers = i === 1 ? [{ key: Buffer.from('chronik-schedule-id'), value: Buffer.from('named') }] : []
    await app.settle(
      producer.send({ topic, key: null, value: Buffer.from(`${i}`), headers, timestampMs: 1_700_000_000_000 + i }),
    )
  }
  await app.settle(queue.remove('0:0'))
  const worker = app.worker(topic, handler, { group })
  await app.until(/^completed|^dead/, 4)
  await app.cluster.pass(1000)
  await app.settle(Promise.all([worker.close(), queue.close()]))
}

test("brokers and workers write the fixture's records", async () => {
  await runJobs('written', true, async (job) => {
    if (job.data === 1) await job.updateProgress({ done: 0.5 })
    if (job.data === 4) throw new UnrecoverableError('no')
    return [undefined, { é: [1] }, undefined, LARGE_RESULT][job.data as number]
  })
  const [range] = await app.settle(storedRangesOf(app.admin, 'written-job-events'))
  const records = await app.settle(Array.fromAsync(storedJobsIn(app.admin, range!)))
  const textOf = (bytes: Uint8Array | null): string =>
    String(Buffer.from(bytes!)).replace(/result\/[0-9a-f]{32}/, RESULT_KEY)
  assert.deepEqual(new Map(records.map(({ key, value }) => [textOf(key), textOf(value)])), new Map(FIXTURE))
})

test("getJob reads the fixture's records", async () => {
  await runJobs('read', false, () => undefined)
  const topic = 'read-job-events'
  await app.settle(createTopic(app.admin, { name: topic, partitions: 1, configs: jobEventsTopicConfigs('-1') }))
  for (const [key, value] of FIXTURE)
    await app.settle(producer.send({ topic, key: Buffer.from(key), value: Buffer.from(value) }))
  const queue = app.queue('read', { group })
  const jobs = await app.settle(Promise.all(['0:0', 'named', '0:2', '0:3', '0:4'].map((id) => queue.getJob(id))))
  assert.deepEqual(
    jobs.map((job) => job && [job.state, job.progress, job.returnvalue, job.failedReason, job.attemptsMade]),
    [
      undefined,
      ['completed', { done: 0.5 }, { é: [1] }, undefined, 1],
      ['completed', 0, null, undefined, 1],
      ['completed', 0, LARGE_RESULT, undefined, 1],
      ['failed', 0, null, 'no', 1],
    ],
  )
  await app.settle(queue.close())
})
