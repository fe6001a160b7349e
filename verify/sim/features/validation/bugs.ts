// Planted bugs of the validation thread.

import { WorkerQueue } from '#foundation/env/worker-queue.ts'
import { EarlyValidation } from '#kafka/broker/connection/early-validation.ts'
import type { LargeBatchJob } from '#kafka/broker/produce/large-batch-program.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceMethod } from '../../world/replace.ts'

export const VALIDATION_BUGS: readonly Bug[] = [
  {
    name: 'summary-of-another-batch',
    what: "a batch is judged by the summary of the connection's previous batch",
    plant() {
      const previous = new WeakMap<EarlyValidation, ReturnType<EarlyValidation['summaryOf']>>()
      return replaceMethod(EarlyValidation.prototype, 'summaryOf', (self, summaryOf, args) => {
        const stale = previous.get(self)
        previous.set(self, summaryOf(...args))
        return stale
      })
    },
  },
  {
    name: 'summary-without-keys',
    what: 'the thread does not report a missing key',
    plant: () =>
      replaceMethod(EarlyValidation.prototype, 'summaryOf', (_self, summaryOf, args) => {
        const summary = summaryOf(...args)
        return summary && { ...summary, isKeyMissing: false }
      }),
  },
  {
    name: 'large-batch-without-rules',
    what: "the thread for large batches does not get the topic's cleanup.policy",
    plant: () =>
      replaceMethod(WorkerQueue.prototype, 'run', (_self, run, [request, ...rest]) => {
        const job = request as Partial<LargeBatchJob>
        return run(job.config ? { ...job, config: { ...job.config, 'cleanup.policy': ['delete'] } } : job, ...rest)
      }),
  },
  {
    name: 'wait-never-ends',
    what: 'a request that has waited for the thread never starts',
    plant() {
      const waited = new WeakSet<Uint8Array>()
      return replaceMethod(EarlyValidation.prototype, 'mustWait', (_self, mustWait, [frame]) => {
        if (mustWait(frame)) waited.add(frame)
        return waited.has(frame)
      })
    },
  },
]
