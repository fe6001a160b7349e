// One goal of the planner that balances replicas over the cluster: all nodes hold about the same number of bytes. Sizes
// change constantly, so hysteresis prevents oscillation: balancing starts at the START thresholds and continues to the
// finer STOP thresholds. Sizes must then drift by more than 2% before it starts again.

import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import {
  nodesByAscendingTotal,
  type ReplicaLayout,
  type PlannedPartition,
  type PausableWork,
} from './replica-layout.ts'

export interface DiskBalanceThresholds {
  /**
   * The minimum difference between two nodes that triggers a step: as a fraction of the fuller node's bytes, and in
   * bytes.
   */
  readonly gapShareMin: number
  readonly gapBytesMin: number
  /**
   * The largest fraction of the difference between two nodes that one step may move. Below 1, so that every step
   * improves the balance.
   */
  readonly shiftShareMax: number
  /** The least that a step must move, as a fraction of the mean replica size. */
  readonly shiftShareMin: number
  /** The minimum size ratio of two swapped replicas. Swapping replicas of similar size would copy data for no gain. */
  readonly swapRatioMin: number
}

export const BALANCE_START_THRESHOLDS: DiskBalanceThresholds = {
  gapShareMin: 0.2,
  gapBytesMin: 1e9,
  shiftShareMax: 0.6,
  shiftShareMin: 0.2,
  swapRatioMin: 1.5,
}

export const BALANCE_STOP_THRESHOLDS: DiskBalanceThresholds = {
  gapShareMin: 0.1,
  gapBytesMin: 0.5e9,
  shiftShareMax: 0.9,
  shiftShareMin: 0.1,
  swapRatioMin: 1.25,
}

/**
 * Returns whether anything moved. No step makes the replica counts less even. The generator yields how many operations
 * it has done, so that its caller can pause it.
 */
export function* balanceDiskUsage(layout: ReplicaLayout, thresholds: DiskBalanceThresholds): PausableWork<boolean> {
  const { bytes } = layout
  const exhausted = new Set<number>()
  let hasMoved = false
  search: for (;;) {
    const order = nodesByAscendingTotal(bytes)
    yield order.length ** 2
    for (const from of order.toReversed()) {
      for (const to of targetsOf(layout, from, { order, thresholds })) {
        const pair = from * order.length + to
        if (exhausted.has(pair)) continue
        const hasShifted = new Exchange(layout, { from, to }, thresholds).run()
        yield 4 * (layout.replicas[from]! + layout.replicas[to]!)
        if (hasShifted) {
          hasMoved = true
          continue search
        }
        exhausted.add(pair)
      }
    }
    return hasMoved
  }
}

/** The nodes that hold far less than `from`, in `order`. Those of its cell go first, if they are below the mean. */
function targetsOf(
  layout: ReplicaLayout,
  from: number,
  { order, thresholds }: { order: readonly number[]; thresholds: DiskBalanceThresholds },
): number[] {
  const { bytes, cells } = layout
  const meanBytes = sum(bytes) / bytes.length
  const targets = order.filter((to) => isGapWide(layout, { from, to }, thresholds))
  const isPreferred = (to: number): boolean => cells[to] === cells[from] && bytes[to]! < meanBytes
  return [...targets.filter(isPreferred), ...targets.filter((to) => !isPreferred(to))]
}

interface Pair {
  /** The fuller node. */
  readonly from: number
  readonly to: number
}

function isGapWide({ bytes }: ReplicaLayout, { from, to }: Pair, thresholds: DiskBalanceThresholds): boolean {
  const { gapShareMin, gapBytesMin } = thresholds
  return bytes[from]! - bytes[to]! > Math.max(gapBytesMin, gapShareMin * bytes[from]!)
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0)

/**
 * Evens out the bytes of two nodes by swapping a large replica for a small one, or by a one-way move if the replica
 * counts allow it.
 */
class Exchange {
  readonly #layout: ReplicaLayout
  readonly #pair: Pair
  readonly #thresholds: DiskBalanceThresholds
  readonly #meanNodeBytes: number
  readonly #shiftBytesMin: number
  /** Both lists are sorted by size, ascending. */
  readonly #outgoing: PlannedPartition[]
  readonly #returning: PlannedPartition[]

  constructor(layout: ReplicaLayout, pair: Pair, thresholds: DiskBalanceThresholds) {
    this.#layout = layout
    this.#pair = pair
    this.#thresholds = thresholds
    const total = sum(layout.bytes)
    this.#meanNodeBytes = total / layout.nodes.length
    this.#shiftBytesMin = (thresholds.shiftShareMin * total) / sum(layout.replicas)
    this.#outgoing = this.#candidates(pair.from, pair.to)
    this.#returning = this.#outgoing.length === 0 ? [] : this.#candidates(pair.to, pair.from)
  }

  /**
   * Moves bytes until either node reaches the mean, since further bytes would have to move again. Returns whether
   * anything moved.
   */
  run(): boolean {
    const { bytes } = this.#layout
    const { from, to } = this.#pair
    let hasShifted = false
    do {
      const gap = bytes[from]! - bytes[to]!
      const toMean = Math.min(bytes[from]! - this.#meanNodeBytes, this.#meanNodeBytes - bytes[to]!)
      const limits = [toMean, gap / 2, gap * this.#thresholds.shiftShareMax]
      if (!limits.some((shiftBytesMax) => this.#step(shiftBytesMax))) break
      hasShifted = true
    } while (
      bytes[from]! > this.#meanNodeBytes &&
      bytes[to]! < this.#meanNodeBytes &&
      isGapWide(this.#layout, this.#pair, this.#thresholds)
    )
    return hasShifted
  }

  #candidates(from: number, to: number): PlannedPartition[] {
    return [...this.#layout.movable[from]!]
      .filter((planned) => this.#layout.canMove(planned, from, to))
      .sort((a, b) => a.bytes - b.bytes)
  }

  /**
   * Makes one step, pairing the smallest possible returning replica with the largest outgoing replica within the limit.
   */
  #step(shiftBytesMax: number): boolean {
    const layout = this.#layout
    const { from, to } = this.#pair
    if (shiftBytesMax < this.#shiftBytesMin) return false
    const first = layout.replicas[from]! > layout.replicas[to]! ? -1 : 0
    for (let backAt = first; backAt < this.#returning.length; backAt++) {
      const back = this.#returning[backAt]
      const backBytes = back?.bytes ?? 0
      if (back !== undefined && !layout.canTake(back, to, from)) continue
      const outAt = lastUpTo(this.#outgoing, Math.min(backBytes + shiftBytesMax, layout.spareBytes[to]!))
      const out = this.#outgoing[outAt]
      if (out === undefined || out.bytes - backBytes < this.#shiftBytesMin) continue
      if (out.bytes < backBytes * this.#thresholds.swapRatioMin) continue
      this.#outgoing.splice(outAt, 1)
      layout.move(out, { from, to, reason: 'bytes' })
      if (back === undefined) return true
      this.#returning.splice(backAt, 1)
      layout.move(back, { from: to, to: from, reason: 'bytes' })
      return true
    }
    return false
  }
}

/** The index of the largest partition of at most `bytesMax`; -1 if there is none. */
function lastUpTo(sorted: readonly PlannedPartition[], bytesMax: number): number {
  return binarySearchBoundary(sorted.length, (i) => sorted[i]!.bytes <= bytesMax) - 1
}
