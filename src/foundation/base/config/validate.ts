// Validates sets of configs from CreateTopics, AlterConfigs, flags or a config file.
//
// With `honoured: false`, a value that is valid in Kafka passes even if Chronik does not support it. The Iceberg
// warehouse must not overlap tiered storage.

import { allBrokerConfigs } from './broker/broker-configs.ts'
import type { AnyConfigDefinition, ConfigTable } from './definition.ts'
import {
  groupDefaultConfigs,
  type GroupDefaultConfigName,
  groupDefaultsProblem,
} from './group/group-default-configs.ts'
import { warehouseProblem } from './topic/iceberg-configs.ts'
import { findKafkaOnlyConfig } from './kafka-configs.ts'
import { staticConfigDefinition } from './security/listener-configs.ts'
import { objectStoreProblem } from './object-store/object-store-configs.ts'
import { compareLongs, parseConfig } from './parse.ts'
import { topicConfigs } from './topic/topic-configs.ts'

/** Returns an error message unless every entry is a known topic config with a valid, supported value. */
export function validateTopicConfigs(
  texts: Iterable<readonly [name: string, text: string | null]>,
  options?: { readonly honoured: boolean },
): string | undefined {
  const all = [...texts]
  return (
    validate((name) => configDefinitionOf(topicConfigs, name), 'topic', all, options) ??
    compactionLagProblem(new Map(all))
  )
}

/**
 * Checks that the minimum compaction lag does not exceed the maximum, as Kafka's LogConfig does. `texts` are all of the
 * topic's overrides.
 */
export function compactionLagProblem(texts: ReadonlyMap<string, string | null>): string | undefined {
  const value = (name: 'min.compaction.lag.ms' | 'max.compaction.lag.ms'): string =>
    texts.get(name) ?? topicConfigs[name].defaultText
  const [min, max] = [value('min.compaction.lag.ms'), value('max.compaction.lag.ms')]
  if (compareLongs(min, max) <= 0) return undefined
  return `min.compaction.lag.ms (${min}) is greater than max.compaction.lag.ms (${max})`
}

/**
 * Like `validateTopicConfigs`, for broker configs. `inherited` gives the values of configs missing from `texts`; at
 * startup the defaults apply.
 */
export function validateBrokerConfigs(
  texts: Iterable<readonly [name: string, text: string | null]>,
  inherited?: Readonly<Record<GroupDefaultConfigName, number>>,
): string | undefined {
  const all = [...texts]
  const byName = new Map(all)
  return (
    validate(staticConfigDefinition, 'broker', all) ??
    objectStoreProblem(byName) ??
    warehouseProblem(byName) ??
    groupDefaultsProblem((name) => Number(byName.get(name) ?? inherited?.[name] ?? groupDefaultConfigs[name].default))
  )
}

/** The log level is a setting of the process, not a broker config. */
export const LOG_LEVEL_ADVICE =
  "logging.level is set at startup; to change a running node's level, use Kafka's " +
  '"kafka-configs.sh --bootstrap-server HOST:PORT --alter --entity-type broker-loggers --entity-name NODE_ID --add-config root=DEBUG"'

/** Returns an error message if the config cannot be updated dynamically. `forAll` is true for a cluster-wide update. */
export function dynamicBrokerConfigProblem(name: string, forAll: boolean): string | undefined {
  if (name === 'logging.level') return LOG_LEVEL_ADVICE
  const definition = configDefinitionOf(allBrokerConfigs, name)
  // No error code says that a config is read-only, so a program can only match these words of Kafka's.
  const notDynamic = `Cannot update these configs dynamically: [${name}]`
  if (definition === undefined && staticConfigDefinition(name) === undefined) {
    const problem = unknownName('broker', name)
    return findKafkaOnlyConfig(name) === undefined ? problem : `${problem}. ${notDynamic}`
  }
  // Per-listener configs have no definition of their own.
  if (definition === undefined || definition.dynamic === 'read-only') {
    return `Configuration ${name} cannot be changed while the broker runs; set it at startup. ${notDynamic}`
  }
  if (forAll && definition.dynamic === 'per-broker') {
    return `Configuration ${name} can only be set per broker`
  }
  return undefined
}

/** Looks up a config definition, ignoring properties inherited from the object prototype. */
export function configDefinitionOf(table: ConfigTable, name: string): AnyConfigDefinition | undefined {
  return Object.hasOwn(table, name) ? table[name] : undefined
}

function validate(
  find: (name: string) => AnyConfigDefinition | undefined,
  kind: string,
  texts: Iterable<readonly [name: string, text: string | null]>,
  options?: { readonly honoured: boolean },
): string | undefined {
  for (const [name, text] of texts) {
    const definition = find(name)
    if (definition === undefined) return unknownName(kind, name)
    if (text === null) return `Null value not supported for ${kind} configs: ${name}`
    const parsed = parseConfig(name, definition, text, options)
    if (!parsed.ok) return parsed.message
  }
  return undefined
}

function unknownName(kind: string, name: string): string {
  const absent = kind === 'broker' ? findKafkaOnlyConfig(name) : undefined
  if (absent === undefined) return `Unknown ${kind} config name: ${name}`
  return `Configuration ${name} is not supported: ${absent.why}`
}
