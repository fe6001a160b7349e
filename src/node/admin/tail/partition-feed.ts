// What a node has fetched of one partition for its tails, under one leader epoch, and the memory limit of all of it.

import type { Isolation } from '#clients/client/consumer/consumer-options.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { Condition } from '#foundation/env/condition.ts'
import type { RecordRef } from '../api/record-ref.ts'
import type { FetchPlace, Slice } from './fetch-slices.ts'

export interface CachedSlice extends Slice {
  readonly feed: PartitionFeed
  readonly cachedMs: number
  isRead: boolean
  /** Where the last page has ended within a batch, so that the next one need not decompress and walk that batch again. */
  paused: RecordRef | undefined
}

/** Tails that are behind, and wait for the records at an offset. */
export interface Demand {
  readonly feed: PartitionFeed
  readonly offset: number
  /** If the fetch fails, the partition is added to each of these. */
  readonly failures: Set<Set<number>>
}

export class PartitionFeed {
  readonly place: Omit<FetchPlace, 'offset'>
  readonly isolation: Isolation
  /** Woken whenever a feed of the topic changes. */
  readonly changed: Condition
  /** By `from`. */
  readonly slices = new Map<number, CachedSlice>()
  /** By offset. */
  readonly demands = new Map<number, Demand>()
  /** Present while a long poll waits for the partition's next records. `unreadBytes` have come since a tail was there. */
  live: { offset: number; unreadBytes: number; readonly leader: number; stop(): void } | undefined
  usedMs = 0

  constructor(place: Omit<FetchPlace, 'offset'>, isolation: Isolation, changed: Condition) {
    this.place = place
    this.isolation = isolation
    this.changed = changed
  }

  sliceAt(offset: number): CachedSlice | undefined {
    if (this.live?.offset === offset) return undefined
    const exact = this.slices.get(offset)
    if (exact !== undefined) return exact
    for (const slice of this.slices.values()) if (slice.from <= offset && offset < slice.to) return slice
    return undefined
  }
}

/** Tails that are a moment late find a slice for this long. Until then, it is evicted only if it was read. */
const SLICE_MS_MAX = 1_000
const SLICE_OVERHEAD_BYTES = 400

const sizeOf = ({ bytes, paused }: CachedSlice): number =>
  bytes.length + (paused?.batch.reader.decompressedBytes ?? 0) + SLICE_OVERHEAD_BYTES

export class SliceCache {
  readonly #clock: Clock
  readonly #bytesMax: number
  /** Oldest first. */
  readonly #slices = new Set<CachedSlice>()
  #bytes = 0

  constructor(clock: Clock, bytesMax: number) {
    this.#clock = clock
    this.#bytesMax = bytesMax
  }

  get bytes(): number {
    return this.#bytes
  }

  add(feed: PartitionFeed, slice: Slice): void {
    const replaced = feed.slices.get(slice.from)
    if (replaced !== undefined) this.#delete(replaced)
    const cached = { ...slice, feed, cachedMs: this.#clock.monotonicMs(), isRead: false, paused: undefined }
    feed.slices.set(slice.from, cached)
    this.#slices.add(cached)
    this.#bytes += sizeOf(cached)
  }

  /** Keeps the record's open batch with its slice, if the memory of tails that catch up has room for it. */
  pause(slice: CachedSlice, record: RecordRef | undefined): void {
    if (!this.#slices.has(slice)) return
    this.#bytes -= sizeOf(slice)
    const fits = this.#bytes + slice.bytes.length + (record?.batch.reader.decompressedBytes ?? 0) < this.#bytesMax / 2
    slice.paused = fits ? record : undefined
    this.#bytes += sizeOf(slice)
  }

  /** Whether another fetch may begin. Tails that catch up get only half of the memory, so that they can't stop the others. */
  makeRoom(kind: 'live' | 'backlog'): boolean {
    const oldMs = this.#clock.monotonicMs() - SLICE_MS_MAX
    for (const slice of this.#slices) {
      if (slice.cachedMs > oldMs && this.#bytes < this.#bytesMax / 2) break
      if (slice.cachedMs <= oldMs || slice.isRead) this.#delete(slice)
    }
    return this.#bytes < (kind === 'live' ? this.#bytesMax : this.#bytesMax / 2)
  }

  clear(): void {
    for (const slice of this.#slices) this.#delete(slice)
  }

  #delete(slice: CachedSlice): void {
    slice.feed.slices.delete(slice.from)
    this.#slices.delete(slice)
    this.#bytes -= sizeOf(slice)
    slice.paused = undefined
  }
}
