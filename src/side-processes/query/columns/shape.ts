// A shape collects what schemas and sampled records say about one field, and derives the one column type that holds all
// of it. Shapes nest like the fields, and the root shape yields a topic's columns.

import { DecimalDigits, NumberRange } from './numbers.ts'
import {
  type Column,
  COLUMN_LIMITS,
  type ColumnType,
  type FieldTraits,
  type ProtoFieldId,
  type ScalarColumnType,
  UNKNOWN_TYPE,
  withDistinctNames,
} from './types.ts'

/**
 * The methods that return a nested shape return undefined once a limit is reached. The caller then does not descend,
 * which bounds the work on any schema.
 */
export class Shape {
  /** True if the value has more top-level fields than a table may have columns. */
  hasOmittedFields = false
  /** True if a value in JSON was added, and not only what schemas declare. */
  isInferred = false
  readonly #depth: number
  /** Shared by all shapes of a topic. */
  readonly #nested: { count: number }
  readonly #numbers = new NumberRange()
  /** The kinds seen, apart from numbers. */
  readonly #kinds = new Set<Exclude<ColumnType['kind'], 'DECIMAL'>>()
  readonly #fields = new Map<string, Shape>()
  readonly #isNamed: ((name: string) => boolean) | undefined
  #element: Shape | undefined
  #protoField: ProtoFieldId | undefined
  #traits: FieldTraits | undefined
  #openDecimal: DecimalDigits | undefined

  /**
   * Without a parent, the shape is that of a record's whole value. Its fields that `isNamed` accepts do not count
   * against the limit.
   */
  constructor(parent?: Shape, isNamed?: (name: string) => boolean) {
    this.#isNamed = isNamed
    this.#depth = parent === undefined ? 0 : parent.#depth + 1
    this.#nested = parent === undefined ? { count: 0 } : parent.#nested
  }

  addScalar(type: ScalarColumnType): void {
    if (!this.#numbers.addType(type) && type.kind !== 'DECIMAL') this.#kinds.add(type.kind)
  }

  addNumber(text: string): void {
    this.#numbers.addNumber(text)
  }

  /**
   * For a decimal that is too wide for a DECIMAL, or whose values each have their own scale, which is then given as 0.
   */
  addOpenDecimal(scale: number): void {
    this.#numbers.addType({ kind: 'DECIMAL', precision: 1, scale: 0 })
    this.#openDecimal ??= new DecimalDigits()
    this.#openDecimal.addScale(scale)
    this.addTraits({ isOpenDecimal: true })
  }

  addDecimalDigits(sampled: DecimalDigits): void {
    this.#openDecimal?.addAll(sampled)
  }

  addTraits(traits: FieldTraits): void {
    this.#traits = { ...this.#traits, ...traits }
  }

  existingField(name: string): Shape | undefined {
    return this.#fields.get(name)
  }

  /** Returns the shape of the values in this one's lists and maps, or else this one. */
  innermost(): Shape {
    return this.#element?.innermost() ?? this
  }

  addStruct(): void {
    this.#kinds.add('STRUCT')
  }

  field(name: string, protoField?: ProtoFieldId): Shape | undefined {
    this.addStruct()
    let field = this.#fields.get(name)
    if (field !== undefined) return field
    if (this.#depth > 0) field = this.#child(this.#fields.size < COLUMN_LIMITS.structFieldsMax)
    else if (this.#fields.size < COLUMN_LIMITS.columnsMax || this.#isNamed?.(name) === true) field = new Shape(this)
    else this.hasOmittedFields = true
    if (field === undefined) return undefined
    field.#protoField = protoField
    this.#fields.set(name, field)
    return field
  }

  element(kind: 'LIST' | 'MAP'): Shape | undefined {
    this.#kinds.add(kind)
    return (this.#element ??= this.#child(true))
  }

  columns(): Column[] {
    const fields = [...this.#fields].map(([name, shape]) => ({
      name,
      source: name,
      type: shape.type(),
      ...(shape.#protoField && { protoField: shape.#protoField }),
      ...shape.#allTraits(),
    }))
    return withDistinctNames(fields, this.#depth === 0)
  }

  /** A field of mixed types is JSON. */
  type(): ColumnType {
    let number = this.#numbers.type()
    if (number?.kind === 'DECIMAL') number = this.#openDecimal?.type(number) ?? number
    const [kind, other] = this.#kinds
    if (kind === undefined) return number ?? UNKNOWN_TYPE
    if (other !== undefined || number !== undefined) return { kind: 'JSON' }
    if (kind === 'STRUCT') return this.#fields.size > 0 ? { kind, fields: this.columns() } : { kind: 'JSON' }
    if (kind === 'LIST' || kind === 'MAP') return { kind, element: this.#element?.type() ?? { kind: 'JSON' } }
    return { kind }
  }

  #allTraits(): Pick<Column, 'traits'> {
    const [own, inner] = [this.#traits, this.innermost().#traits]
    return (own ?? inner) === undefined ? {} : { traits: { ...own, ...inner } }
  }

  #child(hasRoom: boolean): Shape | undefined {
    if (hasRoom && this.#depth < COLUMN_LIMITS.depthMax && this.#nested.count < COLUMN_LIMITS.nestedTypesMax) {
      this.#nested.count++
      return new Shape(this)
    }
    this.#kinds.add('JSON')
    return undefined
  }
}
