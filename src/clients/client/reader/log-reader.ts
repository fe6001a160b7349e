// The reader that the consumer, the HTTP API and SQL share (decision 0236). `read` yields the committed batches at some
// positions, and `check` says what has happened to a log since a position was taken in it (law R17). A caller decides
// when to ask, where its metadata comes from, and how to react.

import type { NetAddress } from '#foundation/env/network.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { Cluster, ConnectionPoolKey } from '../cluster.ts'
import { fetchBatches, type FetchedBatches, type FetchRequestLimits } from '../consumer/fetch-request.ts'
import { clientPartitionKey, type TopicPartition } from '../partition-offsets.ts'
import { type CommittedBatches, committedBatchesOf } from './batch-walk.ts'
import { type CheckedPosition, type EpochSource, LogHistory } from './log-history.ts'
import { checkReadded, fetchReferenceLosses, type ReferenceLeader, type ReferenceLosses } from './readded-partition.ts'
import { EpochEndReader } from './truncation.ts'

/** The log that an offset refers to. Each part is undefined while it is unknown. */
export interface LogIdentity {
  readonly topicId: string | undefined
  /** The eras that the reader has seen in this log. After a loss, they show where the new log diverges. */
  readonly history?: LogHistory | undefined
}

export interface PositionInLog extends TopicPartition, LogIdentity {
  readonly offset: number
  /** The leader epoch of the batch before `offset`. Unlike a history, it also reveals an unclean election of Kafka (KIP-320). */
  readonly lastEpoch?: number | undefined
  /** What partition 0 has lost since the position was last checked, and whether this log was in era 0 then. */
  readonly reference?: { readonly losses: ReferenceLosses; readonly wasIntact: boolean } | undefined
}

/** A partition as the caller knows it now. It may leave out what it does not know, and then gets no change that needs it. */
export interface CurrentLog {
  readonly topicId: string | undefined
  /** `node` is undefined if the leader can't be reached. */
  readonly leader: { readonly node: NetAddress | undefined; readonly epoch: number }
  /** The replicas of a partition of the topic. */
  readonly replicasOf: (partition: number) => readonly number[]
  readonly logStart?: number | undefined
  /** The high watermark, if the position was once within it. */
  readonly end?: number | undefined
}

/** A reader that stood at `from` goes on at `to`. */
export type LogChange = { readonly from: number; readonly to: number } & (
  | { readonly kind: 'recreated' | 'trimmed' }
  /** The records from `uncertainFrom` up to `to` may differ from those that were read. Then `to` may equal `from`. */
  | { readonly kind: 'diverged'; readonly uncertainFrom?: number }
)

export interface LogCheck {
  /** The position in the current log. If that is trimmed, it is below the log start offset. */
  readonly offset: number
  readonly history: LogHistory
  /** At most one `recreated` or `diverged`, and then at most one `trimmed`. */
  readonly changes: readonly LogChange[]
}

export interface WantedRead extends TopicPartition {
  readonly offset: number
  /** The id of the topic in which `offset` was taken, if that is not `topicId`. */
  readonly takenIn?: string | undefined
  readonly topicId: string | undefined
  /** The epoch under which the position is valid. Any other leader refuses the fetch. -1 accepts every leader. */
  readonly leaderEpoch: number
}

export type LogRead =
  | ({ readonly kind: 'batches'; readonly fetched: FetchedBatches } & CommittedBatches)
  /** A leader has confirmed the new topic. */
  | { readonly kind: 'recreated' }
  /** The log was trimmed beyond the offset, or ends before it. */
  | { readonly kind: 'out-of-range' }
  /** The leader has no records ready, for example because it is reading them from tiered storage. */
  | { readonly kind: 'late' }
  | { readonly kind: 'refused'; readonly errorCode: number }

const isKnown = (topicId: string | undefined): boolean => topicId !== undefined && topicId !== ZERO_UUID

export const isOtherTopic = (a: string | undefined, b: string | undefined): boolean =>
  isKnown(a) && isKnown(b) && a !== b

export class LogReader {
  readonly #cluster: Cluster
  readonly #epochEnds: EpochEndReader
  /** The questions to partition 0 that are in flight, which the partitions of a topic share. */
  readonly #asking = new Map<string, Promise<ReferenceLosses | undefined>>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
    this.#epochEnds = new EpochEndReader(cluster)
  }

  /** Sends one fetch to one leader, and returns a result for each of `wanted`. Throws KafkaError, RequestError, BadBatchError. */
  async read(
    at: { readonly node: NetAddress; readonly lane: ConnectionPoolKey },
    wanted: readonly WantedRead[],
    limits: FetchRequestLimits,
  ): Promise<LogRead[]> {
    // Metadata may be stale, so only a fetch of the new topic's start proves that it exists.
    const asked = wanted.map((place) => (isOtherTopic(place.takenIn, place.topicId) ? { ...place, offset: 0 } : place))
    const answers = await fetchBatches(this.#cluster, at, asked, limits)
    return wanted.map((place): LogRead => {
      const fetched = answers.get(clientPartitionKey(place))
      if (fetched === undefined) return { kind: 'late' }
      const { errorCode } = fetched
      if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE)
        return { kind: 'refused', errorCode }
      if (isOtherTopic(place.takenIn, place.topicId)) return { kind: 'recreated' }
      if (errorCode !== ErrorCode.NONE) return { kind: 'out-of-range' }
      return { kind: 'batches', fetched, ...committedBatchesOf(fetched, place.offset) }
    })
  }

  /**
   * Finds where a position goes on. One without a history is taken as valid, and gets that of the log. A log in era 0 needs
   * no request, unless the position has `lastEpoch`. Throws KafkaError, such as FENCED_LEADER_EPOCH, and RequestError.
   */
  async check(position: PositionInLog, log: CurrentLog): Promise<LogCheck> {
    const from = position.offset
    const { end = Infinity, logStart = 0 } = log
    const leader = this.#epochEnds.sourceOf(position, log.leader)
    const changes: LogChange[] = []
    const isRecreated = isOtherTopic(position.topicId, log.topicId)
    let checked = await sharedPartOf(isRecreated ? startOf(position) : position, log, leader)
    const hasDiverged = checked.offset < from || checked.uncertainFrom !== undefined
    // A log that has shrunk without a new era tells nothing about its records.
    if (!hasDiverged && checked.offset > end) checked = { ...checked, offset: end, uncertainFrom: 0 }
    const { offset, history, ...doubt } = checked
    if (isRecreated) changes.push({ kind: 'recreated', from, to: 0 })
    else if (hasDiverged || from > end) changes.push({ kind: 'diverged', from, to: offset, ...doubt })
    if (offset < logStart) changes.push({ kind: 'trimmed', from: offset, to: logStart })
    return { offset, history, changes }
  }

  /** For `PositionInLog.reference`. Resolves with undefined if partition 0's leader does not respond, or has changed. */
  referenceLosses(topic: string, seenEpoch: number, leader: ReferenceLeader): Promise<ReferenceLosses | undefined> {
    const key = `${topic} ${seenEpoch} ${leader.epoch}`
    return this.#asking.getOrInsertComputed(key, () =>
      fetchReferenceLosses(this.#cluster, topic, seenEpoch, leader).finally(() => this.#asking.delete(key)),
    )
  }
}

const startOf = ({ topic, partition }: TopicPartition): PositionInLog => ({
  topic,
  partition,
  offset: 0,
  topicId: undefined,
})

/** How much of what the position has passed is in the leader's log, by each kind of evidence that the position has. */
async function sharedPartOf(position: PositionInLog, log: CurrentLog, leader: EpochSource): Promise<CheckedPosition> {
  const { partition, history, reference } = position
  const shared = await sharedByLastEpoch(position, leader)
  if (history === undefined) return { ...shared, history: await LogHistory.learn(leader) }
  const checked = { ...shared, ...(await history.check(shared.offset, leader)) }
  if (reference === undefined || partition === 0) return checked
  const places = { replicas: log.replicasOf(partition), referenceReplicas: log.replicasOf(0) }
  return checkReadded(checked, reference.losses, { leader, wasIntact: reference.wasIntact, ...places })
}

async function sharedByLastEpoch({ offset, lastEpoch = -1 }: PositionInLog, leader: EpochSource) {
  if (lastEpoch < 0) return { offset }
  const end = await leader.endOf(leader.epoch < 0 ? lastEpoch : Math.min(lastEpoch, leader.epoch))
  const shared = Math.min(offset, end.endOffset)
  // The leader lacks the epoch, and the reader does not know where that began.
  return end.epoch < lastEpoch ? { offset: shared, uncertainFrom: 0 } : { offset: shared }
}
