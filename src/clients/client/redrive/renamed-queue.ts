// The dead letters of a queue that was restored under a new name still name the old topic, which may be in use. They
// count as the new queue's if its former sources prove the rename, and the old topic has no part in their dead-letter
// topic. Otherwise a redrive makes the user choose if the queue has the failed job, which a restore keeps at its offset.
//
// A dead letter may also be forged, to have the redrive read or write a topic with the operator's ACLs.

import { defaultDeadLetterTopic, FORMER_SOURCES_CONFIG, redriveTopicOf } from '#foundation/base/features/queue-terms.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import { readCompanionTopics } from '../admin/companions.ts'
import { describeConfig } from '../admin/configs.ts'
import { describeTopics } from '../admin/topics.ts'
import { KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { findOffsets } from '../partition-offsets.ts'
import { type DeadLetterOrigin, parseDeadLetter, type RecordContent } from './dead-letter.ts'
import { deadLetterTopicsBySource } from './dead-letter-topics.ts'
import { findTopic, hasSameKeyAndValue, readOriginals } from './originals.ts'
import { RedriveProgress } from './redrive-progress.ts'

export class RenamedQueueCheck {
  readonly #cluster: Cluster
  readonly #groupId: string
  readonly #deadLetterTopic: string
  readonly #problems = new Map<string, Promise<string | undefined>>()
  /** Both by the old name. */
  readonly #newNames = new Map<string, Promise<string | undefined>>()
  readonly #formerProgress = new Map<string, Promise<RedriveProgress>>()
  readonly #foreign = new Map<string, Promise<boolean>>()

  constructor(cluster: Cluster, of: { readonly groupId: string; readonly deadLetterTopic: string }) {
    this.#cluster = cluster
    this.#groupId = of.groupId
    this.#deadLetterTopic = of.deadLetterTopic
  }

  /**
   * Parses a dead letter of that partition, with the present name of its queue. A job that failed in the old name's
   * default group has failed in the new one's too, unless it was redriven. Throws KafkaError, RequestError.
   */
  async originOf(partition: number, record: LogRecord): Promise<DeadLetterOrigin | undefined> {
    const origin = parseDeadLetter(record)
    if (origin === undefined || defaultDeadLetterTopic(origin.topic) === this.#deadLetterTopic) return origin
    const topic = await this.#newNames.getOrInsertComputed(origin.topic, (name) => unlessUnknown(this.#newNameOf(name)))
    if (topic === undefined) return origin
    if (topic !== this.#groupId || !origin.groups.includes(origin.topic)) return { ...origin, topic }
    const progress = await this.#formerProgress.getOrInsertComputed(origin.topic, (name) => this.#progressOf(name))
    const isPending = progress.skipDone(partition, record.offset) === record.offset
    return { ...origin, topic, groups: isPending ? [...origin.groups, topic] : origin.groups }
  }

  async #newNameOf(name: string): Promise<string | undefined> {
    const [cluster, letters] = [this.#cluster, this.#deadLetterTopic]
    // Finding the owners reads the configs of all topics, which the usual case must not cost.
    const configs = await describeConfig(cluster, { type: 'topic', name: letters })
    const isCopy = configs.some((config) => config.name === FORMER_SOURCES_CONFIG && config.value)
    if (!isCopy && (await findTopic(cluster, name)) !== undefined) return undefined
    const companions = await readCompanionTopics(cluster, [letters])
    const owners = new Set(companions.ownersOf(letters).flatMap(({ topic, owner }) => (topic === letters ? owner : [])))
    const renamed = [...owners].filter((owner) => companions.sourcesOf(owner).includes(name))
    return renamed.length === 1 && !(owners.has(name) && companions.has(name)) ? renamed[0] : undefined
  }

  async #progressOf(groupId: string): Promise<RedriveProgress> {
    const [cluster, progressTopic] = [this.#cluster, redriveTopicOf(this.#deadLetterTopic)]
    const deadLetterTopic = (await describeTopics(cluster, [this.#deadLetterTopic]))[0]!
    const progress = new RedriveProgress({ groupId, deadLetterTopic, progressTopic })
    if ((await findTopic(cluster, progressTopic)) !== undefined) await progress.load(cluster, false)
    return progress
  }

  /**
   * Says why the user must choose the target, if so. The first dead letter of a topic decides for all. Throws
   * KafkaError, RequestError.
   */
  problemOf(origin: DeadLetterOrigin, job: RecordContent): Promise<string | undefined> {
    return this.#problems.getOrInsertComputed(origin.topic, () => unlessUnknown(this.#check(origin, job)))
  }

  /** Whether the share group reads other topics, and the dead-letter topic has never been this topic's. */
  isForeign(topic: string): Promise<boolean> {
    return this.#foreign.getOrInsertComputed(topic, async () => {
      const ofGroup = await unlessUnknown(deadLetterTopicsBySource(this.#cluster, this.#groupId))
      if (ofGroup === undefined || ofGroup.size === 0 || ofGroup.has(topic)) return false
      const companions = await unlessUnknown(readCompanionTopics(this.#cluster, [this.#deadLetterTopic]))
      return companions?.sourcesOf(this.#deadLetterTopic).includes(topic) !== true
    })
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
    if (!(await this.isForeign(origin.topic))) return undefined
    return `it names the topic ${origin.topic}, which the group does not read: choose its target with --to`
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
