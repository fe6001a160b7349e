// `kafka-configs`: its options, and the configs of topics, brokers, loggers and groups. Quotas and passwords are in
// `configs-clients.ts`.

import { type Command, Option } from 'commander'
import { usageError } from '#foundation/base/failure.ts'
import {
  alterConfig,
  type ConfigOrigin,
  type ConfigResource,
  type ConfigWithSynonyms,
  describeConfigWithSynonyms,
  listConfiguredGroups,
} from '#clients/client/admin/configs.ts'
import { listAllGroups } from '#clients/client/admin/groups.ts'
import { listTopics } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { collectRepeatedOption } from '#commands/cli-common/connect/cluster-access.ts'
import { readProperties } from './client-properties.ts'
import {
  alterClientEntity,
  type ClientEntity,
  type ConfigChanges,
  credentialChangesOf,
  describeClientEntities,
} from './configs-clients.ts'
import {
  addToolConnectionOptions,
  NodeNotStartedError,
  type ToolConnectionOptions,
  withToolConnection,
} from './connection.ts'
import { addFirstUser } from './first-users.ts'
import { exactlyOneOf, refuseWith, toolWithoutOperands } from './options.ts'
import { printLines } from './output.ts'
import { describeChange } from '#commands/cli/change-consent.ts'

/** In the order in which Kafka reads the options of these names. */
const TYPES = ['topic', 'client', 'user', 'broker', 'broker-logger', 'ip', 'group'] as const
const WITH_DEFAULTS = ['client', 'user', 'broker', 'ip'] as const
type EntityType = (typeof TYPES)[number]

interface Entity {
  readonly type: EntityType
  /** Null is the default entity, and undefined every entity of the type. */
  readonly name: string | null | undefined
}

interface Flags
  extends
    ToolConnectionOptions,
    Partial<Record<Exclude<EntityType, 'broker-logger'> | 'brokerLogger' | 'addConfigFile', string>>,
    Partial<Record<`${EntityType}Defaults` | 'alter' | 'describe' | 'all', boolean>> {
  readonly entityType?: readonly string[]
  readonly addConfig?: readonly string[]
  readonly deleteConfig?: readonly string[]
}

export function configsTool(context: CliContext): Command {
  // Names and defaults pair with the types in the order of the command line.
  const names: (string | null)[] = []
  const command = addToolConnectionOptions(toolWithoutOperands(context))
    .option('--alter', 'change configs')
    .option('--describe', 'list the dynamic configs')
    .option('--all', 'with --describe: all configs')
    .option('--entity-type <type>', TYPES.map((type) => `${type}s`).join(', '), collectRepeatedOption)
    .option('--entity-name <name>', 'the entity', collectRepeatedOption)
    .option('--entity-default', 'the default of all entities of the type')
    .on('option:entity-name', (name: string) => names.push(name))
    .on('option:entity-default', () => names.push(null))
    .option('--add-config <name=value,...>', 'square brackets enclose a value with commas', collectRepeatedOption)
    .addOption(new Option('--add-config-file <file>', 'a properties file').conflicts('addConfig'))
    .option('--delete-config <name,...>', 'reset configs to their defaults', collectRepeatedOption)
    .option('--force', 'never ask; this tool has no question')
  for (const type of TYPES) command.option(`--${type} <name>`, `short for --entity-type ${type}s --entity-name`)
  for (const type of WITH_DEFAULTS)
    command.option(`--${type}-defaults`, `short for --entity-type ${type}s --entity-default`)
  return command.action(async (options: Flags) => {
    const action = exactlyOneOf(options, ['alter', 'describe'])
    refuseWith(options, 'describe', ['addConfig', 'addConfigFile', 'deleteConfig'])
    refuseWith(options, 'alter', ['all'])
    const entities = entitiesOf(options, names)
    const { type, name } = entities[0]!
    const clients = entities.filter((entity): entity is Entity & ClientEntity => !isResource(entity.type))
    if (action === 'describe') {
      return withToolConnection(context, options, async ({ cluster }) =>
        printLines(
          context,
          await (isResource(type)
            ? describeResources(cluster, type, name, options.all === true)
            : describeClientEntities(cluster, clients)),
        ),
      )
    }
    if (entities.some((entity) => entity.name === undefined))
      throw usageError('--alter needs --entity-name or --entity-default for each type')
    const changes = await changesOf(context, options)
    await withToolConnection(context, options, async ({ cluster }) => {
      if (!isResource(type)) return alterClientEntity(cluster, clients, changes)
      const change = { resource: { type, name: name ?? '' }, changes: Object.fromEntries(changes) }
      await describeChange(context, cluster, change)
      return alterConfig(cluster, change.resource, change.changes)
    }).catch((error: unknown) => {
      // A container's script may create a user before the node starts. The user is then stored for the node's first
      // start.
      const credentials = error instanceof NodeNotStartedError ? credentialChangesOf(clients, changes) : undefined
      if (credentials === undefined || credentials.remove.length > 0) throw error
      return addFirstUser(context, credentials.user, credentials.set)
    })
    return printLines(context, [
      name === null
        ? `Completed updating default config for ${type}s in the cluster.`
        : `Completed updating config for ${type} ${name}.`,
    ])
  })
}

const isResource = (type: EntityType): type is ConfigResource['type'] =>
  ['topic', 'broker', 'broker-logger', 'group'].includes(type)

function entitiesOf(options: Flags, names: readonly (string | null)[]): Entity[] {
  const nameOf = (type: EntityType) => options[type === 'broker-logger' ? 'brokerLogger' : type]
  const short: Entity[] = [
    ...TYPES.filter((type) => nameOf(type) !== undefined).map((type) => ({ type, name: nameOf(type) })),
    ...WITH_DEFAULTS.filter((type) => options[`${type}Defaults`]).map((type) => ({ type, name: null })),
  ]
  const long = (options.entityType ?? []).map((plural, i): Entity => {
    const type = TYPES.find((type) => `${type}s` === plural)
    if (type !== undefined) return { type, name: names[i] }
    throw usageError(
      `--entity-type ${plural} is not supported; the types are ${TYPES.map((type) => `${type}s`).join(', ')}`,
    )
  })
  const entities = [...short, ...long]
  if (entities.length === 0) throw usageError('give --entity-type, or an option such as --topic')
  if (names.length > long.length) throw usageError('each --entity-name or --entity-default needs an --entity-type')
  if (
    entities.length > 1 &&
    entities
      .map(({ type }) => type)
      .toSorted()
      .join() !== 'client,user'
  ) {
    throw usageError('only the entity types users and clients can be combined')
  }
  for (const { type, name } of entities) {
    if (name === '') throw usageError(`the name of the ${type} is empty; --entity-default names the default`)
    if (name === null && (type === 'topic' || type === 'group')) throw usageError(`${type}s have no default entity`)
    if (type === 'broker-logger' && typeof name !== 'string')
      throw usageError('broker-loggers needs --entity-name with the id of a broker')
    if (type.startsWith('broker') && !/^\d*$/.test(name ?? ''))
      throw usageError(`the name of a broker is its id, not ${name}`)
  }
  return entities
}

async function changesOf(
  context: CliContext,
  { addConfig = [], addConfigFile, deleteConfig = [] }: Flags,
): Promise<ConfigChanges> {
  const changes = new Map<string, string | null>(
    await readProperties(context, { file: addConfigFile, option: '--add-config' }),
  )
  // Commas within square brackets belong to the value.
  for (const item of addConfig.join().match(/(?:\[[^\]]*\]|[^,])+/g) ?? []) {
    const [, name, value = ''] = /^\s*([$\w.-]+)\s*=([^]*)$/.exec(item) ?? []
    // Do not quote the item, which may be a part of a password.
    if (name === undefined) throw usageError('--add-config needs name=value, or name=[one,two] for a value with commas')
    changes.set(
      name,
      value
        .trim()
        .replace(/^\[([^]*)\]$/, '$1')
        .trim(),
    )
  }
  for (const name of deleteConfig.flatMap((list) => list.split(',')).map((name) => name.trim())) {
    if (typeof changes.get(name) === 'string') throw usageError(`${name} is both added and deleted`)
    changes.set(name, null)
  }
  if (changes.size === 0) throw usageError('--alter needs --add-config, --add-config-file or --delete-config')
  return changes
}

const SOURCE_NAMES: Readonly<Record<ConfigOrigin, string>> = {
  unknown: 'UNKNOWN',
  topic: 'DYNAMIC_TOPIC_CONFIG',
  group: 'DYNAMIC_GROUP_CONFIG',
  node: 'DYNAMIC_BROKER_CONFIG',
  'default of all nodes': 'DYNAMIC_DEFAULT_BROKER_CONFIG',
  'file or flags': 'STATIC_BROKER_CONFIG',
  'built in': 'DEFAULT_CONFIG',
}

function configLine({ name, value, isSensitive, synonyms }: ConfigWithSynonyms): string {
  const list = synonyms.map((synonym) => `${SOURCE_NAMES[synonym.source]}:${synonym.name}=${synonym.value}`).join(', ')
  return `  ${name}=${value} sensitive=${isSensitive} synonyms={${list}}`
}

/** The empty name is the default of all brokers. */
async function namesOf(cluster: Cluster, type: ConfigResource['type']): Promise<string[]> {
  if (type === 'topic') return (await listTopics(cluster)).map(({ name }) => name)
  if (type === 'broker') return [...(await cluster.refresh([])).nodes.map(({ id }) => String(id)), '']
  const active = (await listAllGroups(cluster)).map(({ groupId }) => groupId)
  return [...new Set([...active, ...((await listConfiguredGroups(cluster)) ?? [])])].toSorted()
}

async function describeResources(
  cluster: Cluster,
  type: ConfigResource['type'],
  wanted: Entity['name'],
  isAll: boolean,
): Promise<string[]> {
  if (type === 'broker-logger') {
    const loggers = await describeConfigWithSynonyms(cluster, { type, name: wanted ?? '' })
    return [`${isAll ? 'All' : 'Dynamic'} configs for ${type} ${wanted} are:`, ...loggers.map(configLine)]
  }
  if (typeof wanted === 'string' && !isAll && !(await namesOf(cluster, type)).includes(wanted)) {
    return [`The ${type} '${wanted}' doesn't exist and doesn't have dynamic config.`]
  }
  const lines: string[] = []
  for (const name of wanted === undefined ? await namesOf(cluster, type) : [wanted ?? '']) {
    const own: ConfigOrigin = type !== 'broker' ? type : name === '' ? 'default of all nodes' : 'node'
    const configs = await describeConfigWithSynonyms(cluster, { type, name })
    lines.push(
      name === ''
        ? `Default configs for ${type}s in the cluster are:`
        : `${isAll ? 'All' : 'Dynamic'} configs for ${type} ${name} are:`,
      ...configs.filter(({ source }) => isAll || source === own).map(configLine),
    )
  }
  return lines
}
