// One goal of the planner that balances a cluster, after the spread over machines and racks: every node holds the same
// number of replicas, give or take one, as far as racks and disks allow. A replica stays in its cell if it can.

import type { ReplicaLayout, PlannedPartition, PausableWork } from './replica-layout.ts'

/** The number of a node's replicas that are considered for one move. */
export const SAMPLE_SIZE = 24

/**
 * Returns whether anything moved. Each step moves a replica from the fullest node to the emptiest node that can take
 * one. This minimizes the number of moves and lowers the sum of the squared counts. The generator yields the number of
 * operations that it has done, so that its caller can pause it. With `isDryRun`, it returns before the first move.
 */
export function* balanceReplicaCounts(layout: ReplicaLayout, { isDryRun = false } = {}): PausableWork<boolean> {
  const { replicas, cells } = layout
  const nodes = replicas.map((_, node) => node)
  const sources = new Set(nodes)
  /** For each source node, the nodes that may still be able to take one of its replicas. */
  const targets = nodes.map(() => new Set(nodes))
  const samplers = layout.movable.map((partitions) => new Sampler(partitions))
  const meanReplicas = replicas.reduce((a, b) => a + b, 0) / nodes.length
  let hasMoved = false
  for (;;) {
    const from = extreme(sources, replicas, 1)
    if (from === undefined) return hasMoved
    const isShort = (node: number): boolean => replicas[node]! < Math.min(meanReplicas, replicas[from]! - 1)
    const inCell = [...targets[from]!].filter((node) => cells[node] === cells[from] && isShort(node))
    const to = extreme(inCell.length > 0 ? inCell : targets[from]!, replicas, -1)
    if (to === undefined || replicas[from]! - replicas[to]! < 2) {
      sources.delete(from)
      continue
    }
    const sample = samplers[from]!.take((planned) => layout.canMove(planned, from, to))
    yield 2 * nodes.length + (sample.length < SAMPLE_SIZE ? replicas[from]! : 4 * SAMPLE_SIZE)
    if (sample.length === 0) {
      targets[from]!.delete(to)
      continue
    }
    if (isDryRun) return true
    layout.move(bestOf(layout, sample, { from, to }), { from, to, reason: 'replicas' })
    hasMoved = true
  }
}

/** The node with the highest total (`sign` 1) or the lowest (-1). */
export function extreme(nodes: Iterable<number>, totals: readonly number[], sign: 1 | -1): number | undefined {
  let best: number | undefined
  for (const node of nodes) {
    if (best === undefined || sign * (totals[node]! - totals[best]!) > 0) best = node
  }
  return best
}

/**
 * The replica that gains most from the cell of `to`. Among those the one that spreads its topic best, and then the one
 * whose size also evens out the bytes.
 */
export function bestOf(
  layout: ReplicaLayout,
  sample: readonly PlannedPartition[],
  { from, to }: { from: number; to: number },
): PlannedPartition {
  const { bytes, replicas } = layout
  const idealBytes = (bytes[from]! - bytes[to]!) / Math.max(1, replicas[from]! - replicas[to]!)
  // Redirecting a replica that the plan has brought from another cell copies nothing more.
  const isArrival = ({ before }: PlannedPartition): number =>
    Number(before.every((node) => layout.cells[node] !== layout.cells[from]))
  return sample.reduce((best, next) => {
    const advantage =
      layout.cellGain(next, from, to) - layout.cellGain(best, from, to) ||
      isArrival(next) - isArrival(best) ||
      layout.topicSurplus(next, from, to) - layout.topicSurplus(best, from, to) ||
      Math.abs(best.bytes - idealBytes) - Math.abs(next.bytes - idealBytes)
    return advantage > 0 ? next : best
  })
}

/** Cycles through a set that changes, so that the cost of a move does not grow with the number of replicas. */
export class Sampler {
  readonly #partitions: ReadonlySet<PlannedPartition>
  #cursor: Iterator<PlannedPartition, undefined>

  constructor(partitions: ReadonlySet<PlannedPartition>) {
    this.#partitions = partitions
    this.#cursor = partitions.values()
  }

  /** Returns the next few partitions that `accepts` approves. Empty only if it approves none in the whole set. */
  take(accepts: (planned: PlannedPartition) => boolean): PlannedPartition[] {
    const sample: PlannedPartition[] = []
    for (let left = this.#partitions.size; left > 0 && sample.length < SAMPLE_SIZE; left--) {
      let planned = this.#cursor.next().value
      if (planned === undefined) {
        this.#cursor = this.#partitions.values()
        planned = this.#cursor.next().value!
      }
      if (accepts(planned)) sample.push(planned)
    }
    return sample
  }
}
