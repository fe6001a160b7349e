// Asks leaders where their epochs end (OffsetForLeaderEpoch), for the rule in `log-history.ts`. After a rollback every
// partition needs that, so the questions of one event loop turn share requests.

import type { NetAddress } from '#foundation/env/network.ts'
import { nextTurn } from '#foundation/env/turns.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ResponseOf } from '#foundation/protocol/message.ts'
import { offsetForLeaderEpoch } from '#foundation/protocol/messages/offset-for-leader-epoch.ts'
import { KafkaError, throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { formatBrokerAddress } from '../connection.ts'
import { byTopic, type TopicPartition } from '../partition-offsets.ts'
import type { EpochSource } from './log-history.ts'

/** The records of a partition from offset `to` on were lost after the consumer had fetched up to `from`. */
export interface Truncation extends TopicPartition {
  readonly from: number
  readonly to: number
  /** Present if the consumer may have missed the records from here up to `to`. Then `to` may equal `from`. */
  readonly uncertainFrom?: number
  /** May accompany `uncertainFrom`. The records below it are deleted, so they can't be read again. */
  readonly logStart?: number
}

/** Describes the offsets in doubt, and names only those that can still be read. */
export function describeDoubt(from: number, to: number, logStart: number): string {
  const first = Math.max(from, logStart)
  const range = to === first + 1 ? `offset ${first}` : `offsets ${first} to ${to - 1}`
  const stored = first < to ? [`${range} may now hold records that were not read`] : []
  const deleted = from < logStart ? ['records that have since been deleted may not have been read'] : []
  return [...stored, ...deleted].join(', and ')
}

/** Small enough that one request does not block a leader for long. */
const PARTITIONS_PER_REQUEST = 100

interface Question extends TopicPartition {
  readonly currentLeaderEpoch: number
  readonly leaderEpoch: number
}

interface Batch {
  readonly questions: Question[]
  readonly response: Promise<ResponseOf<typeof offsetForLeaderEpoch>>
}

export class EpochEndReader {
  readonly #cluster: Cluster
  /** The requests that are not sent yet, by node. */
  readonly #open = new Map<string, Batch>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** Its `endOf` throws KafkaError, such as FENCED_LEADER_EPOCH if the leader has changed, and RequestError. */
  sourceOf(
    { topic, partition }: TopicPartition,
    leader: { readonly node: NetAddress | undefined; readonly epoch: number },
  ) {
    const endOf: EpochSource['endOf'] = async (leaderEpoch) => {
      if (leader.node === undefined) throw new KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, `${topic}-${partition}`)
      const { topics } = await this.#ask(leader.node, {
        topic,
        partition,
        leaderEpoch,
        currentLeaderEpoch: leader.epoch,
      })
      const end = topics.find((found) => found.topic === topic)?.partitions.find((at) => at.partition === partition)
      const what = `end of leader epoch ${leaderEpoch} in ${topic}-${partition}`
      throwIfError(end?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, what)
      // No question is above the leader's epoch, so this leader has not appended its epoch start yet.
      if (end!.endOffset < 0) throw new KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE, what)
      return { epoch: end!.leaderEpoch, endOffset: end!.endOffset }
    }
    return { epoch: leader.epoch, endOf }
  }

  #ask(node: NetAddress, question: Question): Batch['response'] {
    const key = formatBrokerAddress(node)
    const batch = this.#open.getOrInsertComputed(key, () => {
      const questions: Question[] = []
      return { questions, response: this.#send(node, questions) }
    })
    if (batch.questions.push(question) === PARTITIONS_PER_REQUEST) this.#open.delete(key)
    return batch.response
  }

  async #send(node: NetAddress, questions: readonly Question[]): Batch['response'] {
    await nextTurn(this.#cluster.env.timers)
    const key = formatBrokerAddress(node)
    if (this.#open.get(key)?.questions === questions) this.#open.delete(key)
    const connection = await this.#cluster.connectionTo(node)
    const topics = byTopic(questions).map(([topic, partitions]) => ({ topic, partitions }))
    return connection.request(offsetForLeaderEpoch, () => ({ replicaId: -1, topics }))
  }
}
