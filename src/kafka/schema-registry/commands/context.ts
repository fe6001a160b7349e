// What a schema registry command runs with, such as the table (the registry's state in memory) and the caller's ACLs,
// and the lookups that commands share. This execution context is unrelated to Confluent's schema contexts.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { PayloadScope } from '#foundation/base/features/payload-rules.ts'
import type { SchemaFormats } from '#foundation/schemas/schema.ts'
import { RegistryError, subjectNotFound, versionNotFound } from '../errors.ts'
import type { SchemaContent, SubjectVersion } from '../model.ts'
import type { MinimumSchemaIds, RegistryRecord } from '../state/records.ts'
import type { RegistryTable } from '../state/table.ts'
import { contextOfSubject, GLOBAL_SCOPE, qualifySubject } from '../subjects.ts'
import type { RegistryAuthorizer } from './access.ts'
import { LATEST_VERSION, type RegistryCommand } from './commands.ts'

export interface RegistryQueryContext {
  readonly table: RegistryTable
  readonly access: RegistryAuthorizer
  readonly formats: SchemaFormats
  readonly configs: BrokerConfigs
  /** `chronik.schema.registry.bytes.max`, or less if the memory budget lowers it. */
  readonly bytesMax: () => number
  /** Caches digests for lookups. A version's text and references never change, so each is parsed only once. */
  readonly comparableDigests: WeakMap<SchemaContent, string>
}

/**
 * The context for deciding a change. If the table changes while the decision is being made, the decision is discarded.
 */
export interface RegistryChangeContext extends RegistryQueryContext {
  /** The lowest schema id that each schema context may still assign. */
  readonly floors: MinimumSchemaIds
  readonly nowMs: number
  /** The keys and values of all topics whose payload validation is `reject`. */
  rejectingScopes(): readonly PayloadScope[]
  /** Throws RegistryError if `amount` exceeds the config. */
  checkLimit(config: RegistryLimit, amount: number): void
}

export type RegistryLimit =
  | 'chronik.schema.registry.bytes.max'
  | 'chronik.schema.registry.versions.max'
  | 'chronik.schema.registry.contexts.max'

export interface RegistryDecision<Result> {
  /** Written as one batch. */
  readonly records: readonly RegistryRecord[]
  readonly result: Result
}

export const isLiveVersion = ({ deleted }: SubjectVersion): boolean => !deleted

/** Returns the subject's versions. Throws RegistryError if there are none. */
export function requireVersions(
  table: RegistryTable,
  subject: string,
  withDeleted: boolean,
): readonly SubjectVersion[] {
  const all = table.versions(subject)
  const versions = withDeleted ? all : all.filter(isLiveVersion)
  if (versions.length === 0) throw subjectNotFound(subject)
  return versions
}

/** Returns the subject's given version. Throws RegistryError if the subject or the version does not exist. */
export function requireVersion(
  table: RegistryTable,
  { subject, version }: { readonly subject: string; readonly version: number },
  withDeleted: boolean,
): SubjectVersion {
  const versions = table.versions(subject)
  const latest = versions.findLast(isLiveVersion) ?? (withDeleted ? versions.at(-1) : undefined)
  if (latest === undefined) throw subjectNotFound(subject)
  const found = version === LATEST_VERSION ? latest : table.version(subject, version)
  if (found === undefined || (found.deleted && !withDeleted)) throw versionNotFound(version)
  return found
}

/** Throws RegistryError if the scope is in a read-only mode. */
export function requireWritable(table: RegistryTable, scope: string): void {
  if (!table.effectiveMode(scope).startsWith('READONLY')) return
  const what = scope === GLOBAL_SCOPE ? 'The registry' : `Subject ${scope}`
  throw new RegistryError('notPermitted', `${what} is in read-only mode`)
}

/**
 * Rewrites a command on an alias to the subject that it stands for. Deletions do not follow aliases. Throws
 * RegistryError.
 */
export function followAlias<Command extends RegistryCommand>(
  { table, access }: RegistryQueryContext,
  command: Command,
): Command {
  if (!('subject' in command) || command.kind.startsWith('delete')) return command
  const alias = table.config(command.subject)?.alias ?? ''
  if (alias === '') return command
  const followed = { ...command, subject: qualifySubject(alias, contextOfSubject(command.subject)) }
  access.check(followed)
  return followed
}
