// A hash table of index entries in memory, which keeps the last entry of each key. It grows by doubling, within its own
// limit and within the memory that all tables of a node share.

import { hashAt } from '#kafka/partition/compaction/key-offsets.ts'
import { compareDigests, copyIndexEntry, entryOffsetAt, INDEX_ENTRY_WORDS } from './entry.ts'

/** A table may always have this many keys, so that every partition makes progress. */
const KEYS_MIN = 256
const SLOTS_PER_KEY = 2
const KEY_BYTES = (INDEX_ENTRY_WORDS + SLOTS_PER_KEY) * 4
/** `sorted` packs an entry's index into this many bits, beside the 32 of its digest's first word. */
const INDEX_RANGE = 2 ** 20

export interface KeyTableMemory {
  readonly bytesMax: number
  /** Varies the slots of keys, so that a producer can't choose keys that collide. */
  readonly seed: number
  bytes: number
}

export class KeyTable {
  readonly #memory: KeyTableMemory
  readonly #keysMax: number
  #entries = new Int32Array(0)
  /** 0 for a free slot, or else an entry's index plus one. */
  #slots = new Int32Array(0)
  #size = 0

  /** `keysMax` is a power of two, at most 2^20. */
  constructor(memory: KeyTableMemory, keysMax: number) {
    this.#memory = memory
    this.#keysMax = keysMax
  }

  get size(): number {
    return this.#size
  }

  /** The offset of the key's entry. */
  find(digest: Int32Array): number | undefined {
    const index = this.#size === 0 ? 0 : this.#slots[this.#slotOf(digest, 0)]!
    return index === 0 ? undefined : entryOffsetAt(this.#entries, (index - 1) * INDEX_ENTRY_WORDS)
  }

  /** Adds the entry, or replaces that of its key. Returns false, and changes nothing, if the table is full. */
  put(entry: Int32Array): boolean {
    if (this.#capacity === 0) this.#resize(Math.min(KEYS_MIN, this.#keysMax))
    const slot = this.#slotOf(entry, 0)
    if (this.#slots[slot] === 0) {
      if (this.#size === this.#capacity) return this.#grow() && this.put(entry)
      this.#slots[slot] = ++this.#size
    }
    copyIndexEntry(entry, 0, this.#entries, (this.#slots[slot]! - 1) * INDEX_ENTRY_WORDS)
    return true
  }

  /** A copy of the entries, ordered by digest. */
  sorted(): Int32Array {
    const entries = this.#entries
    // Sorting numbers takes a fifth of the time of sorting with a comparator.
    const order = new Float64Array(this.#size)
    for (let i = 0; i < order.length; i++) order[i] = (entries[i * INDEX_ENTRY_WORDS]! + 2 ** 31) * INDEX_RANGE + i
    order.sort()
    const starts = new Int32Array(order.length)
    for (let i = 0; i < order.length; i++) starts[i] = (order[i]! % INDEX_RANGE) * INDEX_ENTRY_WORDS
    for (let from = 0, to = 1; from < starts.length; from = to++) {
      while (to < starts.length && entries[starts[to]!] === entries[starts[from]!]) to++
      if (to - from > 1) starts.subarray(from, to).sort((a, b) => compareDigests(entries, a, entries, b))
    }
    const sorted = new Int32Array(starts.length * INDEX_ENTRY_WORDS)
    for (let i = 0; i < starts.length; i++) copyIndexEntry(entries, starts[i]!, sorted, i * INDEX_ENTRY_WORDS)
    return sorted
  }

  /** Empties the table, and returns its memory to the node. */
  clear(): void {
    this.#size = 0
    this.#resize(0)
  }

  get #capacity(): number {
    return this.#slots.length / SLOTS_PER_KEY
  }

  #grow(): boolean {
    const capacity = this.#capacity
    if (capacity >= this.#keysMax || this.#memory.bytes + capacity * KEY_BYTES > this.#memory.bytesMax) return false
    this.#resize(2 * capacity)
    return true
  }

  #resize(capacity: number): void {
    this.#memory.bytes += (capacity - this.#capacity) * KEY_BYTES
    const entries = new Int32Array(capacity * INDEX_ENTRY_WORDS)
    entries.set(this.#entries.subarray(0, this.#size * INDEX_ENTRY_WORDS))
    this.#entries = entries
    this.#slots = new Int32Array(capacity * SLOTS_PER_KEY)
    for (let i = 0; i < this.#size; i++) this.#slots[this.#slotOf(entries, i * INDEX_ENTRY_WORDS)] = i + 1
  }

  /** The slot that has the digest, or else the free one that would get it. */
  #slotOf(words: Int32Array, at: number): number {
    const slots = this.#slots
    const mask = slots.length - 1
    let slot = hashAt(words, at, this.#memory.seed) & mask
    while (slots[slot] !== 0 && compareDigests(words, at, this.#entries, (slots[slot]! - 1) * INDEX_ENTRY_WORDS) !== 0)
      slot = (slot + 1) & mask
    return slot
  }
}
