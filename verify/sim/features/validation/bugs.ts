// Planted bugs of the validation thread.

import { SharedTasks } from '#foundation/env/shared-tasks.ts'
import { EarlyValidation } from '#kafka/broker/connection/early-validation.ts'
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
    name: 'task-ends-unreported',
    what: 'the thread does not report the end of a task that a connection awaits',
    plant: () => replaceMethod(SharedTasks.prototype, 'isDoneOrAwait', () => false),
  },
]
