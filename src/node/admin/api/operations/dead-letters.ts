// Operations that list a group's dead letters and redrive them.

import * as z from 'zod/mini'
import { JOB_EXCERPT_BYTES } from '#foundation/base/features/queue-states.ts'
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
import { partitionOffsetsField } from './records.ts'

export const DEAD_LETTERS_SHOWN_MAX = 50
export const DEAD_LETTER_COUNT_MS_MAX = 2_000
export const REDRIVE_MS_MAX = 10_000

const from = withDescription("The dead-letter topic; by default, the group's.", z.optional(textField()))

const conditions = (description: string) =>
  withDescription(description, z.optional(z.array(textField(1000)).check(z.maxLength(10))))

const deadLetterFields = {
  partition: nodeIdOrPartitionField(),
  offset: integerField(),
  timestampMs: z.int(),
  original: withDescription(
    'Where the record was; null if the headers do not say.',
    z.nullable(z.strictObject({ topic: z.string(), partition: integerField(), offset: integerField() })),
  ),
  reason: z.nullable(z.string()),
  deliveryCount: z.nullable(integerField()),
  key: jsonBytesSchema,
  value: jsonBytesSchema,
}

const SAMPLE = `The first ${DEAD_LETTERS_SHOWN_MAX}. Keys, values and reasons are cut to ${JOB_EXCERPT_BYTES} bytes.`

export const deadLetterOperations = {
  deadLetters: {
    method: 'GET',
    path: '/groups/{id}/dead-letters',
    quota: 'fetch',
    needs: { named: { group: AclOperation.describe }, each: { topic: [AclOperation.read] } },
    subject: 'Queues',
    summary: 'Counts the dead letters of a group that were not redriven',
    query: z.strictObject({ from }),
    answer: z.strictObject({
      topic: withDescription(
        'Null if the group has no dead-letter topic, or it does not exist yet.',
        z.nullable(z.string()),
      ),
      count: integerField(),
      isComplete: withDescription(
        `False if counting stopped after ${DEAD_LETTER_COUNT_MS_MAX / 1000} s or at a quota, so that there may be more.`,
        z.boolean(),
      ),
      letters: withDescription(SAMPLE, z.array(namedSchema('DeadLetter', z.strictObject(deadLetterFields)))),
    }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION'],
  },
  redrive: {
    method: 'POST',
    path: '/groups/{id}/redrive',
    // Both the fetch quota and the produce quota apply.
    quota: 'copy',
    audit: { action: 'group.redrive', input: ['from', 'topic', 'to', 'until', 'allGroups'], onlyIf: 'execute' },
    needs: {
      named: { group: AclOperation.read },
      each: {
        topic: [AclOperation.read, AclOperation.write, AclOperation.create],
        transactionalId: [AclOperation.write],
      },
    },
    subject: 'Queues',
    summary: "Sends a group's dead letters back to their topics, or previews that",
    details: [
      'It works as [`chronik group redrive`](../guides/queues.md#redriving-dead-letters) does, and needs the same ACLs.',
      `One request works for at most ${REDRIVE_MS_MAX / 1000} s. Repeating it continues, and sends no record twice.`,
      'With `execute`, the error `INCOMPLETE` has status 503 if the request stopped early, and otherwise 409 if a dead letter has failed.',
    ].join('\n'),
    body: z.strictObject({
      from,
      to: withDescription(
        'The topic to send the records to; by default, where each came from.',
        z.optional(textField()),
      ),
      allGroups: withDescription(
        'Sends the records even if other groups read their topic, and so get them again. Otherwise those dead letters fail.',
        z.optional(z.boolean()),
      ),
      topic: withDescription('Only the records that failed in this topic.', z.optional(textField())),
      jobs: withDescription(
        'Only the records at these places of `topic`.',
        z.optional(
          z
            .array(z.strictObject({ partition: nodeIdOrPartitionField(), offset: integerField() }))
            .check(z.maxLength(1000)),
        ),
      ),
      where: conditions('Only records whose JSON value meets all of these, such as `id=7` or `total>100`.'),
      whereKey: conditions('The same for the key. The path `.` is the whole key.'),
      until: withDescription(
        'The `until` of a preview, so that later dead letters are left. By default, the end offsets now.',
        z.optional(partitionOffsetsField()),
      ),
      execute: withDescription('Otherwise nothing is changed.', z._default(z.boolean(), false)),
    }),
    answer: z.strictObject({
      from: z.string(),
      until: withDescription('The end offsets of the dead-letter topic that the request covered.', z.string()),
      isComplete: withDescription('False if the request stopped at its time limit or at a quota.', z.boolean()),
      original: withDescription('Records that are sent as they were produced.', integerField()),
      copy: withDescription("Records that are sent from the dead letter's copy.", integerField()),
      duplicate: withDescription('Second dead letters of one failure, which are skipped.', integerField()),
      failed: withDescription('Dead letters that cannot be redriven, and stay.', integerField()),
      filtered: withDescription('Dead letters that do not meet the conditions, and stay.', integerField()),
      otherGroups: withDescription('Dead letters of other groups.', integerField()),
      letters: withDescription(
        `${SAMPLE} As many failed ones are listed besides.`,
        z.array(
          z.strictObject({
            ...deadLetterFields,
            outcome: z.enum(['original', 'copy', 'duplicate', 'failed']),
            message: z.optional(z.string()),
          }),
        ),
      ),
      warnings: z.array(z.string()),
    }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'INCOMPLETE', 'PRODUCER_FENCED', 'TIMED_OUT'],
  },
} as const satisfies Readonly<Record<string, Operation>>
