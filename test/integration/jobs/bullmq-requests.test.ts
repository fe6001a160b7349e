// Counts the requests that BullMQ's backend sends for one job, and those that it sends one after another.

import assert from 'node:assert/strict'
import { before, test, type TestContext } from 'node:test'
import { BrokerConnection } from '#clients/client/connection.ts'
import { utf8TextOf } from '#clients/queue/job-data.ts'
import { storedJobsIn, storedRangesOf } from '#clients/queue/job-search.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { CONFIG, numbers } from './app.ts'
import { BullMqApp } from './bullmq-app.ts'

let app: BullMqApp
before(async () => {
  app = new BullMqApp(await SimCluster.start({ nodes: 1, config: CONFIG }))
})

const RUNS = 10

/** Requests that are sent at one time are joined with `+`. It takes the shortest run, which has no periodic request. */
async function roundTripsOf(t: TestContext, run: () => Promise<unknown>): Promise<string[]> {
  const sent = new Map<number, string[]>()
  const { request } = BrokerConnection.prototype
  const { mock } = t.mock.method(
    BrokerConnection.prototype,
    'request',
    function (this: BrokerConnection, ...args: Parameters<typeof request>) {
      sent.getOrInsert(app.cluster.simulation.nowMs, []).push(args[0].name)
      return request.apply(this, args)
    },
  )
  const runs: string[][] = []
  while (runs.length < RUNS) {
    sent.clear()
    await app.settle(run())
    runs.push(Array.from(sent.values(), (names) => names.toSorted().join('+')))
  }
  mock.restore()
  return runs.toSorted((a, b) => a.join().length - b.join().length)[0]!
}

test('adding a job takes one round trip, and with an id two, or four once the queue has delayed a job', async (t) => {
  const { add } = app.open(t, 'added')
  let count = 0
  const addWithId = () => add(1, { jobId: `id-${count++}` })
  const checks = 'DescribeJobIds+ListScheduleTopics+LookUpKey'
  assert.deepEqual(await roundTripsOf(t, () => add(1)), ['Produce'])
  assert.deepEqual(await roundTripsOf(t, addWithId), [checks, 'Produce'])
  await app.settle(add(1, { delay: 1e6 }))
  assert.deepEqual(await roundTripsOf(t, addWithId), [checks, 'FindScheduledJobs', 'DescribeJobIds', 'Produce'])
})

test('jobs that arrive one after another write once each, and lose no `drained` event', async (t) => {
  const { backend, add, take } = app.open(t, 'run')
  const runJob = async () => {
    await add(1)
    await backend.moveToCompleted((await take())!, null, undefined, 't', true)
  }
  const recorded = async () => {
    const records = await Array.fromAsync(
      storedJobsIn(app.admin, (await storedRangesOf(app.admin, 'run-job-events'))[0]!),
    )
    return records.flatMap(({ value }) => utf8TextOf(value!).match(/(?<="event":")(active|drained)/g) ?? [])
  }
  const eventsOf = (jobs: number) => numbers(jobs).flatMap(() => ['active', 'drained'])
  assert.deepEqual(await roundTripsOf(t, runJob), ['Produce', 'ShareFetch', 'LookUpKey', 'Produce+ShareFetch'])
  await app.cluster.pass(100)
  assert.deepEqual(await app.settle(recorded()), eventsOf(RUNS))
  await app.settle(runJob().then(() => backend.close()))
  assert.deepEqual(await app.settle(recorded()), eventsOf(RUNS + 1))
})
