// Operations that list and pause queues, and list and cancel a group's jobs. A schedule topic holds a queue's delayed jobs
// until they are due.

import * as z from 'zod/mini'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { integerField, namedSchema, paginationFields, textField, withDescription } from '../fields.ts'
import type { Operation } from '../operation.ts'

const count = (description: string) => withDescription(`${description} Null if unknown.`, z.nullable(integerField()))
const warnings = (description: string) => withDescription(description, z.array(z.string()))

const queueGroup = z.strictObject({
  groupId: z.string(),
  deadLetterTopic: withDescription('Null if the group has turned dead letters off.', z.nullable(z.string())),
  waiting: count('Jobs that await their first attempt.'),
  active: count('Jobs that a worker has locked.'),
  retrying: count('Jobs that await a further attempt.'),
  awaitingDeadLetter: integerField(),
  deadLettered: withDescription('Since the last reset of the offsets, redriven or not.', integerField()),
})

const queue = z.strictObject({
  topic: z.string(),
  paused: z.boolean(),
  results: withDescription('Whether it has `chronik.queue.results`.', z.boolean()),
  deadLetterTopic: withDescription('It is created at the first dead letter.', z.string()),
  scheduleTopic: withDescription('A schedule topic that has this queue as its target.', z.nullable(z.string())),
  records: count('The offsets in the topic, finished or not.'),
  groups: z.array(namedSchema('QueueGroup', queueGroup)),
  warnings: warnings(
    'What holds up its jobs, its dead letters or its retention, and which groups drop the failed jobs of a protected queue.',
  ),
})

const job = z.strictObject({
  partition: integerField(),
  offset: integerField(),
  deliveryCount: withDescription('The deliveries so far, including an active one.', integerField(1)),
  memberId: withDescription('The holder of the lock.', z.nullable(z.string())),
  dueAtMs: withDescription('When the lock expires, or the retry is due.', integerField()),
})

const PAUSING = {
  method: 'POST',
  quota: 'request',
  needs: { named: { topic: AclOperation.alterConfigs } },
  subject: 'Queues',
  body: z.strictObject({}),
  status: 204,
  errors: ['UNKNOWN_TOPIC_OR_PARTITION'],
} as const

export const queueListOperations = {
  listQueues: {
    method: 'GET',
    path: '/queues',
    quota: 'request',
    // The handler checks the ACLs in `each` for every resource that it lists.
    needs: { each: { topic: [AclOperation.describe], group: [AclOperation.describe] } },
    subject: 'Queues',
    summary: 'Lists the topics that are queues, with their share groups, sorted by name',
    answer: z.strictObject({
      queues: z.array(namedSchema('Queue', queue)),
      warnings: warnings('Why the groups are missing, if they are.'),
    }),
  },
  pauseQueue: {
    ...PAUSING,
    path: '/queues/{name}/pause',
    audit: { action: 'queue.pause' },
    summary: 'Stops the delivery of jobs to all workers',
    details:
      'Running jobs go on, and jobs can be added. It responds once the leaders have applied `chronik.queue.paused`.',
  },
  resumeQueue: {
    ...PAUSING,
    path: '/queues/{name}/resume',
    audit: { action: 'queue.resume' },
    summary: 'Ends the pause of a queue',
  },
  cancelJob: {
    method: 'POST',
    path: '/groups/{id}/jobs/cancel',
    quota: 'request',
    audit: { action: 'job.cancel', input: ['topic', 'partition', 'offset'] },
    needs: { named: { group: AclOperation.read }, each: { topic: [AclOperation.read] } },
    subject: 'Queues',
    summary: 'Cancels a waiting, retrying or active job for a share group',
    details:
      'The job gets no dead letter, and its receipt becomes stale. If no group reads the queue yet, this one is created.',
    body: z.strictObject({
      topic: textField(),
      partition: integerField(0, 2 ** 31 - 1),
      offset: integerField(),
      includeActive: withDescription(
        'With false, a job that a worker holds goes on. Default: true.',
        z._default(z.boolean(), true),
      ),
    }),
    answer: z.strictObject({
      result: withDescription(
        '`cancelled`: now or earlier, and durably. `active`: it was left running. `finished`: it had completed or failed.',
        z.enum(['cancelled', 'active', 'finished', 'not-found']),
      ),
    }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'GROUP_ID_NOT_FOUND'],
  },
  listJobs: {
    method: 'GET',
    path: '/groups/{id}/jobs',
    quota: 'request',
    needs: { named: { group: AclOperation.describe }, each: { topic: [AclOperation.describe] } },
    subject: 'Queues',
    summary: "Lists a share group's first active or retrying jobs in a topic",
    query: z.strictObject({
      topic: textField(),
      state: z.enum(['active', 'retrying']),
      limit: paginationFields(100, 1000).limit,
    }),
    answer: z.strictObject({
      count: withDescription('All jobs in this state, listed or not.', integerField()),
      jobs: z.array(namedSchema('ListedJob', job)),
      warnings: warnings('The partitions that are left out.'),
    }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION'],
  },
} as const satisfies Readonly<Record<string, Operation>>
