// The operation that reports what payload validation has found.

import * as z from 'zod/mini'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { integerField, namedSchema, nodeIdOrPartitionField, textField, withDescription } from '../fields.ts'
import type { Operation } from '../operation.ts'

const finding = namedSchema(
  'PayloadFinding',
  z.strictObject({
    atMs: integerField(),
    partition: nodeIdOrPartitionField(),
    offset: integerField(),
    message: withDescription("The reason. An invalid record's is empty without the Read ACL on the topic.", z.string()),
  }),
)

export const payloadOperations = {
  payloads: {
    method: 'GET',
    path: '/cluster/payloads',
    quota: 'request',
    needs: { each: { topic: [AclOperation.describe, AclOperation.read, AclOperation.describeConfigs] } },
    subject: 'Watching',
    summary: 'Reports what payload validation has found',
    query: z.strictObject({ topic: withDescription('Only this topic.', z.optional(textField())) }),
    answer: z.strictObject({
      topics: withDescription(
        'Up to 1,000 topics, with the latest findings first.',
        z.array(
          z.strictObject({
            topic: z.string(),
            valid: withDescription('Records that `warn` found valid.', integerField()),
            invalid: withDescription('Records that `warn` found invalid, and stored.', integerField()),
            skipped: withDescription('Records that `warn` stored unchecked.', integerField()),
            skippedOnNodes: z.array(nodeIdOrPartitionField()),
            rejectedBatches: withDescription('Batches that `reject` refused.', integerField()),
            latestInvalid: z.nullable(finding),
            latestSkipped: z.nullable(finding),
            latestRejected: withDescription(
              'The message is empty without the Read ACL on the topic.',
              z.nullable(z.strictObject({ atMs: integerField(), message: z.string() })),
            ),
          }),
        ),
      ),
      nodes: withDescription(
        'The nodes that are counted, each since its start. None is asked unless a topic validates its payloads.',
        z.array(z.strictObject({ nodeId: nodeIdOrPartitionField(), sinceMs: integerField() })),
      ),
      missingNodes: z.array(nodeIdOrPartitionField()),
      warnings: withDescription(
        'What the counts lack, and the topics whose `chronik.value.schema.subject` is unusable.',
        z.array(z.string()),
      ),
    }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION'],
  },
} as const satisfies Record<string, Operation>
