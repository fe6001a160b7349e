// Columns from an Avro schema.

import { avroCodec } from '../../../schemas/avro/codec.ts'
import { AvroCursor, AvroDataError } from '../../../schemas/avro/cursor.ts'
import { parseAvro } from '../../../schemas/avro/parse.ts'
import type { RecordCodec } from '../../../schemas/records/codec.ts'
import type { SchemaWithReferences } from '../../../schemas/schema.ts'
import type { ValueFormat } from '../value-format.ts'
import { describeAvroRoot } from './describe.ts'
import { AvroReaders } from './read.ts'

export function avroColumns(source: SchemaWithReferences): ValueFormat {
  const { root } = parseAvro(source, { lenient: true })
  const readers = new AvroReaders()
  let codec: RecordCodec | undefined
  const asJson = (payload: Uint8Array): string => (codec ??= avroCodec(source)).decode(payload).json
  return {
    isJson: false,
    hasRootUnion: root.kind === 'union',
    describe: (shape) => describeAvroRoot(root, shape),
    reader(fields) {
      // A value of the schema "bytes" has no encoding, so every payload is valid.
      if (root.kind === 'bytes') return () => {}
      const cursor = new AvroCursor()
      const read = readers.root(root, fields)
      return (payload, row) => {
        try {
          read(cursor.start(payload), row)
          cursor.finish()
        } catch (error) {
          // The codec throws the same error with the field's path.
          if (error instanceof AvroDataError) asJson(payload)
          throw error
        }
      }
    },
    setText: (buffer, row, payload) => buffer.setText(row, asJson(payload)),
  }
}
