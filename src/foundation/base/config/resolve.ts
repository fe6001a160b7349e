// Resolves the effective value of a config and its source. A topic or group config uses its own override first, then
// its broker synonyms (dynamic per-broker, dynamic cluster-wide, static), then its default. DescribeConfigs shows that
// chain.
//
// A protected topic has `chronik.deletion.protection=true`. It records the static retention and compaction defaults
// from when it was protected, so that restarting a node with other defaults can't delete more of it.

import { assert } from '../assert.ts'
import { FORMER_SOURCES_CONFIG } from '../features/queue-terms.ts'
import { allBrokerConfigs, type BrokerConfigs, brokerConfigs } from './broker/broker-configs.ts'
import type { AnyConfigDefinition, ConfigSynonym, ConfigTable, ConfigValue } from './definition.ts'
import { deadLetterDefaultOf, takesDeadLetters } from './topic/dead-letter-retention.ts'
import { isProtected, PROTECTED_DEFAULTS_CONFIG, protectedDefaultsOf } from './topic/deletion-protection.ts'
import { DELETION_RULES, INHERITED_DELETION_CONFIGS, topicConfigTexts } from './topic/deletion-risks.ts'
import { type GroupConfigs, groupConfigs } from './group/group-configs.ts'
import { GROUP_CONFIG_BOUNDS } from './group/group-default-configs.ts'
import { parseListenerConfigName, staticConfigDefinition } from './security/listener-configs.ts'
import { canonicalConfigText, parseConfig } from './parse.ts'
import { type TopicConfigName, type TopicConfigs, topicConfigs } from './topic/topic-configs.ts'
import { type TopicConfigTexts, topicPolicies } from './topic/topic-policy.ts'

/** The source ids in DescribeConfigs responses (`DescribeConfigsResponse.ConfigSource`). */
export const ConfigSource = {
  topic: 1,
  dynamicBroker: 2,
  dynamicDefaultBroker: 3,
  staticBroker: 4,
  default: 5,
  group: 8,
} as const
export type ConfigSourceId = (typeof ConfigSource)[keyof typeof ConfigSource]

/**
 * The type ids in DescribeConfigs responses (`DescribeConfigsResponse.ConfigType`). An enum is reported as a string.
 */
export const configTypeIds = {
  boolean: 1,
  string: 2,
  enum: 2,
  int: 3,
  long: 5,
  double: 6,
  list: 7,
  password: 9,
} as const

export type RawConfigValues = ReadonlyMap<string, string>

/** The configs set at each level of precedence, as maps from name to validated text. */
export interface ConfigLayers {
  readonly topic?: RawConfigValues
  readonly group?: RawConfigValues
  readonly dynamicBroker?: RawConfigValues
  readonly dynamicDefaultBroker?: RawConfigValues
  readonly staticBroker: RawConfigValues
}

interface SourcedConfig {
  readonly name: string
  readonly value: string
  readonly source: ConfigSourceId
}

/** A config as reported to clients, with secrets hidden. */
interface ShownConfig extends Omit<SourcedConfig, 'value'> {
  /** Null for a password. */
  readonly value: string | null
}

export interface DescribedConfig extends ShownConfig {
  readonly definition: AnyConfigDefinition
  readonly readOnly: boolean
  /** Every source that sets a value, in order of precedence. */
  readonly synonyms: readonly ShownConfig[]
}

/** Returns a topic's effective configs. This walks the whole table, so cache the result until a layer changes. */
export function resolveTopicConfigs(layers: ConfigLayers): TopicConfigs {
  return valuesOf(topicConfigs, (name, definition) => topicChain(name, definition, layers)) as TopicConfigs
}

/** Resolves each config only when it is read. */
export const topicConfigTextsIn = (layers: ConfigLayers): TopicConfigTexts =>
  topicConfigTexts((name) => scaledText(topicChain(name, topicConfigs[name], layers)[0]!))

/** Returns a layer after the changes, in which null removes a config. */
export function withChanges(layer: RawConfigValues, changes: ReadonlyMap<string, string | null>): RawConfigValues {
  const entries = [...new Map([...layer, ...changes])]
  return new Map(entries.flatMap(([name, value]) => (value === null ? [] : [[name, value]])))
}

/** Whether a topic with these overrides may inherit other values than the remaining topics do. */
export const hasOwnDefaults = (topic: RawConfigValues): boolean => isProtected(topic) || takesDeadLetters(topic)

/**
 * Like `resolveTopicConfigs`, but starts from the resolved defaults, so the cost depends only on the number of
 * overrides. It is not for a topic that `hasOwnDefaults`.
 */
export function overrideTopicConfigs(inherited: TopicConfigs, topic: RawConfigValues): TopicConfigs {
  if (topic.size === 0) return inherited
  const own = Object.fromEntries(selected(topicConfigs, [...topic.keys()]))
  const layers = { staticBroker: new Map<string, string>(), topic }
  const values = valuesOf(own, (name, definition) => topicChain(name, definition, layers))
  return { ...inherited, ...values } as TopicConfigs
}

/**
 * The effective configs of a group. A value outside this broker's bounds, which may have changed since it was set, is
 * clamped.
 */
export function resolveGroupConfigs(layers: ConfigLayers, broker: BrokerConfigs): GroupConfigs {
  const values = valuesOf(groupConfigs, (name, definition) => groupChain(name, definition, layers))
  for (const [name, { min, max }] of GROUP_CONFIG_BOUNDS) {
    if (max !== undefined) values[name] = Math.min(broker[max], Number(values[name]))
    if (min !== undefined) values[name] = Math.max(broker[min], Number(values[name]))
  }
  return values as GroupConfigs
}

/**
 * Describes the configs in `names`, or all if it is undefined. Each value is the effective one; the synonyms show what
 * was set.
 */
export function describeGroupConfigs(
  layers: ConfigLayers,
  broker: BrokerConfigs,
  names?: readonly string[],
): DescribedConfig[] {
  const effective: Readonly<Record<string, ConfigValue>> = resolveGroupConfigs(layers, broker)
  return selected(groupConfigs, names).map(([name, definition]) => ({
    ...described(name, definition, groupChain(name, definition, layers), false),
    value: String(effective[name]),
  }))
}

export function resolveBrokerConfigs(layers: ConfigLayers): BrokerConfigs {
  return valuesOf(brokerConfigs, (name, definition) => brokerChain(name, definition, layers)) as BrokerConfigs
}

const NOT_IN_KAFKA = /^(?:chronik|confluent)\./

/**
 * Describes the configs in `names`; unknown names are omitted, as in Kafka. If `names` is undefined, describes all
 * configs except those that Kafka lacks and the topic does not set, because tools copy the result to Kafka clusters,
 * which reject unknown names.
 */
export function describeTopicConfigs(layers: ConfigLayers, names?: readonly string[]): DescribedConfig[] {
  const isShown = (name: string): boolean =>
    names !== undefined || !NOT_IN_KAFKA.test(name) || layers.topic?.has(name) === true
  return selected(topicConfigs, names)
    .filter(([name]) => isShown(name))
    .map(([name, definition]) => {
      const chain = topicChain(name, definition, layers)
      // Tools such as MirrorMaker copy every override that is not read-only, but the cluster maintains these.
      // The former sources of a dead-letter topic are the topics whose dead letters it used to get.
      return described(name, definition, chain, name === PROTECTED_DEFAULTS_CONFIG || name === FORMER_SOURCES_CONFIG)
    })
}

/** Describes the configs in `names`, or all if it is undefined. Unknown names are omitted, as in Kafka. */
export function describeBrokerConfigs(layers: ConfigLayers, names?: readonly string[]): DescribedConfig[] {
  const table: Record<string, AnyConfigDefinition> = { ...allBrokerConfigs }
  for (const name of layers.staticBroker.keys()) {
    const definition = parseListenerConfigName(name) && staticConfigDefinition(name)
    if (definition !== undefined) table[name] = { ...definition, dynamic: 'read-only' }
  }
  return selected(table, names).map(([name, definition]) => {
    const chain = brokerChain(name, definition, layers)
    return withSynonymInForce(described(name, definition, chain, definition.dynamic === 'read-only'), layers)
  })
}

/** For each broker config that gives topics a default, all configs that give the same one, in order of precedence. */
const SYNONYMS_BY_NAME: ReadonlyMap<string, readonly ConfigSynonym[]> = new Map(
  Object.values(topicConfigs).flatMap(({ synonyms }) => synonyms.map(({ name }) => [name, synonyms] as const)),
)

/**
 * If log.retention.hours is set, the built-in value of log.retention.ms does not apply. An unset config then shows the
 * value in force, in its own unit. Its source stays the default, because tools copy every config with another source.
 */
function withSynonymInForce(config: DescribedConfig, layers: ConfigLayers): DescribedConfig {
  const synonyms = SYNONYMS_BY_NAME.get(config.name) ?? []
  const [inForce] = synonyms.flatMap((synonym) => brokerLayers(synonym, layers))
  if (inForce === undefined || inForce.name === config.name) return config
  const documentation = `${config.definition.documentation} On this node, ${inForce.name}=${inForce.value} applies instead.`
  const explained = { ...config, definition: { ...config.definition, documentation } }
  if (config.source !== ConfigSource.default) return explained
  const { scale } = synonyms.find(({ name }) => name === config.name)!
  const value = textInUnit(scaledText(inForce), scale, config.definition)
  return { ...explained, value, synonyms: config.synonyms.map((synonym) => ({ ...synonym, value })) }
}

/**
 * Programs parse the value as its type, so it is rounded up to a whole number, and limited to the type's range. A
 * negative value means "unlimited" in every unit.
 */
function textInUnit(text: string, scale: number, { type }: AnyConfigDefinition): string {
  const value = Number(text)
  if (scale === 1 || value < 0) return text
  return String(Math.min(Math.ceil(value / scale), type === 'int' ? 2 ** 31 - 1 : Infinity))
}

type ChainEntry = SourcedConfig & { readonly scale: number }

function topicChain(name: string, definition: AnyConfigDefinition, layers: ConfigLayers): ChainEntry[] {
  const chain = chainUnderProtection(name, definition, layers)
  if (!takesDeadLetters(layers.topic) || chain[0]!.source === ConfigSource.topic) return chain
  const inherited = scaledText(chain[0]!)
  const value = deadLetterDefaultOf(name, inherited)
  return value === inherited ? chain : [{ name, value, source: ConfigSource.default, scale: 1 }, ...chain]
}

function chainUnderProtection(name: string, definition: AnyConfigDefinition, layers: ConfigLayers): ChainEntry[] {
  const chain = inheritingChain('topic', name, definition, layers)
  const ruled = name as TopicConfigName
  if (!DELETION_RULES.has(ruled) || layers.topic === undefined || !isProtected(layers.topic)) return chain
  // Nobody can refuse a node's static configs, so a protected topic keeps the recorded ones where those delete less.
  const recorded = inheritingChain('topic', name, definition, {
    ...layers,
    staticBroker: protectedDefaultsOf(layers.topic),
  })
  const textOf = ([inForce]: readonly ChainEntry[]): string => canonicalConfigText(definition, scaledText(inForce!))
  const [then, now] = [textOf(recorded), textOf(chain)]
  const value = valueUnderProtection(ruled, then, now)
  if (value === now) return chain
  return value === then ? recorded : [{ ...recorded[0]!, value }, ...recorded.slice(1)]
}

/** What a protected topic inherits, given the recorded default and a node's, both as canonical text. */
function valueUnderProtection(name: TopicConfigName, recorded: string, current: string): string {
  const { deletes } = DELETION_RULES.get(name)!
  if (!deletes(recorded, current)) return current
  // Each of two cleanup policies may delete what the other keeps.
  return deletes(current, recorded) ? topicPolicies['cleanup.policy'].safer(recorded, current) : recorded
}

/**
 * The defaults of one topic, by topic config name, for a tool that has no node to ask. `defaults` are those of an
 * ordinary topic. A protected topic also gets the recorded values of those that `defaults` lacks.
 */
export function defaultsOfTopic(
  topic: RawConfigValues,
  defaults: RawConfigValues,
  dynamic: Pick<ConfigLayers, 'dynamicBroker' | 'dynamicDefaultBroker'>,
): RawConfigValues {
  const held = isProtected(topic) ? defaultsUnderProtection(topic, defaults, dynamic) : defaults
  if (!takesDeadLetters(topic)) return held
  return new Map(Array.from(held, ([name, text]) => [name, deadLetterDefaultOf(name, text)]))
}

function defaultsUnderProtection(
  topic: RawConfigValues,
  defaults: RawConfigValues,
  dynamic: Pick<ConfigLayers, 'dynamicBroker' | 'dynamicDefaultBroker'>,
): RawConfigValues {
  const recorded = topicConfigTextsIn({ ...dynamic, staticBroker: protectedDefaultsOf(topic) })
  const current = topicConfigTexts((name) => defaults.get(name) ?? recorded(name))
  const held = INHERITED_DELETION_CONFIGS.map(
    (name) => [name, valueUnderProtection(name, recorded(name), current(name))] as const,
  )
  return new Map([...defaults, ...held])
}

function groupChain(name: string, definition: AnyConfigDefinition, layers: ConfigLayers): ChainEntry[] {
  return inheritingChain('group', name, definition, layers)
}

function inheritingChain(
  owner: 'topic' | 'group',
  name: string,
  definition: AnyConfigDefinition,
  layers: ConfigLayers,
): ChainEntry[] {
  const chain: ChainEntry[] = []
  const own = layers[owner]?.get(name)
  if (own !== undefined) chain.push({ name, value: own, source: ConfigSource[owner], scale: 1 })
  for (const synonym of definition.synonyms) chain.push(...brokerLayers(synonym, layers))
  // Kafka reports a default value under the name of the config's last synonym, such as log.retention.hours=168.
  const last = definition.synonyms.at(-1)
  const fallback = last && allBrokerConfigs[last.name]
  chain.push({
    name: last?.name ?? name,
    value: fallback?.defaultText ?? definition.defaultText,
    source: ConfigSource.default,
    scale: last?.scale ?? 1,
  })
  return chain
}

function brokerChain(name: string, definition: AnyConfigDefinition, layers: ConfigLayers): ChainEntry[] {
  const chain = brokerLayers({ name, scale: 1 }, layers)
  const value = definition.defaultText
  chain.push({ name, value, source: ConfigSource.default, scale: 1 })
  return chain
}

function brokerLayers({ name, scale }: ConfigSynonym, layers: ConfigLayers): ChainEntry[] {
  const chain: ChainEntry[] = []
  const add = (texts: RawConfigValues | undefined, source: ConfigSourceId): void => {
    const value = texts?.get(name)
    if (value !== undefined) chain.push({ name, value, source, scale })
  }
  add(layers.dynamicBroker, ConfigSource.dynamicBroker)
  add(layers.dynamicDefaultBroker, ConfigSource.dynamicDefaultBroker)
  add(layers.staticBroker, ConfigSource.staticBroker)
  return chain
}

function described(
  name: string,
  definition: AnyConfigDefinition,
  chain: readonly ChainEntry[],
  readOnly: boolean,
): DescribedConfig {
  const inForce = chain[0]
  assert(inForce !== undefined, () => `${name} has no value`)
  const isSecret = definition.type === 'password'
  return {
    name,
    value: isSecret ? null : scaledText(inForce),
    source: inForce.source,
    definition,
    readOnly,
    synonyms: chain.map((entry) => ({ name: entry.name, value: isSecret ? null : entry.value, source: entry.source })),
  }
}

/** Converts a value inherited from a synonym (e.g. in hours) to the unit of the config itself. */
function scaledText(entry: ChainEntry): string {
  if (entry.scale === 1) return entry.value
  const value = Number(entry.value)
  return String(value < 0 ? value : value * entry.scale)
}

function valuesOf(
  table: ConfigTable,
  chainOf: (name: string, definition: AnyConfigDefinition) => ChainEntry[],
): Record<string, ConfigValue> {
  const values: Record<string, ConfigValue> = {}
  for (const [name, definition] of Object.entries(table)) {
    const inForce = chainOf(name, definition)[0]
    assert(inForce !== undefined, () => `${name} has no value`)
    // Every value was validated when it was set, so a parse failure here is a bug. The check for unsupported values
    // (`honoured`) is skipped, because a value that was once accepted must stay in effect.
    const parsed = parseConfig(name, definition, scaledText(inForce), { honoured: false })
    assert(parsed.ok, parsed.ok ? '' : parsed.message)
    values[name] = parsed.value
  }
  // Return a copy for speed: V8 stores an object built key by key as a slow hash table, but gives a spread copy a fixed
  // shape.
  return { ...values }
}

function selected(table: ConfigTable, names: readonly string[] | undefined): [string, AnyConfigDefinition][] {
  const entries = Object.entries(table)
  if (names === undefined) return entries
  const wanted = new Set(names)
  return entries.filter(([name]) => wanted.has(name))
}
