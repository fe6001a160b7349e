// The types of a history: the client operations of a fault injection run and their results. The simulator and
// real-process runs both record this format, so they share the checkers. Topic names carry an incarnation number
// (`orders#2`), so a recreated topic counts as a different topic.

import type { TopicPartition } from '#clients/client/partition-offsets.ts'

/**
 * `ok`: the client received success. `fail`: the operation definitely did not happen. `indeterminate`: it may have
 * happened, or may still happen.
 */
export type CallOutcome = 'ok' | 'fail' | 'indeterminate'

/**
 * An operation's interval in logical time. `invoked` and `completed` come from one counter over all events of a run.
 */
export interface OperationSpan {
  readonly process: string
  readonly invoked: number
  /** Infinity if the operation never completed. */
  readonly completed: number
  readonly invokedMs: number
}

export interface SentRecord extends TopicPartition {
  /** Unique in the history. */
  readonly value: string
  /** The checksum of key and value, if the recorder knows it. */
  readonly crc?: number
  readonly outcome: CallOutcome
  /** -1 if the broker did not return an offset. */
  readonly offset: number
}

export interface ObservedRecord extends TopicPartition {
  readonly offset: number
  readonly value: string
  readonly crc?: number
  readonly producerId?: number
}

export interface ProduceHistoryOperation extends OperationSpan {
  readonly kind: 'produce'
  readonly acks: 'all' | 1 | 0
  /** True if a retry never writes a duplicate. */
  readonly idempotent: boolean
  /** True if records for one partition are written in send order, even with retries. */
  readonly ordered: boolean
  readonly records: readonly SentRecord[]
}

export interface PollOperation extends OperationSpan {
  readonly kind: 'poll'
  /** The consumer's group, if any. A member's assignment may change between polls. */
  readonly group?: string
  readonly records: readonly ObservedRecord[]
}

/** A consumer seeks to these positions. The order checks do not compare reads before the seek with reads after it. */
export interface AssignOperation extends OperationSpan {
  readonly kind: 'assign'
  readonly positions: readonly (TopicPartition & {
    /** Undefined if the broker chooses the position. */
    readonly from: number | undefined
  })[]
}

export interface OffsetCommitOperation extends OperationSpan {
  readonly kind: 'commit'
  readonly group: string
  /** True if the client may have sent the commit more than once, so an earlier attempt may still take effect later. */
  readonly retried: boolean
  readonly outcome: CallOutcome
  readonly positions: readonly (TopicPartition & { readonly offset: number })[]
}

/** A fetch of a group's committed offsets. An offset of -1 means that none is committed. */
export interface CommittedOffsetsRead extends OperationSpan {
  readonly kind: 'committed'
  readonly group: string
  readonly positions: readonly (TopicPartition & { readonly offset: number })[]
}

/** A DeleteRecords request for the records below `offset`. An offset of Infinity means all committed records. */
export interface DeleteRecordsOperation extends OperationSpan, TopicPartition {
  readonly kind: 'trim'
  readonly offset: number
  readonly outcome: CallOutcome
  /** The log start offset in the response, or -1 unless the outcome is `ok`. */
  readonly logStart: number
}

/** Marks the moment from which retention may delete the topic's records. */
export interface RetentionEnabledEvent extends OperationSpan {
  readonly kind: 'expiring'
  readonly topic: string
}

/** A write to a register: anything that holds one value at a time, such as a config or whether a topic exists. */
export interface RegisterWrite extends OperationSpan {
  readonly kind: 'write'
  readonly register: string
  readonly value: string
  readonly retried: boolean
  readonly outcome: CallOutcome
}
export interface RegisterRead extends OperationSpan {
  readonly kind: 'read'
  readonly register: string
  readonly value: string
  /** True if a possibly lagging replica served the read, so any earlier value is valid. */
  readonly stale?: boolean
}

/** A topic was or may have been deleted, so its records may be missing from then on. */
export interface DeleteTopicOperation extends OperationSpan {
  readonly kind: 'delete'
  readonly topic: string
  readonly outcome: CallOutcome
}

export interface ListTopicsOperation extends OperationSpan {
  readonly kind: 'list'
  readonly topics: readonly string[]
  /** True if a possibly lagging replica served the listing. */
  readonly stale?: boolean
}

export interface HighWatermarkRead extends OperationSpan, TopicPartition {
  readonly kind: 'end'
  readonly highWatermark: number
}

/** Checksums of complete batches as they were served. */
export interface BatchBytesRead extends OperationSpan, TopicPartition {
  readonly kind: 'bytes'
  readonly batches: readonly {
    readonly offset: number
    readonly last: number
    /** The checksum of the entire batch, including its header. */
    readonly crc: number
  }[]
}

export interface ProducerIdAssigned extends OperationSpan {
  readonly kind: 'identity'
  readonly producerId: number
  readonly producerEpoch: number
}

/**
 * The final read: a new consumer reads the entire partition after all faults are repaired and the cluster has settled.
 */
export interface FinalRead extends OperationSpan, TopicPartition {
  readonly kind: 'final'
  readonly logStart: number
  readonly highWatermark: number
  readonly records: readonly ObservedRecord[]
}

export type HistoryOperation =
  | ProduceHistoryOperation
  | PollOperation
  | AssignOperation
  | OffsetCommitOperation
  | CommittedOffsetsRead
  | DeleteRecordsOperation
  | RetentionEnabledEvent
  | RegisterWrite
  | RegisterRead
  | DeleteTopicOperation
  | ListTopicsOperation
  | HighWatermarkRead
  | BatchBytesRead
  | ProducerIdAssigned
  | FinalRead

/** The operations of a run, in order of invocation. */
export type History = readonly HistoryOperation[]

export function historyPartitionName({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`
}
