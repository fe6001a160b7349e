// Parses and compares Avro, Protobuf and JSON schemas for the registry. All of the work runs in a worker thread.

import { SCHEMA_LIMITS } from './limits.ts'
import type { CompatibilityCheck, Incompatibility, SchemaFormats, SchemaResult } from './schema.ts'
import { schemaTextLength, type SchemaEnv, SchemaWorker } from './worker.ts'

/** Creates the registry's schema operations. Their worker thread starts on first use. */
export function createSchemaFormats(env: SchemaEnv): SchemaFormats {
  const worker = new SchemaWorker(env)
  return {
    parse: (schema, options = {}) => worker.run({ job: 'parse', schema, options }, schema, schemaTextLength(schema)),
    check: (check) => checkInBatches(worker, check),
    render: (schema, format, fileName = 'default') =>
      worker.run({ job: 'render', schema, format, fileName }, schema, schemaTextLength(schema)),
    whyUncheckable: (schema) => worker.run({ job: 'compile', schema }, schema, schemaTextLength(schema)),
    close: () => worker.close(),
  }
}

/**
 * Checks a schema against its earlier versions in size-limited batches, newest first. One large job would block the
 * event loop while it is copied to the worker, and would delay other jobs.
 */
async function checkInBatches(
  worker: SchemaWorker,
  check: CompatibilityCheck,
): Promise<SchemaResult<readonly Incompatibility[]>> {
  const { schema, level } = check
  const pending = level === 'NONE' ? [] : check.earlier.slice(level.endsWith('_TRANSITIVE') ? 0 : -1)
  while (pending.length > 0) {
    let start = pending.length
    let size = 0
    while (start > 0 && size < SCHEMA_LIMITS.textBytesMax) {
      size += schemaTextLength(pending[--start]?.schema ?? schema)
    }
    const result = await worker.run<Incompatibility[]>(
      { job: 'check', check: { ...check, earlier: pending.splice(start) } },
      schema,
      size + schemaTextLength(schema),
    )
    if (!result.ok || result.value.length > 0) return result
  }
  return { ok: true, value: [] }
}
