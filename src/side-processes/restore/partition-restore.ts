// Restores one partition: buffers the record batches read from the backup, and assembles them into writes that start at
// the log end.
//
// The method `cut` slices off the next write, and is unrelated to the `Cut` of transactions.

import { assert } from '#foundation/base/assert.ts'
import type { PartitionSummary, StoredRecordRange } from '#side-processes/backup/partition-history.ts'
import type { Cut } from '#foundation/records/cut.ts'
import { withoutDeleteHorizon } from '#foundation/records/filter.ts'
import { hasTransactionalBatch } from '#foundation/records/markers.ts'
import { BatchWriteBuilder, type BatchesToWrite, type BufferedRecordRange } from './batch-write-builder.ts'
import type { KeptRecords } from './compaction/kept-records.ts'
import { type AbortedCommits, CutAborter } from './cut-aborter.ts'

type Contents = Pick<PartitionSummary, 'logStart' | 'emptyFrom' | 'next' | 'isTransactional'>

export class PartitionRestore {
  readonly topic: string
  readonly partition: number
  /** Undefined if the partition never had a record. */
  readonly #contents: Contents | undefined
  /** `heldBytes` is the range's size in the backup, which the reader has charged to its memory limit. */
  readonly #read: (BufferedRecordRange & { readonly heldBytes: number })[] = []
  /** The size of the ranges without a kept record that have not been reported as freed. */
  #skippedBytes = 0
  readonly #kept: KeptRecords | undefined
  #next = 0
  #isRead = false
  #isAbandoned = false
  #isTransactional: boolean
  readonly #aborter: CutAborter | undefined

  /** The transactions beyond `cut` are aborted. Without `kept`, all records are written. */
  constructor(
    of: { readonly topic: string; readonly partition: number },
    contents: Contents | undefined,
    cut?: Cut,
    kept?: KeptRecords,
  ) {
    assert(
      kept === undefined || kept.tailFrom < (contents?.next ?? 0),
      'law R10: the records that supersede others are restored',
    )
    this.#kept = kept
    this.#aborter = cut && new CutAborter(cut)
    this.topic = of.topic
    this.partition = of.partition
    this.#contents = contents
    this.#isTransactional = contents?.isTransactional ?? false
  }

  /** True if the backup's index marks the partition as transactional, or a transactional batch was read. */
  get isTransactional(): boolean {
    return this.#isTransactional
  }

  /** The commits that this run has turned into aborts, by producer id. */
  get abortedCommits(): ReadonlyMap<number, AbortedCommits> {
    return this.#aborter?.aborted ?? new Map()
  }

  /** The log end offset in the target cluster. */
  get next(): number {
    return this.#next
  }

  get end(): number {
    return this.#contents?.next ?? 0
  }

  get logStart(): number {
    return this.#contents?.logStart ?? 0
  }

  /** Set if the log started at this lower offset at the cut, but the backup has no record from there on. */
  get emptyFrom(): number | undefined {
    return this.#contents?.emptyFrom
  }

  get isFull(): boolean {
    return this.#next >= this.end
  }

  /** The number of record ranges that are read, but not in the target's log yet. */
  get buffered(): number {
    return this.#read.length
  }

  /** Buffers a record range read from the backup. Ranges must arrive in offset order. */
  take(piece: StoredRecordRange, bytes: Uint8Array): void {
    assert(!this.#isRead, 'a record range arrives after its offsets were free to be filled')
    this.#isTransactional ||= hasTransactionalBatch(bytes)
    const settled = this.#aborter?.rewrite(bytes, piece.to) ?? bytes
    const { bytes: kept, to } = this.#kept?.filter(piece, settled) ?? { bytes: settled, to: piece.to }
    if (kept.length === 0) this.#skippedBytes += bytes.length
    else this.#read.push({ piece: { object: piece.object, to }, bytes: kept, at: 0, heldBytes: bytes.length })
  }

  /** Signals that all of the partition's records have been read from the backup. */
  endRead(): void {
    this.#isRead = true
  }

  /** Whether there is something to send. */
  get isReady(): boolean {
    return !this.isFull && !this.#isAbandoned && (this.#read.length > 0 || this.#isRead)
  }

  get isAbandoned(): boolean {
    return this.#isAbandoned
  }

  /** Stops reading and sending because the topic has failed. Returns the number of buffered bytes freed. */
  abandon(): number {
    this.#isAbandoned = true
    return this.#free(Infinity)
  }

  /** Records that the log now ends at `next`. Returns the number of buffered bytes freed. */
  reached(next: number): number {
    assert(next >= this.#next, () => `${this.topic}-${this.partition} ends before ${this.#next}`)
    this.#next = next
    const left = this.#read.findIndex(({ piece }) => piece.to > next)
    return this.#free(left < 0 ? Infinity : left)
  }

  #free(ranges: number): number {
    const bytes = this.#read.splice(0, ranges).reduce((sum, { heldBytes }) => sum + heldBytes, this.#skippedBytes)
    this.#skippedBytes = 0
    return bytes
  }

  /**
   * Returns the batch as it is written. Readers of the restored log get a whole `delete.retention.ms` to see its
   * tombstones (law R10 in docs/laws.md).
   */
  rewrite(stored: Uint8Array): Uint8Array {
    return withoutDeleteHorizon(stored)
  }

  /** Returns the next write after the log end: about `bytesMax` bytes, and at least one batch. Throws DamagedPiece. */
  nextWrite(bytesMax: number): BatchesToWrite {
    const cut = new BatchWriteBuilder(this.#next, bytesMax, (batch) => this.rewrite(batch))
    for (const read of this.#read) {
      if (!cut.add(read)) return cut
    }
    // Fill the offsets after the last batch with empty batches. Their records were compacted away or deleted.
    if (this.#isRead) cut.fillTo(this.end)
    return cut
  }
}
