// Operations that list, describe and abort transactions, and find those that hold back a topic's last stable offset.

import * as z from 'zod/mini'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import {
  withDescription,
  nodeIdOrPartitionField,
  namedSchema,
  nextPageField,
  paginationFields,
  integerField,
} from '../fields.ts'
import type { Operation } from '../operation.ts'

/**
 * The maximum number of partitions for which one request looks up the producer that holds back the last stable offset.
 */
export const BLOCKING_PRODUCER_LOOKUPS_MAX = 100

const transactionFields = {
  transactionalId: z.string(),
  state: withDescription(
    "Kafka's name of the state: `Empty`, `Ongoing`, `PrepareCommit`, `PrepareAbort`, `CompleteCommit` or `CompleteAbort`.",
    z.string(),
  ),
  coordinator: withDescription('Its node id.', nodeIdOrPartitionField()),
  producerId: integerField(),
  producerEpoch: integerField(),
  timeoutMs: withDescription("The producer's `transaction.timeout.ms`.", integerField()),
  startTimeMs: withDescription(
    'When the current or last transaction began, in milliseconds since 1970; null if there was none.',
    z.nullable(integerField()),
  ),
  openMs: withDescription('How long the transaction has been open; null if none is.', z.nullable(integerField())),
  partitions: withDescription(
    'Partitions in the transaction that still need a marker, in the topics that the caller may describe.',
    integerField(),
  ),
}

const transactionRow = namedSchema('TransactionRow', z.strictObject(transactionFields))

const UNKNOWN = ['TRANSACTIONAL_ID_NOT_FOUND'] as const
const { alter, describe } = AclOperation

export const transactionOperations = {
  transactions: {
    method: 'GET',
    path: '/transactions',
    quota: 'request',
    needs: { each: { transactionalId: [describe], topic: [describe] } },
    subject: 'Transactions',
    summary: 'Lists open transactions, sorted by transactional id',
    query: z.strictObject({
      all: withDescription(
        'Also list the transactional ids that have no open transaction.',
        z._default(z.boolean(), false),
      ),
      olderThanMs: withDescription(
        'Only transactions that began more than this many milliseconds ago.',
        z.optional(integerField()),
      ),
      search: withDescription(
        'Only transactional ids that contain this text; case-insensitive.',
        z.optional(z.string().check(z.maxLength(249))),
      ),
      ...paginationFields(100, 1000),
    }),
    answer: z.strictObject({
      transactions: z.array(transactionRow),
      next: nextPageField(),
      total: withDescription('The number of transactional ids on all pages.', integerField()),
      complete: withDescription(
        'False if a coordinator is unavailable or moving, so that its transactions are missing.',
        z.boolean(),
      ),
    }),
  },
  transaction: {
    method: 'GET',
    path: '/transactions/{transactionalId}',
    quota: 'request',
    needs: { named: { transactionalId: describe }, each: { topic: [describe] } },
    subject: 'Transactions',
    summary: 'Describes a transactional id, and the partitions of its transaction',
    answer: namedSchema(
      'TransactionDetail',
      z.strictObject({
        ...transactionFields,
        partitionsDetail: z.array(
          z.strictObject({
            topic: z.string(),
            partition: nodeIdOrPartitionField(),
            lastStableOffset: withDescription('Null if the leader did not respond.', z.nullable(integerField())),
            highWatermark: withDescription('Null if the leader did not respond.', z.nullable(integerField())),
            holdsBack: withDescription(
              'Whether this transaction holds back the last stable offset. Null if the leader did not respond, or if the ' +
                `partition is not among the ${BLOCKING_PRODUCER_LOOKUPS_MAX} that are held back most.`,
              z.nullable(z.boolean()),
            ),
          }),
        ),
      }),
    ),
    errors: UNKNOWN,
  },
  abortTransaction: {
    method: 'POST',
    path: '/transactions/{transactionalId}/abort',
    quota: 'request',
    audit: { action: 'transaction.abort', input: ['startTimeMs'] },
    needs: { named: { transactionalId: describe }, each: { cluster: [alter] } },
    subject: 'Transactions',
    summary: 'Aborts an open transaction in all its partitions, and fences its producer',
    details:
      'The abort is durable when the response arrives, and the markers follow. A transaction whose commit is ' +
      'decided cannot be aborted.',
    body: z.strictObject({
      startTimeMs: withDescription(
        'Refuses the request unless the open transaction has this `startTimeMs`.',
        z.optional(integerField()),
      ),
    }),
    status: 204,
    errors: [...UNKNOWN, 'INVALID_TXN_STATE'],
  },
  topicTransactions: {
    method: 'GET',
    path: '/topics/{name}/transactions',
    quota: 'request',
    needs: { named: { topic: describe }, each: { transactionalId: [describe] } },
    subject: 'Transactions',
    summary: 'Lists the partitions of a topic whose last stable offset a transaction holds back',
    answer: z.strictObject({
      partitions: withDescription(
        `At most ${BLOCKING_PRODUCER_LOOKUPS_MAX}: those with the most offsets held back, sorted by partition.`,
        z.array(
          z.strictObject({
            partition: nodeIdOrPartitionField(),
            lastStableOffset: integerField(),
            highWatermark: integerField(),
            openMs: withDescription(
              'How long the transaction has been open; null if it is orphaned, or its coordinator is unavailable.',
              z.nullable(integerField()),
            ),
            transaction: withDescription(
              'Null if no coordinator reported it, or if the caller may not describe its transactional id.',
              z.nullable(transactionRow),
            ),
          }),
        ),
      ),
      total: withDescription('The number of partitions that are held back.', integerField()),
      complete: withDescription('False if a partition leader or a coordinator did not respond.', z.boolean()),
    }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION'],
  },
} as const satisfies Readonly<Record<string, Operation>>
