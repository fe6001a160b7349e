// Decodes and encodes records in a dedicated worker thread, so that reading records never delays a schema registration.

import type { SchemaResult, SchemaSource } from '../schema.ts'
import { schemaCharacters, type SchemaEnv, SchemaWorker } from '../worker.ts'
import type { RecordInput, RecordResult } from './batches.ts'
import type { DecodedRecord } from './codec.ts'

/**
 * Each call is one job under the limits of `SCHEMA_LIMITS`: pass records in batches of up to about 1 MB. A call fails as a whole if
 * the schema is invalid or a limit is reached. Otherwise it has one result for each record.
 */
export interface RecordCodecs {
  /** `payloads` come from `framedPayload`. Decoding stops after about 4 MB of JSON, so call again with the remaining payloads. */
  decode(schema: SchemaSource, payloads: readonly Uint8Array[]): Promise<SchemaResult<RecordResult<DecodedRecord>[]>>
  /** The results go to `frameWithSchemaId`. `message` names a Protobuf message; the default is the schema's first. */
  encode(
    schema: SchemaSource,
    inputs: readonly RecordInput[],
    message?: string,
  ): Promise<SchemaResult<RecordResult<Uint8Array>[]>>
  close(): Promise<void>
}

/** The worker thread is not started until the first call. */
export function recordCodecs(env: SchemaEnv): RecordCodecs {
  const worker = new SchemaWorker(env)
  return {
    decode(schema, views) {
      // Sending a view to a thread would copy the whole buffer behind it.
      const payloads = views.map((view) => new Uint8Array(view))
      const size = payloads.reduce((sum, { length }) => sum + length, schemaCharacters(schema))
      return worker.run({ job: 'decode', schema, payloads }, schema, size)
    },
    encode(schema, inputs, message) {
      const texts = inputs.flatMap((input) => (typeof input === 'string' ? input : [...input.values()]))
      const size = texts.reduce((sum, { length }) => sum + length, schemaCharacters(schema))
      return worker.run({ job: 'encode', schema, inputs, message }, schema, size)
    },
    close: () => worker.close(),
  }
}
