// The schema registry's commands and their results. Each REST request becomes a command, which may be forwarded to the
// registry's leader as JSON. A change to a command therefore needs a new feature level, so that it is sent only once
// all nodes understand it.

import { json } from '#foundation/protocol/json.ts'
import { SCHEMA_TYPES } from '#foundation/schemas/schema.ts'
import { schemaContentJsonFields, REGISTRY_MODES, registryConfig, subjectVersionJsonFields } from '../model.ts'

const { array, boolean, nullable, number, object, oneOf, optional, string } = json

export const LATEST_VERSION = -1

/**
 * A schema as a client sent it. In a registration, an empty `schema` or a missing `metadata` or `ruleSet` is taken from
 * the latest version.
 */
const schemaInput = object({
  ...schemaContentJsonFields,
  /**
   * In a registration: the number that the new version must get, or LATEST_VERSION if only the latest version counts as
   * a duplicate.
   */
  version: optional(number),
  /** The remaining fields need IMPORT mode. */
  id: optional(number),
  guid: optional(string),
  deleted: optional(boolean),
})
export type SubmittedSchema = json.Infer<typeof schemaInput>

const deletedFilter = oneOf('without', 'with', 'only')
export type SoftDeletedFilter = json.Infer<typeof deletedFilter>

const ofVersion = { subject: string, version: number }
const ofInput = { subject: string, input: schemaInput, normalize: boolean }
/**
 * `scope` is a subject or context name that selects the context in which to look up the id. Empty for the default
 * context.
 */
const ofId = { id: number, scope: string }
const formatted = { format: optional(string) }
const sliced = { offset: number, limit: number }

const listCursor = object(ofVersion)
export type ListCursor = json.Infer<typeof listCursor>

const subjectList = {
  ...sliced,
  prefix: string,
  deleted: deletedFilter,
  latestOnly: boolean,
  after: optional(listCursor),
}
export type SubjectListRequest = json.ObjectOf<typeof subjectList>

export interface ListPage<Item> {
  readonly items: readonly Item[]
  /** How many items this page skipped toward the request's `offset`. */
  readonly skipped: number
  /** Absent on the last page. */
  readonly next?: ListCursor | undefined
}

const listPage = <Item>(item: json.Type<Item>): json.Type<ListPage<Item>> =>
  object({ items: array(item), skipped: number, next: optional(listCursor) })

const schemaId = json.union(object({ id: number }), object({ guid: string }))
const subjectRule = {
  context: string,
  topic: string,
  field: oneOf('key', 'value'),
  strategy: oneOf('topic', 'record', 'topic-record'),
}
const schemaIdQuestion = { schema: schemaId, ...subjectRule }
export type SchemaIdValidationRequest = json.ObjectOf<typeof schemaIdQuestion>

const payloadScope = { ...subjectRule, plainSubject: string }

/** As in a version. After a permanent deletion, an import may give the GUID to content with another fingerprint. */
const payloadText = { guid: string, fingerprint: optional(string) }

/** The references are in dependency order. */
const payloadSchemaRef = object({
  type: oneOf(...SCHEMA_TYPES),
  ...payloadText,
  references: array(object({ name: string, ...payloadText })),
})
export type PayloadSchemaRef = json.Infer<typeof payloadSchemaRef>

const plannedVersion = object({
  subject: string,
  id: number,
  guid: optional(string),
  /** `contentDigest` of what would be stored. */
  digest: string,
  /** The qualified subjects that the schema references. */
  references: array(string),
})
export type ImportedVersionSummary = json.Infer<typeof plannedVersion>

/** `scope` is where IMPORT mode will be set. `configs` lists the scopes whose configs will be imported. */
const importPlan = { scope: string, versions: array(plannedVersion), configs: array(string) }
export type ImportPlan = json.ObjectOf<typeof importPlan>

const importVerdict = object({
  /** For each item of the plan, in order: why it would be rejected, or null. */
  versions: array(nullable(string)),
  configs: array(nullable(string)),
  limits: object({ schemaBytes: number, versions: number, freeBytes: number, freeContexts: number }),
})
export type ImportCheckResult = json.Infer<typeof importVerdict>

const subjectVersion = object(subjectVersionJsonFields)
const mode = oneOf(...REGISTRY_MODES)

function command<const Fields extends Readonly<Record<string, json.Type>>, Result>(
  args: Fields,
  result: json.Type<Result>,
) {
  return { args: object(args), result }
}

const QUERIES = {
  subjects: command(subjectList, listPage(string)),
  schemas: command(subjectList, listPage(subjectVersion)),
  versions: command({ subject: string, ...sliced, deleted: deletedFilter }, array(number)),
  version: command({ ...ofVersion, ...formatted, deleted: boolean }, subjectVersion),
  withMetadata: command(
    { subject: string, ...formatted, properties: array(json.tuple(string, string)), deleted: boolean },
    subjectVersion,
  ),
  referrers: command({ ...ofVersion, ...sliced, deleted: optional(boolean) }, array(number)),
  byId: command(
    { ...ofId, ...formatted, withMaxId: optional(boolean) },
    object({ ...subjectVersionJsonFields, maxId: optional(number) }),
  ),
  byGuid: command({ ...formatted, guid: string }, subjectVersion),
  idsOfGuid: command({ guid: string }, array(object({ context: string, id: number }))),
  subjectsOfId: command({ ...ofId, ...sliced, deleted: boolean }, array(string)),
  versionsOfId: command({ ...ofId, ...sliced, deleted: boolean }, array(object(ofVersion))),
  lookUp: command({ ...ofInput, ...formatted, deleted: boolean }, subjectVersion),
  /**
   * Returns why the schema is incompatible. Without `version`, it checks the versions that a registration would check.
   */
  check: command({ ...ofInput, version: optional(number) }, array(string)),
  config: command({ scope: string, inherit: boolean }, registryConfig),
  mode: command({ scope: string, inherit: boolean }, mode),
  contexts: command({ ...sliced, prefix: string }, array(string)),
  /** Why a record with this schema id may not be produced; null if it may. */
  validateId: command(schemaIdQuestion, nullable(string)),
  /** The schemas that a payload may match, newest first, or why there are none. */
  payloadSchemas: command(
    { ...payloadScope, schema: optional(schemaId) },
    object({ schemas: array(payloadSchemaRef), problem: nullable(string) }),
  ),
  /** Why no payload can be checked against the subject's latest version, or null. */
  whyUncheckable: command({ subject: string }, nullable(string)),
  checkImport: command(importPlan, importVerdict),
}

const CHANGES = {
  /** `force` skips the compatibility check. */
  register: command(
    { ...ofInput, ...formatted, force: optional(boolean) },
    object({ registered: subjectVersion, isNew: boolean }),
  ),
  deleteVersion: command({ ...ofVersion, permanent: boolean }, number),
  deleteSubject: command({ subject: string, permanent: boolean }, array(number)),
  deleteContext: command({ context: string }, oneOf(null)),
  setConfig: command({ scope: string, config: registryConfig, clear: optional(array(string)) }, oneOf(null)),
  deleteConfig: command({ scope: string }, registryConfig),
  setMode: command({ scope: string, mode, force: boolean }, oneOf(null)),
  /** `recursive` also deletes the modes of a context's subjects. */
  deleteMode: command({ scope: string, recursive: optional(boolean) }, mode),
  /** Keeps ids up to `upTo` from being assigned to new schemas. Returns false if the next id was already higher. */
  reserveIds: command({ context: string, upTo: number }, boolean),
}

export const REGISTRY_COMMANDS = { ...QUERIES, ...CHANGES }

type Commands = typeof REGISTRY_COMMANDS
export type RegistryQueryKind = keyof typeof QUERIES
export type RegistryChangeKind = keyof typeof CHANGES
export type RegistryCommandKind = keyof Commands

export type RegistryCommand<Kind extends RegistryCommandKind = RegistryCommandKind> = {
  [K in Kind]: { readonly kind: K } & json.Infer<Commands[K]['args']>
}[Kind]

export type RegistryResult<Kind extends RegistryCommandKind> = json.Infer<Commands[Kind]['result']>

export function isRegistryChange(command: RegistryCommand): command is RegistryCommand<RegistryChangeKind> {
  return Object.hasOwn(CHANGES, command.kind)
}
