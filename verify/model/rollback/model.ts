// Rollback.tla as a model for TLC: its configuration, and its behaviours in words.

import { describeSteps } from '../describe-steps.ts'
import type { Model, TlcCheck } from '../model.ts'
import {
  largeRollbackBounds,
  powerCutBounds,
  ROLLBACK_INVARIANTS,
  type RollbackBounds,
  rollbackVariants,
  smallRollbackBounds,
} from './variants.ts'

export const rollbackModel: Model = {
  name: 'rollback',
  sound: (large) =>
    (large ? largeRollbackBounds : [smallRollbackBounds, powerCutBounds]).map((bounds) => ({
      ...check('sound', bounds, ROLLBACK_INVARIANTS),
      isCheap: bounds === powerCutBounds,
    })),
  variants: rollbackVariants.map(({ name, breaks, violates, bounds = smallRollbackBounds, isScripted = true }) => ({
    ...check(name, bounds, [violates], isScripted),
    name,
    breaks,
    scripted: isScripted ? 3 : 0,
  })),
  describeTrace: (states) => describeSteps(ROLLBACK_STEP_DESCRIPTIONS, states),
}

function check(
  rules: string,
  { entries, powerCuts }: RollbackBounds,
  invariants: readonly string[],
  isScripted = false,
): TlcCheck {
  return {
    within: `3 nodes, 1 rollback, ${entries} ${entries === 1 ? 'entry' : 'entries'}, ${powerCuts} power cut${powerCuts === 1 ? '' : 's'}`,
    library: import.meta.dirname,
    module: '---- MODULE MC ----\nEXTENDS Rollback\n====\n',
    configuration: `CONSTANTS
  r = r
  Peers = {a, b}
  MaxEntries = ${entries}
  MaxRestarts = ${powerCuts}
  Variant = "${rules}"
SPECIFICATION Spec
VIEW View
SYMMETRY Symmetry
CONSTRAINT IsDetectable
${isScripted ? 'ACTION_CONSTRAINT FirstSteps' : ''}
CHECK_DEADLOCK FALSE
INVARIANTS ${invariants.join(' ')}
`,
  }
}

/** The steps of the specification; `$1` is a step's first argument. */
export const ROLLBACK_STEP_DESCRIPTIONS: Readonly<Record<string, string>> = {
  Produce: 'leader $1 appends a record',
  Elect: '$1 is elected with the vote of $2',
  Replicate: '$2 takes the log of leader $1',
  Connect: '$1 and $2 exchange histories',
  Progress: '$1 records the progress of r',
  Heal: 'leader $1 heals r',
  Restart: 'r loses power and starts again',
  Snapshot: 'a snapshot of r is taken',
  Revert: 'r starts from the snapshot',
  Declare: 'r starts from the snapshot, and an operator has declared that',
  BeginRun: 'r begins a run',
  SaveRun: 'the run of r becomes durable',
}
