// A consumer's state in one partition: its position, and the log that the position refers to.

import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { ConsumeStartPosition, TopicPartition } from '../partition-offsets.ts'
import type { LogHistory } from './log-history.ts'

/** The log that an offset refers to. Each part is undefined while it is unknown. */
export interface LogIdentity {
  readonly topicId: string | undefined
  /** The eras that the reader has seen in this log. After a loss, they show where the new log diverges (law R17). */
  readonly history?: LogHistory | undefined
}

export interface AssignedPartition extends TopicPartition {
  readonly from: ConsumeStartPosition
  /** The log that `from` refers to. By default, the first that the consumer reads. */
  readonly log?: LogIdentity | undefined
  /** The partition is newer than the reader, so the reader has missed whatever lies before `from`. */
  readonly isNew?: boolean
}

/** Each assignment creates a new object, so that late responses for an old one are recognized. */
export class AssignedPosition implements TopicPartition, LogIdentity {
  readonly topic: string
  readonly partition: number
  from: ConsumeStartPosition
  /** The next offset to fetch; undefined until `from` is resolved. */
  position: number | undefined
  /** The offset after the last record that `poll` returned. */
  consumed: number | undefined
  /** The high watermark from the last fetch response, or -1 before the first. */
  highWatermark = -1
  lastStableOffset = -1
  topicId: string | undefined
  history: LogHistory | undefined
  /**
   * Partition 0's leader epoch at the last check, and whether this log was in era 0 then. A partition that was lost and
   * added again keeps its topic id and restarts in era 0, so only a new era of partition 0 reveals that the position
   * refers to another log (`readded-partition.ts`).
   */
  reference: { readonly epoch: number; readonly wasIntact: boolean; notBeforeMs?: number } | undefined
  /**
   * The position that was given up, while its replacement is looked up. The offsets between the two are reported as
   * skipped. It is 0 for a new partition or log, because the reader should have seen all of its records.
   */
  leftAt: number | undefined
  /** Whether the consumer has reported that the topic no longer has this partition. */
  isRemoved = false
  /** True while a request is in flight, or its result waits for `poll`. */
  fetching = false
  notBeforeMs = 0

  constructor({ topic, partition, from, log, isNew }: AssignedPartition) {
    this.topic = topic
    this.partition = partition
    this.from = from
    this.topicId = log?.topicId === ZERO_UUID ? undefined : log?.topicId
    this.history = log?.history
    if (isNew === true) this.leftAt = 0
    if (typeof from === 'object' && 'offset' in from) this.startAt(from.offset)
  }

  startAt(offset: number): void {
    this.position = offset
    this.consumed = offset
  }

  isReplacedBy(topicId: string | undefined): boolean {
    return this.topicId !== undefined && topicId !== undefined && topicId !== ZERO_UUID && topicId !== this.topicId
  }

  restartIn(topicId: string | undefined): void {
    this.topicId = topicId
    this.history = this.reference = undefined
    this.from = 'beginning'
    this.position = undefined
    this.consumed = 0
    this.leftAt = 0
    this.highWatermark = this.lastStableOffset = -1
    this.isRemoved = false
  }
}
