// Keeps a redrive from writing to the wrong topic after a restore. If a queue was restored under a new name, its dead
// letters still name the old topic, which may be in use.
//
// A restore keeps offsets. So this checks whether the queue that owns the dead-letter
// topic has the failed job at the dead letter's original offset.

import { defaultDeadLetterTopic } from '#foundation/base/features/queue-terms.ts'
import { readCompanionTopics } from '../admin/companions.ts'
import { KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { findOffsets } from '../partition-offsets.ts'
import type { DeadLetterOrigin, RecordContent } from './dead-letter.ts'
import { deadLetterTopicsBySource } from './dead-letter-topics.ts'
import { findTopic, hasSameKeyAndValue, readOriginals } from './originals.ts'

export class RenamedQueueCheck {
  readonly #cluster: Cluster
  readonly #groupId: string
  readonly #deadLetterTopic: string
  readonly #problems = new Map<string, Promise<string | undefined>>()

  constructor(cluster: Cluster, of: { readonly groupId: string; readonly deadLetterTopic: string }) {
    this.#cluster = cluster
    this.#groupId = of.groupId
    this.#deadLetterTopic = of.deadLetterTopic
  }

  /**
   * Says why the user must choose the target, if so. The first dead letter of a topic decides for all. Throws
   * KafkaError, RequestError.
   */
  problemOf(origin: DeadLetterOrigin, job: RecordContent): Promise<string | undefined> {
    return this.#problems.getOrInsertComputed(origin.topic, () => unlessUnknown(this.#check(origin, job)))
  }

  async #check(origin: DeadLetterOrigin, job: RecordContent): Promise<string | undefined> {
    const letters = this.#deadLetterTopic
    const ofGroup = await unlessUnknown(deadLetterTopicsBySource(this.#cluster, this.#groupId))
    if (ofGroup?.get(origin.topic) === letters) return undefined
    const companions = await readCompanionTopics(this.#cluster, [letters])
    // A renamed queue has its old name among its sources, which makes it a source of the dead letters too.
    const isFormerName = companions
      .ownersOf(letters)
      .some(({ owner }) => companions.sourcesOf(owner).includes(origin.topic))
    if (!isFormerName && companions.sourcesOf(letters).includes(origin.topic)) return undefined
    for (const { topic, owner } of companions.ownersOf(letters)) {
      if (topic !== letters || !companions.isQueue(owner) || !(await this.#hasHad(owner, origin, job))) continue
      return (
        `it names the topic ${origin.topic}, but ${letters} belongs to the queue ${owner}, as after a restore with --rename: ` +
        `choose with --to ${owner} or --to ${origin.topic}`
      )
    }
    return undefined
  }

  /**
   * Whether the queue has the job at that offset. If retention has deleted the offset, the answer is yes only if the
   * dead-letter topic is named after the queue.
   */
  async #hasHad(topic: string, { partition, offset }: DeadLetterOrigin, job: RecordContent): Promise<boolean> {
    if (partition >= ((await findTopic(this.#cluster, topic))?.partitions.length ?? 0)) return false
    const [start] = await findOffsets(this.#cluster, [{ topic, partition, at: 'beginning' }])
    if (offset < start!.offset) return this.#deadLetterTopic === defaultDeadLetterTopic(topic)
    for await (const read of readOriginals(this.#cluster, { topic, partition }, [offset])) {
      if (read.kind === 'found') return hasSameKeyAndValue(read.record, job)
    }
    return false
  }
}

/**
 * Ignores a denied request and an unknown group. This check must not require further ACLs, and the group need not be a
 * share group.
 */
function unlessUnknown<T>(request: Promise<T>): Promise<T | undefined> {
  return request.catch((error: unknown) => {
    if (error instanceof KafkaError && /_AUTHORIZATION_FAILED$|^GROUP_ID_NOT_FOUND$/.test(error.error)) return undefined
    throw error
  })
}
