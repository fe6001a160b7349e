// Chooses a record's partition as Kafka's Java client does. Keys are hashed with murmur2, so that all clients send a
// key to the same partition. Records without a key stick to one partition per batch (KIP-480).

import type { Random } from '#foundation/env/env.ts'

const SEED = 0x9747b28c | 0
const MIX = 0x5bd1e995

/** MurmurHash2 as in Kafka's `Utils.murmur2`: a signed 32-bit integer. */
export function murmur2(bytes: Uint8Array): number {
  let hash = SEED ^ bytes.length
  const whole = bytes.length & ~3
  for (let i = 0; i < whole; i += 4) {
    let word = bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24)
    word = Math.imul(word, MIX)
    word ^= word >>> 24
    hash = Math.imul(hash, MIX) ^ Math.imul(word, MIX)
  }
  const rest = bytes.length - whole
  if (rest === 3) hash ^= bytes[whole + 2]! << 16
  if (rest >= 2) hash ^= bytes[whole + 1]! << 8
  if (rest >= 1) hash = Math.imul(hash ^ bytes[whole]!, MIX)
  hash = Math.imul(hash ^ (hash >>> 13), MIX)
  return hash ^ (hash >>> 15)
}

/** `partitions` is the topic's partition count. */
export function partitionOfKey(key: Uint8Array, partitions: number): number {
  return (murmur2(key) & 0x7fff_ffff) % partitions
}

/** Chooses the partition for records without a key (KIP-480). */
export class StickyPartitioner {
  readonly #random: Random
  readonly #current = new Map<string, number>()

  constructor(random: Random) {
    this.#random = random
  }

  /** Chooses among the partitions that have a leader, or among all if none has. `partitions` is the topic's count. */
  choose(topic: string, partitions: number, hasLeader: (partition: number) => boolean): number {
    const current = this.#current.get(topic) ?? partitions
    if (current < partitions && hasLeader(current)) return current
    const all = Array.from({ length: partitions }, (_, partition) => partition)
    const led = all.filter(hasLeader)
    if (led.length === 0 && current < partitions) return current
    return this.#move(topic, led.length > 0 ? led : all)
  }

  /** Unsticks the partition because its batch is full, was sent or has to wait. The next record chooses again. */
  leave(topic: string, partition: number): void {
    if (this.#current.get(topic) === partition) this.#current.delete(topic)
  }

  #move(topic: string, available: readonly number[]): number {
    const next = available[this.#random.below(available.length)] ?? 0
    this.#current.set(topic, next)
    return next
  }
}
