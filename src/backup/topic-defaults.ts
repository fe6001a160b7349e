// The broker defaults for the topic configs that decide which records are deleted or rejected. Static broker configs are not in the
// metadata, so a backup records these defaults and a restore compares them with the target cluster's.

import { compareLongs } from '../base/config/parse.ts'
import { ConfigSource, describeTopicConfigs } from '../base/config/resolve.ts'
import { type TopicConfigName, topicConfigs } from '../base/config/topic-configs.ts'
import { KafkaError, throwIfError } from '../client/client-error.ts'
import type { Cluster, NodeInfo } from '../client/cluster.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import { describeConfigs } from '../protocol/messages/describe-configs.ts'

const BROKER = 4

/** By topic config name, in the topic config's unit. */
export type TopicDefaults = ReadonlyMap<string, string>

type Choice = (a: string, b: string) => string

const larger: Choice = (a, b) => (compareLongs(a, b) >= 0 ? a : b)
/** Picks the longer retention. A negative value means no limit. */
const longer: Choice = (a, b) => (Number(a) < 0 ? a : Number(b) < 0 ? b : larger(a, b))
const first: Choice = (a) => a
const common: Choice = (a, b) =>
  parseCleanupPolicies(a)
    .filter((policy) => parseCleanupPolicies(b).includes(policy))
    .join(',')

export const parseCleanupPolicies = (text: string): string[] =>
  text
    .split(',')
    .map((policy) => policy.trim())
    .filter((policy) => policy !== '')

/** When nodes disagree on a default, these functions pick the value that loses the least data. */
const SAFER = {
  'cleanup.policy': common,
  'retention.ms': longer,
  'retention.bytes': longer,
  'local.retention.ms': longer,
  'local.retention.bytes': longer,
  'delete.retention.ms': larger,
  'min.compaction.lag.ms': larger,
  'max.compaction.lag.ms': larger,
  'max.message.bytes': larger,
  'message.timestamp.type': first,
  'message.timestamp.before.max.ms': larger,
  'message.timestamp.after.max.ms': larger,
  'min.insync.replicas': larger,
} as const satisfies Partial<Record<TopicConfigName, Choice>>

export type BackedUpTopicDefaultName = keyof typeof SAFER
export const BACKED_UP_TOPIC_DEFAULTS = Object.keys(SAFER) as readonly BackedUpTopicDefaultName[]

/** The names of the broker configs that supply the defaults of `BACKED_UP_TOPIC_DEFAULTS`. */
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
    BACKED_UP_TOPIC_DEFAULTS.map((name) => [name, ofNodes.map((one) => one.get(name)!).reduce(SAFER[name])]),
  )
}
