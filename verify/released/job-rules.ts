// Writes and checks three queues of a fixture of feature level 26, through the library: one with unique ids and lost dead letters,
// one that has used up its rate limit, and one whose scheduler skips its occurrences.

import assert from 'node:assert/strict'
import { defaultDeadLetterTopic } from '#foundation/base/features/queue-terms.ts'
import { deleteRecordsBefore } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { JobQueue } from '#clients/queue/queue.ts'
import { readCopies } from '#node/server/testing/schedules.ts'
import { type FixtureEndpoints, requestJson, until, waitForValues } from './features.ts'
import { FEATURE_PREFIX } from './fixture.ts'
import { createQueue, DAY_MS, statesOf, withQueue, work } from './job-clients.ts'

export const UNIQUE_QUEUE = `${FEATURE_PREFIX}unique`
const DEAD_LETTERS = defaultDeadLetterTopic(UNIQUE_QUEUE)
const LIMITED_QUEUE = `${FEATURE_PREFIX}limited`
const SKIPPING_QUEUE = `${FEATURE_PREFIX}skipping`
const RATE = { max: 2, duration: 30 * DAY_MS }
const CONCURRENCY = 5

/** The jobs that have run, in order. The dead letter of the first failure is deleted. */
const FINISHED = ['older', 'failed first', 'between', 'failed last', 'newer']
const OPEN_ID = { deduplication: { id: 'open' } }
const WINDOW = { deduplication: { id: 'window', ttl: DAY_MS } }

/** Takes at least `count` jobs, and goes on until the cluster says that a limit holds the others back. */
function workUntilLimited(nodes: FixtureEndpoints, count: number): Promise<string[]> {
  return work(nodes.cluster, LIMITED_QUEUE, async (taken) => {
    const queues = JSON.stringify(await requestJson(nodes, 'GET /api/v1/queues'))
    return taken >= count && queues.includes(`group ${LIMITED_QUEUE} wait because of a rate or concurrency limit`)
  })
}

async function deleteDeadLettersBefore(cluster: Cluster, offset: number): Promise<void> {
  await deleteRecordsBefore(cluster, [{ topic: DEAD_LETTERS, partition: 0, offset }])
}

/** Runs before the nodes restart and the backup is taken. */
export async function writeJobRules(nodes: FixtureEndpoints, replicationFactor: number): Promise<void> {
  const { cluster } = nodes
  for (const name of [UNIQUE_QUEUE, LIMITED_QUEUE, SKIPPING_QUEUE]) await createQueue(cluster, name, replicationFactor)
  await withQueue(nodes, UNIQUE_QUEUE, async (queue) => {
    for (const jobId of FINISHED) {
      await queue.add(jobId, { jobId })
      await work(cluster, UNIQUE_QUEUE, (taken) => taken > 0)
      const end = jobId.startsWith('failed') ? 'failed' : 'completed'
      await until(cluster, `the end of job ${jobId}`, async () => (await queue.getJobState(jobId)) === end)
    }
    await until(cluster, 'the dead letters', async () => (await readCopies(cluster, DEAD_LETTERS)).length === 2)
    await deleteDeadLettersBefore(cluster, 1)
    await queue.add('waiting', { jobId: 'waiting' })
    await queue.add('open', OPEN_ID)
    await queue.add('delayed', { jobId: 'delayed', delay: DAY_MS, ...WINDOW })
    await until(
      cluster,
      'the copies',
      async () => (await readCopies(cluster, UNIQUE_QUEUE)).length === FINISHED.length + 2,
    )
  })
  await withQueue(nodes, LIMITED_QUEUE, async (queue) => {
    await queue.setGlobalConcurrency(CONCURRENCY)
    await queue.setGlobalRateLimit(RATE.max, RATE.duration)
    for (const data of ['1', '2', '3', '4', '5']) await queue.add(data)
    assert.deepEqual(await workUntilLimited(nodes, RATE.max), ['1', '2'])
  })
  await withQueue(nodes, SKIPPING_QUEUE, async (queue) => {
    await queue.upsertJobScheduler('tick', { every: 1000, skipIfWaiting: true }, { name: 'tick', data: 'tick' })
    await waitForValues(cluster, SKIPPING_QUEUE, ['"tick"'])
  })
}

/** Checks the state that `writeJobRules` leaves, and changes none of it. */
export async function checkJobRules(nodes: FixtureEndpoints): Promise<void> {
  await withQueue(nodes, UNIQUE_QUEUE, async (queue) => {
    assert.deepEqual(await statesOf(queue, ['between', 'failed last', 'newer']), ['completed', 'failed', 'completed'])
    assert.deepEqual(await statesOf(queue, ['waiting', 'open', 'delayed']), ['waiting', 'waiting', 'delayed'])
  })
  await withQueue(nodes, LIMITED_QUEUE, async (queue) => {
    assert.deepEqual([await queue.getGlobalConcurrency(), await queue.getGlobalRateLimit()], [CONCURRENCY, RATE])
  })
  await withQueue(nodes, SKIPPING_QUEUE, async (queue) => {
    const next = async (): Promise<number> => (await queue.getJobScheduler('tick'))!.next
    const beforeMs = await next()
    await until(nodes.cluster, 'a skipped occurrence', async () => (await next()) > beforeMs)
    await waitForValues(nodes.cluster, SKIPPING_QUEUE, ['"tick"'])
  })
}

/** The last dead letter's header bounds the first failure. Once that letter is gone too, the share state bounds both. */
async function checkLostFailures(cluster: Cluster, queue: JobQueue<string>): Promise<void> {
  assert.deepEqual(await statesOf(queue, ['older', 'failed first', 'between']), ['unknown', 'unknown', 'completed'])
  await deleteDeadLettersBefore(cluster, -1)
  assert.deepEqual(await statesOf(queue, ['between', 'failed last', 'newer']), ['unknown', 'unknown', 'completed'])
}

/** On the last start from a fixture, and after a restore: checks that the ids are taken until their jobs end, and that the limit holds. */
export async function resumeJobRules(nodes: FixtureEndpoints, from: 'disk' | 'backup'): Promise<void> {
  const { cluster } = nodes
  await withQueue(nodes, UNIQUE_QUEUE, async (queue) => {
    const addAgain = async (suffix: string): Promise<void> => {
      await queue.add(`waiting ${suffix}`, { jobId: 'waiting' })
      await queue.add(`open ${suffix}`, OPEN_ID)
      await queue.add(`window ${suffix}`, WINDOW)
    }
    await addAgain('too early')
    await queue.add('newer again', { jobId: 'newer' })
    assert.deepEqual(await work(cluster, UNIQUE_QUEUE, (taken) => taken >= 3), ['waiting', 'open', 'newer again'])
    await queue.remove('delayed', { keepDeduplication: false })
    await addAgain('again')
    assert.deepEqual(await work(cluster, UNIQUE_QUEUE, (taken) => taken >= 3), [
      'waiting again',
      'open again',
      'window again',
    ])
    await checkLostFailures(cluster, queue)
  })
  await withQueue(nodes, LIMITED_QUEUE, async (queue) => {
    // A restored cluster begins to count at zero.
    const expected = from === 'disk' ? ['3'] : ['3', '4']
    if (from === 'disk') await queue.setGlobalRateLimit(RATE.max + 1, RATE.duration)
    assert.deepEqual(await workUntilLimited(nodes, expected.length), expected)
  })
}
