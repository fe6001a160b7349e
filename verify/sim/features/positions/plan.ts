// Draws how a seed's partition loses records, and which groups read it.

import type { Prng } from '#foundation/env/sim/prng.ts'

/**
 * How the log loses records. In the first two, the coordinators keep all of their state. In the others, they may lose some of it too.
 */
const LOSSES = [
  'rollback of its only replica',
  'lost disk of its only replica',
  'lost disks of a majority',
  'rollback of a single node',
  'rollback of all nodes',
] as const
export type Loss = (typeof LOSSES)[number]

/**
 * `own` is Chronik's consumer. The others never look for a truncation, and differ in how they commit: without a leader epoch, with
 * that of their last record, with the one that they have fetched (as Sarama does), or in a transaction.
 */
const CLIENTS = ['own', 'no epoch', 'record epoch', 'fetched epoch', 'transactional'] as const

export interface GroupPlan {
  readonly name: string
  readonly kind: 'classic' | 'consumer' | 'share'
  readonly client: (typeof CLIENTS)[number]
  /**
   * A `stopped` group returns after the last round. A `reset` one has never run, and an operator has set its offset to the log end.
   * A `silent` one runs, but commits nothing before the first loss.
   */
  readonly life: 'running' | 'silent' | 'stopped' | 'reset'
}

export interface PositionsPlan {
  readonly loss: Loss
  readonly nodes: number
  readonly rounds: number
  /** Whether a rollback restores the first snapshot in every round, or any that was taken so far. */
  readonly snapshots: 'first' | 'any'
  /** Whether nodes are killed, paused or stalled around the recovery, which moves the coordinators. */
  readonly hasFaults: boolean
  readonly groups: readonly GroupPlan[]
}

export interface ForcedPositionChoices {
  readonly positions?: Partial<Omit<PositionsPlan, 'groups' | 'nodes'>> & { readonly group?: Partial<GroupPlan> }
}

export function drawPositionsPlan(chance: Prng, { positions: forced = {} }: ForcedPositionChoices): PositionsPlan {
  const { group, ...choices } = forced
  const loss = choices.loss ?? chance.pick([LOSSES[0], LOSSES[0], ...LOSSES])
  const groups = (['classic', 'consumer', 'share'] as const).flatMap((kind) =>
    [chance.pick(['running', 'running', 'silent'] as const), chance.pick(['stopped', 'stopped', 'reset'] as const)].map(
      (life, i): GroupPlan => ({ name: `${kind}-${i}`, kind, life, client: chance.pick(CLIENTS), ...group }),
    ),
  )
  return {
    loss,
    nodes: loss === 'rollback of a single node' ? 1 : loss === 'lost disks of a majority' ? chance.pick([3, 5]) : 3,
    rounds: chance.pick([1, 2, 2, 3]),
    hasFaults: chance.chance(0.6),
    snapshots: chance.pick(['first', 'any', 'any'] as const),
    groups,
    ...choices,
  }
}
