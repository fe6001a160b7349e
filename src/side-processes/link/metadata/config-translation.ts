// Translates topic configs for a cluster link, so that the copy of a topic behaves in the destination cluster as the
// original does in the source, even if the clusters' defaults differ.

import type { TopicDefaults } from '#side-processes/cluster-reader/topic-defaults.ts'
import { LONG_MAX_TEXT } from '#foundation/base/config/definition.ts'
import { inheritedCleanupPolicy } from '#foundation/base/config/topic/deletion-risks.ts'
import { enablesIceberg } from '#foundation/base/config/topic/iceberg-configs.ts'
import { parseConfig } from '#foundation/base/config/parse.ts'
import { topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { topicPolicyOf } from '#foundation/base/config/topic/topic-policy.ts'
import { configDefinitionOf } from '#foundation/base/config/validate.ts'
import type { ConfigEntry } from '#clients/client/admin/configs.ts'

type Entry = Pick<ConfigEntry, 'name' | 'value' | 'source'>

export interface DestinationClusterSettings {
  /** Each node's defaults for the configs that decide which records are deleted or rejected. */
  readonly defaults: readonly TopicDefaults[]
  readonly hasTieredStorage: boolean
}

export interface TranslatedTopicConfigs {
  readonly configs: Readonly<Record<string, string>>
  /** Configs set explicitly in the source that do not apply in the destination, each with the reason. */
  readonly dropped: readonly string[]
}

/** Kafka 3.6 split this config into one limit for the past and one for the future (KIP-937). */
const TIMESTAMP_DIFFERENCE = 'message.timestamp.difference.max.ms'
const TIMESTAMP_LIMITS = ['message.timestamp.before.max.ms', 'message.timestamp.after.max.ms']
/** Kafka's configs of record formats that no linked topic has. */
const OLD_FORMATS = /^message\.(format\.version|downconversion\.enable)$/
const TIERING = /^(remote|local\.retention)\./

const valueIn = (entries: readonly Entry[], name: string): string | undefined =>
  entries.find((entry) => entry.name === name)?.value ?? undefined

export const usesTiering = (entries: readonly Entry[]): boolean => valueIn(entries, 'remote.storage.enable') === 'true'
export const isCompacted = (entries: readonly Entry[]): boolean =>
  valueIn(entries, 'cleanup.policy')?.includes('compact') === true

/**
 * `entries` are the topic's effective configs in the source. Returns a string with the reason if the topic cannot be
 * linked.
 */
export function translateConfigs(
  entries: readonly Entry[],
  destination: DestinationClusterSettings,
): TranslatedTopicConfigs | string {
  const format = valueIn(entries, 'message.format.version') ?? ''
  if (/^0\.(8|9|10)\./.test(format)) {
    return `message.format.version=${format} is older than 0.11; raise it, and wait until retention has deleted the old records`
  }
  if (valueIn(entries, 'chronik.restoring') === 'true') return 'the source is still restoring it'
  const configs: Record<string, string> = {}
  const dropped: string[] = []
  const keepsTiering = usesTiering(entries) && destination.hasTieredStorage
  if (usesTiering(entries) && !keepsTiering) {
    dropped.push('remote.storage.enable=true: this cluster has no tiered storage, so its disks must hold all records')
  }
  dropped.push(...droppedTableConfigs(entries))
  for (const { name, value, source } of withTimestampLimits(withCleanupInEffect(entries))) {
    // A link never copies the configs that describe the source's nodes or state.
    if (value === null || topicPolicyOf(name)?.link === 'never') continue
    if (OLD_FORMATS.test(name) || (TIERING.test(name) && !keepsTiering)) continue
    const refusal = refusalOf(name, value)
    if (refusal === undefined) {
      if (source === 'topic' || mustPin({ name, value, source }, destination)) configs[name] = value
    } else if (source !== 'built in') {
      dropped.push(`${name}=${value}: ${refusal}`)
    }
  }
  return { configs, dropped }
}

/**
 * Describes the Iceberg configs that are not copied. A table has one writer, which stays the source until an operator
 * takes the table over.
 */
function droppedTableConfigs(entries: readonly Entry[]): string[] {
  if (!entries.some(enablesIceberg)) return []
  const own = entries.filter(({ name, source }) => name.startsWith('chronik.iceberg.') && source === 'topic')
  const configs = own.map(({ name, value }) => `${name}=${value}`).join(', ')
  return [
    `${configs}: the source writes the Iceberg table; after a promotion or failover, continue it with "chronik iceberg takeover"`,
  ]
}

function refusalOf(name: string, value: string): string | undefined {
  const definition = configDefinitionOf(topicConfigs, name)
  if (definition === undefined) return 'Chronik has no such config'
  // `honoured: false` accepts every value that is valid in Kafka. `refuse` then says why Chronik does not support it.
  const parsed = parseConfig(name, definition, value, { honoured: false })
  return parsed.ok ? definition.refuse(parsed.value) : parsed.message
}

/** Whether a value that the topic inherits from the source's brokers must become an override in the destination. */
function mustPin({ name, value, source }: Entry, { defaults }: DestinationClusterSettings): boolean {
  const ofNodes = defaults.flatMap((node) => node.get(name) ?? [])
  // Kafka's built-in tuning defaults do not override the destination's.
  if (ofNodes.length === 0 && source === 'built in') return false
  if (name === 'min.insync.replicas') return ofNodes.some((nodeValue) => Number(value) > Number(nodeValue))
  return [configDefinitionOf(topicConfigs, name)?.defaultText, ...ofNodes].some((nodeValue) => nodeValue !== value)
}

/** DescribeConfigs shows an inherited `compact` even if the topic ignores it. */
function withCleanupInEffect(entries: readonly Entry[]): readonly Entry[] {
  return entries.map((entry) =>
    entry.name === 'cleanup.policy' && entry.source !== 'topic' && entry.value !== null
      ? { ...entry, value: inheritedCleanupPolicy(entry.value, (name) => valueIn(entries, name)) }
      : entry,
  )
}

function withTimestampLimits(entries: readonly Entry[]): readonly Entry[] {
  const difference = entries.find(({ name }) => name === TIMESTAMP_DIFFERENCE)
  if (difference === undefined) return entries
  const unset = TIMESTAMP_LIMITS.filter((name) => (valueIn(entries, name) ?? LONG_MAX_TEXT) === LONG_MAX_TEXT)
  return [
    ...entries.filter((entry) => entry !== difference && !unset.includes(entry.name)),
    ...unset.map((name) => ({ ...difference, name })),
  ]
}
