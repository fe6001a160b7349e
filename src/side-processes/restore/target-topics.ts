// Manages topics in a restore's target cluster: looks them up, creates them, and releases them to clients. While a
// topic has the config `chronik.restoring`, it is closed to clients. `chronik.restored.from` records the topic's id in
// the backed-up cluster (`formerId`), so that an interrupted restore can resume.

import { assert } from '#foundation/base/assert.ts'
import { SCHEDULE_PAUSED_CONFIG, SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { callController } from '#clients/client/admin/topics.ts'
import { KafkaError, throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { createTopics } from '#foundation/protocol/messages/create-topics.ts'
import { describeConfigs } from '#foundation/protocol/messages/describe-configs.ts'
import { incrementalAlterConfigs } from '#foundation/protocol/messages/incremental-alter-configs.ts'
import { type TopicToRestore, RESTORED_FROM_CONFIG_NAME, RESTORING_CONFIG_NAME, withConfigs } from './chosen-topics.ts'
import { formatRestoredFrom, parseRestoredFrom, type RestoredFrom } from './restored-from.ts'

const AT_ONCE = 100
/** Bounds one CreateTopics request, because the controller applies a single timeout to all of it. */
const PARTITIONS_AT_ONCE = 1_000
const TOPIC = 2
const DELETE = 1

export interface TopicRestoreState extends RestoredFrom {
  readonly isRestoring: boolean
}

/**
 * Records the cut, the transactionally consistent point that is restored, in the topic's configs. A resumed restore
 * then uses the same one.
 */
export const withCutId = (topic: TopicToRestore, cutId: string): TopicToRestore =>
  withConfigs(topic, { [RESTORED_FROM_CONFIG_NAME]: formatRestoredFrom({ formerId: topic.formerId, cutId }) })

/**
 * Returns the restore state of the topics that exist, by name. Throws KafkaError or RequestError, like every function
 * in this file.
 */
export async function describeRestoreStates(
  cluster: Cluster,
  names: readonly string[],
): Promise<ReadonlyMap<string, TopicRestoreState>> {
  const made = new Map<string, TopicRestoreState>()
  for (const some of requestBatches(names)) {
    const results = await callController(cluster, true, async (connection) => {
      const response = await connection.request(describeConfigs, () => ({
        resources: some.map((resourceName) => ({
          resourceType: TOPIC,
          resourceName,
          configurationKeys: [RESTORED_FROM_CONFIG_NAME, RESTORING_CONFIG_NAME],
        })),
      }))
      const found = response.results.filter((result) => result.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      for (const { resourceName, errorCode, errorMessage } of found) {
        throwIfError(errorCode, `configuration of topic ${resourceName}`, errorMessage)
      }
      return found
    })
    for (const { resourceName, configs } of results) {
      const valueOf = (key: string): string => configs.find(({ name }) => name === key)?.value ?? ''
      const isRestoring = valueOf(RESTORING_CONFIG_NAME) === 'true'
      made.set(resourceName, { ...parseRestoredFrom(valueOf(RESTORED_FROM_CONFIG_NAME)), isRestoring })
    }
  }
  return made
}

export interface RejectedTopicCreation {
  readonly topic: TopicToRestore
  readonly error: KafkaError
}

/** Creates the topics, or only validates them if `validateOnly` is set. Returns the rejected ones. */
export async function createRestoreTopics(
  cluster: Cluster,
  topics: readonly TopicToRestore[],
  validateOnly = false,
): Promise<readonly RejectedTopicCreation[]> {
  for (const { configs } of validateOnly ? [] : topics) {
    assert(configs[RESTORING_CONFIG_NAME] === 'true', 'a topic is closed to clients until it is restored')
    // A schedule topic holds delayed records, and would deliver them to another topic as soon as it is released (law
    // R14 in docs/laws.md).
    const delivers = (configs[SCHEDULE_TARGET_CONFIG] ?? '').trim() !== '' && configs[SCHEDULE_PAUSED_CONFIG] !== 'true'
    assert(!delivers, 'law R14: a restore pauses a schedule topic')
  }
  const refusals: RejectedTopicCreation[] = []
  for (const some of requestBatches(topics, ({ partitions }) => partitions)) {
    refusals.push(...(await createTopicBatch(cluster, some, validateOnly)))
  }
  return refusals
}

/** On a retry, TOPIC_ALREADY_EXISTS counts as success, because the lost first attempt may have created the topic. */
async function createTopicBatch(
  cluster: Cluster,
  topics: readonly TopicToRestore[],
  validateOnly: boolean,
): Promise<RejectedTopicCreation[]> {
  let left = topics
  let hasTried = false
  const refusals: RejectedTopicCreation[] = []
  return callController(cluster, true, async (connection) => {
    const again = hasTried
    hasTried = true
    const answer = await connection.request(createTopics, () => ({
      topics: left.map(({ name, partitions, replicationFactor, configs }) => ({
        name,
        numPartitions: partitions,
        replicationFactor,
        assignments: [],
        configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
      })),
      timeoutMs: cluster.requestTimeoutMs,
      validateOnly,
    }))
    const undecided: KafkaError[] = []
    left = left.filter((topic) => {
      const result = answer.topics.find(({ name }) => name === topic.name)
      const code = result?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR
      if (code === 0 || (again && code === ErrorCode.TOPIC_ALREADY_EXISTS)) return false
      const error = new KafkaError(code, `topic ${topic.name}`, result?.errorMessage)
      if (error.retriable) undecided.push(error)
      else refusals.push({ topic, error })
      return error.retriable
    })
    if (undecided.length > 0) throw undecided[0]!
    return refusals
  })
}

/** Removes `chronik.restoring`, which opens the topic to clients. */
export async function markRestored(cluster: Cluster, name: string): Promise<void> {
  await alterConfig(cluster, { type: 'topic', name }, { [RESTORING_CONFIG_NAME]: null })
}

/** Removes `chronik.restored.from`, which is no longer needed once everything is restored. */
export async function deleteRestoredFromConfig(cluster: Cluster, names: readonly string[]): Promise<void> {
  for (const some of requestBatches(names)) {
    await callController(cluster, true, async (connection) => {
      const { responses } = await connection.request(incrementalAlterConfigs, () => ({
        resources: some.map((resourceName) => ({
          resourceType: TOPIC,
          resourceName,
          configs: [{ name: RESTORED_FROM_CONFIG_NAME, configOperation: DELETE, value: null }],
        })),
        validateOnly: false,
      }))
      for (const { resourceName, errorCode, errorMessage } of responses) {
        if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) continue
        throwIfError(errorCode, `configs of topic ${resourceName}`, errorMessage)
      }
    })
  }
}

function* requestBatches<T>(all: readonly T[], partitionsOf: (topic: T) => number = () => 0): Generator<readonly T[]> {
  let some: T[] = []
  let partitions = 0
  for (const topic of all) {
    partitions += partitionsOf(topic)
    if (some.length === AT_ONCE || (some.length > 0 && partitions > PARTITIONS_AT_ONCE)) {
      yield some
      some = []
      partitions = partitionsOf(topic)
    }
    some.push(topic)
  }
  if (some.length > 0) yield some
}
