// What the clients of the transaction workload did and saw. Times are virtual milliseconds; partitions go by their names.

import type { EndResult, Write } from '../../client/producer.ts'
import type { Batch, Entry } from '../../client/fetch.ts'

export interface PlacedWrite extends Write {
  readonly partition: string
  /** Of an output record: the offset, in the transaction's input partition, of the record that it was made from. */
  readonly source?: number
}

export interface Transaction {
  readonly id: string
  readonly transactionalId: string
  readonly version: 1 | 2
  readonly producerId: number
  readonly producerEpoch: number
  /** The partition that its transactional id consumes. */
  readonly input: string
  readonly writes: PlacedWrite[]
  /** The tokens of the records that it consumed. */
  readonly reads: string[]
  /** The offset that it sent for its input, with its id as the metadata. */
  offset?: number
  /** Undefined: its producer crashed or stopped before EndTxn. */
  asked?: { readonly outcome: 'commit' | 'abort'; readonly atMs: number }
  told?: { readonly result: EndResult; readonly atMs: number }
}

/** A successful InitProducerId. */
export interface EpochGrant {
  readonly producerId: number
  readonly producerEpoch: number
  readonly atMs: number
}

/** A read_committed fetch. */
export interface Read {
  readonly partition: string
  readonly reader: string
  readonly from: number
  readonly nextOffset: number
  readonly entries: readonly Entry[]
  readonly lastStableOffset: number
  readonly highWatermark: number
  readonly atMs: number
}

/** ListOffsets for the last stable offset. */
export interface StableOffsetRead {
  readonly partition: string
  readonly offset: number
  readonly sentMs: number
  readonly atMs: number
}

/** OffsetFetch. */
export interface OffsetRead {
  readonly partition: string
  /** -1: there is none. */
  readonly offset: number
  readonly transaction: string
  readonly requireStable: boolean
  readonly sentMs: number
  /** The high watermark of the output, asked for after the response. */
  readonly outputEnd?: number
}

export interface PartitionLog {
  readonly batches: readonly Batch[]
  /** DeleteRecords may have removed what lies below. */
  readonly trimmedBelow: number
}

export interface History {
  readonly transactions: Transaction[]
  readonly grants: EpochGrant[]
  readonly reads: Read[]
  readonly stableOffsets: StableOffsetRead[]
  readonly offsets: OffsetRead[]
  /** Of the partitions that are not compacted. */
  readonly logs: Map<string, PartitionLog>
  /** Of the compacted partitions: what a read_committed consumer got from start to end, after the last transaction. */
  readonly tables: Map<string, readonly Entry[]>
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
