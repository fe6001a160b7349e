// Operations with which a worker takes records from a share group, without a Kafka client. The caller names each record
// by its receipt.

import * as z from 'zod/mini'
import { INLINE_RESULT_BYTES_MAX } from '#foundation/base/features/job-events.ts'
import { JOB_ERROR_BYTES_MAX } from '#foundation/base/features/queue-terms.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import {
  ACKNOWLEDGED_RECEIPTS_MAX,
  RECEIVE_BYTES_MAX,
  RECEIVE_RECORDS_MAX,
  RECEIVE_WAIT_MS_MAX,
} from '../../queues/limits.ts'
import { integerField, namedSchema, textField, withDescription } from '../fields.ts'
import type { Operation } from '../operation.ts'
import { storedRecordFields } from './records.ts'

const receipts = (description: string) => withDescription(description, z.optional(z.array(textField(100))))

const AS_CONSUMER = { named: { group: AclOperation.read }, each: { topic: [AclOperation.read] } } as const

export const queueOperations = {
  receive: {
    method: 'POST',
    path: '/groups/{id}/receive',
    quota: 'fetch',
    setsUpMetadata: true,
    audit: 'none',
    needs: AS_CONSUMER,
    subject: 'Queues',
    summary: 'Receives records from a share group',
    details: [
      'A caller that disconnects before the response begins uses up no attempt.',
      `A response holds at most ${RECEIVE_BYTES_MAX / 1024 / 1024} MiB of records, or a single larger record.`,
      'It may hold fewer than are waiting.',
      '',
      'The first receive creates the group, by default at the earliest record.',
      'See [queues over HTTP](../guides/queues.md#workers-over-http).',
    ].join('\n'),
    body: z.strictObject({
      topic: textField(),
      limit: withDescription(
        'The maximum number of records; default 1.',
        z._default(integerField(1, RECEIVE_RECORDS_MAX), 1),
      ),
      waitMs: withDescription(
        'How long to wait if no record is available; default 0.',
        z._default(integerField(0, RECEIVE_WAIT_MS_MAX), 0),
      ),
    }),
    answer: z.strictObject({
      records: z.array(
        namedSchema(
          'ReceivedRecord',
          z.strictObject({
            receipt: withDescription('Names this delivery when you acknowledge it.', z.string()),
            deliveryCount: withDescription('1 for the first delivery.', integerField(1)),
            idempotencyKey: withDescription(
              'The value to deduplicate by, which a redrive, a restore or a failover keeps. It is unique within ' +
                'its topic.',
              z.string(),
            ),
            ...storedRecordFields,
          }),
        ),
      ),
      lockDurationMs: withDescription("The group's `share.record.lock.duration.ms`.", integerField()),
      warnings: withDescription(
        'Present if some partitions were unavailable, or records could not be decoded.',
        z.optional(z.array(z.string())),
      ),
    }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'GROUP_ID_NOT_FOUND', 'GROUP_MAX_SIZE_REACHED', 'TOO_MANY_RECEIVES'],
  },
  acknowledge: {
    method: 'POST',
    path: '/groups/{id}/acknowledge',
    quota: 'request',
    audit: 'none',
    needs: AS_CONSUMER,
    subject: 'Queues',
    summary: 'Acknowledges received records',
    details: [
      `Takes up to ${ACKNOWLEDGED_RECEIPTS_MAX} receipts, from any receives of the group. Each succeeds or fails on its own.`,
      'Unless all are `done`, `error.results` has the result of each, and the status is 504 if any is',
      '`unknown`, 503 if any is `unavailable`, and else 409.',
    ].join('\n'),
    body: z.strictObject({
      accept: receipts('Records that are done.'),
      release: receipts('Records to deliver again.'),
      reject: receipts('Records that can never be processed.'),
      renew: receipts('Records whose lock starts again, with the same receipt.'),
      handBack: receipts('Records that were not tried, and keep the attempt.'),
      results: withDescription(
        'By receipt: the result of an accepted job, as any JSON value. The queue needs `chronik.queue.results=true`. ' +
          `Above ${INLINE_RESULT_BYTES_MAX} bytes, a result also needs Write on the queue's events topic.`,
        z.optional(z.record(z.string(), z.unknown())),
      ),
      errors: withDescription(
        `By receipt: why a released or rejected record failed. Its dead letter gets the first ${JOB_ERROR_BYTES_MAX} bytes.`,
        z.optional(z.record(z.string(), z.string())),
      ),
    }),
    answer: z.strictObject({
      results: z.array(
        z.strictObject({
          receipt: z.string(),
          status: withDescription(
            '`stale`: its lock has ended. `unavailable`: try again. `unknown`: it may have taken effect.',
            z.enum(['done', 'stale', 'unavailable', 'unknown']),
          ),
          message: z.optional(z.string()),
        }),
      ),
      lockDurationMs: withDescription('How long a renewed lock lasts.', integerField()),
    }),
    errors: ['INVALID_RECORD_STATE', 'TIMED_OUT'],
  },
} as const satisfies Readonly<Record<string, Operation>>
