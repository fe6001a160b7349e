// The cases of the matrix: a change of voters, the phase in which it is stopped, and what is lost then.

import { comparePositions } from '#foundation/base/position.ts'
import type { RaftGroupMembership } from '#kafka/controller/reassignment/membership.ts'
import type { ObservedGroup } from '#log/replication/observer.ts'

/** One step from one set of voters to another. Node 1 leads when it begins. */
export interface Move {
  readonly group: 'partition' | 'metadata'
  readonly from: readonly number[]
  readonly to: readonly number[]
}

const digits = (text: string): number[] => Array.from(text, Number)

const movesOf = (group: Move['group'], text: string): Move[] =>
  text.split(' ').map((move) => {
    const [from, to] = move.split('>').map(digits)
    return { group, from: from!, to: to! }
  })

const MOVES: readonly Move[] = [
  ...movesOf('partition', '1>2 12>13 12>23 123>124 123>234 12345>23456'),
  ...movesOf('partition', '1>12 1>123 12>123 12>2 123>3 12345>1234'),
  ...movesOf('metadata', '1>123 123>124'),
]

/** What the running replicas and the metadata show at one moment. */
export interface MoveState {
  readonly move: Move
  readonly replicas: ReadonlyMap<number, ObservedGroup['raft']>
  readonly recorded: RaftGroupMembership | undefined
}

const isSame = (a: readonly number[], b: readonly number[]): boolean =>
  a.length === b.length && a.every((node) => b.includes(node))

const inJointEpoch = ({ replicas }: MoveState) => [...replicas.values()].filter(({ voters }) => voters.isJoint)

const inFinalEpoch = ({ move, replicas }: MoveState) =>
  [...replicas.values()].filter(({ voters }) => !voters.isJoint && isSame(voters.nodes, move.to))

const isEstablished = ({ established }: ObservedGroup['raft']): boolean => established

const isRecorded = ({ move, recorded }: MoveState): boolean =>
  isSame(recorded?.voters.map(({ nodeId }) => nodeId) ?? [], move.to)

/** Each phase with its test. A case fails if no moment of its move passes the test. */
export const PHASES = {
  /** A learner holds some records, but not all. */
  copying: ({ move, replicas }: MoveState) =>
    [...replicas].some(
      ([node, { end }]) =>
        !move.from.includes(node) && end.offset > 0 && comparePositions(end, replicas.get(1)!.commit) < 0,
    ),
  'joint-on-leader': (state: MoveState) => inJointEpoch(state).length === 1 && !inJointEpoch(state).some(isEstablished),
  'joint-on-some': (state: MoveState) => inJointEpoch(state).length > 1 && !inJointEpoch(state).some(isEstablished),
  'joint-committed': (state: MoveState) => inJointEpoch(state).some(isEstablished),
  'final-begun': (state: MoveState) => inFinalEpoch(state).length > 0 && !inFinalEpoch(state).some(isEstablished),
  'final-committed': (state: MoveState) => inFinalEpoch(state).some(isEstablished) && !isRecorded(state),
  /** The controller has recorded the new voters, and the old replicas still exist. */
  recorded: (state: MoveState) => isRecorded(state) && state.move.from.every((node) => state.replicas.has(node)),
}

export type Phase = keyof typeof PHASES

/** `gone`: the operator removes the nodes, and starts them on new disks only if a group has no leader without them. */
const LOSSES = ['new-disk', 'rollback', 'gone'] as const

/**
 * What else happens: the operator cancels the move or gives it another target, or the power fails on the other nodes
 * too, which keeps the leader from withdrawing or finishing anything.
 */
const COMPLICATIONS = ['none', 'cancel', 'second-move', 'power-cut'] as const

export interface MoveCase extends Move {
  readonly phase: Phase
  readonly victims: readonly number[]
  readonly loss: (typeof LOSSES)[number]
  readonly complication: (typeof COMPLICATIONS)[number]
}

export const nameOf = ({ group, from, to, phase, victims, loss, complication }: MoveCase): string =>
  `${group} ${from.join('')}>${to.join('')} ${phase} ${loss}:${victims.join('')} ${complication}`

/** The leader, one node of each other role in the move, and a majority of each set. */
function victimsOf({ from, to }: Move): number[][] {
  const singles = [
    1,
    from.find((node) => node !== 1 && to.includes(node)),
    from.find((node) => node !== 1 && !to.includes(node)),
    to.find((node) => !from.includes(node)),
  ].flatMap((node) => (node === undefined ? [] : [[node]]))
  const half = (set: readonly number[]): number => (set.length + 1) >> 1
  const all = [...singles, from.slice(0, half(from)), to.slice(-half(to))]
  return [...new Map(all.map((nodes) => [nodes.join(), nodes])).values()]
}

function isPossible({ group, from, to, phase, victims, loss, complication }: MoveCase): boolean {
  if (phase === 'copying' && to.every((node) => from.includes(node))) return false
  if (group === 'partition') return complication !== 'power-cut' || victims.length === 1
  // The controller alone chooses the metadata voters, and they catch up before their move begins. A snapshot from
  // before a node joined, or before a single node grew, is no state of the cluster.
  return complication === 'none' && phase !== 'copying' && (loss !== 'rollback' || from.length > 1)
}

/** Every combination of move, phase, victims and loss, each with every complication that it can have. */
const CELLS: readonly (readonly MoveCase[])[] = MOVES.flatMap((move) =>
  (Object.keys(PHASES) as Phase[]).flatMap((phase) =>
    victimsOf(move).flatMap((victims) =>
      LOSSES.map((loss) =>
        COMPLICATIONS.map((complication) => ({ ...move, phase, victims, loss, complication })).filter(isPossible),
      ),
    ),
  ),
).filter((cell) => cell.length > 0)

export const ALL_CASES: readonly MoveCase[] = CELLS.flat()

/** One case of each cell. Twelve consecutive seeds give every cell all of its complications. */
export const casesOfSeed = (seed: number): MoveCase[] => CELLS.map((cell, i) => cell[(i + seed) % cell.length]!)
