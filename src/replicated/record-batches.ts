// The records of a log that state machines replay, batch by batch.

import { asOffset, type Offset } from '../base/brand.ts'
import {
  batchesIn,
  int16At,
  isControlAt,
  isTransactionalAt,
  nextOffsetAt,
  NO_PRODUCER_ID,
  producerIdAt,
} from '../records/batch-header.ts'
import { type LogRecord, recordsOf } from '../records/read.ts'

export interface RecordBatch {
  readonly records: readonly LogRecord[]
  /** The producer whose transaction the batch belongs to, or ends; -1 outside transactions. */
  readonly producerId: number
  /** Set if the batch is a transaction marker. */
  readonly marker: 'commit' | 'abort' | undefined
  /** The offset after the batch. */
  readonly next: Offset
}

/** By the type in a control record's key, which follows its int16 version. */
const MARKERS = ['abort', 'commit'] as const

/** Control batches hold no records of a state machine, but they take offsets: they come out empty. Throws BadBatchError. */
export function readRecordBatches(batches: Uint8Array): RecordBatch[] {
  const read: RecordBatch[] = []
  for (const at of batchesIn(batches)) {
    const isControl = isControlAt(batches, at)
    const records = [...recordsOf(batches, at)]
    read.push({
      records: isControl ? [] : records,
      producerId: isTransactionalAt(batches, at) ? producerIdAt(batches, at) : NO_PRODUCER_ID,
      marker: isControl ? markerOf(records[0]) : undefined,
      next: asOffset(nextOffsetAt(batches, at)),
    })
  }
  return read
}

/** Compaction may have emptied the batch. */
function markerOf(record: LogRecord | undefined): RecordBatch['marker'] {
  const key = record?.key ?? null
  return key === null || key.length < 4 ? undefined : MARKERS[int16At(key, 2)]
}
