// Writes and checks a queue with results, which needs feature level 38: a small and a large result, a failure reason and progress.
// Two further outcomes are only in the share state, because the events topic does not take them.

import assert from 'node:assert/strict'
import {
  INLINE_RESULT_BYTES_MAX,
  jobEventsTopicOf,
  QUEUE_RESULTS_CONFIG,
  TAKES_JOB_EVENTS_CONFIG,
} from '#foundation/base/features/job-events.ts'
import { defaultDeadLetterTopic } from '#foundation/base/features/queue-terms.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { describeResults } from '#clients/queue/outcomes/job-lookup.ts'
import type { JobQueue } from '#clients/queue/queue.ts'
import type { Job } from '#clients/queue/types.ts'
import { JobWorker } from '#clients/queue/worker.ts'
import { type FixtureEndpoints, until, waitForValues } from './features.ts'
import { FEATURE_PREFIX } from './fixture.ts'
import { createQueue, withClient, withQueue } from './job-clients.ts'

export const RESULTS_QUEUE = `${FEATURE_PREFIX}results`
const LARGE = 'large'.padEnd(2 * INLINE_RESULT_BYTES_MAX, '.')

/** By job id, which is also the job's data. */
const PUBLISHED = {
  small: { state: 'completed', returnvalue: 'result of small', progress: { of: 'small' }, attemptsMade: 1 },
  large: { state: 'completed', returnvalue: LARGE, progress: { of: 'large' }, attemptsMade: 1 },
  failed: { state: 'failed', failedReason: 'reason of failed', progress: { of: 'failed' }, attemptsMade: 1 },
}
const UNPUBLISHED = {
  late: { state: 'completed', returnvalue: 'result of late' },
  'failed late': { state: 'failed', failedReason: 'reason of failed late' },
}
/** A backup has no unpublished outcome. */
const RESTORED = { late: { state: 'waiting' }, 'failed late': { state: 'failed', failedReason: undefined } }

async function handle(job: Job<string>): Promise<string> {
  if (job.data in PUBLISHED) await job.updateProgress({ of: job.data })
  if (job.data.startsWith('failed')) throw new Error(`reason of ${job.data}`)
  return job.data === 'large' ? LARGE : `result of ${job.data}`
}

/** Adds the jobs, and runs each once. */
async function runJobs({ cluster, bootstrap }: FixtureEndpoints, queue: JobQueue<string>, jobs: object): Promise<void> {
  const ids = Object.keys(jobs)
  for (const jobId of ids) await queue.add(jobId, { jobId, attempts: 1 })
  await withClient(
    cluster,
    (env) => new JobWorker<string, string>(env, RESULTS_QUEUE, handle, { bootstrap, encoding: 'json' }),
    async (worker) => {
      let ended = 0
      worker.on('completed', () => ended++).on('failed', () => ended++)
      await until(cluster, `the ends of ${ids.join()}`, async () => ended === ids.length)
    },
  )
}

async function checkJobs(queue: JobQueue<string>, jobs: object): Promise<void> {
  for (const [id, expected] of Object.entries(jobs)) assert.partialDeepStrictEqual(await queue.getJob(id), expected)
}

/** Resolves once the queue's leader has applied the change. */
async function takeEvents(cluster: Cluster, isOn: boolean): Promise<void> {
  const events = { type: 'topic', name: jobEventsTopicOf(RESULTS_QUEUE) } as const
  await alterConfig(cluster, events, { [TAKES_JOB_EVENTS_CONFIG]: String(isOn) })
  const of = { cluster, topic: RESULTS_QUEUE, group: RESULTS_QUEUE }
  await until(
    cluster,
    'the change of the events topic',
    async () => (await describeResults(of)).hasEventsTopic === isOn,
  )
}

/** Runs before the nodes restart and the backup is taken. */
export async function writeJobResults(nodes: FixtureEndpoints, replicationFactor: number): Promise<void> {
  const { cluster } = nodes
  await createQueue(cluster, RESULTS_QUEUE, replicationFactor, { [QUEUE_RESULTS_CONFIG]: 'true' })
  await withQueue(nodes, RESULTS_QUEUE, async (queue) => {
    await runJobs(nodes, queue, PUBLISHED)
    await checkJobs(queue, PUBLISHED)
    await takeEvents(cluster, false)
    await runJobs(nodes, queue, UNPUBLISHED)
    await waitForValues(cluster, defaultDeadLetterTopic(RESULTS_QUEUE), ['"failed"', '"failed late"'])
  })
}

/** On the last start from a fixture, and after a restore: lets the leader publish again, and looks all jobs up. */
export async function resumeJobResults(nodes: FixtureEndpoints, from: 'disk' | 'backup'): Promise<void> {
  await takeEvents(nodes.cluster, true)
  await withQueue(nodes, RESULTS_QUEUE, async (queue) => {
    await checkJobs(queue, { ...PUBLISHED, ...(from === 'disk' ? UNPUBLISHED : RESTORED) })
  })
}
