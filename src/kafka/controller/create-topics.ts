// Decides CreateTopics and automatic topic creation. The checks and their order follow Kafka's
// ReplicationControlManager, but the error messages differ.
//
// `bounds.refused` logs that a limit has caused a refusal.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { hasCollisionCharacters, topicNameProblem, unifyCollisionCharacters } from '#foundation/base/topic-names.ts'
import { json } from '#foundation/protocol/json.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { CommandDecision } from '#log/replicated-log/state-machine.ts'
import { type CommandResult, COMMAND_OK, commandError, COMMAND_RESULT_FIELDS, validateOnlyOption } from './commands.ts'
import { type BatchCommandContext, defineBatchCommand, topicChunkWeight } from './batch-command.ts'
import { internalTopicsIn, internalTopicSpec } from './internal-topics.ts'
import { METADATA_TOPIC } from './metadata/metadata-image.ts'
import { type MetadataRecord, newTopicRecords } from './metadata/metadata-records.ts'
import { applyRecord, type MetadataState } from './metadata/metadata-state.ts'
import { checkAssignments, machineCount, type Placement, type PlacementNode } from './placement.ts'
import { autoReplicationFactor } from './reassignment/internal-replication.ts'
import { checkReplicaLimits, placeAroundFullNodes } from './replica-limits.ts'
import { protectedDefaultsChange } from './topic-rules/protection.ts'
import { topicConfigProblem } from './topic-rules/validate.ts'

export const configEntryJson = json.object({ name: json.string, value: json.nullable(json.string) })
export type ConfigEntryJson = json.Infer<typeof configEntryJson>

const createTopic = json.object({
  name: json.string,
  /** -1: the default `num.partitions`, or given by `assignments`. */
  numPartitions: json.integer,
  /** -1: the default `default.replication.factor`, or given by `assignments`. */
  replicationFactor: json.integer,
  assignments: json.array(json.object({ partitionIndex: json.integer, brokerIds: json.array(json.integer) })),
  configs: json.array(configEntryJson),
})
export type CreateTopicSpec = json.Infer<typeof createTopic>

/** Validates a Map of strings. `call-codec.ts` encodes Maps in JSON. */
const configMap = json.where<ReadonlyMap<string, string>>(
  'a map of strings',
  (value) => value instanceof Map && [...value].flat().every((text) => typeof text === 'string'),
)

const createTopicResult = json.object({
  ...COMMAND_RESULT_FIELDS,
  name: json.string,
  /** `ZERO_UUID` on an error or with `validateOnly`. */
  topicId: json.string,
  /** -1 on an error. */
  numPartitions: json.integer,
  replicationFactor: json.integer,
  /** The topic's own configs, for its description; empty on an error. */
  configs: configMap,
  /** `autoCreateTopics` found that the topic exists already. */
  existed: json.optional(json.oneOf(true)),
})
export type CreateTopicResult = json.Infer<typeof createTopicResult>

export const topicCreationCommands = {
  createTopics: defineBatchCommand({
    args: json.tuple(json.array(createTopic), validateOnlyOption),
    result: createTopicResult,
    refuse: (error, { name }) => failedTopic(name, error),
    weightOf: ({ numPartitions, assignments }) => topicChunkWeight(Math.max(numPartitions, assignments.length)),
    keyOf: ({ name }) => name,
    decide: (state, topics, context, options) => {
      const { changes, response } = decideCreateTopics(state, topics, context)
      return {
        changes,
        response: options?.validateOnly ? response.map((result) => ({ ...result, topicId: ZERO_UUID })) : response,
      }
    },
  }),
  /**
   * Creates topics with the broker's defaults, or with the layout of an internal topic. A topic that exists is no
   * error.
   */
  autoCreateTopics: defineBatchCommand({
    args: json.tuple(json.array(json.string)),
    result: createTopicResult,
    refuse: (error, name) => failedTopic(name, error),
    mergesEqualItems: true,
    decide: decideAutoCreate,
  }),
}

export function decideCreateTopics(
  state: MetadataState,
  topics: readonly CreateTopicSpec[],
  context: BatchCommandContext,
): CommandDecision<MetadataRecord, CreateTopicResult[]> {
  const changes: MetadataRecord[] = []
  let after = state
  const response: CreateTopicResult[] = []
  for (const topic of topics) {
    const decided = context.twice.has(topic.name)
      ? refused(topic, commandError('INVALID_REQUEST', `Topic '${topic.name}' is in the request twice.`))
      : decideOne(after, topic, context)
    changes.push(...decided.changes)
    // Decide each topic against the state after the earlier ones, because names may collide and limits may be reached.
    after = decided.changes.reduce(applyRecord, after)
    response.push(decided.response)
  }
  return { changes, response }
}

function decideAutoCreate(
  state: MetadataState,
  names: readonly string[],
  context: BatchCommandContext,
): CommandDecision<MetadataRecord, CreateTopicResult[]> {
  const missing = names.filter((name) => !state.topics.has(name))
  const decided = decideCreateTopics(state, missing.map(autoTopic(state, context)), context)
  const created = new Map(decided.response.map((result) => [result.name, result]))
  const response = names.map((name): CreateTopicResult => {
    const result = created.get(name)
    const topic = state.topics.get(name)
    return (
      result ?? {
        ...described(name, topic?.partitions.length ?? -1, topic?.partitions[0]?.replicas.length ?? -1),
        topicId: topic?.id ?? ZERO_UUID,
        configs: topic?.configs ?? new Map(),
        existed: true,
      }
    )
  })
  return { changes: decided.changes, response }
}

function autoTopic(state: MetadataState, context: BatchCommandContext): (name: string) => CreateTopicSpec {
  return (name) => {
    const layout = internalTopicSpec(name)?.layout(context.broker)
    return {
      name,
      numPartitions: layout?.partitions ?? -1,
      replicationFactor:
        layout?.replicationFactor === -1
          ? autoReplicationFactor(state, { topic: { name, isInternal: true, configs: new Map() }, target: [] }, context)
          : (layout?.replicationFactor ?? -1),
      assignments: [],
      configs: [],
    }
  }
}

function effectiveReplicationFactor(requested: number, broker: BrokerConfigs, machines: number): number {
  const factor = requested === -1 ? broker['default.replication.factor'] : requested
  if (factor === -1) return Math.min(machines, 3)
  // Two Raft replicas tolerate no failure, so this config gives such a topic three. Several nodes may share a machine,
  // but two replicas of a partition may not.
  return factor === 2 && machines >= 3 && broker['chronik.replication.factor.raise.two'] ? 3 : factor
}

type TopicDecision = CommandDecision<MetadataRecord, CreateTopicResult>

function decideOne(state: MetadataState, topic: CreateTopicSpec, context: BatchCommandContext): TopicDecision {
  const nameError = checkName(state, topic.name)
  if (nameError !== undefined) return refused(topic, nameError)
  const isInternal = internalTopicSpec(topic.name) !== undefined
  const changed = topic.configs.map(({ name, value }) => [name, value] as const)
  const change = { topic: { name: topic.name, isInternal }, before: undefined, changed, after: new Map(changed) }
  const configError = topicConfigProblem(state, change, context) ?? fixedConfigConflict(topic)
  if (configError !== undefined) return refused(topic, commandError('INVALID_CONFIG', configError))
  const placed = placeNew(state, topic, context)
  if (!placed.ok) return refused(topic, placed.error)
  const { assignments } = placed
  const added = { topics: 1, partitions: assignments.length }
  const bound = isInternal
    ? undefined
    : (checkTopicLimits(state, added, context) ?? checkReplicaLimits(state, assignments, context))
  if (bound !== undefined) return refused(topic, bound)

  const id = context.newId()
  const configs = new Map<string, string>()
  for (const { name, value } of [...presetConfigs(topic.name, context.broker), ...topic.configs]) {
    if (value !== null) configs.set(name, value)
  }
  // A topic with deletion protection records this broker's retention defaults, so that no other node deletes more.
  for (const [name, value] of protectedDefaultsChange(new Map(), configs, context.brokerLayers.staticBroker)) {
    if (value !== null) configs.set(name, value)
  }
  const changes: MetadataRecord[] = [
    ...newTopicRecords({ type: 'topic', id, name: topic.name, isInternal, assignments }),
    ...[...configs].map(([name, value]): MetadataRecord => ({ type: 'topicConfig', topicId: id, name, value })),
  ]
  const result = described(topic.name, assignments.length, assignments[0]?.length ?? 0)
  return { changes, response: { ...result, topicId: id, configs } }
}

/** The configs that the node sets on an internal topic. Configs from the client override them. */
function presetConfigs(topic: string, broker: BrokerConfigs): ConfigEntryJson[] {
  const spec = internalTopicSpec(topic)
  if (spec === undefined) return []
  return [
    ...Array.from(spec.fixed, ([name, value]) => ({ name, value })),
    { name: 'segment.bytes', value: String(spec.layout(broker).segmentBytes) },
  ]
}

function fixedConfigConflict({ name: topic, configs }: CreateTopicSpec): string | undefined {
  const fixed = internalTopicSpec(topic)?.fixed
  const conflict = configs.find(({ name, value }) => value !== null && (fixed?.get(name) ?? value) !== value)
  if (conflict === undefined) return undefined
  return `The internal topic ${topic} needs ${conflict.name}=${fixed?.get(conflict.name)}`
}

function checkName(state: MetadataState, name: string): CommandResult | undefined {
  const problem = topicNameProblem(name)
  if (problem !== undefined) return commandError('INVALID_TOPIC_EXCEPTION', problem)
  if (name === METADATA_TOPIC) {
    return commandError('INVALID_REQUEST', `Topic '${name}' is an internal topic and can't be created.`)
  }
  if (state.topics.has(name)) {
    return commandError('TOPIC_ALREADY_EXISTS', `Topic '${name}' already exists.`)
  }
  // Skip the '.'/'_' collision check for internal topics, so that a similarly named user topic cannot block their
  // creation.
  if (internalTopicSpec(name) !== undefined || !hasCollisionCharacters(name)) return undefined
  const other = state.namesByCollision.get(unifyCollisionCharacters(name))
  if (other === undefined) return undefined
  return commandError(
    'INVALID_TOPIC_EXCEPTION',
    `Topic '${name}' collides with the existing topic '${other}': they differ only in '.' and '_'.`,
  )
}

function placeNew(state: MetadataState, topic: CreateTopicSpec, context: BatchCommandContext): Placement {
  const { nodes, broker, bounds } = context
  const { numPartitions, replicationFactor } = topic
  if (topic.assignments.length > 0) return placeAsChosen(topic, nodes)
  if (replicationFactor < -1 || replicationFactor === 0) {
    return refusedPlacement(
      'INVALID_REPLICATION_FACTOR',
      'The replication factor must be larger than 0, or -1 for the default.',
    )
  }
  if (numPartitions < -1 || numPartitions === 0) {
    return refusedPlacement(
      'INVALID_PARTITIONS',
      'The number of partitions must be larger than 0, or -1 for the default.',
    )
  }
  const count = numPartitions === -1 ? broker['num.partitions'] : numPartitions
  const partitionsMax = broker['chronik.partitions.max']
  if (count > partitionsMax && internalTopicSpec(topic.name) === undefined) {
    bounds.refused('a partition', 'chronik.partitions.max', partitionsMax)
    return refusedPlacement('POLICY_VIOLATION', `${count} partitions are more than chronik.partitions.max allows.`)
  }
  const wanted = {
    from: state.partitionCount,
    count,
    replicationFactor: effectiveReplicationFactor(replicationFactor, broker, machineCount(nodes)),
  }
  return placeAroundFullNodes(state, wanted, context)
}

function placeAsChosen(topic: CreateTopicSpec, nodes: readonly PlacementNode[]): Placement {
  if (topic.replicationFactor !== -1 || topic.numPartitions !== -1) {
    return refusedPlacement(
      'INVALID_REQUEST',
      'With a manual partition assignment, replication factor and number of partitions must be -1.',
    )
  }
  const byIndex = topic.assignments.toSorted((a, b) => a.partitionIndex - b.partitionIndex)
  if (byIndex.some(({ partitionIndex }, i) => partitionIndex !== i)) {
    return refusedPlacement(
      'INVALID_REPLICA_ASSIGNMENT',
      'The partitions of a manual assignment must be 0, 1, 2 and so on, each once: ' +
        'partitions should be a consecutive 0-based integer sequence.',
    )
  }
  return checkAssignments(
    nodes,
    byIndex.map(({ brokerIds }) => brokerIds),
  )
}

function refusedPlacement(error: Parameters<typeof commandError>[0], message: string): Placement {
  return { ok: false, error: commandError(error, message) }
}

/**
 * Enforces the cluster's topic and partition limits, which prevent overload. Internal topics are exempt, because
 * coordinators need them.
 */
export function checkTopicLimits(
  { topics, partitionCount }: MetadataState,
  added: { readonly topics: number; readonly partitions: number },
  { broker, bounds }: Pick<BatchCommandContext, 'broker' | 'bounds'>,
): CommandResult | undefined {
  const internal = internalTopicsIn({ topics })
  const topicsMax = broker['chronik.topics.max']
  if (topics.size - internal.length + added.topics > topicsMax) {
    bounds.refused('a topic', 'chronik.topics.max', topicsMax)
    return commandError(
      'POLICY_VIOLATION',
      `The cluster has reached its limit of ${topicsMax} topics (chronik.topics.max).`,
    )
  }
  const partitionsMax = broker['chronik.partitions.max']
  const own = internal.reduce((sum, topic) => sum + topic.partitions.length, 0)
  const partitions = partitionCount - own + added.partitions
  if (partitions <= partitionsMax) return undefined
  bounds.refused('a partition', 'chronik.partitions.max', partitionsMax)
  return commandError(
    'POLICY_VIOLATION',
    `The cluster would have ${partitions} partitions, which exceeds the limit of ${partitionsMax} (chronik.partitions.max).`,
  )
}

function described(
  name: string,
  numPartitions: number,
  replicationFactor: number,
): Omit<CreateTopicResult, 'topicId' | 'configs'> {
  return { ...COMMAND_OK, name, numPartitions, replicationFactor }
}

function failedTopic(name: string, error: CommandResult): CreateTopicResult {
  return { ...described(name, -1, -1), ...error, topicId: ZERO_UUID, configs: new Map() }
}

function refused(topic: CreateTopicSpec, error: CommandResult): TopicDecision {
  return { changes: [], response: failedTopic(topic.name, error) }
}
