// Finds the changes of a group's configs that turn its dead letters off, for the command line, including
// `chronik apply`, and the HTTP API. Without a dead letter that has its key and value, a failed record is gone once its
// topic deletes it. A group may also inherit its dead-letter topic from a queue.

import { deadLetterListOf } from '#foundation/base/config/topic/queue-configs.ts'
import { DEAD_LETTER_TOPICS_CONFIG, QUEUE_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { findShareOffsets } from '../share/admin-share-offsets.ts'
import { configsOfTopics } from './configs.ts'
import { briefly } from './deletion-amounts.ts'
import { findGroup } from './groups.ts'
import { listTopics } from './topics.ts'

const TOPIC_CONFIG = 'errors.deadletterqueue.topic.name'
const COPY_CONFIG = 'errors.deadletterqueue.copy.record.enable'
const OFF_VALUES = [
  [TOPIC_CONFIG, ''],
  [COPY_CONFIG, 'false'],
] as const

export const GROUP_DEAD_LETTER_CONFIGS: readonly string[] = [TOPIC_CONFIG, COPY_CONFIG, DEAD_LETTER_TOPICS_CONFIG]

export interface GroupConfigEdit {
  readonly groupId: string
  readonly overrides: ReadonlyMap<string, string>
  /** Null removes an override. */
  readonly changes: ReadonlyMap<string, string | null>
}

/** Reads the cluster's queues at most once, and only if a group may inherit its dead letters from one. */
export class DeadLetterRisks {
  readonly #cluster: Cluster
  #queues: Promise<ReadonlySet<string> | undefined> | undefined

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** Returns a reason for each kind of dead letter that the group has now, or may have, and loses. */
  async of({ groupId, overrides, changes }: GroupConfigEdit): Promise<string[]> {
    const lost: string[] = []
    for (const [name, off] of OFF_VALUES) {
      const [before, after] = [overrides.get(name), changes.get(name)].map((text) => text?.trim().toLowerCase())
      if (!changes.has(name) || (after ?? off) !== off || before === off) continue
      if (before !== undefined || (after !== undefined && (await this.#mayReadQueue(groupId)))) lost.push(name)
    }
    const [before, after] = [deadLetterListOf(overrides), deadLetterListOf(new Map([...overrides, ...changes]))]
    for (const source of new Set([...before.keys(), ...after.keys()])) {
      if (after.get(source)) continue
      const own = before.get(source) ?? overrides.get(TOPIC_CONFIG)?.trim()
      const wasOn = own === undefined ? await this.#mayReadQueue(groupId, source) : own !== ''
      if (wasOn) lost.push(`a topic for ${source} in ${DEAD_LETTER_TOPICS_CONFIG}`)
    }
    return lost.map((what) => `without ${what}, failed records may no longer be copied to a dead-letter topic`)
  }

  /** A group that does not exist yet may still come to read the records of a queue that does. */
  async #mayReadQueue(groupId: string, topic?: string): Promise<boolean> {
    // `briefly` gives undefined if the request fails or is slow.
    const queues = await (this.#queues ??= briefly(this.#cluster, possibleQueues(this.#cluster)))
    if (queues === undefined || (topic === undefined ? queues.size > 0 : queues.has(topic))) return true
    return (await briefly(this.#cluster, readsHiddenTopics(this.#cluster, groupId))) !== false
  }
}

/** The queues, and the topics whose configs the caller may not read. */
async function possibleQueues(cluster: Cluster): Promise<Set<string>> {
  const names = (await listTopics(cluster)).filter(({ internal }) => !internal).map(({ name }) => name)
  const queues = [...(await configsOfTopics(cluster, names))].filter(
    ([, entries]) =>
      entries instanceof KafkaError ||
      entries.some(({ name, value }) => name === QUEUE_CONFIG && value?.trim().toLowerCase() === 'true'),
  )
  return new Set(queues.map(([name]) => name))
}

/** A share group shows no offsets to a caller who may not describe its topics. */
async function readsHiddenTopics(cluster: Cluster, groupId: string): Promise<boolean> {
  if ((await findGroup(cluster, groupId))?.type !== 'share') return false
  return (await findShareOffsets(cluster, groupId)).length === 0
}
