// The bounds within which TLC checks Rollback.tla, and the variants that each break one rule of law R16, or one assumption, on purpose.

export interface RollbackBounds {
  /** The number of records and elections. */
  readonly entries: number
  readonly powerCuts: number
}

export const smallRollbackBounds: RollbackBounds = { entries: 2, powerCuts: 0 }
export const powerCutBounds: RollbackBounds = { entries: 1, powerCuts: 1 }

/** The larger bounds that are checked only with `--large`. */
export const largeRollbackBounds: readonly RollbackBounds[] = [
  { entries: 2, powerCuts: 1 },
  { entries: 3, powerCuts: 0 },
]

export const ROLLBACK_INVARIANTS = [
  'NoLossIfWarned',
  'NoSeparationIfWarned',
  'NoRecordErased',
  'NoFalseReport',
] as const

interface RollbackVariant {
  readonly name: string
  /** Describes the faulty behaviour that replaces the rule. */
  readonly breaks: string
  readonly violates: (typeof ROLLBACK_INVARIANTS)[number]
  readonly bounds?: RollbackBounds
  /** Whether the search begins with the specification's `FirstSteps`. The default is true. */
  readonly isScripted?: boolean
}

export const rollbackVariants: readonly RollbackVariant[] = [
  { name: 'no-detection', breaks: 'nodes admit each other without comparing histories', violates: 'NoLossIfWarned' },
  {
    name: 'counter-without-runs',
    breaks: 'the higher sequence number wins, whichever run it is of',
    violates: 'NoRecordErased',
  },
  {
    name: 'histories-not-passed-on',
    breaks: "two nodes do not compare a third node's history",
    violates: 'NoRecordErased',
  },
  {
    name: 'progress-announced-early',
    breaks: 'a node announces progress before it is durable',
    violates: 'NoFalseReport',
    bounds: powerCutBounds,
  },
  {
    name: 'run-announced-early',
    breaks: 'a node announces a run before it is durable',
    violates: 'NoFalseReport',
    bounds: { entries: 1, powerCuts: 2 },
  },
  {
    name: 'recovery-forks',
    breaks: 'a run that begins with suspects forks the history like any other',
    violates: 'NoSeparationIfWarned',
  },
  {
    name: 'vote-overtakes-run',
    breaks: "a peer counts a node's vote before it has heard of that node's run",
    violates: 'NoRecordErased',
  },
  {
    name: 'session-outlives-fork',
    breaks: 'a peer that learns of a new run keeps its other sessions without comparing histories again',
    violates: 'NoRecordErased',
  },
  {
    name: 'heal-overtakes-run',
    breaks: 'a suspect is healed before its run is durable',
    violates: 'NoSeparationIfWarned',
    bounds: powerCutBounds,
    isScripted: false,
  },
]
