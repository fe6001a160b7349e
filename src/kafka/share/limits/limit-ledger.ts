// Enforces one share group's rate and concurrency limits in one topic (decision 0172). The limits span partitions with
// different leaders, so the share coordinator keeps one ledger for them. The ledger is committed before the response is
// sent, so a new coordinator knows every permit.
//
// A *holder* is the ledger's entry for a partition that has permits or running jobs, or waits in line for permits.
// *Orphans* are jobs whose locks were lost with their leader, but which may still run.
//
// Invariant: permits are granted only while running jobs + orphans + permits stay within the concurrency limit, and the
// deliveries of each rate window + permits stay within its rate limit.

import { assert } from '#foundation/base/assert.ts'
import type { RateLimit } from '#foundation/base/features/queue-limits.ts'
import type { PermitGrant, PermitHolder, PermitRequest, RateWindow, StoredLedger } from './limit-formats.ts'
import { advanceRateWindow, countedMsOf, deliveryCountOf, nextExpiryMsOf } from './rate-window.ts'

/** A waiting partition asks again after this long, in case it was not woken. */
const POLL_MS = 1000
/**
 * A partition that has waited this long goes first. Until then, others reuse their own slots, which saves a round trip.
 */
const TURN_MS = 200
/** A holder that is silent for longer loses its place in line, and is asked to report. */
const SILENCE_MS = 2500
const PROBE_INTERVAL_MS = 1000
/** The maximum length of the line, which keeps the ledger small. Further partitions poll. */
export const WAITERS_MAX = 32
/** The maximum number of limiter windows, one for each distinct duration. A further window evicts another. */
export const LIMITER_WINDOWS_MAX = 4

const sum = <T>(items: Iterable<T>, of: (item: T) => number): number =>
  Array.from(items, of).reduce((total, amount) => total + amount, 0)

/**
 * Evicts the rate window that was needed least recently, but never the longest. The longest also contains the evicted
 * window's deliveries, so it takes over that window's `neededAtMs` if it is later.
 */
function withinWindowLimit(windows: readonly RateWindow[]): readonly RateWindow[] {
  if (windows.length <= LIMITER_WINDOWS_MAX) return windows
  const longest = windows.reduce((a, b) => (b.durationMs > a.durationMs ? b : a))
  const [dropped, ...kept] = windows.filter((window) => window !== longest).sort((a, b) => a.neededAtMs - b.neededAtMs)
  return [...kept, { ...longest, neededAtMs: Math.max(longest.neededAtMs, dropped!.neededAtMs) }]
}

/** Decides one request. `stored` is then the state to commit. */
export class LimitLedger {
  readonly #request: PermitRequest
  readonly #nowMs: number
  readonly #holders: Map<number, PermitHolder>
  #windows: RateWindow[]
  #orphans: StoredLedger['orphans']

  constructor({ holders, windows, orphans }: StoredLedger, request: PermitRequest, nowMs: number) {
    this.#request = request
    this.#nowMs = nowMs
    // If the clock has gone back, clamp `waitingSinceMs`. The partition would otherwise stay last in line.
    this.#holders = new Map(
      holders.map((holder) => [
        holder.partition,
        { ...holder, waitingSinceMs: Math.min(holder.waitingSinceMs, nowMs) },
      ]),
    )
    const { rate, lockMs } = request
    this.#windows = windows
      .map((window) => (window.isOfTopic && rate.max > 0 ? { ...window, durationMs: rate.durationMs } : window))
      .map((window) => advanceRateWindow(window, nowMs))
    this.#orphans = orphans
      .map(({ untilMs, count }) => ({ untilMs: Math.min(untilMs, nowMs + lockMs), count }))
      .filter(({ untilMs }) => untilMs > nowMs)
  }

  get stored(): StoredLedger {
    const holders = [...this.#holders.values()]
    return { holders, windows: this.#windows.filter((window) => this.#isInUse(window)), orphans: this.#orphans }
  }

  decide(): PermitGrant {
    const { partition, leaderEpoch, gate, sequence, used, running, limiter, wanted } = this.#request
    const before = this.#holders.get(partition)
    if (before !== undefined) {
      // `gate` grows when the leader loads the share partition again, so these three fields order a partition's
      // requests.
      const order = leaderEpoch - before.leaderEpoch || gate - before.gate || sequence - before.sequence
      // A repeated request must change nothing, because its permits may be in use.
      if (order <= 0) return { permits: order === 0 ? before.permits : 0, retryInMs: TURN_MS, wake: [] }
      this.#holders.delete(partition)
      this.settle(before, this.#request)
    }
    const report = { partition, leaderEpoch, gate, sequence, used, running, limiter, reportedAtMs: this.#nowMs }
    const holder = { ...report, permits: 0, waitingSinceMs: 0, probes: 0, probedAtMs: 0 }
    this.#holders.set(partition, holder)
    const sinceMs = before?.waitingSinceMs || this.#nowMs
    const permits = wanted === 0 || this.isTurnOfAnother(sinceMs) ? 0 : Math.min(wanted, this.roomFor(limiter))
    assert(permits >= 0, 'a grant takes permits away')
    const isRefused = wanted > 0 && permits === 0
    // A partition that has just been served leaves half of the places to those that poll.
    const isInLine = isRefused && this.#line().length < (before?.waitingSinceMs === 0 ? WAITERS_MAX / 2 : WAITERS_MAX)
    if (permits > 0 || running > 0 || isInLine)
      this.#holders.set(partition, { ...holder, permits, waitingSinceMs: isInLine ? sinceMs : 0 })
    else this.#holders.delete(partition)
    if (permits > 0 || isInLine) this.#keepLimiterWindow(limiter)
    const probed = isRefused ? this.#probeSilentHolders() : []
    const next = this.#line().find((holder) => holder.partition !== partition && this.roomFor(holder.limiter) > 0)
    const wake = next === undefined ? probed : [next.partition, ...probed]
    return { permits, retryInMs: isRefused ? this.#retryInMs() : 0, wake }
  }

  /** Accounts for the permits and the jobs of a partition's previous report. */
  settle(before: PermitHolder, { leaderEpoch, gate, used, inherited, concurrency, lockMs }: PermitRequest): void {
    const isSameGate = leaderEpoch === before.leaderEpoch && gate === before.gate
    this.#countDeliveries(before, isSameGate ? Math.min(before.permits, used - before.used) : before.permits)
    // `inherited` counts the locks that the gate found when it began.
    const count = before.running + before.permits - inherited
    // A crash ends the locks at once, but their jobs run on until the workers notice.
    if (leaderEpoch > before.leaderEpoch && concurrency > 0 && count > 0)
      this.#orphans = [...this.#orphans, { untilMs: this.#nowMs + lockMs, count }]
  }

  /** How many more permits all limits allow for workers with this limiter. */
  roomFor(limiter: RateLimit): number {
    const { concurrency, rate } = this.#request
    const holders = [...this.#holders.values()]
    const permits = sum(holders, (holder) => holder.permits)
    let room = Infinity
    if (concurrency > 0)
      room =
        concurrency - permits - sum(holders, (holder) => holder.running) - sum(this.#orphans, (orphan) => orphan.count)
    if (rate.max > 0) room = Math.min(room, rate.max - permits - deliveryCountOf(this.#topicWindow()))
    if (limiter.max > 0) {
      const limited = sum(holders, (holder) => (holder.limiter.max > 0 ? holder.permits : 0))
      room = Math.min(room, limiter.max - limited - deliveryCountOf(this.#limiterWindow(limiter)))
    }
    return Math.max(0, room)
  }

  /** Whether another partition must be served before one that has waited since `sinceMs`. */
  isTurnOfAnother(sinceMs: number): boolean {
    const isAhead = ({ waitingSinceMs }: PermitHolder): boolean =>
      waitingSinceMs < sinceMs && this.#elapsedMs(waitingSinceMs) >= TURN_MS
    return this.#line().some((holder) => isAhead(holder) && this.roomFor(holder.limiter) > 0)
  }

  /** The waiting partitions, longest first. */
  #line(): PermitHolder[] {
    return [...this.#holders.values()]
      .filter((holder) => holder.waitingSinceMs > 0 && this.#elapsedMs(holder.reportedAtMs) < SILENCE_MS)
      .sort((a, b) => a.waitingSinceMs - b.waitingSinceMs)
  }

  /**
   * Returns the silent partitions to probe for a report. A partition that has not responded for a lock duration is
   * assumed to have no leader that renews its locks, and is dropped. Probes are counted instead of time, so that an
   * outage of the coordinator drops no partition.
   */
  #probeSilentHolders(): number[] {
    const probed: number[] = []
    for (const holder of [...this.#holders.values()]) {
      const { partition, probes, probedAtMs, reportedAtMs } = holder
      if (this.#elapsedMs(reportedAtMs) < SILENCE_MS || this.#elapsedMs(probedAtMs) < PROBE_INTERVAL_MS) continue
      if (holder.running + holder.permits === 0 || probes * PROBE_INTERVAL_MS > this.#request.lockMs) {
        this.#holders.delete(partition)
        this.#countDeliveries(holder, holder.permits)
        continue
      }
      this.#holders.set(partition, { ...holder, probes: probes + 1, probedAtMs: this.#nowMs })
      probed.push(partition)
    }
    return probed
  }

  /** A delivery under any limiter counts for all limiters, so workers that disagree still share one account. */
  #countDeliveries({ limiter }: PermitHolder, count: number): void {
    if (count <= 0) return
    const { rate } = this.#request
    if (rate.max > 0 && this.#topicWindow() === undefined)
      this.#windows.push({ isOfTopic: true, durationMs: rate.durationMs, neededAtMs: 0, deliveries: [] })
    this.#keepLimiterWindow(limiter)
    this.#windows = this.#windows.map((window) =>
      window.isOfTopic || limiter.max > 0 ? advanceRateWindow(window, this.#nowMs, count) : window,
    )
  }

  #keepLimiterWindow(limiter: RateLimit): void {
    if (limiter.max === 0) return
    const others = this.#limiterWindows().filter(({ durationMs }) => durationMs !== limiter.durationMs)
    const kept = [...others, { ...this.#limiterWindow(limiter), neededAtMs: this.#nowMs }]
    this.#windows = [...this.#windows.filter(({ isOfTopic }) => isOfTopic), ...withinWindowLimit(kept)]
  }

  #topicWindow(): RateWindow | undefined {
    return this.#windows.find(({ isOfTopic }) => isOfTopic)
  }

  #limiterWindows(): RateWindow[] {
    return this.#windows.filter(({ isOfTopic }) => !isOfTopic)
  }

  /**
   * The rate window for this duration. A new one copies the deliveries of the next longer window, or else of the
   * longest.
   */
  #limiterWindow({ durationMs }: RateLimit): RateWindow {
    const all = this.#limiterWindows().sort((a, b) => a.durationMs - b.durationMs)
    const { deliveries = [] } = all.find((window) => window.durationMs >= durationMs) ?? all.at(-1) ?? {}
    return advanceRateWindow({ isOfTopic: false, durationMs, neededAtMs: this.#nowMs, deliveries }, this.#nowMs)
  }

  #isInUse({ isOfTopic, durationMs, neededAtMs, deliveries }: RateWindow): boolean {
    if (isOfTopic) return deliveries.length > 0
    const hasPermits = ({ limiter, permits }: PermitHolder): boolean => permits > 0 && limiter.durationMs === durationMs
    return this.#nowMs - neededAtMs < countedMsOf(durationMs) || [...this.#holders.values()].some(hasPermits)
  }

  /** How long a refused partition should wait: until a delivery or an orphan expires, and at most `POLL_MS`. */
  #retryInMs(): number {
    const { rate, limiter } = this.#request
    // Count outstanding permits as deliveries, which they soon become. No partition is woken when a delivery expires.
    const permits = sum(this.#holders.values(), (holder) => holder.permits)
    const roomAtMs = ({ max, durationMs }: RateLimit, window: RateWindow | undefined): number =>
      max === 0 || deliveryCountOf(window) + permits < max
        ? Infinity
        : Math.min(window === undefined ? Infinity : nextExpiryMsOf(window), this.#nowMs + countedMsOf(durationMs))
    const timesMs = [
      roomAtMs(rate, this.#topicWindow()),
      roomAtMs(limiter, this.#limiterWindow(limiter)),
      ...this.#orphans.map(({ untilMs }) => untilMs),
    ]
    return Math.max(1, Math.min(POLL_MS, ...timesMs.map((ms) => ms - this.#nowMs)))
  }

  /** The absolute difference, so that an event does not stay recent after the clock has gone back. */
  #elapsedMs(sinceMs: number): number {
    return Math.abs(this.#nowMs - sinceMs)
  }
}
