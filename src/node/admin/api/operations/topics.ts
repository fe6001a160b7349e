// Operations that list, describe, create and delete topics, add partitions and delete records.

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
import { consentField, consentQuery } from '../consent.ts'
import type { Operation } from '../operation.ts'
import { partitionViewSchema } from './cluster.ts'

const INT32_MAX = 2 ** 31 - 1
const TRIM_RULES =
  "Deleting a queue's unfinished jobs needs `consent`. Records of an open transaction can't be deleted."

const topicRow = {
  name: z.string(),
  id: withDescription('The topic id, which is never reused.', z.string()),
  internal: z.boolean(),
  partitions: integerField(),
  replicationFactor: integerField(),
  bytes: withDescription(
    'The size on disk of one replica of each partition; null if a leader did not respond.',
    z.nullable(integerField()),
  ),
  records: withDescription(
    'The number of offsets, of which a compacted topic has more than records. The count is null if a partition ' +
      'leader did not respond.',
    z.nullable(integerField()),
  ),
  tieredBytes: withDescription('The size of all partitions in tiered storage.', integerField()),
  underReplicated: withDescription('Partitions with a replica outside the ISR.', integerField()),
  offline: withDescription('Partitions without a leader.', integerField()),
  cleanupPolicy: z.string(),
  warnings: withDescription(
    'Warnings of partitions with two replicas, which tolerate no failure, or of a change; absent if there are none.',
    z.optional(z.array(z.string())),
  ),
}

const tier = z.strictObject({
  start: withDescription('The first offset in tiered storage.', integerField()),
  end: withDescription('The offset after the last one in tiered storage.', integerField()),
  segments: integerField(),
  bytes: integerField(),
})

/**
 * What a companion holds for its owner: records for later delivery (`schedule`), failed records (`dead-letter`), or
 * which dead letters were sent back (`redrive`).
 */
const companion = z.strictObject({
  topic: z.string(),
  role: z.enum(['schedule', 'dead-letter', 'redrive', 'events']),
  owner: z.string(),
  contents: withDescription('Such as "the failed jobs of emails".', z.string()),
})

const topicDetail = namedSchema(
  'TopicDetail',
  z.strictObject({
    ...topicRow,
    configs: withDescription('The configs that are overridden for this topic.', z.record(z.string(), z.string())),
    hasKeyIndex: withDescription('Present if keys can be looked up.', z.optional(z.literal(true))),
    takesPlainJson: withDescription(
      'Present if the values are JSON without a schema id, as `chronik.value.schema.subject` says.',
      z.optional(z.literal(true)),
    ),
    companions: withDescription(
      "The topic's schedule, dead-letter and redrive topics, which its deletion leaves behind; absent if it has none.",
      z.optional(
        z.array(
          z.extend(companion, { shared: withDescription('Whether it also belongs to another topic.', z.boolean()) }),
        ),
      ),
    ),
    belongsTo: withDescription(
      'The topics whose jobs or redrive progress this topic has, and which its deletion loses; absent if there are none.',
      z.optional(z.array(companion)),
    ),
    protection: withDescription(
      'Why the cluster refuses to delete the topic or its records; absent if it does not.',
      z.optional(z.string()),
    ),
    tier: withDescription(
      'The totals in tiered storage; null if the topic neither is tiered nor has data there.',
      z.nullable(
        z.strictObject({
          records: withDescription('The number of offsets in tiered storage.', integerField()),
          bytes: integerField(),
          segments: integerField(),
          untiered: withDescription(
            'The number of offsets not yet uploaded: at least those of the active segments. Null if a leader did not respond.',
            z.nullable(integerField()),
          ),
        }),
      ),
    ),
    partitionsDetail: z.array(
      z.extend(partitionViewSchema, {
        highWatermark: withDescription(
          'The high watermark; null if the partition leader did not respond.',
          z.nullable(integerField()),
        ),
        logStart: withDescription(
          'The log start offset; null if the leader did not respond.',
          z.nullable(integerField()),
        ),
        bytes: withDescription(
          'The size on disk of one replica; null if the leader did not respond.',
          z.nullable(integerField()),
        ),
        localStart: withDescription(
          "The first offset on the leader's disk; earlier offsets are only in tiered storage. The offset is null if the " +
            'partition leader did not respond.',
          z.nullable(integerField()),
        ),
        tier: withDescription(
          'The part of the partition that is in tiered storage; null if nothing is tiered.',
          z.nullable(tier),
        ),
      }),
    ),
  }),
)

const UNKNOWN = ['UNKNOWN_TOPIC_OR_PARTITION'] as const

export const topicOperations = {
  topics: {
    method: 'GET',
    path: '/topics',
    quota: 'request',
    needs: { each: { topic: [AclOperation.describe] } },
    subject: 'Topics',
    summary: 'Lists topics, sorted by name',
    query: z.strictObject({
      search: withDescription(
        'Only topics whose name contains this text; case-insensitive.',
        z.optional(z.string().check(z.maxLength(249))),
      ),
      internal: withDescription('Whether internal topics are listed.', z._default(z.boolean(), false)),
      ...paginationFields(100, 1000),
    }),
    answer: z.strictObject({
      topics: z.array(namedSchema('TopicRow', z.strictObject(topicRow))),
      next: nextPageField(),
      total: withDescription('The number of topics on all pages.', integerField()),
    }),
  },
  createTopic: {
    method: 'POST',
    path: '/topics',
    quota: 'mutation',
    audit: { action: 'topic.create', input: ['name', 'partitions', 'replicationFactor', 'configs'] },
    needs: { each: { topic: [AclOperation.create], cluster: [AclOperation.create] } },
    subject: 'Topics',
    summary: 'Creates a topic',
    body: z.strictObject({
      name: withDescription('Letters, digits, dots, underscores and hyphens.', textField()),
      partitions: withDescription('Default: `num.partitions`.', z.optional(integerField(1, INT32_MAX))),
      replicationFactor: withDescription('Default: `default.replication.factor`.', z.optional(integerField(1, 32_767))),
      configs: withDescription('The topic configs.', z.optional(z.record(z.string(), z.string()))),
    }),
    answer: topicDetail,
    status: 201,
    errors: [
      'TOPIC_ALREADY_EXISTS',
      'INVALID_TOPIC_EXCEPTION',
      'INVALID_CONFIG',
      'INVALID_PARTITIONS',
      'INVALID_REPLICATION_FACTOR',
      'POLICY_VIOLATION',
    ],
  },
  topic: {
    method: 'GET',
    path: '/topics/{name}',
    quota: 'request',
    needs: { named: { topic: AclOperation.describe }, each: { topic: [AclOperation.describeConfigs] } },
    subject: 'Topics',
    summary: 'Describes a topic and its partitions',
    answer: topicDetail,
    errors: UNKNOWN,
  },
  deleteTopic: {
    method: 'DELETE',
    path: '/topics/{name}',
    quota: 'mutation',
    audit: { action: 'topic.delete' },
    needs: { named: { topic: AclOperation.delete } },
    subject: 'Topics',
    summary: 'Deletes a topic with all its records',
    details: 'Its `companions` stay.',
    query: consentQuery,
    status: 204,
    errors: [...UNKNOWN, 'POLICY_VIOLATION', 'CONSENT_REQUIRED'],
  },
  addPartitions: {
    method: 'POST',
    path: '/topics/{name}/partitions',
    quota: 'mutation',
    audit: { action: 'partitions.add', input: ['total'] },
    needs: { named: { topic: AclOperation.alter } },
    subject: 'Topics',
    summary: 'Adds partitions to a topic',
    details:
      'Keys then move to other partitions, which needs `consent` if a compacted topic has records, a group has not ' +
      'read all keyed records, or a streams group may stop.',
    body: z.strictObject({
      total: withDescription('The new total number of partitions.', integerField(1, INT32_MAX)),
      consent: consentField,
    }),
    answer: topicDetail,
    errors: [...UNKNOWN, 'INVALID_PARTITIONS', 'POLICY_VIOLATION', 'CONSENT_REQUIRED'],
  },
  emptyTopic: {
    method: 'DELETE',
    path: '/topics/{name}/records',
    quota: 'request',
    audit: { action: 'records.delete' },
    needs: { named: { topic: AclOperation.delete } },
    subject: 'Topics',
    summary: 'Deletes all current records of a topic',
    details: `New records continue from the current offsets. ${TRIM_RULES}`,
    query: consentQuery,
    status: 204,
    errors: [...UNKNOWN, 'POLICY_VIOLATION', 'CONSENT_REQUIRED'],
  },
  deleteRecords: {
    method: 'POST',
    path: '/topics/{name}/delete-records',
    quota: 'request',
    audit: { action: 'records.delete', input: ['partition', 'before'] },
    needs: { named: { topic: AclOperation.delete } },
    subject: 'Topics',
    summary: 'Deletes the oldest records of a partition',
    details: TRIM_RULES,
    body: z.strictObject({
      partition: nodeIdOrPartitionField(),
      before: withDescription('Records below this offset are deleted.', integerField()),
      consent: consentField,
    }),
    answer: z.strictObject({
      partition: nodeIdOrPartitionField(),
      logStart: withDescription('The new log start offset.', integerField()),
      deleted: withDescription('The number of deleted offsets.', integerField()),
    }),
    errors: [...UNKNOWN, 'OFFSET_OUT_OF_RANGE', 'POLICY_VIOLATION', 'CONSENT_REQUIRED'],
  },
} as const satisfies Readonly<Record<string, Operation>>
