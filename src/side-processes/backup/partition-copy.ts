// Reads one partition of a backup copy and compares it with a newer copy, before `--keep` deletes the old one. The
// methods throw ObjectStoreError.

import type { ObjectStore } from '#foundation/objects/object-store.ts'
import {
  baseOffsetAt,
  batchBytesAt,
  batchPositionsIn,
  crcAt,
  isControlAt,
  isTransactionalAt,
  leaderEpochAt,
  nextOffsetAt,
  producerIdAt,
} from '#foundation/records/batch-header.ts'
import { isFillerAt } from '#foundation/records/filler.ts'
import { isCompactedAt } from '#foundation/records/filter.ts'
import { markerAt } from '#foundation/records/markers.ts'
import { recordsWithoutHeaders } from '#foundation/records/read.ts'
import { sha256Base64Url } from '#foundation/security/crypto/sha256.ts'
import { readRangeWithCrc } from './open-backup.ts'
import type { BackedUpLog, StoredRecordRange } from './partition-history.ts'
import type { PieceIndex } from './piece-index.ts'

/** The most keys that one comparison holds in memory. */
export const COMPARED_KEYS = { max: 500_000 }

export interface ComparedBatch {
  readonly bytes: Uint8Array
  readonly baseOffset: number
  readonly next: number
  /** Compaction preserves the leader epoch of every offset, even in a filler. */
  readonly leaderEpoch: number
  readonly isFiller: boolean
  /** True if compaction has changed the batch. */
  readonly isRewritten: boolean
}

export const isSameBatch = (a: ComparedBatch, b: ComparedBatch): boolean =>
  a.baseOffset === b.baseOffset && crcAt(a.bytes, 0) === crcAt(b.bytes, 0) && !a.isFiller

export class PartitionCopy {
  readonly #store: Pick<ObjectStore, 'get'>
  readonly #index: PieceIndex
  readonly #log: BackedUpLog
  #lastRead: { readonly piece: StoredRecordRange; readonly batches: readonly ComparedBatch[] } | undefined

  constructor(store: Pick<ObjectStore, 'get'>, index: PieceIndex, log: BackedUpLog) {
    this.#store = store
    this.#index = index
    this.#log = log
  }

  /** The same partition of the same copy at another time. */
  asOf(log: BackedUpLog): PartitionCopy {
    return new PartitionCopy(this.#store, this.#index, log)
  }

  async batchesOf(piece: StoredRecordRange): Promise<readonly ComparedBatch[]> {
    if (this.#lastRead?.piece.object === piece.object && this.#lastRead.piece.at === piece.at)
      return this.#lastRead.batches
    const bytes = await readRangeWithCrc(this.#store, piece)
    const batches = Array.from(batchPositionsIn(bytes), (at) => ({
      bytes: bytes.subarray(at, at + batchBytesAt(bytes, at)),
      baseOffset: baseOffsetAt(bytes, at),
      next: nextOffsetAt(bytes, at),
      leaderEpoch: leaderEpochAt(bytes, at),
      isFiller: isFillerAt(bytes, at),
      isRewritten: isCompactedAt(bytes, at),
    })).filter(({ baseOffset }) => baseOffset < piece.to)
    this.#lastRead = { piece, batches }
    return batches
  }

  /** The batch that holds the offset, or else the next one of the same piece. */
  async batchAt(offset: number, known?: StoredRecordRange): Promise<ComparedBatch | undefined> {
    const piece = known ?? (await this.#pieceAt(offset))
    return piece && (await this.batchesOf(piece)).find(({ next }) => next > offset)
  }

  async *batchesFrom(offset: number): AsyncGenerator<ComparedBatch> {
    for await (const piece of this.#index.pieces(this.#log, { start: offset })) {
      yield* (await this.batchesOf(piece)).filter(({ next }) => next > offset)
    }
  }

  /** Yields the batches that begin below `end`, newest first. */
  async *batchesBefore(end: number): AsyncGenerator<ComparedBatch> {
    for await (const piece of this.#index.pieces(this.#log, { end, isNewestFirst: true })) {
      yield* (await this.batchesOf(piece)).filter(({ baseOffset }) => baseOffset < end).reverse()
    }
  }

  async #pieceAt(offset: number): Promise<StoredRecordRange | undefined> {
    const last = this.#lastRead?.piece
    if (last !== undefined && last.from <= offset && offset < last.to) return last
    return (await this.#index.pieces(this.#log, { start: offset, end: offset + 1 }).next()).value
  }
}

interface KeyedRecord {
  readonly offset: number
  readonly timestampMs: number
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
}

interface LastRecordOfKey {
  readonly offset: number
  readonly content: string
}

const digestOf = (bytes: Uint8Array | null): string => (bytes === null ? '' : sha256Base64Url(bytes))

const contentOf = ({ timestampMs, value }: KeyedRecord): string => `${timestampMs} ${digestOf(value)}`

const dataRecordsOf = ({ bytes, isFiller }: ComparedBatch): KeyedRecord[] =>
  isFiller || isControlAt(bytes, 0) ? [] : [...recordsWithoutHeaders(bytes, 0)]

/**
 * Whether compaction explains why `newer` lacks the last records that `old` has from `start` to `end`: each key has the
 * same record or a later one in `newer`, or a later one in `successors`, which are later states of `old`. A batch that
 * both have unchanged vouches for those before it.
 */
export async function isExplainedByCompaction(
  old: PartitionCopy,
  newer: PartitionCopy,
  successors: readonly BackedUpLog[],
  { start, end }: { readonly start: number; readonly end: number },
): Promise<boolean> {
  const seen = new Set<string>()
  const unexplained = new Map<string, LastRecordOfKey>()
  const abortedProducers = new Set<number>()
  let from = end
  for await (const batch of old.batchesBefore(end)) {
    const twin = await newer.batchAt(batch.next - 1)
    if (batch.next <= start || (twin !== undefined && isSameBatch(batch, twin))) break
    from = batch.baseOffset
    const [producerId, marker] = [producerIdAt(batch.bytes, 0), markerAt(batch.bytes, 0)]
    if (marker?.committed === true) abortedProducers.delete(producerId)
    else if (marker !== undefined) abortedProducers.add(producerId)
    if (isTransactionalAt(batch.bytes, 0) && abortedProducers.has(producerId)) continue
    for (const record of dataRecordsOf(batch).reverse()) {
      const key = digestOf(record.key)
      if (record.offset < start || seen.has(key)) continue
      seen.add(key)
      if (record.value !== null) unexplained.set(key, { offset: record.offset, content: contentOf(record) })
    }
    if (seen.size > COMPARED_KEYS.max) return false
  }
  await removeReplacedKeys(unexplained, newer.batchesFrom(from))
  for (const log of successors) {
    if (unexplained.size > 0) await removeReplacedKeys(unexplained, old.asOf(log).batchesFrom(end))
  }
  return unexplained.size === 0
}

/**
 * Removes each key for which `batches` have the same record or a later one. A transaction's records count once it has
 * committed.
 */
async function removeReplacedKeys(
  keys: Map<string, LastRecordOfKey>,
  batches: AsyncIterable<ComparedBatch>,
): Promise<void> {
  const uncommitted = new Map<number, Set<string>>()
  for await (const batch of batches) {
    if (keys.size === 0) return
    const [producerId, marker] = [producerIdAt(batch.bytes, 0), markerAt(batch.bytes, 0)]
    if (marker !== undefined) {
      if (marker.committed) for (const key of uncommitted.get(producerId) ?? []) keys.delete(key)
      uncommitted.delete(producerId)
    }
    for (const record of dataRecordsOf(batch)) {
      const key = digestOf(record.key)
      const wanted = keys.get(key)
      if (wanted === undefined || record.offset < wanted.offset) continue
      if (record.offset === wanted.offset) {
        if (contentOf(record) === wanted.content) keys.delete(key)
      } else if (isTransactionalAt(batch.bytes, 0))
        uncommitted.getOrInsertComputed(producerId, () => new Set()).add(key)
      else keys.delete(key)
    }
  }
}
