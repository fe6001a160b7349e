// Chooses the node for one more replica of an existing partition. The cell of its other replicas ranks below every rule
// of the caller, and gives way when it would load a node much more than the node that would be chosen without it.

import { lowest } from '#foundation/base/collections/lowest.ts'

/** A node without a cell is in cell 0, like a node without shards. */
export interface InCell {
  readonly cell?: number
}

export const countInCell = (replicas: readonly InCell[], { cell = 0 }: InCell): number =>
  replicas.reduce((count, other) => count + Number((other.cell ?? 0) === cell), 0)

/** How many more replicas a node of the cell may hold than the best other node: a few, or a share of that node's. */
const SURPLUS_MIN = 3
const SURPLUS_SHARE = 0.1

export interface ReplicaCosts<Node> {
  /** Compared in order, like `loads` after them. Lower is better. */
  readonly rules: (node: Node) => readonly number[]
  /** Numbers of replicas. */
  readonly loads: (node: Node) => readonly number[]
}

/** If all nodes are in one cell, this is the first node with the lowest rules and loads. */
export function chooseReplica<Node extends InCell>(
  able: readonly Node[],
  replicas: readonly InCell[],
  costs: ReplicaCosts<Node>,
): Node | undefined {
  const best = lowest(able, (node) => [...costs.rules(node), ...costs.loads(node)])
  if (best === undefined) return undefined
  const [rules, loads, shared] = [costs.rules(best), costs.loads(best), countInCell(replicas, best)]
  const closer = able.filter(
    (node) =>
      countInCell(replicas, node) > shared &&
      costs.rules(node).every((rule, i) => rule === rules[i]) &&
      costs.loads(node).every((load, i) => load - loads[i]! <= Math.max(SURPLUS_MIN, SURPLUS_SHARE * loads[i]!)),
  )
  return lowest(closer, (node) => [-countInCell(replicas, node), ...costs.loads(node)]) ?? best
}
