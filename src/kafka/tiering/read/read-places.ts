// Remembers where each reader of a tiered partition stopped, so that its next read needs no index lookup, and how far
// to read ahead for it.

import type { LogId, Offset } from '#foundation/base/brand.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { SequentialReadPosition } from '#log/storage/segments/read-batches.ts'
import type { SegmentScanStart } from '#log/storage/indexes/segment-index.ts'
import type { TieredSegment } from '../manifest.ts'

export interface TierReadPosition {
  /** Undefined at a segment boundary, where the next segment must be looked up. */
  readonly segment: TieredSegment | undefined
  readonly start: SegmentScanStart
  /** How many parts to read ahead. 0 until the reader has proved sequential. */
  readonly ahead: number
  /** The id of the reader, used for fair queuing. */
  readonly reader: string
  /** The offset of the reader's previous position. */
  readonly before: Offset | undefined
  /** Limits the next read, because the last one fetched much of a batch that it could neither return nor keep. */
  readonly bytesMax?: number | undefined
}

/** The most positions remembered per partition. Each reader uses two, its current and its previous one. */
const PLACES_MAX = 64
/** The most parts to read ahead. The cache's memory may limit it further. */
const AHEAD_MAX = 16

export class TierReadPositions {
  readonly #log: LogId
  /**
   * Keyed by the next offset to read, oldest first. A reader's previous position is kept too, because another reader
   * may be right behind it.
   */
  #places = new Map<Offset, TierReadPosition>()
  /** The leader epoch of the manifest that the positions refer to. Another leader's manifest invalidates them. */
  #epoch = -1
  #readers = 0

  constructor(log: LogId) {
    this.#log = log
  }

  /** `state` is the partition's entry in the cluster metadata, which names the current manifest. */
  at(offset: Offset, state: TierState): TierReadPosition | undefined {
    return this.#epoch === state.epoch ? this.#places.get(offset) : undefined
  }

  begin(segment: TieredSegment, start: SegmentScanStart): TierReadPosition {
    return { segment, start, ahead: 0, reader: `${this.#log}/${this.#readers++}`, before: undefined }
  }

  /**
   * Records where a read ended, and returns how many parts to read ahead. That count doubles when the reader had to
   * wait and shrinks slowly otherwise, so it settles where it just hides the store's latency.
   */
  recordRead(read: {
    readonly from: Offset
    readonly place: TierReadPosition
    readonly segment: TieredSegment
    readonly hint: SequentialReadPosition
    readonly state: TierState
    readonly hasWaited: boolean
    readonly bytesMax: number | undefined
  }): number {
    const { from, place, segment, hint, state, hasWaited } = read
    if (this.#epoch !== state.epoch) this.#places.clear()
    this.#epoch = state.epoch
    const { offset } = hint
    const isAtEnd = hint.position >= segment.bytes || offset >= segment.to
    const next: TierReadPosition = {
      segment: isAtEnd ? undefined : segment,
      start: { position: isAtEnd ? 0 : hint.position, baseOffset: offset },
      ahead: hasWaited ? Math.min(AHEAD_MAX, Math.max(1, place.ahead * 2)) : Math.max(1, place.ahead - 1 / 16),
      reader: place.reader,
      before: from,
      bytesMax: read.bytesMax,
    }
    if (place.before !== undefined) this.#places.delete(place.before)
    this.#places.delete(offset)
    this.#places.set(offset, next)
    for (const oldest of this.#places.keys()) {
      if (this.#places.size <= PLACES_MAX) break
      this.#places.delete(oldest)
    }
    return Math.ceil(place.ahead)
  }
}
