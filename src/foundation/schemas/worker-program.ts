// The entry point of the schema worker thread (see `WorkerProgram`). The main thread also imports this file, to get its
// URL, so the schema libraries are imported dynamically.

import type { WorkerHandler } from '#foundation/env/workers.ts'
import type { SchemaFormat } from './format.ts'
import type { RecordToEncode } from './records/batches.ts'
import type {
  CompatibilityCheck,
  SchemaParseOptions,
  SchemaResult,
  SchemaWithReferences,
  SchemaType,
} from './schema.ts'

export type SchemaJob =
  | { readonly job: 'parse'; readonly schema: SchemaWithReferences; readonly options: SchemaParseOptions }
  | { readonly job: 'check'; readonly check: CompatibilityCheck }
  | {
      readonly job: 'render'
      readonly schema: SchemaWithReferences
      readonly format: string
      readonly fileName: string
    }
  | { readonly job: 'compile'; readonly schema: SchemaWithReferences }
  | { readonly job: 'decode'; readonly schema: SchemaWithReferences; readonly payloads: readonly Uint8Array[] }
  | {
      readonly job: 'encode'
      readonly schema: SchemaWithReferences
      readonly inputs: readonly RecordToEncode[]
      readonly message: string | undefined
    }

export const workerModuleUrl: string = import.meta.url

export async function loadWorkerHandler(): Promise<WorkerHandler<SchemaJob, SchemaResult<unknown>>> {
  const operations = await import('./operations.ts')
  const records = new (await import('./records/batches.ts')).RecordCodecRunner()
  const { loadRecordCodec } = await import('./records/load-codec.ts')
  const formats = new Map<SchemaType, SchemaFormat<unknown>>()
  const formatOf = async ({ type }: SchemaWithReferences): Promise<SchemaFormat<unknown>> => {
    const format = formats.get(type) ?? (await operations.loadSchemaFormat(type))
    formats.set(type, format)
    return format
  }
  const perform = async (request: SchemaJob): Promise<unknown> => {
    switch (request.job) {
      case 'parse':
        return operations.canonicalSchema(await formatOf(request.schema), request.schema, request.options)
      case 'check':
        return operations.findSchemaIncompatibilities(await formatOf(request.check.schema), request.check)
      case 'compile':
        return (await loadRecordCodec(request.schema)).whyUncheckable() ?? null
      case 'decode':
        return records.decode(request.schema, request.payloads)
      case 'encode':
        // Copy each result into its own buffer. Posting a view of Node's shared buffer pool would copy the whole pool.
        return (await records.encode(request.schema, request.inputs, request.message)).map((result) =>
          result.ok ? { ok: true, value: new Uint8Array(result.value) } : result,
        )
      case 'render':
        return operations.renderSchema(await formatOf(request.schema), request.schema, request.format, request.fileName)
    }
  }
  return (request) => operations.asSchemaResult(() => perform(request))
}
