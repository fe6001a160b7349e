// The operation that returns the latest record of a key.

import * as z from 'zod/mini'
import { KEY_INDEX_CONFIG } from '#foundation/base/config/topic/key-index-configs.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { integerField, nodeIdOrPartitionField, textField, withDescription } from '../fields.ts'
import type { Operation } from '../operation.ts'
import { unframedFields } from '../unframed-fields.ts'
import { primitiveFormatField, recordOperations } from './records.ts'

const flagField = (description: string) => withDescription(description, z.optional(z.enum(['true', 'false'])))
const { valueSchema, valueMessage } = unframedFields()

export const keyOperations = {
  latestRecord: {
    method: 'GET',
    path: '/topics/{name}/keys/{key}',
    quota: 'fetch',
    needs: { named: { topic: AclOperation.read } },
    subject: 'Records',
    summary: 'Returns the latest committed record of a key',
    details: `The topic needs \`${KEY_INDEX_CONFIG}=true\`. See [key lookups](../guides/key-lookup.md#answers).`,
    query: z.strictObject({
      partition: withDescription('The only partition to ask; by default, all.', z.optional(nodeIdOrPartitionField())),
      partitioner: withDescription(
        "Asks only the partition that Java's default partitioner chooses.",
        z.optional(z.enum(['murmur2'])),
      ),
      stale: flagField('The leader neither confirms its leadership nor waits for open transactions.'),
      base64: flagField('The key is given in base64.'),
      keyFormat: primitiveFormatField('Encodes the key.'),
      keySchema: withDescription(
        'A subject whose schema encodes the key, which is then JSON. By default, a key that is not found as text is ' +
          'encoded with the subject `TOPIC-key`, if that exists.',
        z.optional(textField(1000)),
      ),
      keyVersion: withDescription('With `keySchema`, the version; by default the latest.', z.optional(integerField(1))),
      keyMessage: withDescription(
        'With `keySchema`, the Protobuf message; by default the first.',
        z.optional(textField(1000)),
      ),
      decode: flagField('As for a page of records.'),
      valueFormat: primitiveFormatField('As for a page of records.'),
      valueSchema,
      valueMessage,
    }),
    answer: recordOperations.records.answer.shape.records.def.element,
    errors: [
      'KEY_NOT_FOUND',
      'UNKNOWN_TOPIC_OR_PARTITION',
      'INVALID_CONFIG',
      'OFFSET_NOT_AVAILABLE',
      'UNSTABLE_OFFSET_COMMIT',
    ],
  },
} as const satisfies Readonly<Record<string, Operation>>
