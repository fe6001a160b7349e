// Creates the codec of a schema. Each format and its libraries are loaded on first use.

import type { RecordCodec } from './codec.ts'
import type { RecordSchema } from './record-schema.ts'

/** Throws InvalidSchemaError or SchemaTooComplexError if the schema cannot be parsed. Call it only in a worker. */
export async function loadRecordCodec(schema: RecordSchema): Promise<RecordCodec> {
  switch (schema.type) {
    case 'AVRO':
      return (await import('../avro/codec.ts')).avroCodec(schema)
    case 'PROTOBUF':
      return (await import('../protobuf/codec.ts')).protobufCodec(schema)
    case 'JSON':
      return (await import('../json-schema/codec.ts')).jsonSchemaCodec(schema)
  }
}
