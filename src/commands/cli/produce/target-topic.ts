// Looks up the partition count and the configs of a topic that `chronik produce` writes to or copies from.

import { topicConfigTexts } from '#foundation/base/config/topic/deletion-risks.ts'
import type { TopicConfigTexts } from '#foundation/base/config/topic/topic-policy.ts'
import { createTopics } from '#foundation/protocol/messages/create-topics.ts'
import { describeConfig } from '#clients/client/admin/configs.ts'
import { callController, describeTopics } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'

type Configs = readonly { readonly name: string; readonly value: string | null }[]

/** Undefined if the topic does not exist, or the user may not describe it. Throws RequestError. */
export async function fetchPartitionCount(cluster: Cluster, topic: string): Promise<number | undefined> {
  return (await describeTopics(cluster, [topic]).catch(undefinedIfRefused))?.[0]?.partitions.length
}

/** Undefined if the topic does not exist, or the user may not read them. Throws RequestError. */
export async function fetchConfigs(cluster: Cluster, topic: string): Promise<TopicConfigTexts | undefined> {
  return textsOf(await describeConfig(cluster, { type: 'topic', name: topic }).catch(undefinedIfRefused))
}

function textsOf(configs: Configs | null | undefined): TopicConfigTexts | undefined {
  return configs?.length ? topicConfigTexts((config) => configs.find(({ name }) => name === config)?.value) : undefined
}

/** A topic that may be created only by its first record. Until then, it is what the cluster would make it. */
export class DestinationTopic {
  readonly #cluster: Cluster
  readonly name: string

  constructor(cluster: Cluster, name: string) {
    this.#cluster = cluster
    this.name = name
  }

  /** Undefined if the user can't write to the topic anyway. */
  async partitionCount(): Promise<number | undefined> {
    return (await fetchPartitionCount(this.#cluster, this.name)) ?? (await this.#ifCreated())?.numPartitions
  }

  /** Undefined if the user may not read them. */
  async configs(): Promise<TopicConfigTexts | undefined> {
    return (await fetchConfigs(this.#cluster, this.name)) ?? textsOf((await this.#ifCreated())?.configs)
  }

  async #ifCreated() {
    const topic = { name: this.name, numPartitions: -1, replicationFactor: -1, assignments: [], configs: [] }
    const request = { topics: [topic], timeoutMs: this.#cluster.requestTimeoutMs, validateOnly: true }
    const { topics } = await callController(this.#cluster, true, (connection) =>
      connection.request(createTopics, () => request),
    )
    return topics.find(({ errorCode, numPartitions }) => errorCode === 0 && numPartitions > 0)
  }
}

export function undefinedIfRefused(error: unknown): undefined {
  if (error instanceof KafkaError) return undefined
  throw error
}
