// Operations that schedule records, and list and cancel the pending ones.

import * as z from 'zod/mini'
import {
  DEDUPLICATION_ID_BYTES_MAX,
  REPEAT_EVERY_MS_MIN,
  SCHEDULE_LIST_MAX,
} from '#foundation/base/features/schedule-terms.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { integerField, jsonBytesSchema, namedSchema, nextPageField, textField, withDescription } from '../fields.ts'
import type { Operation } from '../operation.ts'
import { encodingFields, requestBytesField, requestRecordFields } from './produce.ts'

const NAME = '`name` is the target topic, or any schedule topic.'
const WRITES = { named: { topic: AclOperation.write }, each: { topic: [AclOperation.write] } } as const
const id = () => withDescription('A string, or `{"base64": "…"}`.', requestBytesField().def.innerType)

export const repeatFields = () => ({
  everyMs: z.optional(integerField(REPEAT_EVERY_MS_MIN, 10 ** 14)),
  pattern: withDescription('Instead of `everyMs`: a cron pattern.', z.optional(textField(256))),
  tz: withDescription('The IANA time zone of `pattern`. The default is UTC.', z.optional(textField(64))),
  limit: withDescription('The most occurrences.', z.optional(integerField(1, 10 ** 15))),
  startMs: z.optional(integerField()),
  endMs: z.optional(integerField()),
  skipIfWaiting: withDescription(
    'Skips an occurrence while no share group has received the last one.',
    z.optional(z.boolean()),
  ),
})

const schedule = namedSchema(
  'Schedule',
  z.strictObject({
    id: jsonBytesSchema,
    dueMs: integerField(),
    // A schedule is `held-back` while a newer record with its id waits for a transaction to end.
    state: z.enum(['waiting', 'due', 'delivering', 'retrying', 'held-back']),
    reason: withDescription('Why it is `retrying`.', z.nullable(z.string())),
    key: jsonBytesSchema,
    valueBytes: integerField(),
    partition: withDescription('With `offset`, where its record is in the schedule topic.', integerField()),
    offset: integerField(),
    repeat: withDescription(
      'Present if it repeats. `count` is the number of the pending occurrence.',
      z.optional(z.strictObject({ ...repeatFields(), count: integerField() })),
    ),
  }),
)

export const scheduleOperations = {
  scheduleTopics: {
    method: 'GET',
    path: '/schedule-topics',
    quota: 'request',
    needs: { each: { topic: [AclOperation.describe] } },
    subject: 'Queues',
    summary: 'Lists the schedule topics',
    answer: z.strictObject({ topics: z.array(z.strictObject({ topic: z.string(), target: z.string() })) }),
  },
  schedules: {
    method: 'GET',
    path: '/topics/{name}/schedules',
    quota: 'request',
    needs: { named: { topic: AclOperation.describe }, each: { topic: [AclOperation.read] } },
    subject: 'Queues',
    summary: 'Lists pending schedules, in due order',
    details: `${NAME} Listing needs Read on the schedule topic.`,
    query: z.strictObject({
      id: withDescription('Only the schedule with this id.', z.optional(textField(1024))),
      only: z.optional(z.enum(['repeating'])),
      after: withDescription(
        'The `next` value of the previous page.',
        z.optional(z.string().check(z.regex(/^\d{1,15}:\d{1,9}:\d{1,15}$/))),
      ),
      limit: withDescription(
        'With 0, only the counts, which need Describe.',
        z._default(integerField(0, SCHEDULE_LIST_MAX), 100),
      ),
    }),
    answer: z.strictObject({
      topic: withDescription('The schedule topic; null if there is none yet.', z.nullable(z.string())),
      pending: integerField(),
      overdue: integerField(),
      retrying: integerField(),
      repeating: integerField(),
      schedules: z.array(schedule),
      next: nextPageField(),
      warnings: withDescription('Why the topic does not deliver, or the list is incomplete.', z.array(z.string())),
    }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION'],
  },
  schedule: {
    method: 'POST',
    path: '/topics/{name}/schedules',
    quota: 'produce',
    setsUpMetadata: true,
    audit: 'none',
    needs: { ...WRITES, each: { topic: [AclOperation.write, AclOperation.create, AclOperation.read] } },
    subject: 'Queues',
    summary: 'Schedules a record',
    details:
      `${NAME}\nThis needs Write on both topics. ` +
      `The first request creates the schedule topic, which also needs Create and Read on it.`,
    body: z.strictObject({
      id: withDescription(
        'Replaces the pending schedule with this id. By default, the id is random.',
        z.optional(id()),
      ),
      delayMs: withDescription("The delay, by this node's clock.", z.optional(integerField(0, 10 ** 14))),
      at: withDescription(
        'Instead of `delayMs`: milliseconds since 1970, or RFC 3339 with an offset.',
        z.optional(z.union([integerField(), textField(64)])),
      ),
      repeat: withDescription(
        'Makes it repeat, and needs `id`. `delayMs` or `at` then only sets the first time.',
        z.optional(z.strictObject(repeatFields())),
      ),
      deduplication: withDescription(
        'Drops the record if one with this id was accepted within its `ttlMs`. Without a time, it is due now; ' +
          'a queue then takes it directly, unless it has an `id`.',
        z.optional(z.strictObject({ id: textField(DEDUPLICATION_ID_BYTES_MAX), ttlMs: integerField(1, 10 ** 14) })),
      ),
      ...requestRecordFields,
      ...encodingFields,
    }),
    answer: z.strictObject({
      topic: z.string(),
      id: jsonBytesSchema,
      dueMs: withDescription('Absent if the request gave no time.', z.optional(integerField())),
      warnings: withDescription('Present if the schedule topic is paused.', z.optional(z.array(z.string()))),
    }),
    status: 201,
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_RECORD', 'MESSAGE_TOO_LARGE', 'POLICY_VIOLATION', 'TIMED_OUT'],
  },
  cancelSchedule: {
    method: 'POST',
    path: '/topics/{name}/schedules/cancel',
    quota: 'produce',
    audit: 'none',
    needs: WRITES,
    subject: 'Queues',
    summary: 'Cancels a schedule',
    details: `${NAME}\nA cancellation that is acknowledged before the due time always wins.`,
    body: z.strictObject({ id: id() }),
    answer: z.strictObject({
      result: withDescription(
        '`was-due`: it is cancelled, but may have been delivered. `unknown`: it is cancelled if it was pending, which is hidden by ' +
          'an open transaction, an unavailable partition, or the lack of Read on the schedule topic.',
        z.enum(['cancelled', 'was-due', 'not-pending', 'unknown']),
      ),
    }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'TIMED_OUT'],
  },
} as const satisfies Readonly<Record<string, Operation>>
