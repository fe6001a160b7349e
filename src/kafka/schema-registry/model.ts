// What the registry stores, in the shapes and under the field names of Confluent's API.

import { json } from '#foundation/protocol/json.ts'
import { COMPATIBILITY_LEVELS, SCHEMA_TYPES } from '#foundation/schemas/schema.ts'

/** Ids and versions are 32-bit signed integers. */
export const SCHEMA_ID_MAX = 2 ** 31 - 1

const { array, boolean, number, object, oneOf, optional, record, string } = json

const schemaReference = object({
  name: string,
  /** If unqualified, it belongs to the context of the schema that references it. */
  subject: string,
  version: number,
})
export type SchemaReference = json.Infer<typeof schemaReference>

const schemaMetadata = object({
  tags: optional(record(array(string))),
  properties: optional(record(string)),
  sensitive: optional(array(string)),
})
export type SchemaMetadata = json.Infer<typeof schemaMetadata>

/** Serializers run the rules; the registry only keeps them. */
export interface SchemaRule {
  readonly name: string
  readonly [field: string]: unknown
}

export const RULE_PHASES = ['migrationRules', 'domainRules', 'encodingRules'] as const

const rules = optional(array<SchemaRule>(object({ name: string })))
const schemaRuleSet = object({
  migrationRules: rules,
  domainRules: rules,
  encodingRules: rules,
  enableAt: optional(string),
})
export type SchemaRuleSet = json.Infer<typeof schemaRuleSet>

export const schemaContentJsonFields = {
  schemaType: oneOf(...SCHEMA_TYPES),
  schema: string,
  references: array(schemaReference),
  metadata: optional(schemaMetadata),
  ruleSet: optional(schemaRuleSet),
}
export type SchemaContent = json.ObjectOf<typeof schemaContentJsonFields>

export const subjectVersionJsonFields = {
  ...schemaContentJsonFields,
  subject: string,
  version: number,
  id: number,
  guid: string,
  /** The hash of the content. Present only if it differs from the GUID, as it can after an import. */
  fingerprint: optional(string),
  /** Soft-deleted. */
  deleted: boolean,
  /** When it was registered, in milliseconds since 1970; 0 if its record does not say. */
  ts: number,
}
export type SubjectVersion = json.ObjectOf<typeof subjectVersionJsonFields>

export const registryConfig = object({
  compatibilityLevel: optional(oneOf(...COMPATIBILITY_LEVELS)),
  compatibilityPolicy: optional(oneOf('STRICT', 'LENIENT')),
  /** The name of a metadata property. Only versions that agree on its value are checked for compatibility. */
  compatibilityGroup: optional(string),
  alias: optional(string),
  normalize: optional(boolean),
  /** If false, a new schema is parsed as leniently as an imported one. */
  validateNewSchemas: optional(boolean),
  defaultMetadata: optional(schemaMetadata),
  overrideMetadata: optional(schemaMetadata),
  defaultRuleSet: optional(schemaRuleSet),
  overrideRuleSet: optional(schemaRuleSet),
})
export type RegistryConfig = json.Infer<typeof registryConfig>

export const REGISTRY_MODES = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT'] as const
export type RegistryMode = (typeof REGISTRY_MODES)[number]
