// Fetches the offset, time and transaction indexes of tiered segments, and caches them for all partitions of a node.
// They are in each segment's extras.

import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import type { Offset } from '#foundation/base/brand.ts'
import { int32At, int64At } from '#foundation/records/batch-header.ts'
import type { AbortedRange } from '#log/replicated-log/remote-log.ts'
import { OFFSET_ENTRY_BYTES, type SegmentScanStart, TIME_ENTRY_BYTES } from '#log/storage/indexes/segment-index.ts'
import { abortedTransactionsBetween } from '../aborted-index.ts'
import type { TieredSegment } from '../manifest.ts'
import type { ObjectCache } from './object-cache.ts'
import { decodeAndCheckSegmentExtras, type SegmentExtras } from '../segment-extras.ts'

/** The limit on the total size of all cached indexes. */
const INDEX_BYTES_MAX = 16 * 1024 * 1024

interface KeptIndex {
  readonly index: Promise<TieredIndex>
  /** 0 until the index has loaded. */
  bytes: number
}

/**
 * The indexes of one tiered segment. A checksum guarantees that they are complete, unlike a local index after a power
 * loss, so every entry is trusted even if timestamps do not increase.
 */
export class TieredIndex {
  readonly #base: Offset
  readonly #offsets: Uint8Array
  readonly #times: Uint8Array
  readonly #aborted: Uint8Array

  constructor(base: Offset, extras: Omit<SegmentExtras, 'producers'>) {
    this.#base = base
    // Copy the indexes, so that the rest of the extras object, such as the producer snapshot, can be freed.
    this.#offsets = Uint8Array.from(extras.offsetIndex)
    this.#times = Uint8Array.from(extras.timeIndex)
    this.#aborted = Uint8Array.from(extras.abortedIndex)
  }

  get bytes(): number {
    return this.#offsets.length + this.#times.length + this.#aborted.length
  }

  abortedIn(from: Offset, to: Offset): readonly AbortedRange[] {
    return abortedTransactionsBetween(this.#aborted, from, to)
  }

  /** Where to scan from for the batch that holds `offset`. */
  lookup(offset: Offset): SegmentScanStart {
    return this.#startAt(offset - this.#base)
  }

  /** Where to scan from for the first batch with a timestamp of at least `timestampMs`. */
  lookupTimestamp(timestampMs: number): SegmentScanStart {
    const times = this.#times
    const i = entriesBefore(times, TIME_ENTRY_BYTES, (at) => int64At(times, at) < timestampMs) - 1
    return i < 0 ? { position: 0 } : this.#startAt(int32At(times, i * TIME_ENTRY_BYTES + 8))
  }

  /** Finds the scan start for a relative offset. Each index entry holds a batch's last offset and its byte position. */
  #startAt(relative: number): SegmentScanStart {
    const offsets = this.#offsets
    const i = entriesBefore(offsets, OFFSET_ENTRY_BYTES, (at) => int32At(offsets, at) <= relative) - 1
    if (i < 0) return { position: 0 }
    const at = i * OFFSET_ENTRY_BYTES
    return { position: int32At(offsets, at + 4), lastOffset: this.#base + int32At(offsets, at) }
  }
}

/** Returns the number of leading entries for which `isBefore` is true. */
function entriesBefore({ length }: Uint8Array, entryBytes: number, isBefore: (at: number) => boolean): number {
  return binarySearchBoundary(Math.floor(length / entryBytes), (i) => isBefore(i * entryBytes))
}

export class TieredIndexCache {
  readonly #cache: ObjectCache
  /** Keyed by the name of the extras object, least recently used first. */
  readonly #kept = new Map<string, KeptIndex>()
  #bytes = 0

  constructor(cache: ObjectCache) {
    this.#cache = cache
  }

  /**
   * Returns the segment's indexes, from the cache or the bucket. Requests to the bucket are queued fairly by `caller`.
   * Fails with ObjectStoreError.
   */
  async of(segment: TieredSegment, caller: string): Promise<TieredIndex> {
    const { extras } = segment
    const known = this.#kept.get(extras)
    if (known !== undefined) {
      this.#kept.delete(extras)
      this.#kept.set(extras, known)
      return known.index
    }
    const kept: KeptIndex = { index: this.#load(segment, caller), bytes: 0 }
    this.#kept.set(extras, kept)
    try {
      const index = await kept.index
      if (this.#kept.get(extras) === kept) {
        kept.bytes = index.bytes
        this.#bytes += index.bytes
        this.#makeRoom()
      }
      return index
    } catch (error) {
      this.#forget(extras, kept)
      throw error
    }
  }

  /** Evicts a segment's index after a read through it found corrupt data. */
  distrust({ extras }: TieredSegment): void {
    const kept = this.#kept.get(extras)
    if (kept !== undefined) this.#forget(extras, kept)
  }

  async #load(segment: TieredSegment, caller: string): Promise<TieredIndex> {
    const bytes = await this.#cache.fetch(segment.extras, caller)
    return new TieredIndex(segment.from, decodeAndCheckSegmentExtras(segment, bytes))
  }

  #makeRoom(): void {
    for (const [extras, kept] of this.#kept) {
      if (this.#bytes <= INDEX_BYTES_MAX) return
      this.#forget(extras, kept)
    }
  }

  #forget(extras: string, kept: KeptIndex): void {
    if (this.#kept.get(extras) !== kept) return
    this.#kept.delete(extras)
    this.#bytes -= kept.bytes
  }
}
