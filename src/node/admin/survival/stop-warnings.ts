// Warns an operator who drains a node of what its stop would still interrupt. A drain moves only leaderships, and no
// replicas.

import { NO_NODES } from '#foundation/base/availability.ts'
import { twoReplicasStopWarning } from '#foundation/base/two-replicas.ts'
import type { Timers } from '#foundation/env/env.ts'
import type { ClusterAdmin } from '../cluster-admin.ts'
import { LossModel, visitPartitions } from './loss-model.ts'

/**
 * The node's whole machine counts as stopping. Partitions with one replica are left out, because the drain names them.
 */
export async function stopWarnings(
  { admin, timers }: { readonly admin: ClusterAdmin; readonly timers: Timers },
  node: number,
  shows: (topic: string) => boolean,
): Promise<string[]> {
  // Asks every live node for the state of its replicas.
  const model = await LossModel.survey(admin)
  const machine = model.nodes.find(({ nodeId }) => nodeId === node)?.machine
  const shards = model.nodes.filter((node) => machine !== undefined && node.machine === machine)
  const stopping = new Set([node, ...shards.map(({ nodeId }) => nodeId)])
  const pairs = { count: 0, topics: new Set<string>() }
  let others = 0
  await visitPartitions(admin, timers, (topic, view) => {
    // The drain itself leaves partitions without a leader for a moment, so only their replicas' state counts.
    const group = model.stateOf(topic, view)
    if (group.voters.length === 1 || !group.voters.some((id) => stopping.has(id))) return
    if (group.voters.length === 2) {
      pairs.count++
      pairs.topics.add(topic)
    } else if (model.availability(group, stopping) !== model.availability(group, NO_NODES)) others++
  })
  const subject = machine === undefined ? `node ${node}` : `machine ${machine}`
  const warnings =
    pairs.count === 0 ? [] : [twoReplicasStopWarning(subject, pairs.count, [...pairs.topics].filter(shows))]
  if (others === 0) return warnings
  const command = `chronik cluster what-if --node ${node}${machine === undefined ? '' : ' --machine'}`
  const partitions = `${others} partition${others === 1 ? '' : 's'}`
  return [
    ...warnings,
    `stopping ${subject} now would stop writes to ${partitions}, for lack of in-sync replicas; "${command}" lists them`,
  ]
}
