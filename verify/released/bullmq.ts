// Writes and checks a queue of BullMQ's backend, which needs feature level 39: a job in each state, with the notes that BullMQ has
// added, a deduplication id and a scheduler. It calls the backend as BullMQ does, because BullMQ can't use the fixture's clock.

import assert from 'node:assert/strict'
import { ChronikBackend } from '#clients/bullmq/backend.ts'
import type { BullJobOptions, JobJson } from '#clients/bullmq/types.ts'
import { type FixtureEndpoints, until } from './features.ts'
import { FEATURE_PREFIX } from './fixture.ts'
import { createQueue, DAY_MS, withClient } from './job-clients.ts'

export const BULLMQ_QUEUE = `${FEATURE_PREFIX}bullmq`
const TOKEN = 'token'
const META = { version: 'bullmq:6.9.14' }
const DATA = '{"step":1}'
const FAILURE = { failedReason: 'as planned', stacktrace: '["at the handler"]' }
const RETRYING = { data: '{"step":2}', opts: { attempts: 3 }, attemptsMade: 1, ...FAILURE }
const WAITING = { priority: 7, deduplication: { id: 'held' } }
const CRON = { pattern: '30 9 1 1 *', tz: 'Asia/Tokyo' }

/** By job id. */
const JOBS = {
  completed: { data: DATA, returnvalue: '"done"', progress: 50 },
  failed: FAILURE,
  delayed: { delay: DAY_MS },
  prioritized: { priority: WAITING.priority, opts: WAITING },
}

function withBackend(
  { cluster, bootstrap }: FixtureEndpoints,
  use: (backend: ChronikBackend) => Promise<void>,
): Promise<void> {
  const [options, role] = [{ connection: { bootstrap } }, { withBlockingConnection: true }]
  return withClient(cluster, (env) => new ChronikBackend(env, BULLMQ_QUEUE, options, role), use)
}

async function take({ cluster }: FixtureEndpoints, backend: ChronikBackend): Promise<JobJson> {
  let job: JobJson | undefined
  await until(cluster, "a job of BullMQ's", async () => (job = (await backend.moveToActive(TOKEN))[0]) !== undefined)
  return job!
}

/** Runs before the nodes restart and the backup is taken. */
export async function writeBullMq(nodes: FixtureEndpoints, replicationFactor: number): Promise<void> {
  const timestamp = Math.floor(nodes.cluster.env.clock.nowMs())
  await createQueue(nodes.cluster, BULLMQ_QUEUE, replicationFactor)
  await withBackend(nodes, async (backend) => {
    const add = (name: string, opts: BullJobOptions = {}) =>
      backend.addJob({ name, data: DATA, opts, timestamp } as JobJson, name)
    const start = (name: string, opts?: BullJobOptions) => add(name, opts).then(() => take(nodes, backend))
    await backend.setQueueMeta(META)
    const completed = await start('completed')
    await backend.updateProgress(completed.id, JOBS.completed.progress)
    await backend.addLog(completed.id, 'a line')
    await backend.moveToCompleted(completed, 'done', undefined, TOKEN, false)
    await backend.moveToFailed(await start('failed'), FAILURE.failedReason, undefined, TOKEN, false, FAILURE)
    await backend.moveToCompleted(await start('removed'), null, undefined, TOKEN, false)
    assert.equal(await backend.remove('removed'), 1)
    await backend.updateData(await start('retrying', RETRYING.opts), JSON.parse(RETRYING.data))
    await backend.moveToDelayed('retrying', timestamp, DAY_MS, TOKEN, { fieldsToUpdate: FAILURE })
    await add('delayed', JOBS.delayed)
    await add('prioritized', WAITING)
    // It starts late, so that no check meets its job.
    const startDate = timestamp + 100 * DAY_MS
    await backend.addJobScheduler('yearly', startDate, DATA, {}, { name: 'report', ...CRON, startDate }, { timestamp })
  })
}

/** Checks the state that `writeBullMq` leaves, and changes none of it. */
export function checkBullMq(nodes: FixtureEndpoints): Promise<void> {
  return withBackend(nodes, async (backend) => {
    for (const [id, job] of Object.entries(JOBS)) {
      assert.partialDeepStrictEqual(
        [await backend.getState(id), await backend.getJobData(id)],
        [id, { name: id, ...job }],
      )
    }
    assert.deepEqual([await backend.getState('retrying'), await backend.getState('removed')], ['delayed', 'unknown'])
    assert.deepEqual(await backend.getJobLogs('completed', 0, -1, true), { logs: ['a line'], count: 1 })
    assert.equal(await backend.getDeduplicationJobId(WAITING.deduplication.id), 'prioritized')
    assert.partialDeepStrictEqual(await backend.getJobSchedulerData('yearly'), { name: 'report', data: DATA, ...CRON })
    assert.deepEqual(await backend.getQueueMeta(), META)
  })
}

/** On the last start from a fixture, and after a restore: the retry runs only once it is promoted, and has its notes. */
export function resumeBullMq(nodes: FixtureEndpoints): Promise<void> {
  return withBackend(nodes, async (backend) => {
    assert.equal((await take(nodes, backend)).id, 'prioritized')
    await backend.promote('retrying')
    assert.partialDeepStrictEqual(await take(nodes, backend), { id: 'retrying', ...RETRYING })
  })
}
