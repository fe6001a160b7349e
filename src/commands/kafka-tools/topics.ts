// `kafka-topics`, with the output of Kafka's TopicCommand.

import { type Command, CommanderError } from 'commander'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { createTopic, deleteTopic, increasePartitionCount, listTopics } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster, PartitionInfo, TopicInfo } from '#clients/client/cluster.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { collectRepeatedOption, parseNameValueOption } from '#commands/cli-common/connect/cluster-access.ts'
import { noteReplicationFactor, warnOfTwoReplicas } from '#commands/cli/notes/replication-warnings.ts'
import { addToolConnectionOptions, type ToolConnectionOptions, withToolConnection } from './connection.ts'
import { exactlyOneOf, refuseWith, toolWithoutOperands, topicPattern } from './options.ts'
import { exceptionText, printLines } from './output.ts'
import { describeChange } from '#commands/cli/change-consent.ts'

const ACTIONS = ['list', 'describe', 'create', 'alter', 'delete'] as const

const PARTITION_FILTERS = {
  underReplicatedPartitions: ({ inSyncReplicas, replicas }) => inSyncReplicas.length < replicas.length,
  unavailablePartitions: ({ leader }) => leader < 0,
  underMinIsrPartitions: ({ leader, inSyncReplicas }, minIsr) => leader < 0 || inSyncReplicas.length < minIsr,
  atMinIsrPartitions: ({ inSyncReplicas }, minIsr) => inSyncReplicas.length === minIsr,
} satisfies Record<string, (partition: PartitionInfo, minIsr: number) => boolean>
type PartitionFilter = keyof typeof PARTITION_FILTERS
const FILTERS = Object.keys(PARTITION_FILTERS) as readonly PartitionFilter[]

interface Flags extends ToolConnectionOptions, Partial<Record<(typeof ACTIONS)[number] | PartitionFilter, boolean>> {
  readonly topic?: string
  readonly partitions?: string
  readonly replicationFactor?: string
  readonly config?: readonly string[]
  readonly ifExists?: boolean
  readonly ifNotExists?: boolean
  readonly excludeInternal?: boolean
  readonly topicsWithOverrides?: boolean
  readonly topicId?: string
  readonly replicaAssignment?: string
  readonly deleteConfig?: readonly string[]
}

export function topicsTool(context: CliContext): Command {
  const names = new Set<string>()
  const command = addToolConnectionOptions(toolWithoutOperands(context))
  for (const action of ACTIONS) command.option(`--${action}`, `${action} topics`)
  return command
    .option('--topic <name>', 'a topic; except with --create, a regular expression')
    .option('--partitions <number>', 'with --create or --alter')
    .option('--replication-factor <number>', 'with --create')
    .option('--replica-assignment <id:id,...>', 'with --create: the replicas of each partition')
    .option('--topic-id <id>', 'with --describe: the topic of this id')
    .option('--config <name=value>', 'with --create or --alter: a topic config', collectRepeatedOption)
    .option('--delete-config <name>', 'with --alter: reset a topic config', collectRepeatedOption)
    .option('--if-exists', 'succeed if no topic matches')
    .option('--if-not-exists', 'succeed if the topic exists')
    .option('--exclude-internal', 'leave out internal topics')
    .option('--under-replicated-partitions', 'with --describe: only partitions with a replica that is not in sync')
    .option('--unavailable-partitions', 'with --describe: only partitions without a leader')
    .option('--under-min-isr-partitions', 'with --describe: only partitions below min.insync.replicas')
    .option('--at-min-isr-partitions', 'with --describe: only partitions at min.insync.replicas')
    .option('--topics-with-overrides', 'with --describe: only topics with configs, without their partitions')
    .option('--force', 'never ask; this tool has no question')
    .on('option:topic', (name: string) => names.add(name))
    .action(async (options: Flags) => {
      const action = exactlyOneOf(options, ACTIONS)
      checkOptions(options, action)
      await withToolConnection(context, options, async ({ cluster }) => {
        try {
          if (names.size > 1) throw usageError('Found multiple arguments for option topic, but you asked for only one')
          await printLines(
            context,
            await (action === 'create'
              ? create(context, cluster, options)
              : onMatching(context, cluster, action, options)),
          )
        } catch (error) {
          if (!(error instanceof KafkaError || error instanceof Failure)) throw error
          const exists = error instanceof KafkaError && error.error === 'TOPIC_ALREADY_EXISTS'
          if (exists && options.ifNotExists === true) return
          // Scripts look for Kafka's words on standard output.
          const why = error instanceof KafkaError ? error.reason : error.message
          await printLines(context, [`Error while executing topic command : ${why}`])
          if (error instanceof KafkaError) context.say(`ERROR ${exceptionText(error)}`)
          throw new CommanderError(1, 'kafka-topics.failed', why)
        }
      })
    })
}

function checkOptions(options: Flags, action: (typeof ACTIONS)[number]): void {
  if (options.topic === undefined && action !== 'list' && action !== 'describe')
    throw usageError(`--${action} needs --topic`)
  if (action !== 'describe') refuseWith(options, action, [...FILTERS, 'topicsWithOverrides', 'topicId'])
  if (action !== 'create') refuseWith(options, action, ['replicationFactor', 'replicaAssignment'])
  if (action !== 'alter')
    refuseWith(options, action, action === 'create' ? ['deleteConfig'] : ['deleteConfig', 'config', 'partitions'])
  else if ((options.partitions ?? options.config ?? options.deleteConfig) === undefined)
    throw usageError('--alter needs --partitions, --config or --delete-config')
  refuseWith(options, 'replicaAssignment', ['partitions', 'replicationFactor'])
  refuseWith(options, 'topicsWithOverrides', FILTERS)
}

const configsOf = ({ config = [] }: Flags): Record<string, string> =>
  Object.fromEntries(config.map((text) => parseNameValueOption(text, '--config').map((part) => part.trim())))

/** Up to Kafka 2.8, this tool also changed configs. */
async function alter(context: CliContext, cluster: Cluster, name: string, options: Flags): Promise<void> {
  const partitions =
    options.partitions === undefined ? undefined : parseWholeNumber(options.partitions, '--partitions', 1)
  const changes = {
    ...configsOf(options),
    ...Object.fromEntries((options.deleteConfig ?? []).map((key) => [key, null])),
  }
  const resource = { type: 'topic', name } as const
  await describeChange(context, cluster, { resource, changes, partitions })
  if (Object.keys(changes).length > 0) await alterConfig(cluster, resource, changes)
  if (partitions !== undefined) await increasePartitionCount(cluster, name, partitions)
}

async function create(context: CliContext, cluster: Cluster, options: Flags): Promise<string[]> {
  const { topic: name = '', partitions, replicationFactor, replicaAssignment } = options
  const count = (text: string | undefined, option: string): number =>
    text === undefined || text === '-1' ? -1 : parseWholeNumber(text, option, 1)
  const topic = {
    name,
    partitions: count(partitions, '--partitions'),
    replicationFactor: count(replicationFactor, '--replication-factor'),
    assignment: replicaAssignment
      ?.split(',')
      .map((ids) => ids.split(':').map((id) => parseWholeNumber(id.trim(), '--replica-assignment'))),
    configs: configsOf(options),
  }
  // With `repeat`, a request whose outcome is unknown is retried.
  const created = await createTopic(cluster, topic, { repeat: true })
  await noteReplicationFactor(context, cluster, created, topic.replicationFactor)
  return [`Created topic ${name}.`]
}

async function onMatching(
  context: CliContext,
  cluster: Cluster,
  action: (typeof ACTIONS)[number],
  options: Flags,
): Promise<string[]> {
  const pattern = topicPattern(options.topic ?? '.*', '--topic')
  const topics = (await listTopics(cluster)).filter(
    ({ name, topicId, internal }) =>
      (options.topicId === undefined ? pattern.test(name) : topicId === options.topicId) &&
      !(internal && options.excludeInternal === true),
  )
  if (action === 'describe' && !cluster.knowsController) {
    context.say('warning: the broker knows no controller, so the leaders and ISRs that it reports may be out of date')
  }
  // Raft needs a majority, so two replicas tolerate no failure.
  if (action !== 'delete') await warnOfTwoReplicas(context, cluster, topics)
  if (action === 'list') return topics.length === 0 ? [''] : topics.map(({ name }) => name)
  const wanted = options.topicId ?? options.topic
  if (topics.length === 0 && wanted !== undefined && options.ifExists !== true) {
    throw new Failure(`Topic '${wanted}' does not exist as expected`)
  }
  const lines: string[] = []
  for (const topic of topics) {
    if (action === 'describe') lines.push(...(await description(cluster, topic, options)))
    else if (action === 'delete') await deleteTopic(cluster, topic.name, { repeat: true })
    else await alter(context, cluster, topic.name, options)
  }
  return lines
}

async function description(
  cluster: Cluster,
  { name, topicId, partitions }: TopicInfo,
  options: Flags,
): Promise<string[]> {
  const lineOf = ({ partition, leader, replicas, inSyncReplicas }: PartitionInfo): string =>
    `\tTopic: ${name}\tPartition: ${partition}\tLeader: ${leader < 0 ? 'none' : leader}` +
    `\tReplicas: ${replicas.join()}\tIsr: ${inSyncReplicas.join()}\tElr: \tLastKnownElr: `
  const all = await describeConfig(cluster, { type: 'topic', name })
  const minIsr = Number(all.find((config) => config.name === 'min.insync.replicas')?.value ?? 1)
  const filters = FILTERS.filter((filter) => options[filter])
  if (filters.length > 0)
    return partitions
      .filter((partition) => filters.some((filter) => PARTITION_FILTERS[filter](partition, minIsr)))
      .map(lineOf)
  const configs = all.filter(({ source }) => source !== 'built in')
  const head =
    `Topic: ${name}\tTopicId: ${topicId}\tPartitionCount: ${partitions.length}` +
    `\tReplicationFactor: ${partitions[0]?.replicas.length ?? 0}\tConfigs: ${configs.map(({ name, value }) => `${name}=${value}`).join()}`
  if (options.topicsWithOverrides) return configs.length > 0 ? [head] : []
  return [head, ...partitions.map(lineOf)]
}
