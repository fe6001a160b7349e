// Decides AlterConfigs and IncrementalAlterConfigs for topics, groups and brokers. Dynamic broker configs are part of
// the metadata. The rules follow Kafka's ConfigurationControlManager.
//
// Chronik adds checks for deletion protection, which extends to a topic's companions, for the reach of the ACLs, and
// for queues and their limits.

import { allBrokerConfigs, type BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import {
  asksForProtection,
  isProtected,
  PROTECTED_DEFAULTS_CONFIG,
  PROTECTION_CONFIG,
} from '#foundation/base/config/topic/deletion-protection.ts'
import { describeTopicConfigs } from '#foundation/base/config/resolve.ts'
import { topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { isDestinationOwnedConfig } from '#foundation/base/config/topic/topic-policy.ts'
import {
  configDefinitionOf,
  dynamicBrokerConfigProblem,
  validateBrokerConfigs,
} from '#foundation/base/config/validate.ts'
import { groupConfigs } from '#foundation/base/config/group/group-configs.ts'
import { validateGroupConfigs } from '#foundation/base/config/group/validate-group.ts'
import { ACL_REACH } from '#foundation/base/features/acl-reach.ts'
import { ICEBERG_TABLES_MAX } from '#foundation/base/features/iceberg-table.ts'
import { isLimitConfig } from '#foundation/base/features/queue-limits.ts'
import { FORMER_SOURCES_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { isLinked, linkedTopicReadOnlyMessage } from '#foundation/base/features/topic-link.ts'
import { json } from '#foundation/protocol/json.ts'
import type { CommandDecision } from '#log/replicated-log/state-machine.ts'
import { configuredAclReachRecords, dynamicAclReachProblem } from './acl-reach.ts'
import {
  type CommandResult,
  ConfigOperation,
  COMMAND_OK,
  commandError,
  ResourceType,
  COMMAND_RESULT_FIELDS,
  validateOnlyOption,
} from './commands.ts'
import { configEntryJson } from './create-topics.ts'
import { deadLetterNameProblem, checkConfiguredGroupLimit, checkConfigurableGroupId } from './group-config-rules.ts'
import { type BatchCommandContext, defineBatchCommand } from './batch-command.ts'
import { restoredTableRecords } from './iceberg/successor-tables.ts'
import { whyTopicConfigIsImmutable } from './internal-topics.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import { applyRecord, type MetadataState } from './metadata/metadata-state.ts'
import { deadLetterListProblem } from './queue-rules.ts'
import { leaderRacksProblem } from './leader-racks.ts'
import { formerSourceRecords } from './topic-rules/former-sources.ts'
import { ProtectedCompanions } from './topic-rules/protected-companions.ts'
import {
  checkProtectedDefaultsChange,
  checkProtectedTopicChange,
  checkProtectionDeletion,
  protectedDefaultsChange,
} from './topic-rules/protection.ts'
import { topicConfigProblem } from './topic-rules/validate.ts'
import { webhookTopicConfigs } from '#foundation/base/config/topic/webhook-configs.ts'
import { listsGssapi } from '#foundation/base/config/security/kerberos-configs.ts'

/** Types other than those of `ResourceType` are answered with INVALID_REQUEST. */
const RESOURCE_FIELDS = { resourceType: json.integer, resourceName: json.string }

/** `configs` is the whole new set: a config that is missing falls back to its default. */
const alterConfigsResource = json.object({ ...RESOURCE_FIELDS, configs: json.array(configEntryJson) })
type AlterConfigsResource = json.Infer<typeof alterConfigsResource>

const incrementalResource = json.object({
  ...RESOURCE_FIELDS,
  /** True if the sender may be deleting every override that it does not know. Then only `false` lifts a protection. */
  keepsProtection: json.optional(json.boolean),
  /** Operations other than those of `ConfigOperation` are answered with INVALID_REQUEST. */
  configs: json.array(
    json.object({ name: json.string, configOperation: json.integer, value: json.nullable(json.string) }),
  ),
})
type IncrementalAlterConfigsResource = json.Infer<typeof incrementalResource>

const alterConfigsResult = json.object({ ...COMMAND_RESULT_FIELDS, ...RESOURCE_FIELDS })
export type AlterConfigsResult = json.Infer<typeof alterConfigsResult>

const BY_RESOURCE = {
  result: alterConfigsResult,
  refuse: (error: CommandResult, { resourceType, resourceName }: NamedResource) => ({
    ...error,
    resourceType,
    resourceName,
  }),
  weightOf: ({ configs }: NamedResource) => 1 + configs.length,
  keyOf: resourceKey,
  // Partition leaders decide DeleteRecords, whether a queue has limits and who has access, by their own metadata.
  waitsForAllNodes: ([resources]: readonly [readonly NamedResource[], unknown?]) =>
    resources.some(({ configs }) =>
      configs.some(({ name }) => name === PROTECTION_CONFIG || name === ACL_REACH || isLimitConfig(name)),
    ),
}

export const configCommands = {
  alterConfigs: defineBatchCommand({
    ...BY_RESOURCE,
    args: json.tuple(json.array(alterConfigsResource), validateOnlyOption),
    decide: decideAlterConfigs,
  }),
  incrementalAlterConfigs: defineBatchCommand({
    ...BY_RESOURCE,
    args: json.tuple(json.array(incrementalResource), validateOnlyOption),
    decide: decideIncrementalAlterConfigs,
  }),
}

/** A topic, group or broker whose configs are being altered. */
interface Resource {
  readonly current: ReadonlyMap<string, string>
  /** The effective value if the resource has no override. APPEND and SUBTRACT start from it. */
  readonly defaultOf: (name: string) => string | undefined
  readonly isList: (name: string) => boolean
  /** Returns the reason if this config cannot be changed. */
  readonly lockedBecause: (name: string) => string | undefined
  /** `after` is the complete set of overrides after the change. */
  readonly validate: (texts: readonly [string, string][], after: Wanted) => string | undefined
  readonly record: (name: string, value: string | null) => MetadataRecord
}

type Wanted = ReadonlyMap<string, string | null>

export function decideAlterConfigs(
  state: MetadataState,
  resources: readonly AlterConfigsResource[],
  context: BatchCommandContext,
): CommandDecision<MetadataRecord, AlterConfigsResult[]> {
  return decideEach(state, resources, context, (resource, { current }) => {
    const wanted = new Map<string, string | null>()
    // The Deny ACLs of a topic's former sources still apply to it. A tool that does not know this config must not lift
    // those ACLs by omitting it.
    for (const name of current.keys()) if (name !== FORMER_SOURCES_CONFIG) wanted.set(name, null)
    if (asksForProtection(current)) wanted.delete(PROTECTION_CONFIG)
    for (const name of Object.keys(webhookTopicConfigs)) wanted.delete(name)
    for (const { name, value } of resource.configs) {
      if (value === null) return commandError('INVALID_CONFIG', `Null value not supported for ${name}.`)
      wanted.set(name, value)
    }
    return wanted
  })
}

function decideIncrementalAlterConfigs(
  state: MetadataState,
  resources: readonly IncrementalAlterConfigsResource[],
  context: BatchCommandContext,
): CommandDecision<MetadataRecord, AlterConfigsResult[]> {
  return decideEach(state, resources, context, (resource, target) => {
    const wanted = new Map<string, string | null>()
    for (const change of resource.configs) {
      const result = changed(target, change)
      if (typeof result === 'object' && result !== null) return result
      wanted.set(change.name, result)
    }
    return checkProtectionDeletion(target.current, wanted, resource.keepsProtection === true) ?? wanted
  })
}

/** Returns the value after one operation (null if deleted), or an error. */
function changed(
  { current, defaultOf, isList }: Resource,
  { name, configOperation, value }: IncrementalAlterConfigsResource['configs'][number],
): string | null | CommandResult {
  if (configOperation === ConfigOperation.delete) return null
  if (configOperation > ConfigOperation.subtract || configOperation < ConfigOperation.set) {
    return commandError('INVALID_REQUEST', `Unknown operation ${configOperation} for ${name}.`)
  }
  if (value === null) return commandError('INVALID_REQUEST', `Null value not supported for ${name}.`)
  if (configOperation === ConfigOperation.set) return value
  if (!isList(name)) {
    return commandError('INVALID_CONFIG', `Can't append to or subtract from ${name}: it is not a list.`)
  }
  const items = (current.get(name) ?? defaultOf(name) ?? '').split(',').filter((item) => item !== '')
  const elements = value.split(',')
  const after =
    configOperation === ConfigOperation.append
      ? [...items, ...elements.filter((item) => !items.includes(item))]
      : items.filter((item) => !elements.includes(item))
  return after.join(',')
}

interface NamedResource {
  readonly resourceType: number
  readonly resourceName: string
  readonly configs: readonly { readonly name: string }[]
}

function decideEach<R extends NamedResource>(
  state: MetadataState,
  resources: readonly R[],
  context: BatchCommandContext,
  wantedOf: (resource: R, target: Resource) => Wanted | CommandResult,
): CommandDecision<MetadataRecord, AlterConfigsResult[]> {
  const changes: MetadataRecord[] = []
  // Protection is checked after the earlier resources, because an override and its default may each be harmless to
  // change alone.
  let tip = state
  const companions = new ProtectedCompanions(state, context.brokerLayers.staticBroker)
  let newTables = 0
  let configuredGroups = state.groupConfigs.size
  const decideOne = (resource: R): CommandResult => {
    const { configs } = resource
    if (context.twice.has(resourceKey(resource)))
      return commandError('INVALID_REQUEST', 'The request names this resource twice.')
    if (new Set(configs.map(({ name }) => name)).size !== configs.length) {
      return commandError('INVALID_REQUEST', 'The request names a config of this resource twice.')
    }
    const target = resourceOf(state, resource, context)
    if ('errorCode' in target) return target
    const wanted = wantedOf(resource, target)
    if ('errorCode' in wanted) return wanted
    // This config records the broker's retention defaults from when the topic was protected. Only the cluster removes
    // it, together with the protection.
    const asked = new Map([...wanted].filter(([name, value]) => name !== PROTECTED_DEFAULTS_CONFIG || value !== null))
    const differences = new Map([...asked].filter(([name, value]) => (target.current.get(name) ?? null) !== value))
    const error =
      checkWanted(target, asked) ?? checkProtection({ state, tip, companions }, resource, differences, context)
    if (error !== undefined) return error
    const topic = resource.resourceType === ResourceType.topic ? state.topics.get(resource.resourceName) : undefined
    const after = new Map([...target.current, ...differences])
    const recorded = topic && protectedDefaultsChange(topic.configs, after, context.brokerLayers.staticBroker)
    const records = [...differences, ...(recorded ?? [])].map(([name, value]) => target.record(name, value))
    if (resource.resourceType === ResourceType.broker) records.push(...configuredAclReachRecords(wanted))
    const next = records.reduce(applyRecord, tip)
    const released = companions.checkTies(differences.keys(), next)
    if (released !== undefined) return released
    const isFirst = target.current.size === 0 && [...wanted.values()].some((value) => value !== null)
    if (resource.resourceType === ResourceType.group && isFirst) {
      const refusal = checkConfiguredGroupLimit(configuredGroups, context.broker)
      if (refusal !== undefined) return refusal
      configuredGroups++
    }
    changes.push(...records)
    tip = next
    if (topic !== undefined && state.icebergTables.size + newTables < ICEBERG_TABLES_MAX) {
      // A change that ends a topic's restore also creates the metadata of its Iceberg table.
      const tables = restoredTableRecords(state, topic, wanted, context)
      newTables += tables.length
      changes.push(...tables)
    }
    return COMMAND_OK
  }
  const response = resources.map((resource) => ({
    ...decideOne(resource),
    resourceType: resource.resourceType,
    resourceName: resource.resourceName,
  }))
  return { changes: [...changes, ...formerSourceRecords(state, changes, context)], response }
}

/** `tip` is `state` after the request's earlier resources. A topic counts as protected if it is in either. */
function checkProtection(
  { state, tip, companions }: Record<'state' | 'tip', MetadataState> & { readonly companions: ProtectedCompanions },
  { resourceType, resourceName }: NamedResource,
  changes: Wanted,
  { brokerLayers: { staticBroker } }: BatchCommandContext,
): CommandResult | undefined {
  if (resourceType === ResourceType.topic) {
    const change = { changes, ownersReason: companions.reasonOf(resourceName) }
    return checkProtectedTopicChange(tip, tip.topics.get(resourceName)!, change, staticBroker)
  }
  if (resourceType !== ResourceType.broker) return undefined
  const topics = Array.from(tip.topics.values(), (topic) => {
    const ownersReason = companions.reasonOf(topic.name)
    const { name, configs: own } =
      isProtected(topic.configs) || ownersReason !== undefined ? topic : state.topics.get(topic.name)!
    return { name, configs: own, ownersReason }
  })
  return checkProtectedDefaultsChange(tip, topics, { broker: resourceName, changes }, staticBroker)
}

function resourceKey({ resourceType, resourceName }: NamedResource): string {
  return `${resourceType} ${resourceName}`
}

/**
 * Validates only the configs that change, so an existing value stays valid. Deleting an unset config is not an error,
 * even if the name is unknown, because mirroring tools delete every config that has its default value on the source.
 */
function checkWanted(target: Resource, wanted: Wanted): CommandResult | undefined {
  const texts: [string, string][] = []
  for (const [name, value] of wanted) {
    if ((target.current.get(name) ?? null) === value) continue
    const locked = target.lockedBecause(name)
    if (locked !== undefined) return commandError('INVALID_CONFIG', locked)
    if (value !== null) texts.push([name, value])
  }
  const problem = target.validate(texts, new Map([...target.current, ...wanted]))
  return problem === undefined ? undefined : commandError('INVALID_CONFIG', problem)
}

function resourceOf(
  state: MetadataState,
  { resourceType, resourceName }: NamedResource,
  { initial, tiering, broker }: BatchCommandContext,
): Resource | CommandResult {
  if (resourceType === ResourceType.group) {
    return checkConfigurableGroupId(resourceName) ?? groupResource(state, resourceName, broker)
  }
  if (resourceType === ResourceType.topic) {
    if (resourceName === '') {
      return commandError('INVALID_REQUEST', "The topic name is empty. To change a default, alter the brokers' config.")
    }
    const topic = state.topics.get(resourceName)
    if (topic === undefined) {
      return commandError('UNKNOWN_TOPIC_OR_PARTITION', `There is no topic '${resourceName}'.`)
    }
    return {
      current: topic.configs,
      // Use the defaults from before the request, because the same request may also change broker configs.
      defaultOf: (name) => describeTopicConfigs(initial.brokerLayers, [name])[0]?.value ?? undefined,
      isList: (name) => configDefinitionOf(topicConfigs, name)?.type === 'list',
      lockedBecause: (name) =>
        // A cluster link copies most configs from its source, and leaves only a few to this cluster.
        isLinked(state.links.get(topic.id)) && !isDestinationOwnedConfig(name)
          ? `${name} can't be changed: ${linkedTopicReadOnlyMessage(topic.name)}`
          : whyTopicConfigIsImmutable(topic, name),
      validate: (texts, after) =>
        topicConfigProblem(state, { topic, before: topic.configs, changed: texts, after }, { broker, tiering }),
      record: (name, value) => ({ type: 'topicConfig', topicId: topic.id, name, value }),
    }
  }
  if (resourceType !== ResourceType.broker) {
    return commandError('INVALID_REQUEST', `Resources of type ${resourceType} have no configs in Chronik.`)
  }
  if (resourceName !== '' && !state.brokers.has(resourceName)) {
    return commandError('INVALID_REQUEST', `There is no broker '${resourceName}'.`)
  }
  return {
    current: state.brokerConfigs.get(resourceName) ?? new Map<string, string>(),
    defaultOf: (name) => configDefinitionOf(allBrokerConfigs, name)?.defaultText,
    isList: (name) => configDefinitionOf(allBrokerConfigs, name)?.type === 'list',
    lockedBecause: () => undefined,
    validate: (texts) =>
      validateDynamic(texts, resourceName === '', broker) ??
      dynamicAclReachProblem(texts, {
        isForOneBroker: resourceName !== '',
        staticBroker: initial.brokerLayers.staticBroker,
      }) ??
      leaderRacksProblem(state, texts, { isForOneBroker: resourceName !== '' }),
    record: (name, value) => ({ type: 'brokerConfig', broker: resourceName, name, value }),
  }
}

function groupResource(state: MetadataState, groupId: string, broker: BrokerConfigs): Resource {
  return {
    current: state.groupConfigs.get(groupId) ?? new Map<string, string>(),
    defaultOf: () => undefined,
    isList: (name) => configDefinitionOf(groupConfigs, name)?.type === 'list',
    lockedBecause: () => undefined,
    validate: (texts, after) =>
      validateGroupConfigs(texts, after, broker) ??
      deadLetterNameProblem(texts, broker) ??
      deadLetterListProblem(texts, broker),
    record: (name, value) => ({ type: 'groupConfig', groupId, name, value }),
  }
}

function validateDynamic(
  texts: Iterable<readonly [string, string]>,
  forAll: boolean,
  broker: BrokerConfigs,
): string | undefined {
  for (const [name, text] of texts) {
    const problem = dynamicBrokerConfigProblem(name, forAll) ?? validateBrokerConfigs([[name, text]], broker)
    if (problem !== undefined) return problem
    // A node checks its keytab only at startup.
    if (name === 'sasl.enabled.mechanisms' && listsGssapi(text)) {
      return `Configuration ${name} cannot list GSSAPI while the broker runs; set it at startup`
    }
  }
  return undefined
}
