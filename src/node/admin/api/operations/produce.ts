// Operations that produce one record or a list.

import * as z from 'zod/mini'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { integerField, nodeIdOrPartitionField, textField, withDescription } from '../fields.ts'
import type { Operation } from '../operation.ts'
import { PRODUCE_BODY_BYTES_MAX, PRODUCE_RECORDS_MAX } from '../record-limits.ts'
import { primitiveFormatField } from './records.ts'

const SIZES =
  "A record may be as large as the topic's `max.message.bytes` allows, and the request body " +
  `${PRODUCE_BODY_BYTES_MAX / 1024 / 1024} MiB.`

export const encodingFields = {
  valueSchema: withDescription(
    'Encodes the value, which is JSON text, with the latest version of this subject. The caller needs Read on the subject.',
    z.optional(textField(1000)),
  ),
  valueVersion: withDescription(
    'The version of `valueSchema` to use instead of the latest, even a soft-deleted one.',
    z.optional(integerField(1)),
  ),
  valueMessage: withDescription(
    'The Protobuf message; by default, the first of the schema.',
    z.optional(textField(1000)),
  ),
  valueFormat: primitiveFormatField(
    'Encodes the value. Text with neither a schema nor a format is refused if the registry has the subject ' +
      '`TOPIC-value`.',
  ),
  keySchema: withDescription('As `valueSchema`. A string key needs no quotes.', z.optional(textField(1000))),
  keyVersion: withDescription('As `valueVersion`.', z.optional(integerField(1))),
  keyMessage: z.optional(textField(1000)),
  keyFormat: primitiveFormatField('As `valueFormat`.'),
}

const partition = withDescription(
  'By default, the partition is chosen by the record key.',
  z.optional(nodeIdOrPartitionField()),
)

export const requestBytesField = () =>
  z.nullable(z.union([z.string(), z.strictObject({ text: z.string() }), z.strictObject({ base64: z.string() })]))

export const requestRecordFields = {
  key: z.optional(requestBytesField()),
  value: requestBytesField(),
  headers: z.optional(
    z.array(
      z.strictObject({
        key: z.string(),
        keyBase64: withDescription('Replaces `key` with bytes that are not UTF-8.', z.optional(z.string())),
        value: requestBytesField(),
      }),
    ),
  ),
}

export const produceOperations = {
  produce: {
    method: 'POST',
    path: '/topics/{name}/records',
    quota: 'produce',
    audit: 'none',
    needs: { named: { topic: AclOperation.write } },
    subject: 'Records',
    summary: 'Produces a record',
    details: `The record is durable when the response arrives. ${SIZES}`,
    body: z.strictObject({
      partition,
      key: z.optional(z.nullable(z.string())),
      value: withDescription(
        'A null value is a tombstone, which deletes the key in a compacted topic.',
        z.nullable(z.string()),
      ),
      headers: z.optional(z.array(z.strictObject({ key: z.string(), value: z.nullable(z.string()) }))),
      base64: withDescription(
        'The key, the value and the header values are base64 instead of text.',
        z._default(z.boolean(), false),
      ),
      ...encodingFields,
    }),
    answer: z.strictObject({ partition: nodeIdOrPartitionField(), offset: integerField(), timestampMs: z.int() }),
    status: 201,
    hasBoundedAnswer: true,
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_RECORD', 'MESSAGE_TOO_LARGE', 'TIMED_OUT'],
  },
  produceBatch: {
    method: 'POST',
    path: '/topics/{name}/records/batch',
    quota: 'produce',
    audit: 'none',
    needs: { named: { topic: AclOperation.write } },
    subject: 'Records',
    summary: 'Produces a list of records',
    details: [
      'Status 200 means that every record is durable. Each is stored or refused on its own, so an error response has these results too.',
      'Its status is 504 if an outcome is unknown, and 503 if a retry could store more. Send only the records that failed again.',
      `The stored records of a partition keep their order. ${SIZES}`,
      '',
      'A key, value or header value is a string, `{"base64": "…"}`, `{"text": "…"}` or null. Give JSON as a ' +
        'string, which is',
      'stored byte for byte, so that 64-bit numbers stay exact.',
    ].join('\n'),
    body: z.strictObject({
      records: z.array(z.strictObject({ partition, ...requestRecordFields })).check(z.maxLength(PRODUCE_RECORDS_MAX)),
      ...encodingFields,
    }),
    answer: z.strictObject({
      stored: withDescription('Records that are durable.', integerField()),
      refused: withDescription('Records that certainly were not written.', integerField()),
      unknown: withDescription('Records that may have been written.', integerField()),
      results: withDescription(
        'One for each record, in order.',
        z.array(
          z.strictObject({
            status: z.enum(['stored', 'refused', 'unknown']),
            partition: z.optional(nodeIdOrPartitionField()),
            offset: z.optional(z.int()),
            timestampMs: z.optional(z.int()),
            code: withDescription('The error code of a record that is not stored.', z.optional(z.string())),
            message: z.optional(z.string()),
          }),
        ),
      ),
    }),
    hasBoundedAnswer: true,
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_RECORD', 'MESSAGE_TOO_LARGE', 'TIMED_OUT'],
  },
} as const satisfies Readonly<Record<string, Operation>>
