// Reads Avro keys and values as columns, for SQL queries and Iceberg tables. `describe` adds the schema's fields to a
// shape, and `reader` decodes payloads into those columns.

import { avroCodec } from '#foundation/schemas/avro/codec.ts'
import { AvroCursor } from '#foundation/schemas/avro/cursor.ts'
import { AvroEvolution } from '#foundation/schemas/avro/evolution.ts'
import { parseAvro } from '#foundation/schemas/avro/parse.ts'
import { readWholeAvro } from '#foundation/schemas/avro/read.ts'
import { type AvroType, avroTypeName } from '#foundation/schemas/avro/types.ts'
import { ExactJsonObject } from '#foundation/schemas/exact-json.ts'
import type { RecordCodec } from '#foundation/schemas/records/codec.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import type { ValueFormatOptions, ValueFormat } from '../value-format.ts'
import { describeAvroRoot } from './describe.ts'
import { AvroColumnSinks } from './sink.ts'

export function avroColumns(
  source: SchemaWithReferences,
  { evolution = new AvroEvolution(), isKey }: ValueFormatOptions,
): ValueFormat {
  const declared = parseAvro(source, { lenient: true }).root
  const root = isKey === true ? asRecord(declared) : declared
  const names = (declared.kind === 'union' ? declared.branches : [declared]).map(avroTypeName)
  let codec: RecordCodec | undefined
  return {
    isJson: false,
    hasRootUnion: root.kind === 'union',
    nameOf: (payload) => names[declared.kind === 'union' ? new AvroCursor().start(payload).count() : 0],
    describe: (shape) => describeAvroRoot(root, shape, evolution),
    reader(fields, warn) {
      // A value of the schema "bytes" has no encoding, so every payload is valid.
      if (root.kind === 'bytes') return () => {}
      const cursor = new AvroCursor()
      const read = new AvroColumnSinks(evolution, warn).root(root, fields)
      return (payload, row) => readWholeAvro(read, cursor.start(payload), row)
    },
    setText: (buffer, row, payload) => buffer.setText(row, (codec ??= avroCodec(source)).decode(payload).json),
  }
}

/** A key is often a bare string or number. A record with that one field has the same encoding. */
function asRecord(type: AvroType): AvroType {
  const isRecord = ({ kind }: AvroType): boolean => kind === 'record'
  if (isRecord(type) || type.kind === 'bytes' || (type.kind === 'union' && type.branches.some(isRecord))) return type
  const common = { doc: undefined, aliases: [], properties: new ExactJsonObject() }
  const fields = [{ ...common, name: 'key', type, default: undefined, order: 'ascending' }]
  return { ...common, kind: 'record', name: '', namespace: '', fullName: '', isError: false, fields }
}
