// The operation that returns a queue's status, and those that retry or give up one of its jobs.

import * as z from 'zod/mini'
import { SETTING_SOURCES } from '#foundation/base/config/topic/share-settings.ts'
import { JOB_ACTION_OUTCOMES } from '#foundation/base/features/job-actions.ts'
import { JOB_EXCERPT_BYTES, QUEUE_STATES, STATUS_JOBS_MAX } from '#foundation/base/features/queue-states.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import {
  integerField,
  jsonBytesSchema,
  namedSchema,
  nodeIdOrPartitionField,
  textField,
  withDescription,
} from '../fields.ts'
import type { Operation } from '../operation.ts'
import { DEAD_LETTER_COUNT_MS_MAX } from './dead-letters.ts'
import { repeatFields } from './schedules.ts'

const count = (description: string) => withDescription(description, z.nullable(integerField()))
const optionalText = (description: string) => withDescription(description, z.optional(z.string()))

const job = namedSchema(
  'QueueJob',
  withDescription(
    `Its key, value, error, progress and result are cut to about ${JOB_EXCERPT_BYTES} bytes.`,
    z.strictObject({
      id: z.string(),
      state: z.enum(['waiting', 'active', 'retrying', 'failing', 'scheduled', 'dead', 'completed']),
      name: z.optional(z.string()),
      key: jsonBytesSchema,
      value: jsonBytesSchema,
      priority: integerField(),
      timeMs: withDescription('When it was added, its lock expires, it is due, or it ended.', z.int()),
      partition: withDescription('With `offset`, unless it is scheduled.', z.optional(integerField())),
      offset: z.optional(integerField()),
      schedule: z.optional(
        z.strictObject({
          topic: z.string(),
          id: jsonBytesSchema,
          state: z.string(),
          repeat: z.optional(z.strictObject({ ...repeatFields(), count: integerField() })),
        }),
      ),
      attempts: z.optional(integerField()),
      error: optionalText('Why its last attempt failed, if that is known.'),
      memberId: optionalText('The holder of its lock.'),
      behind: withDescription('The jobs that wait for it because they have its key.', z.optional(integerField())),
      progress: optionalText('As JSON.'),
      result: optionalText('As JSON.'),
    }),
  ),
)

const setting = z.strictObject({
  name: z.string(),
  value: withDescription("A push endpoint's options are `unknown` while no process runs it.", z.string()),
  source: withDescription(
    'Who has set `config`, which is an option if that is a worker or a push endpoint. A setting is listed several ' +
      'times if the workers disagree.',
    z.enum(SETTING_SOURCES),
  ),
  config: z.string(),
  groupConfig: withDescription('The config with which the group can override it, or empty.', z.string()),
})

const ACTING = {
  method: 'POST',
  quota: 'request',
  needs: { named: { group: AclOperation.read }, each: { topic: [AclOperation.read] } },
  subject: 'Queues',
  answer: z.strictObject({
    result: withDescription('`done`, or the state that kept it from applying.', z.enum(JOB_ACTION_OUTCOMES)),
  }),
  errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'GROUP_ID_NOT_FOUND'],
} as const
const place = () => ({ topic: textField(), partition: nodeIdOrPartitionField(), offset: integerField() })

export const queueStatusOperations = {
  queueStatus: {
    method: 'GET',
    path: '/queues/{name}',
    quota: 'fetch',
    needs: {
      named: { topic: AclOperation.describe },
      each: {
        topic: [AclOperation.describe, AclOperation.read, AclOperation.describeConfigs],
        group: [AclOperation.describe, AclOperation.describeConfigs],
      },
    },
    subject: 'Queues',
    summary: "Returns a queue's counts, settings and blocked keys for one share group, and the jobs of one state",
    details: "A part that can't be read is null or empty, and has a warning. The topic need not be a queue.",
    query: z.strictObject({
      group: withDescription("By default, the queue's name.", z.optional(textField(1000))),
      jobs: withDescription('The state whose jobs to list.', z.optional(z.enum(QUEUE_STATES))),
      id: withDescription('Lists only the scheduled or repeating job with this id.', z.optional(textField(1000))),
      limit: withDescription('For each list; default 20.', z._default(integerField(0, STATUS_JOBS_MAX), 20)),
    }),
    answer: z.strictObject({
      topic: z.string(),
      group: z.string(),
      isQueue: z.nullable(z.boolean()),
      paused: z.nullable(z.boolean()),
      hasStarted: withDescription('False until the group has read the topic.', z.nullable(z.boolean())),
      counts: z.strictObject({
        waiting: count('Jobs that await their first attempt.'),
        active: count('Jobs that a worker has locked.'),
        retrying: count('Jobs that await a further attempt.'),
        failing: count('Jobs that await their dead letter.'),
        scheduled: count('Delayed jobs, and the next run of each repeating one.'),
        repeating: z.nullable(integerField()),
        dead: count('Dead letters that were not redriven.'),
        blockedKeys: count('Keys whose later jobs wait for a failed one.'),
      }),
      hasCountedAllDead: withDescription(
        `False if counting stopped after ${DEAD_LETTER_COUNT_MS_MAX / 1000} s or at a quota.`,
        z.boolean(),
      ),
      deadLetterTopic: withDescription('Null until it exists.', z.nullable(z.string())),
      settings: withDescription('Empty without DescribeConfigs on the topic and the group.', z.array(setting)),
      blocking: withDescription('The first job of each blocked key.', z.array(job)),
      hasReadAllKeys: withDescription('False if `blockedKeys` and `behind` are lower bounds.', z.boolean()),
      jobs: z.nullable(z.array(job)),
      warnings: z.array(z.string()),
    }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION'],
  },
  retryJob: {
    ...ACTING,
    path: '/groups/{id}/jobs/retry',
    audit: { action: 'job.retry', input: ['topic', 'partition', 'offset'] },
    summary: "Ends a job's back-off, whatever its options",
    body: z.strictObject(place()),
  },
  giveUpJob: {
    ...ACTING,
    path: '/groups/{id}/jobs/give-up',
    audit: { action: 'job.give-up', input: ['topic', 'partition', 'offset'] },
    summary: 'Makes a retrying job a dead letter, which releases its key',
    body: z.strictObject({
      ...place(),
      includeActive: withDescription('Also if a worker holds it. Default: false.', z._default(z.boolean(), false)),
    }),
  },
} as const satisfies Readonly<Record<string, Operation>>
