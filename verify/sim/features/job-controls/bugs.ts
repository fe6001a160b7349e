// Planted bugs of priorities, the pause and cancellations.

import { DeliveryWindow } from '#kafka/share/delivery/delivery-window.ts'
import { PendingChanges } from '#kafka/share/delivery/pending-changes.ts'
import { PriorityBacklog } from '#kafka/share/delivery/priority-backlog.ts'
import { PackedBatches } from '#kafka/share/state/packed-batches.ts'
import { RETRY_NOW_MS } from '#kafka/share/state/share-state.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceGetter, replaceMethod } from '../../world/replace.ts'

const FAILOVERS = { nodes: 3, needs: { faults: ['kill-leader', 'kill-leader', 'depose-leader'] } } as const

export const JOB_CONTROL_BUGS: readonly Bug[] = [
  {
    name: 'priority-before-reading',
    what: 'R9.24: a leader delivers the best job that it knows before it has read the rest of the log',
    plant: () => replaceGetter(PriorityBacklog.prototype, 'isFull', (self) => self.runCount > 0),
  },
  {
    name: 'start-passes-priorities',
    what: 'jobs that wait with a priority do not hold back the start offset',
    ...FAILOVERS,
    plant: () => replaceGetter(PriorityBacklog.prototype, 'firstOffset', () => Infinity),
  },
  {
    name: 'pause-needs-reload',
    what: 'R9.25: a share partition that is loaded ignores a pause',
    plant: () =>
      replaceMethod(DeliveryWindow.prototype, 'changeRules', (_self, original, [rules, now]) =>
        original({ ...rules, isPaused: false }, now),
      ),
  },
  {
    name: 'cancel-spares-priorities',
    what: 'R9.26: a cancelled job stays among those that wait with a priority',
    plant: () => replaceMethod(PriorityBacklog.prototype, 'drop', () => undefined),
  },
  {
    name: 'cancel-spares-retries',
    what: 'R9.26: a cancelled job stays in its back-off',
    plant: () => replaceMethod(PackedBatches.prototype, 'without', (self) => self),
  },
  {
    name: 'cancellation-forgotten',
    what: 'R9.26: the share state says only that a cancelled job has finished',
    ...FAILOVERS,
    plant: () => replaceMethod(PendingChanges.prototype, 'addCancellation', () => undefined),
  },
  {
    name: 'early-retry-forgotten',
    what: "R9.28: the end of a job's back-off is not stored",
    nodes: 3,
    needs: { ...FAILOVERS.needs, moments: ['retry done'] },
    plant: () =>
      replaceMethod(PendingChanges.prototype, 'add', (_self, original, [batch]) =>
        batch.retryAtMs === RETRY_NOW_MS ? undefined : original(batch),
      ),
  },
  {
    name: 'give-up-spares-locks',
    what: 'R9.28: a job that is given up stays with the worker that holds it',
    plant: () =>
      replaceMethod(DeliveryWindow.prototype, 'giveUp', (self, original, [offset, reasonOf]) =>
        self.waiting.has(offset) ? original(offset, reasonOf) : undefined,
      ),
  },
]
