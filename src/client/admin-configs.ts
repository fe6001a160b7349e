// Configuration of topics, nodes and groups: read and change.

import { ErrorCode } from '../protocol/error-codes.ts'
import { describeConfigs } from '../protocol/messages/describe-configs.ts'
import { incrementalAlterConfigs } from '../protocol/messages/incremental-alter-configs.ts'
import { throwIfError } from './client-error.ts'
import { atController } from './admin-topics.ts'
import type { Cluster } from './cluster.ts'

export interface ConfigResource {
  readonly type: 'topic' | 'broker' | 'group'
  /** A topic's name, a group id, or a node id (empty: the default of all nodes). */
  readonly name: string
}

export interface ConfigEntry {
  readonly name: string
  /** Null for a sensitive one. */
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

/** By Kafka's number (`ConfigSource`). */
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
const TYPES = { topic: 2, broker: 4, group: 32 } as const
const SET = 0
const DELETE = 1
const TOPICS_AT_ONCE = 200

/** Sorted by name. Throws KafkaError, RequestError. */
export async function describeConfig(
  cluster: Cluster,
  { type, name }: ConfigResource,
): Promise<ConfigEntry[]> {
  return (await describeSome(cluster, type, [name], [])).flatMap(({ entries }) => entries)
}

/** By topic; null where an ACL denies it. A topic that does not exist is left out. Throws KafkaError, RequestError. */
export async function configsOfTopics(
  cluster: Cluster,
  topics: readonly string[],
): Promise<Map<string, ConfigEntry[] | null>> {
  const { UNKNOWN_TOPIC_OR_PARTITION: missing, TOPIC_AUTHORIZATION_FAILED: denied } = ErrorCode
  const found = new Map<string, ConfigEntry[] | null>()
  for (let at = 0; at < topics.length; at += TOPICS_AT_ONCE) {
    const some = await describeSome(cluster, 'topic', topics.slice(at, at + TOPICS_AT_ONCE), [
      missing,
      denied,
    ])
    for (const { name, errorCode, entries } of some) {
      if (errorCode !== missing) found.set(name, errorCode === denied ? null : entries)
    }
  }
  return found
}

function describeSome(
  cluster: Cluster,
  type: ConfigResource['type'],
  names: readonly string[],
  expectedErrors: readonly number[],
): Promise<{ name: string; errorCode: number; entries: ConfigEntry[] }[]> {
  return atController(cluster, true, async (connection) => {
    const { results } = await connection.request(describeConfigs, () => ({
      resources: names.map((resourceName) => ({
        resourceType: TYPES[type],
        resourceName,
        configurationKeys: null,
      })),
    }))
    return results.map(({ resourceName, errorCode, errorMessage, configs }) => {
      if (!expectedErrors.includes(errorCode)) {
        throwIfError(errorCode, `configuration of ${type} ${resourceName}`, errorMessage)
      }
      const entries = configs.map(({ name, value, readOnly, configSource }) => {
        const source = SOURCES[configSource] ?? 'unknown'
        return { name, value, readOnly, isDefault: source !== type && source !== 'node', source }
      })
      return {
        name: resourceName,
        errorCode,
        entries: entries.toSorted((a, b) => (a.name < b.name ? -1 : 1)),
      }
    })
  })
}

/**
 * Sets the configs with a value, and returns those with null to their default; all or none. Throws KafkaError,
 * RequestError.
 */
export async function alterConfig(
  cluster: Cluster,
  resource: ConfigResource,
  changes: Readonly<Record<string, string | null>>,
): Promise<void> {
  await atController(cluster, true, async (connection) => {
    const answer = await connection.request(incrementalAlterConfigs, () => ({
      resources: [
        {
          resourceType: TYPES[resource.type],
          resourceName: resource.name,
          configs: Object.entries(changes).map(([name, value]) => ({
            name,
            configOperation: value === null ? DELETE : SET,
            value,
          })),
        },
      ],
      validateOnly: false,
    }))
    for (const { errorCode, errorMessage } of answer.responses) {
      const { type, name } = resource
      throwIfError(
        errorCode,
        `configs of ${name === '' ? 'all brokers' : `${type} ${name}`}`,
        errorMessage,
      )
    }
  })
}
