// Generates random values of a message version from its schema. Every field of that version gets a legal value, biased
// towards edge cases. The other fields keep their defaults, so that the value survives a round trip.

import { fieldDefaultOf, equalsFieldDefault } from '../defaults.ts'
import type { MessageFormat } from '../message.ts'
import { INT64_MAX } from '../reader.ts'
import type { Field, ScalarKind, StructNode, TypeNode } from '../schema.ts'
import { randomIntBelow, pick, type Random } from './random.ts'

export interface GeneratedSizeLimits {
  readonly arrayMin: number
  /** The maximum length of top-level arrays. Nested arrays are shorter. */
  readonly arrayMax: number
  /** The maximum length of strings and byte fields, apart from the occasional long one (see `long`). */
  readonly bytesMax: number
  /** Whether strings and byte fields are occasionally long enough to exercise other code paths. */
  readonly long: boolean
}

export type GeneratedStruct = Record<string, unknown>

export function generateRandomMessage<Value, Input>(
  message: MessageFormat<Value, Input>,
  version: number,
  random: Random,
  size: GeneratedSizeLimits,
): Input & Value {
  // The cast is safe because the value is generated from the schema that defines both types.
  return generateStruct(message.node, version, random, size) as Input & Value
}

/**
 * Tags from this value on are Chronik extensions. They keep their defaults, because Kafka's classes must encode the
 * same message.
 */
const OWN_TAGS_FROM = 10_000

/** Whether a field is part of a version. */
export function hasField(field: Field, version: number): boolean {
  return version >= (field.options.since ?? 0) && version <= (field.options.until ?? Infinity)
}

export function mayBeNull(field: Field, version: number): boolean {
  return field.type.kind === 'nullable' && version >= (field.options.nullableSince ?? 0)
}

function generateStruct(node: StructNode, version: number, random: Random, size: GeneratedSizeLimits): GeneratedStruct {
  const value: GeneratedStruct = {}
  for (const field of node.fields) value[field.name] = generateField(field, version, random, size)
  return value
}

function generateField(field: Field, version: number, random: Random, size: GeneratedSizeLimits): unknown {
  const isOwn = (field.options.tag ?? 0) >= OWN_TAGS_FROM
  if (isOwn || !hasField(field, version)) return fieldDefaultOf(field)
  const optional = field.options.tag !== undefined || field.options.default !== undefined
  if (optional && random() < 0.3) {
    const value = fieldDefaultOf(field)
    if (value !== null || mayBeNull(field, version)) return value
  }
  if (mayBeNull(field, version) && random() < 0.2) return null
  const value = generateType(field.type, version, random, size)
  const isEmpty = equalsFieldDefault(value, fieldDefaultOf({ type: field.type, options: {} }))
  return field.options.writesNull === true && isEmpty ? null : value
}

function generateType(node: TypeNode, version: number, random: Random, size: GeneratedSizeLimits): unknown {
  switch (node.kind) {
    case 'nullable':
      return generateType(node.inner, version, random, size)
    case 'array': {
      const inner = { ...size, arrayMax: Math.max(1, Math.floor(size.arrayMax / 2)) }
      const { arrayMin, arrayMax } = size
      const length = arrayMin + randomIntBelow(random, arrayMax - arrayMin + 1)
      return Array.from({ length }, () => generateType(node.element, version, random, inner))
    }
    case 'struct':
      return generateStruct(node, version, random, size)
    case 'string':
      return generateString(random, size)
    case 'bytes':
    case 'records':
      return generateBytes(random, size)
    default:
      return SCALARS[node.kind](random)
  }
}

const integer =
  (min: number, max: number) =>
  (random: Random): number => {
    const kind = random()
    if (kind < 0.25) return pick(random, [min, max, 0, Math.max(min, -1), 1])
    if (kind < 0.6) return Math.max(min, randomIntBelow(random, 100))
    return Math.min(max, min + Math.floor(random() * (max - min + 1)))
  }

const safeInteger = integer(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER)

type Scalar = Exclude<ScalarKind, 'string' | 'bytes' | 'records'>

const SCALARS: { readonly [Kind in Scalar]: (random: Random) => unknown } = {
  bool: (random) => random() < 0.5,
  int8: integer(-0x80, 0x7f),
  int16: integer(-0x8000, 0x7fff),
  int32: integer(-0x80000000, 0x7fffffff),
  int64: safeInteger,
  int64OrMax: (random) => (random() < 0.3 ? INT64_MAX : safeInteger(random)),
  int64Clamped: safeInteger,
  int64Exact: safeInteger,
  uint16: integer(0, 0xffff),
  uint32: integer(0, 0xffffffff),
  // Avoid integers below 1e21: JSON writes them without a decimal point, and Kafka's converters do not accept that as a
  // float.
  float64: (random) => pick(random, [2 ** -1074, -1.5, random() * 1e9, 1e300, -0.1]),
  uuid: (random) => Buffer.from(Array.from({ length: 16 }, () => randomIntBelow(random, 256))).toString('base64url'),
}

const ALPHABETS = [
  'abcdefghijklmnopqrstuvwxyz-_.0123456789',
  'aäöüß€漢字',
  '\u0000\u007f\u0080\u07ff\u0800\ufeff\uffff',
  '🐱𝄞é',
] as const

function generateString(random: Random, size: GeneratedSizeLimits): string {
  const alphabet = [...(random() < 0.6 ? ALPHABETS[0] : pick(random, ALPHABETS))] as [string]
  const length = randomIntBelow(random, lengthMax(random, size, 400) + 1)
  let text = ''
  for (let i = 0; i < length; i++) text += pick(random, alphabet)
  return text
}

function generateBytes(random: Random, size: GeneratedSizeLimits): Uint8Array {
  const bytes = new Uint8Array(randomIntBelow(random, lengthMax(random, size, 3000) + 1))
  for (let i = 0; i < bytes.length; i++) bytes[i] = randomIntBelow(random, 256)
  return bytes
}

function lengthMax(random: Random, size: GeneratedSizeLimits, long: number): number {
  return size.long && random() < 0.05 ? long : size.bytesMax
}
