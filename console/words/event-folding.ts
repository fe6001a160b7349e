// In a cluster with shards, every shard reports what happens to a machine, once for each of that machine's shards. This
// shows those reports as one event.

import type { NodeOnMachine } from '#foundation/base/features/machine-text.ts'
import type { ClusterEvent } from '../api/types.ts'

export interface ShownEvent extends ClusterEvent {
  /** Set if several nodes have reported it. */
  readonly reporters?: number
}

const FOLDED_KINDS: ReadonlySet<string> = new Set(['node', 'isr', 'leader-change'])
/** Reports that begin within this time of the first are about the same incident. */
const INCIDENT_MS = 10_000

/**
 * Joins events with the same message about the same machine: that of the node in their fields, or else the reporter's.
 * `events` and the result are oldest first. Without shards, nothing is joined.
 */
export function foldEvents(events: readonly ClusterEvent[], nodes: readonly NodeOnMachine[]): ShownEvent[] {
  const machines = new Map<unknown, string | undefined>(nodes.map(({ nodeId, machine }) => [nodeId, machine]))
  const machineOf = ({ fields, nodeId }: ClusterEvent): string | undefined => machines.get(fields['node'] ?? nodeId)
  const incidents: ClusterEvent[][] = []
  const open = new Map<string, ClusterEvent[]>()
  for (const event of events) {
    const key = `${machineOf(event)} ${event.message}`
    const incident = open.get(key)
    if (incident !== undefined && event.atMs - incident[0]!.atMs <= INCIDENT_MS) incident.push(event)
    else {
      incidents.push([event])
      if (FOLDED_KINDS.has(event.kind) && machineOf(event) !== undefined) open.set(key, incidents.at(-1)!)
    }
  }
  return incidents.map((incident) => {
    const first = incident[0]!
    if (incident.length === 1) return first
    const reporters = new Set(incident.map(({ nodeId }) => nodeId)).size
    const shards = new Set(incident.map(({ fields, nodeId }) => fields['node'] ?? nodeId)).size
    return {
      ...first,
      count: incident.reduce((sum, { count = 1 }) => sum + count, 0),
      ...(reporters > 1 && { reporters }),
      ...(shards > 1 && { message: `${first.message}: ${shards} shards of machine ${machineOf(first)}` }),
    }
  })
}
