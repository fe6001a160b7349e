// The entry point of the engine (see `ConfinedProgram`). The parent imports this file too, to get its URL, so DuckDB
// and the code that uses it are imported dynamically.

import type { ParentPipe } from '#foundation/env/confined-process.ts'
import type { EngineJob, FromEngine, SearchJob, ToEngine } from '../engine-messages.ts'
import { QueryError } from '../result.ts'

export const programModuleUrl: string = import.meta.url

/** Throws QueryError if DuckDB is not installed. It does not load DuckDB. */
export function requireDuckDb(): void {
  try {
    import.meta.resolve('@duckdb/node-api')
  } catch (error) {
    throw asMissingEngine(error)
  }
}

export async function runConfined(pipe: ParentPipe<FromEngine, ToEngine>): Promise<void> {
  const job = pipe.receive().body as EngineJob | SearchJob
  if ('search' in job) return (await import('../search/search-topic.ts')).executeSearch(pipe, job)
  try {
    await import('@duckdb/node-api')
  } catch (error) {
    const { code, message } = asMissingEngine(error)
    return pipe.send({ kind: 'failed', code, message })
  }
  const { executeJob } = await import('./execute.ts')
  await executeJob(pipe, job)
}

function asMissingEngine(error: unknown): QueryError {
  const what = 'Queries need the package @duckdb/node-api, with a binary for this platform.'
  const advice =
    'It is an optional dependency: install Chronik again without --omit=optional, ' +
    'or build the container image with --build-arg SQL=true.'
  const isAbsent = String((error as { readonly code?: string }).code).endsWith('MODULE_NOT_FOUND')
  const reason = isAbsent ? advice : `Loading it failed: ${String(error)}`
  return new QueryError('engine-missing', `${what} ${reason}`, { cause: error })
}
