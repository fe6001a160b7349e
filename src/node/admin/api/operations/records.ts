// Operations that read records by offset, timestamp or content.

import * as z from 'zod/mini'
import { PRIMITIVE_FORMATS } from '#foundation/base/text/primitive-formats.ts'
import { BATCH_RECORDS_AND_HEADERS_MAX } from '#foundation/records/batch-header.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import {
  withDescription,
  nodeIdOrPartitionField,
  jsonBytesSchema,
  namedSchema,
  textField,
  integerField,
} from '../fields.ts'
import type { Operation } from '../operation.ts'
import { unframedFields } from '../unframed-fields.ts'

const MIB = 1024 * 1024
export const RECORDS_PER_PAGE_DEFAULT = 50
export const RECORDS_PER_PAGE_MAX = 5_000
/**
 * The maximum size of keys, values and headers in one response. The first record is returned regardless of its size.
 */
export const RECORDS_RESPONSE_BYTES_MAX = 4 * MIB
/** The maximum number of bytes that one request scans. */
export const SCAN_BYTES_MAX = 32 * MIB
export const SCAN_MS_MAX = 2_000
/** The maximum total length of the decoded keys and values in one response. */
export const DECODED_CHARACTERS_MAX = 16 * MIB

const time = (): z.ZodMiniString => z.string().check(z.minLength(1), z.maxLength(40))

export const partitionOffsetsField = (): z.ZodMiniString =>
  z.string().check(z.regex(/^\d{1,10}:\d{1,15}(,\d{1,10}:\d{1,15})*$/))

export const primitiveFormatField = (description: string) =>
  withDescription(description, z.optional(z.enum(PRIMITIVE_FORMATS)))

const header = z.strictObject({
  key: z.string(),
  keyBase64: withDescription('The exact bytes of a key that is not valid UTF-8.', z.optional(z.string())),
  value: jsonBytesSchema,
})

const decoded = namedSchema(
  'Decoded',
  z.strictObject({
    id: withDescription('The schema id that the record names.', z.optional(integerField())),
    guid: withDescription('The schema GUID that the record names instead of an id.', z.optional(z.string())),
    type: z.optional(z.enum(['AVRO', 'PROTOBUF', 'JSON'])),
    format: primitiveFormatField('Given instead of a schema.'),
    subject: withDescription('A subject that has the schema.', z.optional(z.string())),
    version: z.optional(integerField()),
    message: withDescription('The full name of the Protobuf message.', z.optional(z.string())),
    json: withDescription('The content as JSON text, which keeps 64-bit numbers exact.', z.optional(z.string())),
    warning: withDescription('Why `json` may be wrong.', z.optional(z.string())),
    error: withDescription('Why `json` is absent.', z.optional(z.string())),
  }),
)

export const storedRecordFields = {
  partition: nodeIdOrPartitionField(),
  offset: integerField(),
  timestampMs: withDescription('Milliseconds since 1970; -1 if the record has no timestamp.', z.int()),
  exactTimestamp: withDescription(
    'The digits of a timestamp beyond 2^53, for which `timestampMs` is the nearest safe integer.',
    z.optional(z.string()),
  ),
  key: jsonBytesSchema,
  value: jsonBytesSchema,
  headers: z.array(header),
  compression: z.enum(['none', 'gzip', 'snappy', 'lz4', 'zstd']),
  keyBytes: integerField(),
  valueBytes: integerField(),
}

const record = namedSchema(
  'Record',
  z.strictObject({ ...storedRecordFields, keyDecoded: z.optional(decoded), valueDecoded: z.optional(decoded) }),
)

const gap = namedSchema(
  'RecordGap',
  z.strictObject({
    partition: nodeIdOrPartitionField(),
    reason: withDescription(
      '`trimmed`: retention or a deletion has removed unread records. `recreated`: the topic was deleted and created ' +
        'again. `lost`: an accepted loss or a rollback has removed records, and new ones reuse their offsets. `unlisted`: ' +
        'the partition was added, and is not read. `unverified`: the offset may not refer to this log, but is used. ' +
        '`unreadable`: a tail has skipped a batch with too many records and headers.',
      z.enum(['trimmed', 'recreated', 'lost', 'unlisted', 'unverified', 'unreadable']),
    ),
    offset: withDescription('Where the reader stood.', integerField()),
    resumedAt: withDescription('Where it goes on; null if it does not read the partition.', z.nullable(integerField())),
    missed: withDescription(
      'The offsets whose records the reader has or may have missed; null if there are none. `to` is exclusive, and null if unknown.',
      z.nullable(z.strictObject({ from: integerField(), to: z.nullable(integerField()) })),
    ),
    message: z.string(),
  }),
)

export const recordOperations = {
  records: {
    method: 'GET',
    path: '/topics/{name}/records',
    quota: 'fetch',
    needs: { named: { topic: AclOperation.read } },
    subject: 'Records',
    summary: 'Reads records of a topic, oldest first',
    details: [
      'Give `offset`, `time`, `from` or `latest` as the starting point; the default is ' +
        `\`latest=${RECORDS_PER_PAGE_DEFAULT}\`.`,
      'With a filter and none of them, the search goes back until it has a match, or must stop scanning.',
      'Partitions are merged by timestamp, and a record must pass every filter.',
      '',
      `A response holds at most ${RECORDS_RESPONSE_BYTES_MAX / MIB} MiB of records, ` + `or a single larger record.`,
      `One request stops scanning after ${SCAN_BYTES_MAX / MIB} MiB or ${SCAN_MS_MAX / 1000} seconds.`,
      `A batch with more than ${BATCH_RECORDS_AND_HEADERS_MAX} records and headers is refused with status 413; ` +
        `read it with a Kafka consumer.`,
      'To continue, pass `next` as `from`; at the end of the topic, that returns new records. To page backwards, pass `older` as `before`.',
      '',
      'Pass `next` and `older` unchanged, to any node. They then also identify the log that their offsets refer to: a reader of',
      'all partitions gets added partitions from their beginning, and `gaps` reports deleted or lost records and a recreated topic.',
      'That identity is stored in extra pairs of the first partition. If a partition occurs more than once, its last pair counts.',
    ].join('\n'),
    query: z.strictObject({
      partition: withDescription('The partition to read; by default, all.', z.optional(nodeIdOrPartitionField())),
      offset: withDescription(
        'Start at this offset, or at the log start offset if that is higher.',
        z.optional(integerField()),
      ),
      time: withDescription(
        'Start at the first record with this timestamp or a later one: ISO 8601, or milliseconds since 1970.',
        z.optional(time()),
      ),
      from: withDescription(
        'The offsets to start at, such as `0:120,1:98`. Only those partitions are read, unless it is the unchanged ' +
          '`next` of a reader of all partitions.',
        z.optional(partitionOffsetsField()),
      ),
      latest: withDescription(
        'How many of the newest records to return. With a filter and `latest=N`, about the last N records of each partition ' +
          'are searched, and as many more as it takes to reach the time of the oldest match. No match is returned before a newer one.',
        z.optional(integerField(1, RECORDS_PER_PAGE_MAX)),
      ),
      before: withDescription(
        'Makes `latest` return the newest records below these offsets, given as for `from`. Only those partitions ' +
          'are read.',
        z.optional(partitionOffsetsField()),
      ),
      until: withDescription('Stop before the first record with this timestamp or a later one.', z.optional(time())),
      isolation: withDescription(
        "As a consumer's `isolation.level`, but `read_committed` by default.",
        z._default(z.enum(['read_committed', 'read_uncommitted']), 'read_committed'),
      ),
      limit: withDescription(
        `The maximum number of records; default ${RECORDS_PER_PAGE_DEFAULT}, or the value of \`latest\`.`,
        z.optional(integerField(1, RECORDS_PER_PAGE_MAX)),
      ),
      key: withDescription(
        'Only records with exactly this key. `/keys/{key}` finds the latest one without a scan.',
        z.optional(z.string()),
      ),
      contains: withDescription(
        'Only records whose key or value contains this text, even if JSON escapes it; case-sensitive.',
        z.optional(textField(1000)),
      ),
      headerKey: withDescription('Only records that have a header with exactly this key.', z.optional(z.string())),
      headerValue: withDescription(
        'Only records that have a header with exactly this value; with `headerKey`, the same header must match both.',
        z.optional(z.string()),
      ),
      jsonPath: withDescription(
        'Only records whose JSON value has a field at this path, such as `order.id`. Without `jsonValue`, it may ' +
          'be [a condition](consume.md#selecting-records), such as `total>100`.',
        z.optional(textField(1000)),
      ),
      jsonValue: withDescription(
        'The value that this field must have: a string, a number (compared exactly), `true`, `false` or `null`. It ' +
          'may begin with an operator, as in `>100`; double quotes make it a plain string.',
        z.optional(z.string()),
      ),
      jsonIn: withDescription(
        'Where `jsonPath` looks; by default, in the value.',
        z.optional(z.enum(['value', 'key'])),
      ),
      decode: withDescription(
        'A key or value that names a schema of the registry also comes as `keyDecoded` or `valueDecoded`, and the ' +
          'filters apply to its JSON. That needs Read on a subject of the schema, and on its references.',
        z.optional(z.enum(['true', 'false'])),
      ),
      keyFormat: primitiveFormatField(
        'Decodes the keys, for the filters and `keyDecoded`, instead of using the registry.',
      ),
      valueFormat: primitiveFormatField('The same for values.'),
      // The fields that name the schema of Protobuf records without a schema id.
      ...unframedFields(),
    }),
    answer: z.strictObject({
      records: z.array(record),
      next: withDescription('The next offset of each partition, for `from`.', z.string()),
      older: withDescription(
        'With `latest`: the offsets for `before`; null if there are no older records.',
        z.nullable(z.string()),
      ),
      atEnd: withDescription(
        'Whether the scan reached the end of every partition. If it is false with `latest`, newer records exist, ' +
          'so ask for fewer.',
        z.boolean(),
      ),
      scanned: withDescription('The number of records scanned.', integerField()),
      unsearched: withDescription(
        'With a filter: the offsets that are left for further pages. Only if it is absent are there no further matches.',
        z.optional(integerField()),
      ),
      warning: withDescription(
        'Present if no record has matched, but the search is not complete.',
        z.optional(z.string()),
      ),
      gaps: withDescription(
        'What has happened to the topic since the cursor in `from` or `before` was returned.',
        z.optional(z.array(gap)),
      ),
      undecoded: withDescription(
        'Scanned records that failed to decode, so that the filters saw their raw bytes. Absent if there are none.',
        z.optional(integerField()),
      ),
      untested: withDescription(
        'The scanned records that `key`, `contains` or `headerValue` rejected, and whose bytes are not text. Absent if there are none.',
        z.optional(
          z.strictObject({
            encoded: withDescription('The value names a schema; give `decode=true`.', integerField()),
            binaryKeys: withDescription('Give `keyFormat` or `decode=true`.', integerField()),
            binaryValues: withDescription('Give `valueFormat`.', integerField()),
            binaryHeaders: integerField(),
          }),
        ),
      ),
      field: withDescription(
        'With `jsonPath`: what became of the scanned records that passed the other filters. Each is counted once.',
        z.optional(
          z.strictObject({
            tested: withDescription('The condition was true or false.', integerField()),
            noField: withDescription('Null, or JSON without the field.', integerField()),
            notComparable: withDescription('The field has a type that the operator does not take.', integerField()),
            notJson: withDescription('Text that is not a JSON object or array.', integerField()),
            binary: integerField(),
            encoded: withDescription('Names a schema, and was not decoded.', integerField()),
            example: withDescription(
              'What the field holds in a record that did not match, shortened.',
              z.optional(z.string()),
            ),
            similarPath: withDescription(
              'A path that the records have, if the given one never occurred.',
              z.optional(z.string()),
            ),
          }),
        ),
      ),
    }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION'],
  },
} as const satisfies Readonly<Record<string, Operation>>
