// Operations on the Iceberg tables into which a separate writer process copies topics. The *built-in catalog* is the
// Iceberg catalog that the cluster itself keeps.

import * as z from 'zod/mini'
import { ICEBERG_GAPS_MAX, ICEBERG_STATES } from '#foundation/base/features/iceberg-table.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { integerField, namedSchema, nodeIdOrPartitionField, textField, withDescription } from '../fields.ts'
import type { Operation } from '../operation.ts'

const optionalText = (description: string) => withDescription(description, z.nullable(z.string()))

const tableRow = namedSchema(
  'IcebergTable',
  z.strictObject({
    topic: z.string(),
    topicId: z.string(),
    tableId: optionalText('Null until a writer has created the table.'),
    namespace: withDescription(
      'In the built-in catalog: `chronik`, or `chronik_deleted` once the topic is deleted.',
      z.string(),
    ),
    name: z.string(),
    // With `raw`, keys and values are binary columns. With `schema`, the value's fields are columns too.
    mode: z.enum(['off', 'raw', 'schema']),
    state: withDescription('See `problem`.', z.enum(ICEBERG_STATES)),
    problem: withDescription(
      'Why the table is waiting, blocked or stopped.',
      z.nullable(z.strictObject({ kind: z.string(), message: z.string(), remedy: z.string() })),
    ),
    catalog: optionalText('The URL of the external catalog that has the table; null for the built-in one.'),
    location: optionalText("The URL of the table's folder."),
    metadataLocation: optionalText('The current metadata file; null in an external catalog.'),
    writer: optionalText('The running writer that has the table.'),
    generation: withDescription('Grows whenever a writer takes the table.', integerField()),
    committedAtMs: withDescription('The latest commit, in milliseconds since 1970.', z.nullable(integerField())),
    lag: withDescription(
      'Committed offsets that the table lacks; null if a leader does not respond, or the mode is off.',
      z.nullable(integerField()),
    ),
    undecodableRecords: withDescription('Rows with `_kafka_error`.', integerField()),
    gapCount: integerField(),
    missedOffsets: withDescription('Offsets that were deleted before the table had them.', integerField()),
    gaps: withDescription(
      `The latest ${ICEBERG_GAPS_MAX} ranges of missed offsets; \`to\` is exclusive.`,
      z.array(z.strictObject({ partition: nodeIdOrPartitionField(), from: integerField(), to: integerField() })),
    ),
    gapRemedy: optionalText('What to do about the gaps, if there are any.'),
    warnings: withDescription(
      'Why queries may mislead although the table is written, such as `diverted-columns` or `missed-tombstones`.',
      z.array(z.strictObject({ kind: z.string(), message: z.string(), remedy: z.string() })),
    ),
    notes: withDescription(
      'What else to know about the table, without a known fault, such as `late-start` or `topic-deleted`.',
      z.array(z.strictObject({ kind: z.string(), message: z.string(), remedy: z.string() })),
    ),
    partitions: withDescription(
      'Only if the request names a topic. `offset` is the first one that the table lacks.',
      z.array(
        z.strictObject({
          partition: nodeIdOrPartitionField(),
          offset: z.nullable(integerField()),
          lag: z.nullable(integerField()),
        }),
      ),
    ),
  }),
)

const DELETED = 'The table of a deleted topic needs Alter on the cluster instead.'

export const icebergOperations = {
  icebergStatus: {
    method: 'GET',
    path: '/iceberg',
    quota: 'request',
    needs: {
      each: { topic: [AclOperation.describe, AclOperation.read], cluster: [AclOperation.describe, AclOperation.alter] },
    },
    subject: 'Topics',
    summary: 'Lists the Iceberg tables, and the topics that wait for one, sorted by topic',
    details: `A table needs Describe on its topic, and a writer's message about a problem needs Read. ${DELETED}`,
    query: z.strictObject({ topic: withDescription('Only this topic.', z.optional(textField())) }),
    answer: z.strictObject({
      warehouse: optionalText(
        'Where new tables are stored. Like `writers`, it needs Describe on the cluster or on a listed table.',
      ),
      writers: withDescription('The running writers.', z.array(z.string())),
      tables: z.array(tableRow),
    }),
  },
  dropIcebergTable: {
    method: 'DELETE',
    path: '/iceberg/tables/{tableId}',
    quota: 'request',
    audit: { action: 'iceberg.drop' },
    needs: { each: { topic: [AclOperation.describe, AclOperation.delete], cluster: [AclOperation.alter] } },
    subject: 'Topics',
    summary: 'Removes an Iceberg table from the built-in catalog and the status, and leaves its files',
    details: `It needs Delete on the topic. ${DELETED} A table in an external catalog stays there.`,
    answer: z.strictObject({
      topic: z.string(),
      location: optionalText('The folder with the files, which you may now delete.'),
      isRestarting: withDescription('True if the mode is on, so that a writer starts a new table.', z.boolean()),
    }),
    errors: ['NOT_FOUND'],
  },
} as const satisfies Readonly<Record<string, Operation>>
