// `kafka-console-consumer`, with the output of Kafka's default formatter, and `kafka-consumer-groups --list`.

import { Command, Option } from 'commander'
import { usageError } from '../../base/failure.ts'
import { parseWholeNumber } from '../../base/parse-options.ts'
import { configsOfTopics } from '../../client/admin/configs.ts'
import { listAllGroups } from '../../client/admin/groups.ts'
import { listTopics } from '../../client/admin/topics.ts'
import { KafkaError } from '../../client/client-error.ts'
import type { Cluster } from '../../client/cluster.ts'
import { type ConsumedRecord, Consumer } from '../../client/consumer/consumer.ts'
import type { Isolation } from '../../client/consumer/consumer-options.ts'
import { GroupConsumer } from '../../client/consumer/group-consumer.ts'
import { clientPartitionKey, type TopicPartition } from '../../client/partition-offsets.ts'
import { Deadline } from '../../env/retry.ts'
import type { CliContext } from '../cli-context.ts'
import { collectRepeatedOption } from '../connect/cluster-access.ts'
import { optionAlias } from '../kafka-option-aliases.ts'
import {
  addToolConnectionOptions,
  printLines,
  type ToolConnection,
  type ToolConnectionOptions,
  withToolConnection,
} from './connection.ts'
import { lineProperties } from './producer.ts'
import { wholeNamePattern } from './topics.ts'

const POLL_MS = 200
/** How often the consumer looks for a topic that does not exist yet. */
const METADATA_MS = 1000
const DEFAULT_FORMATTERS = ['kafka.tools', 'org.apache.kafka.tools.consumer'].map(
  (name) => `${name}.DefaultMessageFormatter`,
)

interface Given extends ToolConnectionOptions {
  readonly topic?: string
  readonly include?: string
  readonly group?: string
  readonly partition?: string
  readonly offset?: string
  readonly fromBeginning?: boolean
  readonly maxMessages?: string
  readonly timeoutMs?: string
  readonly isolationLevel?: Isolation
  readonly property?: readonly string[]
}

interface Source {
  readonly topics: readonly string[]
  poll(waitMs: number): Promise<ConsumedRecord[]>
  /** Commits these offsets if the source is a named group. */
  printed(next: readonly (TopicPartition & { readonly offset: number })[]): Promise<void>
  close(): Promise<void> | void
}

const orNull = (bytes: Uint8Array | null): Uint8Array | string => bytes ?? 'null'
const textOf = (bytes: Uint8Array | null): string => Buffer.from(orNull(bytes)).toString()

/** The fields that the formatter can print, in Kafka's order. */
const FIELDS: Readonly<Record<string, (record: ConsumedRecord, timestampType: string) => Uint8Array | string>> = {
  'print.timestamp': ({ timestampMs }, type) => (timestampMs < 0 ? 'NO_TIMESTAMP' : `${type}:${timestampMs}`),
  'print.partition': ({ partition }) => `Partition:${partition}`,
  'print.offset': ({ offset }) => `Offset:${offset}`,
  'print.headers': ({ headers }) =>
    headers.map(({ key, value }) => `${textOf(key)}:${textOf(value)}`).join() || 'NO_HEADERS',
  'print.key': ({ key }) => orNull(key),
  'print.value': ({ value }) => orNull(value),
}

async function formatterOf(
  cluster: Cluster,
  topics: readonly string[],
  properties: ReadonlyMap<string, string>,
): Promise<(record: ConsumedRecord) => Uint8Array> {
  const types = new Map<string, string>()
  for (const [topic, configs] of await configsOfTopics(cluster, properties.has('print.timestamp') ? topics : [])) {
    if (configs instanceof KafkaError) throw configs
    types.set(topic, configs.find(({ name }) => name === 'message.timestamp.type')?.value ?? 'CreateTime')
  }
  const separator = properties.get('key.separator') ?? '\t'
  const fields = Object.entries(FIELDS).filter(
    ([name]) => (properties.get(name)?.toLowerCase() ?? String(name === 'print.value')) === 'true',
  )
  return (record) => {
    const parts = fields.flatMap(([, field], i) => [
      field(record, types.get(record.topic) ?? 'CreateTime'),
      i === fields.length - 1 ? '\n' : separator,
    ])
    return Buffer.concat(parts.map((part) => Buffer.from(part)))
  }
}

export function consoleConsumerTool(world: CliContext): Command {
  return addToolConnectionOptions(new Command(), { config: '--consumer.config', property: '--consumer-property' })
    .option('--topic <name>')
    .option('--include <pattern>', 'the existing topics that match a regular expression')
    .addOption(optionAlias('--whitelist <pattern>', 'include'))
    .option('--group <id>')
    .addOption(new Option('--partition <number>').conflicts(['group', 'include']))
    .option('--offset <offset>', 'with --partition: a number, earliest or latest')
    .option('--from-beginning')
    .option('--max-messages <count>')
    .option('--timeout-ms <ms>', 'stop when no record has arrived for this time')
    .addOption(new Option('--isolation-level <level>').choices(['read_committed', 'read_uncommitted']))
    .option('--property <name=value>', `${Object.keys(FIELDS).join(', ')} or key.separator`, collectRepeatedOption)
    .addOption(new Option('--formatter <class>').choices(DEFAULT_FORMATTERS))
    .addOption(optionAlias('--formatter-property <name=value>', 'property').argParser(collectRepeatedOption))
    .action(async (given: Given) => {
      if ((given.topic === undefined) === (given.include === undefined))
        throw usageError('give either --topic or --include')
      if (given.offset !== undefined && given.partition === undefined) throw usageError('--offset needs --partition')
      const limit = (text: string | undefined, option: string): number =>
        text === undefined || text === '-1' ? Infinity : parseWholeNumber(text, option)
      const properties = lineProperties(given.property, [...Object.keys(FIELDS), 'key.separator'])
      const limits = { max: limit(given.maxMessages, '--max-messages'), idleMs: limit(given.timeoutMs, '--timeout-ms') }
      await withToolConnection(world, given, async (connection) => {
        const source = await openSource(connection, given)
        try {
          const format = await formatterOf(connection.cluster, source.topics, properties)
          world.say(`Processed a total of ${await printRecords(world, source, { ...limits, format })} messages`)
        } finally {
          await source.close()
        }
      })
    })
}

async function openSource({ cluster, property }: ToolConnection, given: Given): Promise<Source> {
  const { topic, include = '', partition, offset } = given
  const pattern = wholeNamePattern(include, '--include')
  const topics =
    topic === undefined
      ? (await listTopics(cluster)).map(({ name }) => name).filter((name) => pattern.test(name))
      : [topic]
  if (topics.length === 0) throw usageError(`--include: no topic matches ${include}`)
  await cluster.refresh(topics, { autoCreate: true })
  const isolation =
    given.isolationLevel ?? (property('isolation.level') === 'read_committed' ? 'read_committed' : 'read_uncommitted')
  const isFromStart =
    given.fromBeginning === true || offset === 'earliest' || property('auto.offset.reset') === 'earliest'
  const startAt = isFromStart ? 'beginning' : 'end'
  const groupId = given.group ?? property('group.id')
  if (partition !== undefined) {
    const consumer = new Consumer(cluster, { isolation, onOutOfRange: startAt })
    const isNamed = offset === undefined || offset === 'earliest' || offset === 'latest'
    const from = isNamed ? startAt : { offset: parseWholeNumber(offset, '--offset') }
    consumer.assign([{ topic: topics[0]!, partition: parseWholeNumber(partition, '--partition'), from }])
    return { topics, poll: (waitMs) => consumer.poll(waitMs), printed: async () => {}, close: () => consumer.close() }
  }
  const member = new GroupConsumer(cluster, {
    groupId: groupId || `console-consumer-${Math.floor(cluster.env.random.float() * 1e9)}`,
    topics,
    startAt,
    autoCommitMs: undefined,
    metadataMs: METADATA_MS,
    consumer: { isolation },
  })
  return {
    topics,
    poll: (waitMs) => member.poll(waitMs),
    printed: async (next) => (groupId === '' ? undefined : member.tryCommit(next)),
    close: () => member.close(),
  }
}

/** Returns the number of printed records. */
async function printRecords(
  world: CliContext,
  source: Source,
  plan: { readonly format: (record: ConsumedRecord) => Uint8Array; readonly max: number; readonly idleMs: number },
): Promise<number> {
  const idle = new Deadline(world.env.clock, plan.idleMs)
  const state = { count: 0, isStopped: false }
  const off = world.onStop(() => (state.isStopped = true))
  try {
    while (state.count < plan.max && !state.isStopped && !idle.isExpired) {
      const records = (await source.poll(POLL_MS)).slice(0, plan.max - state.count)
      if (records.length === 0) continue
      await world.output.write(Buffer.concat(records.map(plan.format)))
      if (world.output.isClosed) break
      state.count += records.length
      const last = new Map(records.map((record) => [clientPartitionKey(record), record]))
      await source.printed(
        [...last.values()].map(({ topic, partition, offset }) => ({ topic, partition, offset: offset + 1 })),
      )
      idle.restart()
    }
  } finally {
    off()
  }
  return state.count
}

export function consumerGroupsTool(world: CliContext): Command {
  return addToolConnectionOptions(new Command())
    .requiredOption('--list', 'list the groups')
    .action((given: ToolConnectionOptions) =>
      withToolConnection(world, given, async ({ cluster }) =>
        printLines(
          world,
          (await listAllGroups(cluster)).map(({ groupId }) => groupId),
        ),
      ),
    )
}
