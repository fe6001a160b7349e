// The rule that no automatic change reduces what a Raft group survives (law R7 in docs/laws.md, decision 0183). The
// choice of the metadata voters, the growth and repair of internal topics, the balancer and the steps of a move all ask
// it here.
//
// Two goals can conflict. If there are three racks and two of them have one machine each, five voters survive any two
// machines but not the large rack, and three voters survive any rack but only one machine. No set of voters survives
// both losses, so a group keeps what it has, unless the operator has set a priority.

import { assert } from '#foundation/base/assert.ts'
import { machineOf, type NodeLocation, rackOf, racksAllow, racksFavorThree } from '#foundation/base/rack-rule.ts'
import { majorityOf } from '#foundation/base/voter-set.ts'
import type { PlacementNode } from '../placement.ts'

/** The value of `chronik.survival.priority`. */
export type SurvivalPriority = 'current' | 'rack' | 'nodes'

/** The further losses after which a group still accepts writes. */
export interface GroupSurvival {
  /** How many machines may fail, whichever they are. Negative if the group accepts no writes even now. */
  readonly machines: number
  readonly anyRack: boolean
}

export interface SurvivalTerms {
  /** The topic's `min.insync.replicas`. Defaults to 1. */
  readonly minInSync?: number
  /** The most failed machines that are worth surviving. Defaults to no limit. */
  readonly machinesMax?: number
  /** Defaults to `current`, which allows no trade. */
  readonly priority?: SurvivalPriority
  /** Nodes that are not expected to return. They count for nothing before and after the change. */
  readonly isDead?: (node: PlacementNode) => boolean
}

/** The sizes of the failure domains that hold any of the nodes, largest first. */
const domainSizes = (nodes: readonly NodeLocation[], domainOf: (node: NodeLocation) => unknown): number[] =>
  Array.from(Map.groupBy(nodes, domainOf).values(), ({ length }) => length).sort((a, b) => b - a)

/** `working` are those of the voters that count. */
export function survivalOf(voters: readonly NodeLocation[], minInSync = 1, working = voters): GroupSurvival {
  const spare = working.length - Math.max(majorityOf(voters.length), minInSync)
  if (spare < 0) return { machines: -1, anyRack: false }
  let [machines, lost] = [0, 0]
  for (const size of domainSizes(working, machineOf)) {
    lost += size
    if (lost <= spare) machines++
  }
  return { machines, anyRack: domainSizes(working, rackOf)[0]! <= spare }
}

/** A change must not rely on a drained or demoted node. */
const isDependable = ({ up, isDraining, isDemoted }: PlacementNode): boolean =>
  up && isDraining !== true && isDemoted !== true

interface VoterChange {
  readonly from: readonly PlacementNode[]
  readonly to: readonly PlacementNode[]
  /** If `to` is a step of a move, the move's target. The step may give up what the target gives up. */
  readonly goal?: readonly PlacementNode[]
}

function losesAnything(change: VoterChange, terms: SurvivalTerms, counts: (node: PlacementNode) => boolean): boolean {
  const { minInSync, machinesMax = Infinity, priority } = terms
  const measure = (voters: readonly PlacementNode[]): GroupSurvival =>
    survivalOf(voters, minInSync, voters.filter(counts))
  const [before, after] = [measure(change.from), measure(change.to)]
  const goal = change.goal === undefined ? before : measure(change.goal)
  const losesMachines = after.machines < Math.min(before.machines, goal.machines, machinesMax)
  const losesRack = before.anyRack && goal.anyRack && !after.anyRack
  if (priority === 'rack' && after.anyRack && !before.anyRack) return false
  if (priority === 'nodes' && after.machines > before.machines) return false
  return losesMachines || losesRack
}

/** Whether the change reduces what the group survives once every node that is not dead works again. */
export function reducesSurvivalForGood(change: VoterChange, terms: SurvivalTerms = {}): boolean {
  const { from, to, goal = from } = change
  // Two voters survive no more failures than one, but the second holds the only other copy of what was committed.
  const losesLastCopy = to.length === 1 && from.length > 1 && goal.length > 1
  return losesLastCopy || losesAnything(change, terms, (node) => terms.isDead?.(node) !== true)
}

/** Whether the change reduces what the group survives, either for good or with the nodes as they are now. */
export const reducesSurvival = (change: VoterChange, terms: SurvivalTerms = {}): boolean =>
  reducesSurvivalForGood(change, terms) || losesAnything(change, terms, isDependable)

/** For a change that nobody asked for, and that no removal of a node forces. */
export function assertKeepsSurvival(group: string, change: VoterChange, terms: SurvivalTerms = {}): void {
  const describe = (nodes: readonly PlacementNode[]): string =>
    nodes.map(({ nodeId, rack }) => `${nodeId}${rack === null ? '' : ` (${rack})`}`).join(', ')
  assert(
    !reducesSurvivalForGood(change, terms),
    () => `moving ${group} from ${describe(change.from)} to ${describe(change.to)} would reduce what it survives`,
  )
}

export interface SizeChoice {
  readonly nodes: readonly NodeLocation[]
  /** What the group survives with its present target. */
  readonly present: GroupSurvival
  readonly priority: SurvivalPriority
  /** Decides for a group that survives neither loss, or that survives both and is forced to give one up. */
  readonly prefersThree: () => boolean
}

/** Whether a group gets three voters instead of five, because five would depend on one rack. */
export function takesThreeVoters({ nodes, present, priority, prefersThree }: SizeChoice): boolean {
  if (priority === 'nodes' || !racksAllow(nodes, 3) || racksAllow(nodes, 5)) return false
  const survivesTwoMachines = present.machines >= 2
  if (present.anyRack && !survivesTwoMachines) return true
  if (!racksFavorThree(nodes)) return false
  return priority === 'rack' || (present.anyRack === survivesTwoMachines && prefersThree())
}
