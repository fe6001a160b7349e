// Chooses the lane of one group's appends to one follower. An append that overtakes another is safe, but the follower
// rejects it, which costs a round trip.
//
//   data → control   for express appends, once nothing is in flight
//   control → data   at once, so that nothing limits the throughput, and then for at least `DATA_MS_MIN`

import type { Lane } from '#log/peers/transport/transport.ts'

/**
 * Leaving the control lane with appends in flight may cost a rejection, and returning stalls the follower until nothing
 * is in flight. With mixed traffic, this pause keeps both rare (decision 0141).
 */
export const DATA_MS_MIN = 10_000

export interface NextAppend {
  readonly isExpress: boolean
  readonly hasInFlight: boolean
  /** False if the follower must hear from the leader, even if it never acknowledges what is in flight. */
  readonly mayWait: boolean
  readonly nowMs: number
}

export class FollowerLane {
  #current: Lane = 'data'
  #dataUntilMs = -Infinity

  get current(): Lane {
    return this.#current
  }

  /** Returns the append's lane, which becomes `current`, or 'wait' if it should wait for an acknowledgement. */
  choose({ isExpress, hasInFlight, mayWait, nowMs }: NextAppend): Lane | 'wait' {
    if (!isExpress || nowMs < this.#dataUntilMs) {
      if (this.#current === 'control' && hasInFlight) this.#dataUntilMs = nowMs + DATA_MS_MIN
      this.#current = 'data'
    } else if (this.#current === 'data' && hasInFlight) {
      if (mayWait) return 'wait'
    } else {
      this.#current = 'control'
    }
    return this.#current
  }
}
