// Decides which records of one compacted partition a restore writes (law R10 in docs/laws.md). It sees the batches
// newest first, so a marker comes before its transaction, and the first committed record of a key supersedes all that
// follow in the scan.
//
// Only the head is compacted. A commit outside the cut counts as an abort.

import { assert } from '#foundation/base/assert.ts'
import { RESTORED_PRODUCER_ID_MIN } from '#foundation/base/producer-id-leap.ts'
import * as header from '#foundation/records/batch-header.ts'
import type { Cut } from '#foundation/records/cut.ts'
import { receiptIn } from '#foundation/records/delivery-receipt.ts'
import { markerAt } from '#foundation/records/markers.ts'
import { BadBatchError, type LogRecord, recordsOf, recordsWithoutHeaders } from '#foundation/records/read.ts'
import { hasUnreservedProducerIdAt } from '#foundation/records/restored-producer-ids.ts'
import { isAbortedByCutAt } from '../cut-aborter.ts'
import { type CopiedEndOf, isCopyMissing } from '../missing-copies.ts'
import { KeptRecords } from './kept-records.ts'
import { KeySet } from './key-set.ts'
import { OffsetSet } from './offset-set.ts'

/** This many keys take 570 MB. Any further keys of a partition keep all their records. */
const KEYS_MAX = 25_000_000
const MARKER_MEMORY_BYTES = 128
const RECORD_OVERHEAD_BYTES = 8

export interface ScanRules {
  /** The tail supersedes nothing. It has at least these bytes, and the last record. */
  readonly tailBytes: number
  /** The tail also has every batch with a later timestamp (`min.compaction.lag.ms`). */
  readonly youngAfterMs: number
  /**
   * Set for a schedule topic. A receipt supersedes a schedule once that is copied to its target topic. If the backup
   * lacks that copy, the receipt goes into the tail, so the schedule survives for another delivery (law R14).
   */
  readonly copiedEndOf?: CopiedEndOf | undefined
  /**
   * Set if transactions consume the topic. The tail has everything backed up from this time on, because applications
   * process that input again from the cut (law R13).
   */
  readonly replayedFromMs?: number
  /** Tombstones that were backed up before this time are left out. */
  readonly tombstonesFromMs: number
  /** The lowest offset of a restored group, and whether all tombstones from there on stay. */
  readonly unreadFrom?: number | undefined
  readonly keepsUnread?: boolean
  readonly cut?: Cut | undefined
}

export interface CompactedPartition {
  readonly kept: KeptRecords
  /** The size of the restored log, which is an estimate for batches that lose some of their records. */
  readonly bytes: number
  /** How many records are left out, and how many of those are the last tombstone of their key. */
  readonly records: number
  readonly tombstones: number
  /** How many of those tombstones a restored group has not read. */
  readonly unreadTombstones: number
}

interface Marker {
  readonly offset: number
  readonly bytes: number
  readonly committed: boolean
  /** Consumers could see the transaction's tombstones from about this time. */
  readonly writtenMs: number
  isKept: boolean
}

type ScannedRecord = Omit<LogRecord, 'headers'>
type Outcome = 'committed' | 'aborted' | 'open'

/** What is known about the batches below the tail. */
interface Head {
  readonly keys: KeySet
  readonly offsets: OffsetSet
  bytes: number
  records: number
  tombstones: number
  unreadTombstones: number
}

export class PartitionScan {
  readonly #rules: ScanRules
  readonly #keysMax: number
  /** Each producer's next marker, by its restored id. */
  readonly #markers = new Map<number, Marker>()
  #scanned = { from: Infinity, bytes: 0 }
  #tail = this.#scanned
  #head: Head | undefined
  #hasRecords = false
  #lowestKeptBatch = Infinity

  constructor(rules: ScanRules, keysMax = KEYS_MAX) {
    this.#rules = rules
    this.#keysMax = keysMax
  }

  /** The memory that is only needed until `finish`. */
  get memoryBytes(): number {
    return (this.#head?.keys.memoryBytes ?? 0) + this.#markers.size * MARKER_MEMORY_BYTES
  }

  /** Takes the next older batch, which was backed up at `writtenMs`. */
  add(batch: Uint8Array, writtenMs: number): void {
    const base = header.baseOffsetAt(batch, 0)
    const count = header.recordCountAt(batch, 0)
    const later = this.#scanned
    // Stored ranges may overlap. A restore then writes the older range's batch, so the newer one must not supersede
    // anything.
    const overlaps = count > 0 && header.nextOffsetAt(batch, 0) > later.from
    this.#scanned = { from: count > 0 ? Math.min(base, later.from) : later.from, bytes: later.bytes + batch.length }
    if (count === 0) return
    const isMarker = header.isControlAt(batch, 0)
    if (isMarker) {
      const marker = { offset: base, bytes: batch.length, committed: this.commits(batch), writtenMs, isKept: false }
      this.#markers.set(restoredProducerId(batch), marker)
    }
    const { tailBytes, replayedFromMs = Infinity } = this.#rules
    const isRecent = !this.#hasRecords || later.bytes < tailBytes || writtenMs >= replayedFromMs
    try {
      if (overlaps || isRecent || this.isProtected(batch)) this.#extendTail()
      else if (!isMarker) this.#addRecords(batch, writtenMs)
    } catch (error) {
      if (!(error instanceof BadBatchError)) throw error
      // An undecodable batch may hold any key, so all later tombstones must be kept.
      this.#extendTail()
    }
  }

  finish(): CompactedPartition {
    const { offsets = new OffsetSet(), bytes = 0, records = 0, tombstones = 0, unreadTombstones = 0 } = this.#head ?? {}
    const kept = new KeptRecords(this.#hasRecords ? this.#tail.from : 0, offsets)
    return { kept, bytes: this.#tail.bytes + bytes, records, tombstones, unreadTombstones }
  }

  /** Whether the marker is a commit in the restored log. */
  commits(marker: Uint8Array): boolean {
    const { cut } = this.#rules
    return markerAt(marker, 0)?.committed === true && (cut === undefined || !isAbortedByCutAt(marker, 0, cut))
  }

  /** Whether the batch must be in the tail. Throws BadBatchError. */
  isProtected(batch: Uint8Array): boolean {
    const { youngAfterMs, copiedEndOf } = this.#rules
    if (header.maxTimestampAt(batch, 0) > youngAfterMs) return true
    if (copiedEndOf === undefined) return false
    for (const { headers } of recordsOf(batch, 0)) {
      const receipt = receiptIn(headers)
      if (receipt !== undefined && isCopyMissing(receipt, copiedEndOf)) return true
    }
    return false
  }

  keeps({ key, value, offset }: ScannedRecord, outcome: Outcome, writtenMs: number): boolean {
    const head = this.#head!
    if (outcome === 'aborted') return false
    if (key === null) return true
    // An open transaction may yet commit, if the restore is resumed from a backup that has grown.
    if (outcome === 'open') return !head.keys.has(key)
    const known = head.keys.add(key)
    if (known !== 'added') return known === 'full'
    if (value !== null || writtenMs >= this.#rules.tombstonesFromMs) return true
    if (offset >= (this.#rules.unreadFrom ?? Infinity)) {
      if (this.#rules.keepsUnread === true) return true
      head.unreadTombstones++
    }
    assert(head.keys.has(key), 'law R10: a tombstone is left out only with all earlier records of its key')
    head.tombstones++
    return false
  }

  /** Keeps the marker of a transaction that has a kept record. */
  keepMarker(marker: Marker): void {
    if (marker.isKept || marker.offset >= this.#tail.from) return
    marker.isKept = true
    this.#head!.offsets.add(marker.offset)
    this.#head!.bytes += marker.bytes
  }

  #extendTail(): void {
    this.#tail = this.#scanned
    this.#lowestKeptBatch = this.#tail.from
    this.#head = undefined
    this.#hasRecords = true
  }

  #addRecords(batch: Uint8Array, writtenMs: number): void {
    const head = (this.#head ??= {
      keys: new KeySet(this.#keysMax),
      offsets: new OffsetSet(),
      bytes: 0,
      records: 0,
      tombstones: 0,
      unreadTombstones: 0,
    })
    const isTransactional = header.isTransactionalAt(batch, 0)
    const marker = isTransactional ? this.#markers.get(restoredProducerId(batch)) : undefined
    let outcome: Outcome = isTransactional ? 'open' : 'committed'
    if (marker !== undefined) outcome = marker.committed ? 'committed' : 'aborted'
    let [allBytes, keptBytes] = [0, 0]
    for (const record of [...recordsWithoutHeaders(batch, 0)].reverse()) {
      const bytes = RECORD_OVERHEAD_BYTES + (record.key?.length ?? 0) + (record.value?.length ?? 0)
      allBytes += bytes
      if (this.keeps(record, outcome, marker?.writtenMs ?? writtenMs)) {
        head.offsets.add(record.offset)
        keptBytes += bytes
      } else head.records++
    }
    if (keptBytes === 0) return
    if (marker !== undefined) this.keepMarker(marker)
    const { BATCH_HEADER_BYTES } = header
    // A gap between two kept batches takes a filler.
    const fillerBytes = header.nextOffsetAt(batch, 0) < this.#lowestKeptBatch ? BATCH_HEADER_BYTES : 0
    this.#lowestKeptBatch = header.baseOffsetAt(batch, 0)
    head.bytes +=
      fillerBytes + BATCH_HEADER_BYTES + Math.ceil(((batch.length - BATCH_HEADER_BYTES) * keptBytes) / allBytes)
  }
}

/** A restore moves producer ids into a reserved range, so that they can't collide with the target's own. */
const restoredProducerId = (batch: Uint8Array): number =>
  header.producerIdAt(batch, 0) + (hasUnreservedProducerIdAt(batch, 0) ? RESTORED_PRODUCER_ID_MIN : 0)
