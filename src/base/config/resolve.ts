// Which value a config has, and where it comes from. A topic or group config looks at its own value first, then at its broker synonyms
// (dynamic for this broker, dynamic for all, from this broker's own start), then takes its default. DescribeConfigs shows
// that chain.

import { assert } from '../assert.ts'
import { allBrokerConfigs, type BrokerConfigs, brokerConfigs } from './broker-configs.ts'
import type { AnyConfigDefinition, ConfigSynonym, ConfigTable, ConfigValue } from './definition.ts'
import { type GroupConfigs, groupConfigs } from './group-configs.ts'
import { GROUP_CONFIG_BOUNDS } from './group-default-configs.ts'
import { listenerConfigName, startConfigDefinition } from './listener-configs.ts'
import { parseConfig } from './parse.ts'
import { type TopicConfigs, topicConfigs } from './topic-configs.ts'

/** As in DescribeConfigs responses (`DescribeConfigsResponse.ConfigSource`). */
export const ConfigSource = {
  topic: 1,
  dynamicBroker: 2,
  dynamicDefaultBroker: 3,
  staticBroker: 4,
  default: 5,
  group: 8,
} as const
export type ConfigSourceId = (typeof ConfigSource)[keyof typeof ConfigSource]

/** As in DescribeConfigs responses (`DescribeConfigsResponse.ConfigType`); an enum is a string there. */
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

export type ConfigTexts = ReadonlyMap<string, string>

/** Configs that were set, as validated text by name. */
export interface ConfigLayers {
  readonly topic?: ConfigTexts
  readonly group?: ConfigTexts
  readonly dynamicBroker?: ConfigTexts
  readonly dynamicDefaultBroker?: ConfigTexts
  readonly staticBroker: ConfigTexts
}

interface SourcedConfig {
  readonly name: string
  readonly value: string
  readonly source: ConfigSourceId
}

/** As it is told to others. */
interface ShownConfig extends Omit<SourcedConfig, 'value'> {
  /** Null: a password. */
  readonly value: string | null
}

export interface DescribedConfig extends ShownConfig {
  readonly definition: AnyConfigDefinition
  readonly readOnly: boolean
  /** Every place that gives a value, the one in force first. */
  readonly synonyms: readonly ShownConfig[]
}

/** The values in force for a topic. Costs a walk over the whole table: keep the result until a layer changes. */
export function resolveTopicConfigs(layers: ConfigLayers): TopicConfigs {
  return valuesOf(topicConfigs, (name, definition) => topicChain(name, definition, layers)) as TopicConfigs
}

/** As `resolveTopicConfigs`, from what is in force for topics that set nothing: costs as much as the topic sets. */
export function overrideTopicConfigs(inherited: TopicConfigs, topic: ConfigTexts): TopicConfigs {
  if (topic.size === 0) return inherited
  const own = Object.fromEntries(selected(topicConfigs, [...topic.keys()]))
  const layers = { staticBroker: new Map<string, string>(), topic }
  const values = valuesOf(own, (name, definition) => topicChain(name, definition, layers))
  return { ...inherited, ...values } as TopicConfigs
}

/** The effective configs of a group. A value outside this broker's bounds, which may have changed since it was set, is clamped. */
export function resolveGroupConfigs(layers: ConfigLayers, broker: BrokerConfigs): GroupConfigs {
  const values = valuesOf(groupConfigs, (name, definition) => groupChain(name, definition, layers))
  for (const [name, { min, max }] of GROUP_CONFIG_BOUNDS) {
    values[name] = Math.max(broker[min], Math.min(broker[max], Number(values[name])))
  }
  return values as GroupConfigs
}

/** `names` undefined: all. The value shown is the effective one; the synonyms show what was set. */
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

/** The values in force for this broker. */
export function resolveBrokerConfigs(layers: ConfigLayers): BrokerConfigs {
  return valuesOf(brokerConfigs, (name, definition) => brokerChain(name, definition, layers)) as BrokerConfigs
}

const NOT_IN_KAFKA = /^(?:chronik|confluent)\./

/**
 * `names` undefined: all, but for those that Kafka lacks and the topic does not set: tools create topics elsewhere with what
 * they see, and Kafka refuses names that it does not know. Unknown names are left out, as Kafka does.
 */
export function describeTopicConfigs(layers: ConfigLayers, names?: readonly string[]): DescribedConfig[] {
  const isShown = (name: string): boolean =>
    names !== undefined || !NOT_IN_KAFKA.test(name) || layers.topic?.has(name) === true
  return selected(topicConfigs, names)
    .filter(([name]) => isShown(name))
    .map(([name, definition]) => {
      const chain = topicChain(name, definition, layers)
      return described(name, definition, chain, false)
    })
}

/** `names` undefined: all. Unknown names are left out, as Kafka does. */
export function describeBrokerConfigs(layers: ConfigLayers, names?: readonly string[]): DescribedConfig[] {
  const table: Record<string, AnyConfigDefinition> = { ...allBrokerConfigs }
  for (const name of layers.staticBroker.keys()) {
    const definition = listenerConfigName(name) && startConfigDefinition(name)
    if (definition !== undefined) table[name] = { ...definition, dynamic: 'read-only' }
  }
  return selected(table, names).map(([name, definition]) => {
    const chain = brokerChain(name, definition, layers)
    return described(name, definition, chain, definition.dynamic === 'read-only')
  })
}

type ChainEntry = SourcedConfig & { readonly scale: number }

function topicChain(name: string, definition: AnyConfigDefinition, layers: ConfigLayers): ChainEntry[] {
  return inheritingChain('topic', name, definition, layers)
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
  // Kafka shows the default under its last synonym (log.retention.hours=168).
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
  const add = (texts: ConfigTexts | undefined, source: ConfigSourceId): void => {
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

/** A topic config is shown in its own unit, wherever its value came from. */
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
    // Every layer was validated where it came in; a text that no longer parses means that check was skipped. What was
    // honoured when it was set stays in force, so `honoured` is not asked again.
    const parsed = parseConfig(name, definition, scaledText(inForce), { honoured: false })
    assert(parsed.ok, parsed.ok ? '' : parsed.message)
    values[name] = parsed.value
  }
  // What grew name by name is a hash table to the engine; its copy has a fixed shape, and every request reads configs.
  return { ...values }
}

function selected(table: ConfigTable, names: readonly string[] | undefined): [string, AnyConfigDefinition][] {
  const entries = Object.entries(table)
  if (names === undefined) return entries
  const wanted = new Set(names)
  return entries.filter(([name]) => wanted.has(name))
}
