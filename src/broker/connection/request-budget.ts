// Limits the bytes of requests that a node holds, over all connections: in-flight requests, and large ones that are arriving, which
// count in full from the start. At the limit, connections stop reading their sockets, so TCP applies backpressure. Huge requests share
// a part of the budget: however slowly they arrive, ordinary requests fit beside them.

import { assert } from '../../base/assert.ts'

/** Larger than what a client sends with default settings (about 1 MB a request). */
const HUGE_BYTES_MIN = 2 * 1024 * 1024
const HUGE_SHARE = 0.5
/** The size of each additional budget, relative to the main one. */
const ADDITIONAL_SHARE = 1 / 16

/**
 * `small` admits small requests without records while `main` is exhausted, so that they do not wait for the producers' commits.
 * `unauthenticated` keeps clients that have not authenticated from exhausting `main`.
 */
export type RequestBudgets = Readonly<Record<'main' | 'small' | 'unauthenticated', RequestBudget>>

export function requestBudgets(bytesMax: number): RequestBudgets {
  return {
    main: new RequestBudget({ bytesMax }),
    small: new RequestBudget({ bytesMax: bytesMax * ADDITIONAL_SHARE }),
    unauthenticated: new RequestBudget({ bytesMax: bytesMax * ADDITIONAL_SHARE }),
  }
}

export class RequestBudget {
  readonly #bytesMax: number
  #bytes = 0
  /** Of `#bytes`, those of huge requests. */
  #hugeBytes = 0
  readonly #waiting = new Set<() => void>()
  #resuming = false
  /** Bytes were given back while those who wait were resumed. */
  #givenMeanwhile = false

  constructor(options: { readonly bytesMax: number }) {
    this.#bytesMax = options.bytesMax
  }

  get bytes(): number {
    return this.#bytes
  }

  /** A request may start while the bound is not reached; the one that crosses it is let through. */
  get exhausted(): boolean {
    return this.#bytes >= this.#bytesMax
  }

  /** Whether a request of this size may begin to arrive. A huge one may where it is the only one, or its share has room. */
  admits(bytes: number): boolean {
    if (this.exhausted) return false
    if (bytes < HUGE_BYTES_MIN || this.#hugeBytes === 0) return true
    return this.#hugeBytes + bytes <= this.#bytesMax * HUGE_SHARE
  }

  /** Another huge request would have to wait. */
  get hugeShareTaken(): boolean {
    return this.#hugeBytes >= (this.#bytesMax * HUGE_SHARE) / 2
  }

  /** Each request is taken and given back in one piece, so that its size says which share it is of. */
  take(bytes: number): void {
    this.#bytes += bytes
    if (bytes >= HUGE_BYTES_MIN) this.#hugeBytes += bytes
  }

  give(bytes: number): void {
    this.#bytes -= bytes
    if (bytes >= HUGE_BYTES_MIN) this.#hugeBytes -= bytes
    assert(this.#bytes >= 0 && this.#hugeBytes >= 0, 'a request was refunded twice')
    if (this.#waiting.size > 0 || this.#resuming) this.#resume()
  }

  /**
   * The longest waiting first. Each takes what it may; one that finds nothing left waits again, behind the others. Thousands may
   * wait, and a request that is answered at once gives its bytes back from within `resume`: so no call is made from within another.
   */
  #resume(): void {
    this.#givenMeanwhile = true
    if (this.#resuming) return
    this.#resuming = true
    try {
      while (this.#givenMeanwhile) {
        this.#givenMeanwhile = false
        for (const resume of [...this.#waiting]) {
          if (this.exhausted) break
          // It may have been forgotten meanwhile.
          if (this.#waiting.delete(resume)) resume()
        }
      }
    } finally {
      this.#resuming = false
    }
  }

  /** Calls `resume` once when the budget may admit requests again. */
  whenAvailable(resume: () => void): void {
    this.#waiting.add(resume)
  }

  forget(resume: () => void): void {
    this.#waiting.delete(resume)
  }
}
