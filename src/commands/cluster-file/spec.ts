// The desired state of a cluster, as read and merged from its cluster files.

import { usageError } from '#foundation/base/failure.ts'
import type { RegistryConfig, RegistryMode } from '#kafka/schema-registry/model.ts'
import type { CompatibilityLevel, SchemaType } from '#foundation/schemas/schema.ts'
import type { AclBinding } from '#foundation/security/acls/acl-binding.ts'
import type { QuotaEntity } from '#foundation/security/client-quota.ts'
import type { ScramMechanism } from '#foundation/security/sasl/scram-credential.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'

/** The sections that list resources, and so can be pruned of undeclared ones. The other sections hold settings. */
export const PRUNED_SECTIONS = ['topics', 'users', 'acls', 'quotas', 'groups', 'schemas'] as const
export const CLUSTER_FILE_SECTIONS = [...PRUNED_SECTIONS, 'cluster', 'registry'] as const
export type ClusterFileSection = (typeof CLUSTER_FILE_SECTIONS)[number]

export interface Declared {
  /** `file:line`. */
  readonly at: string
}

/** Configs by name. Null means that the resource must not override the default. */
export type DeclaredConfigs<Value = string> = ReadonlyMap<string, Declared & { readonly value: Value | null }>

export interface DeclaredTopic extends Declared {
  readonly partitions: number | undefined
  readonly replicationFactor: number | undefined
  readonly config: DeclaredConfigs
}

export interface DeclaredUser extends Declared {
  /** Undefined if the files leave the password alone. */
  readonly password: string | undefined
  readonly mechanisms: readonly ScramMechanism[]
}

export interface DeclaredAcl extends Declared {
  readonly acl: AclBinding
}

export interface DeclaredQuota extends Declared {
  readonly entity: QuotaEntity
  readonly config: DeclaredConfigs<number>
}

export interface DeclaredGroup extends Declared {
  readonly config: DeclaredConfigs
}

export interface DeclaredReference extends Declared {
  readonly name: string
  readonly subject: string
  readonly version: number | undefined
}

export interface DeclaredSchema extends Declared {
  /** The number by which references name this version. A registry may give it another. */
  readonly version: number | undefined
  readonly type: SchemaType
  readonly text: string
  readonly references: readonly DeclaredReference[]
  readonly metadata: unknown
  readonly ruleSet: unknown
}

export interface DeclaredSubject extends Declared {
  /** Null means that the subject must have no level of its own. */
  readonly compatibility: CompatibilityLevel | null | undefined
  /** Oldest first. */
  readonly versions: readonly DeclaredSchema[]
}

export interface DeclaredRegistrySettings extends Declared {
  /** Undefined for a subject, whose level changes along with its versions. */
  readonly compatibility: CompatibilityLevel | undefined
  readonly config: RegistryConfig
  readonly mode: RegistryMode | undefined
}

/** The line that `export` writes above the sections with defaults (decision 0220). */
export const EXPORTED_DEFAULTS_MARK = '# Exported defaults: a cluster in use may keep its own.'

export class ClusterSpec {
  /** The sections of the files that have `EXPORTED_DEFAULTS_MARK`. */
  readonly exportedSections = new Set<string>()
  /** The configs of the section `cluster` in those files. */
  readonly exportedDefaults = new Set<string>()
  /** The text of each file that has only comments, by its name. */
  readonly commentedOut = new Map<string, string>()
  /** The sections that some file has, even if they are empty. */
  readonly sections = new Set<ClusterFileSection>()
  readonly topics = new Map<string, DeclaredTopic>()
  readonly users = new Map<string, DeclaredUser>()
  /** By `aclIdentity`. */
  readonly acls = new Map<string, DeclaredAcl>()
  /** By `quotaName`. */
  readonly quotas = new Map<string, DeclaredQuota>()
  readonly groups = new Map<string, DeclaredGroup>()
  readonly schemas = new Map<string, DeclaredSubject>()
  /** The cluster-wide broker configs. */
  readonly cluster = new Map<string, Declared & { readonly value: string | null }>()
  /** By scope: '' for the whole registry, `:.context:`, or a subject. */
  readonly registry = new Map<string, DeclaredRegistrySettings>()
}

const PROBLEMS_SHOWN_MAX = 50

/** Throws a usage error that lists the problems, if there are any. */
export function throwIfSpecProblems(problems: readonly string[]): void {
  const distinct = [...new Set(problems)]
  if (distinct.length === 0) return
  throw usageError(`nothing was changed, because of ${plural(distinct.length, 'problem')}:${indentedList(distinct)}`)
}

export function indentedList(problems: readonly string[]): string {
  const more = problems.length - PROBLEMS_SHOWN_MAX
  const lines = [...problems.slice(0, PROBLEMS_SHOWN_MAX), ...(more > 0 ? [`and ${more} more`] : [])]
  return lines.map((line) => `\n  ${line}`).join('')
}
