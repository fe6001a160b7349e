// Decides the commands that change the schema registry's subjects or settings. Each function reads the table (the
// registry's state in memory), and returns the records to append and a result, or throws RegistryError. A scope is what
// a config or mode applies to: a subject, a context, or the whole registry.

import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { contentDigest } from '../content.ts'
import { RegistryError, subjectNotFound, versionNotFound } from '../errors.ts'
import type { SubjectVersion } from '../model.ts'
import type { RegistryRecord } from '../state/records.ts'
import { estimateRegistryEntryBytes, type RegistryTable } from '../state/table.ts'
import { contextOfSubject, DEFAULT_CONTEXT, GLOBAL_SCOPE, joinSubject, splitSubject } from '../subjects.ts'
import { LATEST_VERSION, type RegistryChangeKind, type RegistryCommand, type RegistryResult } from './commands.ts'
import {
  followAlias,
  isLiveVersion,
  type RegistryChangeContext,
  type RegistryDecision,
  requireVersion,
  requireVersions,
  requireWritable,
} from './context.ts'
import { reserveIds } from './imports.ts'
import { decideRegister } from './register.ts'

type Decided<Kind extends RegistryChangeKind> = RegistryDecision<RegistryResult<Kind>>

type Changes = {
  readonly [Kind in RegistryChangeKind]: (
    context: RegistryChangeContext,
    command: RegistryCommand<Kind>,
  ) => Decided<Kind> | Promise<Decided<Kind>>
}

const CHANGES: Changes = {
  register: decideRegister,
  reserveIds,

  deleteVersion: ({ table }, command) => {
    const { subject, permanent } = command
    const isLatest = command.version === LATEST_VERSION
    const found = requireVersion(table, command, permanent || !isLatest)
    // For a permanent deletion, "latest" includes soft-deleted versions, because only those can be deleted permanently.
    const target = permanent && isLatest ? table.versions(subject).at(-1) : found
    if (target === undefined) throw versionNotFound(command.version)
    const { version, deleted } = target
    requireWritable(table, subject)
    if (deleted && !permanent) {
      throw new RegistryError(
        'versionSoftDeleted',
        `Subject '${subject}' Version ${version} was soft deleted. Set permanent=true to delete permanently`,
      )
    }
    if (!deleted && permanent) {
      throw new RegistryError(
        'versionNotSoftDeleted',
        `Subject '${subject}' Version ${version} was not deleted first before being permanently deleted`,
      )
    }
    requireUnreferenced(table, [target], permanent)
    if (permanent) return { records: purge(table, subject, [target]), result: version }
    const isLast = table.versions(subject).every((version) => version.deleted || version === target)
    const records: RegistryRecord[] = [
      { keytype: 'SCHEMA', key: { subject, version }, value: { ...target, deleted: true } },
      ...(isLast ? settingsTombstones(table, subject) : []),
    ]
    return { records, result: version }
  },

  deleteSubject: ({ table }, { subject, permanent }) => {
    const all = requireVersions(table, subject, true)
    const live = all.filter(isLiveVersion)
    requireWritable(table, subject)
    if (live.length === 0 && !permanent) {
      throw new RegistryError(
        'subjectSoftDeleted',
        `Subject '${subject}' was soft deleted. Set permanent=true to delete permanently`,
      )
    }
    if (live.length > 0 && permanent) {
      throw new RegistryError(
        'subjectNotSoftDeleted',
        `Subject '${subject}' was not deleted first before being permanently deleted`,
      )
    }
    const targets = permanent ? all : live
    requireUnreferenced(table, targets, permanent)
    const result = targets.map(({ version }) => version)
    if (permanent) return { records: purge(table, subject, all), result }
    // Use the highest version, even if already deleted, because compaction replaces any earlier DELETE_SUBJECT record
    // with this one.
    const value = { subject, version: all.at(-1)?.version ?? 0 }
    const deletion: RegistryRecord = { keytype: 'DELETE_SUBJECT', key: { subject }, value }
    return { records: [deletion, ...settingsTombstones(table, subject)], result }
  },

  deleteContext: ({ table }, { context }) => {
    if (context === DEFAULT_CONTEXT) {
      throw new RegistryError('notPermitted', 'The default context cannot be deleted.')
    }
    const scope = joinSubject(context, '')
    requireWritable(table, scope)
    if (hasSubjects(table, scope, () => true)) {
      throw new RegistryError('contextNotEmpty', `The context ${context} still has subjects.`)
    }
    const tombstone: RegistryRecord = { keytype: 'CONTEXT', key: { context }, value: null }
    return { records: table.contexts.has(context) ? [tombstone] : [], result: null }
  },

  setConfig: ({ table, checkLimit }, { scope, config, clear = [] }) => {
    requireWritable(table, scope)
    const old = table.config(scope)
    const settings = Object.entries({ ...old, ...config }).filter(([name]) => !clear.includes(name))
    if (settings.length === 0) {
      const tombstone: RegistryRecord = { keytype: 'CONFIG', key: { subject: scope }, value: null }
      return { records: old === undefined ? [] : [tombstone], result: null }
    }
    const value = Object.fromEntries(settings)
    const growth =
      estimateRegistryEntryBytes(scope, value) - (old === undefined ? 0 : estimateRegistryEntryBytes(scope, old))
    if (growth > 0) checkLimit('chronik.schema.registry.bytes.max', table.counts.bytes + growth)
    return { records: [{ keytype: 'CONFIG', key: { subject: scope }, value }], result: null }
  },

  deleteConfig: ({ table }, { scope }) => {
    const old = table.config(scope)
    if (old === undefined && scope !== GLOBAL_SCOPE) throw subjectNotFound(scope)
    requireWritable(table, scope)
    const tombstone: RegistryRecord = { keytype: 'CONFIG', key: { subject: scope }, value: null }
    return { records: old === undefined ? [] : [tombstone], result: table.effectiveConfig(scope) }
  },

  setMode: ({ table, checkLimit }, { scope, mode, force }) => {
    const beginsImport = mode === 'IMPORT' && table.effectiveMode(scope) !== 'IMPORT'
    if (beginsImport && !force && hasSubjects(table, scope, isLiveVersion)) {
      throw new RegistryError(
        'notPermitted',
        'Cannot import since found existing subjects. Set force=true to import beside them.',
      )
    }
    const value = { mode }
    if (table.mode(scope) === undefined && scope !== GLOBAL_SCOPE) {
      checkLimit('chronik.schema.registry.bytes.max', table.counts.bytes + estimateRegistryEntryBytes(scope, value))
    }
    return { records: [{ keytype: 'MODE', key: { subject: scope }, value }], result: null }
  },

  deleteMode: ({ table, access }, { scope, recursive = false }) => {
    const old = table.mode(scope)
    const { context, name } = splitSubject(scope)
    const isRecursive = recursive && name === ''
    if (old === undefined && scope !== GLOBAL_SCOPE && !isRecursive) throw subjectNotFound(scope)
    const scopes = isRecursive
      ? [...table.scopesWithMode()].filter((scope) => contextOfSubject(scope) === context)
      : [scope].filter(() => old !== undefined)
    for (const scope of scopes) access.require(AclOperation.alterConfigs, scope)
    const records = scopes.map((subject): RegistryRecord => ({ keytype: 'MODE', key: { subject }, value: null }))
    return { records, result: old ?? table.effectiveMode(scope) }
  },
}

export async function decideRegistryChange(
  context: RegistryChangeContext,
  command: RegistryCommand<RegistryChangeKind>,
): Promise<RegistryDecision<unknown>> {
  return CHANGES[command.kind](context, followAlias(context, command) as never)
}

/**
 * Whether the scope has a version for which `counts` holds. The global scope means the default context, because other
 * contexts have their own ids.
 */
function hasSubjects(table: RegistryTable, scope: string, counts: (version: SubjectVersion) => boolean): boolean {
  const { context, name } = splitSubject(scope)
  if (name !== '') return table.versions(scope).some(counts)
  for (const subject of table.subjectsFrom(scope)) {
    if (!subject.startsWith(scope)) break
    if (contextOfSubject(subject) === context && table.versions(subject).some(counts)) return true
  }
  return false
}

/**
 * Throws if another schema references one of `targets`. A soft-deleted referrer blocks only permanent deletion, since
 * it can still be fetched by id.
 */
function requireUnreferenced(table: RegistryTable, targets: readonly SubjectVersion[], permanent: boolean): void {
  const going = new Set(targets)
  for (const target of targets) {
    const referrer = table
      .referrers(target)
      .find((referrer) => !going.has(referrer) && (permanent || !referrer.deleted))
    if (referrer === undefined) continue
    throw new RegistryError(
      'referenceExists',
      `One or more references exist to version ${target.version} of ${target.subject}, such as from the ` +
        `${referrer.deleted ? 'soft-deleted ' : ''}schema with id ${referrer.id}.`,
    )
  }
}

/**
 * Returns the records that delete versions permanently. When an id loses its last version, the same batch has a
 * RETIRED_ID record, so that the id is never reused.
 */
function purge(table: RegistryTable, subject: string, targets: readonly SubjectVersion[]): RegistryRecord[] {
  const context = contextOfSubject(subject)
  const going = new Set(targets)
  const records: RegistryRecord[] = []
  for (const [id, target] of new Map(targets.map((target) => [target.id, target]))) {
    if (!table.withId(context, id).every((version) => going.has(version))) continue
    const value = { digest: contentDigest(target) }
    records.push({ keytype: 'RETIRED_ID', key: { context, id }, value })
  }
  for (const { version } of targets) {
    records.push({ keytype: 'SCHEMA', key: { subject, version }, value: null })
  }
  if (targets.length === table.versions(subject).length) {
    records.push({ keytype: 'DELETE_SUBJECT', key: { subject }, value: null })
  }
  return records
}

/** A subject's config and mode are deleted with its last live version. */
function settingsTombstones(table: RegistryTable, subject: string): RegistryRecord[] {
  const records: RegistryRecord[] = []
  const key = { subject }
  if (table.config(subject) !== undefined) records.push({ keytype: 'CONFIG', key, value: null })
  if (table.mode(subject) !== undefined) records.push({ keytype: 'MODE', key, value: null })
  return records
}
