// Keeps the producer state of all of a node's replicas within its share of the memory budget (law R12, decision 0092). As the state
// grows, it takes these steps:
//
// 1. Pack entries, which loses nothing.
// 2. Expire producers that have been idle for `chronik.producer.id.expiration.min.ms`, and so no longer retry.
// 3. Report `pressure`, by which InitProducerId throttles the clients that create many producers.
// 4. Evict producers that may still retry. Their batches are then refused. A follower or a recovering node can't throttle anyone.

import type { Clock } from '../../env/env.ts'
import type { ProducerState } from './producer-state.ts'

/** An unpacked entry takes from 400 bytes with one batch to 800 with five. */
const UNPACKED_ENTRY_BYTES = 600
/** The part of the share for unpacked entries. The rest is for packed ones. */
const UNPACKED_FRACTION = 1 / 4
/** The parts of the limit for packed entries above which steps 2 and 3 begin. */
const EXPIRE_ABOVE = 0.7
const THROTTLE_ABOVE = 0.75
/** Each step handles a bounded amount at a time, because it blocks the event loop. */
const PACK_ENTRIES_MAX = 512
const FREE_BYTES_MAX = 64 * 1024
/** How long to wait after a search found too few idle producers. */
const EXPIRE_PAUSE_MS = 1_000
/** A partition with no more packed bytes than this is spared by step 4, so that a flood elsewhere can't evict its few producers. */
const SPARED_BYTES_MAX = 1024

/** A partition's producer state, as its tracker presents it. */
export interface ProducerMemoryUser {
  readonly state: ProducerState
  /** Frees about `bytes` by step 2, and returns the number of entries. */
  expireIdlest(bytes: number): number
  /** The same for step 4. */
  evictIdlest(bytes: number): number
}

export interface ProducerMemoryOptions {
  readonly clock: Clock
  readonly bytesMax: number
  /** The value of `chronik.producer.id.expiration.min.ms`. */
  readonly retryWindowMs: number
  readonly onExpired?: (entries: number) => void
  readonly onEvicted?: (entries: number) => void
}

export class ProducerMemory {
  readonly #options: ProducerMemoryOptions
  readonly #unpackedMax: number
  readonly #packedBytesMax: number
  /** What each user had at its last `update`. */
  readonly #counted = new Map<ProducerMemoryUser, { unpacked: number; packedBytes: number }>()
  /** The users with unpacked entries, in the order in which they pack next. */
  readonly #packingOrder = new Set<ProducerMemoryUser>()
  #unpacked = 0
  #packedBytes = 0
  #nextExpiryMs = -Infinity
  /** How far the last eviction stayed above the limit, plus a step, so that a futile search is not repeated for every batch. */
  #toleratedBytes = 0

  constructor(options: ProducerMemoryOptions) {
    this.#options = options
    this.#unpackedMax = Math.floor((options.bytesMax * UNPACKED_FRACTION) / UNPACKED_ENTRY_BYTES)
    this.#packedBytesMax = options.bytesMax * (1 - UNPACKED_FRACTION)
  }

  get retryWindowMs(): number {
    return this.#options.retryWindowMs
  }

  get bytes(): number {
    return this.#unpacked * UNPACKED_ENTRY_BYTES + this.#packedBytes
  }

  /** 0 while new producers need no throttling, and 1 when the share is full of producers that may still retry. */
  pressure(): number {
    this.#expireIdlest()
    const fill = this.#packedBytes / this.#packedBytesMax
    return Math.min(1, Math.max(0, (fill - THROTTLE_ABOVE) / (1 - THROTTLE_ABOVE)))
  }

  /** A separate budget of the same size for a temporary copy of one state, which must not displace the original. */
  forCopy(): ProducerMemory {
    const { clock, bytesMax, retryWindowMs } = this.#options
    return new ProducerMemory({ clock, bytesMax, retryWindowMs })
  }

  /** Call after each change of the user's state. It may shrink the state of any user, so no caller may hold an entry. */
  update(user: ProducerMemoryUser): void {
    if (!this.#count(user)) return
    while (this.#unpacked > this.#unpackedMax) this.#packNext()
    this.#expireIdlest()
    if (this.#packedBytes <= this.#packedBytesMax) this.#toleratedBytes = 0
    else if (this.#packedBytes > this.#packedBytesMax + this.#toleratedBytes) this.#evictIdlest()
  }

  remove(user: ProducerMemoryUser): void {
    const counted = this.#counted.get(user)
    this.#unpacked -= counted?.unpacked ?? 0
    this.#packedBytes -= counted?.packedBytes ?? 0
    this.#counted.delete(user)
    this.#packingOrder.delete(user)
  }

  /** Returns false if the user's size has not changed. */
  #count(user: ProducerMemoryUser): boolean {
    const { unpackedCount: unpacked, packed } = user.state
    const counted = this.#counted.get(user)
    if (unpacked === (counted?.unpacked ?? 0) && packed.bytes === (counted?.packedBytes ?? 0)) return false
    this.#unpacked += unpacked - (counted?.unpacked ?? 0)
    this.#packedBytes += packed.bytes - (counted?.packedBytes ?? 0)
    this.#counted.set(user, { unpacked, packedBytes: packed.bytes })
    if (unpacked > 0) this.#packingOrder.add(user)
    else this.#packingOrder.delete(user)
    return true
  }

  #packNext(): void {
    const user = this.#packingOrder.values().next().value!
    this.#packingOrder.delete(user)
    user.state.pack(Math.min(PACK_ENTRIES_MAX, Math.ceil(user.state.unpackedCount / 2)))
    this.#count(user)
  }

  #expireIdlest(): void {
    const bytesMax = Math.max(this.#packedBytesMax * EXPIRE_ABOVE, this.#packedBytes - this.#stepBytes)
    if (this.#packedBytes <= bytesMax) return
    const nowMs = this.#options.clock.monotonicMs()
    if (nowMs >= this.#nextExpiryMs && !this.#expireTo(bytesMax)) this.#nextExpiryMs = nowMs + EXPIRE_PAUSE_MS
  }

  #expireTo(bytesMax: number): boolean {
    return this.#shrinkTo(bytesMax, 0, (user, bytes) => user.expireIdlest(bytes), this.#options.onExpired)
  }

  #evictIdlest(): void {
    const bytesMax = this.#packedBytesMax
    const spared = Math.min(SPARED_BYTES_MAX, bytesMax / 8)
    const evict = (user: ProducerMemoryUser, bytes: number): number => user.evictIdlest(bytes)
    const fits = this.#expireTo(bytesMax) || this.#shrinkTo(bytesMax, spared, evict, this.#options.onEvicted)
    this.#toleratedBytes = fits ? 0 : this.#packedBytes - bytesMax + this.#stepBytes
  }

  get #stepBytes(): number {
    return Math.min(FREE_BYTES_MAX, this.#packedBytesMax / 32)
  }

  /** Frees packed bytes down to a step below `bytesMax`, from the largest users first. Returns true if at most `bytesMax` remain. */
  #shrinkTo(
    bytesMax: number,
    sparedBytes: number,
    free: (user: ProducerMemoryUser, bytes: number) => number,
    onFreed: ((entries: number) => void) | undefined,
  ): boolean {
    const step = this.#stepBytes
    const target = bytesMax - step
    const larger = [...this.#counted.keys()].filter(({ state }) => state.packed.bytes > sparedBytes)
    for (const user of larger.sort((a, b) => b.state.packed.bytes - a.state.packed.bytes)) {
      const { packed } = user.state
      while (this.#packedBytes > target && packed.bytes > sparedBytes) {
        const entries = free(user, Math.min(step, packed.bytes - sparedBytes))
        this.#count(user)
        if (entries === 0) break
        onFreed?.(entries)
      }
    }
    return this.#packedBytes <= bytesMax
  }
}
