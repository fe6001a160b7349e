// The first goal of the planner that balances a cluster: no two replicas of a partition on one machine, and as few as
// possible in one rack.

import type { ReplicaLayout, PlannedPartition, PausableWork } from './replica-layout.ts'

interface Step {
  readonly from: number
  readonly to: number
  readonly reason: 'machines' | 'racks'
}

/**
 * Returns whether anything moved. Each step lowers the number of pairs of replicas that share a machine, or else a
 * rack. The generator yields how many operations it has done, so that its caller can pause it.
 */
export function* spreadOverFailureDomains(layout: ReplicaLayout): PausableWork<boolean> {
  let hasMoved = false
  for (const planned of layout.partitions) {
    yield 10
    while (planned.nodes.some((node) => isCrowded(layout, planned, node))) {
      const step = bestStep(layout, planned)
      yield layout.nodes.length * planned.nodes.length
      if (step === undefined) break
      layout.move(planned, step)
      hasMoved = true
    }
  }
  return hasMoved
}

function isCrowded(layout: ReplicaLayout, planned: PlannedPartition, node: number): boolean {
  return layout.sharingMachine(planned, node, node) + layout.sharingRack(planned, node, node) > 0
}

/** Returns the step with the highest gain. Ties go to the other replicas' cell, then to more even replica counts. */
function bestStep(layout: ReplicaLayout, planned: PlannedPartition): Step | undefined {
  let best: { step: Step; gain: number; cellGain: number; surplus: number } | undefined
  for (const from of planned.nodes) {
    const onMachine = layout.sharingMachine(planned, from, from)
    const inRack = layout.sharingRack(planned, from, from)
    for (let to = 0; to < layout.nodes.length; to++) {
      // A shared machine outweighs any number of shared racks.
      const gain = onMachine * planned.nodes.length + inRack - layout.sharingRack(planned, from, to)
      if (gain <= 0 || !layout.canTake(planned, from, to)) continue
      const surplus = layout.replicas[from]! - layout.replicas[to]!
      const cellGain = layout.cellGain(planned, from, to)
      if (best !== undefined && (gain - best.gain || cellGain - best.cellGain || surplus - best.surplus) <= 0) continue
      best = { step: { from, to, reason: onMachine > 0 ? 'machines' : 'racks' }, gain, cellGain, surplus }
    }
  }
  return best?.step
}
