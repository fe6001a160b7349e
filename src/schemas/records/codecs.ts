// Decodes and encodes records in a worker thread of their own, so that reading records never delays a registration.

import type { SchemaResult, SchemaSource } from '../schema.ts'
import { schemaCharacters, type SchemaEnv, SchemaWorker } from '../worker.ts'
import type { RecordInput, RecordResult } from './batches.ts'
import type { DecodedRecord } from './codec.ts'

/**
 * Each call is one job under the limits of `SCHEMA_LIMITS`: pass records in batches of up to about 1 MB. A call fails as a whole if
 * the schema is invalid or a limit is reached. Otherwise it has one result for each record.
 */
export interface RecordCodecs {
  /** `payloads` come from `framedPayload`. After about 4 MB of JSON the results end early: pass the other payloads again. */
  decode(schema: SchemaSource, payloads: readonly Uint8Array[]): Promise<SchemaResult<RecordResult<DecodedRecord>[]>>
  /** The results go to `frameWithSchemaId`. `message` names a Protobuf message; the default is the schema's first. */
  encode(
    schema: SchemaSource,
    inputs: readonly RecordInput[],
    message?: string,
  ): Promise<SchemaResult<RecordResult<Uint8Array>[]>>
  close(): Promise<void>
}

/** Starts nothing until the first call. */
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
