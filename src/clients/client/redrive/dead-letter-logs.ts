// Decides which of a redrive's done offsets still refer to the records of the dead-letter topic (law R17). After a loss,
// or in a topic that was created again, other dead letters have those offsets, and would never be redriven.

import type { LogRecord } from '#foundation/records/read.ts'
import { isTransient, KafkaError } from '../client-error.ts'
import type { Cluster, TopicInfo } from '../cluster.ts'
import { type EpochSource, LogHistory } from '../reader/log-history.ts'
import { EpochEndReader } from '../reader/truncation.ts'
import { findOffsets, groupByLeader } from '../partition-offsets.ts'
import { retryKafkaRequest } from '../retrying.ts'
import { readCommittedPage } from './committed-records.ts'

/** Done offsets of one partition, and what identifies their log. */
export interface LogEvidence {
  /** The id of the dead-letter topic. */
  readonly topicId: string
  /** Ascending pairs of a first offset and the offset after the last. */
  readonly done: readonly number[]
  /**
   * The timestamp of the last done record, which identifies the log if the topic's id has changed, as after a restore.
   */
  readonly lastTimestampMs: number
  /** The log's `LogHistory`. Releases up to 0.7.0 neither write nor read it. */
  readonly eras?:
    | readonly { readonly firstEpoch: number; readonly lastEpoch: number; readonly startOffset?: number | undefined }[]
    | undefined
}

/** The methods throw KafkaError and RequestError. */
export class DeadLetterLogs {
  readonly #cluster: Cluster
  readonly #topic: TopicInfo
  readonly #epochEnds: EpochEndReader

  constructor(cluster: Cluster, topic: TopicInfo) {
    this.#cluster = cluster
    this.#topic = topic
    this.#epochEnds = new EpochEndReader(cluster)
  }

  /** By partition. */
  histories(): Promise<LogHistory[]> {
    const learn = (partition: number) => this.#askLeader(partition, (leader) => LogHistory.learn(leader))
    return Promise.all(this.#topic.partitions.map((_, partition) => learn(partition)))
  }

  /**
   * Drops the done offsets whose records have been replaced, and returns undefined if none is left. The result's `eras`
   * are those of the present log, with what the evidence knows of its deleted records, or else absent.
   */
  async keepShared<T extends LogEvidence>(partition: number, evidence: T): Promise<T | undefined> {
    const { end, eras } = await this.#compare(partition, evidence)
    if (end >= evidence.done.at(-1)!) return { ...evidence, eras }
    const bounds = evidence.done.filter((bound) => bound < end)
    const done = bounds.length % 2 === 0 ? bounds : [...bounds, end]
    if (done.length === 0) return undefined
    const { timestampMs = -1 } = (await this.#recordAt(partition, done.at(-1)! - 1)) ?? {}
    return { ...evidence, eras, done, lastTimestampMs: timestampMs }
  }

  /** In doubt, `end` is the lower offset, because a second redrive of a dead letter is better than none. */
  async #compare(
    partition: number,
    { topicId, done, lastTimestampMs, eras = [] }: LogEvidence,
  ): Promise<{ readonly end: number } & Pick<LogEvidence, 'eras'>> {
    if (partition >= this.#topic.partitions.length) return { end: 0 }
    const end = done.at(-1)!
    const isLastUnchanged = async () => (await this.#recordAt(partition, end - 1))?.timestampMs === lastTimestampMs
    // A restored or linked topic has the same records under a new id, and in other epochs.
    if (topicId !== this.#topic.topicId) return { end: (await isLastUnchanged()) ? end : 0 }
    const known = eras.map((era) => ({ ...era, startOffset: era.startOffset }))
    const history = known.length > 0 ? new LogHistory(known) : LogHistory.INTACT
    const checked = await this.#askLeader(partition, (leader) => history.check(end, leader))
    const shared = checked.uncertainFrom ?? checked.offset
    // Without a history, the offsets may be from after the loss.
    if (shared < end && known.length === 0 && (await isLastUnchanged())) return { end }
    return { end: shared, eras: checked.history.eras }
  }

  #askLeader<T>(partition: number, ask: (leader: EpochSource) => Promise<T>): Promise<T> {
    const cluster = this.#cluster
    const place = { topic: this.#topic.name, partition }
    return retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
      try {
        await groupByLeader(cluster, [place])
        return await ask(this.#epochEnds.sourceOf(place, cluster.leaderOf(place.topic, partition)!))
      } catch (error) {
        if (error instanceof KafkaError || isTransient(error)) await cluster.refresh([place.topic])
        throw error
      }
    })
  }

  async #recordAt(partition: number, offset: number): Promise<LogRecord | undefined> {
    const [cluster, place] = [this.#cluster, { topic: this.#topic.name, partition }]
    const [start] = await findOffsets(cluster, [{ ...place, at: 'beginning' }])
    const [end] = await findOffsets(cluster, [{ ...place, at: 'end' }], undefined, 'read_committed')
    if (offset < start!.offset || offset >= end!.offset) return undefined
    return (await readCommittedPage(cluster, place, offset, offset + 1)).records[0]
  }
}
