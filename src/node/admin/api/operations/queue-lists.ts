// Operations that list queues, and a group's active and retrying jobs. A schedule topic holds a queue's delayed jobs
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
