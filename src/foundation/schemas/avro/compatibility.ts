// Checks whether a reader's schema can resolve a writer's (Avro specification, "Schema Resolution"). The results and
// rule names match Apache Avro's Java checker, against which test/compat/schemas compares them. Unlike that checker, it
// refuses a logical type that gives the same number another meaning.

import { SchemaTraversalBudget } from '../errors.ts'
import { SCHEMA_LIMITS } from '../limits.ts'
import type { SchemaDifference } from '../schema.ts'
import { avroConnectName, avroDecimalDigits, avroLogicalName, integerLogicalType } from './logical-types.ts'
import {
  type AvroEnum,
  type AvroNamedType,
  type AvroRecord,
  type AvroType,
  avroTypeName,
  type AvroUnion,
  isAvroNamedType,
} from './types.ts'

/** For each reader type, the writer types that can be promoted to it. */
const PROMOTIONS: Partial<Record<AvroType['kind'], readonly AvroType['kind'][]>> = {
  long: ['int'],
  float: ['int', 'long'],
  double: ['int', 'long', 'float'],
  bytes: ['string'],
  string: ['bytes'],
}

export function avroDifferences(reader: AvroType, writer: AvroType): SchemaDifference[] {
  const root = isAvroNamedType(reader) ? reader.name : `(${reader.kind})`
  return under(root, new Resolution().compare(reader, writer))
}

/**
 * The differences between two types. Paths are relative to those types, so a cached result can be reused wherever the
 * same pair occurs.
 */
type Differences = readonly SchemaDifference[]

class Resolution {
  /** Throws if the comparison takes too many steps, or recurses too deeply. */
  readonly #budget = new SchemaTraversalBudget()
  readonly #records = new Map<AvroRecord, Map<AvroRecord, Differences>>()

  compare(reader: AvroType, writer: AvroType): Differences {
    return this.#budget.descend(() => {
      if (writer.kind === 'union') {
        return capped(writer.branches.flatMap((branch) => this.compare(reader, branch)))
      }
      if (reader.kind === 'union') return this.#anyBranch(reader, writer)
      const [readerUnit, writerUnit] = [unitOf(reader), unitOf(writer)]
      if (readerUnit !== undefined && writerUnit !== undefined && readerUnit !== writerUnit) {
        const description = `the reader would take the writer's ${writerUnit} for a ${readerUnit}`
        return [differenceAtRoot('LOGICAL_TYPE_MISMATCH', description)]
      }
      if (reader.kind !== writer.kind) {
        if (PROMOTIONS[reader.kind]?.includes(writer.kind)) return []
        const description = `the reader's ${describe(reader)} cannot read the writer's ${describe(writer)}`
        return [differenceAtRoot('TYPE_MISMATCH', description)]
      }
      if ('element' in reader && 'element' in writer) {
        const step = reader.kind === 'array' ? '[]' : '{}'
        return under(step, this.compare(reader.element, writer.element))
      }
      return isAvroNamedType(reader) && isAvroNamedType(writer) ? this.#named(reader, writer) : []
    })
  }

  #anyBranch(reader: AvroUnion, writer: AvroType): Differences {
    let nearest: Differences | undefined
    for (const branch of reader.branches) {
      this.#budget.spend()
      if (isAvroNamedType(branch) && !(isAvroNamedType(writer) && namesMatch(branch, writer))) continue
      const differences = this.compare(branch, writer)
      if (differences.length === 0) return []
      if (branch.kind === writer.kind) nearest ??= differences
    }
    // If a branch of the same kind failed to match, report its differences, which are more specific than a missing
    // branch.
    const description = `the reader's union has no branch for the writer's ${describe(writer)}`
    return nearest ?? [differenceAtRoot('MISSING_UNION_BRANCH', description)]
  }

  #named(reader: AvroNamedType, writer: AvroNamedType): Differences {
    this.#budget.spend(reader.aliases.length)
    if (!namesMatch(reader, writer)) {
      const description = `the reader's ${describe(reader)} has neither the name of the writer's ${describe(writer)} nor an alias for it`
      return [differenceAtRoot('NAME_MISMATCH', description)]
    }
    if (reader.kind === 'record' && writer.kind === 'record') return this.#record(reader, writer)
    if (reader.kind === 'enum' && writer.kind === 'enum') return this.#symbols(reader, writer)
    if (reader.kind === 'fixed' && writer.kind === 'fixed' && reader.size !== writer.size) {
      const description = `the reader expects ${reader.size} bytes, and the writer writes ${writer.size}`
      return [differenceAtRoot('FIXED_SIZE_MISMATCH', description)]
    }
    return []
  }

  #symbols(reader: AvroEnum, writer: AvroEnum): Differences {
    if (reader.default !== undefined) return []
    this.#budget.spend(reader.symbols.length + writer.symbols.length)
    const known = new Set(reader.symbols)
    const missing = writer.symbols.filter((symbol) => !known.has(symbol))
    if (missing.length === 0) return []
    const description = `the reader's enum ${reader.name} has no default and lacks ${missing.join(', ')}`
    return [differenceAtRoot('MISSING_ENUM_SYMBOLS', description)]
  }

  #record(reader: AvroRecord, writer: AvroRecord): Differences {
    const results = this.#records.getOrInsertComputed(reader, () => new Map<AvroRecord, Differences>())
    const known = results.get(writer)
    if (known !== undefined) return known
    // Assume that the pair is compatible while comparing it, so that recursive types terminate.
    results.set(writer, [])
    const differences = this.#fields(reader, writer)
    results.set(writer, differences)
    return differences
  }

  #fields(reader: AvroRecord, writer: AvroRecord): Differences {
    this.#budget.spend(reader.fields.length + writer.fields.length)
    const written = new Map(writer.fields.map((field) => [field.name, field]))
    const differences = reader.fields.flatMap((field) => {
      const matches = [field.name, ...field.aliases].flatMap((name) => written.get(name) ?? [])
      const [match, second] = matches
      const path = `.${field.name}`
      if (match === undefined) {
        if (field.default !== undefined) return []
        const description = "the reader's field has no default, and the writer does not have the field"
        return [{ rule: 'READER_FIELD_MISSING_DEFAULT_VALUE', path, description }]
      }
      if (second === undefined) return under(path, this.compare(field.type, match.type))
      const description = `the name and aliases of the reader's field match more than once (${match.name}, ${second.name}); remove an alias`
      return [{ rule: 'AMBIGUOUS_FIELD_ALIAS', path, description }]
    })
    return capped(differences)
  }
}

/**
 * Whether the simple names are equal, ignoring namespaces, or one of the reader's aliases equals the writer's full
 * name.
 */
function namesMatch(reader: AvroNamedType, writer: AvroNamedType): boolean {
  return reader.name === writer.name || reader.aliases.some((alias) => alias.fullName === writer.fullName)
}

/**
 * What the stored number of a decimal, date or time counts. Avro's readers do not convert between these. Kafka Connect's
 * types have none here: a source connector must follow its database's columns, and sinks use the writer's schema.
 */
function unitOf(type: AvroType): string | undefined {
  if (avroConnectName(type) !== undefined) return undefined
  const decimal = avroDecimalDigits(type)
  if (decimal !== undefined) return `decimal with scale ${decimal.scale}`
  return integerLogicalType(type) === undefined ? undefined : avroLogicalName(type).replace('local-', '')
}

function describe(type: AvroType): string {
  return isAvroNamedType(type) ? `${type.kind} ${avroTypeName(type)}` : type.kind
}

function differenceAtRoot(rule: string, description: string): SchemaDifference {
  return { rule, path: '', description }
}

function under(step: string, differences: Differences): SchemaDifference[] {
  return differences.map((difference) => ({ ...difference, path: step + difference.path }))
}

function capped(differences: Differences): Differences {
  return differences.slice(0, SCHEMA_LIMITS.differencesMax)
}
