// Predicts what the loss of some nodes does to one Raft group, from its voters and their state as this node sees them.

import { type Availability, availabilityWith, spareReplicas } from '../../base/availability.ts'
import { majorityOf } from '../../base/voter-set.ts'
import type { Timers } from '../../env/env.ts'
import { nextTurn, PASS_LIMITS } from '../../env/turns.ts'
import { type ClusterAdmin, isOffline, type NodeView, type PartitionView, votingReplicas } from '../cluster-admin.ts'

export interface QuorumState {
  readonly voters: readonly number[]
  /** The voters that are up, in sync and not known to be damaged. */
  readonly intact: readonly number[]
  readonly minInSync: number
  readonly isOffline: boolean
}

export type LossEffect = Availability | 'alreadyOffline'
/** What happens to acknowledged records if the disks never return. */
export type DataRisk = 'none' | 'mayLoseRecords' | 'losesAllReplicas'

const countIn = (ids: readonly number[], set: ReadonlySet<number>): number =>
  ids.reduce((count, id) => count + Number(set.has(id)), 0)

export class LossModel {
  readonly nodes: readonly NodeView[]
  /** One for each voter set of the metadata log, which has two while its voters change. */
  readonly metadata: readonly QuorumState[]
  readonly #up: ReadonlySet<number>
  /** By topic. */
  readonly #damaged: ReadonlyMap<string | null, readonly { partition: number; nodeId: number }[]>

  constructor(admin: ClusterAdmin) {
    const { nodes, controller } = admin.view()
    this.nodes = nodes
    this.#up = new Set(nodes.filter(({ up }) => up).map(({ nodeId }) => nodeId))
    const ranges = nodes.flatMap(({ nodeId, damage }) => damage?.ranges.map((range) => ({ ...range, nodeId })) ?? [])
    this.#damaged = Map.groupBy(ranges, ({ topic }) => topic)
    const { sets, inSync } = admin.metadataQuorum()
    this.metadata = sets.map((voters) => ({
      voters,
      intact: voters.filter((id) => inSync.includes(id)),
      minInSync: 1,
      isOffline: controller.leader === null,
    }))
  }

  stateOf(topic: string, view: PartitionView): QuorumState {
    const voters = votingReplicas(view)
    const damaged = this.#damaged.get(topic)
    const isIntact = (id: number): boolean =>
      this.#up.has(id) &&
      view.isr.includes(id) &&
      damaged?.some(({ partition, nodeId }) => partition === view.partition && nodeId === id) !== true
    return { voters, intact: voters.filter(isIntact), minInSync: view.minInSync, isOffline: isOffline(view) }
  }

  /** How many nodes, whichever they are, may fail while the group stays writable. */
  spareNodes(group: QuorumState): number {
    const { voters, intact, minInSync } = group
    return group.isOffline ? 0 : Math.max(0, spareReplicas({ voters: voters.length, minInSync }, intact.length))
  }

  effect(group: QuorumState, lost: ReadonlySet<number>): LossEffect {
    if (group.isOffline) return 'alreadyOffline'
    const { voters, intact, minInSync } = group
    return availabilityWith({ voters: voters.length, minInSync }, intact.length - countIn(intact, lost))
  }

  losesController(lost: ReadonlySet<number>): boolean {
    return this.metadata.some((set) => this.effect(set, lost) !== 'writable')
  }

  /** Any majority may have acknowledged the latest records alone, even while the other replicas count as in sync. */
  dataRisk({ voters, intact }: QuorumState, lost: ReadonlySet<number>): DataRisk {
    const gone = countIn(voters, lost)
    if (gone === 0) return 'none'
    if (gone === voters.length) return 'losesAllReplicas'
    // If no intact replica remains, each live one may be damaged or suspect, and so lack what it has acknowledged.
    const hasIntact = intact.some((id) => !lost.has(id))
    const doubtful = hasIntact ? 0 : voters.filter((id) => this.#up.has(id) && !lost.has(id)).length
    return gone + doubtful >= majorityOf(voters.length) ? 'mayLoseRecords' : 'none'
  }
}

/** Visits every partition, topic by topic, over as many event loop turns as needed. */
export async function visitPartitions(
  admin: ClusterAdmin,
  timers: Pick<Timers, 'soon'>,
  visit: (topic: string, partition: PartitionView) => void,
): Promise<void> {
  let visited = 0
  for (const topic of admin.topics()) {
    for (const partition of admin.eachPartition(topic)) {
      visit(topic, partition)
      if (++visited % PASS_LIMITS.items === 0) await nextTurn(timers)
    }
  }
}
