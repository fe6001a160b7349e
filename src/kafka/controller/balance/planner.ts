// Plans the reassignments that balance a cluster. The plan is a pure function of its input. Its goals, in order:
// machines, racks, replica counts, bytes, preferred leaders. Every step improves one goal and worsens no earlier one,
// so planning ends, and a cluster that has carried out a plan gets an empty one next (decision 0044).
// Cells are no goal: they decide between steps, and never cause a plan (decision 0228).
//
// The planner yields how many operations it has done, so that its caller can pause it.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Timers } from '#foundation/env/env.ts'
import { balanceCells } from './cell-counts.ts'
import { balanceDiskUsage, BALANCE_START_THRESHOLDS, BALANCE_STOP_THRESHOLDS } from './disk-usage.ts'
import { spreadOverFailureDomains } from './failure-domains.ts'
import {
  type BalanceNode,
  type BalancePartition,
  ReplicaLayout,
  type MoveReason,
  type PlannedPartition,
  type PausableWork,
} from './replica-layout.ts'
import { balancePreferredLeaders } from './preferred-leaders.ts'
import { balanceReplicaCounts } from './replica-counts.ts'

export interface BalanceInput {
  readonly nodes: readonly BalanceNode[]
  readonly partitions: readonly BalancePartition[]
}

export interface BalanceMove {
  readonly topic: string
  readonly partition: number
  readonly replicas: readonly NodeId[]
  readonly target: readonly NodeId[]
  /** The bytes to copy, summed over all new replicas. */
  readonly bytes: number
  readonly reason: MoveReason
}

export interface NodeLoad {
  readonly replicas: number
  /** The number of partitions for which the node is the preferred leader. */
  readonly leaders: number
  readonly bytes: number
}

export interface BalancePlan {
  /** In the order of the input's partitions. */
  readonly moves: readonly BalanceMove[]
  /** By node id, ascending. */
  readonly nodes: readonly { readonly nodeId: NodeId; readonly before: NodeLoad; readonly after: NodeLoad }[]
}

export function* planBalance({ nodes, partitions }: BalanceInput): PausableWork<BalancePlan> {
  const layout = new ReplicaLayout(nodes)
  yield* layout.load(partitions)
  const before = loadsOf(layout)
  // Only once, because it may leave single nodes less even, and only if the counts call for a plan anyway.
  if (new Set(layout.cells).size > 1 && (yield* balanceReplicaCounts(layout, { isDryRun: true })))
    yield* balanceCells(layout)
  // Balancing the bytes starts only at a large imbalance, and then continues down to a smaller one.
  let thresholds = BALANCE_START_THRESHOLDS
  // Restart from the first goal after every move, because a move for a later goal can enable one for an earlier goal.
  for (;;) {
    if (yield* spreadOverFailureDomains(layout)) continue
    if (yield* balanceReplicaCounts(layout)) continue
    if (!(yield* balanceDiskUsage(layout, thresholds))) break
    thresholds = BALANCE_STOP_THRESHOLDS
  }
  yield* balancePreferredLeaders(layout)
  const after = loadsOf(layout)
  const changed = new Map<BalancePartition, BalanceMove>()
  for (const planned of layout.partitions) {
    const move = moveOf(layout, planned)
    if (move !== undefined) changed.set(planned.source, move)
    yield 30
  }
  return {
    moves: partitions.flatMap((source) => changed.get(source) ?? []),
    nodes: layout.nodes.map(({ nodeId }, i) => ({ nodeId, before: before[i]!, after: after[i]! })),
  }
}

/** The number of operations between yields to the event loop, about a millisecond of work. */
const OPERATIONS_PER_TURN = 20_000

/** Runs `work` to completion, periodically yielding to the event loop. */
export async function runPausableWork<Result>(
  work: PausableWork<Result>,
  timers: Pick<Timers, 'soon'>,
): Promise<Result> {
  for (let operations = 0; ;) {
    const step = work.next()
    if (step.done === true) return step.value
    operations += step.value
    if (operations < OPERATIONS_PER_TURN) continue
    await new Promise<void>((resolve) => void timers.soon(resolve))
    operations = 0
  }
}

function loadsOf({ nodes, replicas, leaders, bytes }: ReplicaLayout): NodeLoad[] {
  return nodes.map((_, i) => ({ replicas: replicas[i]!, leaders: leaders[i]!, bytes: bytes[i]! }))
}

function moveOf(layout: ReplicaLayout, planned: PlannedPartition): BalanceMove | undefined {
  const { source, before, nodes } = planned
  const added = nodes.filter((node) => !before.includes(node)).length
  if (added === 0 && nodes[0] === before[0]) return undefined
  return {
    topic: source.topic,
    partition: source.partition,
    replicas: source.replicas,
    target: nodes.map((node) => layout.nodes[node]!.nodeId),
    bytes: added * planned.bytes,
    reason: added === 0 ? 'leaders' : planned.reason!,
  }
}
