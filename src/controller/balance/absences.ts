// How long each node has been down, counting only the time that one controller has watched without interruption. A controller that
// was just elected or was paused itself knows nothing about the time before, and many nodes that are down at once point to the
// network or a rack rather than to dead machines.

import type { NodeId } from '../../base/brand.ts'

export interface Observation {
  /** Of the monotonic clock. */
  readonly nowMs: number
  /** The epoch in which this node is the controller. */
  readonly epoch: number
  readonly nodes: number
  readonly down: readonly NodeId[]
}

/** How many nodes may be down for any of them to count as dead. */
export const downMaxOf = (nodes: number): number => Math.max(1, Math.floor(nodes / 5))

export class Absences {
  readonly #gapMsMax: number
  #last: Observation | undefined
  #sinceMs = new Map<NodeId, number>()

  /** `gapMsMax`: a longer time between two observations is a pause. */
  constructor(gapMsMax: number) {
    this.#gapMsMax = gapMsMax
  }

  observe(observation: Observation): void {
    const { nowMs, epoch, nodes, down } = observation
    const isContinuous = this.#last?.epoch === epoch && nowMs - this.#last.nowMs <= this.#gapMsMax
    const known = isContinuous ? this.#sinceMs : undefined
    const counted = down.length > downMaxOf(nodes) ? [] : down
    this.#sinceMs = new Map(counted.map((nodeId) => [nodeId, known?.get(nodeId) ?? nowMs]))
    this.#last = observation
  }

  /** As of the last observation. */
  downFor(ms: number): NodeId[] {
    const nowMs = this.#last?.nowMs ?? 0
    return [...this.#sinceMs].filter(([, sinceMs]) => nowMs - sinceMs >= ms).map(([id]) => id)
  }
}
