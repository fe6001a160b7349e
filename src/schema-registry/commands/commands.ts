// The registry's commands and their results. Commands travel between nodes as JSON, so a change to them needs a feature level.

import type { SchemaType } from '../../schemas/schema.ts'
import type {
  RegistryConfig,
  RegistryMode,
  SchemaMetadata,
  SchemaReference,
  SchemaRuleSet,
  SubjectVersion,
} from '../model.ts'

/** As a version number. */
export const LATEST_VERSION = -1

/** A schema as a client sent it. */
export interface SchemaInput {
  readonly schemaType: SchemaType
  /** Empty in a registration: the latest version's schema, with other metadata or rules. */
  readonly schema: string
  readonly references: readonly SchemaReference[]
  /** Absent in a registration: that of the latest version. */
  readonly metadata?: SchemaMetadata | undefined
  readonly ruleSet?: SchemaRuleSet | undefined
  /** In a registration: the number that the new version must get, or LATEST_VERSION if only the latest one can repeat it. */
  readonly version?: number | undefined
  /** The remaining fields need IMPORT mode. */
  readonly id?: number | undefined
  readonly guid?: string | undefined
  readonly deleted?: boolean | undefined
}

export type DeletedFilter = 'without' | 'with' | 'only'

interface OfSubject {
  readonly subject: string
}

interface OfVersion extends OfSubject {
  readonly version: number
}

interface OfInput extends OfSubject {
  readonly input: SchemaInput
  readonly normalize: boolean
}

interface OfId {
  readonly id: number
  /** A subject or a context, which selects the context of the id; empty for the default context. */
  readonly scope: string
}

interface Formatted {
  readonly format?: string | undefined
}

interface Sliced {
  readonly offset: number
  readonly limit: number
}

export interface ListCursor {
  readonly subject: string
  readonly version: number
}

export interface SubjectListRequest extends Sliced {
  readonly prefix: string
  readonly deleted: DeletedFilter
  readonly latestOnly: boolean
  readonly after?: ListCursor | undefined
}

export interface ListPage<Item> {
  readonly items: readonly Item[]
  /** How much of the offset this page used up. */
  readonly skipped: number
  /** Absent on the last page. */
  readonly next?: ListCursor | undefined
}

export type SubjectNameStrategy = 'topic' | 'record' | 'topic-record'

export interface SchemaIdQuestion {
  readonly schema: { readonly id: number } | { readonly guid: string }
  readonly context: string
  readonly topic: string
  readonly field: 'key' | 'value'
  readonly strategy: SubjectNameStrategy
}

export interface PlannedVersion {
  readonly subject: string
  readonly id: number
  readonly guid?: string | undefined
  /** `contentDigest` of what would be stored. */
  readonly digest: string
  /** Qualified subjects. */
  readonly references: readonly string[]
}

export interface ImportPlan {
  /** Where IMPORT mode will be set. */
  readonly scope: string
  readonly versions: readonly PlannedVersion[]
  /** Scopes. */
  readonly configs: readonly string[]
}

export interface ImportVerdict {
  /** In the plan's order: why it would be refused, or null. */
  readonly versions: readonly (string | null)[]
  readonly configs: readonly (string | null)[]
  readonly limits: Readonly<Record<'schemaBytes' | 'versions' | 'freeBytes' | 'freeContexts', number>>
}

/** Each entry is the command's arguments and its result. */
interface Queries {
  subjects: [SubjectListRequest, ListPage<string>]
  schemas: [SubjectListRequest, ListPage<SubjectVersion>]
  versions: [OfSubject & Sliced & { deleted: DeletedFilter }, readonly number[]]
  version: [OfVersion & Formatted & { deleted: boolean }, SubjectVersion]
  withMetadata: [
    OfSubject & Formatted & { properties: readonly (readonly [string, string])[]; deleted: boolean },
    SubjectVersion,
  ]
  referrers: [OfVersion & Sliced & { deleted?: boolean }, readonly number[]]
  byId: [OfId & Formatted & { withMaxId?: boolean }, SubjectVersion & { maxId?: number }]
  byGuid: [Formatted & { guid: string }, SubjectVersion]
  idsOfGuid: [{ guid: string }, readonly { context: string; id: number }[]]
  subjectsOfId: [OfId & Sliced & { deleted: boolean }, readonly string[]]
  versionsOfId: [OfId & Sliced & { deleted: boolean }, readonly OfVersion[]]
  lookUp: [OfInput & Formatted & { deleted: boolean }, SubjectVersion]
  /** The reasons why the schema is incompatible. Without a version: with those that a registration would compare. */
  check: [OfInput & { version?: number | undefined }, readonly string[]]
  config: [{ scope: string; inherit: boolean }, RegistryConfig]
  mode: [{ scope: string; inherit: boolean }, RegistryMode]
  contexts: [Sliced & { prefix: string }, readonly string[]]
  /** Why a record with this schema id may not be produced; null if it may. */
  validateId: [SchemaIdQuestion, string | null]
  checkImport: [ImportPlan, ImportVerdict]
}

interface Changes {
  /** `force` skips the compatibility check. */
  register: [OfInput & Formatted & { force?: boolean }, { registered: SubjectVersion; isNew: boolean }]
  deleteVersion: [OfVersion & { permanent: boolean }, number]
  deleteSubject: [OfSubject & { permanent: boolean }, readonly number[]]
  deleteContext: [{ context: string }, null]
  setConfig: [{ scope: string; config: RegistryConfig; clear?: readonly string[] | undefined }, null]
  deleteConfig: [{ scope: string }, RegistryConfig]
  setMode: [{ scope: string; mode: RegistryMode; force: boolean }, null]
  /** `recursive` also deletes the modes of a context's subjects. */
  deleteMode: [{ scope: string; recursive?: boolean }, RegistryMode]
  /** False: no new schema could get these ids anyway. */
  reserveIds: [{ context: string; upTo: number }, boolean]
}

type Commands = Queries & Changes
export type RegistryQueryKind = keyof Queries
export type RegistryChangeKind = keyof Changes
export type RegistryCommandKind = keyof Commands

export type RegistryCommand<Kind extends RegistryCommandKind = RegistryCommandKind> = {
  [K in Kind]: { readonly kind: K } & Readonly<Commands[K][0]>
}[Kind]

export type RegistryResult<Kind extends RegistryCommandKind> = Commands[Kind][1]

const CHANGE_KINDS: Readonly<Record<RegistryChangeKind, true>> = {
  register: true,
  deleteVersion: true,
  deleteSubject: true,
  deleteContext: true,
  setConfig: true,
  deleteConfig: true,
  setMode: true,
  deleteMode: true,
  reserveIds: true,
}

export function isRegistryChange(command: RegistryCommand): command is RegistryCommand<RegistryChangeKind> {
  return Object.hasOwn(CHANGE_KINDS, command.kind)
}
