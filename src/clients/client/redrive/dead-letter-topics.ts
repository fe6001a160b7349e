// Finds where a share group's dead letters go. A group may have its own dead-letter topic, or use that of each queue
// that it reads.

import { DEAD_LETTER_TOPICS_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { describeShareGroupOffsets } from '#foundation/protocol/messages/describe-share-group-offsets.ts'
import { describeConfig } from '../admin/configs.ts'
import { throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { Coordinator } from '../coordinator.ts'

/**
 * Returns the group's own dead-letter topic, or else those of its queues. They may not exist yet. Throws KafkaError,
 * RequestError.
 */
export async function deadLetterTopicsOf(cluster: Cluster, groupId: string): Promise<string[]> {
  const configs = await describeConfig(cluster, { type: 'group', name: groupId })
  return deadLetterTopicsFor(cluster, groupId, new Map(configs.map(({ name, value }) => [name, value])))
}

/** Like `deadLetterTopicsOf`, for a caller that has the group's configs. */
export async function deadLetterTopicsFor(
  cluster: Cluster,
  groupId: string,
  configs: ReadonlyMap<string, string | null>,
): Promise<string[]> {
  const own = configs.get('errors.deadletterqueue.topic.name')?.trim() ?? ''
  // This group config gives some source topics dead-letter topics of their own, so the coordinator is asked.
  if (own !== '' && !configs.get(DEAD_LETTER_TOPICS_CONFIG)) return [own]
  return [...new Set((await deadLetterTopicsBySource(cluster, groupId)).values())]
}

/**
 * The dead-letter topic of each topic in which the share group has offsets. Empty on Kafka. Throws KafkaError,
 * RequestError.
 */
export function deadLetterTopicsBySource(cluster: Cluster, groupId: string): Promise<Map<string, string>> {
  return new Coordinator(cluster, groupId).call({ timeoutMs: cluster.requestTimeoutMs }, async (connection) => {
    if (!connection.isChronik || connection.versionOf(describeShareGroupOffsets) === undefined) return new Map()
    const { groups } = await connection.request(describeShareGroupOffsets, () => ({
      groups: [{ groupId, topics: null }],
    }))
    const entries = groups.flatMap(({ errorCode, errorMessage, topics }) => {
      throwIfError(errorCode, `offsets of share group ${groupId}`, errorMessage)
      return topics.map(({ topicName, partitions }) => [topicName, partitions[0]?.deadLetterTopic ?? ''] as const)
    })
    return new Map(entries.filter(([, name]) => name !== ''))
  })
}

/** The group need not exist. Empty if it has none for the topic, and on Kafka. Throws KafkaError, RequestError. */
export async function deadLetterTopicOfSource(cluster: Cluster, groupId: string, topicName: string): Promise<string> {
  return (await describeShareSource(cluster, groupId, topicName)).deadLetterTopic
}

/** Like `deadLetterTopicOfSource`, and also whether the broker reports a queue. It needs no DescribeConfigs. */
export function describeShareSource(
  cluster: Cluster,
  groupId: string,
  topicName: string,
): Promise<{ readonly deadLetterTopic: string; readonly isQueue: boolean }> {
  const none = { deadLetterTopic: '', isQueue: false }
  return new Coordinator(cluster, groupId).call({ timeoutMs: cluster.requestTimeoutMs }, async (connection) => {
    if (!connection.isChronik) return none
    const { groups } = await connection.request(describeShareGroupOffsets, () => ({
      groups: [{ groupId, topics: [{ topicName, partitions: [0] }] }],
    }))
    const {
      errorCode,
      errorMessage,
      topics: [topic],
    } = groups[0]!
    if (errorCode === ErrorCode.GROUP_ID_NOT_FOUND) return none
    throwIfError(errorCode, `offsets of share group ${groupId}`, errorMessage)
    return { deadLetterTopic: topic?.partitions[0]?.deadLetterTopic ?? '', isQueue: topic?.isQueue === true }
  })
}
