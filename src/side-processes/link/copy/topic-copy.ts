// A cluster link's state for one topic, from when this process claims it until it loses or releases it. The destination
// rejects the writes of earlier generations.

import { initialPartitionLink } from '#foundation/base/features/topic-link.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { LinkChangeRequest } from '../link-state.ts'
import type { LinkedTopic, DestinationTopicSettings } from '../link-types.ts'
import { PartitionCopyState } from './partition-copy.ts'

/** Kafka's default of `delete.retention.ms`. */
const DELETE_RETENTION_MS = 86_400_000

export class TopicCopyState {
  /** The link state right after the claim. */
  readonly link: LinkedTopic
  /** Differs from the stored id if the source has since been upgraded to topic ids. */
  readonly sourceTopicId: string
  readonly clock: Clock
  /** The monotonic time since which source records may have been waiting to be copied. */
  readonly behindSinceMs: number
  readonly partitions: PartitionCopyState[] = []
  plan: DestinationTopicSettings | undefined
  /** True if the source has partitions that the destination lacks. */
  lacksPartitions = false
  /** True once this process has stopped copying the topic. */
  isDropped = false
  /**
   * True once the destination has a stored warning that the source may have re-created the topic (`UnconfirmedTopics`).
   */
  isStoredAsUnconfirmed = false
  deleteRetentionMs = DELETE_RETENTION_MS
  mayBeCompacted = true
  #sequence = 0
  #copiedUpToMs = -Infinity

  constructor(link: LinkedTopic, sourceTopicId: string, clock: Clock) {
    this.link = link
    this.sourceTopicId = sourceTopicId
    this.clock = clock
    const behindMs = link.reportedAtMs - Math.max(link.caughtUpAtMs, link.createdAtMs)
    this.behindSinceMs = clock.monotonicMs() - behindMs
  }

  /** Reads the source's topic configs that the record path needs. */
  learn({ configs }: DestinationTopicSettings): void {
    this.mayBeCompacted = configs['cleanup.policy']?.includes('compact') === true
    this.deleteRetentionMs = Number(configs['delete.retention.ms'] ?? DELETE_RETENTION_MS)
  }

  /** The lag of the slowest partition that has not stopped, or -1 if this process has not caught up yet. */
  get lagMs(): number {
    const running = this.partitions.filter(({ isStopped }) => !isStopped)
    if (running.length > 0 && !this.lacksPartitions) {
      const upToMs = running.reduce((min, copy) => Math.min(min, copy.copiedUpToMs), Infinity)
      this.#copiedUpToMs = Math.max(this.#copiedUpToMs, upToMs)
    }
    return this.#copiedUpToMs === -Infinity ? -1 : Math.ceil(this.clock.monotonicMs() - this.#copiedUpToMs)
  }

  /** Whether this process or an earlier one has completed the initial copy. */
  get hasCaughtUp(): boolean {
    return this.link.caughtUpAtMs >= 0 || this.#copiedUpToMs > -Infinity
  }

  /** The topic's current link state, as the next progress report would store it. */
  get state(): LinkedTopic {
    const { link, lagMs, partitions } = this
    const reportedAtMs = this.clock.nowMs()
    return {
      ...link,
      reportedAtMs,
      partitionCount: partitions.length,
      caughtUpAtMs: lagMs < 0 ? link.caughtUpAtMs : reportedAtMs - lagMs,
      partitions: new Map(partitions.map(({ state }) => [state.index, state])),
    }
  }

  /** Returns the new partitions. */
  growTo(count: number): PartitionCopyState[] {
    const from = this.partitions.length
    for (let index = from; index < count; index++) {
      this.partitions.push(new PartitionCopyState(this, this.link.partitions.get(index) ?? initialPartitionLink(index)))
    }
    return this.partitions.slice(from)
  }

  /** Starts the next AlterLinks change for this topic, with the generation for fencing and the next sequence number. */
  nextChange(action: number): LinkChangeRequest {
    const { name, topicId, generation } = this.link
    return { action, name, topicId, generation, sequence: ++this.#sequence }
  }
}
