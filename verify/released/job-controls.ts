// Writes and checks the job controls of feature levels 38 and 39: a paused queue with priorities, a cancelled job, and three jobs
// whose back-off was ended, given up and left alone.

import assert from 'node:assert/strict'
import { defaultDeadLetterTopic } from '#foundation/base/features/queue-terms.ts'
import { type FixtureEndpoints, untilCreated, waitForValues } from './features.ts'
import { FEATURE_PREFIX } from './fixture.ts'
import { actOnRetry, createQueue, DAY_MS, statesOf, withQueue, work } from './job-clients.ts'

export const PAUSED_QUEUE = `${FEATURE_PREFIX}paused`
const DEAD_LETTERS = defaultDeadLetterTopic(PAUSED_QUEUE)
const OF_GROUP = { group: PAUSED_QUEUE, topic: PAUSED_QUEUE }
const [RETRIED, GIVEN_UP, POSTPONED] = ['busy, retried', 'busy, given up', 'busy, postponed'] as const
const POLLS_WHILE_PAUSED = 5

/** Runs before the nodes restart and the backup is taken. */
export async function writeJobControls(nodes: FixtureEndpoints, replicationFactor: number): Promise<void> {
  const { cluster } = nodes
  await createQueue(cluster, PAUSED_QUEUE, replicationFactor)
  await withQueue(nodes, PAUSED_QUEUE, async (queue) => {
    for (const jobId of [RETRIED, GIVEN_UP, POSTPONED]) await queue.add(jobId, { jobId, backoff: DAY_MS })
    await work(cluster, PAUSED_QUEUE, (taken) => taken >= 3)
    await queue.pause()
    await actOnRetry(nodes, 'retry', { ...OF_GROUP, offset: 0 })
    await actOnRetry(nodes, 'give-up', { ...OF_GROUP, offset: 1 })
    await untilCreated(cluster, DEAD_LETTERS)
    await waitForValues(cluster, DEAD_LETTERS, [JSON.stringify(GIVEN_UP)])
    await queue.add('low', { priority: 10 })
    await queue.add('cancelled', { jobId: 'cancelled' })
    await queue.add('high', { priority: 1 })
    await queue.add('plain')
    assert.equal(await queue.cancel('cancelled'), true)
  })
}

/** Checks the state that `writeJobControls` leaves, and changes none of it. */
export async function checkJobControls(nodes: FixtureEndpoints): Promise<void> {
  let polls = 0
  assert.deepEqual(await work(nodes.cluster, PAUSED_QUEUE, () => ++polls >= POLLS_WHILE_PAUSED), [])
  await withQueue(nodes, PAUSED_QUEUE, async (queue) => {
    assert.ok(await queue.isPaused())
    // Without the record of its cancellation, a finished job counts as completed.
    assert.deepEqual(await statesOf(queue, [GIVEN_UP, POSTPONED, 'cancelled']), ['failed', 'delayed', 'unknown'])
  })
}

/** On the last start from a fixture, and after a restore: ends the pause, and checks which jobs run. */
export async function resumeJobControls(nodes: FixtureEndpoints): Promise<void> {
  await withQueue(nodes, PAUSED_QUEUE, (queue) => queue.resume())
  const taken = await work(nodes.cluster, PAUSED_QUEUE, (count) => count >= 4)
  // A retry takes turns with the other jobs.
  assert.deepEqual(
    taken.filter((data) => data !== RETRIED),
    ['plain', 'high', 'low'],
  )
}
