// The options and shared state of one compaction pass. A pass first scans the keys and marks the offsets of superseded
// records, and then rewrites the segments without them. What does not fit in memory spills to scratch files.

import { assert } from '#foundation/base/assert.ts'
import type { Offset } from '#foundation/base/brand.ts'
import { type LogReadResult, type SegmentRange, type StoredLog, StoreError } from '#log/storage/store.ts'
import { type CompactionTransactionState, TransactionCleaner } from '../transactions/cleaner.ts'
import { OffsetMarks } from './offset-marks.ts'
import { type CompactionProducerState, ProducerSequences } from './producer-sequences.ts'
import { SpillLists } from './spill-lists.ts'

export type CompactableLog = Pick<
  StoredLog,
  'logStart' | 'localStart' | 'segments' | 'read' | 'rewriteSegments' | 'cleanerFiles'
>

export interface CompactionOptions {
  /** The exclusive end of compaction: the high watermark, or the last stable offset if that is lower. */
  readonly upTo: Offset
  /** Milliseconds since 1970. */
  readonly now: number
  readonly deleteRetentionMs: number
  /** segment.bytes. Small segments are merged up to this size. */
  readonly segmentBytes: number
  /**
   * No key is believed to occur twice below this offset. A wrong value leaves superseded records, but loses nothing.
   * Defaults to 0.
   */
  readonly dirtyFrom?: Offset
  /** True if an earlier pass has left a segment below `dirtyFrom` as it was, so that it may hold deleted values. */
  readonly followsSkip?: boolean
  /** Tombstones at or above this offset are retained. Defaults to no such limit. */
  readonly tombstonesUpTo?: Offset
  /** The log's last committed offset. A tombstone there is retained, or consumers could never reach the log end. */
  readonly lastOffset?: Offset
  /** Absent only for a log without transactional batches. */
  readonly transactions?: CompactionTransactionState
  /** Without it, no producer counts as expired. */
  readonly producers?: CompactionProducerState | undefined
  /** The approximate memory limit of the pass. */
  readonly memoryBytesMax?: number | undefined
  /** If true, the scan ends when its memory is full, and so needs next to no scratch space. */
  readonly isDiskShort?: boolean
  /** Awaited after each 128 KiB read, so that the caller can throttle compaction. It may throw to abort the pass. */
  readonly pause?: () => Promise<void>
  /** Checked before segments are replaced. Returns false if the log has changed since it was read. */
  readonly isCurrent?: () => boolean
}

/** As Kafka's `log.cleaner.dedupe.buffer.size`. */
const MEMORY_BYTES_MAX = 128 * 1024 * 1024
const MEMORY_FRACTIONS = { keyTable: 5 / 8, keyLists: 1 / 8, markLists: 1 / 8, producers: 1 / 8 }
export const COMPACTION_READ_BYTES = 128 * 1024

const NO_TRANSACTIONS: CompactionTransactionState = {
  abortedIn() {
    assert(false, 'a log with transactional batches is compacted without its aborted index')
    return []
  },
  isRemembered: () => true,
}

export class Pass {
  readonly log: CompactableLog
  readonly options: CompactionOptions
  /** The end of the segments that this pass may compact. */
  readonly sealedTo: Offset
  readonly keyTableBytes: number
  readonly keyLists: SpillLists
  readonly markLists: SpillLists
  readonly marks: OffsetMarks
  /** Decides which aborted records and transaction markers are removed. */
  readonly cleaner: TransactionCleaner
  /** Decides which emptied batches keep their header, and with it their producer's sequence. */
  readonly sequences: ProducerSequences
  readBytes = 0
  rewrittenBytes = 0
  /** True once a segment was left as it is. It may hold records that later tombstones and markers refer to. */
  hasSkipped = false

  constructor(log: CompactableLog, options: CompactionOptions, sealedTo: Offset) {
    const bytes = options.memoryBytesMax ?? MEMORY_BYTES_MAX
    const openScratch = () => log.cleanerFiles.openScratch()
    this.log = log
    this.options = options
    this.sealedTo = sealedTo
    this.keyTableBytes = bytes * MEMORY_FRACTIONS.keyTable
    this.keyLists = new SpillLists(bytes * MEMORY_FRACTIONS.keyLists, openScratch)
    this.markLists = new SpillLists(bytes * MEMORY_FRACTIONS.markLists, openScratch)
    this.marks = new OffsetMarks(this.markLists)
    this.cleaner = new TransactionCleaner(options.transactions ?? NO_TRANSACTIONS)
    this.sequences = new ProducerSequences(options.producers, this.marks, bytes * MEMORY_FRACTIONS.producers)
  }

  /** The bytes written to new segments and to scratch files. */
  get writtenBytes(): number {
    return this.rewrittenBytes + this.keyLists.spilledBytes + this.markLists.spilledBytes
  }

  /** Reads a range, with pauses. Each read's memory is reused once the caller asks for the next. */
  async *reads(range: SegmentRange): AsyncGenerator<{ readonly from: Offset; readonly read: LogReadResult }> {
    for (let { from } = range; from < range.to;) {
      const read = await this.log.read({ from, below: range.to, maxBytes: COMPACTION_READ_BYTES })
      if (read.bytes === 0) throw new StoreError('offset-out-of-range', `nothing at offset ${from}`)
      this.readBytes += read.bytes
      await this.options.pause?.()
      yield { from, read }
      from = read.next
      read.release?.()
    }
  }

  /** Deletes the scratch files. */
  async close(): Promise<void> {
    await Promise.all([this.keyLists.close(), this.markLists.close()])
  }
}
