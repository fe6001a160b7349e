// Takes cuts for a backup or a cluster link, each with the matching group offsets.
//
// OffsetFetch can't return the offsets as of a cut. So the caller first makes a reading, and this class replays
// `__consumer_offsets` to compute the changes from the reading to the cut.

import { crc32c } from '#foundation/base/crc32c.ts'
import { ClientError, isTransient, KafkaError, RequestError, throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { Isolation } from '#clients/client/consumer/consumer-options.ts'
import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import { fetchFromLeader } from '#clients/client/consumer/leader-fetch.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { type CutOutcome, takeCut } from '#clients/client/transactions/take-cut.ts'
import { OFFSETS_TOPIC } from '#kafka/controller/metadata/metadata-image.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import * as header from '#foundation/records/batch-header.ts'
import type { Cut } from '#foundation/records/cut.ts'
import { isCompactedAt } from '#foundation/records/filter.ts'
import { BadBatchError } from '#foundation/records/read.ts'
import { type OffsetChange, OffsetsReplay } from './offsets-replay.ts'

/** Longer than an election takes. */
const LIST_TIMEOUT_MS = 5_000

export interface PartitionOfTopicId {
  readonly topicId: string
  readonly partition: number
}

export type CutFailure = Exclude<CutOutcome, { readonly kind: 'closed' }>

export interface CutWithOffsets {
  readonly kind: 'closed'
  readonly cut: Cut
  /** What turns the reading into the offsets of the cut. */
  readonly changes: readonly OffsetChange[]
  /** The partitions whose offsets a transaction has written since this object was created. */
  readonly inputs: readonly PartitionOfTopicId[]
}

interface FollowedLog {
  readonly replay: OffsetsReplay
  next: number
}

/** Thrown when the offsets log lacks records that have not been replayed. */
class ReplayInterrupted extends Error {
  override readonly name = 'ReplayInterrupted'
}

export class CutTaker {
  readonly #cluster: Cluster
  readonly #inputs = new Map<string, PartitionOfTopicId>()
  /** By partition. Empty while the topic does not exist. */
  #logs: FollowedLog[] = []
  #startedMs: number | undefined

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /**
   * `take` needs a reading of the offsets that began at this monotonic time or later. Undefined if `start` must be
   * called first.
   */
  get startedMs(): number | undefined {
    return this.#startedMs
  }

  async start(): Promise<CutFailure | undefined> {
    try {
      this.#logs = (await this.#ends('read_committed')).map((next) => this.#newLog(next))
      this.#startedMs = this.#cluster.env.clock.monotonicMs()
      return undefined
    } catch (error) {
      return this.#failureOf(error)
    }
  }

  /**
   * The reading must have ended before this call. Calls must not overlap. `staleGroups` are the groups whose commits
   * the reading may lack.
   */
  async take(readingBeganMs: number, staleGroups?: ReadonlySet<string>): Promise<CutWithOffsets | CutFailure> {
    try {
      const endsBeforeHold = await this.#ends('read_uncommitted')
      const outcome = await takeCut(this.#cluster)
      if (outcome.kind !== 'closed') return outcome
      const { cut } = outcome
      // Without `__transaction_state` there has been no transaction, so there is nothing to replay.
      if (cut.stateTopicId === null) this.#logs = endsBeforeHold.map((next) => this.#newLog(next))
      else await this.#replayToEnds(endsBeforeHold)
      const nowMs = this.#cluster.env.clock.monotonicMs()
      const changes = this.#logs.map(({ replay }, partition) =>
        replay.changesAt({ cut, endBeforeHold: endsBeforeHold[partition] ?? 0, readingBeganMs, nowMs, staleGroups }),
      )
      if (changes.includes(undefined)) {
        return { kind: 'failed', reason: "a group's offset depends on a transaction that is still open" }
      }
      return { kind: 'closed', cut, changes: changes.flatMap((some) => some!), inputs: [...this.#inputs.values()] }
    } catch (error) {
      return this.#failureOf(error)
    }
  }

  /** Forgets the inputs in all other topics, which have been deleted. */
  keepOnly(topicIds: ReadonlySet<string>): void {
    for (const [key, { topicId }] of this.#inputs) if (!topicIds.has(topicId)) this.#inputs.delete(key)
  }

  #newLog(next: number): FollowedLog {
    const replay = new OffsetsReplay(({ topicId, partition }) => {
      this.#inputs.set(fetchPositionKey({ topicId, partition }), { topicId, partition })
    })
    return { replay, next }
  }

  /** A leader confirms its leadership before it responds, so no earlier commit lies beyond these offsets. */
  async #ends(isolation: Isolation): Promise<number[]> {
    const { topics } = await this.#cluster.refresh([OFFSETS_TOPIC])
    const topic = topics.find(({ name }) => name === OFFSETS_TOPIC)
    if (topic === undefined || topic.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
      if (this.#logs.length === 0) return []
      throw new ReplayInterrupted(`a node does not know ${OFFSETS_TOPIC}`)
    }
    throwIfError(topic.errorCode, `topic ${OFFSETS_TOPIC}`)
    const wanted = topic.partitions.map((_, partition) => ({ topic: OFFSETS_TOPIC, partition, at: 'end' as const }))
    return (await findOffsets(this.#cluster, wanted, LIST_TIMEOUT_MS, isolation)).map(({ offset }) => offset)
  }

  async #replayToEnds(endsBeforeHold: readonly number[]): Promise<void> {
    const ends = await this.#ends('read_uncommitted')
    while (this.#logs.length < ends.length) this.#logs.push(this.#newLog(0))
    // Wait for all, so that no fetch of a failed attempt overlaps the next attempt.
    const results = await Promise.allSettled(
      ends.map((end, partition) => this.#replay(partition, end, endsBeforeHold[partition] ?? 0)),
    )
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }

  async #replay(partition: number, end: number, endBeforeHold: number): Promise<void> {
    const log = this.#logs[partition]!
    const name = `${OFFSETS_TOPIC}-${partition}`
    if (end < log.next) throw new ReplayInterrupted(`${name} lost records`)
    while (log.next < end) {
      const wanted = { topic: OFFSETS_TOPIC, partition, offset: log.next }
      const { bytes } = await fetchFromLeader(this.#cluster, wanted, { isolation: 'read_uncommitted' })
      for (let at = 0, size; (size = header.completeBatchSizeAt(bytes, at)) !== undefined; at += size) {
        if (crc32c(bytes.subarray(at + header.ATTRIBUTES_FIELD_POS, at + size)) !== header.crcAt(bytes, at)) {
          throw new BadBatchError(`the batch at offset ${log.next} of ${name} has a wrong CRC`)
        }
        if (header.baseOffsetAt(bytes, at) !== log.next || isCompactedAt(bytes, at)) {
          throw new ReplayInterrupted(`${name} was compacted before it was read`)
        }
        log.replay.add(bytes, at)
        log.next = header.nextOffsetAt(bytes, at)
      }
      log.replay.prune({ endBeforeHold, nowMs: this.#cluster.env.clock.monotonicMs() })
      if (log.next === wanted.offset) throw new KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE, `fetch of ${name}`)
    }
  }

  /** Rethrows an error that indicates a bug. */
  #failureOf(error: unknown): CutFailure {
    const kinds = [KafkaError, RequestError, ClientError, ReplayInterrupted, BadBatchError, ProtocolError]
    if (!(error instanceof Error) || !kinds.some((kind) => error instanceof kind)) throw error
    if (!isTransient(error)) this.#startedMs = undefined
    return error instanceof KafkaError && error.error === 'TOPIC_AUTHORIZATION_FAILED'
      ? { kind: 'denied', reason: `this user needs the Read ACL on topic ${OFFSETS_TOPIC}` }
      : { kind: 'failed', reason: error.message }
  }
}
