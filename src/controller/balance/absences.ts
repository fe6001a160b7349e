// How long each node has been down, counting only the time that one controller has watched without interruption. A controller that
// was just elected or was paused itself knows nothing about the time before, and many nodes that are down at once point to the
// network or a rack rather than to dead machines.

import type { NodeId } from '../../base/brand.ts'

export interface Observation {
  /** Of the monotonic clock. */
  readonly nowMs: number
  /** The epoch in which this node is the controller. */
  readonly epoch: number
  /** The machine of every node. Shards go down together, so they count as one. */
  readonly machines: ReadonlyMap<NodeId, string>
  readonly down: readonly NodeId[]
}

/** How many machines may be down for any of them to count as dead. */
const downMaxOf = (machines: number): number => Math.max(1, Math.floor(machines / 5))

export class Absences {
  readonly #gapMsMax: number
  #last: Observation | undefined
  #sinceMs = new Map<NodeId, number>()

  /** `gapMsMax`: a longer time between two observations is a pause. */
  constructor(gapMsMax: number) {
    this.#gapMsMax = gapMsMax
  }

  observe(observation: Observation): void {
    const { nowMs, epoch, machines, down } = observation
    const isContinuous = this.#last?.epoch === epoch && nowMs - this.#last.nowMs <= this.#gapMsMax
    const known = isContinuous ? this.#sinceMs : undefined
    const machinesDown = new Set(down.map((nodeId) => machines.get(nodeId))).size
    const counted = machinesDown > downMaxOf(new Set(machines.values()).size) ? [] : down
    this.#sinceMs = new Map(counted.map((nodeId) => [nodeId, known?.get(nodeId) ?? nowMs]))
    this.#last = observation
  }

  /** As of the last observation. */
  downFor(ms: number): NodeId[] {
    const nowMs = this.#last?.nowMs ?? 0
    return [...this.#sinceMs].filter(([, sinceMs]) => nowMs - sinceMs >= ms).map(([id]) => id)
  }
}
