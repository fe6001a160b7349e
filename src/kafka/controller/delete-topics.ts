// Decides DeleteTopics and CreatePartitions. A large request is decided in chunks, one per event loop turn. `twice`
// holds the ids or names that occur more than once in the whole request.

import { isProtected, protectedTopicMessage } from '#foundation/base/config/topic/deletion-protection.ts'
import { scheduleTargetOf } from '#foundation/base/config/topic/schedule-configs.ts'
import { isLinked, linkedTopicReadOnlyMessage } from '#foundation/base/features/topic-link.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { json } from '#foundation/protocol/json.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { CommandDecision } from '#log/replicated-log/state-machine.ts'
import { type CommandResult, COMMAND_OK, commandError, COMMAND_RESULT_FIELDS, validateOnlyOption } from './commands.ts'
import { checkTopicLimits } from './create-topics.ts'
import { type BatchCommandContext, defineBatchCommand, topicChunkWeight } from './batch-command.ts'
import type { TopicImage } from './metadata/metadata-image.ts'
import { internalTopicSpec } from './internal-topics.ts'
import { type MetadataRecord, newPartitionRecords } from './metadata/metadata-records.ts'
import { applyRecord, type MetadataState } from './metadata/metadata-state.ts'
import { checkAssignments } from './placement.ts'
import { replicationFactorOf } from './reassignment/membership.ts'
import { checkReplicaLimits, placeAroundFullNodes } from './replica-limits.ts'
import { formerSourceRecords } from './topic-rules/former-sources.ts'
import { emptiedTopicRecords, scheduleTopicsIn } from './topic-rules/pending-schedules.ts'
import { ProtectedCompanions } from './topic-rules/protected-companions.ts'
import { addedPartitionsProblem } from './topic-rules/ordering.ts'

const absent = json.where<undefined>('absent', (value) => value === undefined)
const topicKey = json.union(
  json.object({ name: json.string, id: absent }),
  json.object({ id: json.string, name: absent }),
)
export type TopicKey = json.Infer<typeof topicKey>

/** `name` is null for an unknown id. */
const deleteTopicResult = json.object({
  ...COMMAND_RESULT_FIELDS,
  name: json.nullable(json.string),
  topicId: json.string,
})
export type DeleteTopicResult = json.Infer<typeof deleteTopicResult>

const createPartitions = json.object({
  name: json.string,
  /** The new total. */
  count: json.integer,
  /** One list of brokers per new partition; null: the controller chooses. */
  assignments: json.nullable(json.array(json.object({ brokerIds: json.array(json.integer) }))),
})
type CreatePartitions = json.Infer<typeof createPartitions>

const createPartitionsResult = json.object({ ...COMMAND_RESULT_FIELDS, name: json.string })
export type CreatePartitionsResult = json.Infer<typeof createPartitionsResult>

export const topicChangeCommands = {
  deleteTopics: defineBatchCommand({
    args: json.tuple(json.array(topicKey)),
    result: deleteTopicResult,
    refuse: (error, { name, id }) => ({ ...error, name: name ?? null, topicId: id ?? ZERO_UUID }),
    // Detect duplicates by topic id, because a request may name one topic both by name and by id.
    keyOf: (key, state) => topicOfKey(state, key)?.id,
    decide: decideDeleteTopics,
    // The topic may be re-created right after the response. A group coordinator that applied the deletion late would
    // then drop offsets already committed for the new topic.
    waitsForAllNodes: () => true,
  }),
  createPartitions: defineBatchCommand({
    args: json.tuple(json.array(createPartitions), validateOnlyOption),
    result: createPartitionsResult,
    refuse: (error, { name }) => ({ ...error, name }),
    weightOf: ({ count }) => topicChunkWeight(count),
    keyOf: ({ name }) => name,
    decide: decideCreatePartitions,
  }),
}

const topicOfKey = (state: MetadataState, key: TopicKey): TopicImage | undefined =>
  key.name === undefined ? state.topicsById.get(key.id) : state.topics.get(key.name)

function decideDeleteTopics(
  state: MetadataState,
  keys: readonly TopicKey[],
  context: BatchCommandContext,
): CommandDecision<MetadataRecord, DeleteTopicResult[]> {
  const { twice, brokerLayers } = context
  const changes: MetadataRecord[] = []
  // Track deletions here too, because `twice` misses topics that were created after the request's first chunk was
  // decided.
  const deleted = new Set<string | undefined>()
  const companions = new ProtectedCompanions(state, brokerLayers.staticBroker)
  const scheduleTopicsOf = scheduleTopicsIn(state)
  const named = new Set(keys.map((key) => topicOfKey(state, key)?.id).filter((id) => !twice.has(id)))
  const remove = (topic: TopicImage): CommandResult | undefined => {
    const deletion: MetadataRecord = { type: 'topicDeleted', topicId: topic.id }
    const staying = scheduleTopicsOf(topic).filter(({ id }) => !named.has(id))
    const emptied =
      staying.length === 0
        ? []
        : emptiedTopicRecords([...changes, deletion].reduce(applyRecord, state), staying, context)
    if ('errorCode' in emptied) return emptied
    changes.push(deletion, ...emptied)
    deleted.add(topic.id)
    return undefined
  }
  const response = keys.map((key): DeleteTopicResult => {
    const topic = topicOfKey(state, key)
    const scheduleTopics = topic === undefined ? [] : scheduleTopicsOf(topic)
    const error =
      deletionError(key, topic, twice.has(topic?.id) || deleted.has(topic?.id), companions) ??
      scheduleTopics.map((companion) => protectionError(companion, companions)).find(Boolean) ??
      remove(topic!)
    return {
      ...(error ?? COMMAND_OK),
      name: topic?.name ?? key.name ?? null,
      topicId: topic?.id ?? key.id ?? ZERO_UUID,
    }
  })
  // Topics with copies of a deleted topic's records note it as a former source, so that its Deny ACLs still cover them.
  return { changes: [...changes, ...formerSourceRecords(state, changes, context)], response }
}

function deletionError(
  key: TopicKey,
  topic: TopicImage | undefined,
  twice: boolean,
  companions: ProtectedCompanions,
): CommandResult | undefined {
  if (topic === undefined) {
    return key.name === undefined
      ? commandError('UNKNOWN_TOPIC_ID', 'There is no topic with this id.')
      : commandError('UNKNOWN_TOPIC_OR_PARTITION', `There is no topic '${key.name}'.`)
  }
  if (twice) return commandError('INVALID_REQUEST', `Topic '${topic.name}' is in the request twice.`)
  if (topic.isInternal) {
    return commandError(
      'INVALID_REQUEST',
      `Topic '${topic.name}' holds the state of all ${internalTopicSpec(topic.name)?.holds} and can't be deleted.`,
    )
  }
  return protectionError(topic, companions)
}

function protectionError(topic: TopicImage, companions: ProtectedCompanions): CommandResult | undefined {
  const kept = isProtected(topic.configs) ? protectedTopicMessage(topic.name) : companions.reasonOf(topic.name)
  return kept === undefined ? undefined : commandError('POLICY_VIOLATION', `Nothing was deleted, because ${kept}.`)
}

/** With `mayMoveKeys`, a topic that is ordered by key may grow too. */
type GrowthContext = BatchCommandContext & { readonly mayMoveKeys?: boolean }

export function decideCreatePartitions(
  state: MetadataState,
  topics: readonly CreatePartitions[],
  context: GrowthContext,
): CommandDecision<MetadataRecord, CreatePartitionsResult[]> {
  const changes: MetadataRecord[] = []
  let after = state
  const response = topics.map((wanted): CreatePartitionsResult => {
    const { name } = wanted
    if (context.twice.has(name)) {
      return { name, ...commandError('INVALID_REQUEST', `Topic '${name}' is in the request twice.`) }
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
  context: GrowthContext,
): readonly MetadataRecord[] | CommandResult {
  const topic = state.topics.get(name)
  if (topic === undefined) {
    return commandError('UNKNOWN_TOPIC_OR_PARTITION', `There is no topic '${name}'.`)
  }
  if (topic.isInternal) {
    return commandError(
      'INVALID_REQUEST',
      `Partitions can't be added to '${name}': their number determines which node is the coordinator of each key.`,
    )
  }
  // A linked topic follows the partition count of its source.
  if (isLinked(state.links.get(topic.id))) {
    return commandError('POLICY_VIOLATION', `Partitions can't be added: ${linkedTopicReadOnlyMessage(name)}.`)
  }
  // A schedule topic holds records until they are due, and a later record with the same key cancels one.
  if (scheduleTargetOf(topic.configs) !== '') {
    return commandError(
      'POLICY_VIOLATION',
      `Partitions can't be added to the schedule topic '${name}': a cancellation must reach the partition of its schedule.`,
    )
  }
  const has = topic.partitions.length
  if (count <= has) {
    return commandError('INVALID_PARTITIONS', `Topic '${name}' has ${has} partition(s); ${count} is not an increase.`)
  }
  const orderProblem = context.mayMoveKeys === true ? undefined : addedPartitionsProblem(topic)
  if (orderProblem !== undefined) return commandError('POLICY_VIOLATION', orderProblem)
  const added = count - has
  if (assignments !== null && assignments.length !== added) {
    return commandError(
      'INVALID_REPLICA_ASSIGNMENT',
      `Attempted to add ${added} additional partition(s), but ${assignments.length < added ? 'only ' : ''}` +
        `${assignments.length} assignment(s) were specified.`,
    )
  }
  const bound = checkTopicLimits(state, { topics: 0, partitions: added }, context)
  if (bound !== undefined) return bound
  const replicationFactor = replicationFactorOf(topic.partitions[0]!)
  const placed =
    assignments === null
      ? placeAroundFullNodes(state, { from: has, count: added, replicationFactor }, context)
      : checkAssignments(
          context.nodes,
          assignments.map(({ brokerIds }) => brokerIds),
          replicationFactor,
        )
  if (!placed.ok) return placed.error
  return checkReplicaLimits(state, placed.assignments, context) ?? newPartitionRecords(topic.id, placed.assignments)
}
