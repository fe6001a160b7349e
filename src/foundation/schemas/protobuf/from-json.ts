// Encodes JSON as a Protobuf message. The library reads the JSON mapping and judges it. This file prepares its input,
// where doubles would lose digits, and reads the forms that `to-json.ts` adds to the mapping: the library gets a
// stand-in for each, which is then patched in the message that it has built.

import {
  type DescExtension,
  type DescField,
  type DescMessage,
  fromJson,
  type JsonValue,
  type Registry,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf'
import { reflect, type ReflectMessage } from '@bufbuild/protobuf/reflect'
import { isWrapperDesc } from '@bufbuild/protobuf/wkt'
import { DECIMAL_NUMBER } from '#foundation/base/text/float-digits.ts'
import { parseIsoDate } from '../avro/time-text.ts'
import { parseDecimal } from '../decimals.ts'
import { quoteExcerpt } from '../errors.ts'
import { type ExactJson, ExactJsonNumber, ExactJsonObject, jsonIntegerAsBigInt, toPlainJson } from '../exact-json.ts'
import { InvalidRecordError, refuseRounding } from '../records/codec.ts'
import { PROTO_DEPTH_MAX } from './cursor.ts'
import { wrapProtobufErrors } from './read-message.ts'
import { ANY, hasOwnJsonForm, JSON_TYPES, TEXT_TYPES, typeInUrl } from './well-known.ts'

/** Finds a message within the one that the library has built. Undefined within an extension, which is already bytes. */
type Locate = ((root: ReflectMessage) => ReflectMessage) | undefined

const INTEGERS_64: ReadonlySet<ScalarType | undefined> = new Set([
  ScalarType.INT64,
  ScalarType.UINT64,
  ScalarType.SINT64,
  ScalarType.FIXED64,
  ScalarType.SFIXED64,
])
const FLOAT_MAX = 2 ** 128 - 2 ** 104

/** Throws InvalidRecordError. */
export function encodeProtobufJson(registry: Registry, type: DescMessage, json: ExactJson): Uint8Array {
  return wrapProtobufErrors(() => {
    const input = new LibraryInput(registry)
    const prepared = input.message(type, json, (root) => root, '')
    const message = fromJson(type, prepared, { registry, recursionLimit: PROTO_DEPTH_MAX })
    for (const [locate, fields] of input.patches) Object.assign(locate(reflect(type, message, false)).message, fields)
    return toBinary(type, message)
  })
}

class LibraryInput {
  readonly patches: [NonNullable<Locate>, object][] = []
  readonly #registry: Registry

  constructor(registry: Registry) {
    this.#registry = registry
  }

  /** `path` is the field's name, for errors. */
  message(type: DescMessage, json: ExactJson, locate: Locate, path: string): JsonValue {
    if (isWrapperDesc(type)) return scalar(type.fields[0].scalar, json, path)
    if (JSON_TYPES.has(type.typeName)) {
      refuseRoundedNumbers(json, path)
      return toPlainJson(json) as JsonValue
    }
    if (typeof json === 'string') refuseInvalidTime(type, json, path)
    if (!(json instanceof ExactJsonObject)) return untyped(json)
    if (hasOwnJsonForm(type)) {
      const fields = locate && (type.typeName === ANY ? this.#any(json) : ordinaryForm(type, json))
      if (locate === undefined || fields === undefined) return untyped(json)
      this.patches.push([locate, fields])
      return type.typeName === ANY ? {} : ({ Timestamp: '1970-01-01T00:00:00Z', Duration: '0s' }[type.name] ?? '')
    }
    return Object.fromEntries(
      [...json].map(([key, member]) => {
        const field =
          type.fields.find(({ name, jsonName }) => name === key || jsonName === key) ??
          (key.startsWith('[') ? this.#registry.getExtension(key.slice(1, -1)) : undefined)
        return [key, field === undefined ? untyped(member) : this.#field(field, member, locate)]
      }),
    )
  }

  #field(field: DescField | DescExtension, json: ExactJson, parent: Locate): JsonValue {
    const value = (item: ExactJson, key: unknown): JsonValue => {
      if (field.message === undefined) return scalar(field.scalar, item, field.name)
      if (parent === undefined || field.kind === 'extension')
        return this.message(field.message, item, undefined, field.name)
      return this.message(field.message, item, (root) => childOf(parent(root), field, key), field.name)
    }
    if (field.fieldKind === 'list') return Array.isArray(json) ? json.map(value) : untyped(json)
    if (field.fieldKind !== 'map') return value(json, undefined)
    if (!(json instanceof ExactJsonObject)) return untyped(json)
    return Object.fromEntries([...json].map(([key, item]) => [key, value(item, key)]))
  }

  #any(json: ExactJsonObject): object | undefined {
    const [url, value] = [json.get('@type'), json.get('value')]
    if (typeof url !== 'string' || url === '') return undefined
    const type = typeInUrl(this.#registry, url)
    if (type !== undefined) {
      const members = new ExactJsonObject([...json].filter(([key]) => key !== '@type'))
      const isWrapped = hasOwnJsonForm(type) && value !== undefined
      if (isWrapped && members.size > 1)
        throw new InvalidRecordError(`an Any of ${type.typeName} has only "@type" and "value"`)
      const content = isWrapped ? value : members
      const typeUrl = url.includes('/') ? url : `type.googleapis.com/${url}`
      return { typeUrl, value: encodeProtobufJson(this.#registry, type, content) }
    }
    const bytes = typeof value === 'string' && json.size === 2 ? Buffer.from(value, 'base64') : undefined
    if (bytes !== undefined && bytes.toString('base64') === value) return { typeUrl: url, value: bytes }
    throw new InvalidRecordError(
      `the schema does not import the type ${quoteExcerpt(url)}; import it, or give the Any's bytes as "value" in base64`,
    )
  }
}

/** Reads a Timestamp, Duration or FieldMask that is written as an ordinary message. */
function ordinaryForm(type: DescMessage, json: ExactJsonObject): object | undefined {
  if (!TEXT_TYPES.has(type.typeName) || json.size !== type.fields.length) return undefined
  const [paths, seconds] = [json.get('paths'), json.get('seconds')]
  if (type.name === 'FieldMask') {
    return Array.isArray(paths) && paths.every((path) => typeof path === 'string') ? { paths } : undefined
  }
  const whole = jsonIntegerAsBigInt(typeof seconds === 'string' ? new ExactJsonNumber(seconds) : seconds, 64)
  const nanos = jsonIntegerAsBigInt(json.get('nanos'), 32)
  return whole === undefined || nanos === undefined ? undefined : { seconds: whole, nanos: Number(nanos) }
}

/** `key` is the index in a list, or the JSON key in a map. */
function childOf(parent: ReflectMessage, field: DescField, key: unknown): ReflectMessage {
  if (field.fieldKind === 'list') return parent.get(field).get(key as number) as ReflectMessage
  if (field.fieldKind !== 'map') return parent.get(field) as ReflectMessage
  const { mapKey } = field
  const typed =
    mapKey === ScalarType.STRING
      ? key
      : mapKey === ScalarType.BOOL
        ? key === 'true'
        : (INTEGERS_64.has(mapKey) ? BigInt : Number)(key as string)
  return parent.get(field).get(typed) as ReflectMessage
}

/** A Struct or a Value holds every number as a double. */
function refuseRoundedNumbers(json: ExactJson, path: string): void {
  if (json instanceof ExactJsonNumber) refuseRounding('double', json.text, path)
  else if (Array.isArray(json) || json instanceof ExactJsonObject)
    for (const [key, member] of json.entries()) refuseRoundedNumbers(member, `${path}.${key}`)
}

/** The library would take February 30 for a day in March, and ignore any text after a duration. */
function refuseInvalidTime({ typeName }: DescMessage, text: string, path: string): void {
  const isInvalid =
    typeName === 'google.protobuf.Timestamp'
      ? parseIsoDate(text.slice(0, 10)) === undefined
      : typeName === 'google.protobuf.Duration' && !/^-?\d+(?:\.\d{1,9})?s$/.test(text)
  if (isInvalid) throw new InvalidRecordError(`${quoteExcerpt(text)} is not a valid ${typeName}`, path)
}

function scalar(type: ScalarType | undefined, json: ExactJson, path: string): JsonValue {
  const text = json instanceof ExactJsonNumber ? json.text : typeof json === 'string' ? json : ''
  const integer = INTEGERS_64.has(type) ? parseDecimal(text, 0)?.unscaled : undefined
  if (integer !== undefined) return String(integer)
  if (type !== ScalarType.STRING && type !== ScalarType.BYTES && DECIMAL_NUMBER.test(text)) {
    // The library reads every other number through a double, and would take 1.00000000000000000001 for an integer.
    refuseRounding(type === ScalarType.FLOAT ? 'float' : 'double', text, path)
  }
  // The largest float is usually printed as 3.4028235e38, which is a little more than that.
  const float = type === ScalarType.FLOAT ? Math.fround(Number(text)) : 0
  return Math.abs(float) === FLOAT_MAX ? float : untyped(json)
}

/** Integers too large for a double become strings, which the library accepts for numeric fields. */
function untyped(json: ExactJson): JsonValue {
  if (Array.isArray(json)) return json.map(untyped)
  if (json instanceof ExactJsonObject)
    return Object.fromEntries([...json].map(([key, member]) => [key, untyped(member)]))
  if (!(json instanceof ExactJsonNumber)) return json
  const number = Number(json.text)
  return /^-?\d+$/.test(json.text) && !Number.isSafeInteger(number) ? json.text : number
}
