// The steps of commands that need a schema format: resolving references, canonical text, compatibility, and other
// output formats.

import { SCHEMA_LIMITS } from '#foundation/schemas/limits.ts'
import type { ReferencedSchema, SchemaResult, SchemaWithReferences } from '#foundation/schemas/schema.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { isSameSchema } from '../content.ts'
import { RegistryError } from '../errors.ts'
import type { SchemaContent, SchemaReference, SubjectVersion } from '../model.ts'
import { referencedSubject, type RegistryTable } from '../state/table.ts'
import { LATEST_VERSION, type SubmittedSchema } from './commands.ts'
import { isLiveVersion, type RegistryQueryContext } from './context.ts'

const invalid = (message: string): RegistryError => new RegistryError('invalidSchema', `Invalid schema: ${message}`)

/** Throws RegistryError. */
export function schemaResultOrThrow<Value>(result: SchemaResult<Value>): Value {
  if (result.ok) return result.value
  const { kind, message } = result.problem
  throw kind === 'busy' ? new RegistryError('unavailable', message) : invalid(message)
}

const missingReference = ({ name, subject, version }: SchemaReference): RegistryError =>
  invalid(`the reference ${name} names version ${version} of ${subject}, which does not exist`)

/**
 * Returns the schema with all its direct and indirect references. If two references share a name, the first wins.
 * Throws RegistryError.
 */
export function schemaSourceOf(
  table: RegistryTable,
  subject: string,
  content: SchemaContent,
  onSubject?: (referenced: string) => void,
): SchemaWithReferences {
  const references: ReferencedSchema[] = []
  const names = new Set<string>()
  const visit = (referrer: string, { references: direct }: SchemaContent): void => {
    for (const reference of direct) {
      if (names.has(reference.name)) continue
      if (names.add(reference.name).size > SCHEMA_LIMITS.referencesMax) {
        throw invalid(`it has more than ${SCHEMA_LIMITS.referencesMax} references, counting indirect ones`)
      }
      const target = table.version(referencedSubject(referrer, reference), reference.version)
      if (target === undefined) throw missingReference(reference)
      onSubject?.(target.subject)
      if (target.schemaType !== content.schemaType) {
        throw invalid(`the reference ${reference.name} is of type ${target.schemaType}`)
      }
      visit(target.subject, target)
      references.push({ name: reference.name, text: target.schema })
    }
  }
  visit(subject, content)
  return { type: content.schemaType, text: content.schema, references }
}

export interface CanonicalizeOptions {
  readonly subject: string
  readonly input: SubmittedSchema
  readonly normalize: boolean
  /**
   * If true, accepts soft-deleted references and invalid schemas that other registries accept. Used for imports and
   * lookups.
   */
  readonly lenient: boolean
  /** Ignores the config's `normalize`, so that an imported id keeps the source registry's schema text by default. */
  readonly isImport?: boolean
}

/** The input's schema as it is stored and compared, without metadata and rules. Throws RegistryError. */
export async function canonicalizeSchema(
  { table, access, formats }: RegistryQueryContext,
  { subject, input, lenient, isImport = false, ...options }: CanonicalizeOptions,
): Promise<SchemaContent> {
  if (input.schema === '') throw invalid('the field "schema" is missing or empty; it takes the schema as a string')
  const config = table.effectiveConfig(subject)
  const normalize = options.normalize || (!isImport && config.normalize === true)
  const references = input.references.map((reference) => {
    const target = referencedSubject(subject, reference)
    access.require(AclOperation.read, target)
    const found =
      reference.version === LATEST_VERSION
        ? table.versions(target).findLast(isLiveVersion)
        : table.version(target, reference.version)
    if (found === undefined || (found.deleted && !lenient)) throw missingReference(reference)
    return { ...reference, version: found.version }
  })
  const submitted = { schemaType: input.schemaType, schema: input.schema, references }
  // Skip parsing if the same text is already stored, and therefore canonical. Serializers resend the same schemas
  // often.
  if (!normalize && table.versions(subject).some((version) => isSameSchema(version, submitted))) return submitted
  const parse = async (schema: string) =>
    schemaResultOrThrow(
      await formats.parse(schemaSourceOf(table, subject, { ...submitted, schema }), {
        lenient: lenient || config.validateNewSchemas === false,
      }),
    )
  const parsed = await parse(submitted.schema)
  if (!normalize) return { ...submitted, schema: parsed.text }
  // Normalize the canonical Protobuf text if the client did not ask for normalization, so that the message indexes in
  // its records stay valid. The same goes for an import, whose records already exist.
  const keepsIndexes = (isImport || !options.normalize) && submitted.schemaType === 'PROTOBUF'
  const { normalized } = keepsIndexes ? await parse(parsed.text) : parsed
  return { ...submitted, schema: normalized, references: sortedByName(references) }
}

export const sortedByName = (references: readonly SchemaReference[]): SchemaReference[] =>
  references.toSorted((a, b) => (a.name < b.name ? -1 : 1))

/**
 * Returns why the schema is incompatible with the given versions, by default the subject's live ones. Throws
 * RegistryError.
 */
export async function compatibilityProblems(
  { table, formats }: RegistryQueryContext,
  subject: string,
  content: SchemaContent,
  versions: readonly SubjectVersion[] = table.versions(subject).filter(isLiveVersion),
): Promise<readonly string[]> {
  const config = table.effectiveConfig(subject)
  const { compatibilityLevel: level = 'BACKWARD', compatibilityGroup: group = '' } = config
  if (level === 'NONE') return []
  const groupOf = ({ metadata }: SchemaContent) => new Map(Object.entries(metadata?.properties ?? {})).get(group)
  const compared = versions
    .filter((version) => group === '' || groupOf(version) === groupOf(content))
    .slice(level.endsWith('_TRANSITIVE') ? 0 : -1)
  const schema = schemaSourceOf(table, subject, content)
  const policy = config.compatibilityPolicy ?? 'STRICT'
  // Check newest first and a few at a time, so that thousands of versions' references are not resolved in one event
  // loop turn.
  while (compared.length > 0) {
    const earlier = compared
      .splice(-VERSIONS_PER_CHECK)
      .map((version) => ({ version: version.version, schema: schemaSourceOf(table, subject, version) }))
    const found = schemaResultOrThrow(await formats.check({ schema, earlier, level, policy }))
    if (found.length > 0) return found.map(({ message }) => message)
  }
  return []
}

const VERSIONS_PER_CHECK = 50

/** Applies the `format` parameter. Throws RegistryError. */
export async function applySchemaOutputFormat<Version extends SubjectVersion>(
  { table, access, formats }: RegistryQueryContext,
  version: Version,
  format: string | undefined,
): Promise<Version> {
  const applies =
    (format === 'serialized' && version.schemaType === 'PROTOBUF') ||
    (format === 'resolved' && version.schemaType === 'AVRO')
  if (!applies) return version
  const source = schemaSourceOf(table, version.subject, version, (referenced) => {
    // The "resolved" format reveals the text of every direct and indirect reference.
    if (format === 'resolved') access.require(AclOperation.read, referenced)
  })
  return { ...version, schema: schemaResultOrThrow(await formats.render(source, format)) }
}
