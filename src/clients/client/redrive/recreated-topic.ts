// Keeps a redrive from sending the failed records of a deleted topic to a new topic of the same name (decision 0237).

import { describeTopics } from '../admin/topics.ts'
import type { Cluster, TopicInfo } from '../cluster.ts'
import { clientPartitionKey, findOffsets } from '../partition-offsets.ts'
import type { DeadLetter } from './dead-letter-scan.ts'
import type { RedriveSource } from './originals.ts'

export class RecreatedTopicCheck {
  readonly #cluster: Cluster
  readonly #deadLetterTopic: string
  #deadLetterTopicId: string | undefined
  /** By `clientPartitionKey`. */
  readonly #endOffsets = new Map<string, Promise<number>>()

  constructor(cluster: Cluster, deadLetterTopic: string) {
    this.#cluster = cluster
    this.#deadLetterTopic = deadLetterTopic
  }

  /**
   * Says why the user must choose the target, if so. `topic` is the one that has the name of the dead letter's source
   * now. Throws KafkaError, RequestError.
   */
  async problemOf(letter: DeadLetter, source: RedriveSource, topic: TopicInfo): Promise<string | undefined> {
    if (!(await this.#isOfAnotherTopic(letter, source, topic))) return undefined
    return (
      `it seems to be from an earlier topic named ${topic.name}, which was deleted: ` +
      `send it with --to ${topic.name}, or trim ${this.#deadLetterTopic}`
    )
  }

  async #isOfAnotherTopic(letter: DeadLetter, source: RedriveSource, topic: TopicInfo): Promise<boolean> {
    const { partition, offset, topicIds } = letter.origin!
    if (topicIds?.source === topic.topicId) return false
    this.#deadLetterTopicId ??= (await describeTopics(this.#cluster, [this.#deadLetterTopic]))[0]!.topicId
    const isReplaced = topicIds?.deadLetters === this.#deadLetterTopicId
    // A topic that was restored on its own has a new id, but also the record from before the failure.
    if (source.kind === 'original') return isReplaced && source.content.timestampMs > letter.timestampMs
    if (isReplaced || (source.kind === 'copy' && source.isOffsetReused) || partition >= topic.partitions.length)
      return true
    const place = { topic: topic.name, partition }
    const endOffset = this.#endOffsets.getOrInsertComputed(clientPartitionKey(place), async () => {
      const [end] = await findOffsets(this.#cluster, [{ ...place, at: 'end' }])
      return end!.offset
    })
    return offset >= (await endOffset)
  }
}
