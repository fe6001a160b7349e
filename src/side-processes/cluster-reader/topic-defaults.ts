// The broker defaults for the topic configs that decide which records are deleted or rejected. Static broker configs
// are not in the metadata, so a backup records these defaults and a restore compares them with the target cluster's.

import { ConfigSource, defaultsOfTopic, describeTopicConfigs } from '#foundation/base/config/resolve.ts'
import { type TopicConfigName, topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { topicPolicies } from '#foundation/base/config/topic/topic-policy.ts'
import { KafkaError, throwIfError } from '#clients/client/client-error.ts'
import type { Cluster, NodeInfo } from '#clients/client/cluster.ts'
import type { MetadataImage, TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { describeConfigs } from '#foundation/protocol/messages/describe-configs.ts'

const BROKER = 4

/** By topic config name, in the topic config's unit. */
export type TopicDefaults = ReadonlyMap<string, string>

/** The configs whose entry in `topicPolicies` has `safer`, a function that picks the value that loses less data. */
export type BackedUpTopicDefaultName = {
  [Name in TopicConfigName]: (typeof topicPolicies)[Name] extends { readonly safer: unknown } ? Name : never
}[TopicConfigName]
export const BACKED_UP_TOPIC_DEFAULTS = Object.entries(topicPolicies).flatMap(([name, policy]) =>
  'safer' in policy ? (name as BackedUpTopicDefaultName) : [],
)

export const BACKED_UP_BROKER_CONFIGS: readonly string[] = BACKED_UP_TOPIC_DEFAULTS.flatMap((name) =>
  topicConfigs[name].synonyms.map((synonym) => synonym.name),
)

/** Returns the topic defaults that these broker configs set. With `builtIn`, also includes the built-in defaults. */
export function topicDefaultsFromBroker(broker: ReadonlyMap<string, string>, builtIn: boolean): TopicDefaults {
  return new Map(
    describeTopicConfigs({ staticBroker: broker }, BACKED_UP_TOPIC_DEFAULTS)
      .filter(({ source }) => builtIn || source !== ConfigSource.default)
      .map(({ name, value }) => [name, value ?? '']),
  )
}

/**
 * The defaults that applied to a backed-up topic. They may differ from the nodes' if the topic has deletion protection,
 * which records the defaults that it started with.
 */
export function defaultsOfBackedUpTopic(
  { brokerConfigs }: Pick<MetadataImage, 'brokerConfigs'>,
  topic: Pick<TopicImage, 'configs'> | undefined,
  ofNodes: TopicDefaults,
): TopicDefaults {
  const dynamicDefaultBroker = brokerConfigs.get('') ?? new Map<string, string>()
  return topic === undefined ? ofNodes : defaultsOfTopic(topic.configs, ofNodes, { dynamicDefaultBroker })
}

/** Needs DescribeConfigs on the cluster. Throws KafkaError, RequestError. */
export async function readTopicDefaults(cluster: Cluster, node: NodeInfo): Promise<TopicDefaults> {
  const connection = await cluster.connectionTo(node)
  const { results } = await connection.request(describeConfigs, () => ({
    resources: [{ resourceType: BROKER, resourceName: String(node.id), configurationKeys: BACKED_UP_BROKER_CONFIGS }],
  }))
  const [result] = results
  const what = `configs of node ${node.id}`
  if (result === undefined) throw new KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR, what)
  throwIfError(result.errorCode, what, result.errorMessage)
  const set = result.configs.flatMap(({ name, value, configSource }) =>
    value === null || configSource === ConfigSource.default ? [] : [[name, value] as const],
  )
  return topicDefaultsFromBroker(new Map(set), true)
}

/** Merges the defaults of one or more nodes, picking the value that loses the least data. */
export function mergeTopicDefaults(ofNodes: readonly TopicDefaults[]): TopicDefaults {
  return new Map(
    BACKED_UP_TOPIC_DEFAULTS.map((name) => [
      name,
      ofNodes.map((nodeDefaults) => nodeDefaults.get(name)!).reduce(topicPolicies[name].safer),
    ]),
  )
}
