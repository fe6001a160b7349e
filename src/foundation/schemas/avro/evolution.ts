// Works out how to present old Avro records under the later versions of their schema. It finds the new names of renamed
// fields, and the defaults of fields that were added since (Avro specification, "Schema Resolution").

import { InvalidSchemaError, SchemaTooComplexError } from '../errors.ts'
import { InvalidRecordError } from '../records/codec.ts'
import type { SchemaWithReferences } from '../schema.ts'
import { encodeAvroDefault } from './encode.ts'
import { parseAvro } from './parse.ts'
import type { AvroField, AvroRecord, AvroType } from './types.ts'

export interface DefaultedField {
  /** Oldest first. */
  readonly names: readonly string[]
  readonly type: AvroType
  /** The default in Avro's binary encoding. */
  readonly bytes: Uint8Array
}

export interface RecordEvolution {
  /** By the name of a field that was renamed. */
  readonly laterNames: ReadonlyMap<string, readonly string[]>
  /** Fields whose default is null are left out. */
  readonly added: readonly DefaultedField[]
}

/** A field that the record lacks, and its latest declaration that has a default. */
interface AddedField {
  readonly names: Set<string>
  field?: AvroField
}

/**
 * The records of a version by their names without a namespace, including those of their aliases. Avro ignores the
 * namespace too.
 */
type RecordsByName = ReadonlyMap<string, readonly AvroRecord[]>

/** Parses each version only once, although every earlier version of its subject needs it. */
export class AvroVersions {
  readonly #records = new Map<SchemaWithReferences, RecordsByName>()

  /** `later` is oldest first. */
  evolution(later: readonly SchemaWithReferences[]): AvroEvolution {
    const versions = later.filter(({ type }) => type === 'AVRO')
    return new AvroEvolution(
      versions.map((version) => this.#records.getOrInsertComputed(version, () => collectRecords(version))),
    )
  }
}

export class AvroEvolution {
  readonly #later: readonly RecordsByName[]
  readonly #known = new Map<AvroRecord, RecordEvolution>()

  constructor(later: readonly RecordsByName[] = []) {
    this.#later = later
  }

  of(record: AvroRecord): RecordEvolution {
    return this.#known.getOrInsertComputed(record, () => this.#follow(record))
  }

  /** Follows the record from version to version, so that a field keeps its values through several renames. */
  #follow(record: AvroRecord): RecordEvolution {
    const origins = new Map(record.fields.map(({ name }) => [name, name]))
    const added = new Map<string, AddedField>()
    let current = record
    for (const version of this.#later) {
      const next = successorIn(version, current)
      if (next === undefined) continue
      current = next
      for (const field of next.fields) {
        const names = [field.name, ...field.aliases]
        const origin = names.map((name) => origins.get(name)).find((name) => name !== undefined)
        if (origin !== undefined) {
          origins.set(field.name, origin)
          added.get(field.name)?.names.delete(field.name)
          continue
        }
        const known = names.map((name) => added.get(name)).find(Boolean) ?? { names: new Set() }
        if (field.default !== undefined) known.field = field
        known.names.add(field.name)
        added.set(field.name, known)
      }
    }
    const laterNames = new Map<string, string[]>()
    for (const [name, origin] of origins)
      if (name !== origin) laterNames.getOrInsertComputed(origin, () => []).push(name)
    return { laterNames, added: [...new Set(added.values())].flatMap((field) => defaultedField(field) ?? []) }
  }
}

function successorIn(records: RecordsByName, { name, fullName }: AvroRecord): AvroRecord | undefined {
  const candidates = records.get(name) ?? []
  return (
    candidates.find((candidate) => candidate.fullName === fullName) ??
    candidates.find(({ aliases }) => aliases.some((alias) => alias.fullName === fullName)) ??
    (candidates.length === 1 ? candidates[0] : undefined)
  )
}

/** An imported schema may have a default that does not match its type. It then has none. */
function defaultedField({ names, field }: AddedField): DefaultedField | undefined {
  if (field === undefined || field.default === null || names.size === 0) return undefined
  try {
    return { names: [...names], type: field.type, bytes: encodeAvroDefault(field) }
  } catch (error) {
    if (error instanceof InvalidRecordError || error instanceof SchemaTooComplexError) return undefined
    throw error
  }
}

/** A version that cannot be parsed has no records. The caller that decodes with it reports the error. */
function collectRecords(version: SchemaWithReferences): RecordsByName {
  const records = new Map<string, AvroRecord[]>()
  const types = new Set<AvroType>()
  try {
    types.add(parseAvro(version, { lenient: true }).root)
  } catch (error) {
    if (!(error instanceof InvalidSchemaError || error instanceof SchemaTooComplexError)) throw error
  }
  for (const type of types) {
    if (type.kind === 'union') for (const branch of type.branches) types.add(branch)
    else if ('element' in type) types.add(type.element)
    else if (type.kind === 'record') {
      const names = new Set([type, ...type.aliases].map(({ name }) => name))
      for (const name of names) records.getOrInsertComputed(name, () => []).push(type)
      for (const field of type.fields) types.add(field.type)
    }
  }
  return records
}
