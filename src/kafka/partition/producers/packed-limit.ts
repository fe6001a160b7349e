// Enforces a memory limit on the producer state of a node or of one partition, by choosing which entries to drop (law
// R12 in docs/laws.md). It covers the packed entries. Near the limit, it forgets idle producers that can continue
// without their entry. Above the limit, it evicts other idempotent producers too, and the partition then refuses any
// batch that could be their retry.
//
// Entries go in the order of their kind: `transactional`, `oneBatch`, `idempotent`.

import type { Clock } from '#foundation/env/env.ts'
import type { ProducerKind } from './producer-entry.ts'
import type { ProducerState } from './producer-state.ts'

/** Above this fraction of the limit, idle producers are forgotten if they can continue without their entry. */
const FORGET_IDLE_ABOVE = 0.8
/** Each step frees a bounded amount, because it blocks the event loop. */
const FREE_BYTES_MAX = 64 * 1024
/** How long to wait after a search found too few idle producers. */
const SEARCH_PAUSE_MS = 1_000
/**
 * A partition with no more packed bytes than this is spared, so that a flood elsewhere can't evict or refuse its few
 * producers.
 */
const SPARED_BYTES_MAX = 1024

export interface ProducerMemoryUser {
  readonly state: ProducerState
  /** Frees about `bytes` from the longest idle entries of this kind, and returns their number. */
  forgetIdlest(bytes: number, kind: ProducerKind, idleMsMin: number): number
}

export interface PackedLimitOptions {
  readonly clock: Clock
  /** Read at each use, because it may change. */
  readonly bytesMax: number
  readonly idleMsMin: number
  readonly bytes: () => number
  readonly users: () => Iterable<ProducerMemoryUser>
  readonly onForgotten: (user: ProducerMemoryUser, kind: ProducerKind, entries: number) => void
}

export class PackedLimit {
  readonly sparedBytes: number
  readonly #options: PackedLimitOptions
  readonly #stepBytes: number
  #nextSearchMs = -Infinity
  /**
   * How far the last eviction stayed above the limit, plus a step, so that a futile search is not repeated for every
   * batch.
   */
  #toleratedBytes = 0

  constructor(options: PackedLimitOptions) {
    this.#options = options
    this.sparedBytes = Math.min(SPARED_BYTES_MAX, options.bytesMax / 8)
    this.#stepBytes = Math.min(FREE_BYTES_MAX, options.bytesMax / 32)
  }

  /** The used fraction of the limit. */
  get fill(): number {
    return this.#options.bytes() / this.#options.bytesMax
  }

  enforce(): void {
    const { clock, bytesMax, idleMsMin } = this.#options
    const bytes = this.#options.bytes()
    if (bytes <= bytesMax) this.#toleratedBytes = 0
    if (bytes > bytesMax + this.#toleratedBytes) return this.#evict()
    const target = Math.max(bytesMax * FORGET_IDLE_ABOVE, bytes - this.#stepBytes)
    if (bytes <= target || clock.monotonicMs() < this.#nextSearchMs) return
    const fits = this.#shrinkTo(target, 'transactional', idleMsMin) || this.#shrinkTo(target, 'oneBatch', idleMsMin)
    if (!fits) this.#nextSearchMs = clock.monotonicMs() + SEARCH_PAUSE_MS
  }

  /** The last resort. A leader refuses new producers before this, but a follower or a recovering node can't. */
  #evict(): void {
    const { bytesMax, idleMsMin } = this.#options
    const fits =
      this.#shrinkTo(bytesMax, 'transactional', idleMsMin) ||
      this.#shrinkTo(bytesMax, 'oneBatch', 0) ||
      this.#shrinkTo(bytesMax, 'idempotent', 0)
    this.#toleratedBytes = fits ? 0 : this.#options.bytes() - bytesMax + this.#stepBytes
  }

  /**
   * Frees packed bytes down to a step below `bytesMax`, from the largest users first. Returns true if at most
   * `bytesMax` remain.
   */
  #shrinkTo(bytesMax: number, kind: ProducerKind, idleMsMin: number): boolean {
    const { bytes, users, onForgotten } = this.#options
    const step = this.#stepBytes
    const sparedBytes = kind === 'transactional' ? 0 : this.sparedBytes
    const larger = [...users()].filter(({ state }) => state.packed.bytes > sparedBytes)
    for (const user of larger.sort((a, b) => b.state.packed.bytes - a.state.packed.bytes)) {
      const { packed } = user.state
      while (bytes() > bytesMax - step && packed.bytes > sparedBytes) {
        const entries = user.forgetIdlest(Math.min(step, packed.bytes - sparedBytes), kind, idleMsMin)
        onForgotten(user, kind, entries)
        if (entries === 0) break
      }
    }
    return bytes() <= bytesMax
  }
}
