// The schema registry's read-only commands, answered from the table. Each may throw RegistryError.

import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { RegistryError, schemaNotFound, versionNotFound } from '../errors.ts'
import type { SubjectVersion } from '../model.ts'
import type { RegistryTable } from '../state/table.ts'
import {
  contextOfSubject,
  DEFAULT_CONTEXT,
  GLOBAL_SCOPE,
  joinSubject,
  canIdLookupSkipOtherContexts,
} from '../subjects.ts'
import { payloadSchemasOf } from '../payloads/query.ts'
import { schemaIdProblem } from '../validation/subject-names.ts'
import { whyLatestUncheckable } from './checkable.ts'
import { LATEST_VERSION, type RegistryCommand, type RegistryQueryKind, type RegistryResult } from './commands.ts'
import { followAlias, isLiveVersion, type RegistryQueryContext, requireVersion, requireVersions } from './context.ts'
import { requestedContract } from './data-contract.ts'
import { dryRunSchemaImport } from './imports.ts'
import { listSchemas, listSubjects, passesDeletedFilter } from './lists.ts'
import { lookUpVersion } from './matching.ts'
import { canonicalizeSchema, compatibilityProblems, applySchemaOutputFormat } from './schemas.ts'

/** The most subjects, versions or referrers returned for one id or version, because the response is not paged. */
const USAGES_MAX = 5000

type Queries = {
  readonly [Kind in RegistryQueryKind]: (
    context: RegistryQueryContext,
    command: RegistryCommand<Kind>,
  ) => RegistryResult<Kind> | Promise<RegistryResult<Kind>>
}

const QUERIES: Queries = {
  subjects: listSubjects,
  schemas: listSchemas,

  versions: ({ table }, command) => {
    const versions = requireVersions(table, command.subject, command.deleted !== 'without')
    const listed = versions.filter(({ deleted }) => passesDeletedFilter(command.deleted, deleted))
    return sliced(listed, command).map(({ version }) => version)
  },

  version: (context, command) =>
    applySchemaOutputFormat(context, requireVersion(context.table, command, command.deleted), command.format),

  withMetadata: (context, { subject, properties, deleted, format }) => {
    const found = requireVersions(context.table, subject, deleted).findLast(({ metadata }) =>
      properties.every(([key, value]) => metadata?.properties?.[key] === value),
    )
    if (found === undefined) throw schemaNotFound()
    return applySchemaOutputFormat(context, found, format)
  },

  referrers: ({ table, access }, command) => {
    const ids = table
      .referrers(requireVersion(table, command, true))
      .filter((referrer) => command.deleted === true || !referrer.deleted)
      .filter((referrer) => access.allows(AclOperation.describe, referrer.subject))
      .map(({ id }) => id)
    return usages(
      [...new Set(ids)].toSorted((a, b) => a - b),
      command,
    )
  },

  byId: (context, command) => {
    const found = context.access.firstReadable(versionsWithId(context.table, command))
    const maxId = context.table.highestIds.get(contextOfSubject(found.subject))?.highest ?? 0
    return applySchemaOutputFormat(context, command.withMaxId === true ? { ...found, maxId } : found, command.format)
  },

  byGuid: (context, { guid, format }) =>
    applySchemaOutputFormat(context, context.access.firstReadable(versionsWithGuid(context.table, guid)), format),

  idsOfGuid: ({ table, access }, { guid }) => {
    const versions = versionsWithGuid(table, guid)
    access.firstReadable(versions)
    const ids = versions
      .filter(({ subject }) => access.allows(AclOperation.read, subject))
      .map(({ subject, id }) => ({ context: contextOfSubject(subject), id }))
    return [...new Map(ids.map((id) => [`${id.id} ${id.context}`, id])).values()]
  },

  subjectsOfId: (context, command) =>
    usages([...new Set(usersOfId(context, command).map(({ subject }) => subject))], command),

  versionsOfId: (context, command) =>
    usages(usersOfId(context, command), command).map(({ subject, version }) => ({ subject, version })),

  lookUp: async (context, command) => {
    requireVersions(context.table, command.subject, command.deleted)
    const found = await lookUpVersion(context, command)
    if (found === undefined) throw schemaNotFound()
    return applySchemaOutputFormat(context, found, command.format)
  },

  check: async (context, command) => {
    const { table } = context
    const { subject, version } = command
    // A subject's first schema counts as compatible with "latest". A missing subject is not an error here, but a
    // missing version is.
    const isFirst = !table.versions(subject).some(isLiveVersion)
    if (isFirst && version !== undefined && version !== LATEST_VERSION) throw versionNotFound(version)
    const versions = version === undefined || isFirst ? undefined : [requireVersion(table, { subject, version }, false)]
    const schema = await canonicalizeSchema(context, { ...command, lenient: false })
    return compatibilityProblems(context, subject, { ...schema, ...requestedContract(table, command) }, versions)
  },

  config: ({ table }, { scope, inherit }) => {
    if (inherit || scope === GLOBAL_SCOPE) return table.effectiveConfig(scope)
    const config = table.config(scope)
    if (config !== undefined) return config
    throw new RegistryError('configNotSet', `Subject '${scope}' does not have subject-level compatibility configured`)
  },

  mode: ({ table }, { scope, inherit }) => {
    const mode = inherit || scope === GLOBAL_SCOPE ? table.effectiveMode(scope) : table.mode(scope)
    if (mode !== undefined) return mode
    throw new RegistryError('modeNotSet', `Subject '${scope}' does not have subject-level mode configured`)
  },

  contexts: ({ table, access }, command) => {
    const visible = [...table.contexts].filter((context) =>
      access.allows(AclOperation.describe, joinSubject(context, '')),
    )
    const all = [DEFAULT_CONTEXT, ...visible.toSorted()]
    return sliced(
      all.filter((context) => context.startsWith(command.prefix)),
      command,
    )
  },

  validateId: ({ table }, question) => schemaIdProblem(table, question) ?? null,

  payloadSchemas: ({ table }, question) => payloadSchemasOf(table, question),

  whyUncheckable: (context, { subject }) => whyLatestUncheckable(context, subject),

  checkImport: dryRunSchemaImport,
}

export async function runRegistryQuery(
  context: RegistryQueryContext,
  command: RegistryCommand<RegistryQueryKind>,
): Promise<unknown> {
  return QUERIES[command.kind](context, followAlias(context, command) as never)
}

interface Slice {
  readonly offset: number
  readonly limit: number
}

const sliced = <Item>(items: readonly Item[], { offset, limit }: Slice): readonly Item[] =>
  items.slice(offset, offset + limit)

const usages = <Item>(items: readonly Item[], { offset, limit }: Slice): readonly Item[] =>
  sliced(items, { offset, limit: Math.min(limit, USAGES_MAX) })

/**
 * Returns the versions that have this schema id. Ids overlap between contexts and deserializers omit the context, so
 * this prefers a context in which the given subject has the id.
 */
function versionsWithId(
  table: RegistryTable,
  { id, scope }: { readonly id: number; readonly scope: string },
): readonly SubjectVersion[] {
  const versions = table.withId(contextOfSubject(scope), id)
  for (const context of canIdLookupSkipOtherContexts(versions, scope) ? [] : table.contexts) {
    const elsewhere = table.withId(context, id)
    if (elsewhere.some(({ subject }) => subject === joinSubject(context, scope))) return elsewhere
  }
  if (versions.length === 0) throw schemaNotFound(id)
  return versions
}

function versionsWithGuid(table: RegistryTable, guid: string): readonly SubjectVersion[] {
  const versions = table.withHash(guid).filter((version) => version.guid === guid)
  if (versions.length === 0) throw schemaNotFound(guid)
  return versions
}

function usersOfId(
  { table, access }: RegistryQueryContext,
  command: RegistryCommand<'subjectsOfId' | 'versionsOfId'>,
): readonly SubjectVersion[] {
  const versions = versionsWithId(table, command)
  access.firstReadable(versions)
  return versions
    .filter((version) => command.deleted || !version.deleted)
    .filter(({ subject }) => access.allows(AclOperation.describe, subject))
    .toSorted((a, b) => (a.subject === b.subject ? a.version - b.version : a.subject < b.subject ? -1 : 1))
}
