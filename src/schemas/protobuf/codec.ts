// Converts Protobuf records to and from the canonical JSON mapping, with the schema's own field names. A payload begins with the
// message indexes that identify its type: a count and then the indexes, all zigzag varints. A count of 0 means the first message.

import {
  type DescField,
  type DescMessage,
  fromBinary,
  fromJson,
  type JsonValue,
  type Message,
  ScalarType,
  toBinary,
  toJsonString,
} from '@bufbuild/protobuf'
import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire'
import type { DescriptorProto } from '@bufbuild/protobuf/wkt'
import { InvalidSchemaError, quoteExcerpt } from '../errors.ts'
import { type ExactJson, ExactJsonNumber, ExactJsonObject } from '../exact-json.ts'
import { type JsonKind, RECORD_DEPTH_MAX, type RecordCodec, InvalidRecordError } from '../records/codec.ts'
import type { SchemaWithReferences } from '../schema.ts'
import { packageScopeName, type ProtoFile } from './file.ts'
import { loadProtobuf, type ProtoSchema } from './load.ts'
import { messagesInIndexOrder, placeholderMessagesOf } from './message-indexes.ts'

export function protobufCodec(source: SchemaWithReferences): RecordCodec {
  const schema = loadProtobuf(source, { lenient: true })
  const { registry } = schema
  return {
    decode: (payload) =>
      wrapLibraryErrors(() => {
        const reader = new BinaryReader(payload)
        const count = reader.sint32()
        if (count < 0 || count > RECORD_DEPTH_MAX) throw new InvalidRecordError('invalid message indexes')
        const indexes = count === 0 ? [0] : Array.from({ length: count }, () => reader.sint32())
        const body = payload.subarray(reader.pos)
        const { type, warning } = messageOfRecord(schema, indexes, body)
        if (type === undefined) throw new InvalidRecordError(`the schema has no message at index ${indexes.join('.')}`)
        const message = readMessage(type, body)
        const json = toJsonString(type, message, { registry, useProtoFieldName: true, alwaysEmitImplicit: true })
        const decoded = { json, message: type.typeName }
        return warning === undefined ? decoded : { ...decoded, warning }
      }),
    encode(value, name) {
      const type = messageNamed(schema, name)
      const indexes = indexesOf(schema.file, type)
      const writer = new BinaryWriter()
      for (const number of indexes.join() === '0' ? [0] : [indexes.length, ...indexes]) writer.sint32(number)
      const bytes = wrapLibraryErrors(() => toBinary(type, fromJson(type, forLibrary(value), { registry })))
      return writer.raw(bytes).finish()
    },
    fieldKinds(column, name) {
      const field = messageNamed(schema, name).fields.find((each) => each.name === column || each.jsonName === column)
      return field && kindsOf(field)
    },
  }
}

const readMessage = (type: DescMessage, body: Uint8Array): Message =>
  fromBinary(type, body, { recursionLimit: RECORD_DEPTH_MAX })

/**
 * Returns the message type that a record's message indexes select. Some producers count implicit map and group messages, as protoc
 * does, so the indexes can be ambiguous. In that case the type that matches the body's fields is chosen. If both or neither match,
 * the result includes a warning.
 */
function messageOfRecord(
  schema: ProtoSchema,
  indexes: readonly number[],
  body: Uint8Array,
): { readonly type: DescMessage | undefined; readonly warning?: string } {
  const type = messageAt(schema, indexes)
  const other = resolveMessageIndexes(schema, indexes, (siblings) =>
    placeholderMessagesOf(schema.file, siblings).size > 0 ? messagesInIndexOrder(schema.file, siblings) : siblings,
  )
  if (type === undefined || other === undefined || other === type) return { type }
  const fits = declaresAllFields(type, body)
  if (fits !== declaresAllFields(other, body)) return { type: fits ? type : other }
  const warning =
    `decoded as ${type.typeName}, but it is ${other.typeName} if its producer counts maps and groups in ` +
    'message indexes, as protoc does; see "Message indexes" in docs/reference/schema-compatibility.md'
  return { type, warning }
}

function declaresAllFields(type: DescMessage, body: Uint8Array): boolean {
  try {
    return readMessage(type, body).$unknown === undefined
  } catch (error) {
    // A parse error just means that this type does not match. If no type matches, the caller reports the error when it decodes the body.
    if (error instanceof Error) return false
    throw error
  }
}

type Counting = (siblings: readonly DescriptorProto[]) => readonly DescriptorProto[]

/**
 * Resolves message indexes by counting messages in the stored schema text. If that finds no usable message, retries without map
 * entries, and then with protoc's numbering.
 */
function messageAt(schema: ProtoSchema, indexes: readonly number[]): DescMessage | undefined {
  const asStored: Counting = (siblings) => messagesInIndexOrder(schema.file, siblings)
  return (
    resolveMessageIndexes(schema, indexes, asStored) ??
    resolveMessageIndexes(schema, indexes, (siblings) => asStored(siblings).filter((one) => !isMapEntry(one))) ??
    resolveMessageIndexes(schema, indexes, (siblings) => siblings)
  )
}

const isMapEntry = ({ options }: DescriptorProto): boolean => options?.mapEntry === true

function resolveMessageIndexes(
  { file, registry }: ProtoSchema,
  indexes: readonly number[],
  counted: Counting,
): DescMessage | undefined {
  let name = packageScopeName(file.proto)
  let siblings = file.proto.messageType
  for (const index of indexes) {
    const message = counted(siblings)[index]
    if (message === undefined || isMapEntry(message)) return undefined
    name += `.${message.name}`
    siblings = message.nestedType
  }
  return registry.getMessage(name.slice(1))
}

function indexesOf(file: ProtoFile, { parent, proto, typeName }: DescMessage): number[] {
  const siblings = parent?.proto.nestedType ?? file.proto.messageType
  const index = messagesInIndexOrder(file, siblings).indexOf(proto)
  if (index < 0) {
    throw new InvalidSchemaError(
      `${quoteExcerpt(typeName)} is a group, which has no message index; use the message that contains it`,
    )
  }
  return parent === undefined ? [index] : [...indexesOf(file, parent), index]
}

/** Looks up a message by `name`, which may omit the package. Defaults to the first message. */
function messageNamed(schema: ProtoSchema, name: string | undefined): DescMessage {
  const { file, registry } = schema
  const candidates =
    name === undefined
      ? [messageAt(schema, [0])]
      : [name, `${file.proto.package}.${name}`].map((each) => registry.getMessage(each))
  const type = candidates.find((each) => each?.file.proto === file.proto)
  if (type !== undefined) return type
  const known = file.proto.messageType.map((message) => message.name).join(', ')
  throw new InvalidSchemaError(
    name === undefined
      ? 'the schema has no message'
      : `the schema has no message ${quoteExcerpt(name)}; it has ${known}`,
  )
}

/** Returns the JSON kinds that a field accepts. Null is always included, because an empty CSV cell is null and leaves the field unset. */
function kindsOf(field: DescField): JsonKind[] {
  if (field.fieldKind === 'list') return ['null', 'array']
  if (field.fieldKind === 'map') return ['null', 'object']
  if (field.fieldKind === 'enum') return ['null', 'number', 'string']
  if (field.fieldKind === 'message') {
    const [wrapped] = field.message.file.name === 'google/protobuf/wrappers' ? field.message.fields : []
    return wrapped === undefined ? ['null', 'object', 'array', 'string'] : kindsOf(wrapped)
  }
  if (field.scalar === ScalarType.BOOL) return ['null', 'boolean']
  return ['null', field.scalar === ScalarType.STRING || field.scalar === ScalarType.BYTES ? 'string' : 'number']
}

/** Converts JSON for the Protobuf library. Integers too large for a double become strings, which the library accepts for numeric fields. */
function forLibrary(value: ExactJson): JsonValue {
  if (Array.isArray(value)) return value.map(forLibrary)
  if (value instanceof ExactJsonObject)
    return Object.fromEntries([...value].map(([key, member]) => [key, forLibrary(member)]))
  if (!(value instanceof ExactJsonNumber)) return value
  const number = Number(value.text)
  return /^-?\d+$/.test(value.text) && !Number.isSafeInteger(number) ? value.text : number
}

/** Runs `work` and converts the Protobuf library's errors, which are plain Errors, to InvalidRecordError. */
function wrapLibraryErrors<T>(work: () => T): T {
  try {
    return work()
  } catch (error) {
    if (!(error instanceof Error)) throw error
    throw new InvalidRecordError(error.message)
  }
}
