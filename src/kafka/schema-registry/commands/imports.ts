// Extensions to Confluent's API for `chronik schema import`: a dry run of an import, and reserving the ids that it
// skips.

import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { contentDigest } from '../content.ts'
import { nextSchemaId } from '../state/ids.ts'
import { contextOfSubject, DEFAULT_CONTEXT, GLOBAL_CONTEXT, GLOBAL_SCOPE } from '../subjects.ts'
import type { ImportedVersionSummary, RegistryCommand, RegistryResult } from './commands.ts'
import type { RegistryChangeContext, RegistryDecision, RegistryQueryContext } from './context.ts'

/** Judges each version and config as if the command's scope were in IMPORT mode. */
export function dryRunSchemaImport(
  { table, access, configs, bytesMax }: RegistryQueryContext,
  command: RegistryCommand<'checkImport'>,
): RegistryResult<'checkImport'> {
  const modeOf = (scope: string) =>
    table.effectiveMode(scope, (scope) => (scope === command.scope ? 'IMPORT' : table.mode(scope)))
  const modeProblem = (scope: string): string =>
    `it is in ${modeOf(scope)} mode here, by a setting that the import does not change`
  const versionProblem = ({ subject, id, guid, digest, references }: ImportedVersionSummary) => {
    if (!access.allows(AclOperation.write, subject)) return 'you need the ACL Write on its subject'
    const hidden = references.find((reference) => !access.allows(AclOperation.read, reference))
    if (hidden !== undefined) return `you need the ACL Read on the subject ${hidden}`
    if (modeOf(subject) !== 'IMPORT') return modeProblem(subject)
    if ((table.config(subject)?.alias ?? '') !== '') return 'its subject is an alias here'
    const context = contextOfSubject(subject)
    const [owner] = table.withId(context, id)
    if (owner !== undefined) {
      return contentDigest(owner) === digest ? null : 'another schema has its id here'
    }
    if ((table.retiredDigest(context, id) ?? digest) !== digest) {
      return 'its id belonged to another schema here, which was deleted permanently'
    }
    const holder = table.withHash(guid ?? '').find((version) => version.guid === guid)
    const isTaken = holder !== undefined && contentDigest(holder) !== digest
    return isTaken ? 'another schema has its GUID here' : null
  }
  const configProblem = (scope: string): string | null => {
    if (scope !== GLOBAL_SCOPE && !access.allows(AclOperation.alterConfigs, scope)) {
      return 'you need the ACL AlterConfigs on it'
    }
    return modeOf(scope).startsWith('READONLY') ? modeProblem(scope) : null
  }
  const contexts = [...table.highestIds.keys()].filter((name) => name !== DEFAULT_CONTEXT)
  return {
    versions: command.versions.map(versionProblem),
    configs: command.configs.map(configProblem),
    limits: {
      schemaBytes: configs['chronik.schema.registry.schema.bytes.max'],
      versions: configs['chronik.schema.registry.versions.max'],
      freeBytes: bytesMax() - table.counts.bytes,
      freeContexts: configs['chronik.schema.registry.contexts.max'] - contexts.length,
    },
  }
}

/**
 * Keeps ids up to `upTo` from being assigned to new schemas, because records may carry ids that were not imported. A
 * later import can still use them. `GLOBAL_CONTEXT` stands for all contexts, including future ones.
 */
export function reserveIds(
  { table, floors, checkLimit }: RegistryChangeContext,
  { context, upTo }: RegistryCommand<'reserveIds'>,
): RegistryDecision<boolean> {
  if (context === GLOBAL_CONTEXT) {
    if (Math.min(floors.otherContexts, ...Object.values(floors.contexts)) > upTo) return { records: [], result: false }
    const raised = Object.entries(floors.contexts).map(([name, floor]) => [name, Math.max(floor, upTo + 1)] as const)
    const value = {
      ...floors,
      contexts: Object.fromEntries(raised),
      otherContexts: Math.max(floors.otherContexts, upTo + 1),
    }
    return { records: [{ keytype: 'ID_FLOORS', key: {}, value }], result: true }
  }
  if (nextSchemaId(table, floors, context) > upTo) return { records: [], result: false }
  const contexts = { ...floors.contexts, [context]: upTo + 1 }
  const others = Object.keys(contexts).filter((name) => name !== DEFAULT_CONTEXT)
  checkLimit('chronik.schema.registry.contexts.max', others.length)
  const value = { ...floors, contexts }
  return { records: [{ keytype: 'ID_FLOORS', key: {}, value }], result: true }
}
