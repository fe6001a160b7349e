// A job's state and the count of failed jobs once the group's state has been replaced: by a restore, a failover, a reset or an upgrade.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { deleteRecordsBefore, deleteTopic } from '#clients/client/admin/topics.ts'
import { removeShareOffsets, resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { ShareConsumer } from '#clients/client/share/share-consumer.ts'
import { failover, promote } from '#side-processes/link/promotion.ts'
import type { MemoryStore } from '#side-processes/backup/testing/memory-store.ts'
import { UnrecoverableError } from '#clients/queue/errors.ts'
import type { Job, WorkerOptions } from '#clients/queue/types.ts'
import type { RestoreOptions } from '#side-processes/restore/restore-run.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { LinkedClusters, linkOptions } from '#node/server/testing/linked.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { DescribeShareGroupOffsetsHandler } from '#kafka/broker/handlers/share-groups/describe-offsets.ts'
import { App, CONFIG as config } from './app.ts'

const JOBS = ['good', 'bad', 'good', 'bad', 'good']
/** Of `JOBS`, with both dead letters, with the second one, with that and a later one, and with none. */
const WHOLE = 'completed failed completed failed completed, 2 failed'
const TRIMMED = 'unknown unknown completed failed completed, 1 failed'
const AFTER_ANOTHER_FAILURE = 'unknown unknown completed failed completed failed completed, 2 failed'
const WITHOUT_LETTERS = 'unknown unknown unknown unknown completed, 0 failed'

const start = async (): Promise<App> => new App(await SimCluster.start({ nodes: 1, config }))

const handler = ({ data }: Job) => (data === 'bad' ? Promise.reject(new UnrecoverableError('bad')) : undefined)

/** Adds the jobs, and works until `count` have ended. */
async function run(app: App, name: string, jobs: string[], options: Partial<WorkerOptions> = {}, count = jobs.length) {
  await app.add(name, ...jobs)
  const worker = app.worker(name, handler, options)
  await app.until(/^(completed|dead)/, count)
  await app.settle(worker.close())
  await app.cluster.pass(500)
}

async function statesOf(app: App, name: string, length = JOBS.length, group = name): Promise<string> {
  const queue = app.queue(name, { group })
  const states = await app.settle(Promise.all(Array.from({ length }, (_, i) => queue.getJobState(`0:${i}`))))
  const { failed } = await app.settle(queue.getJobCounts('failed'))
  await app.settle(queue.close())
  return `${states.join(' ')}, ${failed} failed`
}

const trim = (app: App, name: string, offset: number) =>
  app.settle(deleteRecordsBefore(app.admin, [{ topic: `dlq.${name}`, partition: 0, offset }]))

const reset = (app: App, name: string, offset: number) =>
  app.settle(resetShareOffsets(app.admin, name, [{ topic: name, partition: 0, offset }]))

/** Returns a function that takes a backup, and resolves with a copy of the store. */
async function backupsOf({ cluster }: App) {
  const backedUp = await BackedUpCluster.of(cluster)
  return () => cluster.settle(backedUp.backup().once(), 60_000).then(() => copyBackupStore(backedUp))
}

async function restore({ cluster }: App, copy: MemoryStore, options: Partial<RestoreOptions> = {}): Promise<void> {
  const restoring = await newRestoreRun(cluster, copy, options)
  await cluster.settle(restoring.run(await cluster.settle(restoring.plan())), 60_000)
}

test('a restore keeps the states, and calls no job completed whose dead letter may be missing', async () => {
  const old = await start()
  for (const name of ['whole', 'trimmed', 'renamed']) await run(old, name, JOBS)
  await run(old, 'flawless', ['good'])
  await trim(old, 'trimmed', 1)
  const app = await start()
  await restore(app, await (await backupsOf(old))(), {
    topics: ['whole', 'trimmed', 'renamed', 'flawless'],
    renames: new Map([['renamed', 'other']]),
  })
  assert.equal(await statesOf(app, 'trimmed'), TRIMMED)
  assert.equal(await statesOf(app, 'whole'), WHOLE)
  assert.equal(await statesOf(app, 'other'), WHOLE)
  assert.equal(await statesOf(app, 'other', JOBS.length, 'renamed'), WHOLE)
  assert.equal(await statesOf(app, 'flawless', 1), 'completed, 0 failed')
  await run(app, 'trimmed', ['bad', 'good'])
  assert.equal(await statesOf(app, 'trimmed', 7), AFTER_ANOTHER_FAILURE)
  assert.partialDeepStrictEqual(await app.progress('trimmed'), { archived: 1, deadLettered: 1 })
})

test('dead letters of an earlier or a later time than the group stand in for no other failure', async () => {
  const old = await start()
  const backUp = await backupsOf(old)
  await run(old, 'q', JOBS.slice(0, 3))
  const early = await backUp()
  await run(old, 'q', JOBS.slice(3))
  const late = await backUp()

  const behind = await start()
  await restore(behind, early, { topics: ['dlq.q'] })
  await restore(behind, late, { topics: ['q'], skipsExisting: true })
  assert.equal(await statesOf(behind, 'q'), 'unknown failed unknown unknown completed, 1 failed')

  const ahead = await start()
  await restore(ahead, late, { topics: ['dlq.q'] })
  await restore(ahead, early, { topics: ['q'], skipsExisting: true })
  assert.match(await statesOf(ahead, 'q', 3), /^completed failed completed,/)
  // The group's second failure is another one here, and gets no dead letter.
  await run(ahead, 'q', ['good', 'bad'], { deadLetterTopic: null })
  await run(ahead, 'q', ['good'], { deadLetterTopic: 'dlq.q' })
  assert.match(await statesOf(ahead, 'q', 6), / unknown completed,/)
})

test('what finished without a failure history, as in an old backup, is not called completed', async (t) => {
  const source = await start()
  await run(source, 'q', JOBS)
  await trim(source, 'q', 1)
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its object
  const { handle } = DescribeShareGroupOffsetsHandler.prototype
  const withoutHistory: typeof handle = function (this: DescribeShareGroupOffsetsHandler, context, request) {
    return handle.call(this, context, { ...request, withFailureHistory: false })
  }
  const { mock } = t.mock.method(DescribeShareGroupOffsetsHandler.prototype, 'handle', withoutHistory)
  const store = await (await backupsOf(source))()
  mock.restore()
  for (const isReset of [false, true]) {
    const app = await start()
    await restore(app, store)
    // A reset leaves no trace of the failures.
    if (isReset) await reset(app, 'q', JOBS.length)
    await run(app, 'q', ['good'])
    assert.equal(await statesOf(app, 'q', 6), 'unknown unknown unknown failed unknown completed, 1 failed')
  }
})

test('a failover and a failback keep the states', async () => {
  const pair = await LinkedClusters.start({ config }, { config })
  const [source, destination] = [new App(pair.source, 'old-app'), new App(pair.destination, 'new-app')]
  for (const name of ['whole', 'trimmed', 'alone']) await run(source, name, JOBS)
  await trim(source, 'trimmed', 1)
  const { host } = pair.link({ includesTopic: (name) => name !== 'dlq.alone' })
  await pair.source.pass(15_000)
  host.kill()
  await pair.settle(failover(pair.process()))
  assert.equal(await statesOf(destination, 'trimmed'), TRIMMED)
  assert.equal(await statesOf(destination, 'whole'), WHOLE)
  assert.equal(await statesOf(destination, 'alone'), WITHOUT_LETTERS)

  await run(destination, 'trimmed', ['bad', 'good'])
  const includesTopic = (name: string) => name.endsWith('trimmed')
  // The former source goes on for a while.
  await run(source, 'trimmed', ['good', 'bad'])
  for (const name of ['trimmed', 'dlq.trimmed']) await source.settle(deleteTopic(source.admin, name))
  const back = () => {
    const { host, log, source: from, destination: to } = pair.process()
    return { ...linkOptions({ log }, to, from), includesTopic, host }
  }
  const returning = back()
  pair.link(returning)
  await pair.source.pass(15_000)
  returning.host.kill()
  await pair.settle(failover(back()))
  assert.equal(await statesOf(source, 'trimmed', 7), AFTER_ANOTHER_FAILURE)
})

test('a reset or a deletion of the offsets makes no job completed', async () => {
  const app = await start()
  await run(app, 'q', JOBS)
  await reset(app, 'q', 5)
  assert.equal(await statesOf(app, 'q'), WHOLE)
  await trim(app, 'q', 1)
  await reset(app, 'q', 4)
  await run(app, 'q', [], {}, 1)
  assert.equal(await statesOf(app, 'q'), TRIMMED)

  await app.settle(deleteTopic(app.admin, 'dlq.q'))
  await run(app, 'q', ['bad', 'good'])
  assert.equal(await statesOf(app, 'q', 7), 'unknown unknown unknown unknown completed failed completed, 1 failed')

  await app.add('q', 'skipped')
  await reset(app, 'q', 8)
  await run(app, 'q', ['good'])
  assert.match(await statesOf(app, 'q', 9), / failed unknown unknown completed,/)

  await app.settle(removeShareOffsets(app.admin, 'q', ['q']))
  await reset(app, 'q', 9)
  assert.equal(await statesOf(app, 'q'), 'unknown unknown unknown unknown unknown, 1 failed')
})

test('a job that runs again after a reset has the state of its last run', async () => {
  const app = await start()
  await run(app, 'q', JOBS)
  await reset(app, 'q', 2)
  const worker = app.worker('q', () => undefined)
  await app.until(/^completed/, 3)
  await app.settle(worker.close())
  await run(app, 'q', ['bad'])
  assert.equal(await statesOf(app, 'q', 6), 'completed failed completed completed completed failed, 3 failed')
  await reset(app, 'q', 3)
  await run(app, 'q', [], {}, 3)
  assert.match(await statesOf(app, 'q', 6), /^completed failed completed failed completed failed,/)
})

test('a share group that has moved with all its progress does not hold up a promotion', async () => {
  const pair = await LinkedClusters.start({ config }, { config })
  const [source, destination] = [new App(pair.source, 'old-app'), new App(pair.destination, 'new-app')]
  await run(source, 'q', ['good'])
  await pair.linkFor(15_000)
  const member = new ShareConsumer(destination.admin, { groupId: 'q', topics: ['q'] })
  await destination.settle(member.poll(5000))
  await pair.settle(promote(pair.process()))
  await destination.settle(member.close())
  assert.equal(await statesOf(destination, 'q', 1), 'completed, 0 failed')
})

test('a link copies the failures of a rerun that began and ended while it was stopped', async () => {
  const pair = await LinkedClusters.start({ config }, { config })
  const [source, destination] = [new App(pair.source, 'old-app'), new App(pair.destination, 'new-app')]
  await run(source, 'q', ['good'])
  await pair.linkFor(15_000)
  assert.equal(await statesOf(destination, 'q', 1), 'completed, 0 failed')
  await reset(source, 'q', 0)
  const worker = source.worker('q', () => Promise.reject(new UnrecoverableError('bad')), { deadLetterTopic: null })
  await source.until(/^dead/)
  await source.settle(worker.close())
  await pair.settle(promote(pair.process()))
  assert.equal(await statesOf(destination, 'q', 1), 'unknown, 0 failed')
})

test('a link replaces the state of a group that has got further in the source at the same start offset', async () => {
  const pair = await LinkedClusters.start({ config }, { config })
  const [source, destination] = [new App(pair.source, 'old-app'), new App(pair.destination, 'new-app')]
  const work = async (...jobs: string[]) => {
    await source.add('q', ...jobs)
    const worker = source.worker('q', ({ data }) => (data === 'bad' ? Promise.reject(new Error('bad')) : undefined), {
      attempts: 2,
      backoff: { type: 'fixed', delay: 3_600_000 },
    })
    await source.until(/^(completed|retried)/, jobs.length)
    await source.settle(worker.close())
    await pair.linkFor(15_000)
  }
  await work('bad', 'good')
  // This loads the share partition in the destination, as a worker would.
  assert.equal(await statesOf(destination, 'q', 2), 'delayed completed, 0 failed')
  await work('good')
  assert.equal(await statesOf(destination, 'q', 3), 'delayed completed completed, 0 failed')
  // A new link can't tell this reset from a group that has moved.
  await reset(source, 'q', 0)
  assert.match((await pair.settle(promote(pair.process()))).skippedGroups.get('q')!, /has read further/)
})
