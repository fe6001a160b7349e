// Groups of every type: their members, committed offsets and lag, and resetting offsets.

import * as z from 'zod/mini'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import {
  withDescription,
  nodeIdOrPartitionField,
  namedSchema,
  nextPageField,
  paginationFields,
  textField,
  integerField,
} from '../fields.ts'
import { PROGRESS_STATUSES } from '#foundation/base/features/group-progress.ts'
import { consentField, consentQuery } from '../consent.ts'
import type { Operation } from '../operation.ts'

const topicPartition = { topic: z.string(), partition: nodeIdOrPartitionField() }

export const GROUP_STATES = [
  'Stable',
  'PreparingRebalance',
  'CompletingRebalance',
  'Assigning',
  'Reconciling',
  'Empty',
  'Dead',
  'NotReady',
] as const

const figure = (description: string) => withDescription(description, z.nullable(integerField()))

const orderBlock = namedSchema(
  'OrderBlock',
  withDescription(
    'In a partition that is ordered by key, the record that the most others wait for. Absent if none waits, and in the totals.',
    z.strictObject({
      offset: integerField(),
      reason: withDescription(
        '`undelivered`, `locked`, `retrying`, `dead-letter`, `unconfirmed`, `unknown-key` or `unreadable`. Later versions may add reasons.',
        z.string(),
      ),
      behind: withDescription('The records that wait for it, as far as the leader has read.', integerField()),
      total: withDescription('The blocked records of all keys.', integerField()),
      stopsPartition: withDescription('The leader has stopped reading ahead, so other keys wait too.', z.boolean()),
      message: withDescription('The same in words, with advice.', z.string()),
    }),
  ),
)

const queueFigures = namedSchema(
  'QueueFigures',
  withDescription(
    'The records of a share group. A figure is null if a leader did not respond. Totals count from the last reset of the offsets.',
    z.strictObject({
      waiting: figure('Records that wait for a delivery, or for their dead letter to be written.'),
      inFlight: figure('Records that consumers have locked.'),
      redelivered: figure("The total of deliveries after a record's first."),
      archived: figure(
        'The total of records that were rejected or ran out of delivery attempts, with or without a dead letter.',
      ),
      deadLettered: figure('The total of archived records that have a dead letter.'),
      deadLetterError: withDescription(
        'Why dead letters cannot be written; null if nothing prevents it. In the totals, the reason of the first such partition.',
        z.nullable(z.string()),
      ),
      orderBlock: z.optional(orderBlock),
    }),
  ),
)

/**
 * The coordinator's judgement of a group's progress. `missedRecords` counts the records that were deleted before the
 * group read them, and `retentionRisk` is set if retention will soon delete unread ones.
 */
const verdict = {
  status: z.enum(PROGRESS_STATUSES),
  lagSeconds: figure('How long the oldest unread record has waited.'),
  isLagSecondsLowerBound: z.boolean(),
  missedRecords: integerField(),
  skipped: withDescription(
    'The stored records that the group has jumped over in the last hour, if any.',
    z.nullable(
      namedSchema(
        'SkippedRecords',
        z.strictObject({
          records: integerField(),
          isUpperBound: z.boolean(),
          by: z.enum(['reset', 'auto.offset.reset']),
          fromOffset: withDescription(
            'The first of them; null if they are in several partitions.',
            z.nullable(integerField()),
          ),
        }),
      ),
    ),
  ),
  cause: z.nullable(
    namedSchema(
      'LagCause',
      z.strictObject({
        kind: z.string(),
        message: z.string(),
        memberId: z.optional(z.string()),
        clientId: z.optional(z.string()),
      }),
    ),
  ),
  retentionRisk: z.nullable(
    namedSchema('RetentionRisk', z.strictObject({ secondsLeft: integerField(), by: z.enum(['age', 'size']) })),
  ),
}

const groupRow = {
  id: z.string(),
  type: withDescription(
    '`consumer` is KIP-848, and `streams` KIP-1071.',
    z.enum(['classic', 'consumer', 'share', 'streams']),
  ),
  state: z.enum(GROUP_STATES),
  protocol: withDescription('The partition assignment strategy; empty if a classic group has no members.', z.string()),
  members: integerField(),
  coordinator: withDescription('Its node id.', z.nullable(nodeIdOrPartitionField())),
  lag: withDescription(
    'The sum over the partitions with a committed offset. For a share group, the records that are waiting or in ' +
      'flight. Null if a partition leader did not respond.',
    z.nullable(integerField()),
  ),
  ...verdict,
  uncommitted: withDescription(
    "What `lag` leaves out: the partitions of the group's topics that have no committed offset, or in a share group no start " +
      'offset. Absent if there are none.',
    z.optional(
      namedSchema(
        'Uncommitted',
        z.strictObject({
          partitions: integerField(),
          records: figure(
            'The sum of their high watermarks minus their log start offsets, which is the most that they can add to the lag. ' +
              'Null if a partition leader did not respond.',
          ),
        }),
      ),
    ),
  ),
}

const groupDetail = namedSchema(
  'GroupDetail',
  z.strictObject({
    ...groupRow,
    queue: withDescription('The totals of a share group; null for other types.', z.nullable(queueFigures)),
    notReadyReason: withDescription('Why a streams group is `NotReady`; otherwise absent.', z.optional(z.string())),
    lagHistory: withDescription(
      'The lag every 30 s for up to an hour, ending now.',
      z.array(z.nullable(integerField())),
    ),
    memberList: z.array(
      z.strictObject({
        id: z.string(),
        instanceId: withDescription('The `group.instance.id` of a static member.', z.nullable(z.string())),
        clientId: z.string(),
        host: z.string(),
        partitions: z.array(z.strictObject(topicPartition)),
        targetPartitions: withDescription(
          'The assignment that a member of a `consumer` or `streams` group is moving to; null unless it differs from `partitions`.',
          z.nullable(z.array(z.strictObject(topicPartition))),
        ),
        standbyPartitions: withDescription(
          'Only in a streams group: the inputs of the standby tasks. `partitions` has those of the active tasks.',
          z.optional(z.array(z.strictObject(topicPartition))),
        ),
      }),
    ),
    offsets: withDescription(
      'Every partition of the topics in which the group has a committed offset or an assignment.',
      z.array(
        z.strictObject({
          ...topicPartition,
          committed: withDescription(
            'The committed offset, or the start offset of a share group; null if there is none.',
            z.nullable(integerField()),
          ),
          end: withDescription('The high watermark; null if the leader did not respond.', z.nullable(integerField())),
          lag: withDescription(
            'Null without a committed offset, or if the leader did not respond.',
            z.nullable(integerField()),
          ),
          ...verdict,
          lastAdvancedMs: z.nullable(integerField()),
          oldestUnreadOffset: z.nullable(integerField()),
          metadata: z.nullable(z.string()),
          member: withDescription(
            'The member that the partition is assigned to; null in a share group, whose members share partitions.',
            z.nullable(z.string()),
          ),
          queue: withDescription('Null unless this is a share group.', z.nullable(queueFigures)),
        }),
      ),
    ),
  }),
)

const UNKNOWN = ['GROUP_ID_NOT_FOUND'] as const

export const groupOperations = {
  groups: {
    method: 'GET',
    path: '/groups',
    quota: 'request',
    needs: {
      each: { group: [AclOperation.describe], cluster: [AclOperation.describe], topic: [AclOperation.describe] },
    },
    subject: 'Consumer groups',
    summary: 'Lists consumer, share and streams groups, sorted by id',
    query: z.strictObject({
      search: withDescription(
        'Only groups whose id contains this text; case-insensitive.',
        z.optional(z.string().check(z.maxLength(249))),
      ),
      topic: withDescription(
        'Only groups with committed offsets or assignments in this topic; `lag` then covers only it.',
        z.optional(textField()),
      ),
      ...paginationFields(100, 1000),
    }),
    answer: z.strictObject({
      groups: z.array(
        namedSchema(
          'GroupRow',
          z.strictObject({
            ...groupRow,
            members: withDescription(
              'Without Describe on this group, `members` and `lag` are null, and `protocol` is empty.',
              z.nullable(integerField()),
            ),
          }),
        ),
      ),
      next: nextPageField(),
      total: withDescription('The number of groups on all pages.', integerField()),
      complete: withDescription(
        'False if a coordinator is unavailable or moving, so that its groups are missing.',
        z.boolean(),
      ),
    }),
  },
  group: {
    method: 'GET',
    path: '/groups/{id}',
    quota: 'request',
    needs: { named: { group: AclOperation.describe }, each: { topic: [AclOperation.describe] } },
    subject: 'Consumer groups',
    summary: 'Describes a group: members, committed offsets and lag',
    answer: groupDetail,
    errors: UNKNOWN,
  },
  // A protected queue is a topic with `chronik.queue.enable` and `chronik.deletion.protection`.
  deleteGroup: {
    method: 'DELETE',
    path: '/groups/{id}',
    quota: 'request',
    audit: { action: 'group.delete' },
    needs: { named: { group: AclOperation.delete } },
    subject: 'Consumer groups',
    summary: 'Deletes a group that has no members, with its offsets',
    details: "It needs `consent` if workers that return would run a queue's finished jobs again.",
    query: consentQuery,
    status: 204,
    errors: [...UNKNOWN, 'NON_EMPTY_GROUP', 'POLICY_VIOLATION', 'CONSENT_REQUIRED'],
  },
  resetOffsets: {
    method: 'POST',
    path: '/groups/{id}/offsets',
    quota: 'request',
    audit: { action: 'offsets.reset', input: ['topic', 'to', 'partitions'], list: 'offsets' },
    needs: { named: { group: AclOperation.read }, each: { topic: [AclOperation.read] } },
    subject: 'Consumer groups',
    summary: 'Resets the offsets of a group that has no members, in one topic',
    details:
      'For a share group this sets the start offsets, and discards the acknowledgements, delivery counts and totals ' +
      'of those partitions. A group that does not exist is created as a classic group. Moving a stateful streams ' +
      'group back needs `consent`, and so does a time in the future that skips records.',
    body: z.strictObject({
      topic: textField(),
      to: withDescription(
        'The log start offset, the high watermark, the first record at or after a time (ISO 8601, or ms since ' +
          '1970), one offset, or a list of `{partition, offset}`. An offset outside the log is moved to its nearest ' +
          'end.',
        z.union([
          z.enum(['earliest', 'latest']),
          z.strictObject({ time: z.union([z.int(), textField(40)]) }),
          z.strictObject({ offset: integerField() }),
          z.strictObject({
            offsets: z
              .array(z.strictObject({ partition: nodeIdOrPartitionField(), offset: integerField() }))
              .check(z.minLength(1)),
          }),
        ]),
      ),
      partitions: withDescription(
        'By default all, or those in `to.offsets`.',
        z.optional(z.array(nodeIdOrPartitionField()).check(z.minLength(1))),
      ),
      dryRun: withDescription('Returns the new offsets without committing them.', z._default(z.boolean(), false)),
      consent: consentField,
    }),
    answer: z.strictObject({
      offsets: z.array(
        z.strictObject({
          ...topicPartition,
          from: withDescription('The previous committed offset; null if there was none.', z.nullable(integerField())),
          to: integerField(),
        }),
      ),
    }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'NON_EMPTY_GROUP', 'POLICY_VIOLATION', 'CONSENT_REQUIRED'],
  },
} as const satisfies Readonly<Record<string, Operation>>
