// The operation that stores a raw request body, and those that manage the webhook secrets with which senders sign it.

import * as z from 'zod/mini'
import { WEBHOOK_PARAMETERS_LENGTH_MAX } from '#foundation/base/config/topic/webhook-configs.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { WEBHOOK_OVERLAP_MS, WEBHOOK_SCHEMES, WEBHOOK_SECRET_LENGTH } from '#foundation/security/webhooks/webhook.ts'
import { EVENTS_ROUTE } from '../../api-path.ts'
import { integerField, namedSchema, nodeIdOrPartitionField, textField, withDescription } from '../fields.ts'
import type { Operation } from '../operation.ts'

const subject = 'Users, ACLs and quotas'
const OPTION_LENGTH_MAX = 1_000

const secretField = withDescription(
  `As the sender shows it, with ${WEBHOOK_SECRET_LENGTH.min} to ${WEBHOOK_SECRET_LENGTH.max} characters. No operation returns it.`,
  z.string(),
)

const webhook = namedSchema(
  'Webhook',
  z.strictObject({
    topic: z.string(),
    scheme: z.enum(WEBHOOK_SCHEMES),
    createdMs: withDescription('When the current secret was set.', z.number()),
    by: withDescription('The principal that set it.', z.string()),
    previousExpiresMs: withDescription(
      'Until when the previous secret is accepted too; null if it is not.',
      z.nullable(z.number()),
    ),
  }),
)

const NEEDS_TO_GRANT = { each: { topic: [AclOperation.alterConfigs, AclOperation.write] } } as const
const ERRORS = ['UNKNOWN_TOPIC_OR_PARTITION', 'UNSUPPORTED_VERSION', 'NO_LEADER', 'TIMED_OUT'] as const

export const postEventOperations = {
  postEvents: {
    method: 'POST',
    path: EVENTS_ROUTE,
    quota: 'produce',
    audit: 'none',
    needs: { named: { topic: AclOperation.write } },
    subject: 'Records',
    summary: 'Stores a raw body or a webhook',
    details:
      'The body becomes one record, or one a line with `application/x-ndjson`. See [posting events](webhooks.md).',
    rawBody: true,
    query: z.strictObject({
      key: withDescription('The key of every record.', z.optional(z.string())),
      keyHeader: withDescription('Takes the key from this HTTP header.', z.optional(textField(OPTION_LENGTH_MAX))),
      keyPointer: withDescription(
        'Takes the key from this JSON pointer into each event, such as `/customer/id`.',
        z.optional(textField(OPTION_LENGTH_MAX)),
      ),
      keyOptional: withDescription(
        'Stores an event that lacks that header or field without a key, instead of refusing the request.',
        z._default(z.boolean(), false),
      ),
      headers: withDescription(
        'The HTTP headers to store as record headers, comma-separated.',
        z.optional(textField(OPTION_LENGTH_MAX)),
      ),
    }),
    answer: z.strictObject({
      stored: integerField(),
      duplicates: withDescription('Present if an earlier delivery has stored some events.', z.optional(integerField())),
      records: withDescription(
        'One for each event, in order. A duplicate has the offset -1.',
        z.array(z.strictObject({ partition: nodeIdOrPartitionField(), offset: z.int() })),
      ),
    }),
    hasBoundedAnswer: true,
    status: 201,
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_RECORD', 'MESSAGE_TOO_LARGE', 'TIMED_OUT'],
  },
  webhooks: {
    method: 'GET',
    path: '/cluster/webhooks',
    quota: 'request',
    needs: { each: { topic: [AclOperation.describeConfigs] } },
    subject,
    summary: 'Lists the topics that have a webhook secret',
    answer: z.strictObject({ webhooks: z.array(webhook) }),
  },
  setWebhook: {
    method: 'POST',
    path: '/cluster/webhooks/set',
    quota: 'request',
    audit: { action: 'webhook.set', input: ['topic', 'scheme'] },
    needs: NEEDS_TO_GRANT,
    subject,
    summary: "Sets a topic's webhook secret",
    details: 'Any earlier secret of the topic ends at once.',
    body: z.strictObject({
      topic: textField(),
      scheme: z.enum(WEBHOOK_SCHEMES),
      secret: secretField,
      parameters: withDescription(
        'The key and headers of signed posts, as the query string that their URL then need not have, or `none`.',
        z.optional(textField(WEBHOOK_PARAMETERS_LENGTH_MAX)),
      ),
    }),
    answer: webhook,
    errors: ['INVALID_REQUEST', ...ERRORS],
  },
  rotateWebhook: {
    method: 'POST',
    path: '/cluster/webhooks/rotate',
    quota: 'request',
    audit: { action: 'webhook.rotate', input: ['topic', 'overlapMs'] },
    needs: NEEDS_TO_GRANT,
    subject,
    summary: 'Replaces a webhook secret, and accepts both for a time',
    body: z.strictObject({
      topic: textField(),
      secret: secretField,
      overlapMs: withDescription(
        'How long the replaced secret stays valid; by default a day.',
        z._default(integerField(0, WEBHOOK_OVERLAP_MS.max), WEBHOOK_OVERLAP_MS.default),
      ),
    }),
    answer: webhook,
    errors: ['INVALID_REQUEST', 'RESOURCE_NOT_FOUND', ...ERRORS],
  },
  removeWebhook: {
    method: 'POST',
    path: '/cluster/webhooks/remove',
    quota: 'request',
    audit: { action: 'webhook.remove', input: ['topic', 'onlyPrevious'] },
    needs: { each: { topic: [AclOperation.alterConfigs] } },
    subject,
    summary: "Removes a topic's webhook secrets",
    body: z.strictObject({
      topic: textField(),
      onlyPrevious: withDescription('Ends a rotation, and keeps the current secret.', z._default(z.boolean(), false)),
    }),
    answer: z.strictObject({ webhook: withDescription('What remains, if anything.', z.nullable(webhook)) }),
    errors: ['RESOURCE_NOT_FOUND', ...ERRORS],
  },
} as const satisfies Readonly<Record<string, Operation>>
