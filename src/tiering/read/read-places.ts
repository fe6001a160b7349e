// Where the readers of one partition went on, so that the next read needs no index; and how far ahead it is worth to read for them.

import type { LogId, Offset } from '../../base/brand.ts'
import type { TierState } from '../../base/tier-state.ts'
import type { ReadHint } from '../../storage/segments/read-batches.ts'
import type { ScanStart } from '../../storage/indexes/segment-index.ts'
import type { TieredSegment } from '../manifest.ts'

export interface ReadPlace {
  /** Undefined at the end of one: the next is to be found. */
  readonly segment: TieredSegment | undefined
  readonly start: ScanStart
  /** Parts to have fetched before they are asked for; 0 until somebody reads on. */
  readonly ahead: number
  /** Who reads on from there. */
  readonly reader: string
  /** Where that one was before. */
  readonly before: Offset | undefined
}

/** Two for each reader. */
const PLACES_MAX = 64
/** As many as the cache has room for, at most. */
const AHEAD_MAX = 16

export class ReadPlaces {
  readonly #log: LogId
  /** By the offset that comes next, oldest first. Each reader's last but one stays: others may read the same right behind it. */
  #places = new Map<Offset, ReadPlace>()
  /** Of an earlier leader's list nothing counts. */
  #epoch = -1
  #readers = 0

  constructor(log: LogId) {
    this.#log = log
  }

  at(offset: Offset, state: TierState): ReadPlace | undefined {
    return this.#epoch === state.epoch ? this.#places.get(offset) : undefined
  }

  /** Of somebody who was nowhere before. */
  begin(segment: TieredSegment, start: ScanStart): ReadPlace {
    return { segment, start, ahead: 0, reader: `${this.#log}/${this.#readers++}`, before: undefined }
  }

  clear(): void {
    this.#places.clear()
  }

  /**
   * A read ended there. Who has to wait is read ahead for, twice as far each time: so many parts come at once as the store needs to keep
   * up, and hardly more, since who does not wait gets a little less. Returns how many.
   */
  wentOn(read: {
    readonly from: Offset
    readonly place: ReadPlace
    readonly segment: TieredSegment
    readonly hint: ReadHint
    readonly state: TierState
    readonly hasWaited: boolean
  }): number {
    const { from, place, segment, hint, state, hasWaited } = read
    if (this.#epoch !== state.epoch) this.#places.clear()
    this.#epoch = state.epoch
    const { offset } = hint
    const isAtEnd = hint.position >= segment.bytes || offset >= segment.to
    const next: ReadPlace = {
      segment: isAtEnd ? undefined : segment,
      start: { position: isAtEnd ? 0 : hint.position, baseOffset: offset },
      ahead: hasWaited ? Math.min(AHEAD_MAX, Math.max(1, place.ahead * 2)) : Math.max(1, place.ahead - 1 / 16),
      reader: place.reader,
      before: from,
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
