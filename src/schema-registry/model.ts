// What the registry stores, in the shapes and under the field names of Confluent's API.

import type { CompatibilityLevel, SchemaType } from '../schemas/schema.ts'

/** Ids and versions are 32-bit signed integers. */
export const SCHEMA_ID_MAX = 2 ** 31 - 1

export interface SchemaReference {
  readonly name: string
  /** If unqualified, it belongs to the context of the schema that references it. */
  readonly subject: string
  readonly version: number
}

export interface SchemaMetadata {
  readonly tags?: Readonly<Record<string, readonly string[]>> | undefined
  readonly properties?: Readonly<Record<string, string>> | undefined
  readonly sensitive?: readonly string[] | undefined
}

/** Serializers run the rules; the registry only keeps them. */
export interface SchemaRule {
  readonly name: string
  readonly [field: string]: unknown
}

export const RULE_PHASES = ['migrationRules', 'domainRules', 'encodingRules'] as const

export type SchemaRuleSet = {
  readonly [Phase in (typeof RULE_PHASES)[number]]?: readonly SchemaRule[] | undefined
} & { readonly enableAt?: string | undefined }

/** What an id stands for. */
export interface SchemaContent {
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: readonly SchemaReference[]
  readonly metadata?: SchemaMetadata | undefined
  readonly ruleSet?: SchemaRuleSet | undefined
}

export interface SubjectVersion extends SchemaContent {
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly guid: string
  /** The hash of the content, where the GUID is something else, as after an import. */
  readonly fingerprint?: string | undefined
  /** Soft-deleted. */
  readonly deleted: boolean
  /** When it was registered, in milliseconds since 1970. */
  readonly ts: number
}

export interface RegistryConfig {
  readonly compatibilityLevel?: CompatibilityLevel | undefined
  readonly compatibilityPolicy?: 'STRICT' | 'LENIENT' | undefined
  /** A metadata property: only versions that agree on its value are compared. */
  readonly compatibilityGroup?: string | undefined
  readonly alias?: string | undefined
  readonly normalize?: boolean | undefined
  /** False: a new schema is parsed as leniently as an imported one. */
  readonly validateNewSchemas?: boolean | undefined
  readonly defaultMetadata?: SchemaMetadata | undefined
  readonly overrideMetadata?: SchemaMetadata | undefined
  readonly defaultRuleSet?: SchemaRuleSet | undefined
  readonly overrideRuleSet?: SchemaRuleSet | undefined
}

export const REGISTRY_MODES = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT'] as const
export type RegistryMode = (typeof REGISTRY_MODES)[number]
