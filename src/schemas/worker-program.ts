// The program of the schema worker thread (see `WorkerProgram`). The main thread loads this file for its URL, so it imports only types.

import type { WorkerHandler } from '../env/workers.ts'
import type {
  CompatibilityCheck,
  SchemaParseOptions,
  SchemaResult,
  SchemaSource,
} from './schema.ts'

export type SchemaJob =
  | { readonly job: 'parse'; readonly schema: SchemaSource; readonly options: SchemaParseOptions }
  | { readonly job: 'check'; readonly check: CompatibilityCheck }
  | {
      readonly job: 'render'
      readonly schema: SchemaSource
      readonly format: string
      readonly fileName: string
    }

export const workerModuleUrl: string = import.meta.url

export async function loadWorkerHandler(): Promise<
  WorkerHandler<SchemaJob, SchemaResult<unknown>>
> {
  const operations = await import('./operations.ts')
  const perform = (request: SchemaJob): Promise<unknown> => {
    switch (request.job) {
      case 'parse':
        return operations.canonicalSchema(request.schema, request.options)
      case 'check':
        return operations.incompatibilities(request.check)
      case 'render':
        return operations.renderSchema(request.schema, request.format, request.fileName)
    }
  }
  return (request) => operations.asSchemaResult(() => perform(request))
}
