// Reads Protobuf keys and values as columns, for SQL queries and Iceberg tables. The columns are the fields of the
// message types that sampled records use, or else of the schema's first. An unframed schema is one that the user gave
// for records without a schema id.

import type { DescMessage } from '@bufbuild/protobuf'
import { unknownFieldsWarning } from '#foundation/schemas/protobuf/codec.ts'
import { ProtoCursor } from '#foundation/schemas/protobuf/cursor.ts'
import { loadProtobuf } from '#foundation/schemas/protobuf/load.ts'
import { messageAt, RecordMessages } from '#foundation/schemas/protobuf/record-messages.ts'
import type { RecordSchema } from '#foundation/schemas/records/record-schema.ts'
import { NO_FIELDS, type ValueFormat, type ValueFormatOptions } from '../value-format.ts'
import { describeMessageFields, isStructMessage } from './describe.ts'
import { ownFieldName } from './field-names.ts'
import { ProtoReaders } from './read.ts'
import type { ProtoRead } from './scalars.ts'

export function protobufColumns(
  source: RecordSchema,
  { protoFieldNames: namesOf = ownFieldName }: ValueFormatOptions,
): ValueFormat {
  const schema = loadProtobuf(source, { lenient: true })
  const messages = new RecordMessages(schema, source.unframed)
  const readers = new ProtoReaders(schema, namesOf)
  const messageOf = (payload: Uint8Array): string => messages.of(payload).type.typeName
  return {
    isJson: false,
    hasRootUnion: false,
    messageOf,
    nameOf: messageOf,
    describe(root, sampled) {
      const named = [...sampled].flatMap((name) => schema.registry.getMessage(name) ?? [])
      for (const type of named.length > 0 ? named : [messageAt(schema, [0])]) {
        if (type !== undefined && isStructMessage(type)) describeMessageFields(type, root, { namesOf, ancestors: [] })
      }
    },
    reader(fields, warn) {
      const cursor = new ProtoCursor()
      const byType = new Map<DescMessage, ProtoRead>()
      return (payload, row) => {
        const { type, bodyStart, warning } = messages.of(payload)
        if (warning !== undefined) warn(warning)
        let read = byType.get(type)
        if (read === undefined)
          byType.set(type, (read = readers.message(type, isStructMessage(type) ? fields : NO_FIELDS)))
        read(cursor.start(payload, bodyStart), row)
        if (!cursor.hasUnknownFields) return
        fields.onUndeclaredData?.()
        if (source.unframed !== undefined) warn(unknownFieldsWarning(type))
      }
    },
    setText(buffer, row, payload) {
      const { type, bodyStart } = messages.of(payload)
      buffer.setText(row, readers.print(type, payload.subarray(bodyStart)))
    },
  }
}
