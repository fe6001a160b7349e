// Operations that return a queue's jobs with their progress and outcome, and that report progress.

import * as z from 'zod/mini'
import { QUEUE_RESULTS_CONFIG } from '#foundation/base/features/job-events.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { JOB_SEARCH_MS_MAX, JOB_WAIT_MS_MAX, JOB_WAITS_MAX } from '../../queues/limits.ts'
import { integerField, namedSchema, nodeIdOrPartitionField, textField, withDescription } from '../fields.ts'
import type { Operation } from '../operation.ts'

const STATES = ['waiting', 'active', 'delayed', 'completed', 'failed'] as const
const optionalInteger = (description: string) => withDescription(description, z.optional(integerField(-1)))
const group = withDescription("By default, the queue's name.", z.optional(textField(1000)))

const summaryFields = {
  id: z.string(),
  name: z.optional(z.string()),
  state: withDescription('`unknown`: it has finished without a stored outcome.', z.enum([...STATES, 'unknown'])),
  priority: integerField(),
  timestamp: integerField(-1),
  partition: optionalInteger('With `offset`, unless the job is still in the schedule topic.'),
  offset: z.optional(integerField()),
  dueAt: optionalInteger('Only while the job is in the schedule topic.'),
  finishedOn: optionalInteger('With `attemptsMade`, once the job has an outcome.'),
  attemptsMade: z.optional(integerField()),
  failedReason: z.optional(z.string()),
}

const READING = {
  method: 'GET',
  quota: 'fetch',
  needs: { named: { topic: AclOperation.read }, each: { group: [AclOperation.describe] } },
  subject: 'Queues',
} as const

export const jobOutcomeOperations = {
  getJob: {
    ...READING,
    path: '/queues/{name}/jobs/{job}',
    summary: 'Returns the newest job with an id, and can wait until it has finished',
    details:
      "A job's id is its `jobId`, or else `PARTITION:OFFSET`. Progress and outcomes need " +
      `\`${QUEUE_RESULTS_CONFIG}=true\`. The search for a \`jobId\` ends after ${JOB_SEARCH_MS_MAX / 1000} s. It ` +
      "needs Read on the queue's companions too. See [results](../guides/job-results.md).",
    query: z.strictObject({
      group,
      by: withDescription(
        "How to read an id such as `0:17`, if it is also a job's own.",
        z.optional(z.enum(['id', 'position'])),
      ),
      waitMs: withDescription(
        `How long to wait for an unfinished job; default 0. While ${JOB_WAITS_MAX} requests wait on a node, further ones don't.`,
        z._default(integerField(0, JOB_WAIT_MS_MAX), 0),
      ),
    }),
    answer: z.strictObject({
      ...summaryFields,
      data: withDescription('Absent if it is not JSON.', z.optional(z.unknown())),
      progress: withDescription('The last that was reported, or 0.', z.unknown()),
      returnvalue: withDescription('Null unless the job has completed with a result.', z.unknown()),
    }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'GROUP_ID_NOT_FOUND', 'JOB_NOT_FOUND', 'TIMED_OUT'],
  },
  getJobs: {
    ...READING,
    path: '/queues/{name}/jobs',
    summary: "Lists a queue's jobs in one state, the newest first",
    details: `Finished jobs need \`${QUEUE_RESULTS_CONFIG}=true\`. It needs Read on the queue's companions too.`,
    query: z.strictObject({
      state: z.enum(STATES),
      group,
      start: withDescription('How many jobs to skip; default 0.', z._default(integerField(0, 100_000), 0)),
      limit: withDescription('Default 20.', z._default(integerField(1, 100), 20)),
    }),
    answer: z.strictObject({ jobs: z.array(namedSchema('JobSummary', z.strictObject(summaryFields))) }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'GROUP_ID_NOT_FOUND', 'TIMED_OUT'],
  },
  updateJobProgress: {
    method: 'POST',
    path: '/groups/{id}/jobs/progress',
    quota: 'produce',
    audit: 'none',
    needs: { named: { group: AclOperation.read }, each: { topic: [AclOperation.read] } },
    subject: 'Queues',
    summary: 'Stores the progress of a received job',
    details:
      `The queue needs \`${QUEUE_RESULTS_CONFIG}=true\`, and the caller Write on its events topic. ` +
      "The job's lock is neither checked nor renewed.",
    body: z.strictObject({
      topic: textField(),
      partition: nodeIdOrPartitionField(),
      offset: integerField(),
      progress: withDescription('Any JSON value.', z.unknown()),
    }),
    status: 204,
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'JOB_NOT_FOUND'],
  },
} as const satisfies Readonly<Record<string, Operation>>
