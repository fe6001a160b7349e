// Connects one partition's producer state to the node's memory budget (`producer-memory.ts`), and decides when
// producers may be forgotten (law R12 in docs/laws.md). The budget frees memory by packing entries into a compact
// encoding, and then by evicting them: dropping an entry before it has expired, although its producer may still retry.

import type { ProducerMemoryUser } from './packed-limit.ts'
import type { ProducerKind } from './producer-entry.ts'
import type { ProducerAdmission, ProducerMemory } from './producer-memory.ts'
import { ProducerState } from './producer-state.ts'

/** No producer expires for this long after a rebuild, which is longer than clients retry a batch. */
const KEPT_AFTER_REBUILD_MS = 3_600_000

export interface ProducerStateTimes {
  /** Wall-clock time, without jumps. */
  nowMs(): number
  /** How long the state has covered the whole log. Undefined while it does not. */
  loadedForMs(): number | undefined
}

export interface BudgetedProducerStateOptions {
  readonly memory: ProducerMemory
  readonly times: ProducerStateTimes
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
    const times = { nowMs: () => this.#options.times.nowMs(), loadedForMs: () => undefined }
    return new BudgetedProducerState({ ...this.#options, memory, times })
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
    if (this.#canTellIdle(expirationMs)) {
      const nowMs = this.#options.times.nowMs()
      this.state.expire(nowMs, expirationMs)
      this.state.evicted.expire(nowMs - expirationMs)
    }
    this.onChanged()
  }

  /** Whether the memory admits a new producer's entry. */
  admission(): ProducerAdmission {
    return this.#options.memory.admission(this)
  }

  forgetIdlest(bytes: number, kind: ProducerKind, idleMsMin: number): number {
    if (idleMsMin > 0 && !this.#canTellIdle(idleMsMin)) return 0
    const nowMs = this.#options.times.nowMs()
    return this.state.forgetIdlest(bytes, kind, { seenUpToMs: idleMsMin > 0 ? nowMs - idleMsMin : Infinity, nowMs })
  }

  /**
   * False soon after a rebuild, because a snapshot's times come from another process, whose clock may have been wrong.
   */
  #canTellIdle(idleMs: number): boolean {
    return (this.#options.times.loadedForMs() ?? -1) >= Math.min(idleMs, KEPT_AFTER_REBUILD_MS)
  }
}
