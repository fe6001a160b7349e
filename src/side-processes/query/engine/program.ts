// The entry point of the engine (see `ConfinedProgram`). Once built, it runs the engine from a lazy bundle, which also
// holds DuckDB's JavaScript. The URL's query string says whether the job is a search.

import type { ParentPipe } from '#foundation/env/confined-process.ts'
import { loadLazyBundle } from '#foundation/env/node/host/lazy-bundle.ts'
import type { FromEngine, ToEngine } from '../engine-messages.ts'
import type * as jobs from './jobs.ts'

export async function runConfined(pipe: ParentPipe<FromEngine, ToEngine>): Promise<void> {
  const kind = import.meta.url.endsWith('?search') ? 'search' : 'sql'
  if (import.meta.filename.endsWith('.ts')) return (await import('./jobs.ts')).runJob(pipe, kind)
  const bundle = loadLazyBundle<typeof jobs>(`${import.meta.dirname}/engine-bundle.js`, kind)
  const send = (message: FromEngine): void => {
    // The runner kills this process once it has the last message.
    if (message.kind === 'done') bundle.saveCodeCache()
    pipe.send(message)
  }
  return bundle.entry.runJob({ ...pipe, send }, kind)
}
