// `chronik topic describe`: shows a topic's partitions and configs, and for a tiered topic its local and remote data.

import { Command } from 'commander'
import { type ConfigDetails, describeConfigDetails } from '#clients/client/admin/config-details.ts'
import { describeConfig } from '#clients/client/admin/configs.ts'
import { fetchPayloadReport } from '#clients/client/admin/payload-findings.ts'
import { callController, describeTopics } from '#clients/client/admin/topics.ts'
import { briefly } from '#clients/client/admin/deletion-amounts.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster, TopicInfo } from '#clients/client/cluster.ts'
import { type PartitionSizes, describePartitionSizes } from '#clients/client/admin/log-dirs.ts'
import { findOffsets, clientPartitionKey, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { findLsoBlockedPartitions, type LsoBlockedPartition } from '#clients/client/transactions/held-partitions.ts'
import { isPayloadValidationOn } from '#foundation/base/config/broker/schema-registry-configs.ts'
import type { PayloadReport } from '#foundation/base/features/payload-findings.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { bytesText, plural } from '#commands/cli-common/terminal/amounts.ts'
import {
  type KafkaConnectionOptions,
  addKafkaConnectionOptions,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { openTransactionNote } from '../notes/open-transaction-note.ts'
import { topicPayloadLines } from '../notes/payload-text.ts'
import { addTopicOrGroupArgument } from '#commands/cli-common/kafka-option-aliases.ts'
import { warnOfTwoReplicas } from '../notes/replication-warnings.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'

interface DescribeOptions extends KafkaConnectionOptions {
  readonly configs?: boolean
  readonly json?: boolean
}

export function describeTopicCommand(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(addTopicOrGroupArgument(new Command('describe'), 'topic'))
    .description(
      'Shows the partitions of a topic with their offsets and sizes, its config overrides, and its use of tiered storage.',
    )
    .option('--configs', 'instead list every config with its value, default and meaning')
    .option('--json', 'print one JSON object, or with --configs one for each config')
    .action(async (name: string, options: DescribeOptions) => {
      const context = getContext()
      await withCluster(context, options, async (cluster) => {
        if (options.configs === true) {
          const configs = await callController(cluster, true, (to) =>
            describeConfigDetails(to, { type: 'topic', name }),
          )
          const textOf = options.json === true ? (config: ConfigDetails) => JSON.stringify(config) : configText
          return context.output.write(configs.map((config) => `${textOf(config)}\n`).join(''))
        }
        const topics = await describeTopics(cluster, [name])
        // Warn first, because the offsets of an offline partition cannot be listed.
        await warnOfTwoReplicas(context, cluster, topics)
        const description = await describeTopic(cluster, name, topics[0])
        const note = openTransactionNote(
          description.heldBack,
          suggestedCommand(context, options, `transaction list --topic ${name}`),
        )
        if (options.json === true) return context.output.write(`${JSON.stringify(description)}\n`)
        return context.output.write([described(description), ...note].join('\n'))
      })
    })
}

const SOURCE_TEXTS: Readonly<Partial<Record<ConfigDetails['source'], string>>> = {
  topic: 'set for the topic',
  static: 'from a static broker config',
  dynamic: 'from a dynamic broker config',
}

function configText({ name, value, source, default: builtIn, values, documentation }: ConfigDetails): string {
  const facts = [
    SOURCE_TEXTS[source] ?? 'default',
    ...(source === 'default' || builtIn === null ? [] : [`default: ${builtIn || 'empty'}`]),
    ...(values === undefined ? [] : [`values: ${values.join(', ')}`]),
  ]
  return `${name}=${escapeControlCharacters(value ?? '')}  (${facts.join('; ')})\n    ${documentation}`
}

interface TopicDescription {
  readonly name: string
  readonly topicId: string
  readonly partitions: readonly PartitionDescription[]
  readonly configs: Readonly<Record<string, string | null>>
  /** The partitions with an open transaction; null if that is not known. */
  readonly heldBack: readonly LsoBlockedPartition[] | null
  /** Only if the topic validates its payloads. */
  readonly payloads: PayloadReport | undefined
}

interface PartitionDescription {
  readonly partition: number
  readonly leader: number
  readonly leaderEpoch: number
  readonly replicas: readonly number[]
  readonly inSync: readonly number[]
  readonly start: number
  readonly end: number
  /** The first offset on the leader's disk. Only for tiered topics. */
  readonly localStart: number | undefined
  readonly sizes: PartitionSizes | undefined
}

async function describeTopic(cluster: Cluster, name: string, topic: TopicInfo | undefined): Promise<TopicDescription> {
  const partitions = topic?.partitions ?? []
  const all = partitions.map(({ partition }) => ({ topic: name, partition }))
  const [starts, ends] = [await offsetsAt(cluster, all, 'beginning'), await offsetsAt(cluster, all, 'end')]
  const configs = await describeConfig(cluster, { type: 'topic', name })
  const isTiered = configs.some((entry) => entry.name === 'remote.storage.enable' && entry.value === 'true')
  const localStarts = isTiered ? await offsetsAt(cluster, all, 'local') : undefined
  const sizes = await sizesOf(cluster, all, isTiered)
  const isValidated = isPayloadValidationOn((config) => configs.find((entry) => entry.name === config)?.value)
  const expectedNodes = partitions.flatMap(({ replicas }) => replicas)
  return {
    name,
    topicId: topic?.topicId ?? '',
    partitions: partitions.map((info) => {
      const key = clientPartitionKey({ topic: name, partition: info.partition })
      return {
        partition: info.partition,
        leader: info.leader,
        leaderEpoch: info.leaderEpoch,
        replicas: info.replicas,
        inSync: info.inSyncReplicas,
        start: starts.get(key) ?? -1,
        end: ends.get(key) ?? -1,
        localStart: localStarts?.get(key),
        sizes: sizes.get(key),
      }
    }),
    configs: Object.fromEntries(configs.filter((entry) => !entry.isDefault).map((entry) => [entry.name, entry.value])),
    heldBack: await findLsoBlockedPartitions(cluster, all),
    payloads: isValidated ? await fetchPayloadReport(cluster, { topic: name, expectedNodes }) : undefined,
  }
}

async function offsetsAt(
  cluster: Cluster,
  all: readonly TopicPartition[],
  at: 'beginning' | 'local' | 'end',
): Promise<ReadonlyMap<string, number>> {
  const found = await findOffsets(
    cluster,
    all.map((partition) => ({ ...partition, at })),
  )
  return new Map(found.map((partition) => [clientPartitionKey(partition), partition.offset]))
}

/**
 * Empty if the caller lacks the ACL. Scripts depend on the sizes of a tiered topic, so those are waited for. Any other
 * topic is described without them if a leader is slow or fails.
 */
async function sizesOf(
  cluster: Cluster,
  all: readonly TopicPartition[],
  isTiered: boolean,
): Promise<ReadonlyMap<string, PartitionSizes>> {
  const sizes = describePartitionSizes(cluster, all)
  if (!isTiered) return (await briefly(cluster, sizes)) ?? new Map()
  return sizes.catch((error: unknown) => {
    if (error instanceof KafkaError && error.error === 'CLUSTER_AUTHORIZATION_FAILED') return new Map()
    throw error
  })
}

function described({ name, topicId, partitions, configs, payloads }: TopicDescription): string {
  const records = sum(partitions.map(({ start, end }) => end - start))
  const set = Object.entries(configs).map(([key, value]) => `${key}=${value ?? ''}`)
  const rows = partitions.map((p) => [
    p.partition,
    p.leader,
    p.leaderEpoch,
    p.replicas.join(','),
    p.inSync.join(','),
    p.start,
    p.end,
  ])
  return [
    `topic     ${name}  (id ${topicId})`,
    `offsets   ${records} in ${plural(partitions.length, 'partition')}`,
    `configs   ${set.length === 0 ? 'all default' : set.join('  ')}`,
    ...placesText(partitions),
    ...(payloads === undefined ? [] : topicPayloadLines(payloads)),
    '',
    textTable(['partition', 'leader', 'epoch', 'replicas', 'in sync', 'start', 'end'], rows),
    ...placesTable(partitions),
  ].join('\n')
}

const sum = (numbers: readonly number[]): number => numbers.reduce((all, number) => all + number, 0)

/** The number of offsets not yet in tiered storage, which includes at least the active segment. */
const untiered = ({ start, end, sizes }: PartitionDescription): number =>
  Math.max(0, end - Math.max(start, sizes?.tier?.end ?? 0))

/** The summary lines that say how much data is on the leaders' disks, and how much in tiered storage (the bucket). */
function placesText(partitions: readonly PartitionDescription[]): string[] {
  const isTiered = partitions[0]?.localStart !== undefined
  const sizes = partitions.flatMap((partition) => partition.sizes ?? [])
  if (isTiered && sizes.length === 0) return ['bucket    not shown: it needs the Describe ACL on the cluster']
  if (sizes.length < partitions.length) {
    const label = isTiered ? 'bucket' : 'size  '
    return [`${label}    not shown: it needs the Describe ACL on the cluster, and a response from each leader`]
  }
  const [tiered, disk] = [sizes.map(({ tier }) => tier?.bytes ?? 0), sizes.map((s) => s.diskBytes)]
  if (!isTiered)
    return [`size      ${bytesText(sum(disk))} counting one replica per partition${largestText(partitions)}`]
  return [
    `bucket    ${bytesText(sum(tiered))}; ${plural(sum(partitions.map(untiered)), 'offset')} not there yet`,
    `disk      ${bytesText(sum(disk))} counting one replica per partition`,
  ]
}

/** Shows whether the keys are spread evenly. */
function largestText(partitions: readonly PartitionDescription[]): string {
  const bytesOf = ({ sizes }: PartitionDescription): number => sizes?.diskBytes ?? 0
  const [largest, second] = partitions.toSorted((a, b) => bytesOf(b) - bytesOf(a))
  if (largest === undefined || second === undefined || bytesOf(largest) === 0) return ''
  return `; the largest is partition ${largest.partition} with ${bytesText(bytesOf(largest))}`
}

/** For a tiered topic, each partition's offsets and size in the bucket and on disk. */
function placesTable(partitions: readonly PartitionDescription[]): string[] {
  const rows = partitions.flatMap((described) => {
    const { partition, localStart, sizes } = described
    if (localStart === undefined || sizes === undefined) return []
    const { tier, diskBytes } = sizes
    const there = tier === null ? ['', '', ''] : [tier.start, tier.end, bytesText(tier.bytes)]
    return [[partition, ...there, untiered(described), localStart, bytesText(diskBytes)]]
  })
  const head = ['partition', 'bucket from', 'to', 'size', 'not yet', 'disk from', 'size']
  return rows.length === 0 ? [] : [textTable(head, rows)]
}
