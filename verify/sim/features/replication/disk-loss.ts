// Simulates the loss of two disks at once, which costs Raft groups their majority, followed by an operator accepting the loss. All
// replicas had converged beforehand, so no record may be missing afterwards.

import type { SimNode } from '../../cluster/node.ts'
import { hasConverged } from './checks/convergence.ts'
import type { Workload } from './workload.ts'

/** The simulated time within which all nodes must have recovered. */
const ACCEPT_MS_MAX = 60_000
const LOOK_EVERY_MS = 500

export async function loseTwoDisks(workload: Workload): Promise<void> {
  const { nodes } = workload.world.cluster
  const { simulation } = workload.world
  const chance = simulation.chance.split('loss')
  const asked = chance.pick(nodes)
  const others = nodes.filter((node) => node !== asked)
  const first = chance.pick(others)
  const second = chance.pick(others.filter((node) => node !== first))
  for (const node of [first, second]) {
    node.newDisk()
    for (let kills = chance.below(3); kills > 0; kills--) {
      simulation.after(chance.between(1, 4_000), () => node.kill())
    }
  }
  await simulation.settle(acceptLosses(workload, asked), { withinMs: ACCEPT_MS_MAX })
}

/** Acts as an operator who accepts each loss that the node reports, until the cluster has recovered. */
async function acceptLosses(workload: Workload, asked: SimNode): Promise<void> {
  const { simulation } = workload.world
  do {
    await new Promise<void>((resolve) => simulation.after(LOOK_EVERY_MS, resolve))
    const found = await asked.losses?.losses()
    const newDisks = found?.newDisks ?? []
    const partitions = found?.partitions.filter(({ why }) => why === null) ?? []
    if (newDisks.length + partitions.length > 0) {
      await asked.losses?.acceptLoss({ newDisks, partitions })
    }
  } while (!hasConverged(workload))
}
