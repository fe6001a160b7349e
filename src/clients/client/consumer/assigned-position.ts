// A consumer's state in one partition: its position, the log that the position refers to, and when that needs a check.

import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { Cluster } from '../cluster.ts'
import type { ConsumeStartPosition, TopicPartition } from '../partition-offsets.ts'
import { LogHistory } from '../reader/log-history.ts'
import { isOtherTopic, type LogIdentity, type LogReader, type PositionInLog } from '../reader/log-reader.ts'
import { hasReferenceChanged } from '../reader/readded-partition.ts'

/** How long the other partitions are read unchecked after partition 0 has not responded. */
const REFERENCE_PAUSE_MS = 3_000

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
    return isOtherTopic(this.topicId, topicId)
  }

  /** Whether the position needs a check before it is fetched from a leader of this epoch. */
  isInDoubt(cluster: Cluster, leaderEpoch: number): boolean {
    if (this.isReplacedBy(cluster.topic(this.topic)?.topicId)) return false
    return !(this.history ?? LogHistory.INTACT).covers(leaderEpoch) || this.#changedReference(cluster) !== undefined
  }

  /** Ties the position to the log that has just served it. */
  adopt(cluster: Cluster, topicId: string): void {
    if (topicId !== ZERO_UUID) this.topicId = topicId
    this.isRemoved = false
    this.history ??= LogHistory.INTACT
    if (this.partition === 0 || this.reference !== undefined) return
    const { epoch = -1 } = cluster.leaderOf(this.topic, 0) ?? {}
    if (epoch >= 0) this.reference = { epoch, wasIntact: this.history.covers(0) }
  }

  /** Asks what partition 0 has lost, if it has a new epoch. */
  async askReference(cluster: Cluster, reader: LogReader): Promise<PositionInLog['reference']> {
    const { reference } = this
    const leader = this.#changedReference(cluster)
    if (reference === undefined || leader === undefined) return undefined
    const losses = await reader.referenceLosses(this.topic, reference.epoch, leader)
    if (losses === undefined) reference.notBeforeMs = cluster.env.clock.monotonicMs() + REFERENCE_PAUSE_MS
    return losses && { losses, wasIntact: reference.wasIntact }
  }

  /** Partition 0's leader, if it is to be asked. */
  #changedReference(cluster: Cluster): ReturnType<Cluster['leaderOf']> {
    const { reference } = this
    if (reference === undefined) return undefined
    const leader = cluster.leaderOf(this.topic, 0)
    if (leader === undefined || !hasReferenceChanged(reference.epoch, leader.epoch)) return undefined
    return (reference.notBeforeMs ?? 0) <= cluster.env.clock.monotonicMs() ? leader : undefined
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
