// The HTTP API's operations on tiered storage: checking the bucket for missing, damaged and orphaned objects, and
// claiming it. A lease lets only one copy of a cluster change the bucket. Claiming the bucket takes that lease over.

import * as z from 'zod/mini'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { withDescription, nextPageField, textField, integerField } from '../fields.ts'
import type { Operation } from '../operation.ts'

const fence = z.strictObject({
  state: withDescription(
    'This node uploads and deletes objects only while it is `open`. It is `waiting` until the cluster has renewed ' +
      'its lease after a restart.',
    z.enum(['open', 'waiting', 'fenced']),
  ),
  reason: z.nullable(z.string()),
})

export const bucketFindings = z.strictObject({
  damagedPartitions: withDescription('Partitions with missing or damaged objects.', integerField()),
  damaged: withDescription(
    'Up to ten of them, with the range that includes the affected offsets. The range excludes `to`.',
    z.array(
      z.strictObject({
        topic: withDescription('Null if the caller may not describe the topic.', z.nullable(z.string())),
        partition: integerField(),
        from: integerField(),
        to: integerField(),
      }),
    ),
  ),
  uncheckedPartitions: withDescription('Partitions whose check is overdue.', integerField()),
})

export const tierOperations = {
  checkTiers: {
    method: 'POST',
    path: '/cluster/check-tiers',
    quota: 'request',
    audit: { action: 'orphans.delete', input: ['after'], onlyIf: 'remove', list: 'objects' },
    needs: { request: AclOperation.alter },
    subject: 'Cluster',
    summary: 'Checks tiered storage for missing, damaged and orphaned objects',
    details:
      'Each request checks a few partitions. While that takes longer than a few seconds, the response has only ' +
      '`next`.',
    body: z.strictObject({
      remove: withDescription('Whether orphaned objects are deleted.', z._default(z.boolean(), false)),
      after: withDescription(
        'Where the check continues: pass the `next` value of the previous response.',
        z.optional(textField(1000)),
      ),
    }),
    answer: z.strictObject({
      objects: withDescription(
        'The first thousand orphaned objects.',
        z.array(z.strictObject({ name: z.string(), bytes: integerField(), modifiedMs: z.int() })),
      ),
      count: integerField(),
      bytes: integerField(),
      damaged: withDescription(
        'Objects of a manifest that are missing or have the wrong size; at most 100 for each partition. `to` is ' +
          'exclusive.',
        z.array(
          z.strictObject({
            topic: z.string(),
            partition: integerField(),
            from: integerField(),
            to: integerField(),
            name: z.string(),
            problem: z.string(),
          }),
        ),
      ),
      advice: withDescription(
        'What to do about each partition in `damaged`. With `isPending`, the damage may pass, and `text` says what is awaited.',
        z.optional(
          z.array(
            z.strictObject({ topic: z.string(), partition: integerField(), isPending: z.boolean(), text: z.string() }),
          ),
        ),
      ),
      fence,
      next: nextPageField(),
    }),
    errors: ['UNREACHABLE'],
  },
  claimTiers: {
    method: 'POST',
    path: '/cluster/claim-tiers',
    quota: 'request',
    audit: { action: 'bucket.claim', input: [] },
    needs: { request: AclOperation.alter },
    subject: 'Cluster',
    summary: 'Takes over the bucket for a cluster that was moved or rolled back',
    details: 'Every other copy of the cluster is then fenced, and may lose objects that it still needs.',
    body: z.strictObject({}),
    answer: z.strictObject({ fence }),
    errors: ['UNREACHABLE'],
  },
} as const satisfies Readonly<Record<string, Operation>>
