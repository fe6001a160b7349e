// Planted bugs of the rack repair and of the prediction of a loss.

import { LossModel, type QuorumState } from '../../src/admin/survival/loss-model.ts'
import { RackRepairPlanner } from '../../src/controller/reassignment/rack-repair.ts'
import { replaceMethod } from '../sim/world/replace.ts'
import { runHistory } from './histories.ts'
import { runLosses } from './losses.ts'

export interface ZoneBug {
  readonly run: typeof runHistory
  readonly symptom: RegExp
  readonly plant: () => () => void
}

const skipsRepairs = (run: ZoneBug['run'], skipped: 'swaps' | 'shrinks'): ZoneBug => ({
  run,
  symptom: /depends on one rack/,
  plant: () =>
    replaceMethod(RackRepairPlanner.prototype, 'plan', (_self, original) =>
      original().filter(({ from, to }) => (to.length < from.length ? 'shrinks' : 'swaps') !== skipped),
    ),
})

const misreads = (change: (state: QuorumState) => Partial<QuorumState>): ZoneBug => ({
  run: runLosses,
  symptom: /wrong prediction/,
  plant: () =>
    replaceMethod(LossModel.prototype, 'effect', (_self, original, [state, lost]) =>
      original({ ...state, ...change(state) }, lost),
    ),
})

export const ZONE_BUGS: Readonly<Record<string, ZoneBug>> = {
  'repair-moves-no-replica': skipsRepairs(runHistory, 'swaps'),
  'repair-keeps-five-replicas': skipsRepairs(runLosses, 'shrinks'),
  'dead-replicas-count': misreads(({ voters }) => ({ intact: voters })),
  'minimum-isr-is-ignored': misreads(() => ({ minInSync: 1 })),
}
