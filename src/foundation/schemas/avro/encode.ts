// Encodes JSON in Avro's binary encoding. It accepts what `decode.ts` prints, and also unions that are always wrapped
// or never wrapped.
// A wrapped union value names its branch, as in `{"long": 1}`, and a bare one does not.

import { type FloatKind, roundedAs, shortestFloat } from '#foundation/base/text/float-digits.ts'
import { parseDecimal, twosComplementBytes } from '../decimals.ts'
import { quoteExcerpt, SchemaTraversalBudget } from '../errors.ts'
import { jsonIntegerAsBigInt, type ExactJson, ExactJsonNumber, ExactJsonObject, printExactJson } from '../exact-json.ts'
import { SCHEMA_LIMITS } from '../limits.ts'
import { jsonKindOf, InvalidRecordError, RECORD_DEPTH_MAX, refuseRounding } from '../records/codec.ts'
import { avroJsonKinds, UnwrappedUnionBranches } from './json-kinds.ts'
import {
  avroDecimalDigits,
  type AvroLogicalType,
  bytesLogicalType,
  integerLogicalType,
  isVariableScaleDecimal,
} from './logical-types.ts'
import {
  type AvroCollection,
  type AvroField,
  type AvroRecord,
  type AvroType,
  avroTypeName,
  type AvroUnion,
  isAvroNamedType,
} from './types.ts'
import { miscountedTimeProblem } from './unlikely-times.ts'
import { AvroWriter } from './writer.ts'

/** The steps that each value of a record adds to the budget, enough for the branches of a wide union. */
const STEPS_PER_VALUE = 100

/** An integer of this length is exact as a number, even when doubled. */
const SMALL_INTEGER = /^-?\d{1,15}$/

export function encodeAvroDefault({ name, type, default: value = null }: AvroField): Uint8Array {
  return new AvroEncoder(new UnwrappedUnionBranches()).encodeDefault(name, type, value)
}

function countValues(value: ExactJson): number {
  let count = 1
  if (Array.isArray(value) || value instanceof ExactJsonObject)
    for (const each of value.values()) count += countValues(each)
  return count
}

/**
 * In its methods, `isDefault` is true within a field's default, which uses the underlying type rather than the logical
 * type and never wraps unions. A method that returns false has found a value of the wrong kind.
 */
export class AvroEncoder {
  readonly #bare: UnwrappedUnionBranches
  readonly #writer = new AvroWriter()
  readonly #fieldNames = new Map<AvroRecord, ReadonlySet<string>>()
  readonly #integerTypes = new Map<AvroType, AvroLogicalType<bigint> | undefined>()
  /** The field names, map keys and array indexes that lead to the current value. */
  readonly #steps: (string | number)[] = []
  /** Limits the steps and the depth of the encoding, because nested unions multiply the attempts. */
  #budget = new SchemaTraversalBudget()
  #takesWholeFloats = false
  #checksTimes = false
  /** The first unlikely time. It is thrown only at the end, so that a union does not choose another branch for it. */
  #timeError: InvalidRecordError | undefined

  constructor(bare: UnwrappedUnionBranches) {
    this.#bare = bare
  }

  /**
   * A number such as 1.0 or 1e3 is taken for an int or a long only if the record cannot be encoded otherwise, because
   * in a union it means the double. Throws InvalidRecordError and SchemaTooComplexError.
   */
  encode(type: AvroType, value: ExactJson, checksTimes: boolean): Uint8Array {
    const stepsMax = SCHEMA_LIMITS.stepsMax + STEPS_PER_VALUE * countValues(value)
    const attempt = (takesWholeFloats: boolean): Uint8Array => {
      // A level of the record may take one step for a union and one for its branch.
      this.#budget = new SchemaTraversalBudget({ stepsMax, depthMax: 2 * (RECORD_DEPTH_MAX + 1) })
      this.#takesWholeFloats = takesWholeFloats
      this.#checksTimes = checksTimes
      this.#undoTo(0, 0, undefined)
      this.#value(type, value, false)
      if (this.#timeError !== undefined) throw this.#timeError
      return this.#writer.take()
    }
    try {
      return attempt(false)
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
      return attempt(true)
    }
  }

  /** Only for a new encoder. */
  encodeDefault(name: string, type: AvroType, value: ExactJson): Uint8Array {
    this.#member(name, type, value, true)
    return this.#writer.take()
  }

  #undoTo(length: number, depth: number, timeError: InvalidRecordError | undefined): void {
    this.#writer.length = length
    if (this.#steps.length > depth) this.#steps.length = depth
    this.#timeError = timeError
  }

  #path(): string {
    return this.#steps.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`)).join('')
  }

  #member(step: string | number, type: AvroType, value: ExactJson, isDefault: boolean): void {
    this.#steps.push(step)
    this.#value(type, value, isDefault)
    this.#steps.pop()
  }

  #value(type: AvroType, value: ExactJson, isDefault: boolean): void {
    if (this.#budget.descend(() => this.#tryValue(type, value, isDefault))) return
    const found = typeof value === 'string' ? quoteExcerpt(value) : printExactJson(value).slice(0, 100)
    throw new InvalidRecordError(`expected ${expectation(type)}, found ${found}`, this.#path())
  }

  #tryValue(type: AvroType, value: ExactJson, isDefault: boolean): boolean {
    switch (type.kind) {
      case 'union':
        return this.#union(type, value, isDefault)
      case 'record':
        if (value instanceof ExactJsonObject) return this.#record(type, value, isDefault)
        return isVariableScaleDecimal(type) && this.#variableScaleDecimal(value)
      case 'array':
        return Array.isArray(value) && this.#collection(type, value.length, value.entries(), isDefault)
      case 'map':
        return value instanceof ExactJsonObject && this.#collection(type, value.size, value, isDefault)
      case 'int':
      case 'long':
        return this.#integer(type, value, isDefault)
      case 'float':
      case 'double':
        return this.#float(type.kind, value, isDefault)
      case 'bytes':
      case 'fixed':
        return this.#bytes(type, value, isDefault)
      case 'string':
        if (typeof value === 'string') this.#writer.string(value)
        return typeof value === 'string'
      case 'enum': {
        const index = typeof value === 'string' ? type.symbols.indexOf(value) : -1
        if (index >= 0) this.#writer.long(index)
        return index >= 0
      }
      case 'boolean':
        if (typeof value === 'boolean') this.#writer.boolean(value)
        return typeof value === 'boolean'
      case 'null':
        return value === null
    }
  }

  #record(type: AvroRecord, value: ExactJsonObject, isDefault: boolean): true {
    const names = this.#fieldNames.getOrInsertComputed(type, fieldNamesOf)
    this.#budget.spend(names.size)
    for (const key of isDefault ? [] : value.keys()) {
      if (!names.has(key)) throw new InvalidRecordError(`${type.name} has no field ${quoteExcerpt(key)}`, this.#path())
    }
    for (const field of type.fields) {
      const fieldValue = value.get(field.name)
      if (fieldValue !== undefined) this.#member(field.name, field.type, fieldValue, isDefault)
      else if (field.default !== undefined || avroJsonKinds(field.type).includes('null')) {
        this.#member(field.name, field.type, field.default ?? null, true)
      } else throw new InvalidRecordError('the field is missing and has no default', `${this.#path()}.${field.name}`)
    }
    return true
  }

  /** An array's items have indexes, and a map's have keys. */
  #collection(
    type: AvroCollection,
    count: number,
    items: Iterable<[string | number, ExactJson]>,
    isDefault: boolean,
  ): true {
    if (count > 0) this.#writer.long(count)
    for (const [step, item] of items) {
      if (typeof step === 'string') this.#writer.string(step)
      this.#member(step, type.element, item, isDefault)
    }
    this.#writer.long(0)
    return true
  }

  #integer(type: AvroType, value: ExactJson, isDefault: boolean): boolean {
    const logical = this.#integerTypes.getOrInsertComputed(type, integerLogicalType)
    const parsed = typeof value === 'string' ? logical?.parse(value) : undefined
    const integer = parsed ?? integerOf(value, this.#takesWholeFloats)
    if (integer === undefined || !fitsInteger(type, integer)) return false
    if (logical !== undefined && parsed === undefined && this.#checksTimes && !isDefault) {
      const problem = miscountedTimeProblem(type, BigInt(integer))
      if (problem !== undefined) this.#timeError ??= new InvalidRecordError(problem, this.#path())
    }
    this.#writer.long(integer)
    return true
  }

  #float(kind: FloatKind, value: ExactJson, isDefault: boolean): boolean {
    const isNumber = value instanceof ExactJsonNumber
    const text = isNumber ? value.text : typeof value === 'string' ? value : undefined
    const number = Number(text)
    const stored = kind === 'float' ? Math.fround(number) : number
    const fits = isNumber ? Number.isFinite(stored) : /^(NaN|-?Infinity)$/.test(text ?? '')
    if (!fits && !(isDefault && Number.isFinite(number))) return false
    if (isNumber && !isDefault && roundedAs(kind, value.text) !== undefined)
      refuseRounding(kind, value.text, this.#path())
    this.#writer[kind](stored)
    return true
  }

  #bytes(type: AvroType, value: ExactJson, isDefault: boolean): boolean {
    const text = typeof value === 'string' ? value : undefined
    const logical = isDefault ? undefined : bytesLogicalType(type)
    const latin1 = text === undefined || /[^\0-\xff]/.test(text) ? undefined : Buffer.from(text, 'latin1')
    const raw =
      logical === undefined ? latin1 : logical.parse(value instanceof ExactJsonNumber ? value.text : (text ?? ''))
    if (raw === undefined || (type.kind === 'fixed' && raw.length !== type.size)) return false
    if (type.kind === 'fixed') this.#writer.raw(raw)
    else this.#writer.bytes(raw)
    return true
  }

  /** Encodes a number as Debezium's VariableScaleDecimal, a record of the scale and the unscaled value. */
  #variableScaleDecimal(value: ExactJson): boolean {
    const decimal = parseDecimal(value instanceof ExactJsonNumber ? value.text : typeof value === 'string' ? value : '')
    if (decimal === undefined) return false
    this.#writer.long(decimal.scale)
    this.#writer.bytes(twosComplementBytes(decimal.unscaled)!)
    return true
  }

  #union(union: AvroUnion, value: ExactJson, isDefault: boolean): boolean {
    this.#budget.spend(union.branches.length)
    const [length, depth, timeError] = [this.#writer.length, this.#steps.length, this.#timeError]
    const bare = isDefault ? undefined : this.#bare.of(union, jsonKindOf(value))
    // The bare branch is the first candidate and nearly always fits, so the others are ranked only if it fails.
    const isBareFirst = bare !== undefined && !isUnusualNotation(bare, value)
    let candidates = isBareFirst ? [[bare, value] as const] : this.#candidateBranches(union, value, isDefault)
    let refusal: InvalidRecordError | undefined
    for (let i = 0; i < candidates.length; i++) {
      const [branch, inner] = candidates[i]!
      try {
        this.#writer.long(union.branches.indexOf(branch))
        this.#value(branch, inner, isDefault)
        return true
      } catch (error) {
        if (!(error instanceof InvalidRecordError)) throw error
        this.#undoTo(length, depth, timeError)
        // A failed branch costs extra budget, because creating its error and stack trace is slow.
        this.#budget.spend(10)
        if (inner !== value || avroJsonKinds(branch).includes(jsonKindOf(value))) refusal ??= error
        if (isBareFirst && i === 0) candidates = this.#candidateBranches(union, value, isDefault)
      }
    }
    if (refusal !== undefined) throw refusal
    return false
  }

  /** Returns the union branches that could hold the value, most likely first, each with the unwrapped value. */
  #candidateBranches(union: AvroUnion, value: ExactJson, isDefault: boolean): (readonly [AvroType, ExactJson])[] {
    const unwrapped = union.branches.map((branch) => [branch, value] as const)
    if (isDefault) return unwrapped
    const kind = jsonKindOf(value)
    const bare = this.#bare.of(union, kind)
    const wrapped = (value instanceof ExactJsonObject && value.size === 1 ? [...value] : []).flatMap(([key, inner]) =>
      union.branches.filter((branch) => avroTypeName(branch) === key).map((branch) => [branch, inner] as const),
    )
    const fits = ([branch]: readonly [AvroType, ExactJson]): number =>
      avroJsonKinds(branch).includes(kind) ? 2 - lostDigits(branch, value) : 0
    const others = unwrapped.filter(([branch]) => branch !== bare).sort((a, b) => fits(b) - fits(a))
    const candidates = [...unwrapped.filter(([branch]) => branch === bare), ...wrapped, ...others]
    return candidates.sort(([a], [b]) => Number(isUnusualNotation(a, value)) - Number(isUnusualNotation(b, value)))
  }
}

/** A branch takes 1.0 for an integer, or "12e3" for a decimal, only if no other branch takes the value. */
function isUnusualNotation(type: AvroType, value: ExactJson): boolean {
  const text = value instanceof ExactJsonNumber ? value.text : typeof value === 'string' ? value : ''
  if (type.kind === 'int' || type.kind === 'long') return value instanceof ExactJsonNumber && /[.e]/i.test(text)
  return (isVariableScaleDecimal(type) || avroDecimalDigits(type) !== undefined) && /e/i.test(text)
}

/** Returns 0 if the type holds the number as it is written, and otherwise less than 1: more for a float than a double. */
function lostDigits({ kind }: AvroType, value: ExactJson): number {
  if (!(value instanceof ExactJsonNumber) || (kind !== 'float' && kind !== 'double')) return 0
  const double = Number(value.text)
  const integer = jsonIntegerAsBigInt(value, 64)
  const isExactDouble = integer === undefined || BigInt(double) === integer
  if (kind === 'double') return isExactDouble ? 0 : 0.25
  const float = Math.fround(double)
  return isExactDouble && (float === double || (integer === undefined && shortestFloat(float) === double)) ? 0 : 0.5
}

const fieldNamesOf = ({ fields }: AvroRecord): ReadonlySet<string> => new Set(fields.map(({ name }) => name))

/** Takes a string too, because many programs write 64-bit integers as strings. */
function integerOf(value: ExactJson, takesWholeFloats: boolean): number | bigint | undefined {
  const number = typeof value === 'string' ? new ExactJsonNumber(value) : value
  if (!(number instanceof ExactJsonNumber)) return undefined
  if (SMALL_INTEGER.test(number.text)) return Number(number.text)
  return takesWholeFloats && number === value ? parseDecimal(number.text, 0)?.unscaled : jsonIntegerAsBigInt(number, 64)
}

function fitsInteger({ kind }: AvroType, integer: number | bigint): boolean {
  if (typeof integer === 'number') return kind === 'long' || (integer | 0) === integer
  return BigInt.asIntN(kind === 'int' ? 32 : 64, integer) === integer
}

function expectation(type: AvroType): string {
  const logical = integerLogicalType(type) ?? bytesLogicalType(type)
  if (logical !== undefined) return logical.expected
  if (isVariableScaleDecimal(type)) return 'a decimal such as 12.34'
  if (type.kind === 'union') return type.branches.map(avroTypeName).join(' or ')
  if (type.kind === 'enum') return `one of ${type.symbols.slice(0, 20).join(', ')}`
  if (type.kind === 'fixed') return `a string of ${type.size} characters up to U+00FF`
  if (type.kind === 'bytes') return 'a string of characters up to U+00FF'
  return isAvroNamedType(type) ? `an object (${type.fullName})` : type.kind
}
