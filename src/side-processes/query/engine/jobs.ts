// Loads the code for a kind of job while the runner connects, and then runs the job that it sends. A search loads no DuckDB.

import type { ParentPipe } from '#foundation/env/confined-process.ts'
import type { EngineJob, FromEngine, SearchJob, ToEngine } from '../engine-messages.ts'
import { asMissingEngine } from './duckdb-package.ts'

export async function runJob(pipe: ParentPipe<FromEngine, ToEngine>, kind: 'sql' | 'search'): Promise<void> {
  if (kind === 'search') {
    const { executeSearch } = await import('../search/search-topic.ts')
    return executeSearch(pipe, pipe.receive().body as SearchJob)
  }
  try {
    await import('@duckdb/node-api')
  } catch (error) {
    const { code, message } = asMissingEngine(error)
    return pipe.send({ kind: 'failed', code, message })
  }
  const { executeJob } = await import('./execute.ts')
  await executeJob(pipe, pipe.receive().body as EngineJob)
}
