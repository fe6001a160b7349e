// Decides which of a partition's pieces a restore takes (decision 0125).
//
// Pieces normally follow each other, but two events replace earlier ones. After a loss of records in the cluster, the
// new pieces count at once. Those of a recopy count only once it is whole. Spans record which pieces still count, so
// memory grows with these events and not with the number of pieces.

import { type ChunkRecordRange, RecopyPart } from './chunk-index.ts'

/** A contiguous run of record batches in one backup object. Batches beyond its `to` were replaced by later pieces. */
export interface StoredRecordRange extends Pick<
  ChunkRecordRange,
  'from' | 'to' | 'at' | 'bytes' | 'crc' | 'maxTimestampMs'
> {
  readonly object: string
}

type Place = Pick<StoredRecordRange, 'object' | 'at'>

/** The pieces from this place up to the next span count only below offset `limit`. */
interface Span extends Place {
  readonly limit: number
}

/** The partition's log as the backup had it at one time. */
export interface BackedUpLog {
  readonly topicId: string
  readonly partition: number
  /** The first offset that is not in the backup. */
  readonly next: number
  /** The last piece with batches. */
  readonly last: StoredRecordRange | undefined
  readonly spans: readonly Span[]
}

export interface PartitionSummary extends BackedUpLog {
  readonly logStart: number
  /**
   * Set if the log start offset at the cut is lower, but the backup has no record from there on. The restored log is
   * then empty.
   */
  readonly emptyFrom?: number | undefined
  readonly isTransactional: boolean
  /**
   * The log before each time that the cluster lost backed-up records, oldest first. The backup as of `atMs` still has
   * them.
   */
  readonly beforeLosses: readonly (BackedUpLog & { readonly atMs: number })[]
  /** The pieces that each whole recopy replaced, back to the previous recopy or loss. */
  readonly beforeRecopies: readonly BackedUpLog[]
  /**
   * True if version 0.4.0 or earlier copied some of the records. It stored no anchors, the batch fingerprints that
   * prove continuity.
   */
  readonly lacksAnchors: boolean
  /**
   * The longest time that compaction had to remove a tombstone unnoticed. Infinity if the writer gave up, and -1 if
   * there was none.
   */
  readonly uncheckedMs: number
}

export interface ChunkFacts {
  readonly object: string
  /** When the preceding chunk was written. */
  readonly previousMs: number
  /** How long before this chunk the backup was last up to date, or began. */
  readonly behindMs: number
}

const ORIGIN: Place = { object: '', at: 0 }

export const isBefore = (a: Place, b: Place): boolean => (a.object === b.object ? a.at < b.at : a.object < b.object)

export function storedRangeOf(piece: Omit<StoredRecordRange, 'object'>, object: string): StoredRecordRange {
  const { from, to, at, bytes, crc, maxTimestampMs } = piece
  return { from, to, at, bytes, crc, maxTimestampMs, object }
}

/** Returns the part of one of the partition's pieces that belongs to `log`, if there is any. */
export function partIn({ spans, last }: BackedUpLog, piece: StoredRecordRange): StoredRecordRange | undefined {
  if (piece.bytes === 0 || last === undefined || isBefore(last, piece)) return undefined
  const { limit } = spans.findLast((span) => !isBefore(piece, span))!
  if (piece.from >= limit) return undefined
  return piece.to <= limit ? piece : { ...piece, to: limit }
}

/** The totals of one pass over the partition: the first copy, a recopy, or the copy after a loss. */
class Extent {
  readonly from: number
  readonly start: Place
  next: number
  logStart = 0
  last: StoredRecordRange | undefined
  transactionalBelow = 0
  uncheckedMs = -1
  uncheckedBelow = 0
  unanchoredBelow = 0

  constructor(from: number, start: Place) {
    this.start = start
    this.from = from
    this.next = from
  }

  add(piece: ChunkRecordRange, { object, behindMs }: ChunkFacts): void {
    // A piece `isUnproven` if it ends a recopy that may lack tombstones.
    const isUnchecked = piece.anchor === null && piece.isCompacted && this.last !== undefined
    if (piece.isUnproven || isUnchecked) {
      this.uncheckedMs = Math.max(this.uncheckedMs, piece.isUnproven ? Infinity : behindMs)
      this.uncheckedBelow = piece.to
    }
    if (piece.anchor === null) this.unanchoredBelow = piece.to
    if (piece.bytes > 0) this.last = storedRangeOf(piece, object)
    if (piece.isTransactional) this.transactionalBelow = piece.to
    this.next = piece.to
    this.logStart = piece.logStart
  }
}

export class PartitionHistory {
  readonly topicId: string
  readonly partition: number
  /** The size of all pieces, including the replaced ones. */
  bytes = 0
  /**
   * Describes the first offsets that are missing without an explanation. A restore would fill them with empty batches.
   */
  gap: string | undefined
  #current = new Extent(0, ORIGIN)
  /** The recopy that is not whole yet. */
  #pending: Extent | undefined
  #spans: readonly Span[] = [{ ...ORIGIN, limit: Infinity }]
  readonly #beforeLosses: PartitionSummary['beforeLosses'][number][] = []
  readonly #beforeRecopies: BackedUpLog[] = []

  constructor(topicId: string, partition: number) {
    this.topicId = topicId
    this.partition = partition
  }

  get log(): BackedUpLog {
    const { next, last } = this.#current
    return { topicId: this.topicId, partition: this.partition, next, last, spans: this.#spans }
  }

  /** Pieces must be added in write order. */
  add(piece: ChunkRecordRange, chunk: ChunkFacts): void {
    const { from, at, recopyPart } = piece
    const { object } = chunk
    const isPlain = recopyPart === RecopyPart.NONE
    const isLoss = isPlain && (from < this.#current.next || this.#pending !== undefined)
    const { next } = (recopyPart === RecopyPart.LATER ? this.#pending : undefined) ?? this.#current
    // `missed` counts the offsets before the piece that the cluster deleted before the backup could read them.
    if (from > Math.max(next + piece.missed, piece.logStart)) {
      this.gap ??= `${object}: offsets ${next} to ${from - 1} of ${this.topicId}-${this.partition} are missing`
    }
    if (isLoss || recopyPart === RecopyPart.FIRST) {
      this.#pending = new Extent(from, { object, at })
      this.#spans = [...this.#spans, { object, at, limit: 0 }]
    }
    const extent = this.#pending ?? this.#current
    extent.add(piece, chunk)
    this.bytes += piece.bytes
    if (extent !== this.#pending || piece.recopy !== null) return
    if (isLoss || extent.next < this.#current.next) this.#beforeLosses.push({ ...this.log, atMs: chunk.previousMs })
    else {
      const spans = [
        { ...ORIGIN, limit: 0 },
        { ...this.#current.start, limit: Infinity },
      ]
      this.#beforeRecopies.push({ ...this.log, spans })
    }
    this.#replaceWith(extent)
  }

  /** `logStartMax` is the log start offset at the cut. */
  summary(logStartMax = Infinity): PartitionSummary {
    const { last, logStart: latestStart, transactionalBelow, uncheckedBelow, uncheckedMs } = this.#current
    // Without a record to restore, keep the later log start offset. The log would otherwise hold only empty batches,
    // which no fetch returns alone, so consumers could never reach its end.
    const emptyFrom = logStartMax < latestStart && (last?.to ?? 0) <= logStartMax ? logStartMax : undefined
    const logStart = emptyFrom === undefined ? Math.min(latestStart, logStartMax) : latestStart
    return {
      ...this.log,
      logStart,
      emptyFrom,
      isTransactional: transactionalBelow > logStart,
      beforeLosses: this.#beforeLosses,
      beforeRecopies: this.#beforeRecopies,
      lacksAnchors: this.#current.unanchoredBelow > logStart,
      uncheckedMs: uncheckedBelow > logStart ? uncheckedMs : -1,
    }
  }

  #replaceWith(extent: Extent): void {
    const { from } = extent
    const { last, transactionalBelow } = this.#current
    this.#spans = this.#spans
      .map((span, i, all) => ({ ...span, limit: i === all.length - 1 ? Infinity : Math.min(span.limit, from) }))
      .filter(({ limit }, i, all) => limit !== all[i - 1]?.limit)
    if (last !== undefined && last.from < from) extent.last ??= { ...last, to: Math.min(last.to, from) }
    extent.transactionalBelow ||= Math.min(transactionalBelow, from)
    this.#current = extent
    this.#pending = undefined
  }
}
