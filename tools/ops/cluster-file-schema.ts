// Generates the JSON Schema of cluster files, for editors and for the Helm chart's values. The compiler checks its keys against the
// reader's.

import type { AnyConfigDefinition, ConfigTable } from '#foundation/base/config/definition.ts'
import { groupConfigs } from '#foundation/base/config/group/group-configs.ts'
import { topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { type ACL_ENTRY_KEYS, ACL_RESOURCE_KEYS } from '#commands/cluster-file/acl-entries.ts'
import { clusterConfigs } from '#commands/cluster-file/cluster-configs.ts'
import type { QUOTA_ENTRY_KEYS } from '#commands/cluster-file/quota-entries.ts'
import type { TOPIC_ENTRY_KEYS, USER_ENTRY_KEYS } from '#commands/cluster-file/read-files.ts'
import { DECLARED_MODES, type REGISTRY_SETTING_KEYS } from '#commands/cluster-file/registry-settings.ts'
import type { SCHEMA_ENTRY_KEYS } from '#commands/cluster-file/schema-entries.ts'
import type { ClusterFileSection } from '#commands/cluster-file/spec.ts'
import { COMPATIBILITY_LEVELS, SCHEMA_TYPES } from '#foundation/schemas/schema.ts'
import { ACL_OPERATIONS } from '#foundation/security/acls/acl-binding.ts'
import { CLIENT_QUOTA_NAMES, CONNECTION_RATE_QUOTA } from '#foundation/security/client-quota.ts'
import { SCRAM_MECHANISMS } from '#foundation/security/sasl/scram-credential.ts'

type Schema = Readonly<Record<string, unknown>>
type Properties<Keys extends readonly string[]> = Readonly<Record<Keys[number], Schema>>

const text = (description: string): Schema => ({ description, type: 'string', minLength: 1 })
const count = (description: string): Schema => ({
  description,
  type: ['integer', 'string'],
  minimum: 1,
  pattern: '^[0-9]+$',
})
const entry = (properties: Properties<string[]>): Schema => ({
  type: ['object', 'null'],
  additionalProperties: false,
  properties,
})
const byName = (description: string, each: Schema): Schema => ({
  description,
  type: ['object', 'null'],
  additionalProperties: each,
})
const listOf = (description: string, items: Schema): Schema => ({ description, type: ['array', 'null'], items })
const oneOrList = (description: string, one: Schema = { type: 'string', minLength: 1 }): Schema => ({
  description,
  anyOf: [one, { type: 'array', minItems: 1, items: one }],
})
const requiring = (keys: readonly string[]): Schema[] => keys.map((key) => ({ required: [key] }))

/** Editors offer the words of the enum. The pattern accepts the other spellings that the reader does. */
function choice(words: readonly string[]): Schema {
  const anyCase = (word: string): string =>
    word
      .replaceAll(/[-_]|(?<=[a-z])(?=[A-Z])/g, '[-_]?')
      .replaceAll(/[a-z]/gi, (letter) => `[${letter.toLowerCase()}${letter.toUpperCase()}]`)
  return { type: 'string', anyOf: [{ enum: words }, { pattern: `^(${words.map(anyCase).join('|')})$` }] }
}

function valueSchema({ type, values, min, max }: AnyConfigDefinition): Schema {
  // The bounds of a 64-bit config are not safe integers.
  const bounds = {
    minimum: Math.abs(min ?? Infinity) <= 2 ** 31 ? min : undefined,
    maximum: (max ?? Infinity) < 2 ** 52 ? max : undefined,
  }
  switch (type) {
    case 'boolean':
      return { enum: [true, false, 'true', 'false', null] }
    case 'int':
    case 'long':
      return { type: ['integer', 'string', 'null'], ...bounds, pattern: '^[+-]?[0-9]+$' }
    case 'double':
      return { type: ['number', 'string', 'null'], ...bounds }
    case 'enum':
      return { enum: [...values!, null] }
    case 'list':
      return { type: ['array', 'string', 'null'], items: { type: 'string', enum: values }, examples: values }
    default:
      return { type: ['string', 'null'] }
  }
}

function configSchema(table: ConfigTable): Schema {
  const settable = Object.entries(table).filter(([name]) => !name.startsWith('chronik.restor'))
  const properties = settable.map(
    ([name, one]) => [name, { description: one.documentation, ...valueSchema(one) }] as const,
  )
  return { description: 'Configs by name. Null removes an override.', ...entry(Object.fromEntries(properties)) }
}

const topic: Properties<typeof TOPIC_ENTRY_KEYS> = {
  partitions: count("It can only grow. A new topic's default is num.partitions."),
  replicationFactor: count("A new topic's default is default.replication.factor."),
  config: configSchema(topicConfigs),
}

const user: Properties<typeof USER_ENTRY_KEYS> = {
  passwordFile: text('The file with the password, relative to this file.'),
  passwordEnv: text('The name of the environment variable with the password.'),
  mechanisms: oneOrList('The mechanisms that get the password. Default: both.', choice(Object.keys(SCRAM_MECHANISMS))),
}

const acl: Properties<typeof ACL_ENTRY_KEYS> = {
  principal: oneOrList('User:NAME, Group:NAME or User:*.', { type: 'string', pattern: '^[^:]+:.' }),
  allow: oneOrList('The operations to allow.', choice(Object.keys(ACL_OPERATIONS))),
  deny: oneOrList('The operations to deny. A Deny overrides every Allow.', choice(Object.keys(ACL_OPERATIONS))),
  topic: oneOrList("Topics, or '*'."),
  group: oneOrList("Consumer groups or share groups, or '*'."),
  transactionalId: oneOrList("Transactional ids, or '*'."),
  cluster: { description: 'The cluster resource.', const: true },
  subject: oneOrList("Subjects of the schema registry, or '*'."),
  delegationToken: oneOrList("Ids of delegation tokens, or '*'."),
  tokenOwner: oneOrList('The principals for whom delegation tokens are created or described.'),
  prefix: { description: 'Whether the names are prefixes.', type: 'boolean' },
  host: oneOrList("IP addresses or subnets. Default: '*'."),
}

const entity = (what: string): Schema => ({
  ...entry({ name: text('The name, even if it is *.') }),
  description: `${what}, or '*' for the default.`,
  type: ['string', 'object'],
})
const rate: Schema = { type: ['number', 'string', 'null'], exclusiveMinimum: 0 }
const quota: Properties<typeof QUOTA_ENTRY_KEYS> = {
  user: entity('A user'),
  clientId: entity('A client id'),
  ip: entity('An IP address'),
  config: entry(Object.fromEntries([...CLIENT_QUOTA_NAMES, CONNECTION_RATE_QUOTA].map((name) => [name, rate]))),
}

const reference = entry({
  name: text('The Avro name, Protobuf import or JSON Schema $ref.'),
  subject: text('The subject that defines it.'),
  version: count("Default: that subject's last version in the files, or else its latest in the registry."),
})
const version: Properties<typeof SCHEMA_ENTRY_KEYS> = {
  version: count('The number by which references name this version.'),
  type: {
    description: "Default: from the file's name or content.",
    ...choice(SCHEMA_TYPES.map((one) => one.toLowerCase())),
  },
  file: text('The file with the schema, relative to this file.'),
  schema: text('The text of the schema.'),
  references: listOf('The schemas that this one uses.', { ...reference, required: ['name', 'subject'] }),
  metadata: text("A data contract's metadata, as JSON text."),
  ruleSet: text("A data contract's rules, as JSON text."),
}
const settings: Properties<typeof REGISTRY_SETTING_KEYS> = {
  compatibility: { description: 'The compatibility level.', ...choice(COMPATIBILITY_LEVELS) },
  config: text('Other settings of the registry, such as {"normalize": true}, as JSON text.'),
  mode: { description: 'Whether schemas and settings may be changed.', ...choice(DECLARED_MODES) },
}
const subject = entry({
  ...settings,
  compatibility: {
    description: "The subject's compatibility level. Null removes it.",
    anyOf: [choice(COMPATIBILITY_LEVELS), { type: 'null' }],
  },
  ...version,
  versions: listOf('Several versions, oldest first.', { ...entry(version), oneOf: requiring(['file', 'schema']) }),
})

export const clusterFileSections: Properties<ClusterFileSection[]> = {
  topics: { ...byName('Topics by name.', entry(topic)), propertyNames: { pattern: '^[a-zA-Z0-9._-]{1,249}$' } },
  users: byName('SCRAM users by name.', entry(user)),
  acls: listOf('Each entry stands for every combination of its lists.', {
    ...entry(acl),
    required: ['principal'],
    anyOf: requiring(['allow', 'deny']),
    oneOf: requiring(ACL_RESOURCE_KEYS),
  }),
  quotas: listOf('Client quotas.', {
    ...entry(quota),
    required: ['config'],
    anyOf: requiring(['user', 'clientId', 'ip']),
  }),
  groups: byName(
    'The configs of consumer groups and share groups, by group id.',
    entry({ config: configSchema(groupConfigs) }),
  ),
  schemas: byName('Subjects of the schema registry, by name.', subject),
  cluster: { description: 'The defaults of all brokers.', ...entry({ config: configSchema(clusterConfigs) }) },
  registry: {
    description: 'The settings of the whole schema registry.',
    ...entry({ ...settings, contexts: byName('The settings of contexts, by name.', entry(settings)) }),
  },
}

/** The top-level keys that are ignored, such as those that hold anchors. */
export const clusterFileExtensions = { patternProperties: { '^(x-|[$]schema$)': {} } }

export function clusterFileSchemaText(): string {
  const head = { $schema: 'http://json-schema.org/draft-07/schema#', title: 'A cluster file for "chronik apply"' }
  return `${JSON.stringify({ ...head, ...entry(clusterFileSections), ...clusterFileExtensions }, undefined, 2)}\n`
}
