// Cut.tla as a model for TLC: its configuration, and its behaviours in words.

import { describeSteps } from '../describe-steps.ts'
import type { Model, TlcCheck } from '../model.ts'
import { type CutBounds, cutVariantBounds, cutVariants, defaultCutBounds, largeCutBounds } from './variants.ts'

export const cutModel: Model = {
  name: 'cut',
  sound: (large) => [{ ...check('sound', large ? largeCutBounds : defaultCutBounds), isCheap: !large }],
  variants: Object.entries(cutVariants).map(([name, breaks]) => ({ ...check(name, cutVariantBounds), name, breaks })),
  describeTrace: (states) => describeSteps(CUT_STEP_DESCRIPTIONS, states),
}

function check(rules: string, { coordinators, transactions, failovers }: CutBounds): TlcCheck {
  return {
    within: `${coordinators} coordinators, ${transactions} transactions, ${failovers} failover${failovers === 1 ? '' : 's'}`,
    library: import.meta.dirname,
    module: '---- MODULE MC ----\nEXTENDS Cut\n====\n',
    configuration: `CONSTANTS
  Coordinators = ${coordinators}
  Transactions = ${transactions}
  MaxFailovers = ${failovers}
  Variant = "${rules}"
SPECIFICATION Spec
VIEW View
CHECK_DEADLOCK FALSE
INVARIANTS NoTornTransaction NoOutputWithoutInput
`,
  }
}

/** The steps of the specification; `$1` is a step's first argument. */
export const CUT_STEP_DESCRIPTIONS: Readonly<Record<string, string>> = {
  Decide: 'coordinator $2 appends the PrepareCommit of transaction $1',
  Commit: 'coordinator $1 commits its next record',
  Mark: 'transaction $1 gets its commit marker in partition $2',
  FailOver: 'coordinator $1 fails over, and its successor has $2 records',
  Hold: 'coordinator $1 of epoch $2 begins its hold at offset $3',
  Expire: 'the hold of coordinator $1 expires',
  Release: 'coordinator $1 is asked to confirm its hold, and ends it',
  Confirm: 'coordinator $1 confirms its position',
  Close: 'coordinator $1 reports that the cut is closed',
}
