// A confined program that runs the product's engine for one job after another. The query string of its URL may name a planted bug.

import type { ParentPipe } from '#foundation/env/confined-process.ts'
import type { EngineJob, FromEngine, ToEngine } from '#side-processes/query/engine-messages.ts'
import type * as Execute from '#side-processes/query/engine/execute.ts'
import { importQueryFile } from './bugs.ts'

export async function runConfined(pipe: ParentPipe<FromEngine, ToEngine>): Promise<void> {
  const bug = new URL(import.meta.url).searchParams.get('planted') ?? undefined
  const { executeJob } = await importQueryFile<typeof Execute>('engine/execute.ts', bug)
  for (;;) await executeJob(pipe, pipe.receive().body as EngineJob)
}
