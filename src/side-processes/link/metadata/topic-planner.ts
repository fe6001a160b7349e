// Computes each topic's plan for a cluster link: the settings of its copy, from its configs in the source and the
// destination's defaults.

import { readTopicDefaults } from '#side-processes/cluster-reader/topic-defaults.ts'
import { LINK_STATE_TOPIC } from '#foundation/base/features/link-status.ts'
import { configsOfTopics } from '#clients/client/admin/configs.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import type { DestinationTopicSettings } from '../link-types.ts'
import {
  type DestinationClusterSettings,
  usesTiering,
  translateConfigs,
  type TranslatedTopicConfigs,
} from './config-translation.ts'
import { type LinkClusters, type LinkScope, withAclHint } from './scope.ts'

/** How long the destination's topic defaults are cached, because they take several requests. */
const REUSE_MS = 60_000

type PlannedLink = LinkClusters & Pick<LinkScope, 'topicSelection'>
type TopicPlan = (DestinationTopicSettings & TranslatedTopicConfigs) | string

export class TopicPlanner {
  readonly #clusters: PlannedLink
  #known: { readonly defaults: DestinationClusterSettings['defaults']; readonly untilMs: number } | undefined

  constructor(clusters: PlannedLink) {
    this.#clusters = clusters
  }

  /**
   * Returns a plan for each topic, or a string that says why it cannot be linked. Deleted topics are left out. Throws
   * LinkError, KafkaError, RequestError.
   */
  async plan(topics: readonly { readonly name: string }[]): Promise<Map<string, TopicPlan>> {
    const { source, destination, topicSelection } = this.#clusters
    const described = await configsOfTopics(
      source,
      topics.map(({ name }) => name),
    )
    await topicSelection?.refresh()
    const readable = [...described.values()].filter((entries) => Array.isArray(entries))
    const destinationFacts = {
      defaults: await this.#defaults(),
      hasTieredStorage: readable.some(usesTiering) && (await hasTieredStorage(destination)),
    }
    return new Map(
      Array.from(described, ([name, entries]): [string, TopicPlan] => {
        const translation =
          entries instanceof KafkaError ? unreadableReason(entries) : translateConfigs(entries, destinationFacts)
        if (typeof translation === 'string') return [name, translation]
        const configs = topicSelection?.withFormerSources(name, translation.configs) ?? translation.configs
        // Do not copy the source's replication factor: a Raft group of two tolerates no failure.
        return [name, { ...translation, configs, replicationFactor: -1 }]
      }),
    )
  }

  async #defaults(): Promise<DestinationClusterSettings['defaults']> {
    const { destination } = this.#clusters
    const nowMs = destination.env.clock.monotonicMs()
    if (this.#known === undefined || nowMs >= this.#known.untilMs) {
      const read = retryKafkaRequest(destination, { timeoutMs: destination.requestTimeoutMs }, async () => {
        const { nodes } = await destination.refresh([])
        const asked = nodes.map((node) => readTopicDefaults(destination, node))
        // Succeed if any node responds, so that a node that is down does not block linking.
        await Promise.any(asked).catch(() => Promise.all(asked))
        return (await Promise.allSettled(asked)).flatMap((result) =>
          result.status === 'fulfilled' ? [result.value] : [],
        )
      })
      const defaults = await withAclHint('DescribeConfigs on this cluster', read)
      this.#known = { defaults, untilMs: nowMs + REUSE_MS }
    }
    return this.#known.defaults
  }
}

const unreadableReason = ({ error }: KafkaError): string =>
  error === 'TOPIC_AUTHORIZATION_FAILED'
    ? 'the link needs the DescribeConfigs ACL on it in the source'
    : `the source does not return its configs (${error})`

async function hasTieredStorage(destination: Cluster): Promise<boolean> {
  const configs = { 'remote.storage.enable': 'true', 'cleanup.policy': 'delete' }
  try {
    await createTopic(
      destination,
      { name: `${LINK_STATE_TOPIC}_probe`, partitions: 1, configs },
      { validateOnly: true },
    )
    return true
  } catch (error) {
    if (error instanceof KafkaError && error.error === 'INVALID_CONFIG') return false
    throw error
  }
}
