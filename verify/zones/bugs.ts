// Planted bugs of the rack repair and of the prediction of a loss.

import { LossModel } from '../../src/admin/survival/loss-model.ts'
import type { ReplicaReport } from '../../src/admin/survival/replica-report.ts'
import { ReplicaSurveyor } from '../../src/admin/survival/replica-survey.ts'
import type { Quorum } from '../../src/base/availability.ts'
import type { ReplicaFault } from '../../src/base/features/replica-faults.ts'
import { RackRepairPlanner } from '../../src/controller/reassignment/rack-repair.ts'
import { replaceMethod } from '../sim/world/replace.ts'
import { runAssurances } from './assurances.ts'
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

const misreads = (change: Partial<Quorum>): ZoneBug => ({
  run: runLosses,
  symptom: /wrong prediction/,
  plant: () =>
    replaceMethod(LossModel.prototype, 'effect', (_self, original, [group, lost]) =>
      original({ ...group, quorums: group.quorums.map((quorum) => ({ ...quorum, ...change })) }, lost),
    ),
})

/** Every node's report is changed before it is used. */
const misreports = (symptom: RegExp, change: (report: ReplicaReport) => Partial<ReplicaReport>): ZoneBug => ({
  run: runAssurances,
  symptom,
  plant: () =>
    replaceMethod(ReplicaSurveyor.prototype, 'survey', async (_self, original) => {
      const survey = await original()
      const reports = Array.from(survey.reports, ([id, report]) => [id, { ...report, ...change(report) }] as const)
      return { ...survey, reports: new Map(reports) }
    }),
})

const overlooks = (symptom: RegExp, fault: ReplicaFault): ZoneBug =>
  misreports(symptom, ({ faults }) => ({ faults: faults.filter((reported) => reported !== fault) }))

export const ZONE_BUGS: Readonly<Record<string, ZoneBug>> = {
  'repair-moves-no-replica': skipsRepairs(runHistory, 'swaps'),
  'repair-keeps-five-replicas': skipsRepairs(runLosses, 'shrinks'),
  'dead-replicas-count': misreads({ faults: new Map() }),
  'minimum-isr-is-ignored': misreads({ minInSync: 1 }),
  'full-disk-counts': overlooks(/false assurance/, 'full'),
  'hung-disk-counts': overlooks(/false assurance/, 'hung'),
  'stop-relies-on-a-full-disk': overlooks(/unannounced outage/, 'full'),
  'broken-links-are-ignored': misreports(/false assurance/, () => ({ unreachable: [] })),
}
