// `chronik topic trim`: deletes the oldest records of a topic, up to a position given as for `consume --from`.

import { Command } from 'commander'
import { parsePointInTime } from '#foundation/base/text/point-in-time.ts'
import { linkedTopicReadOnlyMessage } from '#foundation/base/features/topic-link.ts'
import { describeConfig } from '#clients/client/admin/configs.ts'
import { briefly } from '#clients/client/admin/deletion-amounts.ts'
import { cutTransactionProblem, tableGapProblem, type TrimmedRange } from '#clients/client/admin/deletion-harms.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import { isLinkedTopic, whyTopicIsKept } from '#clients/client/admin/deletion-preview.ts'
import { deleteRecordsBefore, describeTopics } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { findOffsets, consumerLagAtPosition } from '#clients/client/partition-offsets.ts'
import { formatLocalTime, localOffsetMs } from '#foundation/env/node/dates.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import {
  type KafkaConnectionOptions,
  collectRepeatedOption,
  addKafkaConnectionOptions,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'
import { type ConsumePosition, parseConsumePosition, resolveStartPositions } from '../consume/consume-plan.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { addTopicOrGroupArgument } from '#commands/cli-common/kafka-option-aliases.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'
import { confirmUnfinished, UNFINISHED_OPTION } from './queue-consent.ts'

interface Flags extends KafkaConnectionOptions {
  readonly before: string
  readonly partition?: readonly string[]
  readonly yes?: boolean
}

const helpEnd = `
Deleted records cannot be recovered. Consumers that have not read them continue according to their auto.offset.reset. The disk space is
freed within minutes. The command refuses to delete records of an open transaction.

Examples:
  chronik topic trim orders --before -7d
  chronik topic trim orders --before 2026-01-31 --yes
  chronik topic trim orders --before -1000    # keeps the last 1000 of each partition
  chronik topic trim orders --before end      # empties it`

export function topicTrimCommand(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(addTopicOrGroupArgument(new Command('trim'), 'topic'))
    .description('Deletes the oldest records of a topic.')
    .requiredOption(
      '--before <where>',
      'delete the records before this point: a date, an offset, end, or -10 for all but the last 10 of each partition',
    )
    .option('-p, --partition <number>', 'trim only this partition; may be repeated', collectRepeatedOption)
    .option('-y, --yes', 'do not ask for confirmation')
    .option(...UNFINISHED_OPTION)
    .addHelpText('after', helpEnd)
    .action(async (topic: string, options: Flags, self: Command) => {
      const context = getContext()
      const place = boundaryOf(options.before, context)
      const partitions = options.partition?.map((text) => parseWholeNumber(text, '--partition'))
      await withCluster(context, options, async (cluster) => {
        const trimmed = await planned(cluster, { topic, partitions, place })
        const count = trimmed.reduce((sum, { from, offset }) => sum + offset - from, 0)
        const until = typeof place === 'object' && 'timestampMs' in place
        const when = until ? ` from before ${formatLocalTime(place.timestampMs)}` : ''
        if (count === 0) return context.say(`${topic} has no records${when} to delete`)
        // A topic with deletion protection (`chronik.deletion.protection`) cannot be trimmed.
        const kept = await whyTopicIsKept(cluster, topic)
        if (kept !== undefined) throw new Failure(`nothing was deleted, because ${kept}`)
        const cut = await cutTransactionProblem(cluster, trimmed)
        if (cut !== undefined)
          throw new Failure(
            `${cut} (${suggestedCommand(context, options, `transaction list --topic ${topic}`)} shows it)`,
          )
        const gap = await tableGapProblem(cluster, topic, trimmed)
        if (gap !== undefined) throw new Failure(gap)
        const policy = await cleanupPolicyOf(cluster, topic)
        const amount = policy.includes('compact')
          ? `${plural(count, 'offset')} (compaction may have left fewer records)`
          : (await hasSkippedOffsets(cluster, trimmed))
            ? `${plural(count, 'offset')} (records and transaction markers)`
            : plural(count, 'record')
        if (options.yes !== true) {
          if (context.ask === undefined) context.say(`this would delete the oldest ${amount} of ${topic}${when}`)
          await confirm(context, { question: `Delete the oldest ${amount} of ${topic}${when}?`, command: self })
        }
        await confirmUnfinished({ context, cluster, command: self }, topic, trimmed)
        await deleteRecordsBefore(cluster, trimmed).catch(async (error: unknown) => {
          // A DeleteRecords response does not say which policy refused it.
          if (!(error instanceof KafkaError) || error.error !== 'POLICY_VIOLATION') throw error
          if (await isLinkedTopic(cluster, topic))
            throw new Failure(`${error.error}: ${linkedTopicReadOnlyMessage(topic)}`)
          if (policy !== 'compact') throw error
          const alter = suggestedCommand(context, options, 'topic alter --config cleanup.policy=compact,delete', topic)
          throw new Failure(
            `${error.error}: The topic is compacted. To trim it, first run ${alter}; its retention then deletes records too`,
          )
        })
        const rows = trimmed.map(({ partition, from, offset }) => [partition, from, offset])
        await context.output.write(textTable(['partition', 'old start offset', 'new start offset'], rows))
        context.say(`deleted ${amount} of ${topic}${when}`)
      })
    })
}

/** Empty if the topic's configs can't be read. */
async function cleanupPolicyOf(cluster: Cluster, topic: string): Promise<string> {
  const configs = await briefly(cluster, describeConfig(cluster, { type: 'topic', name: topic }))
  return configs?.find(({ name }) => name === 'cleanup.policy')?.value?.trim() ?? ''
}

/**
 * Whether the partitions hold transaction markers or aborted records, in which case there are more offsets than
 * records.
 */
async function hasSkippedOffsets(cluster: Cluster, trimmed: readonly TrimmedRange[]): Promise<boolean> {
  const wanted = trimmed.map((partition) => ({ ...partition, at: 'end' as const, lagFrom: partition.from }))
  const ends = await findOffsets(cluster, wanted)
  return trimmed.some(({ from }, i) => consumerLagAtPosition(ends[i]!, from) < ends[i]!.offset - from)
}

/** Parses --before. A number that could be an offset or a date is rejected, because deletion is irreversible. */
function boundaryOf(text: string, context: CliContext): ConsumePosition {
  const date = /^\d{8,}$/.test(text) ? parsePointInTime(text, { nowMs: undefined, offsetMs: localOffsetMs }) : undefined
  if (date?.ok !== true) return parseConsumePosition(text, '--before', context)
  const shown = formatLocalTime(date.timeMs)
  throw usageError(
    `--before: ${text} could be an offset or the time ${shown}; write offset:${text} or timestamp:${text}`,
  )
}

async function planned(
  cluster: Cluster,
  wanted: {
    readonly topic: string
    readonly partitions: readonly number[] | undefined
    readonly place: ConsumePosition
  },
): Promise<TrimmedRange[]> {
  const [{ name: topic, partitions: all } = { name: wanted.topic, partitions: [] }] = await describeTopics(cluster, [
    wanted.topic,
  ])
  const missing = wanted.partitions?.find((partition) => partition >= all.length)
  if (missing !== undefined) {
    throw usageError(`--partition: ${topic} has only partitions 0 to ${all.length - 1}`)
  }
  const chosen = (wanted.partitions ?? all.map((_, i) => i)).map((partition) => ({ topic, partition }))
  const find = (at: Parameters<typeof findOffsets>[1][number]['at']) =>
    findOffsets(
      cluster,
      chosen.map((partition) => ({ ...partition, at })),
    )
  const starts = await find('beginning')
  const places = await resolveStartPositions(cluster, chosen, wanted.place)
  const atPlace = await Promise.all(
    places.map(async ({ from, ...at }) => {
      if (typeof from === 'object' && 'offset' in from) return from.offset
      return (await findOffsets(cluster, [{ ...at, at: from }]))[0]!.offset
    }),
  )
  const ends = await find('end')
  const { place } = wanted
  const isBeyond = typeof place === 'object' && 'offset' in place
  if (isBeyond && ends.every(({ offset }) => offset < place.offset)) {
    throw new Failure(`${topic} has no offset ${place.offset} yet; --before end empties it`)
  }
  return chosen
    .map((at, i) => {
      const [from, end] = [starts[i]!.offset, ends[i]!.offset]
      // -1 means that all records are older than the timestamp.
      const offset = atPlace[i] === -1 ? end : Math.min(atPlace[i]!, end)
      return { ...at, from, offset }
    })
    .filter(({ from, offset }) => offset > from)
}
