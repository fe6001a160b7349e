// Implements `Workers` without threads. The handler runs inline with simulated time stopped, so runs stay
// deterministic.

import type { Host } from '../env.ts'
import type { WorkerHandler, WorkerProgram, Workers, WorkerThread } from '../workers.ts'

export function simWorkers(host: Pick<Host, 'compute'>): Workers {
  return {
    start<Request, Response>(program: WorkerProgram<Request, Response>): WorkerThread<Request, Response> {
      let handler: WorkerHandler<Request, Response> | undefined
      let stopped = false
      return {
        async run(request, transfer = []) {
          if (stopped) return { kind: 'stopped' }
          const response = await host.compute(async () => {
            handler ??= await program.loadWorkerHandler()
            return structuredClone(await handler(structuredClone(request, { transfer: [...transfer] })))
          })
          return stopped ? { kind: 'stopped' } : { kind: 'done', response }
        },
        stop() {
          stopped = true
          return Promise.resolve()
        },
      }
    },
  }
}
