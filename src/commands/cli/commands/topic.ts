// `chronik topic`: create, list, describe, delete, alter and trim topics.

import { Command } from 'commander'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { createTopic, describeTopics, increasePartitionCount, listTopics } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { TopicInfo } from '#clients/client/cluster.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import {
  parseNameValueOption,
  type KafkaConnectionOptions,
  collectRepeatedOption,
  addKafkaConnectionOptions,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { confirmChange } from '../change-consent.ts'
import { warnOfMissingSubject } from '../notes/iceberg-warnings.ts'
import { warnOfUnusableSubject } from '../notes/payload-warnings.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { usageError } from '#foundation/base/failure.ts'
import { realCliContext } from '../real-cli-context.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'
import { describeTopicCommand } from './topic-describe.ts'
import { addTopicOrGroupArgument } from '#commands/cli-common/kafka-option-aliases.ts'
import { noteReplicationFactor, warnOfTwoReplicas } from '../notes/replication-warnings.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { changeReplicationFactor } from '#commands/cli-common/topic-replication.ts'
import { topicDeleteCommand } from './topic-delete.ts'
import { topicTrimCommand } from './topic-trim.ts'

interface CreateOptions extends KafkaConnectionOptions {
  readonly partitions?: string
  readonly replicationFactor?: string
  readonly config?: readonly string[]
  readonly ifNotExists?: boolean
}

interface ListOptions extends KafkaConnectionOptions {
  readonly json?: boolean
  readonly all?: boolean
}

interface AlterOptions extends KafkaConnectionOptions {
  readonly replicationFactor?: string
  /** False if --no-wait is given. */
  readonly wait: boolean
  readonly partitions?: string
  readonly config?: readonly string[]
  readonly resetConfig?: readonly string[]
}

export function command(getContext: () => CliContext = realCliContext): Command {
  const topic = new Command('topic').description('Creates, lists, describes, alters, trims and deletes topics.')
  topic.addCommand(create(getContext))
  topic.addCommand(list(getContext))
  topic.addCommand(describeTopicCommand(getContext))
  topic.addCommand(topicDeleteCommand(getContext))
  topic.addCommand(alter(getContext))
  topic.addCommand(topicTrimCommand(getContext))
  return topic
}

function create(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(addTopicOrGroupArgument(new Command('create'), 'topic'))
    .description('Creates a topic.')
    .option('-p, --partitions <number>', "default: the node's num.partitions")
    .option('-r, --replication-factor <number>', "default: the node's default.replication.factor")
    .option('-c, --config <name=value>', 'set a topic config; may be repeated', collectRepeatedOption)
    .option('--if-not-exists', 'succeed if the topic already exists')
    .addHelpText('after', '\nExample:\n  chronik topic create orders --partitions 6 --config retention.ms=604800000')
    .action(async (name: string, options: CreateOptions) => {
      const { partitions, replicationFactor, config = [] } = options
      const topic = {
        name,
        configs: Object.fromEntries(config.map((text) => parseNameValueOption(text, '--config'))),
        ...(partitions === undefined ? {} : { partitions: parseWholeNumber(partitions, '--partitions', 1) }),
        ...(replicationFactor === undefined
          ? {}
          : { replicationFactor: parseWholeNumber(replicationFactor, '--replication-factor', 1) }),
      }
      const context = getContext()
      await withCluster(context, options, async (cluster) => {
        try {
          // With `repeat`, a request whose outcome is unknown is sent again.
          const created = await createTopic(cluster, topic, { repeat: true })
          const count = created.partitions < 0 ? '' : ` with ${plural(created.partitions, 'partition')}`
          context.say(`created ${name}${count}`)
          await noteReplicationFactor(context, cluster, created, topic.replicationFactor)
          await warnOfMissingSubject(context, cluster, options, topic)
          await warnOfUnusableSubject(context, cluster, topic)
        } catch (error) {
          const exists = error instanceof KafkaError && error.error === 'TOPIC_ALREADY_EXISTS'
          if (!exists || options.ifNotExists !== true) throw error
          context.say(`${name} already exists`)
        }
      })
    })
}

function list(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(new Command('list'))
    .description('Lists the topics.')
    .option('-a, --all', 'include internal topics')
    .option('--json', 'print JSON lines')
    .action(async (options: ListOptions) => {
      const context = getContext()
      await withCluster(context, options, async (cluster) => {
        const topics = (await listTopics(cluster)).filter((topic) => options.all === true || !topic.internal)
        if (options.json === true) {
          for (const topic of topics) await context.output.write(`${JSON.stringify(summary(topic))}\n`)
        } else if (topics.length === 0) {
          context.say(
            `there are no topics; create one with ${suggestedCommand(context, options, 'topic create', 'NAME')}`,
          )
        } else {
          const rows = topics.map((topic) => [topic.name, topic.partitions.length, replicasOf(topic)])
          await context.output.write(textTable(['topic', 'partitions', 'replicas'], rows))
        }
        // Raft needs a majority, so two replicas tolerate no failure.
        await warnOfTwoReplicas(context, cluster, topics)
      })
    })
}

function alter(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(addTopicOrGroupArgument(new Command('alter'), 'topic'))
    .description('Adds partitions to a topic, or changes its replication factor or its configs.')
    .option('-p, --partitions <number>', 'the new total number of partitions')
    .option('-r, --replication-factor <number>', 'the new number of replicas of each partition')
    .option('--no-wait', 'do not wait for the replicas to be added or removed')
    .option('-c, --config <name=value>', 'set a topic config; may be repeated', collectRepeatedOption)
    .option('--reset-config <name>', 'reset a config to its default; may be repeated', collectRepeatedOption)
    .option('-y, --yes', 'confirm a change that deletes records or breaks the order of keys')
    .addHelpText(
      'after',
      '\nA change needs confirmation, or --yes in a script, if it deletes records now, or if it adds partitions to a compacted topic\n' +
        'that has records, to a topic with keyed records that a group has not read, or to a topic of a stateful streams group.\n\n' +
        'Examples:\n  chronik topic alter orders --replication-factor 3\n' +
        '  chronik topic alter orders --config retention.ms=86400000 --reset-config max.message.bytes',
    )
    .action(async (name: string, options: AlterOptions, self: Command) => {
      const { partitions, replicationFactor, config = [], resetConfig = [] } = options
      if ((partitions ?? replicationFactor) === undefined && config.length + resetConfig.length === 0) {
        throw usageError('nothing to change; give --partitions, --replication-factor, --config or --reset-config')
      }
      const count = partitions === undefined ? undefined : parseWholeNumber(partitions, '--partitions', 1)
      const factor =
        replicationFactor === undefined ? undefined : parseWholeNumber(replicationFactor, '--replication-factor', 1)
      const changes: Record<string, string | null> = Object.fromEntries([
        ...config.map((text) => parseNameValueOption(text, '--config')),
        ...resetConfig.map((key): [string, null] => [key, null]),
      ])
      const context = getContext()
      await withCluster(context, options, async (cluster) => {
        const resource = { type: 'topic', name } as const
        await confirmChange(context, cluster, { resource, changes, partitions: count }, self)
        if (Object.keys(changes).length > 0) await alterConfig(cluster, resource, changes)
        await warnOfMissingSubject(context, cluster, options, { name, configs: changes })
        await warnOfUnusableSubject(context, cluster, { name, configs: changes })
        if (factor !== undefined) {
          await noteReplicationFactor(context, cluster, { name, replicationFactor: factor })
          await changeReplicationFactor(context, cluster, { topic: name, factor, wait: options.wait })
        }
        if (count === undefined) return
        await increasePartitionCount(cluster, name, count, { repeat: true })
        if (factor === undefined) await warnOfTwoReplicas(context, cluster, await describeTopics(cluster, [name]))
      })
      context.say(`altered ${name}`)
    })
}

function summary(topic: TopicInfo): Record<string, unknown> {
  const { name, topicId, internal, partitions } = topic
  return { name, topicId, internal, partitions: partitions.length, replicas: replicasOf(topic) }
}

function replicasOf(topic: TopicInfo): number {
  return topic.partitions[0]?.replicas.length ?? 0
}
