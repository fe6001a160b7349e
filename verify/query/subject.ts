// The query module under test, perhaps with a planted bug. Starting a process would dominate a small query, so one engine process runs
// many. Each still gets a new DuckDB.

import type { ConfinedProcess, ConfinedProcesses, Confinement } from '#foundation/env/confined-process.ts'
import { nodeConfinedProcesses } from '#foundation/env/node/processes/confined-processes.ts'
import type { FromEngine, ToEngine } from '#side-processes/query/engine-messages.ts'
import type { QueryContext, QueryRequest, Row } from '#side-processes/query/query.ts'
import type * as RunQuery from '#side-processes/query/run-query.ts'
import type { QueryAnswer } from '#side-processes/query/testing/query-answer.ts'
import { importQueryFile } from './bugs.ts'

/** The engine never closes its database, so a process that is reused grows. */
const JOBS_PER_PROCESS = 100

export class QuerySubject {
  readonly #bug: string | undefined
  readonly #module: Promise<typeof RunQuery>
  #child: ConfinedProcess<ToEngine, FromEngine> | undefined
  #jobs = 0

  constructor(bug?: string) {
    this.#bug = bug
    this.#module = importQueryFile('run-query.ts', bug)
  }

  async ask(context: Omit<QueryContext, 'processes'>, request: QueryRequest): Promise<QueryAnswer> {
    const { runQuery } = await this.#module
    const processes = {
      availableMemoryBytes: () => Infinity,
      start: (_: unknown, confinement: Confinement) => this.#lend(confinement),
    } as ConfinedProcesses
    const rows: Row[] = []
    const summary = await runQuery({ ...context, processes }, request, { onRows: (found) => void rows.push(...found) })
    return { ...summary, rows }
  }

  async close(): Promise<void> {
    await this.#child?.stop()
    this.#child = undefined
    this.#jobs = 0
  }

  #lend(confinement: Confinement): ConfinedProcess<ToEngine, FromEngine> {
    const query = this.#bug === undefined ? '' : `?planted=${this.#bug}`
    const program = import.meta.resolve('./looping-engine.ts') + query
    const child = (this.#child ??= nodeConfinedProcesses().start<ToEngine, FromEngine>(program, confinement))
    let isIdle = false
    return {
      scratchDirectory: undefined,
      draftFile: undefined,
      createFiles: () => child.createFiles(),
      send: (body, bytes) => child.send(body, bytes),
      receive: async () => {
        const received = await child.receive()
        isIdle = 'body' in received && received.body.kind === 'done'
        return received
      },
      keepOutput: () => child.keepOutput(),
      stop: () => (isIdle && ++this.#jobs < JOBS_PER_PROCESS ? Promise.resolve() : this.close()),
    }
  }
}
