// Admin client for changes to thousands of topics or groups. Each function sends batches, retries the items with
// transient errors, and returns the other errors by name, so one refused item stops no other. It throws if the cluster
// stays unavailable.

import { ErrorCode, isRetriable } from '#foundation/protocol/error-codes.ts'
import { createPartitions } from '#foundation/protocol/messages/create-partitions.ts'
import { createTopics } from '#foundation/protocol/messages/create-topics.ts'
import { deleteTopics } from '#foundation/protocol/messages/delete-topics.ts'
import { incrementalAlterConfigs } from '#foundation/protocol/messages/incremental-alter-configs.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { KafkaError } from '../client-error.ts'
import type { Cluster, TopicInfo } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { configAlterationOf } from './configs.ts'
import { callController, type NewTopic, creatableTopicOf } from './topics.ts'

export type BulkRefusals = ReadonlyMap<string, KafkaError>

interface Options {
  readonly validateOnly: boolean
}

interface ItemResult {
  readonly name: string | null
  readonly errorCode: number
  readonly errorMessage: string | null
}

/**
 * Partitions and configs count as one each. Kafka's controller refuses a request that needs more than 10,000 records.
 */
const BATCH_WEIGHT_MAX = 1_000

export async function createTopicsInBulk(
  cluster: Cluster,
  topics: readonly Required<NewTopic>[],
  { validateOnly }: Options,
): Promise<BulkRefusals> {
  // In one request, Chronik also checks the topics against each other, and their sum against its limits.
  const isWhole = validateOnly && (await callController(cluster, true, async ({ isChronik }) => isChronik))
  return inBatches(cluster, topics, {
    what: 'create topic',
    weightOf: ({ partitions, configs }) => (isWhole ? 0.02 : Math.max(5, partitions) + Object.keys(configs).length),
    send: async (connection, some) => {
      const response = await connection.request(createTopics, () => ({
        topics: some.map(creatableTopicOf),
        timeoutMs: cluster.requestTimeoutMs,
        validateOnly,
      }))
      return response.topics
    },
  })
}

export function addPartitionsInBulk(
  cluster: Cluster,
  totals: readonly { readonly name: string; readonly count: number }[],
  { validateOnly }: Options,
): Promise<BulkRefusals> {
  return inBatches(cluster, totals, {
    what: 'add partitions to topic',
    weightOf: ({ count }) => count,
    send: async (connection, some) => {
      const topics = some.map((topic) => ({ ...topic, assignments: null }))
      const timeoutMs = cluster.requestTimeoutMs
      return (await connection.request(createPartitions, () => ({ topics, timeoutMs, validateOnly }))).results
    },
  })
}

export function alterConfigsInBulk(
  cluster: Cluster,
  type: 'topic' | 'group',
  alterations: readonly { readonly name: string; readonly changes: ReadonlyMap<string, string | null> }[],
  { validateOnly }: Options,
): Promise<BulkRefusals> {
  return inBatches(cluster, alterations, {
    what: `alter ${type}`,
    weightOf: ({ changes }) => changes.size,
    send: async (connection, some) => {
      const resources = some.map(({ name, changes }) => configAlterationOf({ type, name }, changes))
      const { responses } = await connection.request(incrementalAlterConfigs, () => ({ resources, validateOnly }))
      return responses.map((response) => ({ ...response, name: response.resourceName }))
    },
  })
}

/** Deletes by topic id where the broker can, which spares a new topic of the same name. */
export function deleteTopicsInBulk(cluster: Cluster, topics: readonly TopicInfo[]): Promise<BulkRefusals> {
  return inBatches(cluster, topics, {
    what: 'delete topic',
    weightOf: ({ partitions }) => 5 + partitions.length,
    send: async (connection, some) => {
      const states = some.map(({ name, topicId }) => ({ name: topicId === ZERO_UUID ? name : null, topicId }))
      const { responses } = await connection.request(deleteTopics, (version) => ({
        ...(version < 6 ? { topicNames: some.map(({ name }) => name) } : { topics: states }),
        timeoutMs: cluster.requestTimeoutMs,
      }))
      const names = new Map(some.map(({ name, topicId }) => [topicId, name]))
      return responses.map((response) => ({ ...response, name: response.name ?? names.get(response.topicId) ?? null }))
    },
  })
}

interface BulkRequest<Item> {
  readonly what: string
  readonly weightOf: (item: Item) => number
  readonly send: (connection: BrokerConnection, some: readonly Item[]) => Promise<readonly ItemResult[]>
}

async function inBatches<Item extends { readonly name: string }>(
  cluster: Cluster,
  items: readonly Item[],
  { what, weightOf, send }: BulkRequest<Item>,
): Promise<BulkRefusals> {
  const refusals = new Map<string, KafkaError>()
  /** Returns the items to send again. It throws only without progress, so that progress restarts the timeout. */
  const attempt = async (connection: BrokerConnection, batch: readonly Item[]): Promise<Item[]> => {
    const results = new Map((await send(connection, batch)).map((result) => [result.name, result]))
    let transient: KafkaError | undefined
    const left = batch.filter(({ name }) => {
      const { errorCode = ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage = null } = results.get(name) ?? {}
      if (errorCode === ErrorCode.NONE) return false
      const error = new KafkaError(errorCode, `${what} ${name}`, errorMessage)
      if (isRetriable(errorCode) && !error.error.startsWith('UNKNOWN_TOPIC')) transient = error
      else refusals.set(name, error)
      return transient === error
    })
    if (left.length === batch.length) throw transient
    return left
  }
  for (let at = 0; at < items.length;) {
    let batch: Item[] = []
    for (let weight = 0; at < items.length && weight < BATCH_WEIGHT_MAX; weight += weightOf(items[at++]!)) {
      batch.push(items[at]!)
    }
    while (batch.length > 0) batch = await callController(cluster, true, (connection) => attempt(connection, batch))
  }
  return refusals
}
