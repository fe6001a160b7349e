// `kafka-consumer-groups`: its options, and listing and deleting. As with Kafka's tool, a refusal by the broker is
// printed and the exit code is still 0, because scripts with `set -e` delete and reset groups that may not exist.

import type { Command } from 'commander'
import { usageError } from '#foundation/base/failure.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import type { ListedGroup } from '#clients/client/admin/group-list.ts'
import { compareTopicPartitions, deleteGroup, deleteGroupOffsets, listAllGroups } from '#clients/client/admin/groups.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { TopicPartition } from '#clients/client/partition-offsets.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { collectRepeatedOption } from '#commands/cli-common/connect/cluster-access.ts'
import { parseTopicSelection } from '#commands/cli-common/topic-selection.ts'
import { addToolConnectionOptions, type ToolConnectionOptions, withToolConnection } from './connection.ts'
import { printGroupTables, VIEWS } from './groups-describe.ts'
import { prepareReset, RESET_OPTIONS, type ResetOptions } from './groups-reset.ts'
import { exactlyOneOf, refuseWith, toolWithoutOperands } from './options.ts'
import { type ToolColumn, exceptionText, fixed, growing, printLines, reasonText, tableLines } from './output.ts'

const ACTIONS = ['list', 'describe', 'resetOffsets', 'deleteOffsets', 'delete'] as const
const STATES = ['Empty', 'Assigning', 'Reconciling', 'Stable', 'CompletingRebalance', 'PreparingRebalance', 'Dead']
const TYPES = ['Classic', 'Consumer']

interface Flags
  extends
    ToolConnectionOptions,
    ResetOptions,
    Partial<Record<(typeof ACTIONS)[number] | 'allGroups' | 'members' | 'offsets' | 'verbose', boolean>> {
  readonly state?: string | true
  readonly type?: string | true
  readonly timeout?: string
}

export function consumerGroupsTool(context: CliContext): Command {
  return addToolConnectionOptions(toolWithoutOperands(context))
    .option('--list', 'list the groups')
    .option('--describe', 'show offsets and lag, members, or the state')
    .option('--reset-offsets', 'change the committed offsets of inactive groups')
    .option('--delete-offsets', "delete a group's committed offsets of some topics")
    .option('--delete', 'delete inactive groups')
    .option('--group <id>', 'a group', collectRepeatedOption)
    .option('--all-groups', 'every group')
    .option('--topic <name[:partition,...]>', 'with --reset-offsets and --delete-offsets', collectRepeatedOption)
    .option('--all-topics', 'with --reset-offsets: every partition that has a committed offset')
    .option('--offsets', 'with --describe: offsets and lag (the default)')
    .option('--members', 'with --describe: the members')
    .option('--state [states]', 'with --describe: the state; with --list: show the state, and list only these')
    .option('--type [types]', 'with --list: show the type, and list only these')
    .option('--verbose', 'with --describe: also epochs and assignments')
    .option('--to-earliest', 'reset to the log start offset')
    .option('--to-latest', 'reset to the end of the log')
    .option('--to-current', 'reset to the committed offset')
    .option('--to-offset <offset>', 'reset to an offset')
    .option('--shift-by <count>', 'reset forwards, or backwards if negative')
    .option('--to-datetime <time>', 'reset to a time, such as 2026-01-31T12:00:00.000 (UTC)')
    .option('--by-duration <duration>', 'reset to a time before now, such as PT1H30M')
    .option('--from-file <file>', 'reset to the offsets that --export has printed')
    .option('--execute', 'commit the new offsets')
    .option('--dry-run', 'only show the new offsets (the default)')
    .option('--export', 'print the new offsets as CSV')
    .option('--timeout <ms>', 'how long to wait for a broker')
    .action(async (options: Flags) => {
      const run = await prepare(context, options)
      const waitMs = options.timeout === undefined ? undefined : parseWholeNumber(options.timeout, '--timeout')
      await withToolConnection(context, { ...options, waitMs }, async ({ cluster }) => {
        try {
          const groupIds = options.allGroups
            ? (await consumerGroups(cluster)).map(({ groupId }) => groupId)
            : (options.group ?? [])
          await run(cluster, [...new Set(groupIds)].toSorted())
        } catch (error) {
          // An error that a retry could fix means that the cluster is unavailable, which a health check must notice.
          if (!(error instanceof KafkaError) || (error.retriable && error.error !== 'UNKNOWN_TOPIC_OR_PARTITION'))
            throw error
          await printLines(context, [
            '',
            `Error: Executing consumer group command failed due to ${exceptionText(error)}`,
          ])
          context.say(`chronik: ${error.message}`)
        }
      })
    })
}

/** Checks the options, and returns what to do once connected. */
async function prepare(
  context: CliContext,
  options: Flags,
): Promise<(cluster: Cluster, groupIds: readonly string[]) => Promise<void>> {
  const action = exactlyOneOf(options, ACTIONS)
  // Scripts add --execute and --all-topics to other actions, which act at once and on all topics anyway.
  if (action !== 'resetOffsets') refuseWith(options, action, [...RESET_OPTIONS, 'dryRun', 'export'])
  if (action !== 'resetOffsets' && action !== 'deleteOffsets') refuseWith(options, action, ['topic'])
  if (action !== 'describe') refuseWith(options, action, ['members', 'offsets'])
  if (action === 'list') {
    refuseWith(options, action, ['group'])
    const filters = { states: chosen(options.state, STATES, '--state'), types: chosen(options.type, TYPES, '--type') }
    return async (cluster) => printLines(context, listing(await consumerGroups(cluster), filters))
  }
  exactlyOneOf(options, ['group', 'allGroups'])
  refuseWith(options, action, action === 'describe' ? ['type'] : ['type', 'state'])
  if (action === 'resetOffsets') return prepareReset(context, options)
  if (action === 'delete')
    return async (cluster, groupIds) => printLines(context, await deleteGroups(cluster, groupIds))
  if (action === 'describe') {
    if (typeof options.state === 'string') throw usageError('with --describe, --state takes no value')
    const view = VIEWS.some((view) => options[view]) ? exactlyOneOf(options, VIEWS) : 'offsets'
    return (cluster, groupIds) =>
      printGroupTables(context, cluster, groupIds, { view, isVerbose: options.verbose === true })
  }
  const { group: [groupId, other] = [], topic: topics } = options
  if (groupId === undefined || other !== undefined || topics === undefined)
    throw usageError('--delete-offsets needs one --group, and --topic')
  return async (cluster) => printLines(context, await deleteOffsets(cluster, groupId, topics))
}

/** Leaves out share groups, streams groups, and the groups of other protocols, such as Kafka Connect's. */
const consumerGroups = async (cluster: Cluster): Promise<ListedGroup[]> =>
  (await listAllGroups(cluster)).filter(({ protocolType }) => ['', 'consumer'].includes(protocolType))

/** The values that an option with an optional list selects. Undefined if the option is not given. */
function chosen(
  list: string | true | undefined,
  all: readonly string[],
  option: string,
): readonly string[] | undefined {
  if (typeof list !== 'string' || list === '') return list === undefined ? undefined : all
  return list.split(',').map((word) => {
    const found = all.find((choice) => choice.toLowerCase() === word.trim().toLowerCase())
    if (found === undefined) throw usageError(`${option}: ${word} is not one of ${all.join(', ')}`)
    return found
  })
}

function listing(
  groups: readonly ListedGroup[],
  { states, types }: Record<'states' | 'types', readonly string[] | undefined>,
): string[] {
  if (states === undefined && types === undefined) return groups.map(({ groupId }) => groupId)
  const typeOf = ({ type }: ListedGroup): string => type.charAt(0).toUpperCase() + type.slice(1)
  const rows = groups.filter(
    (group) => (states?.includes(group.state) ?? true) && (types?.includes(typeOf(group)) ?? true),
  )
  const columns: ToolColumn<ListedGroup>[] = [growing('GROUP', ({ groupId }) => groupId + ' '.repeat(10), 25)]
  if (types !== undefined) columns.push(fixed('TYPE', typeOf, 20))
  if (states !== undefined) columns.push(fixed('STATE', ({ state }) => state, 20))
  return tableLines(columns, rows)
}

async function refusalOf(change: Promise<unknown>): Promise<KafkaError | undefined> {
  try {
    await change
    return undefined
  } catch (error) {
    if (error instanceof KafkaError && (!error.retriable || error.error === 'UNKNOWN_TOPIC_OR_PARTITION')) return error
    throw error
  }
}

async function deleteGroups(cluster: Cluster, groupIds: readonly string[]): Promise<string[]> {
  const [deleted, failures]: [string[], string[]] = [[], []]
  for (const groupId of groupIds) {
    const refusal = await refusalOf(deleteGroup(cluster, groupId))
    if (refusal === undefined) deleted.push(`'${groupId}'`)
    else failures.push(`* Group '${groupId}' could not be deleted due to: ${exceptionText(refusal)}`)
  }
  if (failures.length === 0) return [`Deletion of requested consumer groups (${deleted.join(', ')}) was successful.`]
  const rest =
    deleted.length === 0 ? [] : ['', `These consumer groups were deleted successfully: ${deleted.join(', ')}`]
  return ['', 'Error: Deletion of some consumer groups failed:', ...failures, ...rest]
}

async function deleteOffsets(cluster: Cluster, groupId: string, topics: readonly string[]): Promise<string[]> {
  type Row = TopicPartition & { readonly refusal: KafkaError | undefined }
  const rows: Row[] = []
  const partitions: TopicPartition[] = []
  for (const { name: topic, partitions: listed } of topics.map(parseTopicSelection)) {
    const select = async (): Promise<void> => {
      const indexes = listed ?? (await describeTopics(cluster, [topic]))[0]!.partitions.keys()
      for (const partition of indexes) partitions.push({ topic, partition })
    }
    const refusal = await refusalOf(select())
    if (refusal !== undefined) rows.push({ topic, partition: -1, refusal })
  }
  let verdict = `Request succeeded for deleting offsets from group ${groupId}.`
  const refusal = await refusalOf(
    deleteGroupOffsets(cluster, groupId, partitions).then((results) => {
      for (const { errorCode, ...partition } of results) {
        rows.push({
          ...partition,
          refusal: errorCode === 0 ? undefined : new KafkaError(errorCode, `group ${groupId}`),
        })
        if (errorCode !== 0) verdict = '\nError: Encountered some partition-level error, see the follow-up details.'
      }
    }),
  )
  if (refusal !== undefined) rows.push(...partitions.map((partition) => ({ ...partition, refusal })))
  const columns: ToolColumn<Row>[] = [
    growing('TOPIC', ({ topic }) => topic),
    fixed('PARTITION', ({ partition }) => (partition < 0 ? undefined : partition), 10),
    fixed('STATUS', (row) => (row.refusal === undefined ? 'Successful' : `Error: ${exceptionText(row.refusal)}`)),
  ]
  return [
    refusal === undefined ? verdict : `\nError: ${reasonText(refusal)}`,
    '',
    ...tableLines(columns, rows.toSorted(compareTopicPartitions)),
  ]
}
