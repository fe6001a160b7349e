// Tests what a running backend of BullMQ knows after its node was restarted or rolled back, or a topic was recreated.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { actOnJob } from '#clients/client/admin/job-actions.ts'
import { deleteRecordsBefore, deleteTopic } from '#clients/client/admin/topics.ts'
import { FinishedJobList } from '#clients/bullmq/finished-jobs.ts'
import { LastingNotes, writeNotes } from '#clients/bullmq/job-notes.ts'
import { QueueStore } from '#clients/bullmq/queue-store.ts'
import { jobEventKeyOf } from '#foundation/base/features/job-events.ts'
import { declareRollback, snapshotDisk } from '#node/server/testing/rollbacks.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { CONFIG, numbers } from './app.ts'
import { BullMqApp } from './bullmq-app.ts'

const start = async () => new BullMqApp(await SimCluster.start({ nodes: 1, config: CONFIG }))

async function openStore(t: TestContext, app: BullMqApp): Promise<QueueStore> {
  const store = new QueueStore(app.env, 'q', app.connection, 'Write', assert.ifError)
  t.after(() => app.settle(store.close(false)))
  await app.settle(store.setUp())
  return store
}

function writeOutcome(store: QueueStore, offset: number): Promise<number> {
  const job = { group: 'q', jobId: `0:${offset}`, partition: 0, offset, jobTimestamp: 1 }
  return store.write('history', jobEventKeyOf('outcome', 'q', job), { event: 'completed', attemptsMade: 1, ...job })
}

async function restart({ cluster }: BullMqApp): Promise<void> {
  cluster.kill(1)
  await cluster.boot(1)
  await cluster.pass(3000)
}

/** Each returns a function that makes the queue lose what is written from now on. */
const LOSSES: Record<string, (app: BullMqApp) => () => Promise<unknown>> = {
  'a declared rollback': (app) => {
    const revert = snapshotDisk(app.cluster, 1)
    return () => (revert(), declareRollback(app.cluster, 1), restart(app))
  },
  'a rollback that begins no era': (app) => {
    const revert = snapshotDisk(app.cluster, 1)
    return () => (revert(), restart(app))
  },
  'the recreation of its topic': (app) => () =>
    app.settle(Promise.all(['q-job-events', 'q-bullmq-notes'].map((topic) => deleteTopic(app.admin, topic)))),
}

for (const [loss, prepare] of Object.entries(LOSSES)) {
  test(`the caches notice ${loss} after the log has grown again`, async (t) => {
    const app = await start()
    const reader = await openStore(t, app)
    const [notes, completed] = [new LastingNotes(reader), new FinishedJobList(reader, 'completed')]
    const jobs = numbers(5).map((offset) => ({ partition: 0, offset, timestampMs: 1 }))
    const write = async (offsets: number[]) => {
      const store = await openStore(t, app)
      for (const job of offsets.map((offset) => jobs[offset]!)) {
        await app.settle(writeNotes(store, job, { attemptsMade: 1 }, { isLasting: true }))
        await app.settle(writeOutcome(store, job.offset))
      }
    }
    const read = async () => [
      (await app.settle(notes.of(jobs))).flatMap((found, offset) => (found === undefined ? [] : offset)),
      Array.from((await app.settle(completed.current())).values(), ({ offset }) => offset),
    ]
    await app.cluster.pass(1000)
    const lose = prepare(app)
    await write([0, 1])
    assert.deepEqual(await read(), [
      [0, 1],
      [0, 1],
    ])
    await lose()
    await write([2, 3, 4])
    assert.deepEqual(await read(), [
      [2, 3, 4],
      [2, 3, 4],
    ])
  })
}

test('the finished jobs are read on past deleted records, and only once across a restart', async (t) => {
  const app = await start()
  const store = await openStore(t, app)
  const completed = new FinishedJobList(store, 'completed')
  const read = async () => [...(await app.settle(completed.current())).values()]
  await app.settle(writeOutcome(store, 0))
  await read()
  for (const offset of [1, 2]) await app.settle(writeOutcome(store, offset))
  await app.settle(deleteRecordsBefore(app.admin, [{ topic: 'q-job-events', partition: 0, offset: 2 }]))
  const [kept, ...others] = await read()
  assert.deepEqual([kept?.offset, others], [2, []])
  await restart(app)
  assert.equal((await read())[0], kept)
})

test("a delay that follows an operator's retry outlasts the leader, and is no attempt or stall", async (t) => {
  const app = await start()
  const { backend, add, take } = app.open(t, 'q')
  backend.on('error', (error) => assert.equal(error.code, 'unavailable'))
  const delay = async () => backend.moveToDelayed((await take())!.id, 0, 20_000, 't', { skipAttempt: true })
  await app.settle(add(1).then(delay))
  const job = { topic: 'q', groupId: 'q', partition: 0, offset: 0, includesActive: false }
  assert.equal(await app.settle(actOnJob(app.admin, { ...job, action: 'retry' })), 'done')
  await app.settle(delay())
  await restart(app)
  assert.equal(await app.settle(take()), undefined)
  await app.cluster.pass(20_000)
  assert.partialDeepStrictEqual(await app.settle(take()), { attemptsMade: 0, attemptsStarted: 3, stalledCounter: 0 })
})
