// Converts Protobuf records to and from the canonical JSON mapping, with the schema's own field names. A payload begins
// with the message indexes that identify its type: a count and then the indexes, all zigzag varints. A count of 0 means
// the first message.
//
// The exception is an `unframed` schema. It is for plain Protobuf records, which have neither a schema id nor indexes,
// so the user names the message type.

import {
  type DescField,
  type DescMessage,
  fromJson,
  type JsonValue,
  type JsonWriteOptions,
  ScalarType,
  toBinary,
  toJsonString,
} from '@bufbuild/protobuf'
import { BinaryWriter } from '@bufbuild/protobuf/wire'
import { InvalidSchemaError, quoteExcerpt } from '../errors.ts'
import { type ExactJson, ExactJsonNumber, ExactJsonObject } from '../exact-json.ts'
import { type JsonKind, type RecordCodec, InvalidRecordError, recordProblem } from '../records/codec.ts'
import type { RecordSchema } from '../records/record-schema.ts'
import { ProtobufChecker } from './check.ts'
import type { ProtoFile } from './file.ts'
import { loadProtobuf, type ProtoSchema } from './load.ts'
import { messagesInIndexOrder } from './message-indexes.ts'
import { messageNamed, readProtobufMessage, RecordMessages, wrapProtobufErrors } from './record-messages.ts'

export function protobufCodec(source: RecordSchema): RecordCodec {
  const schema = loadProtobuf(source, { lenient: true })
  const { registry } = schema
  const messages = new RecordMessages(schema, source.unframed)
  const checker = new ProtobufChecker(registry)
  return {
    decode: (payload) =>
      wrapProtobufErrors(() => {
        const { type, bodyStart, warning: ambiguity } = messages.of(payload)
        const message = readProtobufMessage(type, payload.subarray(bodyStart))
        const decoded = { json: toJsonString(type, message, protobufJsonOptions(schema)), message: type.typeName }
        const isSuspect = source.unframed !== undefined && message.$unknown !== undefined
        const warning = isSuspect ? unknownFieldsWarning(type) : ambiguity
        return warning === undefined ? decoded : { ...decoded, warning }
      }),
    encode(value, name) {
      const type = messageNamed(schema, name)
      const indexes = indexesOf(schema.file, type)
      const writer = new BinaryWriter()
      for (const number of indexes.join() === '0' ? [0] : [indexes.length, ...indexes]) writer.sint32(number)
      const bytes = wrapProtobufErrors(() => toBinary(type, fromJson(type, forLibrary(value), { registry })))
      return writer.raw(bytes).finish()
    },
    check(payload) {
      try {
        const { type, other, bodyStart } = messages.candidatesOf(payload)
        const problem = checker.check(type, payload, bodyStart)
        return problem && other && checker.check(other, payload, bodyStart) === undefined ? undefined : problem
      } catch (error) {
        if (!(error instanceof InvalidRecordError)) throw error
        return recordProblem(error.message)
      }
    },
    whyUncheckable: () => undefined,
    fieldKinds(column, name) {
      const field = messageNamed(schema, name).fields.find((each) => each.name === column || each.jsonName === column)
      return field && kindsOf(field)
    },
  }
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

/** How records are printed. `fromBinary` and `toJson` throw plain Errors; see `wrapProtobufErrors`. */
export function protobufJsonOptions({ registry }: ProtoSchema): Partial<JsonWriteOptions> {
  return { registry, useProtoFieldName: true, alwaysEmitImplicit: true }
}

/** Without a schema id, unknown fields are the only sign that the user has named the wrong message. */
export const unknownFieldsWarning = ({ typeName }: DescMessage): string =>
  `decoded as ${typeName}, which lacks some of its fields`

/**
 * Returns the JSON kinds that a field accepts. Null is always included, because an empty CSV cell is null and leaves
 * the field unset.
 */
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

/**
 * Converts JSON for the Protobuf library. Integers too large for a double become strings, which the library accepts for
 * numeric fields.
 */
function forLibrary(value: ExactJson): JsonValue {
  if (Array.isArray(value)) return value.map(forLibrary)
  if (value instanceof ExactJsonObject)
    return Object.fromEntries([...value].map(([key, member]) => [key, forLibrary(member)]))
  if (!(value instanceof ExactJsonNumber)) return value
  const number = Number(value.text)
  return /^-?\d+$/.test(value.text) && !Number.isSafeInteger(number) ? value.text : number
}
