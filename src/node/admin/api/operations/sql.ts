// Operations that run SQL queries and text searches over topics.

import * as z from 'zod/mini'
import { PRIMITIVE_FORMATS } from '#foundation/base/text/primitive-formats.ts'
import { HTTP_BODY_BYTES_MAX } from '#foundation/env/http.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { integerField, nodeIdOrPartitionField, textField, withDescription } from '../fields.ts'
import type { Operation } from '../operation.ts'
import { unframedFields } from '../unframed-fields.ts'

const COLUMN_OVERRIDES_MAX = 100

const format = (description: string) => withDescription(description, z.optional(z.enum(PRIMITIVE_FORMATS)))

const decodingFields = () => ({
  keyFormat: format('Decodes `_kafka_key`, instead of using the registry.'),
  valueFormat: format('The same for `_kafka_value`.'),
  headerFormat: format('The same for the headers that are not text.'),
  // The fields that name the schema of Protobuf records without a schema id.
  ...unframedFields(),
})

const limitField = () =>
  withDescription(
    'Truncates the result to this many rows, or to `chronik.sql.result.rows.max` if that is lower. Without it, more rows are an error.',
    z.optional(integerField(1)),
  )

const request = z.strictObject({
  query: withDescription('One query, in which topics are tables.', textField(HTTP_BODY_BYTES_MAX)),
  columns: withDescription(
    'Columns to add, or whose inferred type to override.',
    z.optional(
      z
        .array(
          z.strictObject({
            name: textField(1000),
            type: withDescription('A DuckDB type, such as `DOUBLE`.', textField(1000)),
            topic: withDescription('Default: every topic of the query.', z.optional(textField())),
          }),
        )
        .check(z.maxLength(COLUMN_OVERRIDES_MAX)),
    ),
  ),
  ...decodingFields(),
  explain: withDescription('Returns the columns and the offset ranges, but no rows.', z.optional(z.boolean())),
  limit: limitField(),
})

const searchRequest = z.strictObject({
  topic: textField(),
  words: withDescription('Up to 32 words and "quoted phrases".', textField(HTTP_BODY_BYTES_MAX)),
  sinceMs: withDescription('The lowest timestamp of a hit, in Unix milliseconds.', z.optional(integerField())),
  untilMs: withDescription('Hits have a timestamp below this.', z.optional(integerField())),
  partitions: withDescription('Default: all.', z.optional(z.array(nodeIdOrPartitionField()).check(z.minLength(1)))),
  ...decodingFields(),
  limit: limitField(),
})

const column = z.strictObject({
  name: z.string(),
  type: withDescription("DuckDB's name of the type, such as `DECIMAL(10,2)`.", z.string()),
  kind: withDescription(
    'A `number` has all its digits, or is `NaN`, `Infinity` or `-Infinity`. A `timestamp` is ISO 8601 in UTC, ' +
      '`binary` is base64, and `json` is the JSON text of a JSON value, list, struct or map.',
    z.enum(['number', 'boolean', 'timestamp', 'binary', 'json', 'text']),
  ),
})

const partitionFields = () => ({ topic: z.string(), partition: nodeIdOrPartitionField() })

const result = z.strictObject({
  columns: z.array(column),
  rows: withDescription(
    'Cells are text, so that 64-bit integers and decimals stay exact.',
    z.array(z.array(z.nullable(z.string()))),
  ),
  truncated: withDescription('Whether `limit` cut the result short.', z.boolean()),
  ranges: withDescription(
    'The offsets that the query covers, from `start` up to but not including `end`.',
    z.array(z.strictObject({ ...partitionFields(), start: integerField(), end: integerField() })),
  ),
  heldBack: withDescription(
    'The partitions with an open transaction. Its records do not count, but the committed records after them do.',
    z.array(z.strictObject({ ...partitionFields(), lastStableOffset: integerField(), highWatermark: integerField() })),
  ),
  scannedRecords: integerField(),
  fetchedBytes: integerField(),
  undecodableRecords: withDescription('Their fields are null, and `_kafka_error` says why.', integerField()),
  undecodable: withDescription(
    'The first few undecodable records.',
    z.array(z.strictObject({ ...partitionFields(), offset: integerField(), error: z.string() })),
  ),
  binaryRecords: withDescription(
    'Records with a binary key, value or header that the query searched or compared as text. See `warnings`.',
    integerField(),
  ),
  warnings: z.array(z.string()),
  elapsedMs: integerField(),
})

const SCAN_ERRORS = [
  'INVALID_QUERY',
  'QUERY_FAILED',
  'QUERY_LIMIT_EXCEEDED',
  'SQL_DISABLED',
  'UNKNOWN_TOPIC_OR_PARTITION',
  'QUERY_DATA_CHANGED',
  'TOO_MANY_QUERIES',
  'SQL_ENGINE_FAILED',
  'QUERY_UNAVAILABLE',
] as const

export const sqlOperations = {
  sqlSettings: {
    method: 'GET',
    path: '/sql',
    quota: 'request',
    needs: 'nothing',
    subject: 'SQL',
    summary: 'Tells whether this node runs queries, and their limits',
    answer: z.strictObject({
      enabled: withDescription('The value of `chronik.sql.enable`.', z.boolean()),
      limits: z.strictObject({ timeMs: integerField(), rows: integerField(), resultBytes: integerField() }),
    }),
  },
  sql: {
    method: 'POST',
    path: '/sql',
    quota: 'fetch',
    // The handler writes the audit record itself, and checks the ACL operations under `each` for every topic.
    audit: 'handler',
    needs: { each: { topic: [AclOperation.read] } },
    subject: 'SQL',
    summary: 'Runs a query over topics',
    details:
      'See [SQL on the nodes](sql.md#sql-on-the-nodes). Closing the connection cancels the query. ' +
      '`QUERY_LIMIT_EXCEEDED` has the field `limit`: `time`, `memory`, `rows` or `result`.',
    body: request,
    answer: result,
    errors: [...SCAN_ERRORS, 'SQL_ENGINE_MISSING'],
  },
  searchTopic: {
    method: 'POST',
    path: '/search',
    quota: 'fetch',
    audit: 'handler',
    needs: { each: { topic: [AclOperation.read] } },
    subject: 'SQL',
    summary: 'Finds the records of a topic that contain some words',
    details:
      'It matches as `chronik search` does, and has its columns. It needs no DuckDB, and an undecodable record is ' +
      'no error. In all else, it is a query.',
    body: searchRequest,
    answer: result,
    errors: SCAN_ERRORS,
  },
} as const satisfies Readonly<Record<string, Operation>>
