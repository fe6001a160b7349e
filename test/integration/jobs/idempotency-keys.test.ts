// Takes the guide's recipe for applying a job once through a redrive, a restore and a failover.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import type { DatabaseSync } from 'node:sqlite'
import { test, type TestContext } from 'node:test'
import { deleteRecordsBefore } from '#clients/client/admin/topics.ts'
import { UnrecoverableError } from '#clients/queue/errors.ts'
import type { Job, JobOptions } from '#clients/queue/types.ts'
import { failover } from '#side-processes/link/promotion.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { LinkedClusters } from '#node/server/testing/linked.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG as config } from './app.ts'

const GUIDE = readFileSync(new URL('../../../docs/guides/jobs.md', import.meta.url), 'utf8')

/** The recipe, with a database of its own. */
async function openBank(t: TestContext) {
  const code = /\/\/ book\.mjs\n(.*?)```/s.exec(GUIDE)![1]!.replace('bank.db', ':memory:')
  const url = `data:text/javascript,${encodeURIComponent(`${code}// ${t.name}`)}`
  const { db, book } = (await import(url)) as { db: DatabaseSync; book: (job: Job) => void }
  t.after(() => db.close())
  const bookings = db.prepare('SELECT cents FROM bookings ORDER BY cents')
  return { book, booked: () => bookings.all().map(({ cents }) => cents) }
}

async function pay(app: App, name: string, amounts: number[], options: JobOptions = {}): Promise<void> {
  const queue = app.queue(name, { ordering: 'key' })
  await app.settle(Promise.all(amounts.map((cents) => queue.add({ cents }, { key: 'ada', ...options }))))
  await app.settle(queue.close())
}

async function work(app: App, name: string, handler: (job: Job) => void, count: number): Promise<void> {
  const worker = app.worker(name, handler)
  await app.until(/^(completed|dead)/, count)
  await app.settle(worker.close())
}

const start = async (): Promise<App> => new App(await SimCluster.start({ nodes: 1, config }))

test('a renamed restore books no payment twice, and drops none that reuses an offset', async (t) => {
  const { book, booked } = await openBank(t)
  const old = await start()
  await pay(old, 'payments', [1])
  const backedUp = await BackedUpCluster.of(old.cluster)
  await old.settle(backedUp.backup().once())
  const copy = await copyBackupStore(backedUp)
  await pay(old, 'payments', [2, 3])
  await work(old, 'payments', book, 3)

  const app = await start()
  await app.cluster.pass(60_000)
  const restoring = await newRestoreRun(app.cluster, copy, { renames: new Map([['payments', 'restored']]) })
  await app.settle(restoring.run(await app.settle(restoring.plan())))
  await pay(app, 'restored', [2, 4])
  await work(app, 'restored', book, 3)
  assert.deepEqual(booked(), [1, 2, 2, 3, 4])

  // A job that fails after its effect is redriven from its original, and then from its dead letter's copy.
  const failAfterBooking = (job: Job): void => {
    book(job)
    throw new UnrecoverableError('late')
  }
  const queue = app.queue('restored')
  await pay(app, 'restored', [5, 6])
  await work(app, 'restored', failAfterBooking, 2)
  await app.cluster.pass(1000)
  await app.settle(deleteRecordsBefore(app.admin, [{ topic: 'restored', partition: 0, offset: 4 }]))
  for (const handler of [failAfterBooking, book]) {
    assert.equal(await app.settle(queue.retryJobs()), 2)
    await work(app, 'restored', handler, 2)
    await app.cluster.pass(1000)
  }
  await app.settle(queue.close())
  assert.deepEqual(booked(), [1, 2, 2, 3, 4, 5, 6])
})

test('a failover books no payment twice, even a delayed one that it schedules again', async (t) => {
  const { book, booked } = await openBank(t)
  const pair = await LinkedClusters.start({ config }, { config })
  const [source, destination] = [new App(pair.source, 'old-app'), new App(pair.destination, 'new-app')]
  await pay(source, 'payments', [1])
  await pay(source, 'payments', [2], { delay: 10_000 })
  await pair.linkFor(5000)
  // This link copies the schedule's tombstone, but not its copy.
  const { host } = pair.link({ includesTopic: (name) => name === 'payments-scheduled' })
  await work(source, 'payments', book, 2)
  await pair.source.pass(3000)
  host.kill()
  const { problems } = await pair.settle(failover(pair.process()))
  assert.match(problems.map(({ message }) => message).join(), /1 delivered schedule is pending again/)
  await pay(destination, 'payments', [3])
  await work(destination, 'payments', book, 3)
  assert.deepEqual(booked(), [1, 2, 3])
})
