// `kafka-topics`, with the output of Kafka's TopicCommand.

import { Command, CommanderError } from 'commander'
import { Failure, usageError } from '../../base/failure.ts'
import { parseWholeNumber } from '../../base/parse-options.ts'
import { describeConfig } from '../../client/admin/configs.ts'
import { createTopic, deleteTopic, increasePartitionCount, listTopics } from '../../client/admin/topics.ts'
import { KafkaError } from '../../client/client-error.ts'
import type { Cluster, PartitionInfo, TopicInfo } from '../../client/cluster.ts'
import type { CliContext } from '../cli-context.ts'
import { collectRepeatedOption, parseNameValueOption } from '../connect/cluster-access.ts'
import { noteReplicationFactor, warnOfTwoReplicas } from '../notes/replication-warnings.ts'
import {
  addToolConnectionOptions,
  chosenAction,
  printLines,
  type ToolConnectionOptions,
  withToolConnection,
} from './connection.ts'

const ACTIONS = ['list', 'describe', 'create', 'alter', 'delete'] as const

interface Given extends ToolConnectionOptions, Partial<Record<(typeof ACTIONS)[number], boolean>> {
  readonly topic?: string
  readonly partitions?: string
  readonly replicationFactor?: string
  readonly config?: readonly string[]
  readonly ifExists?: boolean
  readonly ifNotExists?: boolean
  readonly excludeInternal?: boolean
  readonly underReplicatedPartitions?: boolean
  readonly unavailablePartitions?: boolean
}

export function topicsTool(world: CliContext): Command {
  const command = addToolConnectionOptions(new Command())
  for (const action of ACTIONS) command.option(`--${action}`, `${action} topics`)
  return command
    .option('--topic <name>', 'a topic; except with --create, a regular expression')
    .option('--partitions <number>', 'with --create or --alter')
    .option('--replication-factor <number>', 'with --create')
    .option('--config <name=value>', 'with --create: a topic config', collectRepeatedOption)
    .option('--if-exists', 'succeed if no topic matches')
    .option('--if-not-exists', 'succeed if the topic exists')
    .option('--exclude-internal', 'leave out internal topics')
    .option('--under-replicated-partitions', 'with --describe: only partitions with a replica that is not in sync')
    .option('--unavailable-partitions', 'with --describe: only partitions without a leader')
    .allowExcessArguments()
    .action(async (given: Given) => {
      const action = chosenAction(given, ACTIONS)
      if (given.topic === undefined && action !== 'list' && action !== 'describe')
        throw usageError(`--${action} needs --topic`)
      if (given.config !== undefined && action !== 'create')
        throw usageError('--config needs --create; use kafka-configs')
      await withToolConnection(world, given, async ({ cluster }) => {
        try {
          await printLines(
            world,
            await (action === 'create' ? create(world, cluster, given) : onMatching(world, cluster, action, given)),
          )
        } catch (error) {
          if (!(error instanceof KafkaError || error instanceof Failure)) throw error
          const exists = error instanceof KafkaError && error.error === 'TOPIC_ALREADY_EXISTS'
          if (exists && given.ifNotExists === true) return
          // Scripts look for Kafka's words on standard output.
          const why = exists ? `Topic '${given.topic}' already exists.` : error.message
          await printLines(world, [`Error while executing topic command : ${why}`])
          throw new CommanderError(1, 'kafka-topics.failed', why)
        }
      })
    })
}

async function create(world: CliContext, cluster: Cluster, given: Given): Promise<string[]> {
  const { topic: name = '', partitions, replicationFactor, config = [] } = given
  const count = (text: string | undefined, option: string): number =>
    text === undefined || text === '-1' ? -1 : parseWholeNumber(text, option, 1)
  const topic = {
    name,
    partitions: count(partitions, '--partitions'),
    replicationFactor: count(replicationFactor, '--replication-factor'),
    configs: Object.fromEntries(config.map((text) => parseNameValueOption(text, '--config'))),
  }
  const created = await createTopic(cluster, topic, { repeat: true })
  await noteReplicationFactor(world, cluster, created, topic.replicationFactor)
  return [`Created topic ${name}.`]
}

async function onMatching(
  world: CliContext,
  cluster: Cluster,
  action: (typeof ACTIONS)[number],
  given: Given,
): Promise<string[]> {
  const pattern = wholeNamePattern(given.topic?.replaceAll(' ', '').replaceAll(',', '|') ?? '.*', '--topic')
  const topics = (await listTopics(cluster)).filter(
    ({ name, internal }) => pattern.test(name) && !(internal && given.excludeInternal === true),
  )
  if (action === 'describe' && !cluster.knowsController) {
    world.say('warning: the broker knows no controller, so the leaders and ISRs that it reports may be out of date')
  }
  if (action !== 'delete') await warnOfTwoReplicas(world, cluster, topics)
  if (action === 'list') return topics.length === 0 ? [''] : topics.map(({ name }) => name)
  if (topics.length === 0 && given.topic !== undefined && given.ifExists !== true) {
    throw new Failure(`Topic '${given.topic}' does not exist as expected`)
  }
  const lines: string[] = []
  for (const topic of topics) {
    if (action === 'describe') lines.push(...(await description(cluster, topic, given)))
    else if (action === 'delete') await deleteTopic(cluster, topic.name, { repeat: true })
    else if (given.partitions === undefined) throw usageError('--alter needs --partitions')
    else await increasePartitionCount(cluster, topic.name, parseWholeNumber(given.partitions, '--partitions', 1))
  }
  return lines
}

export function wholeNamePattern(text: string, option: string): RegExp {
  try {
    return new RegExp(`^(?:${text})$`)
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw usageError(`${option}: ${text} is not a regular expression`)
  }
}

async function description(
  cluster: Cluster,
  { name, topicId, partitions }: TopicInfo,
  given: Given,
): Promise<string[]> {
  const lineOf = ({ partition, leader, replicas, inSyncReplicas }: PartitionInfo): string =>
    `\tTopic: ${name}\tPartition: ${partition}\tLeader: ${leader < 0 ? 'none' : leader}` +
    `\tReplicas: ${replicas.join()}\tIsr: ${inSyncReplicas.join()}\tElr: \tLastKnownElr: `
  const { underReplicatedPartitions: lagging = false, unavailablePartitions: leaderless = false } = given
  if (lagging || leaderless) {
    return partitions
      .filter((one) => (lagging && one.inSyncReplicas.length < one.replicas.length) || (leaderless && one.leader < 0))
      .map(lineOf)
  }
  const configs = (await describeConfig(cluster, { type: 'topic', name })).filter(({ source }) => source !== 'built in')
  const head =
    `Topic: ${name}\tTopicId: ${topicId}\tPartitionCount: ${partitions.length}` +
    `\tReplicationFactor: ${partitions[0]?.replicas.length ?? 0}\tConfigs: ${configs.map((one) => `${one.name}=${one.value}`).join()}`
  return [head, ...partitions.map(lineOf)]
}
