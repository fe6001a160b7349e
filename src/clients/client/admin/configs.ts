// Admin client for the configs of topics, brokers and groups: describes and alters them.

import { ErrorCode, isRetriable } from '#foundation/protocol/error-codes.ts'
import { describeConfigs } from '#foundation/protocol/messages/describe-configs.ts'
import { incrementalAlterConfigs } from '#foundation/protocol/messages/incremental-alter-configs.ts'
import { listConfigResources } from '#foundation/protocol/messages/list-config-resources.ts'
import { KafkaError, throwIfError } from '../client-error.ts'
import { callController } from './topics.ts'
import type { Cluster } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { retryKafkaRequest } from '../retrying.ts'

export interface ConfigResource {
  readonly type: 'topic' | 'broker' | 'broker-logger' | 'group'
  /** A topic name, a group id or a node id. An empty node id means the cluster-wide default. */
  readonly name: string
}

export interface ConfigEntry {
  readonly name: string
  /** Null for a sensitive config. */
  readonly value: string | null
  readonly readOnly: boolean
  readonly isDefault: boolean
  readonly source: ConfigOrigin
}

export type ConfigOrigin =
  | 'unknown'
  | 'topic'
  | 'group'
  | 'node'
  | 'default of all nodes'
  | 'file or flags'
  | 'built in'

/** Indexed by Kafka's `ConfigSource` number. */
const SOURCES: readonly ConfigOrigin[] = [
  'unknown',
  'topic',
  'node',
  'default of all nodes',
  'file or flags',
  'built in',
  'unknown',
  'unknown',
  'group',
]
export const CONFIG_RESOURCE_TYPES = { topic: 2, broker: 4, 'broker-logger': 8, group: 32 } as const
const SET = 0
const DELETE = 1
const RESOURCES_AT_ONCE = 200

/** Returns the resource's configs, sorted by name. Throws KafkaError, RequestError. */
export function describeConfig(cluster: Cluster, resource: ConfigResource, only?: string): Promise<ConfigEntry[]> {
  return callController(cluster, true, (connection) => describeConfigAt(connection, resource, only))
}

/**
 * The configs of one broker: the controller, if there is one. Each attempt chooses it again, because only a broker itself
 * describes its configs, and the controller may change.
 */
export function describeOneBroker(cluster: Cluster): Promise<ConfigEntry[]> {
  return retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
    const { controllerId, nodes } = await cluster.refresh([])
    const node = nodes.find(({ id }) => id === controllerId) ?? nodes[0]!
    const connection = await (nodes.length === 1 ? cluster.anyConnection() : cluster.connectionTo(node))
    return describeConfigAt(connection, { type: 'broker', name: String(node.id) })
  })
}

/** Like `describeConfig`, but returns the configs that one node has applied so far, and does not retry. */
export async function describeConfigAt(
  connection: BrokerConnection,
  { type, name }: ConfigResource,
  only?: string | readonly string[],
): Promise<ConfigEntry[]> {
  return (await describeSome(connection, type, [name], false, only)).flatMap(({ entries }) => entries)
}

/**
 * Returns each topic's configs, or its error if the broker refuses. Nonexistent topics are omitted. Throws KafkaError,
 * RequestError.
 */
export function configsOfTopics(
  cluster: Cluster,
  topics: readonly string[],
): Promise<Map<string, ConfigEntry[] | KafkaError>> {
  return configsOfResources(cluster, 'topic', topics)
}

/** Like `configsOfTopics`, for topics or groups. */
export async function configsOfResources(
  cluster: Cluster,
  type: 'topic' | 'group',
  resources: readonly string[],
): Promise<Map<string, ConfigEntry[] | KafkaError>> {
  const found = new Map<string, ConfigEntry[] | KafkaError>()
  for (let at = 0; at < resources.length; at += RESOURCES_AT_ONCE) {
    const names = resources.slice(at, at + RESOURCES_AT_ONCE)
    const described = await callController(cluster, true, (to) => describeSome(to, type, names, true))
    for (const { name, error, entries } of described) {
      if (error?.code !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) found.set(name, error ?? entries)
    }
  }
  return found
}

/**
 * Describes the configs of several resources. With `returnsErrors`, a resource's error is returned instead of thrown,
 * unless all resources failed with retriable errors.
 */
async function describeSome(
  connection: BrokerConnection,
  type: ConfigResource['type'],
  names: readonly string[],
  returnsErrors: boolean,
  only?: string | readonly string[],
): Promise<{ name: string; error: KafkaError | undefined; entries: ConfigEntry[] }[]> {
  const configurationKeys = only === undefined ? null : [only].flat()
  const { results } = await connection.request(describeConfigs, () => ({
    resources: names.map((resourceName) => ({
      resourceType: CONFIG_RESOURCE_TYPES[type],
      resourceName,
      configurationKeys,
    })),
  }))
  const isUnavailable = results.every(
    ({ errorCode }) => isRetriable(errorCode) && errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  )
  return results.map(({ resourceName, errorCode, errorMessage, configs }) => {
    const context = `configuration of ${type} ${resourceName}`
    const error = errorCode === ErrorCode.NONE ? undefined : new KafkaError(errorCode, context, errorMessage)
    if (error !== undefined && (isUnavailable || !returnsErrors)) throw error
    const entries = configs.map(({ name, value, readOnly, configSource }) => {
      const source = SOURCES[configSource] ?? 'unknown'
      return { name, value, readOnly, isDefault: source !== type && source !== 'node', source }
    })
    return { name: resourceName, error, entries: entries.toSorted((a, b) => (a.name < b.name ? -1 : 1)) }
  })
}

export interface ConfigWithSynonyms {
  readonly name: string
  readonly value: string | null
  readonly isSensitive: boolean
  readonly source: ConfigOrigin
  /** Every setting that could supply the value, in the order of precedence. */
  readonly synonyms: readonly Pick<ConfigEntry, 'name' | 'value' | 'source'>[]
}

/**
 * Like `describeConfig`, with the synonyms. Only a broker itself can describe its own configs, so the request goes
 * there.
 */
export function describeConfigWithSynonyms(cluster: Cluster, resource: ConfigResource): Promise<ConfigWithSynonyms[]> {
  return callOwner(cluster, resource, async (connection) => {
    const { results } = await connection.request(describeConfigs, () => ({
      resources: [
        { resourceType: CONFIG_RESOURCE_TYPES[resource.type], resourceName: resource.name, configurationKeys: null },
      ],
      includeSynonyms: true,
    }))
    const { errorCode, errorMessage, configs } = results[0]!
    throwIfError(errorCode, `configuration of ${resource.type} ${resource.name}`, errorMessage)
    const entries = configs.map(({ name, value, isSensitive, configSource, synonyms }) => ({
      name,
      value,
      isSensitive,
      source: SOURCES[configSource] ?? 'unknown',
      synonyms: synonyms.map((synonym) => ({ ...synonym, source: SOURCES[synonym.source] ?? 'unknown' })),
    }))
    return entries.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  })
}

/** Runs `attempt` against the broker that the resource names, or else against the controller. */
function callOwner<T>(
  cluster: Cluster,
  { type, name }: ConfigResource,
  attempt: (connection: BrokerConnection) => Promise<T>,
): Promise<T> {
  if ((type !== 'broker' && type !== 'broker-logger') || name === '') return callController(cluster, true, attempt)
  return retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
    const { nodes } = await cluster.refresh([])
    const node = nodes.find(({ id }) => String(id) === name)
    if (node === undefined) throw new KafkaError(ErrorCode.BROKER_ID_NOT_REGISTERED, `broker ${name}`)
    // A single broker is also the bootstrap server, whose address is known to be reachable.
    return attempt(await (nodes.length === 1 ? cluster.anyConnection() : cluster.connectionTo(node)))
  })
}

/** The ids of the groups that may have configs. Undefined if the brokers can't list them, as Kafka before 4.1. */
export function listConfiguredGroups(cluster: Cluster): Promise<string[] | undefined> {
  return callController(cluster, true, async (connection) => {
    if ((connection.versionOf(listConfigResources) ?? 0) < 1) return undefined
    const listed = await connection.request(listConfigResources, () => ({
      resourceTypes: [CONFIG_RESOURCE_TYPES.group],
    }))
    throwIfError(listed.errorCode, 'list the groups with configs')
    return listed.configResources.map(({ resourceName }) => resourceName)
  })
}

export function configAlterationOf(resource: ConfigResource, changes: Iterable<readonly [string, string | null]>) {
  const configs = [...changes].map(([name, value]) => ({ name, configOperation: value === null ? DELETE : SET, value }))
  return { resourceType: CONFIG_RESOURCE_TYPES[resource.type], resourceName: resource.name, configs }
}

/**
 * Atomically sets the configs that have a value and resets those that are null to their defaults. Throws KafkaError,
 * RequestError.
 */
export async function alterConfig(
  cluster: Cluster,
  resource: ConfigResource,
  changes: Readonly<Record<string, string | null>>,
  { validateOnly = false }: { readonly validateOnly?: boolean } = {},
): Promise<void> {
  const alter = async (connection: BrokerConnection): Promise<void> => {
    const answer = await connection.request(incrementalAlterConfigs, () => ({
      resources: [configAlterationOf(resource, Object.entries(changes))],
      validateOnly,
    }))
    for (const { errorCode, errorMessage } of answer.responses) {
      const { type, name } = resource
      throwIfError(errorCode, `configs of ${name === '' ? 'all brokers' : `${type} ${name}`}`, errorMessage)
    }
  }
  await (resource.type === 'broker-logger' ? callOwner(cluster, resource, alter) : callController(cluster, true, alter))
}
