// The history of the transaction workload's clients. Times are simulated milliseconds, and partitions are identified by name.

import type { EndTxnResult, RecordToProduce } from '../../client/producer.ts'
import type { Batch, FetchedRecord } from '../../client/fetch.ts'

export interface PartitionWrite extends RecordToProduce {
  readonly partition: string
  /** For an output record, the offset of the input record that it was derived from. */
  readonly source?: number
}

export interface Transaction {
  readonly id: string
  readonly transactionalId: string
  readonly version: 1 | 2
  readonly producerId: number
  readonly producerEpoch: number
  /** The input partition that this transactional id consumes. */
  readonly input: string
  readonly writes: PartitionWrite[]
  /** The tokens of the records that this transaction consumed. */
  readonly reads: string[]
  /** The input offset that the transaction committed, with its id as the offset's metadata. */
  offset?: number
  /** The EndTxn request. Undefined if the producer crashed or stopped before sending it. */
  asked?: { readonly outcome: 'commit' | 'abort'; readonly atMs: number }
  told?: { readonly result: EndTxnResult; readonly atMs: number }
}

/** A successful InitProducerId. */
export interface InitProducerIdResult {
  readonly producerId: number
  readonly producerEpoch: number
  readonly atMs: number
}

/** A read_committed fetch. */
export interface ReadCommittedFetch {
  readonly partition: string
  readonly reader: string
  readonly from: number
  readonly nextOffset: number
  readonly entries: readonly FetchedRecord[]
  readonly lastStableOffset: number
  readonly highWatermark: number
  readonly atMs: number
}

/** The result of a ListOffsets request for the last stable offset. */
export interface StableOffsetObservation {
  readonly partition: string
  readonly offset: number
  readonly sentMs: number
  readonly atMs: number
}

/** The result of an OffsetFetch request. */
export interface OffsetFetchObservation {
  readonly partition: string
  /** The committed offset, or -1 if there is none. */
  readonly offset: number
  readonly transaction: string
  readonly requireStable: boolean
  readonly sentMs: number
  /** The output partition's high watermark, fetched after this response arrived. */
  readonly outputEnd?: number
}

export interface PartitionLog {
  readonly batches: readonly Batch[]
  /** DeleteRecords may have removed the records below this offset. */
  readonly trimmedBelow: number
}

export interface History {
  readonly transactions: Transaction[]
  readonly grants: InitProducerIdResult[]
  readonly reads: ReadCommittedFetch[]
  readonly stableOffsets: StableOffsetObservation[]
  readonly offsets: OffsetFetchObservation[]
  /** The full logs of the partitions that are not compacted. */
  readonly logs: Map<string, PartitionLog>
  /** For each compacted partition, what a read_committed consumer read from start to end after the last transaction. */
  readonly tables: Map<string, readonly FetchedRecord[]>
}

export const emptyHistory = (): History => ({
  transactions: [],
  grants: [],
  reads: [],
  stableOffsets: [],
  offsets: [],
  logs: new Map(),
  tables: new Map(),
})
