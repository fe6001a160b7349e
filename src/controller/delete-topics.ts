// Decides DeleteTopics and CreatePartitions.

import { isLinked, linkedTopicMessage } from '../base/topic-link.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import { ZERO_UUID } from '../protocol/schema.ts'
import type { Decision } from '../replicated-log/state-machine.ts'
import {
  type CommandResult,
  type CreatePartitions,
  type CreatePartitionsResult,
  type DeleteTopicResult,
  DONE,
  failed,
  type TopicKey,
} from './commands.ts'
import { checkBounds, type DecisionContext } from './create-topics.ts'
import type { TopicImage } from './metadata/metadata-image.ts'
import { internalTopicSpec } from './internal-topics.ts'
import { type MetadataRecord, newPartitionRecords } from './metadata/metadata-records.ts'
import { applyRecord, type MetadataState } from './metadata/metadata-state.ts'
import { checkAssignments, place } from './placement.ts'
import { replicationFactorOf } from './reassignment/membership.ts'

export const topicOfKey = (state: MetadataState, key: TopicKey): TopicImage | undefined =>
  key.name === undefined ? state.topicsById.get(key.id) : state.topics.get(key.name)

/** `twice`: ids of topics that the request has more than once, perhaps in another piece of it. */
export function decideDeleteTopics(
  state: MetadataState,
  keys: readonly TopicKey[],
  twice: ReadonlySet<string | undefined>,
): Decision<MetadataRecord, DeleteTopicResult[]> {
  const changes: MetadataRecord[] = []
  // Of a topic that was created since the first piece of the request, `twice` says nothing.
  const deleted = new Set<string | undefined>()
  const response = keys.map((key): DeleteTopicResult => {
    const topic = topicOfKey(state, key)
    const error = deletionError(key, topic, twice.has(topic?.id) || deleted.has(topic?.id))
    if (error === undefined && topic !== undefined) {
      changes.push({ type: 'topicDeleted', topicId: topic.id })
      deleted.add(topic.id)
    }
    return { ...(error ?? DONE), name: topic?.name ?? key.name ?? null, topicId: topic?.id ?? key.id ?? ZERO_UUID }
  })
  return { changes, response }
}

function deletionError(key: TopicKey, topic: TopicImage | undefined, twice: boolean): CommandResult | undefined {
  if (topic === undefined) {
    return key.name === undefined
      ? failed('UNKNOWN_TOPIC_ID', 'There is no topic with this id.')
      : failed('UNKNOWN_TOPIC_OR_PARTITION', `There is no topic '${key.name}'.`)
  }
  if (twice) return failed('INVALID_REQUEST', `Topic '${topic.name}' is in the request twice.`)
  if (topic.isInternal) {
    return failed(
      'INVALID_REQUEST',
      `Topic '${topic.name}' holds the state of all ${internalTopicSpec(topic.name)?.holds} and can't be deleted.`,
    )
  }
  return undefined
}

/** `twice`: names that the request has more than once, perhaps in another piece of it. */
export function decideCreatePartitions(
  state: MetadataState,
  topics: readonly CreatePartitions[],
  twice: ReadonlySet<string>,
  context: DecisionContext,
): Decision<MetadataRecord, CreatePartitionsResult[]> {
  const changes: MetadataRecord[] = []
  let after = state
  const response = topics.map((wanted): CreatePartitionsResult => {
    const { name } = wanted
    if (twice.has(name)) {
      return { name, ...failed('INVALID_REQUEST', `Topic '${name}' is in the request twice.`) }
    }
    const decided = decideOne(after, wanted, context)
    if ('errorCode' in decided) return { name, ...decided }
    changes.push(...decided)
    after = decided.reduce(applyRecord, after)
    return { name, errorCode: ErrorCode.NONE, errorMessage: null }
  })
  return { changes, response }
}

function decideOne(
  state: MetadataState,
  { name, count, assignments }: CreatePartitions,
  { nodes, ...context }: DecisionContext,
): readonly MetadataRecord[] | CommandResult {
  const topic = state.topics.get(name)
  if (topic === undefined) {
    return failed('UNKNOWN_TOPIC_OR_PARTITION', `There is no topic '${name}'.`)
  }
  if (topic.isInternal) {
    return failed(
      'INVALID_REQUEST',
      `Partitions can't be added to '${name}': their number determines which node is the coordinator of each key.`,
    )
  }
  if (isLinked(state.links.get(topic.id))) {
    return failed('POLICY_VIOLATION', `Partitions can't be added: ${linkedTopicMessage(name)}.`)
  }
  const has = topic.partitions.length
  if (count <= has) {
    return failed('INVALID_PARTITIONS', `Topic '${name}' has ${has} partition(s); ${count} is not an increase.`)
  }
  const added = count - has
  if (assignments !== null && assignments.length !== added) {
    return failed(
      'INVALID_REPLICA_ASSIGNMENT',
      `${added} partition(s) would be added, but ${assignments.length} assignment(s) were given.`,
    )
  }
  const bound = checkBounds(state, { topics: 0, partitions: added }, context)
  if (bound !== undefined) return bound
  const replicationFactor = replicationFactorOf(topic.partitions[0]!)
  const placed =
    assignments === null
      ? place(nodes, { from: has, count: added, replicationFactor })
      : checkAssignments(
          nodes,
          assignments.map(({ brokerIds }) => brokerIds),
          replicationFactor,
        )
  if (!placed.ok) return placed.error
  return newPartitionRecords(topic.id, placed.assignments)
}
