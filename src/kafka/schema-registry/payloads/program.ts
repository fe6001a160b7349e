// The entry point of a payload thread (see `WorkerProgram`). The main thread also imports this file, to get its URL, so
// the codecs are imported dynamically.

import { freeBuffer } from '#foundation/base/free-buffer.ts'
import type { RelieveHeap, WorkerHandler } from '#foundation/env/workers.ts'
import type { PayloadJob, PayloadJobResult } from './jobs.ts'

export const workerModuleUrl: string = import.meta.url

export async function loadWorkerHandler(
  relieveHeap?: RelieveHeap,
): Promise<WorkerHandler<PayloadJob, PayloadJobResult>> {
  const checker = new (await import('./checker.ts')).PayloadChecker(relieveHeap)
  return async (request) => {
    if (request.job === 'compile') {
      await checker.compile(request)
      return { kind: 'compiled' }
    }
    const result = checker.check(request.batches)
    // They are this thread's copies, and are still referenced when the checker collects its garbage.
    for (const { bytes, mayBeLarge } of request.batches) if (mayBeLarge) freeBuffer(bytes)
    return result
  }
}
