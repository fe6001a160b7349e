// Keeps the producer state of all of a node's replicas within its share of the memory budget (law R12 in docs/laws.md,
// decision 0092). As the state grows, it takes these steps:
//
// 1. Pack entries, which loses nothing.
// 2. Report `pressure`, by which InitProducerId throttles the clients that create many producers.
// 3. Forget idle producers that can continue without their entry (`packed-limit.ts`).
// 4. Throttle, and then refuse, the first batches of new producers (`admission`).
// 5. Evict any idempotent producer (`packed-limit.ts`).
//
// A user is the producer state of one partition, and a fill is the used fraction of a limit.

import type { Clock } from '#foundation/env/env.ts'
import type { AbortedIndexMemory } from '../transactions/aborted-list.ts'
import type { MissingBatchSlots } from './missing-batches.ts'
import { PackedLimit, type ProducerMemoryUser } from './packed-limit.ts'
import type { ProducerKind } from './producer-entry.ts'

/** An unpacked entry takes from 400 bytes with one batch to 800 with five. */
const UNPACKED_ENTRY_BYTES = 600
/** The part of a limit for unpacked entries. The rest is for packed ones. */
const UNPACKED_FRACTION = 1 / 4
/** The limit for one partition, whose snapshot must stay below `SNAPSHOT_BYTES_MAX`. */
const PARTITION_BYTES_MAX = 128 * 1024 * 1024
/**
 * The fills at which pressure begins, at which it is 1 and first batches are throttled, and at which they are refused.
 */
const FILL = { pressure: 0.7, throttled: 0.9, refused: 0.96 }
/**
 * A partition is small if it uses less than this fraction of an even split of the memory. It did not cause the
 * shortage, so its new producers may be throttled, but are not refused.
 */
const SMALL_PARTITION_FRACTION = 1 / 4
/** Packing handles a bounded amount at a time, because it blocks the event loop. */
const PACK_ENTRIES_MAX = 512
/** For this many bytes of the limit, the node tracks one rejected batch whose retry it awaits (about 150 bytes). */
const BYTES_PER_MISSING_BATCH = 2_000
const MISSING_BATCHES_MIN = 10_000
/** The indexes of aborted transactions may take this much besides the share. */
const ABORTED_INDEXES = { fraction: 1 / 8, bytesMin: 1024 * 1024 }

/** Whether a partition may add the entry of a new producer. If `throttled`, that depends on the producer's client. */
export type ProducerAdmission = 'admitted' | 'throttled' | 'refused'

export interface ProducerMemoryOptions {
  readonly clock: Clock
  readonly bytesMax: number
  /** Default: the most that a snapshot can hold. */
  readonly partitionBytesMax?: number
  /** The value of `chronik.producer.id.expiration.min.ms`. */
  readonly idleMsMin: number
  readonly onRefused?: () => void
  readonly onForgotten?: ((kind: ProducerKind, entries: number) => void) | undefined
}

const unpackedMaxOf = (bytes: number): number => Math.floor((bytes * UNPACKED_FRACTION) / UNPACKED_ENTRY_BYTES)
const packedBytesMaxOf = (bytes: number): number => bytes * (1 - UNPACKED_FRACTION)

export class ProducerMemory {
  readonly missingBatchSlots: MissingBatchSlots
  readonly abortedIndexes: AbortedIndexMemory
  readonly #options: ProducerMemoryOptions
  readonly #partitionBytesMax: number
  readonly #limit: PackedLimit
  /** The limits of the partitions that have once filled half of theirs. */
  readonly #partitionLimits = new Map<ProducerMemoryUser, PackedLimit>()
  /** What each user had at its last `update`. */
  readonly #counted = new Map<ProducerMemoryUser, { unpacked: number; packedBytes: number }>()
  /** The users with unpacked entries, in the order in which they pack next. */
  readonly #packingOrder = new Set<ProducerMemoryUser>()
  #bytesMax: number
  #unpacked = 0
  #packedBytes = 0

  constructor(options: ProducerMemoryOptions) {
    const { bytesMax, partitionBytesMax = PARTITION_BYTES_MAX } = options
    this.#options = options
    this.#bytesMax = bytesMax
    this.#partitionBytesMax = partitionBytesMax
    this.missingBatchSlots = { free: Math.max(MISSING_BATCHES_MIN, Math.floor(bytesMax / BYTES_PER_MISSING_BATCH)) }
    this.abortedIndexes = {
      bytes: 0,
      bytesMax: Math.max(ABORTED_INDEXES.bytesMin, bytesMax * ABORTED_INDEXES.fraction),
    }
    this.#limit = this.#newLimit(
      () => this.#bytesMax,
      () => this.#packedBytes,
      () => this.#counted.keys(),
    )
  }

  get bytes(): number {
    return this.#unpacked * UNPACKED_ENTRY_BYTES + this.#packedBytes
  }

  /**
   * Changes the limit, because the node's memory budget lends unused memory to other components. The limit never falls
   * so far that the present state would cause throttling or evictions.
   */
  resize(bytesMax: number): void {
    const neededBytes = this.bytes / packedBytesMaxOf(FILL.pressure)
    this.#bytesMax = Math.max(bytesMax, Math.min(this.#bytesMax, neededBytes))
  }

  /** 0 while new producers need no throttling, and 1 when the share is nearly full of producers that must be kept. */
  pressure(): number {
    this.#limit.enforce()
    return Math.min(1, Math.max(0, (this.#limit.fill - FILL.pressure) / (FILL.throttled - FILL.pressure)))
  }

  /** Like `update`, it may shrink the state of any user. */
  admission(user: ProducerMemoryUser): ProducerAdmission {
    const own = this.#partitionLimitOf(user)
    own?.enforce()
    this.#limit.enforce()
    const { bytes } = user.state.packed
    const [nodeFill, ownFill] = [this.#limit.fill, own?.fill ?? 0]
    // A partition with very little state is spared, so that a flood elsewhere can't keep its few producers out.
    if (bytes <= this.#limit.sparedBytes || Math.max(nodeFill, ownFill) < FILL.throttled) return 'admitted'
    const isSmall = bytes < (SMALL_PARTITION_FRACTION * this.#packedBytes) / this.#counted.size
    if (ownFill < FILL.refused && (nodeFill < FILL.refused || isSmall)) return 'throttled'
    this.#options.onRefused?.()
    return 'refused'
  }

  /** A separate budget of the same size for a temporary copy of one state, which must not displace the original. */
  forCopy(): ProducerMemory {
    return new ProducerMemory({ ...this.#options, onForgotten: undefined })
  }

  /**
   * Call after each change of the user's state. It may shrink the state of any user, so no caller may hold an entry.
   */
  update(user: ProducerMemoryUser): void {
    if (!this.#count(user)) return
    while (user.state.unpackedCount > unpackedMaxOf(this.#partitionBytesMax)) this.#pack(user)
    while (this.#unpacked > unpackedMaxOf(this.#bytesMax)) this.#pack(this.#packingOrder.values().next().value!)
    this.#limit.enforce()
  }

  remove(user: ProducerMemoryUser): void {
    const counted = this.#counted.get(user)
    this.#unpacked -= counted?.unpacked ?? 0
    this.#packedBytes -= counted?.packedBytes ?? 0
    this.#counted.delete(user)
    this.#packingOrder.delete(user)
    this.#partitionLimits.delete(user)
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

  #pack(user: ProducerMemoryUser): void {
    const { state } = user
    this.#packingOrder.delete(user)
    state.pack(Math.min(PACK_ENTRIES_MAX, Math.ceil(state.unpackedCount / 2)))
    this.#count(user)
    this.#partitionLimitOf(user)?.enforce()
  }

  #partitionLimitOf(user: ProducerMemoryUser): PackedLimit | undefined {
    const { packed } = user.state
    if (!this.#partitionLimits.has(user) && packed.bytes > packedBytesMaxOf(this.#partitionBytesMax) / 2) {
      const limit = this.#newLimit(
        () => this.#partitionBytesMax,
        () => packed.bytes,
        () => [user],
      )
      this.#partitionLimits.set(user, limit)
    }
    return this.#partitionLimits.get(user)
  }

  #newLimit(bytesMax: () => number, bytes: () => number, users: () => Iterable<ProducerMemoryUser>): PackedLimit {
    const { clock, idleMsMin, onForgotten } = this.#options
    return new PackedLimit({
      clock,
      idleMsMin,
      get bytesMax() {
        return packedBytesMaxOf(bytesMax())
      },
      bytes,
      users,
      onForgotten: (user, kind, entries) => {
        this.#count(user)
        if (entries > 0) onForgotten?.(kind, entries)
      },
    })
  }
}
