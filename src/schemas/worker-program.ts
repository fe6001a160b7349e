// The program of the schema worker thread (see `WorkerProgram`). The main thread loads this file for its URL, so it imports only types.

import type { WorkerHandler } from '../env/workers.ts'
import type { SchemaFormat } from './format.ts'
import type {
  CompatibilityCheck,
  SchemaParseOptions,
  SchemaResult,
  SchemaSource,
  SchemaType,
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
  const formats = new Map<SchemaType, SchemaFormat<unknown>>()
  const formatOf = async ({ type }: SchemaSource): Promise<SchemaFormat<unknown>> => {
    const format = formats.get(type) ?? (await operations.loadSchemaFormat(type))
    formats.set(type, format)
    return format
  }
  const perform = async (request: SchemaJob): Promise<unknown> => {
    switch (request.job) {
      case 'parse':
        return operations.canonicalSchema(
          await formatOf(request.schema),
          request.schema,
          request.options,
        )
      case 'check':
        return operations.incompatibilities(await formatOf(request.check.schema), request.check)
      case 'render':
        return operations.renderSchema(
          await formatOf(request.schema),
          request.schema,
          request.format,
          request.fileName,
        )
    }
  }
  return (request) => operations.asSchemaResult(() => perform(request))
}
