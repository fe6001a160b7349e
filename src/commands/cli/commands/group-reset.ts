// `chronik group reset-offsets`: resets the offsets of an inactive group. Like Kafka's tool, it is a dry run
// without --execute.

import { Command } from 'commander'
import { ActiveGroupError, compareTopicPartitions, type TopicSelection } from '#clients/client/admin/groups.ts'
import { type DescribedGroup, memberHostOf } from '#clients/client/admin/group-descriptions.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { checkMayCommit } from '#clients/client/admin/commit-authorization.ts'
import {
  NoOffsetToShiftError,
  type OffsetResetTarget,
  planOffsetReset,
  UnknownPartitionsError,
} from '#clients/client/admin/offset-reset.ts'
import { parseTopicSelection } from '#commands/cli-common/topic-selection.ts'
import { formatLocalTime } from '#foundation/env/node/dates.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import {
  type KafkaConnectionOptions,
  collectRepeatedOption,
  parseTimeOptionMs,
  addKafkaConnectionOptions,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { addTopicOrGroupArgument } from '#commands/cli-common/kafka-option-aliases.ts'
import { newGroupNote } from '../notes/creation-notes.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'

interface Flags extends KafkaConnectionOptions {
  readonly topic?: readonly string[]
  readonly allTopics?: boolean
  readonly toEarliest?: boolean
  readonly toLatest?: boolean
  readonly toOffset?: string
  readonly toDatetime?: string
  readonly shiftBy?: string
  readonly share?: boolean
  readonly dryRun?: boolean
  readonly execute?: boolean
  readonly yes?: boolean
  readonly json?: boolean
}

const helpEnd = `
The group must have no members: stop its consumers first. Without --execute nothing is changed, and the command fails if the ACLs would
refuse the commit. An offset that is out of range becomes the earliest or latest offset. Dates are in local time unless they include a
time zone: 2026-01-31, "2026-01-31 12:00", 2026-01-31T12:00:00Z, yesterday, -1h, or seconds (10 digits) or milliseconds (13 digits)
since 1970.

A share group gets new start offsets, and forgets which of the later records it has accepted and how often it has delivered them.

Examples:
  chronik group reset-offsets billing --topic orders --to-earliest
  chronik group reset-offsets billing --topic orders:0,3 --shift-by -100 --execute
  chronik group reset-offsets billing --all-topics --to-datetime 2026-01-31T12:00:00Z --execute`

export function resetOffsetsCommand(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(addTopicOrGroupArgument(new Command('reset-offsets'), 'group'))
    .description('Resets the offsets of a group that has no members.')
    .option(
      '--topic <name[:partitions]>',
      'a whole topic, or some partitions as name:0,3; may be repeated',
      collectRepeatedOption,
    )
    .option('--all-topics', 'all partitions for which the group has committed offsets')
    .option('--to-earliest', 'reset to the log start offset')
    .option('--to-latest', 'reset to the log end offset')
    .option('--to-offset <offset>', 'reset to this offset')
    .option('--to-datetime <date>', 'reset to the first record at or after this time')
    .option('--shift-by <count>', 'move the offsets by this number; negative moves back')
    .option('--share', 'if the group does not exist, create a share group')
    .option('--dry-run', 'only show the new offsets (the default)')
    .option('--execute', 'commit the new offsets')
    .option('-y, --yes', 'confirm a time in the future, or that a stateful streams group reads records again')
    .option('--json', 'print one JSON object')
    .addHelpText('after', helpEnd)
    .action(async (groupId: string, options: Flags, self: Command) => {
      const context = getContext()
      const to = targetOf(options, context)
      const topics = topicsOf(options)
      if (options.execute === true && options.dryRun === true) {
        throw usageError('give either --dry-run or --execute')
      }
      if (typeof to === 'object' && 'timestampMs' in to) {
        context.say(`target: the first record at or after ${formatLocalTime(to.timestampMs)}`)
      }
      await withCluster(context, options, async (cluster) => {
        const explain = async (error: unknown) => {
          throw await failureOf(context, options, cluster, error)
        }
        const reset = await planOffsetReset(cluster, { groupId, topics, to, isShare: options.share }).catch(explain)
        const { group, harm } = reset
        const planned = reset.offsets.toSorted(compareTopicPartitions)
        if (planned.length === 0) {
          throw new Failure(
            `group ${escapeControlCharacters(groupId)} has no committed offsets; name its topics with --topic`,
          )
        }
        if (harm !== undefined) {
          context.say(`warning: ${harm}`)
          if (options.execute === true && options.yes !== true) {
            const question = 'Reset the offsets anyway?'
            await confirm(context, { question, command: self, nothing: 'nothing was changed', ifUnanswered: 'stops' })
          }
        }
        if (options.execute === true) await reset.commit().catch(explain)
        await context.output.write(
          options.json === true
            ? `${JSON.stringify({ groupId, executed: options.execute === true, offsets: planned })}\n`
            : textTable(
                ['topic', 'partition', 'committed', 'new', 'end'],
                planned.map(({ topic, partition, from, to, end }) => [topic, partition, from ?? '-', to, end]),
              ),
        )
        if (options.execute !== true) {
          await checkMayCommit(cluster, groupId, [...new Set(planned.map(({ topic }) => topic))])
        }
        if (group === undefined) {
          const kind = options.share === true ? 'share' : 'consumer'
          context.say(newGroupNote(options.execute === true ? 'created' : 'would create', kind, groupId))
        }
        context.say(
          options.execute === true
            ? `reset ${plural(planned.length, 'offset')} of ${escapeControlCharacters(groupId)}`
            : 'nothing was changed; add --execute to commit these offsets',
        )
      })
    })
}

function targetOf(options: Flags, context: CliContext): OffsetResetTarget {
  const { toEarliest, toLatest, toOffset, toDatetime, shiftBy } = options
  const targets: OffsetResetTarget[] = []
  if (toEarliest === true) targets.push('earliest')
  if (toLatest === true) targets.push('latest')
  if (toOffset !== undefined) targets.push({ offset: parseWholeNumber(toOffset, '--to-offset') })
  if (toDatetime !== undefined) {
    targets.push({ timestampMs: parseTimeOptionMs(toDatetime, '--to-datetime', context) })
  }
  if (shiftBy !== undefined) targets.push({ shiftBy: shiftOf(shiftBy) })
  const [target, another] = targets
  if (target !== undefined && another === undefined) return target
  throw usageError('give exactly one of --to-earliest, --to-latest, --to-offset, --to-datetime, --shift-by')
}

function shiftOf(text: string): number {
  const count = Number(text)
  if (/^[+-]?\d+$/.test(text) && Number.isSafeInteger(count)) return count
  throw usageError(`--shift-by: ${text} is not a whole number`)
}

/** Returns undefined for --all-topics, which means all topics for which the group has committed offsets. */
function topicsOf({ topic = [], allTopics }: Flags): readonly TopicSelection[] | undefined {
  if ((allTopics === true) === topic.length > 0) {
    throw usageError('give either --topic NAME or --all-topics')
  }
  if (allTopics === true) return undefined
  return topic.map(parseTopicSelection)
}

/** Words a refused reset in terms of this command. */
async function failureOf(context: CliContext, options: Flags, cluster: Cluster, error: unknown): Promise<unknown> {
  if (error instanceof ActiveGroupError)
    return groupHasMembersFailure(context, options, error.group, 'reset its offsets')
  if (error instanceof NoOffsetToShiftError) {
    return new Failure(
      `--shift-by needs a committed offset, and ${error.partition} has none; use one of the --to-… options`,
    )
  }
  if (!(error instanceof UnknownPartitionsError)) return error
  const { topic, partition } = error.partitions[0]!
  const { partitions } = (await describeTopics(cluster, [topic]))[0]!
  return new Failure(`${topic} has no partition ${partition}; it has partitions 0 to ${partitions.length - 1}`)
}

/** Builds the error for a group that still has members. `what` names the refused action, such as "delete it". */
export function groupHasMembersFailure(
  context: CliContext,
  options: KafkaConnectionOptions,
  { groupId, members, type }: DescribedGroup,
  what: string,
): Failure {
  const hosts = [...new Set(members.map(memberHostOf))]
  const where = hosts.length === 0 ? '' : `, at ${hosts.slice(0, 3).join(', ')}`
  const timeout = type === 'classic' ? 'its session.timeout.ms' : `the group's ${type}.session.timeout.ms`
  return new Failure(
    `group ${escapeControlCharacters(groupId)} has ${plural(members.length, 'member')}${where}; stop its consumers before you ${what} ` +
      `(${suggestedCommand(context, options, 'group describe', groupId)} lists them; a killed consumer remains until ${timeout} expires)`,
  )
}
