// Checks whether a reader's JSON Schema accepts every value that a writer's accepts. The writer's schema is split into
// cases, each with one JSON type and no alternatives, and each case must imply all of the reader's constraints. If an
// implication cannot be proved, the schemas count as incompatible. As in Confluent's registry, `oneOf` is treated as
// `anyOf`.

import { RE2JS, RE2JSException } from 're2js'
import { SchemaTraversalBudget } from '../errors.ts'
import { type ExactJson, ExactJsonNumber, ExactJsonObject, printExactJson } from '../exact-json.ts'
import { SCHEMA_LIMITS } from '../limits.ts'
import type { SchemaDifference } from '../schema.ts'
import { arrayDifferences } from './array-rules.ts'
import { SchemaEquivalence } from './equivalence.ts'
import { readArrayKeyword } from './keywords.ts'
import { flattenRefsAndAllOf, type JsonSchemaGraph, type ResolvedRef } from './load.ts'
import { objectDifferences } from './object-rules.ts'
import {
  jsonDifference,
  numberDifferences,
  type ReaderAndWriterSchemas,
  stringDifferences,
  changedKeywordDifferences,
  keywordValues,
} from './rules.ts'

const TYPES = ['object', 'array', 'string', 'number', 'integer', 'boolean', 'null'] as const
type JsonType = (typeof TYPES)[number]
const CHOICES = ['anyOf', 'oneOf']

/** The writer's values of one type that satisfy all `schemas`. */
interface WriterCase {
  readonly schemas: readonly ExactJsonObject[]
  readonly type: JsonType
  /** The allowed values as JSON text, or undefined if they are not enumerated. */
  readonly values: readonly string[] | undefined
}

export function jsonSchemaDifferences(
  reader: JsonSchemaGraph,
  writer: JsonSchemaGraph,
  isLenient: boolean,
): SchemaDifference[] {
  const inclusion = new Inclusion(new Map([...reader.refs, ...writer.refs]), isLenient)
  return inclusion.compare('#', reader.root, [writer.root])
}

class Inclusion {
  readonly #refs: ReadonlyMap<ExactJsonObject, ResolvedRef>
  /** Confluent's compatibility policy LENIENT: the reader may add properties to an object that allows any. */
  readonly #isLenient: boolean
  readonly #budget = new SchemaTraversalBudget()
  readonly #equivalence: SchemaEquivalence
  readonly #ids = new Map<ExactJson, number>()
  readonly #results = new Map<string, SchemaDifference[]>()
  /**
   * The cache keys of results that may assume that an enclosing, still unfinished comparison succeeds. They are evicted
   * if it fails.
   */
  readonly #provisional: string[] = []
  readonly #patterns = new Map<string, RE2JS | undefined>()
  readonly #enums = new Map<ExactJsonObject, ReadonlyMap<string, ExactJson>>()

  constructor(refs: ReadonlyMap<ExactJsonObject, ResolvedRef>, isLenient: boolean) {
    this.#refs = refs
    this.#isLenient = isLenient
    this.#equivalence = new SchemaEquivalence(refs, this.#budget)
  }

  compare(path: string, reader: ExactJson, writers: readonly ExactJson[]): SchemaDifference[] {
    if (reader === true) return []
    const key = [reader, ...writers].map((schema) => this.#idOf(this.#dereferenced(schema))).join()
    let found = this.#results.get(key)
    if (found === undefined) {
      const mark = this.#provisional.push(key) - 1
      this.#results.set(key, [])
      found = this.#budget.descend(() => this.#differences(reader, writers))
      if (found.length > 0) for (const each of this.#provisional.splice(mark)) this.#results.delete(each)
      this.#results.set(key, found)
    }
    return found.map((difference) => ({ ...difference, path: path + difference.path }))
  }

  #differences(reader: ExactJson, writers: readonly ExactJson[]): SchemaDifference[] {
    const schemas = this.#conjuncts(writers)
    if (schemas === undefined || this.#changedParts(reader, schemas)?.length === 0) return []
    const found = new Map<string, SchemaDifference>()
    for (const writer of this.#cases(schemas, new Set())) {
      for (const difference of this.#accepts(reader, writer)) {
        const key = `${difference.rule} ${difference.path}`
        if (!found.has(key) && found.size < SCHEMA_LIMITS.differencesMax) found.set(key, difference)
      }
    }
    return [...found.values()]
  }

  /**
   * Returns the reader's subschemas (after flattening `$ref` and `allOf`) that have no equivalent in `writers`. Returns
   * undefined if the reader accepts no value.
   */
  #changedParts(reader: ExactJson, writers: readonly ExactJsonObject[]): ExactJsonObject[] | undefined {
    return this.#conjuncts([reader])?.filter((part) => !writers.some((writer) => this.#equivalence.same(part, writer)))
  }

  /**
   * Splits the writer's schemas into cases that each have one JSON type and no alternatives. `chosen` holds the `anyOf`
   * and `oneOf` lists that have already been expanded.
   */
  #cases(schemas: readonly ExactJsonObject[], chosen: ReadonlySet<ExactJson>): WriterCase[] {
    const choice = CHOICES.flatMap((keyword) => keywordValues(schemas, keyword)).find(
      (each) => Array.isArray(each) && !chosen.has(each),
    )
    if (Array.isArray(choice)) {
      const next = new Set([...chosen, choice])
      return choice.flatMap((branch) => {
        const narrowed = this.#conjuncts([...schemas, branch])
        return narrowed === undefined ? [] : this.#budget.descend(() => this.#cases(narrowed, next))
      })
    }
    const allowed = TYPES.filter((type) => schemas.every((schema) => allowsType(schema, type)))
    const [first, ...others] = schemas.flatMap((schema) => this.#enumOf(schema) ?? [])
    if (first === undefined) {
      const types = allowed.filter((type) => type !== 'integer' || !allowed.includes('number'))
      return types.map((type) => ({ schemas, type, values: ALL_VALUES[type] }))
    }
    this.#budget.spend(first.size)
    const common = [...first].filter(([printed]) => others.every((other) => other.has(printed)))
    return [...Map.groupBy(common, ([, value]) => typeOf(value))]
      .filter(([type]) => allowed.includes(type))
      .map(([type, values]) => ({ schemas, type, values: values.map(([printed]) => printed) }))
  }

  #accepts(reader: ExactJson, writer: WriterCase): SchemaDifference[] {
    const parts = this.#changedParts(reader, writer.schemas)
    if (parts === undefined)
      return jsonDifference('SCHEMA_ADDED', '', 'the reader allows no value here, and the writer does')
    return parts.flatMap((part) => this.#budget.descend(() => this.#partAccepts(part, writer)))
  }

  #partAccepts(reader: ExactJsonObject, writer: WriterCase): SchemaDifference[] {
    const { type } = writer
    if (!allowsType(reader, type)) {
      const isNarrowed = TYPES.some(
        (other) => allowsType(reader, other) && writer.schemas.every((each) => allowsType(each, other)),
      )
      const description = `the writer allows values of type ${type}, and the reader's type is ${printExactJson(reader.get('type') ?? null)}`
      return jsonDifference(isNarrowed ? 'TYPE_NARROWED' : 'TYPE_CHANGED', '', description)
    }
    const input = this.#ruleInput(reader, writer)
    return [
      ...this.#enumDifferences(reader, writer),
      ...CHOICES.flatMap((keyword) =>
        reader.has(keyword) ? this.#someBranchAccepts(readArrayKeyword(reader, keyword), writer) : [],
      ),
      ...this.#negation(reader, writer),
      ...changedKeywordDifferences(input, ['if', 'then', 'else']),
      ...(type === 'object' ? objectDifferences(input) : []),
      ...(type === 'array' ? arrayDifferences(input) : []),
      ...(type === 'string' ? stringDifferences(input) : []),
      ...(type === 'number' || type === 'integer' ? numberDifferences(input, type === 'integer') : []),
    ]
  }

  #enumDifferences(reader: ExactJsonObject, { values }: WriterCase): SchemaDifference[] {
    const allowed = this.#enumOf(reader)
    if (allowed === undefined) return []
    const path = reader.has('const') ? '/const' : '/enum'
    if (values === undefined)
      return jsonDifference('ENUM_ARRAY_ADDED', path, 'the reader lists the allowed values, and the writer does not')
    this.#budget.spend(values.length)
    const missing = values.filter((value) => !allowed.has(value))
    return missing.length === 0
      ? []
      : jsonDifference('ENUM_ARRAY_NARROWED', path, `the reader does not allow ${missing.join(', ')}`)
  }

  #someBranchAccepts(branches: readonly ExactJson[], writer: WriterCase): SchemaDifference[] {
    if (branches.some((branch) => this.#changedParts(branch, writer.schemas)?.length === 0)) return []
    let nearest: SchemaDifference[] | undefined
    for (const branch of branches) {
      const found = this.#accepts(branch, writer)
      if (found.length === 0) return []
      const isOtherType = found.some(({ rule, path }) => path === '' && rule.startsWith('TYPE_'))
      if (!isOtherType && found.length < (nearest?.length ?? Infinity)) nearest = found
    }
    const { type, values = [] } = writer
    if (values.length > 1)
      return values.flatMap((value) => this.#someBranchAccepts(branches, { ...writer, values: [value] }))
    return (
      nearest ??
      jsonDifference('SUM_TYPE_NARROWED', '', `none of the reader's alternatives allows values of type ${type}`)
    )
  }

  /**
   * Compares the `not` keyword. Everything that the reader excludes must also be excluded by the writer, so the
   * comparison runs in reverse.
   */
  #negation(reader: ExactJsonObject, writer: WriterCase): SchemaDifference[] {
    const excluded = reader.get('not')
    if (excluded === undefined) return []
    if (this.#conjuncts([excluded])?.some((schema) => !allowsType(schema, writer.type)) ?? true) return []
    if (keywordValues(writer.schemas, 'not').some((theirs) => this.compare('', theirs, [excluded]).length === 0))
      return []
    return jsonDifference('NOT_TYPE_EXTENDED', '/not', 'the reader excludes values that the writer does not exclude')
  }

  #ruleInput(reader: ExactJsonObject, writer: WriterCase): ReaderAndWriterSchemas {
    return {
      reader,
      writers: writer.schemas,
      isLenient: this.#isLenient,
      budget: this.#budget,
      compare: (path, schema, writers) => this.compare(path, schema, writers),
      conjuncts: (schemas) => this.#conjuncts(schemas) ?? [],
      same: (a, b) => this.#equivalence.same(a, b),
      matches: (pattern, text) => {
        this.#budget.spend()
        if (!this.#patterns.has(pattern)) this.#patterns.set(pattern, linearPattern(pattern))
        return this.#patterns.get(pattern)?.matcher(text).find()
      },
    }
  }

  /** Follows `$ref` and `allOf` to the schemas that a value must all satisfy. Undefined if one is `false`. */
  #conjuncts(schemas: readonly ExactJson[]): ExactJsonObject[] | undefined {
    return flattenRefsAndAllOf(schemas, (schema) => {
      this.#budget.spend()
      return this.#refs.get(schema)
    })
  }

  /**
   * Returns the values that `enum` and `const` allow, keyed by their JSON text. Undefined if the schema has neither.
   */
  #enumOf(schema: ExactJsonObject): ReadonlyMap<string, ExactJson> | undefined {
    if (!schema.has('const') && !schema.has('enum')) return undefined
    const known = this.#enums.get(schema)
    if (known !== undefined) return known
    const byText = (values: readonly ExactJson[]): Map<string, ExactJson> =>
      new Map(values.map((value) => [printExactJson(value, true), value]))
    const listed = byText(readArrayKeyword(schema, 'enum'))
    const constant = [...byText(keywordValues([schema], 'const'))].filter(
      ([text]) => !schema.has('enum') || listed.has(text),
    )
    const values = schema.has('const') ? new Map(constant) : listed
    this.#enums.set(schema, values)
    return values
  }

  /** Replaces a `$ref` with its target, so that a recursive schema is compared only once. */
  #dereferenced(schema: ExactJson): ExactJson {
    const ref = schema instanceof ExactJsonObject ? this.#refs.get(schema) : undefined
    return ref?.ignoresSiblings && ref.targets.length === 1 ? (ref.targets[0] ?? schema) : schema
  }

  #idOf(schema: ExactJson): number {
    return this.#ids.getOrInsertComputed(schema, () => this.#ids.size)
  }
}

const ALL_VALUES: Partial<Record<JsonType, readonly string[]>> = { null: ['null'], boolean: ['true', 'false'] }

function allowsType(schema: ExactJsonObject, type: JsonType): boolean {
  const types = [schema.get('type') ?? type].flat()
  return types.includes(type) || (type === 'integer' && types.includes('number'))
}

function typeOf(value: ExactJson): JsonType {
  if (value instanceof ExactJsonNumber) return Number.isInteger(Number(value.text)) ? 'integer' : 'number'
  if (value instanceof ExactJsonObject) return 'object'
  if (Array.isArray(value)) return 'array'
  return value === null ? 'null' : typeof value === 'string' ? 'string' : 'boolean'
}

function linearPattern(pattern: string): RE2JS | undefined {
  try {
    return RE2JS.compile(RE2JS.translateRegExp(pattern))
  } catch (error) {
    if (error instanceof RE2JSException) return undefined
    throw error
  }
}
