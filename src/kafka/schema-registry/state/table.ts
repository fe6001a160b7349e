// The schema registry's state and its indexes, replayed from the registry's topic. Only `apply` changes it. Schemas are
// kept as text, so a replay parses none.

import { assert, unreachable } from '#foundation/base/assert.ts'
import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import type { RegistryConfig, RegistryMode, SchemaReference, SubjectVersion } from '../model.ts'
import { contextOfSubject, GLOBAL_SCOPE, joinSubject, qualifySubject } from '../subjects.ts'
import type { MinimumSchemaIds, RegistryRecord } from './records.ts'

type Version = Omit<SubjectVersion, 'deleted'> & { deleted: boolean }

interface ContextIds {
  readonly versions: Map<number, Version[]>
  /** The digests of permanently deleted ids. */
  readonly retired: Map<number, string>
  highest: number
}

/** The memory that an entry's objects and index slots take in addition to its text. */
const ENTRY_BYTES = 600
const RETIRED_ID_BYTES = 150
const NONE: readonly never[] = []

/** An estimate of the memory that a version, config or mode takes. */
export function estimateRegistryEntryBytes(subject: string, value: object): number {
  const { schema = '', ...rest } = value as { readonly schema?: string }
  return ENTRY_BYTES + subject.length + schema.length + JSON.stringify(rest).length
}

export class RegistryTable {
  /** Each subject's versions in ascending order, including soft-deleted ones. No list is empty. */
  readonly #subjects = new Map<string, Version[]>()
  readonly #ids = new Map<string, ContextIds>()
  /** By GUID and by fingerprint. */
  readonly #byHash = new Map<string, Version[]>()
  readonly #referrers = new Map<string, Version[]>()
  readonly #configs = new Map<string, RegistryConfig>()
  readonly #modes = new Map<string, { readonly mode: RegistryMode }>()
  readonly #contexts = new Set<string>()
  /** The sorted subject names. Built by the first listing, and maintained from then on. */
  #sorted: string[] | undefined
  #floors: MinimumSchemaIds | undefined
  #versionCount = 0
  #bytes = 0

  apply(record: RegistryRecord): void {
    switch (record.keytype) {
      case 'SCHEMA':
        this.#remove(record.key.subject, record.key.version)
        if (record.value !== null) this.#add({ ...record.value })
        return
      case 'DELETE_SUBJECT':
        for (const version of this.#subjects.get(record.key.subject) ?? NONE) {
          if (version.version <= (record.value?.version ?? 0)) this.#softDelete(version)
        }
        return
      case 'CONFIG':
        return this.#set(this.#configs, record.key.subject, record.value)
      case 'MODE':
        return this.#set(this.#modes, record.key.subject, record.value)
      case 'CONTEXT':
        if (record.value === null) this.#contexts.delete(record.key.context)
        else this.#contexts.add(record.key.context)
        return
      case 'RETIRED_ID': {
        const { retired } = this.#noteId(record.key.context, record.key.id)
        if (!retired.has(record.key.id)) this.#bytes += RETIRED_ID_BYTES
        retired.set(record.key.id, record.value?.digest ?? '')
        return
      }
      case 'ID_FLOORS':
        this.#floors = record.value ?? undefined
        return
      default:
        return unreachable(record)
    }
  }

  get counts(): { readonly subjects: number; readonly versions: number; readonly bytes: number } {
    return { subjects: this.#subjects.size, versions: this.#versionCount, bytes: this.#bytes }
  }

  get floors(): MinimumSchemaIds | undefined {
    return this.#floors
  }

  get contexts(): ReadonlySet<string> {
    return this.#contexts
  }

  /** The highest id that each context has ever had, including deleted contexts. */
  get highestIds(): ReadonlyMap<string, { readonly highest: number }> {
    return this.#ids
  }

  /** Yields the subjects in ascending order, starting at `first`. The iterator is invalid after the next `apply`. */
  *subjectsFrom(first: string): Iterable<string> {
    const sorted = (this.#sorted ??= [...this.#subjects.keys()].toSorted())
    for (let i = firstIndex(sorted, (name) => name >= first); i < sorted.length; i++) {
      yield sorted[i]!
    }
  }

  versions(subject: string): readonly SubjectVersion[] {
    return this.#subjects.get(subject) ?? NONE
  }

  version(subject: string, number: number): SubjectVersion | undefined {
    const versions = this.versions(subject)
    const found = versions[firstIndex(versions, ({ version }) => version >= number)]
    return found?.version === number ? found : undefined
  }

  withId(context: string, id: number): readonly SubjectVersion[] {
    return this.#ids.get(context)?.versions.get(id) ?? NONE
  }

  /** The versions, of all contexts, that have this GUID or this fingerprint. */
  withHash(hash: string): readonly SubjectVersion[] {
    return this.#byHash.get(hash) ?? NONE
  }

  retiredDigest(context: string, id: number): string | undefined {
    return this.#ids.get(context)?.retired.get(id)
  }

  referrers({ subject, version }: SubjectVersion): readonly SubjectVersion[] {
    return this.#referrers.get(`${version} ${subject}`) ?? NONE
  }

  config(scope: string): RegistryConfig | undefined {
    return this.#configs.get(scope)
  }

  /** Each setting comes from the subject, else from its context, else from the whole registry. */
  effectiveConfig(scope: string): RegistryConfig {
    return {
      compatibilityLevel: 'BACKWARD',
      ...this.config(GLOBAL_SCOPE),
      ...this.config(contextScopeOf(scope)),
      ...this.config(scope),
    }
  }

  mode(scope: string): RegistryMode | undefined {
    return this.#modes.get(scope)?.mode
  }

  scopesWithMode(): Iterable<string> {
    return this.#modes.keys()
  }

  effectiveMode(scope: string, modeOf = (name: string): RegistryMode | undefined => this.mode(name)): RegistryMode {
    const modes = [scope, contextScopeOf(scope), GLOBAL_SCOPE].map(modeOf)
    if (modes.includes('READONLY_OVERRIDE')) return 'READONLY_OVERRIDE'
    return modes.find((mode) => mode !== undefined) ?? 'READWRITE'
  }

  #set<Value extends object>(map: Map<string, Value>, scope: string, value: Value | null): void {
    const old = map.get(scope)
    if (old !== undefined) this.#bytes -= estimateRegistryEntryBytes(scope, old)
    if (value === null) return void map.delete(scope)
    map.set(scope, value)
    this.#bytes += estimateRegistryEntryBytes(scope, value)
  }

  #noteId(context: string, id: number): ContextIds {
    const ids = this.#ids.getOrInsertComputed(context, () => ({ versions: new Map(), retired: new Map(), highest: 0 }))
    ids.highest = Math.max(ids.highest, id)
    return ids
  }

  #softDelete(version: Version): void {
    this.#bytes -= estimateRegistryEntryBytes(version.subject, version)
    version.deleted = true
    this.#bytes += estimateRegistryEntryBytes(version.subject, version)
  }

  #add(version: Version): void {
    const { subject } = version
    const versions = this.#subjects.get(subject)
    if (versions === undefined) {
      this.#subjects.set(subject, [version])
      this.#sorted?.splice(this.#sortedIndex(subject), 0, subject)
    } else {
      const at = firstIndex(versions, (other) => other.version > version.version)
      versions.splice(at, 0, version)
    }
    this.#index(version, addTo)
    this.#versionCount++
    this.#bytes += estimateRegistryEntryBytes(subject, version)
  }

  #remove(subject: string, number: number): void {
    const version = this.version(subject, number)
    if (version === undefined) return
    removeFrom(this.#subjects, subject, version)
    if (!this.#subjects.has(subject)) this.#sorted?.splice(this.#sortedIndex(subject), 1)
    this.#index(version, removeFrom)
    this.#versionCount--
    this.#bytes -= estimateRegistryEntryBytes(subject, version)
  }

  #sortedIndex(subject: string): number {
    return firstIndex(this.#sorted ?? [], (name) => name >= subject)
  }

  #index(version: Version, change: typeof addTo): void {
    const { subject, id, guid, fingerprint, references } = version
    change(this.#noteId(contextOfSubject(subject), id).versions, id, version)
    change(this.#byHash, guid, version)
    if (fingerprint !== undefined) change(this.#byHash, fingerprint, version)
    for (const reference of references) {
      const key = `${reference.version} ${referencedSubject(subject, reference)}`
      change(this.#referrers, key, version)
    }
  }
}

export const referencedSubject = (referrer: string, reference: SchemaReference): string =>
  qualifySubject(reference.subject, contextOfSubject(referrer))

const contextScopeOf = (scope: string): string => joinSubject(contextOfSubject(scope), '')

function addTo<Key>(index: Map<Key, Version[]>, key: Key, version: Version): void {
  const versions = index.get(key)
  if (versions === undefined) index.set(key, [version])
  else versions.push(version)
}

function removeFrom<Key>(index: Map<Key, Version[]>, key: Key, version: Version): void {
  const versions = index.get(key) ?? []
  const at = versions.indexOf(version)
  assert(at >= 0, 'every index holds a version until it is removed')
  versions.splice(at, 1)
  if (versions.length === 0) index.delete(key)
}

/** Binary search: `holds` is false for a prefix of the items, and true for the rest. */
function firstIndex<Item>(items: readonly Item[], holds: (item: Item) => boolean): number {
  return binarySearchBoundary(items.length, (i) => !holds(items[i]!))
}
