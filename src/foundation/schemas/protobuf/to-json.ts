// Prints a message in Protobuf's JSON mapping, with the schema's own field names. The mapping has no form for some
// valid messages, for which the library's printer throws. Here each has one, which `from-json.ts` reads back:
//
// - an `Any` whose type is unknown, or whose content does not parse, is its `@type` and its `value` in base64;
// - a `Timestamp` or `Duration` out of range, or a `FieldMask` that camel case would change, is an ordinary message.
//
// A `Value` without a kind is null, and one that is not a finite number is a string.

import {
  type DescEnum,
  type DescExtension,
  type DescField,
  type DescMessage,
  getExtension,
  isMessage,
  type Message,
  type Registry,
  toJsonString,
} from '@bufbuild/protobuf'
import { isReflectMessage, reflect, type ReflectMessage } from '@bufbuild/protobuf/reflect'
import { type Any, FeatureSet_FieldPresence, isWrapperDesc } from '@bufbuild/protobuf/wkt'
import { InvalidRecordError } from '../records/codec.ts'
import { ProtobufChecker } from './check.ts'
import { PROTO_DEPTH_MAX } from './cursor.ts'
import { readProtobufMessage, wrapProtobufErrors } from './read-message.ts'
import { ANY, hasOwnJsonForm, JSON_TYPES, TEXT_TYPES, typeInUrl } from './well-known.ts'

export class ProtobufJsonPrinter {
  readonly #registry: Registry
  readonly #checker: ProtobufChecker
  #anyDepth = 0

  /** An `Any` is unpacked if the registry has its type. */
  constructor(registry: Registry) {
    this.#registry = registry
    this.#checker = new ProtobufChecker(registry)
  }

  /** With `field`, prints only that field. Throws InvalidRecordError. */
  print(type: DescMessage, message: Message, field?: DescField): string {
    return wrapProtobufErrors(() => {
      const reflected = reflect(type, message, false)
      return field === undefined ? this.#message(reflected) : this.#field(field, reflected.get(field))
    })
  }

  #message(message: ReflectMessage): string {
    const { desc } = message
    if (!hasOwnJsonForm(desc)) return `{${this.#members(message).join()}}`
    if (desc.typeName === ANY) return this.#any(message.message as Any)
    if (TEXT_TYPES.has(desc.typeName)) {
      return unlessInvalid(() => toJsonString(desc, message.message)) ?? `{${this.#members(message).join()}}`
    }
    // A wrapper, a Struct and a ListValue each stand for their only field, and a Value for the one that is set.
    const [oneof] = JSON_TYPES.has(desc.typeName) ? desc.oneofs : []
    const field = oneof === undefined ? desc.fields[0] : message.oneofCase(oneof)
    return field === undefined ? 'null' : this.#field(field, message.get(field))
  }

  #members(message: ReflectMessage): string[] {
    const members: string[] = []
    for (const field of message.sortedFields) {
      if (field.presence !== FeatureSet_FieldPresence.IMPLICIT && !message.isSet(field)) continue
      members.push(`"${field.name}":${this.#field(field, message.get(field))}`)
    }
    const unknown = message.getUnknown()
    for (const number of unknown === undefined ? [] : new Set(unknown.map(({ no }) => no))) {
      const extension = this.#registry.getExtensionFor(message.desc, number)
      if (extension === undefined) continue
      members.push(`"${extension.jsonName}":${this.#field(extension, getExtension(message.message, extension))}`)
    }
    return members
  }

  #field(field: DescField | DescExtension, value: unknown): string {
    if (field.fieldKind === 'list') {
      return `[${Array.from(value as Iterable<unknown>, (item) => this.#value(field, item)).join()}]`
    }
    if (field.fieldKind !== 'map') return this.#value(field, value)
    // As in the library's output, the keys have the order of an object's: those that are indexes come first, ascending.
    const entries = Object.entries(Object.fromEntries(value as Iterable<[string, unknown]>))
    return `{${entries.map(([key, item]) => `${JSON.stringify(key)}:${this.#value(field, item)}`).join()}}`
  }

  #value({ message, enum: enumeration }: DescField | DescExtension, value: unknown): string {
    if (message === undefined) return enumeration ? printEnum(enumeration, value as number) : printScalar(value)
    if (isReflectMessage(value)) return this.#message(value)
    // The value of an extension is not reflected, and there the library unwraps a wrapper or a Struct.
    if (isMessage(value, message)) return this.#message(reflect(message, value, false))
    return isWrapperDesc(message) ? printScalar(value) : JSON.stringify(value)
  }

  #any({ typeUrl, value }: Any): string {
    if (typeUrl === '') return '{}'
    const type = this.#anyDepth < PROTO_DEPTH_MAX ? typeInUrl(this.#registry, typeUrl) : undefined
    let members = [`"value":${printScalar(value)}`]
    if (type !== undefined && this.#checker.check(type, value, 0) === undefined) {
      const content = reflect(type, readProtobufMessage(type, value), false)
      this.#anyDepth++
      try {
        members = hasOwnJsonForm(type) ? [`"value":${this.#message(content)}`] : this.#members(content)
      } finally {
        this.#anyDepth--
      }
    }
    return `{${[...members, `"@type":${JSON.stringify(typeUrl)}`].join()}}`
  }
}

function printEnum({ typeName, value: byNumber }: DescEnum, value: number): string {
  return typeName === 'google.protobuf.NullValue' ? 'null' : JSON.stringify(byNumber[value]?.jsonName ?? value)
}

function printScalar(value: unknown): string {
  if (typeof value === 'bigint') return `"${value}"`
  if (value instanceof Uint8Array) return `"${Buffer.from(value).toString('base64')}"`
  if (typeof value !== 'number') return JSON.stringify(value)
  return Object.is(value, -0) ? '-0' : Number.isFinite(value) ? String(value) : `"${value}"`
}

function unlessInvalid(print: () => string): string | undefined {
  try {
    return wrapProtobufErrors(print)
  } catch (error) {
    if (error instanceof InvalidRecordError) return undefined
    throw error
  }
}
