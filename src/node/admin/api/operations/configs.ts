// Operations on the configs of topics, groups and nodes.

import * as z from 'zod/mini'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { consentField } from '../consent.ts'
import { withDescription, nodeIdOrPartitionField, namedSchema, textField } from '../fields.ts'
import type { Operation } from '../operation.ts'

const configEntry = namedSchema(
  'ConfigEntry',
  z.strictObject({
    name: z.string(),
    value: withDescription('Null if it is a secret.', z.nullable(z.string())),
    default: withDescription('The value that applies if the config is not set anywhere.', z.nullable(z.string())),
    source: withDescription('Where the value comes from.', z.enum(['default', 'static', 'dynamic', 'topic', 'group'])),
    scope: withDescription(
      'Of a dynamic value: whether it is set for this node, or for the whole cluster.',
      z.optional(z.enum(['node', 'cluster'])),
    ),
    readOnly: withDescription('Whether the config can be set only at startup.', z.boolean()),
    type: z.enum(['boolean', 'int', 'long', 'double', 'string', 'list']),
    documentation: z.string(),
    unit: withDescription('Absent if the config has no unit.', z.optional(z.enum(['ms', 's', 'min', 'h', 'bytes']))),
    values: withDescription(
      'The allowed values, or those of the elements of a list. Absent if they are not enumerated.',
      z.optional(z.array(z.string())),
    ),
  }),
)

const configs = z.strictObject({ configs: z.array(configEntry) })

const changes = {
  set: withDescription('The configs to set.', z.optional(z.record(textField(), z.string()))),
  unset: withDescription('Names of configs whose override is removed.', z.optional(z.array(textField()))),
}

/** For the changes that may delete records. */
const previewedChanges = {
  ...changes,
  dryRun: withDescription('Only validates the change, and returns its warnings.', z.optional(z.boolean())),
  consent: consentField,
}

const changedConfigs = z.strictObject({
  ...configs.shape,
  warnings: withDescription(
    'What the change deletes, in records or bytes, and whether it leaves `chronik.value.schema.subject` unusable. ' +
      'Absent if there is nothing to warn of.',
    z.optional(z.array(z.string())),
  ),
  needsConsent: withDescription(
    'Present with `warnings`. Whether to ask a user first. False if the change is harmless, because the topics ' +
      'hold nothing that it could delete.',
    z.optional(z.boolean()),
  ),
})

const CONSENT = 'A change that deletes records needs `consent`.'
const ERRORS = ['INVALID_CONFIG', 'INVALID_REQUEST'] as const

export const configOperations = {
  topicConfigs: {
    method: 'GET',
    path: '/topics/{name}/configs',
    quota: 'request',
    needs: { named: { topic: AclOperation.describeConfigs } },
    subject: 'Configuration',
    summary: 'Describes every config of a topic, with its default and its meaning',
    answer: configs,
    errors: ['UNKNOWN_TOPIC_OR_PARTITION'],
  },
  changeTopicConfigs: {
    method: 'PATCH',
    path: '/topics/{name}/configs',
    quota: 'request',
    audit: { action: 'config.alter', input: ['set', 'unset'] },
    needs: { named: { topic: AclOperation.alterConfigs } },
    subject: 'Configuration',
    summary: 'Changes configs of a topic, all or none',
    details: CONSENT,
    body: z.strictObject(previewedChanges),
    answer: changedConfigs,
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', ...ERRORS, 'POLICY_VIOLATION', 'CONSENT_REQUIRED'],
  },
  groupConfigs: {
    method: 'GET',
    path: '/groups/{id}/configs',
    quota: 'request',
    needs: { named: { group: AclOperation.describeConfigs } },
    subject: 'Configuration',
    summary: 'Describes the effective configs of a group',
    details: 'Configs belong to the group id, so the group need not exist. They have no effect on a classic group.',
    answer: configs,
  },
  changeGroupConfigs: {
    method: 'PATCH',
    path: '/groups/{id}/configs',
    quota: 'request',
    audit: { action: 'config.alter', input: ['set', 'unset'] },
    needs: { named: { group: AclOperation.alterConfigs }, each: { topic: [AclOperation.write] } },
    subject: 'Configuration',
    summary: 'Changes configs of a group, all or none',
    body: z.strictObject(previewedChanges),
    answer: changedConfigs,
    errors: ERRORS,
  },
  configs: {
    method: 'GET',
    path: '/configs',
    quota: 'request',
    needs: { request: AclOperation.describeConfigs },
    subject: 'Configuration',
    summary: 'Describes the effective configs of a node',
    query: z.strictObject({
      node: withDescription('By default, the responding node.', z.optional(nodeIdOrPartitionField())),
    }),
    answer: configs,
    errors: ['UNKNOWN_NODE'],
  },
  changeConfigs: {
    method: 'PATCH',
    path: '/configs',
    quota: 'request',
    audit: { action: 'config.alter', input: ['node', 'set', 'unset'] },
    needs: { request: AclOperation.alterConfigs },
    subject: 'Configuration',
    summary: 'Changes configs of one node or of the whole cluster, all or none',
    details: `${CONSENT} The warnings name only topics that the caller may describe.`,
    body: z.strictObject({
      node: withDescription(
        'By default, the change applies to every node that has no value of its own.',
        z.optional(nodeIdOrPartitionField()),
      ),
      ...previewedChanges,
    }),
    answer: changedConfigs,
    errors: ['UNKNOWN_NODE', ...ERRORS, 'POLICY_VIOLATION', 'CONSENT_REQUIRED'],
  },
} as const satisfies Readonly<Record<string, Operation>>
