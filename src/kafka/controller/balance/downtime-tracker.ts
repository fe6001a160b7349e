// Tracks how long each node has been down. The count restarts when the controller changes or pauses. No node counts as
// dead while many are down at once, because that suggests a network or rack failure.

import type { NodeId } from '#foundation/base/brand.ts'

export interface LivenessObservation {
  /** From the monotonic clock. */
  readonly nowMs: number
  /** The epoch in which this node is the controller. */
  readonly epoch: number
  /** The machine of every node. The nodes of one machine go down together, so they count as one. */
  readonly machines: ReadonlyMap<NodeId, string>
  readonly down: readonly NodeId[]
}

/** If more machines than this are down, none of them counts as dead. */
const downMaxOf = (machines: number): number => Math.max(1, Math.floor(machines / 5))

export class DowntimeTracker {
  readonly #gapMsMax: number
  #last: LivenessObservation | undefined
  #sinceMs = new Map<NodeId, number>()

  /** A gap of more than `gapMsMax` between two observations counts as a pause. */
  constructor(gapMsMax: number) {
    this.#gapMsMax = gapMsMax
  }

  observe(observation: LivenessObservation): void {
    const { nowMs, epoch, machines, down } = observation
    const isContinuous = this.#last?.epoch === epoch && nowMs - this.#last.nowMs <= this.#gapMsMax
    const known = isContinuous ? this.#sinceMs : undefined
    const machinesDown = new Set(down.map((nodeId) => machines.get(nodeId))).size
    const counted = machinesDown > downMaxOf(new Set(machines.values()).size) ? [] : down
    this.#sinceMs = new Map(counted.map((nodeId) => [nodeId, known?.get(nodeId) ?? nowMs]))
    this.#last = observation
  }

  downFor(ms: number): NodeId[] {
    const nowMs = this.#last?.nowMs ?? 0
    return [...this.#sinceMs].filter(([, sinceMs]) => nowMs - sinceMs >= ms).map(([id]) => id)
  }
}
