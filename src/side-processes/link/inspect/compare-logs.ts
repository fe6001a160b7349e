// Compares a partition with its copy. Batches must have the same offsets, checksum and transaction outcome. Each
// cluster compacts on its own schedule, so in a compacted topic a record may be on one side only, provided that a later
// record has its key.
//
// `chronik link verify` runs this for each partition that a cluster link copies.

import { isDeepStrictEqual } from 'node:util'
import { baseOffsetAt, crcAt, isControlAt, recordCountAt } from '#foundation/records/batch-header.ts'
import { withClampedMaxTimestamp } from '#foundation/records/copied-batches.ts'
import { type LogRecord, recordsOf } from '#foundation/records/read.ts'
import { sha256Base64Url } from '#foundation/security/crypto/sha256.ts'
import type { StoredBatch } from '#clients/client/consumer/stored-batches.ts'

export type StoredBatchIterator = AsyncIterator<StoredBatch, undefined> | Iterator<StoredBatch, undefined>

export interface LogComparison {
  /** The number of records found equal on both sides, excluding transaction markers. */
  readonly records: number
  /** The first difference, or null if there is none. */
  readonly difference: string | null
}

interface Range {
  readonly start: number
  /** Exclusive. */
  readonly end: number
  readonly isCompacted: boolean
}

interface LoneRecord {
  readonly isInSource: boolean
  readonly offset: number
}

type Pair = readonly [source: StoredBatch | undefined, copy: StoredBatch | undefined]

/** About 50 MB for each partition that is being compared. */
const UNMATCHED_KEYS_MAX = 500_000

const onlyOn = (isInSource: boolean, offset: number): string =>
  `offset ${offset} is ${isInSource ? 'in the source and missing here' : 'here and missing in the source'}`

/** `open` reads both logs from the start of the range. */
export async function compareLogs(
  open: () => readonly [source: StoredBatchIterator, copy: StoredBatchIterator],
  range: Range,
): Promise<LogComparison> {
  const comparer = new Comparer(range)
  const difference =
    (await walk(...open(), comparer, range)) ?? (await lostTombstone(open, comparer.loneTombstones, range))
  return { records: comparer.records, difference }
}

/**
 * Looks for a tombstone that only one log has, while the other log still has an older value for its key. Compaction
 * cannot cause that, because it removes the values first.
 */
async function lostTombstone(
  open: () => readonly StoredBatchIterator[],
  tombstones: ReadonlyMap<string, LoneRecord>,
  range: Range,
): Promise<string | null> {
  if (tombstones.size === 0) return null
  for (const [side, batches] of open().entries()) {
    for (let batch; (batch = (await batches.next()).value) !== undefined && batch.next <= range.end;) {
      for (const record of committedIn(batch, range).values()) {
        const lone = tombstones.get(keyOf(record))
        if (lone?.isInSource !== (side === 1) || record.value === null) continue
        if (record.offset < lone.offset) return onlyOn(lone.isInSource, lone.offset)
      }
    }
  }
  return null
}

/** Returns the first difference. */
async function walk(
  source: StoredBatchIterator,
  copy: StoredBatchIterator,
  comparer: Comparer,
  range: Range,
): Promise<string | null> {
  let [a, b] = (await Promise.all([source.next(), copy.next()])).map(({ value }) => value)
  while (a !== undefined || b !== undefined) {
    const next = Math.min(a?.next ?? Infinity, b?.next ?? Infinity)
    const pair: Pair = [a?.next === next ? a : undefined, b?.next === next ? b : undefined]
    // Batches beyond the range are not compared. They are only checked for newer records that explain why compaction
    // removed a key.
    if (next > range.end) comparer.supersede(pair)
    else {
      const difference = comparer.compare(pair)
      if (difference !== null) return difference
    }
    if (next >= range.end && comparer.unmatched === null) break
    if (pair[0] !== undefined) a = (await source.next()).value
    if (pair[1] !== undefined) b = (await copy.next()).value
  }
  return comparer.unmatched
}

class Comparer {
  records = 0
  readonly #range: Range
  /**
   * Records found in only one log, for which no later record with the same key has been seen yet. Keyed by key digest.
   */
  readonly #unmatched = new Map<string, LoneRecord>()
  /** Tombstones found in only one log, by key digest. The other cluster may have expired them. */
  readonly loneTombstones = new Map<string, LoneRecord>()

  constructor(range: Range) {
    this.#range = range
  }

  get unmatched(): string | null {
    const [first] = this.#unmatched.values()
    return first === undefined ? null : onlyOn(first.isInSource, first.offset)
  }

  supersede(batches: readonly (StoredBatch | undefined)[]): void {
    if (this.#unmatched.size + this.loneTombstones.size === 0) return
    for (const batch of batches) {
      for (const record of committedIn(batch, this.#range).values()) this.#forget(keyOf(record))
    }
  }

  compare([a, b]: Pair): string | null {
    const offset = baseOffsetAt((a ?? b)!.bytes, 0)
    if (a !== undefined && b !== undefined) {
      if (a.isAborted !== b.isAborted) {
        return `the transaction at offset ${offset} is aborted only ${a.isAborted ? 'in the source' : 'here'}`
      }
      if (isSameBatch(a.bytes, b.bytes)) {
        if (!isControlAt(a.bytes, 0)) this.records += recordCountAt(a.bytes, 0)
        this.supersede([a])
        return null
      }
      if (!this.#range.isCompacted) return `the batches at offset ${offset} have different checksums`
    }
    return this.#range.isCompacted ? this.#compareRecords([a, b]) : onlyOn(a !== undefined, offset)
  }

  #forget(key: string): void {
    this.#unmatched.delete(key)
    this.loneTombstones.delete(key)
  }

  #compareRecords([a, b]: Pair): string | null {
    const [source, copy] = [committedIn(a, this.#range), committedIn(b, this.#range)]
    for (const [offset, record] of [...new Map([...source, ...copy])].toSorted(([x], [y]) => x - y)) {
      const key = keyOf(record)
      const original = source.get(offset)
      this.#forget(key)
      if (original !== undefined && copy.has(offset)) {
        if (!isDeepStrictEqual(contentOf(original), contentOf(record))) return `the records at offset ${offset} differ`
        this.records += 1
      } else if (record.key !== null) {
        const lone = record.value === null ? this.loneTombstones : this.#unmatched
        lone.set(key, { isInSource: original !== undefined, offset })
      }
    }
    if (this.#unmatched.size + this.loneTombstones.size <= UNMATCHED_KEYS_MAX) return null
    return `more than ${UNMATCHED_KEYS_MAX} keys have records on one side only; verify again when both clusters have compacted`
  }
}

/** A batch that was copied into a cluster below feature level 15 has a clamped maximum timestamp. */
function isSameBatch(original: Uint8Array, copy: Uint8Array): boolean {
  if (original.length !== copy.length) return false
  const crc = crcAt(copy, 0)
  return crcAt(original, 0) === crc || crcAt(withClampedMaxTimestamp(original), 0) === crc
}

/** Returns the batch's committed records from `start` on, by offset. */
function committedIn(batch: StoredBatch | undefined, { start }: Range): Map<number, LogRecord> {
  if (batch === undefined || batch.isAborted || isControlAt(batch.bytes, 0)) return new Map()
  const records = [...recordsOf(batch.bytes, 0)].filter(({ offset }) => offset >= start)
  return new Map(records.map((record) => [record.offset, record]))
}

const digestOf = (bytes: Uint8Array | string | null): string => (bytes === null ? '' : sha256Base64Url(bytes))
const keyOf = ({ key }: LogRecord): string => digestOf(key)
const contentOf = ({ timestampMs, exactTimestamp, key, value, headers }: LogRecord): unknown => [
  exactTimestamp ?? timestampMs,
  ...[{ key, value }, ...headers].flatMap((part) => [digestOf(part.key), digestOf(part.value)]),
]
