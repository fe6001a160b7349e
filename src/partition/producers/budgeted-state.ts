// A partition's producer state under the node's memory budget. It decides which producers can no longer retry, and so may be
// forgotten (law R12).

import { FeatureLevel } from '../../base/format-level.ts'
import type { ProducerMemory, ProducerMemoryUser } from './producer-memory.ts'
import { ProducerState } from './producer-state.ts'

/** No producer expires for this long after a rebuild, which is longer than clients retry a batch. */
const KEPT_AFTER_REBUILD_MS = 3_600_000

export interface BudgetedProducerStateOptions {
  readonly memory: ProducerMemory
  /** Wall-clock time, without jumps. */
  readonly nowMs: () => number
  /** How long the state has covered the whole log. Undefined while it does not. */
  readonly loadedForMs: () => number | undefined
  /** The feature level whose formats the log's directory may hold. */
  readonly formatLevel: () => number
}

export class BudgetedProducerState implements ProducerMemoryUser {
  readonly state = new ProducerState()
  readonly #options: BudgetedProducerStateOptions

  constructor(options: BudgetedProducerStateOptions) {
    this.#options = options
  }

  /** An empty, temporary state with a budget of its own. */
  emptyCopy(): BudgetedProducerState {
    const memory = this.#options.memory.forCopy()
    return new BudgetedProducerState({ ...this.#options, memory, loadedForMs: () => undefined })
  }

  observe(bytes: Uint8Array, at: number, nowMs: number): void {
    this.state.observe(bytes, at, nowMs)
    this.onChanged()
  }

  clear(): void {
    this.state.clear()
    this.onChanged()
  }

  /** Call after changing `state` directly. */
  onChanged(): void {
    this.#options.memory.update(this)
  }

  close(): void {
    this.#options.memory.remove(this)
  }

  /** Applies `producer.id.expiration.ms`. */
  expire(expirationMs: number): void {
    this.#expireEvicted(Math.min(expirationMs, this.#options.memory.retryWindowMs))
    if (this.#canTellIdle(expirationMs)) this.state.expire(this.#options.nowMs(), expirationMs)
    this.onChanged()
  }

  expireIdlest(bytes: number): number {
    const { nowMs, memory } = this.#options
    return this.#canTellIdle(memory.retryWindowMs) ? this.state.expireIdlest(bytes, nowMs() - memory.retryWindowMs) : 0
  }

  evictIdlest(bytes: number): number {
    // Older snapshots can't record an eviction, so a retry after a restart would look like a new batch.
    if (this.#options.formatLevel() < FeatureLevel.PACKED_PRODUCERS) return 0
    return this.state.evictIdlest(bytes, this.#options.nowMs())
  }

  /** Whether the log may hold batches of this producer and epoch that the state has forgotten, and that the producer may retry. */
  mayHaveEvicted(producerId: number, producerEpoch: number): boolean {
    if (this.state.evicted.isEmpty) return false
    this.#expireEvicted(this.#options.memory.retryWindowMs)
    return this.state.evicted.mayInclude(producerId, producerEpoch)
  }

  #expireEvicted(afterMs: number): void {
    if (this.#canTellIdle(afterMs)) this.state.evicted.expire(this.#options.nowMs() - afterMs)
  }

  /** False soon after a rebuild, because a snapshot's times come from another process, whose clock may have been wrong. */
  #canTellIdle(idleMs: number): boolean {
    return (this.#options.loadedForMs() ?? -1) >= Math.min(idleMs, KEPT_AFTER_REBUILD_MS)
  }
}
