// Describes every config of a topic, group or node for people: with its default, its allowed values and its meaning. The
// HTTP API and the command line both show this. Tools that copy configs use `configs.ts`.

import { allBrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { AnyConfigDefinition, ConfigTable } from '#foundation/base/config/definition.ts'
import { groupConfigs } from '#foundation/base/config/group/group-configs.ts'
import { ConfigSource, configTypeIds } from '#foundation/base/config/resolve.ts'
import { topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import type { ResponseOf } from '#foundation/protocol/message.ts'
import { describeConfigs } from '#foundation/protocol/messages/describe-configs.ts'
import { throwIfError } from '../client-error.ts'
import type { BrokerConnection } from '../connection.ts'
import { CONFIG_RESOURCE_TYPES, type ConfigResource } from './configs.ts'

const TYPES = ['boolean', 'int', 'long', 'double', 'list'] as const
const UNITS = { '.ms': 'ms', '.seconds': 's', '.minutes': 'min', '.hours': 'h', '.bytes': 'bytes' } as const
const TABLES = { topic: topicConfigs, broker: allBrokerConfigs, group: groupConfigs } as const

/** The HTTP API's `ConfigEntry` documents the fields. */
export interface ConfigDetails {
  readonly name: string
  readonly value: string | null
  readonly default: string | null
  readonly source: 'default' | 'static' | 'dynamic' | 'topic' | 'group'
  readonly scope?: 'node' | 'cluster'
  readonly readOnly: boolean
  readonly type: (typeof TYPES)[number] | 'string'
  readonly documentation: string
  readonly unit?: (typeof UNITS)[keyof typeof UNITS]
  readonly values?: string[]
}

type Described = ResponseOf<typeof describeConfigs>['results'][number]['configs'][number]

const ORIGINS: Readonly<Record<number, Pick<ConfigDetails, 'source' | 'scope'>>> = {
  [ConfigSource.topic]: { source: 'topic' },
  [ConfigSource.group]: { source: 'group' },
  [ConfigSource.dynamicBroker]: { source: 'dynamic', scope: 'node' },
  [ConfigSource.dynamicDefaultBroker]: { source: 'dynamic', scope: 'cluster' },
  [ConfigSource.staticBroker]: { source: 'static' },
}

/** Sorted by name. For a node's configs, `connection` must lead to that node. Throws KafkaError, RequestError. */
export async function describeConfigDetails(
  connection: BrokerConnection,
  { type, name }: ConfigResource & { readonly type: keyof typeof TABLES },
): Promise<ConfigDetails[]> {
  const table: ConfigTable = TABLES[type]
  const describe = async (configurationKeys: readonly string[] | null): Promise<readonly Described[]> => {
    const { results } = await connection.request(describeConfigs, () => ({
      resources: [{ resourceType: CONFIG_RESOURCE_TYPES[type], resourceName: name, configurationKeys }],
      includeDocumentation: true,
    }))
    const { errorCode, errorMessage, configs } = results[0]!
    throwIfError(errorCode, `configs of ${type} ${name}`, errorMessage)
    return configs
  }
  const listed = await describe(null)
  // A broker describes an unset topic config that Kafka lacks only if the request names it.
  const names = new Set(listed.map((config) => config.name))
  const omitted = type === 'topic' ? Object.keys(table).filter((known) => !names.has(known)) : []
  return [...listed, ...(omitted.length === 0 ? [] : await describe(omitted))]
    .map((config) => detailsOf(config, table[config.name]))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
}

/** `definition` is undefined for a config that only the broker knows. */
function detailsOf(config: Described, definition: AnyConfigDefinition | undefined): ConfigDetails {
  const { name, value, readOnly, documentation } = config
  const unit = Object.entries(UNITS).find(([ending]) => name.endsWith(ending))?.[1]
  return {
    name,
    value,
    default: definition?.defaultText ?? null,
    ...(ORIGINS[config.configSource] ?? { source: 'default' }),
    readOnly,
    type: TYPES.find((type) => configTypeIds[type] === config.configType) ?? 'string',
    documentation: documentation ?? '',
    ...(unit !== undefined && { unit }),
    ...(definition?.values !== undefined && { values: [...definition.values] }),
  }
}
