// Finds a partition's pieces in a backup by offset. The backup's index may not fit in memory, so it is read in
// sections. This class remembers only the offset ranges of each section, and caches the recently used sections.

import type { PointInTimeBackupView } from './open-backup.ts'
import { partIn, type BackedUpLog, type StoredRecordRange } from './partition-history.ts'
import { PartitionMap } from './partition-map.ts'

/** The cache holds at most this many pieces, and one more section. */
const CACHED_PIECES_MAX = 100_000
const PIECE_FIELDS = 7
const RANGE_FIELDS = 3

/** Rows of numbers take a third of the memory of objects. */
type Rows = PartitionMap<number[]>

interface Section {
  readonly objects: readonly string[]
  /** Each row is: object number, from, to, at, bytes, crc, maxTimestampMs. */
  readonly rows: Rows
}

/** The methods throw ObjectStoreError. */
export class PieceIndex {
  readonly #backup: Pick<PointInTimeBackupView, 'sectionCount' | 'section'>
  /** Each row is: section number, lowest offset, end offset. */
  #ranges: Promise<Rows> | undefined
  readonly #pieceCounts: number[] = []
  /** The least recently used section comes first. */
  readonly #cache = new Map<number, Promise<Section>>()

  constructor(backup: Pick<PointInTimeBackupView, 'sectionCount' | 'section'>) {
    this.#backup = backup
  }

  /** Yields the log's pieces that overlap the offsets from `start` up to `end`. */
  async *pieces(
    log: BackedUpLog,
    { start = 0, end = Infinity, isNewestFirst = false },
  ): AsyncGenerator<StoredRecordRange, undefined> {
    const overlapping = (rows: Rows, fields: number): number[][] => {
      const all = rows.get(log.topicId, log.partition) ?? []
      const found: number[][] = []
      for (let i = 0; i < all.length; i += fields) {
        if (all[i + 1]! < end && all[i + 2]! > start) found.push(all.slice(i, i + fields))
      }
      return isNewestFirst ? found.toReversed() : found
    }
    for (const [number] of overlapping(await (this.#ranges ??= this.#readRanges()), RANGE_FIELDS)) {
      const { objects, rows } = await this.#section(number!)
      for (const row of overlapping(rows, PIECE_FIELDS)) {
        const [i = 0, from = 0, to = 0, at = 0, bytes = 0, crc = 0, maxTimestampMs = 0] = row
        const piece = partIn(log, { from, to, at, bytes, crc, maxTimestampMs, object: objects[i]! })
        if (piece !== undefined && piece.to > start) yield piece
      }
    }
  }

  async #readRanges(): Promise<Rows> {
    const ranges: Rows = new PartitionMap()
    for (let number = 0; number < this.#backup.sectionCount; number++) {
      let count = 0
      for (const { index } of await this.#backup.section(number)) {
        for (const { topicId, pieces } of index.topics) {
          count += pieces.length
          for (const { partition, from, to } of pieces) {
            const rows = ranges.getOrInsert(topicId, partition, () => [])
            if (rows.at(-RANGE_FIELDS) !== number) rows.push(number, from, to)
            rows[rows.length - 2] = Math.min(rows.at(-2)!, from)
            rows[rows.length - 1] = Math.max(rows.at(-1)!, to)
          }
        }
      }
      this.#pieceCounts.push(count)
    }
    return ranges
  }

  #section(number: number): Promise<Section> {
    const section = this.#cache.getOrInsertComputed(number, () => this.#readSection(number))
    this.#cache.delete(number)
    let cached = [...this.#cache.keys()].reduce((sum, key) => sum + this.#pieceCounts[key]!, 0)
    for (const oldest of this.#cache.keys()) {
      if (cached <= CACHED_PIECES_MAX) break
      cached -= this.#pieceCounts[oldest]!
      this.#cache.delete(oldest)
    }
    this.#cache.set(number, section)
    return section
  }

  async #readSection(number: number): Promise<Section> {
    const objects: string[] = []
    const rows: Rows = new PartitionMap()
    for (const { object, index } of await this.#backup.section(number)) {
      for (const { topicId, pieces } of index.topics) {
        for (const { partition, from, to, at, bytes, crc, maxTimestampMs } of pieces) {
          rows.getOrInsert(topicId, partition, () => []).push(objects.length, from, to, at, bytes, crc, maxTimestampMs)
        }
      }
      objects.push(object)
    }
    return { objects, rows }
  }
}
