// Operations that produce records, and read them by offset, timestamp or content.

import * as z from 'zod/mini'
import { PRIMITIVE_FORMATS } from '../../../base/primitive-formats.ts'
import { AclOperation } from '../../../security/rights.ts'
import { about, index, jsonBytes, named, text, whole } from '../fields.ts'
import type { Operation } from '../operation.ts'

const MIB = 1024 * 1024
export const RECORDS_DEFAULT = 50
export const RECORDS_MAX = 500
/** The maximum size of keys, values and headers in one response. The first record is returned regardless of its size. */
export const ANSWER_BYTES_MAX = 4 * MIB
/** The maximum number of bytes that one request scans. */
export const SCAN_BYTES_MAX = 32 * MIB
/** The maximum number of records plus headers in one batch. Each becomes an object, and a few compressed kilobytes can hold millions. */
export const BATCH_PARTS_MAX = 500_000
export const SCAN_MS_MAX = 2_000
/** The maximum total length of the decoded keys and values in one response. */
export const DECODED_CHARACTERS_MAX = 16 * MIB

const time = (): z.ZodMiniString => z.string().check(z.minLength(1), z.maxLength(40))

const offsets = (): z.ZodMiniString => z.string().check(z.regex(/^\d{1,10}:\d{1,15}(,\d{1,10}:\d{1,15})*$/))

const format = (description: string) => about(description, z.optional(z.enum(PRIMITIVE_FORMATS)))

const header = z.strictObject({
  key: z.string(),
  keyBase64: about('The exact bytes of a key that is not valid UTF-8.', z.optional(z.string())),
  value: jsonBytes,
})

const decoded = named(
  'Decoded',
  z.strictObject({
    id: about('The schema id that the record names.', z.optional(whole())),
    guid: about('The schema GUID that the record names instead of an id.', z.optional(z.string())),
    type: z.optional(z.enum(['AVRO', 'PROTOBUF', 'JSON'])),
    format: format('The format that was asked for, instead of a schema.'),
    subject: about('A subject that has the schema.', z.optional(z.string())),
    version: z.optional(whole()),
    message: about('The full name of the Protobuf message.', z.optional(z.string())),
    json: about('The content as JSON text, which keeps 64-bit numbers exact.', z.optional(z.string())),
    warning: about('Why `json` may be wrong.', z.optional(z.string())),
    error: about('Why `json` is absent.', z.optional(z.string())),
  }),
)

const record = named(
  'Record',
  z.strictObject({
    partition: index(),
    offset: whole(),
    timestampMs: about('Milliseconds since 1970; -1 if the record has no timestamp.', z.int()),
    exactTimestamp: about(
      'The digits of a timestamp beyond 2^53, for which `timestampMs` is the nearest safe integer.',
      z.optional(z.string()),
    ),
    key: jsonBytes,
    value: jsonBytes,
    headers: z.array(header),
    compression: z.enum(['none', 'gzip', 'snappy', 'lz4', 'zstd']),
    keyBytes: whole(),
    valueBytes: whole(),
    keyDecoded: z.optional(decoded),
    valueDecoded: z.optional(decoded),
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
      'Give one of the parameters `offset`, `time`, `from` and `latest` as the starting point; the default is ' +
        `\`latest=${RECORDS_DEFAULT}\`.`,
      'Records read from several partitions are merged by timestamp. A record is returned if it passes every filter given.',
      '',
      `Records are never truncated. A response holds at most ${ANSWER_BYTES_MAX / MIB} MiB of records, or a single larger record.`,
      `One request stops scanning after ${SCAN_BYTES_MAX / MIB} MiB or ${SCAN_MS_MAX / 1000} seconds, whichever comes first.`,
      `A batch with more than ${BATCH_PARTS_MAX} records and headers is refused with status 413; read it with a Kafka consumer.`,
      'To continue reading, pass the `next` value of the response',
      'as the `from` parameter; at the end of the topic, repeating that request returns new records. To page backwards',
      'from the newest records, pass the `older` value of the response as the `before` parameter.',
    ].join('\n'),
    query: z.strictObject({
      partition: about('The partition to read; by default, all partitions are read.', z.optional(index())),
      offset: about('Start at this offset, or at the log start offset if that is higher.', z.optional(whole())),
      time: about(
        'Start at the first record with this timestamp or a later one: ISO 8601, or milliseconds since 1970.',
        z.optional(time()),
      ),
      from: about(
        'The offsets to start at, as partition:offset pairs like the `next` value of a response: `0:120,1:98`. Only the ' +
          'partitions listed in `from` are read.',
        z.optional(offsets()),
      ),
      latest: about(
        'How many of the newest records to return. With a filter and `latest=N`, only about the last N records of each partition ' +
          'are searched for matching records.',
        z.optional(whole(1, RECORDS_MAX)),
      ),
      before: about(
        'Makes `latest` return the newest records below the given offsets, which are partition:offset pairs like the `older` ' +
          'value of a response. Only the partitions listed in `before` are read.',
        z.optional(offsets()),
      ),
      until: about('Stop before the first record with this timestamp or a later one.', z.optional(time())),
      isolation: about(
        'With `read_committed`, the default, each partition ends at its last stable offset, and the records of aborted ' +
          'transactions are skipped. `read_uncommitted` returns every record up to the high watermark.',
        z._default(z.enum(['read_committed', 'read_uncommitted']), 'read_committed'),
      ),
      limit: about(
        `The maximum number of records; default ${RECORDS_DEFAULT}, or the value of \`latest\`.`,
        z.optional(whole(1, RECORDS_MAX)),
      ),
      key: about('Only records with exactly this key.', z.optional(z.string())),
      contains: about(
        'Only records whose key or value contains this text, also if JSON escapes it; case-sensitive.',
        z.optional(text(1000)),
      ),
      headerKey: about('Only records that have a header with exactly this key.', z.optional(z.string())),
      headerValue: about(
        'Only records that have a header with exactly this value; if `headerKey` is also given, the same header must match both.',
        z.optional(z.string()),
      ),
      jsonPath: about(
        'Only records whose value is JSON and has a field at this path, such as `order.id`, `items[0].sku`, `["name.with.dots"]`. ' +
          'The path `.` is the whole value, also if it is plain text. Without `jsonValue`, it may be a condition such as `total>100`, ' +
          'with `=`, `!=`, or for numbers `<`, `<=`, `>`, `>=`.',
        z.optional(text(1000)),
      ),
      jsonValue: about(
        'The value that the JSON field selected by `jsonPath` must have: a string, a number (compared exactly), ' +
          '`true`, `false` or `null`. It may begin with an operator, as in `>100`; double quotes make it a plain string.',
        z.optional(z.string()),
      ),
      jsonIn: about('Where `jsonPath` looks; by default, in the value.', z.optional(z.enum(['value', 'key']))),
      decode: about(
        'With `true`, a key or value that names a schema of the registry also comes as `keyDecoded` or `valueDecoded`, and the ' +
          'filters apply to its JSON. The caller needs Read on a subject that has the schema, and on the subjects that it references.',
        z.optional(z.enum(['true', 'false'])),
      ),
      keyFormat: format(
        "Decodes keys that one of Kafka's standard serializers wrote, as `keyDecoded`, instead of using the registry. The filters " +
          'apply to the result. With `string`, keys are not decoded.',
      ),
      valueFormat: format('The same for values.'),
    }),
    answer: z.strictObject({
      records: z.array(record),
      next: about(
        'The next offset of each partition; pass this value as the `from` parameter to continue reading.',
        z.string(),
      ),
      older: about(
        'In a response to `latest`, the offsets to pass as the `before` parameter to get the preceding records; null if ' +
          'there are no older records.',
        z.nullable(z.string()),
      ),
      atEnd: about(
        'Whether the scan reached the end of every partition. If `atEnd` is false in a response to `latest`, records newer ' +
          'than the returned ones exist, so ask for fewer records.',
        z.boolean(),
      ),
      scanned: about('The number of records scanned.', whole()),
      undecoded: about(
        'The number of scanned records that failed to decode, so that the filters saw their raw bytes. Absent if there are none.',
        z.optional(whole()),
      ),
      untested: about(
        'The scanned records that `key`, `contains` or `headerValue` rejected, and whose bytes are not text. Absent if there are none.',
        z.optional(
          z.strictObject({
            encoded: about('The value names a schema; give `decode=true`.', whole()),
            binaryKeys: about('Give `keyFormat` or `decode=true`.', whole()),
            binaryValues: about('Give `valueFormat`.', whole()),
            binaryHeaders: whole(),
          }),
        ),
      ),
      field: about(
        'With `jsonPath`: what became of the scanned records that passed the other filters. Each is counted once.',
        z.optional(
          z.strictObject({
            tested: about('The condition was true or false.', whole()),
            noField: about('Null, or JSON without the field.', whole()),
            notComparable: about('The field has a type that the operator does not take.', whole()),
            notJson: about('Text that is not a JSON object or array.', whole()),
            binary: whole(),
            encoded: about('Names a schema, and was not decoded.', whole()),
            example: about('What the field holds in a record that did not match, shortened.', z.optional(z.string())),
            similarPath: about(
              'A path that the records have, if the given one never occurred.',
              z.optional(z.string()),
            ),
          }),
        ),
      ),
    }),
    errors: ['UNKNOWN_TOPIC_OR_PARTITION'],
  },
  produce: {
    method: 'POST',
    path: '/topics/{name}/records',
    quota: 'produce',
    audit: 'none',
    needs: { named: { topic: AclOperation.write } },
    subject: 'Records',
    summary: 'Produces a record',
    details:
      'The record is durable when the response arrives. A request is limited to 64 KiB; use a Kafka client for larger records.',
    body: z.strictObject({
      partition: about('By default, the partition is chosen by the record key.', z.optional(index())),
      key: z.optional(z.nullable(z.string())),
      value: about('A null value is a tombstone, which deletes the key in a compacted topic.', z.nullable(z.string())),
      headers: z.optional(z.array(z.strictObject({ key: z.string(), value: z.nullable(z.string()) }))),
      base64: about(
        'The key, the value and the header values are base64 instead of text.',
        z._default(z.boolean(), false),
      ),
      valueSchema: about(
        'Encodes the value, which is JSON text, with the latest version of this subject. The caller needs Read on the subject.',
        z.optional(text(1000)),
      ),
      valueMessage: about('The Protobuf message; by default, the first of the schema.', z.optional(text(1000))),
      valueFormat: format(
        "Encodes the value as one of Kafka's standard serializers does. With `string`, it is written as it is.",
      ),
      keySchema: about('As `valueSchema`. A string key needs no quotes.', z.optional(text(1000))),
      keyMessage: z.optional(text(1000)),
      keyFormat: format('As `valueFormat`.'),
    }),
    answer: z.strictObject({
      partition: index(),
      offset: whole(),
      timestampMs: z.int(),
      warnings: about(
        'Present if the key or value was written with neither a schema nor a format, although the registry has the subject ' +
          '`TOPIC-key` or `TOPIC-value`.',
        z.optional(z.array(z.string())),
      ),
    }),
    status: 201,
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_RECORD', 'MESSAGE_TOO_LARGE', 'TIMED_OUT'],
  },
} as const satisfies Readonly<Record<string, Operation>>
