// Encodes JSON in Avro's binary encoding. It accepts what `decode.ts` prints, and also unions that are always wrapped
// or never wrapped.
// A wrapped union value names its branch, as in `{"long": 1}`, and a bare one does not.

import { BinaryWriter } from '@bufbuild/protobuf/wire'
import { shortestFloat } from '#foundation/base/text/float-digits.ts'
import { parseDecimal, twosComplementBytes } from '../decimals.ts'
import { quoteExcerpt, SchemaTraversalBudget } from '../errors.ts'
import { jsonIntegerAsBigInt, type ExactJson, ExactJsonNumber, ExactJsonObject, printExactJson } from '../exact-json.ts'
import { SCHEMA_LIMITS } from '../limits.ts'
import { jsonKindOf, InvalidRecordError, RECORD_DEPTH_MAX, refuseRounding } from '../records/codec.ts'
import { avroJsonKinds, UnwrappedUnionBranches } from './json-kinds.ts'
import { avroDecimalDigits, bytesLogicalType, integerLogicalType, isVariableScaleDecimal } from './logical-types.ts'
import {
  type AvroField,
  type AvroRecord,
  type AvroType,
  avroTypeName,
  type AvroUnion,
  isAvroNamedType,
} from './types.ts'
import { miscountedTimeProblem } from './unlikely-times.ts'

/**
 * A function that writes one encoded value. Protobuf's `BinaryWriter` is used because its sint64, float and double
 * encodings match Avro's.
 */
type Write = (writer: BinaryWriter) => void

interface Place {
  readonly path: string
  /**
   * True while encoding a field's default, which uses the underlying type rather than the logical type and never wraps
   * unions.
   */
  readonly isDefault: boolean
  readonly takesWholeFloats?: boolean | undefined
  readonly checksTimes?: boolean
}

/** The steps that each value of a record adds to the budget, enough for the branches of a wide union. */
const STEPS_PER_VALUE = 100

/**
 * A number such as 1.0 or 1e3 is taken for an int or a long only if the record cannot be encoded otherwise, because in
 * a union it means the double.
 */
export function encodeAvro(
  type: AvroType,
  value: ExactJson,
  bare: UnwrappedUnionBranches,
  checksTimes: boolean,
): Uint8Array {
  const stepsMax = SCHEMA_LIMITS.stepsMax + STEPS_PER_VALUE * countValues(value)
  const plan = (takesWholeFloats: boolean): Write => {
    // A level of the record may take one step for a union and one for its branch.
    const budget = new SchemaTraversalBudget({ stepsMax, depthMax: 2 * (RECORD_DEPTH_MAX + 1) })
    return new AvroEncoder(bare, budget).plan(type, value, {
      path: '',
      isDefault: false,
      takesWholeFloats,
      checksTimes,
    })
  }
  try {
    return written(plan(false))
  } catch (error) {
    if (!(error instanceof InvalidRecordError)) throw error
    return written(plan(true))
  }
}

export function encodeAvroDefault({ name, type, default: value = null }: AvroField): Uint8Array {
  const encoder = new AvroEncoder(new UnwrappedUnionBranches(), new SchemaTraversalBudget())
  return written(encoder.plan(type, value, { path: name, isDefault: true }))
}

function countValues(value: ExactJson): number {
  let count = 1
  if (Array.isArray(value) || value instanceof ExactJsonObject)
    for (const each of value.values()) count += countValues(each)
  return count
}

function written(write: Write): Uint8Array {
  const writer = new BinaryWriter()
  write(writer)
  return writer.finish()
}

/**
 * Validates a value and returns a function that writes it. Writing is deferred so that a union can try its branches
 * without undoing output.
 */
class AvroEncoder {
  readonly #bare: UnwrappedUnionBranches
  /** Limits the steps and the depth of the encoding, because nested unions multiply the attempts. */
  readonly #budget: SchemaTraversalBudget

  constructor(bare: UnwrappedUnionBranches, budget: SchemaTraversalBudget) {
    this.#budget = budget
    this.#bare = bare
  }

  plan(type: AvroType, value: ExactJson, place: Place): Write {
    const write = this.#budget.descend(() => this.#tryPlan(type, value, place))
    if (write !== undefined) return write
    const found = typeof value === 'string' ? quoteExcerpt(value) : printExactJson(value).slice(0, 100)
    throw new InvalidRecordError(`expected ${expectation(type)}, found ${found}`, place.path)
  }

  #tryPlan(type: AvroType, value: ExactJson, place: Place): Write | undefined {
    const at = (step: string): Place => ({ ...place, path: place.path + step })
    switch (type.kind) {
      case 'union':
        return this.#union(type, value, place)
      case 'record':
        if (value instanceof ExactJsonObject) return this.#record(type, value, place)
        return isVariableScaleDecimal(type) ? variableScaleDecimal(value) : undefined
      case 'array':
        if (!Array.isArray(value)) return undefined
        return block(value.map((item, i) => this.plan(type.element, item, at(`[${i}]`))))
      case 'map':
        if (!(value instanceof ExactJsonObject)) return undefined
        return block(
          [...value].map(([key, item]) =>
            sequence([sized(Buffer.from(key)), this.plan(type.element, item, at(`.${key}`))]),
          ),
        )
      default:
        return scalar(type, value, place)
    }
  }

  #record(type: AvroRecord, value: ExactJsonObject, place: Place): Write {
    const names = new Set(type.fields.map(({ name }) => name))
    this.#budget.spend(names.size)
    const unknown = place.isDefault ? undefined : [...value.keys()].find((key) => !names.has(key))
    if (unknown !== undefined)
      throw new InvalidRecordError(`${type.name} has no field ${quoteExcerpt(unknown)}`, place.path)
    return sequence(
      type.fields.map((field) => {
        const path = `${place.path}.${field.name}`
        const fieldValue = value.get(field.name)
        if (fieldValue !== undefined) return this.plan(field.type, fieldValue, { ...place, path })
        if (field.default === undefined && !avroJsonKinds(field.type).includes('null')) {
          throw new InvalidRecordError('the field is missing and has no default', path)
        }
        return this.plan(field.type, field.default ?? null, {
          path,
          isDefault: true,
          takesWholeFloats: place.takesWholeFloats,
        })
      }),
    )
  }

  #union(union: AvroUnion, value: ExactJson, place: Place): Write | undefined {
    this.#budget.spend(union.branches.length)
    let refusal: InvalidRecordError | undefined
    for (const [branch, inner] of this.#candidateBranches(union, value, place.isDefault)) {
      try {
        return sequence([(writer) => writer.sint32(union.branches.indexOf(branch)), this.plan(branch, inner, place)])
      } catch (error) {
        if (!(error instanceof InvalidRecordError)) throw error
        // A failed branch costs extra budget, because creating its error and stack trace is slow.
        this.#budget.spend(10)
        if (inner !== value || avroJsonKinds(branch).includes(jsonKindOf(value))) refusal ??= error
      }
    }
    if (refusal !== undefined) throw refusal
    return undefined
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

function scalar(
  type: AvroType,
  value: ExactJson,
  { path, isDefault, takesWholeFloats, checksTimes }: Place,
): Write | undefined {
  const text = typeof value === 'string' ? value : undefined
  switch (type.kind) {
    case 'boolean':
      return typeof value === 'boolean' ? (writer) => writer.bool(value) : undefined
    case 'int':
    case 'long': {
      const bits = type.kind === 'int' ? 32 : 64
      const parsed = text === undefined ? undefined : integerLogicalType(type)?.parse(text)
      // Many programs write 64-bit integers as strings.
      const number = text === undefined ? value : new ExactJsonNumber(String(parsed ?? text))
      const isWholeFloat = takesWholeFloats === true && value instanceof ExactJsonNumber
      const integer = isWholeFloat ? parseDecimal(value.text, 0)?.unscaled : jsonIntegerAsBigInt(number, bits)
      if (integer === undefined || BigInt.asIntN(bits, integer) !== integer) return undefined
      return (writer) => {
        // Checked only when writing, so that a union does not choose another branch because of it.
        const problem = parsed === undefined && checksTimes === true ? miscountedTimeProblem(type, integer) : undefined
        if (problem !== undefined) throw new InvalidRecordError(problem, path)
        writer.sint64(integer)
      }
    }
    case 'float':
    case 'double': {
      const { kind } = type
      const number = value instanceof ExactJsonNumber ? Number(value.text) : Number(text)
      const fits =
        value instanceof ExactJsonNumber
          ? Number.isFinite(kind === 'float' ? Math.fround(number) : number)
          : /^(NaN|-?Infinity)$/.test(text ?? '')
      if (!fits && !(isDefault && Number.isFinite(number))) return undefined
      if (value instanceof ExactJsonNumber && !isDefault) refuseRounding(kind, value.text, path)
      return (writer) => writer[kind](kind === 'float' ? Math.fround(number) : number)
    }
    case 'string':
      return text === undefined ? undefined : sized(Buffer.from(text))
    case 'enum': {
      const index = text === undefined ? -1 : type.symbols.indexOf(text)
      return index < 0 ? undefined : (writer) => writer.sint32(index)
    }
    case 'bytes':
    case 'fixed': {
      const logical = isDefault ? undefined : bytesLogicalType(type)
      const latin1 = text === undefined || /[^\0-\xff]/.test(text) ? undefined : Buffer.from(text, 'latin1')
      const raw =
        logical === undefined ? latin1 : logical.parse(value instanceof ExactJsonNumber ? value.text : (text ?? ''))
      if (raw === undefined || type.kind !== 'fixed') return raw && sized(raw)
      return raw.length === type.size ? (writer) => writer.raw(raw) : undefined
    }
    default:
      return value === null ? () => {} : undefined
  }
}

/** Encodes a number as Debezium's VariableScaleDecimal, a record of the scale and the unscaled value. */
function variableScaleDecimal(value: ExactJson): Write | undefined {
  const decimal = parseDecimal(value instanceof ExactJsonNumber ? value.text : typeof value === 'string' ? value : '')
  return decimal && sequence([(writer) => writer.sint32(decimal.scale), sized(twosComplementBytes(decimal.unscaled)!)])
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

function sized(bytes: Uint8Array): Write {
  return (writer) => writer.sint32(bytes.length).raw(bytes)
}

function sequence(writes: readonly Write[]): Write {
  return (writer) => {
    for (const write of writes) write(writer)
  }
}

function block(items: readonly Write[]): Write {
  return (writer) => {
    if (items.length > 0) sequence(items)(writer.sint32(items.length))
    writer.sint32(0)
  }
}
