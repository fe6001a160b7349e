// How a partition has grown in bytes, and from that the shortest time in which it may grow by a given amount. An
// average rate would promise too much time just before a batch arrives, and after records have become larger.

import type { SegmentInfo } from '#log/storage/store.ts'

/** Pairs of a time in seconds and the bytes appended until then, oldest first. Growth in between counts as even. */
export type Curve = readonly number[]

const POINTS_MAX = 40
/** Covers a weekly batch. */
const REMEMBERED_SECONDS = 8 * 86_400
/** Closer observations are merged. */
const STEP_SECONDS_MIN = 4
/** One large record says little about the size of thousands before it. */
const UNSEEN_RATIO_MAX = 16

export class GrowthHistory {
  /** All bytes since the first observation. */
  appendedBytes = 0
  readonly curve: number[] = []
  /** The lower of the last two steps' rates, so that one batch is not taken for a rate. */
  bytesPerSecond = 0
  #lastRate: number | undefined
  #activeBase = -1
  #activeBytes = 0
  #end = Infinity
  #leaderEpoch: number | undefined

  observe(segments: readonly SegmentInfo[], nowSeconds: number, leaderEpoch: number): void {
    const active = segments.at(-1)
    let bytes = 0
    for (let at = segments.length - 1; at >= 0 && segments[at]!.baseOffset >= this.#activeBase; at--)
      bytes += segments[at]!.bytes
    // Retention may have deleted the segment that was active, and with it the bytes that were counted before.
    const counted = (segments[0]?.baseOffset ?? 0) > this.#activeBase ? 0 : this.#activeBytes
    if (this.curve.length > 0) this.appendedBytes += Math.max(0, bytes - counted) + this.#unseenBytes(segments, bytes)
    this.#end = active?.endOffset ?? Infinity
    this.#activeBase = active?.baseOffset ?? 0
    this.#activeBytes = active?.bytes ?? 0
    const { curve } = this
    // Only a leader observes. The time of another one would count as slow and even growth.
    if (leaderEpoch !== this.#leaderEpoch) [curve.length, this.bytesPerSecond, this.#lastRate] = [0, 0, undefined]
    this.#leaderEpoch = leaderEpoch
    const stepSeconds = nowSeconds - (curve.at(-2) ?? -Infinity)
    if (stepSeconds < STEP_SECONDS_MIN) return
    if (curve.length > 0) {
      const rate = (this.appendedBytes - curve.at(-1)!) / stepSeconds
      this.bytesPerSecond = Math.min(rate, this.#lastRate ?? 0)
      this.#lastRate = rate
    }
    curve.push(nowSeconds, this.appendedBytes)
    if (curve.length > 4 && nowSeconds - curve[2]! > REMEMBERED_SECONDS) curve.splice(0, 2)
    if (curve.length > 2 * POINTS_MAX) curve.splice(this.#leastTelling(nowSeconds), 2)
  }

  /** Estimates the records that have come and left the local log since the last observation, by those that are there. */
  #unseenBytes(segments: readonly SegmentInfo[], localBytes: number): number {
    const start = segments[0]?.baseOffset ?? 0
    if (start <= this.#end || localBytes === 0) return 0
    const ratio = (start - this.#end) / (segments.at(-1)!.endOffset - start)
    return Math.round(localBytes * Math.min(ratio, UNSEEN_RATIO_MAX))
  }

  /** The inner point that is closest to the line between its neighbours. Of equal ones, the oldest. */
  #leastTelling(nowSeconds: number): number {
    const { curve } = this
    let [least, leastCost] = [2, Infinity]
    for (let at = 2; at < curve.length - 2; at += 2) {
      const fraction = (curve[at]! - curve[at - 2]!) / (curve[at + 2]! - curve[at - 2]!)
      const error = Math.abs(curve[at - 1]! + fraction * (curve[at + 3]! - curve[at - 1]!) - curve[at + 1]!)
      const cost = error / Math.sqrt(nowSeconds - curve[at]!)
      if (cost < leastCost) [least, leastCost] = [at, cost]
    }
    return least
  }
}

/** The growth that record timestamps show, which a new leader knows at once. Empty if they are not recent times. */
export function curveOfSegments(segments: readonly SegmentInfo[], nowMs: number): Curve {
  const curve: number[] = []
  let [bytes, lastMs] = [0, nowMs - REMEMBERED_SECONDS * 1000]
  for (const { firstTimestampMs = -1, maxTimestampMs, bytes: size } of segments.slice(-POINTS_MAX)) {
    if (maxTimestampMs < lastMs || maxTimestampMs > nowMs + 60_000) continue
    // A segment that is only in the journal has no first timestamp.
    if (firstTimestampMs < 0 && curve.length === 0) continue
    curve.push(Math.max(lastMs, firstTimestampMs) / 1000, bytes, maxTimestampMs / 1000, (bytes += size))
    lastMs = maxTimestampMs
  }
  if (curve.length > 0) curve.push(Math.max(lastMs, nowMs) / 1000, bytes)
  return curve
}

export const bytesOfCurve = (curve: Curve): number => (curve.at(-1) ?? 0) - (curve[1] ?? 0)

/** The shortest time in which the curve has grown by `bytes`. More than it holds takes repetitions of it. */
export function secondsToGrow(curve: Curve, bytes: number): number {
  const total = bytesOfCurve(curve)
  if (total <= 0) return Infinity
  if (bytes <= total) return shortestWindow(curve, bytes)
  // A repetition includes a pause, because one batch says nothing else about when the next will come.
  let pause = (curve.at(-2)! - curve[0]! - shortestWindow(curve, 0.9 * total)) / 2
  for (let at = 2, since = 0; at < curve.length; at += 2) {
    if (curve[at + 1] !== curve[since + 1]) since = at
    pause = Math.max(pause, curve[at]! - curve[since]!)
  }
  const repetitions = Math.ceil(bytes / total) - 1
  return (
    repetitions * Math.max(pause, shortestWindow(curve, total)) + shortestWindow(curve, bytes - repetitions * total)
  )
}

/** The shortest window begins or ends at a point. */
function shortestWindow(curve: Curve, bytes: number): number {
  if (bytes <= 0) return 0
  const timeAt = (from: number, level: number): number =>
    curve[from]! +
    ((curve[from + 2]! - curve[from]!) * (level - curve[from + 1]!)) / (curve[from + 3]! - curve[from + 1]!)
  let shortest = Infinity
  for (let at = 0, ahead = 0, behind = 0; at < curve.length; at += 2) {
    const [above, below] = [curve[at + 1]! + bytes, curve[at + 1]! - bytes]
    while (ahead + 2 < curve.length && curve[ahead + 3]! < above) ahead += 2
    if (ahead + 2 < curve.length) shortest = Math.min(shortest, timeAt(ahead, above) - curve[at]!)
    if (below < curve[1]!) continue
    while (curve[behind + 3]! <= below) behind += 2
    shortest = Math.min(shortest, curve[at]! - timeAt(behind, below))
  }
  return shortest
}
