// Converts Protobuf records to and from the canonical JSON mapping, with the schema's own field names. A payload begins
// with the message indexes that identify its type: a count and then the indexes, all zigzag varints. A count of 0 means
// the first message.
//
// The exception is an `unframed` schema. It is for plain Protobuf records, which have neither a schema id nor indexes,
// so the user names the message type.

import { createRegistry, type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf'
import { BinaryWriter } from '@bufbuild/protobuf/wire'
import { InvalidSchemaError, quoteExcerpt } from '../errors.ts'
import { type JsonKind, type RecordCodec, InvalidRecordError } from '../records/codec.ts'
import type { RecordSchema } from '../records/record-schema.ts'
import { WELL_KNOWN_FILES } from './built-ins.ts'
import type { ProtoFile } from './file.ts'
import { encodeProtobufJson } from './from-json.ts'
import { loadProtobuf } from './load.ts'
import { messagesInIndexOrder } from './message-indexes.ts'
import { readProtobufMessage } from './read-message.ts'
import { messageNamed, RecordMessages } from './record-messages.ts'
import { ProtobufJsonPrinter } from './to-json.ts'

export function protobufCodec(source: RecordSchema): RecordCodec {
  const schema = loadProtobuf(source, { lenient: true })
  // An Any may hold a well-known type that the schema does not import.
  const registry = createRegistry(...WELL_KNOWN_FILES, schema.registry)
  const messages = new RecordMessages(schema, source.unframed)
  const printer = new ProtobufJsonPrinter(registry)
  return {
    decode(payload) {
      const problem = messages.check(payload)
      if (problem !== undefined) throw new InvalidRecordError(problem.reason, problem.path)
      const { type, bodyStart, warning: ambiguity } = messages.of(payload)
      const message = readProtobufMessage(type, payload.subarray(bodyStart))
      const decoded = { json: printer.print(type, message), message: type.typeName }
      const isSuspect = source.unframed !== undefined && message.$unknown !== undefined
      const warning = isSuspect ? unknownFieldsWarning(type) : ambiguity
      return warning === undefined ? decoded : { ...decoded, warning }
    },
    encode(value, name) {
      const type = messageNamed(schema, name)
      const indexes = indexesOf(schema.file, type)
      const writer = new BinaryWriter()
      for (const number of indexes.join() === '0' ? [0] : [indexes.length, ...indexes]) writer.sint32(number)
      const body = encodeProtobufJson(registry, type, value)
      // Each level of a Struct takes three levels of messages, so the library may write more than parsers read.
      const problem = messages.checker.check(type, body, 0)
      if (problem !== undefined) throw new InvalidRecordError(problem.reason, problem.path)
      return writer.raw(body).finish()
    },
    check: (payload) => messages.check(payload),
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
