// Decides the registration of a schema under a subject: its id, its version, and the records to append. An id
// identifies one content (schema, references, metadata and rules) forever. It is reused only for equal content, even in
// IMPORT mode.
//
// With `lenient`, parsing accepts soft-deleted references, and invalid schemas that other registries accept.

import { asGuid, contentDigest, contentFingerprint, isSameContent, mergeMetadata, mergeRuleSets } from '../content.ts'
import { RegistryError } from '../errors.ts'
import { SCHEMA_ID_MAX, type SchemaContent, type SubjectVersion } from '../model.ts'
import { nextSchemaId } from '../state/ids.ts'
import type { RegistryRecord } from '../state/records.ts'
import { estimateRegistryEntryBytes, type RegistryTable } from '../state/table.ts'
import { contextOfSubject, requireTrimmedName, DEFAULT_CONTEXT, GLOBAL_CONTEXT } from '../subjects.ts'
import { requireCheckable } from './checkable.ts'
import { LATEST_VERSION, type RegistryCommand, type RegistryResult } from './commands.ts'
import {
  isLiveVersion,
  type RegistryChangeContext,
  type RegistryDecision,
  type RegistryQueryContext,
  requireWritable,
} from './context.ts'
import { contractOfNewVersion, confluentVersionProperty } from './data-contract.ts'
import { findDuplicateVersion } from './matching.ts'
import { canonicalizeSchema, compatibilityProblems, applySchemaOutputFormat } from './schemas.ts'

type Register = RegistryCommand<'register'>
type Registered = RegistryResult<'register'>
type Placed = Pick<SubjectVersion, 'id' | 'version' | 'deleted'> & { readonly guid?: string | undefined }

/** The limit on a version's metadata and rules after those of the request and the config are merged. */
const CONTRACT_CHARACTERS_MAX = 256 * 1024

const notPermitted = (message: string): RegistryError => new RegistryError('notPermitted', message)

/**
 * If the schema is already registered, returns the existing version without queueing a change; otherwise undefined.
 * Throws RegistryError.
 */
export async function findExistingRegistration(
  context: RegistryQueryContext,
  command: Register,
): Promise<Registered | undefined> {
  const { subject, input } = command
  const { table } = context
  const isImport = input.id !== undefined || table.effectiveMode(subject) === 'IMPORT'
  if (isImport || input.schema === '' || table.versions(subject).length === 0) return undefined
  const schema = await canonicalizeSchema(context, { ...command, lenient: true })
  const found = await findDuplicateVersion(context, command, schema)
  if (found !== undefined) requireNoImportFields(command, found)
  return found && { registered: await applySchemaOutputFormat(context, found, command.format), isNew: false }
}

/** Whether the registration is idempotent. A `confluent:version` below 1 asks for a new version each time. */
export const isIdempotentRegistration = ({ input }: Register): boolean =>
  input.id !== undefined || Number(confluentVersionProperty(input) ?? 1) > 0

/** Outside IMPORT mode, a client can neither choose a GUID nor register a version as deleted. */
function requireNoImportFields({ subject, input }: Register, version: SubjectVersion): void {
  if (input.deleted !== true && (input.guid ?? version.guid) === version.guid) return
  throw notPermitted(`Subject ${subject} is not in import mode, so guid and deleted cannot be set`)
}

/** Throws RegistryError. */
export async function decideRegister(
  context: RegistryChangeContext,
  command: Register,
): Promise<RegistryDecision<Registered>> {
  const { subject, input } = command
  const isImport = context.table.effectiveMode(subject) === 'IMPORT'
  if (isImport && input.id === undefined) {
    throw notPermitted(`Subject ${subject} is in import mode, so a schema needs an id`)
  }
  if (!isImport && input.id !== undefined) {
    throw notPermitted(`Subject ${subject} is not in import mode, so a schema cannot have an id`)
  }
  const { version, isNew } =
    input.id === undefined ? await nextVersion(context, command) : await importedVersion(context, command, input.id)
  if (!isImport) requireNoImportFields(command, version)
  if (isNew && contextOfSubject(subject) === GLOBAL_CONTEXT) {
    throw new RegistryError('invalidSubject', `The context ${GLOBAL_CONTEXT} has no subjects.`)
  }
  // An import must be able to copy all that its source has.
  if (isNew && !isImport) {
    if (context.table.versions(subject).length === 0) requireTrimmedName(subject)
    await requireCheckable(context, version)
  }
  const records = isNew ? recordsOfVersion(context, version) : []
  return { records, result: { registered: await applySchemaOutputFormat(context, version, command.format), isNew } }
}

async function nextVersion(context: RegistryChangeContext, command: Register) {
  const { table, floors } = context
  const { subject, input } = command
  const latest = table.versions(subject).findLast(isLiveVersion)
  const isContractOnly = input.schema === '' && (input.metadata ?? input.ruleSet) !== undefined
  const schema =
    isContractOnly && latest !== undefined
      ? { schemaType: latest.schemaType, schema: latest.schema, references: latest.references }
      : await canonicalizeSchema(context, { ...command, lenient: false })
  const existing = await findDuplicateVersion(context, command, schema)
  if (existing !== undefined) return { version: existing, isNew: false }
  requireWritable(table, subject)
  const version = versionAfterLast(table, subject)
  if (![undefined, LATEST_VERSION, version].includes(input.version)) {
    throw new RegistryError('invalidSchema', `The next version of ${subject} is ${version}, not ${input.version}.`)
  }
  const content = { ...schema, ...contractOfNewVersion(table, command, version) }
  const reasons = command.force === true ? [] : await compatibilityProblems(context, subject, content)
  if (reasons.length > 0) {
    throw new RegistryError(
      'incompatibleSchema',
      `Schema being registered is incompatible with an earlier schema for subject "${subject}", details: [${reasons.join('; ')}]`,
    )
  }
  const schemaContext = contextOfSubject(subject)
  const twin = table
    .withHash(contentFingerprint(content))
    .find((version) => contextOfSubject(version.subject) === schemaContext && isSameContent(version, content))
  const id = twin?.id ?? nextSchemaId(table, floors, schemaContext)
  if (id > SCHEMA_ID_MAX) {
    throw notPermitted(`Context ${schemaContext} has used all schema ids; use another context.`)
  }
  const placed = { id, version, guid: twin?.guid, deleted: false }
  return { version: newVersion(context, subject, content, placed), isNew: true }
}

/** Builds the version for an import, without checking compatibility or inheriting metadata and rules. */
async function importedVersion(context: RegistryChangeContext, command: Register, id: number) {
  const { table } = context
  const { subject, input } = command
  const content = {
    ...(await canonicalizeSchema(context, { ...command, lenient: true, isImport: true })),
    metadata: mergeMetadata(input.metadata),
    ruleSet: mergeRuleSets(input.ruleSet),
  }
  const schemaContext = contextOfSubject(subject)
  const [owner] = table.withId(schemaContext, id)
  if (owner !== undefined && !isSameContent(owner, content)) {
    throw notPermitted(`Overwrite new schema with id ${id} is not permitted: another schema has that id.`)
  }
  const retired = table.retiredDigest(schemaContext, id)
  if (retired !== undefined && retired !== contentDigest(content)) {
    throw notPermitted(
      `Id ${id} belonged to another schema, which was deleted permanently. An id is never reused; import into another context.`,
    )
  }
  const number = input.version === LATEST_VERSION ? undefined : input.version
  const existing =
    number === undefined
      ? table.versions(subject).findLast((version) => version.id === id)
      : table.version(subject, number)
  if (existing !== undefined && existing.id !== id) {
    throw notPermitted(`Version ${existing.version} of ${subject} exists with the id ${existing.id}.`)
  }
  const deleted = input.deleted ?? false
  // An import may undelete a version, but not delete one: that needs another ACL and a check of references.
  if (existing?.deleted === false && deleted) {
    throw notPermitted(`Version ${existing.version} of ${subject} is live; use DELETE to delete it.`)
  }
  if (existing?.deleted === deleted) return { version: existing, isNew: false }
  const version = existing?.version ?? number ?? versionAfterLast(table, subject)
  const placed = { id, version, guid: owner?.guid ?? input.guid, deleted }
  return { version: newVersion(context, subject, content, placed), isNew: true }
}

function versionAfterLast(table: RegistryTable, subject: string): number {
  const version = (table.versions(subject).at(-1)?.version ?? 0) + 1
  if (version > SCHEMA_ID_MAX) throw notPermitted(`Subject ${subject} has used all version numbers.`)
  return version
}

function newVersion(
  { table, nowMs }: RegistryChangeContext,
  subject: string,
  content: SchemaContent,
  placed: Placed,
): SubjectVersion {
  const { schemaType, schema, references, metadata, ruleSet } = content
  if (JSON.stringify([metadata, ruleSet]).length > CONTRACT_CHARACTERS_MAX) {
    throw new RegistryError('schemaTooLarge', `The metadata and rule set exceed ${CONTRACT_CHARACTERS_MAX} characters.`)
  }
  const isFree = (guid: string): boolean => {
    const holder = table.withHash(guid).find((version) => version.guid === guid)
    return holder === undefined || isSameContent(holder, content)
  }
  const hash = contentFingerprint(content)
  // Use the MD5 fingerprint as the GUID unless different content already has it (the same text as another schema type,
  // or a collision).
  const guid = placed.guid ?? (isFree(hash) ? hash : asGuid(contentDigest(content)))
  if (!isFree(guid)) throw notPermitted(`Another schema has the GUID ${guid}.`)
  const { id, version, deleted } = placed
  const fingerprint = guid === hash ? undefined : hash
  return {
    subject,
    version,
    id,
    guid,
    fingerprint,
    schemaType,
    references,
    metadata,
    ruleSet,
    schema,
    ts: nowMs,
    deleted,
  }
}

function recordsOfVersion({ table, checkLimit }: RegistryChangeContext, value: SubjectVersion): RegistryRecord[] {
  const { subject, version } = value
  const context = contextOfSubject(subject)
  checkLimit('chronik.schema.registry.versions.max', table.versions(subject).length + 1)
  checkLimit('chronik.schema.registry.bytes.max', table.counts.bytes + estimateRegistryEntryBytes(subject, value))
  if (!table.highestIds.has(context) && context !== DEFAULT_CONTEXT) {
    const others = table.highestIds.size - (table.highestIds.has(DEFAULT_CONTEXT) ? 1 : 0)
    checkLimit('chronik.schema.registry.contexts.max', others + 1)
  }
  const schema: RegistryRecord = { keytype: 'SCHEMA', key: { subject, version }, value }
  if (context === DEFAULT_CONTEXT || table.contexts.has(context)) return [schema]
  return [{ keytype: 'CONTEXT', key: { context }, value: { context } }, schema]
}
