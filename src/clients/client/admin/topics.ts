// Admin client for topics: list, describe, create, add partitions, delete, and delete records. Each call goes to the
// responsible node and retries transient failures. It throws KafkaError if the broker refuses, and RequestError if no
// response arrives.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { createPartitions } from '#foundation/protocol/messages/create-partitions.ts'
import { createTopics } from '#foundation/protocol/messages/create-topics.ts'
import { deleteRecords } from '#foundation/protocol/messages/delete-records.ts'
import { deleteTopics } from '#foundation/protocol/messages/delete-topics.ts'
import { describeConfigs } from '#foundation/protocol/messages/describe-configs.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { KafkaError, RequestError, throwIfError } from '../client-error.ts'
import type { Cluster, TopicInfo } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { groupByLeader, byTopic, type TopicPartition } from '../partition-offsets.ts'
import { makeRetrySafe } from './repeated-change.ts'
import { retryKafkaRequest } from '../retrying.ts'

/** The explanation for POLICY_VIOLATION in a DeleteRecords response, which carries no error message. */
const RECORDS_ARE_KEPT =
  'The topic is compacted without delete in its cleanup.policy, is protected by chronik.deletion.protection, ' +
  'or is the copy of a cluster link.'

export interface NewTopic {
  readonly name: string
  /** -1 means the broker's num.partitions. */
  readonly partitions?: number
  /** -1 means the broker's default.replication.factor. */
  readonly replicationFactor?: number
  readonly configs?: Readonly<Record<string, string>>
}

export interface CreatedTopic {
  readonly name: string
  readonly topicId: string
  /** -1 if the broker does not report it. */
  readonly partitions: number
  readonly replicationFactor: number
}

/** Returns all topics, including internal ones, sorted by name. */
export async function listTopics(cluster: Cluster): Promise<TopicInfo[]> {
  const timeoutMs = cluster.requestTimeoutMs
  const { topics } = await retryKafkaRequest(cluster, { timeoutMs }, () => cluster.refresh('all'))
  return topics.toSorted((a, b) => (a.name < b.name ? -1 : 1))
}

/**
 * Returns the topics in the order of `names`. A missing topic throws KafkaError `UNKNOWN_TOPIC_OR_PARTITION` without
 * retries.
 */
export async function describeTopics(cluster: Cluster, names: readonly string[]): Promise<TopicInfo[]> {
  const timeoutMs = cluster.requestTimeoutMs
  const { topics } = await retryKafkaRequest(cluster, { timeoutMs }, () => cluster.refresh(names))
  return names.map((name) => {
    const topic = topics.find((found) => found.name === name)
    const code = topic?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    if (topic === undefined || code !== 0) throw new KafkaError(code, `topic ${name}`)
    return topic
  })
}

export interface TopicRetryOptions {
  /**
   * If true, a request with an unknown outcome is retried, and the call succeeds if any attempt took effect. By default
   * the error is thrown.
   */
  readonly repeat?: boolean
}

interface AssignedTopic extends NewTopic {
  /** The replicas of each partition, instead of `partitions` and `replicationFactor`. */
  readonly assignment?: readonly (readonly number[])[] | undefined
}

/** The topic's entry in a CreateTopics request. */
export function creatableTopicOf(topic: AssignedTopic) {
  const { name, partitions = -1, replicationFactor = -1, configs = {}, assignment = [] } = topic
  return {
    name,
    numPartitions: partitions,
    replicationFactor,
    assignments: assignment.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
    configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
  }
}

export async function createTopic(
  cluster: Cluster,
  topic: AssignedTopic,
  options: TopicRetryOptions & { readonly validateOnly?: boolean } = {},
): Promise<CreatedTopic> {
  const { name } = topic
  // After `replaced` is called, the client ignores an older topic of this name that a stale node may still report.
  const replaced = cluster.replacingTopic(name)
  const create = async (connection: BrokerConnection) => {
    const response = await connection.request(createTopics, () => ({
      topics: [creatableTopicOf(topic)],
      timeoutMs: cluster.requestTimeoutMs,
      validateOnly: options.validateOnly ?? false,
    }))
    return checked(response.topics[0], `create topic ${name}`)
  }
  const answer =
    options.repeat === true
      ? ((await callController(cluster, true, makeRetrySafe('TOPIC_ALREADY_EXISTS', create))) ??
        (await foundAsCreated(cluster, topic)))
      : await callController(cluster, false, create)
  const { topicId, numPartitions } = answer
  if (options.validateOnly !== true) replaced(topicId)
  return { name, topicId, partitions: numPartitions, replicationFactor: answer.replicationFactor }
}

/**
 * Checks that the existing topic was created by our earlier attempt, by comparing its partitions, replicas and configs.
 * Throws TOPIC_ALREADY_EXISTS if they differ.
 */
async function foundAsCreated(
  cluster: Cluster,
  { name, partitions = -1, replicationFactor = -1, configs = {} }: NewTopic,
): Promise<{ topicId: string; numPartitions: number; replicationFactor: number }> {
  // Retry, because the responding node's metadata may not include the new topic yet.
  const [found] = await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () =>
    describeTopics(cluster, [name]),
  )
  const { topicId, partitions: all } = found!
  const replicas = all[0]?.replicas.length ?? 0
  // With `chronik.replication.factor.raise.two`, a request for two replicas gets three.
  const isRaised = replicationFactor === 2 && replicas === 3
  const hasLayout = [-1, all.length].includes(partitions) && (isRaised || [-1, replicas].includes(replicationFactor))
  if (!hasLayout || !(await hasConfigs(cluster, name, configs))) {
    throw new KafkaError(ErrorCode.TOPIC_ALREADY_EXISTS, `create topic ${name}`)
  }
  return { topicId, numPartitions: all.length, replicationFactor: replicas }
}

const TOPIC_RESOURCE = 2

/** Whether the topic has the wanted configs. Also false if the caller may not describe them. */
async function hasConfigs(
  cluster: Cluster,
  resourceName: string,
  wanted: NonNullable<NewTopic['configs']>,
): Promise<boolean> {
  const configurationKeys = Object.keys(wanted)
  if (configurationKeys.length === 0) return true
  const { results } = await callController(cluster, true, (connection) =>
    connection.request(describeConfigs, () => ({
      resources: [{ resourceType: TOPIC_RESOURCE, resourceName, configurationKeys }],
    })),
  )
  const found = new Map(results[0]?.configs.map(({ name, value }) => [name, value]))
  return configurationKeys.every((key) => found.get(key) === wanted[key])
}

/** Adds partitions until the topic has `count` in total. */
export async function increasePartitionCount(
  cluster: Cluster,
  name: string,
  count: number,
  { repeat = false }: TopicRetryOptions = {},
): Promise<void> {
  const grow = async (connection: BrokerConnection) => {
    const response = await connection.request(createPartitions, () => ({
      topics: [{ name, count, assignments: null }],
      timeoutMs: cluster.requestTimeoutMs,
      validateOnly: false,
    }))
    return checked(response.results[0], `add partitions to topic ${name}`)
  }
  const attempt = repeat ? makeRetrySafe('INVALID_PARTITIONS', grow) : grow
  if ((await callController(cluster, repeat, attempt)) !== undefined) return
  const [found] = await describeTopics(cluster, [name])
  // If the partition count differs, no earlier attempt succeeded and the error was real. Resend the request to throw
  // that error.
  if (found!.partitions.length !== count) await callController(cluster, false, grow)
}

/** The first DeleteTopics version that can identify topics by id, and has nullable names. */
const DELETE_STATES_SINCE = 6

/**
 * Deletes a topic. With `repeat`, it deletes by topic id, so that a retry cannot delete a new topic of the same name.
 */
export async function deleteTopic(
  cluster: Cluster,
  name: string,
  { repeat = false }: TopicRetryOptions = {},
): Promise<void> {
  const topicId = repeat ? await deletableId(cluster, name) : ZERO_UUID
  const isById = topicId !== ZERO_UUID
  const replaced = cluster.replacingTopic(name)
  const remove = async (connection: BrokerConnection) => {
    const response = await connection.request(deleteTopics, (version) => ({
      ...(version < DELETE_STATES_SINCE
        ? { topicNames: [name] }
        : { topics: [{ name: isById ? null : name, topicId }] }),
      timeoutMs: cluster.requestTimeoutMs,
    }))
    return checked(response.responses[0], `delete topic ${name}`)
  }
  await callController(cluster, isById, isById ? makeRetrySafe('UNKNOWN_TOPIC_ID', remove) : remove)
  replaced()
}

/**
 * Returns the topic's id, or the zero id if the responding node does not know the topic. It is then deleted by name.
 */
async function deletableId(cluster: Cluster, name: string): Promise<string> {
  const timeoutMs = cluster.requestTimeoutMs
  const { topics } = await retryKafkaRequest(cluster, { timeoutMs }, () => cluster.refresh([name]))
  return topics.find((topic) => topic.name === name && topic.errorCode === 0)?.topicId ?? ZERO_UUID
}

/**
 * Deletes the records below each `offset`, where -1 means the high watermark. Returns the new log start offsets,
 * grouped by leader.
 */
export async function deleteRecordsBefore(
  cluster: Cluster,
  partitions: readonly (TopicPartition & { readonly offset: number })[],
): Promise<(TopicPartition & { readonly logStart: number })[]> {
  const timeoutMs = cluster.requestTimeoutMs
  return retryKafkaRequest(cluster, { timeoutMs }, async () => {
    const done: (TopicPartition & { readonly logStart: number })[] = []
    for (const [node, wanted] of await groupByLeader(cluster, partitions)) {
      const connection = await cluster.connectionTo(node)
      const answer = await connection.request(deleteRecords, () => ({
        topics: byTopic(wanted).map(([name, list]) => ({
          name,
          partitions: list.map(({ partition, offset }) => ({ partitionIndex: partition, offset })),
        })),
        timeoutMs,
      }))
      for (const { name, partitions: results } of answer.topics) {
        for (const { partitionIndex, errorCode, lowWatermark } of results) {
          if (errorCode !== 0) await cluster.refresh([name])
          const cause = errorCode === ErrorCode.POLICY_VIOLATION ? RECORDS_ARE_KEPT : undefined
          throwIfError(errorCode, `delete records of ${name}-${partitionIndex}`, cause)
          done.push({ topic: name, partition: partitionIndex, logStart: lowWatermark })
        }
      }
    }
    return done
  })
}

/** Runs `attempt` against the controller with retries, and looks the controller up again after each failure. */
export async function callController<T>(
  cluster: Cluster,
  repeatable: boolean,
  attempt: (connection: BrokerConnection) => Promise<T>,
): Promise<T> {
  const timeoutMs = cluster.requestTimeoutMs
  const limits = { timeoutMs, repeatable, final: 'UNKNOWN_TOPIC_OR_PARTITION' as const }
  let elsewhere = false
  let attempts = 0
  const ask = async (): Promise<T> => {
    attempts++
    try {
      return await attempt(await cluster.controllerConnection(elsewhere))
    } catch (error) {
      // The controller has answered, so the next call need not look for it.
      if (error instanceof KafkaError && error.error === limits.final) throw error
      cluster.forgetController()
      elsewhere = !elsewhere
      throw error
    }
  }
  try {
    return await retryKafkaRequest(cluster, limits, ask)
  } catch (error) {
    // If the first attempt used the whole timeout, the controller probably hung and has been replaced, so start a
    // second round of retries.
    const hasHung = attempts === 1 && error instanceof RequestError && error.fault === 'timed-out'
    if (!repeatable || !hasHung) throw error
    return retryKafkaRequest(cluster, limits, ask)
  }
}

function checked<T extends { readonly errorCode: number; readonly errorMessage: string | null }>(
  result: T | undefined,
  context: string,
): T {
  if (result === undefined) throw new KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR, context)
  throwIfError(result.errorCode, context, result.errorMessage)
  return result
}
