// Reads a range of a log, and passes an index entry for each of its keyed records to a sink.

import { asOffset } from '#foundation/base/brand.ts'
import { STEP_BYTES, type Turns } from '#foundation/env/turns.ts'
import { AbortedBatchFilter } from '#foundation/records/aborted-batch-filter.ts'
import * as header from '#foundation/records/batch-header.ts'
import { STORED_UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { checkAllRecordsRead } from '#foundation/records/filter.ts'
import { BadBatchError, clampRecordOffsetDelta, openRecordCursor } from '#foundation/records/read.ts'
import { readLocalOrRemote } from '#kafka/partition/whole-log.ts'
import { INDEX_ENTRY_WORDS, setEntryOffset, writeIndexDigest } from './entry.ts'
import type { IndexedReplica, KeyIndexDefinition } from './ports.ts'

const RECORDS_PER_STEP = 16

export interface KeySink {
  /** Set for a range below the last stable offset. Above it, the outcome of transactions is not known. */
  readonly skipsAborted: boolean
  /** The scan ends without a further call once this returns false. */
  isCurrent(): boolean
  /** Returns false if it has no room, which ends the scan. `entry` is valid only during the call. */
  put(entry: Int32Array): boolean
  /** Compaction has removed records here, perhaps because of later records that the sink has not seen. */
  onGap(): void
  /** The batch that ends at `to` has records that can't be decoded. */
  onUndecodable(to: number): void
  /** All records below `to` have been passed. */
  onProgress(to: number, bytes: number): void
}

export interface IndexScan {
  readonly replica: IndexedReplica
  readonly definition: KeyIndexDefinition
  readonly from: number
  readonly below: number
  readonly maxBytes: number
  readonly turns: Turns
}

/** Scans one read of the log. Resolves to `full` if the sink ran out of room. Fails as reads of the log do. */
export async function scanIndexKeys(scan: IndexScan, sink: KeySink): Promise<'full' | 'read'> {
  const { replica, maxBytes, turns } = scan
  const from = asOffset(scan.from)
  const read = await readLocalOrRemote(replica, { from, below: asOffset(scan.below), maxBytes })
  try {
    if (!sink.isCurrent()) return 'read'
    if (read.next <= from) throw new Error(`there is nothing to read at offset ${from}, below ${scan.below}`)
    const skipsAborted = sink.skipsAborted && !scan.definition.ignoresTransactions
    const aborted = new AbortedBatchFilter(skipsAborted ? await replica.stable.abortedOf(from, read) : [])
    let next: number = from
    for (const chunk of read.chunks) {
      for (const at of header.batchPositionsIn(chunk)) {
        if (!sink.isCurrent()) return 'read'
        const [records, bytes] = [header.recordCountAt(chunk, at), header.batchBytesAt(chunk, at)]
        if (header.baseOffsetAt(chunk, at) > next || records <= header.lastOffsetDeltaAt(chunk, at)) sink.onGap()
        const isSkipped = aborted.isAborted(chunk, at) || header.isControlAt(chunk, at) || records === 0
        const fullAt = isSkipped ? undefined : scanBatch(chunk, at, scan, sink)
        next = fullAt ?? header.nextOffsetAt(chunk, at)
        sink.onProgress(next, bytes)
        if (fullAt !== undefined) return 'full'
        if (turns.spend(bytes / STEP_BYTES + records / RECORDS_PER_STEP)) await turns.take(0)
      }
    }
    return 'read'
  } finally {
    read.release?.()
  }
}

const entry = new Int32Array(INDEX_ENTRY_WORDS)

/** Returns the offset of the record for which the sink had no room, if any. */
function scanBatch(bytes: Uint8Array, at: number, { definition, from }: IndexScan, sink: KeySink): number | undefined {
  const baseOffset = header.baseOffsetAt(bytes, at)
  try {
    const cursor = openRecordCursor(bytes, at, STORED_UNCOMPRESSED_BYTES_MAX)
    let records = 0
    for (let delta = -1; cursor.next(); records++) {
      delta = clampRecordOffsetDelta(cursor, records, delta, bytes, at)
      const offset = baseOffset + delta
      if (offset < from) continue
      for (const key of definition.keysOf(cursor)) {
        writeIndexDigest(key, entry)
        setEntryOffset(entry, 0, offset, cursor.valueBytes < 0)
        if (!sink.put(entry)) return offset
      }
    }
    checkAllRecordsRead(cursor, records, bytes, at)
  } catch (error) {
    // Only a restore or a link can append such a batch.
    if (!(error instanceof BadBatchError)) throw error
    sink.onUndecodable(header.nextOffsetAt(bytes, at))
  }
  return undefined
}
