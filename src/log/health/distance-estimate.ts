// Estimates a peer's distance from round-trip times, which also include the delays of queues and busy event loops.

const PROBES = { min: 3, max: 5 }
/**
 * Below `min`, Raft's default timeouts and in-flight limits suffice. A round trip above `max` is a fault, and must not
 * lengthen the timeouts further.
 */
const DISTANCE_MS = { min: 10, max: 500 }

export class DistanceEstimate {
  readonly #probes: { readonly roundTripMs: number; readonly turnsMs: number }[] = []

  /** Adds an answered probe. `turnsMs` is the longest that it may have waited for the two event loops. */
  add(roundTripMs: number, turnsMs: number): void {
    if (this.#probes.push({ roundTripMs, turnsMs }) > PROBES.max) this.#probes.shift()
  }

  /** The shortest recent round trip, or 0 if the peer is near or has answered too few probes. */
  get ms(): number {
    const probes = this.#probes
    if (probes.length < PROBES.min) return 0
    if (probes.every(({ roundTripMs, turnsMs }) => roundTripMs - turnsMs < DISTANCE_MS.min)) return 0
    const ms = Math.min(DISTANCE_MS.max, ...probes.map(({ roundTripMs }) => roundTripMs))
    return ms < DISTANCE_MS.min ? 0 : Math.round(ms)
  }
}
