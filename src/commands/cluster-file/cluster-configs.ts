// Reads and validates the `cluster` section of a cluster file. It holds the cluster-wide broker configs, from which
// topics inherit their defaults. A config's `source` is `node` if it was set dynamically for one broker.

import { allBrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { ConfigTable } from '#foundation/base/config/definition.ts'
import { canonicalConfigText, parseConfig } from '#foundation/base/config/parse.ts'
import { type TopicConfigName, topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { ACL_REACH } from '#foundation/base/features/acl-reach.ts'
import { describeConfig } from '#clients/client/admin/configs.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { readConfigValue } from './config-values.ts'
import type { BrokerConfigEntries } from './plan-context.ts'
import type { DeclaredConfigs } from './spec.ts'
import type { YamlValue } from './yaml-value.ts'

/** A throttle belongs to a running reassignment. */
const THROTTLE = /\.replication\.throttled\.rate$/

export const clusterConfigs: ConfigTable = Object.fromEntries(
  Object.entries(allBrokerConfigs).filter(([name, { dynamic }]) => dynamic === 'cluster-wide' && !THROTTLE.test(name)),
)

export const INHERITING_CONFIGS: ReadonlyMap<string, TopicConfigName> = new Map(
  Object.entries(topicConfigs).flatMap(([name, { synonyms }]) =>
    synonyms.map((synonym) => [synonym.name, name as TopicConfigName] as const),
  ),
)

/**
 * For each default of topics or dead letters: the broker configs that can set it, in the order of precedence. `scale`
 * converts a config's unit, such as hours, to that of the first.
 */
const DEFAULT_CHAINS = [
  ...Object.values(topicConfigs).map(({ synonyms }) => synonyms),
  ...Object.keys(clusterConfigs).flatMap((name) =>
    name.startsWith('errors.deadletterqueue.') ? [[{ name, scale: 1 }]] : [],
  ),
].filter((chain) => chain[0]?.scale === 1)

/** Settings that only a node's own configuration can have, and that its clients notice. */
const NODE_SETTINGS: ReadonlySet<string> = new Set([
  'allow.everyone.if.no.acl.found',
  'auto.create.topics.enable',
  'default.replication.factor',
  'delete.topic.enable',
  'num.partitions',
  'offsets.retention.minutes',
  'producer.id.expiration.ms',
  'transaction.max.timeout.ms',
  'transactional.id.expiration.ms',
])
/** The defaults and bounds of groups, and how principals are named. */
const NODE_SETTING_PREFIXES = /^group\.(?!initial\.)|^chronik\.oauth\./

/** Unlike a topic's, the name must be one of this version's, because another could be that of a secret. */
export function readClusterConfigValue(name: string, value: YamlValue): string | null {
  if (THROTTLE.test(name)) throw value.error(`${name} belongs to a reassignment, so a cluster file can't hold it`)
  if (Object.hasOwn(allBrokerConfigs, name) && !Object.hasOwn(clusterConfigs, name)) {
    throw value.error(`${name} can't be changed for a running cluster; set it in each node's configuration`)
  }
  return readConfigValue(clusterConfigs, name, value, true)
}

/** The dynamic defaults of all brokers. A secret has no value. Throws KafkaError, RequestError. */
export async function readClusterDefaults(cluster: Cluster): Promise<Map<string, string | null>> {
  const entries = await describeConfig(cluster, { type: 'broker', name: '' })
  const own = entries.filter(({ name, source }) => source === 'default of all nodes' && !THROTTLE.test(name))
  return new Map(own.map(({ name, value }) => [name, value]))
}

/** The defaults that an export would have, from the nodes' files or set dynamically. Throws KafkaError, RequestError. */
export async function readChosenDefaults(
  cluster: Cluster,
  brokers: readonly BrokerConfigEntries[],
): Promise<[name: string, value: string | null][]> {
  const fromFiles = [...commonStaticDefaults(brokers)].filter(([name, value]) => !isBuiltInValue(name, value))
  // Applying an export must not change another cluster's `chronik.acl.reach`, which decides how far a Deny extends.
  return [...new Map([...fromFiles, ...(await readClusterDefaults(cluster))])].filter(([name]) => name !== ACL_REACH)
}

/** Whether this version accepts the value as a cluster-wide default. */
export const isClusterConfig = (name: string, value: string | null): boolean =>
  value !== null && Object.hasOwn(clusterConfigs, name) && parseConfig(name, clusterConfigs[name]!, value).ok

/**
 * The defaults of topics and dead letters that every broker has from its file or flags, in the unit of the topic
 * config.
 */
export function commonStaticDefaults(brokers: readonly BrokerConfigEntries[]): Map<string, string> {
  const common = DEFAULT_CHAINS.flatMap((chain) => {
    const { name } = chain[0]!
    const values = new Set(
      brokers.map((broker) => {
        const synonym = chain.find((synonym) => isSet(broker, synonym.name))
        const { value, source } = broker.get(synonym?.name ?? '') ?? {}
        if (source !== 'file or flags') return undefined
        return canonicalConfigText(
          clusterConfigs[name],
          synonym!.scale === 1 ? value! : String(BigInt(value!) * BigInt(synonym!.scale)),
        )
      }),
    )
    const [value] = values
    return values.size === 1 && value !== undefined ? [[name, value] as const] : []
  })
  return new Map(common)
}

/** For the declared defaults that do not apply everywhere, even once the cluster has them. */
export function shadowedDefaultWarnings(declared: DeclaredConfigs, brokers: readonly BrokerConfigEntries[]): string[] {
  return [...declared].flatMap(([name, { at, value }]) => {
    if (brokers.some((broker) => broker.get(name)?.source === 'node'))
      return `${at}: some nodes keep a value of their own for ${name}`
    const chain = DEFAULT_CHAINS.find((chain) => chain.some((synonym) => synonym.name === name)) ?? []
    const earlier = chain.slice(
      0,
      chain.findIndex((synonym) => synonym.name === name),
    )
    const winner = earlier.find((synonym) =>
      declared.has(synonym.name)
        ? declared.get(synonym.name)!.value !== null
        : brokers.some((broker) => isSet(broker, synonym.name)),
    )
    return value === null || winner === undefined ? [] : `${at}: ${name} has no effect while ${winner.name} is set`
  })
}

function isSet(broker: BrokerConfigEntries, name: string): boolean {
  const { value = null, source } = broker.get(name) ?? {}
  return value !== null && source !== 'built in'
}

function isBuiltInValue(name: string, value: string): boolean {
  const definition = Object.hasOwn(allBrokerConfigs, name) ? allBrokerConfigs[name] : undefined
  return (
    definition !== undefined &&
    canonicalConfigText(definition, value) === canonicalConfigText(definition, definition.defaultText)
  )
}

/** The settings, as `name=value`, that shape what clients see, but that `exported` does not stand for. */
export function unexportedNodeSettings(
  brokers: readonly BrokerConfigEntries[],
  exported: ReadonlyMap<string, string>,
): string[] {
  const common = commonStaticDefaults(brokers)
  const chainOf = (name: string) => DEFAULT_CHAINS.find((chain) => chain.some((synonym) => synonym.name === name))
  const settings = brokers.flatMap((broker) =>
    [...broker.values()].filter(({ name, value, source }) => {
      if (value === null || THROTTLE.test(name)) return false
      if (source === 'node') return true
      if (source !== 'file or flags' || isBuiltInValue(name, value)) return false
      const first = chainOf(name)?.[0]!.name
      if (first === undefined) return NODE_SETTINGS.has(name) || NODE_SETTING_PREFIXES.test(name)
      return !exported.has(first) && !(common.has(first) && isBuiltInValue(first, common.get(first)!))
    }),
  )
  return [...new Set(settings.map(({ name, value }) => `${name}=${value}`))].toSorted()
}
