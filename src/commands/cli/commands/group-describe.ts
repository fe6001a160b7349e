// `chronik group describe`: the members of a group of any type, and the group's offset and lag in each partition. A
// queue here is a share group.
//
// For a partition without a committed offset, `retained` is the number of offsets in its log.

import { Command, Option } from 'commander'
import { describeOrderBlock, RELEASING_A_KEY } from '#foundation/base/features/order-terms.ts'
import { Failure } from '#foundation/base/failure.ts'
import { lagByTopic, type TopicLag } from '#foundation/base/features/topic-lag.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import {
  compareTopicPartitions,
  describeGroup,
  type GroupPartitionLag,
  fetchGroupLag,
  fetchPartitionsWithoutCommit,
  emptyShareProgress,
} from '#clients/client/admin/groups.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { type DescribedGroup, memberHostOf } from '#clients/client/admin/group-descriptions.ts'
import { byTopic, clientPartitionKey, type TopicPartition } from '#clients/client/partition-offsets.ts'
import {
  findShareOffsets,
  type SharePartitionProgress,
  waitingRecordsOf,
} from '#clients/client/share/admin-share-offsets.ts'
import { findLsoBlockedPartitions } from '#clients/client/transactions/held-partitions.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import {
  type KafkaConnectionOptions,
  addKafkaConnectionOptions,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { summarizeProgress, withVerdicts } from '#foundation/base/features/group-progress.ts'
import { fetchGroupProgress } from '#clients/client/admin/group-progress.ts'
import { verdictLines, verdictTable } from './group-verdicts.ts'
import { openTransactionNote } from '../notes/open-transaction-note.ts'
import { addTopicOrGroupArgument } from '#commands/cli-common/kafka-option-aliases.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { type TextTableCell, textTable } from '#commands/cli-common/terminal/text-table.ts'

interface Flags extends KafkaConnectionOptions {
  readonly json?: boolean
  readonly members?: boolean
  readonly topics?: boolean
}

type QueueRow = SharePartitionProgress & Pick<GroupPartitionLag, 'retained'> & { readonly waiting: number | null }

const ORDER_NOTES_MAX = 5

const helpEnd = `
Lag counts neither transaction markers nor aborted records. For a share group, "waiting" and "in flight" are the unfinished records;
the other figures are totals since its offsets were last reset. "archived" counts the records that were rejected or ran out of
attempts, and "dead-lettered" those among them that have a dead letter.

A partition without a committed offset has no lag, because the consumer decides where it starts. A note counts these partitions and
their records.`

export function describeGroupCommand(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(addTopicOrGroupArgument(new Command('describe'), 'group'))
    .description("Shows a group's type, status and members, and its offset and lag in each partition.")
    .option('--members', 'list the members and their assignments, instead of the partitions')
    .addOption(new Option('--topics', 'sum the lag by topic, instead of listing the partitions').conflicts('members'))
    .option('--json', 'print one JSON object')
    .addHelpText('after', helpEnd)
    .action(async (groupId: string, options: Flags) => {
      const context = getContext()
      await withCluster(context, options, async (cluster) => {
        const group = await describeGroup(cluster, groupId)
        const show = async (
          progress: readonly (GroupPartitionLag | QueueRow)[],
          tables: () => string[],
        ): Promise<void> => {
          const heldBack = await findLsoBlockedPartitions(
            cluster,
            progress.filter(({ lag }) => (lag ?? 0) > 0),
          )
          const topics = options.topics === true ? lagByTopic(progress.map(withCommitted)) : undefined
          const measured = await fetchGroupProgress(cluster, groupId)
          const verdict = measured && summarizeProgress(measured.partitions, group.state)
          const lag = totalLagOf(progress)
          const described = {
            ...group,
            lag,
            ...(verdict ?? summarizeProgress([])),
            progress: withVerdicts(progress, measured),
            heldBack,
            topics,
          }
          if (options.json === true) return context.output.write(`${JSON.stringify(described)}\n`)
          // A group that has passed the start of a transaction is not held back by it.
          const positions = new Map(progress.map((row) => [clientPartitionKey(row), withCommitted(row).committed]))
          const ahead = heldBack?.filter((at) => (positions.get(clientPartitionKey(at)) ?? 0) <= at.lastStableOffset)
          const note = openTransactionNote(ahead ?? null, suggestedCommand(context, options, 'transaction list'))
          const body =
            options.members === true
              ? [members(group)]
              : [...(topics === undefined ? tables() : [topicLags(topics)]), ...uncommittedNote(group, progress)]
          const verdicts = verdictTable(measured?.partitions ?? [], context.env.clock.nowMs())
          return context.output.write(
            [headOf(group) + verdictLines(lag, verdict), ...verdicts, ...body, ...note].join('\n'),
          )
        }
        if (group.type === 'share') {
          const rows = await queueRows(cluster, group)
          // In a share group a partition can have any number of members, so members get their own table.
          return show(rows, () => [
            queue(rows),
            ...orderNotes(context, options, rows),
            ...(group.members.length > 0 ? [members(group)] : []),
          ])
        }
        const progress = await fetchGroupLag(cluster, group).catch(async (error: unknown) => {
          if (options.json !== true) await explainOutage(context, cluster, groupId)
          throw error
        })
        if (group.state === 'Dead' && progress.length === 0) {
          throw new Failure(
            `there is no group ${escapeControlCharacters(groupId)} (${suggestedCommand(context, options, 'group list')} lists the groups)`,
          )
        }
        const rows = progress.length > 0 ? progress : await rowsOfCrashLoop(cluster, groupId)
        return show(rows, () => [offsets(group, rows)])
      })
    })
}

/** A group whose members crash before their first commit has neither offsets nor, most of the time, an assignment. */
async function rowsOfCrashLoop(cluster: Cluster, groupId: string): Promise<GroupPartitionLag[]> {
  const stuck =
    (await fetchGroupProgress(cluster, groupId))?.partitions.filter(({ status }) => status === 'stuck') ?? []
  const partitions = stuck.length === 0 ? [] : await fetchPartitionsWithoutCommit(cluster, [], stuck)
  return partitions.map((partition) => ({ ...partition, committed: null, lag: null }))
}

/** Null if the lag of a partition with an offset is not known. */
function totalLagOf(rows: readonly (GroupPartitionLag | QueueRow)[]): number | null {
  if (rows.some((row) => row.lag === null && withCommitted(row).committed !== null)) return null
  return rows.reduce((sum, row) => sum + (row.lag ?? 0), 0)
}

/** An offline partition fails the command, so that no script sums a part of the lag. The statuses go to stderr. */
async function explainOutage(context: CliContext, cluster: Cluster, groupId: string): Promise<void> {
  const partitions = (await fetchGroupProgress(cluster, groupId))?.partitions ?? []
  if (!partitions.some(({ cause }) => cause?.kind === 'offline')) return
  for (const line of verdictTable(partitions, context.env.clock.nowMs()).join('').trimEnd().split('\n'))
    context.say(line)
}

/** Formats a group's type: `consumer`, for example, or with a protocol type, as in `classic (connect)`. */
export function groupTypeText(group: { readonly type: string; readonly protocolType: string }): string {
  const { type, protocolType } = group
  return ['', 'consumer', type].includes(protocolType) ? type : `${type} (${protocolType})`
}

function headOf(group: DescribedGroup): string {
  const protocol = group.protocol === '' ? '' : `  (${escapeControlCharacters(group.protocol)})`
  return [
    `group     ${escapeControlCharacters(group.groupId)}`,
    `state     ${group.state}${protocol}`,
    ...(group.notReadyReason ? [`reason    ${escapeControlCharacters(group.notReadyReason)}`] : []),
    `members   ${group.members.length}`,
    `type      ${escapeControlCharacters(groupTypeText(group))}`,
    '',
  ].join('\n')
}

function offsets(group: DescribedGroup, progress: readonly GroupPartitionLag[]): string {
  if (progress.length === 0) return 'the group has no committed offsets\n'
  const owners = new Map(
    group.members.flatMap((member) => member.assignment.map((at) => [clientPartitionKey(at), member] as const)),
  )
  const rows = progress.map((at): TextTableCell[] => {
    const owner = owners.get(clientPartitionKey(at))
    const figures = [at.committed ?? '-', at.end ?? '-', at.lag ?? '-']
    return [at.topic, at.partition, ...figures, ...(owner ? [owner.memberId, memberHostOf(owner)] : ['', ''])]
  })
  return textTable(['topic', 'partition', 'committed', 'end', 'lag', 'member', 'host'], rows)
}

const withCommitted = (row: GroupPartitionLag | QueueRow) =>
  'committed' in row ? row : { ...row, committed: row.startOffset }

function topicLags(topics: readonly TopicLag[]): string {
  if (topics.length === 0) return 'the group has no offsets\n'
  const rows = topics.map(({ topic, partitions, lag, maxLag }) => [topic, partitions, lag ?? '-', maxLag ?? '-'])
  return textTable(['topic', 'partitions', 'lag', 'highest in a partition'], rows)
}

/** Returns a one-line note about partitions without a committed offset, or no line if there are none. */
function uncommittedNote({ type }: DescribedGroup, progress: readonly Pick<GroupPartitionLag, 'retained'>[]): string[] {
  const counts = progress.flatMap(({ retained }) => (retained === undefined ? [] : [retained]))
  if (counts.length === 0) return []
  const [offset, config] =
    type === 'share'
      ? ['a start offset', 'share.auto.offset.reset']
      : ['a committed offset', "the consumer's auto.offset.reset"]
  const subject = `${plural(counts.length, 'partition')} without ${offset}`
  if (counts.every((count) => count === 0)) return [`no lag is shown for ${subject} or records\n`]
  const records = counts.includes(null)
    ? 'an unknown number of records'
    : `up to ${plural(
        counts.reduce<number>((sum, count) => sum + (count ?? 0), 0),
        'record',
      )}`
  return [`the lag leaves out ${subject}, with ${records}; ${config} decides whether they are read\n`]
}

async function queueRows(cluster: Cluster, group: DescribedGroup): Promise<QueueRow[]> {
  const known = await findShareOffsets(cluster, group.groupId)
  const started = known.filter(({ startOffset }) => startOffset !== null)
  const rows = new Map(known.map((progress) => [clientPartitionKey(progress), queueRow(progress)]))
  for (const { topic, partition, retained } of await fetchPartitionsWithoutCommit(cluster, started, known)) {
    const at = { topic, partition }
    rows.set(clientPartitionKey(at), {
      ...(rows.get(clientPartitionKey(at)) ?? queueRow(emptyShareProgress(at))),
      retained,
    })
  }
  return [...rows.values()].toSorted(compareTopicPartitions)
}

const queueRow = (progress: SharePartitionProgress): QueueRow => ({ ...progress, waiting: waitingRecordsOf(progress) })

function queue(rows: readonly QueueRow[]): string {
  if (rows.length === 0) return 'the group has no offsets\n'
  const totals = ['redelivered', 'archived', 'dead-lettered']
  const table = textTable(
    ['topic', 'partition', 'start', 'lag', 'waiting', 'in flight', ...totals],
    rows.map((row) => {
      const { topic, partition, startOffset, lag, waiting, inFlight } = row
      const figures = [startOffset, lag, waiting, inFlight, row.redelivered, row.archived, row.deadLettered]
      return [topic, partition, ...figures.map((cell) => cell ?? '-')]
    }),
  )
  const reasons = new Set(rows.flatMap(({ deadLetterError }) => deadLetterError ?? []))
  const notes = [...reasons].map(
    (reason) =>
      `records are waiting for dead letters or outcomes that can't be written: ${escapeControlCharacters(reason)}\n`,
  )
  const retrying = rows.reduce((sum, row) => sum + (row.retrying ?? 0), 0)
  if (retrying > 0) notes.push(`retries among the waiting records: ${retrying}\n`)
  return [table, ...notes].join('\n')
}

/** Explains the partitions in which records wait for an earlier one with their key, those with the most first. */
function orderNotes(context: CliContext, options: Flags, rows: readonly QueueRow[]): string[] {
  const blocks = rows
    .flatMap(({ topic, partition, orderBlock }) => (orderBlock ? [{ topic, partition, ...orderBlock }] : []))
    .toSorted((a, b) => Number(b.stopsPartition) - Number(a.stopsPartition) || b.behind - a.behind)
  if (blocks.length === 0) return []
  const { topic, partition, offset } = blocks[0]!
  const show = suggestedCommand(
    context,
    options,
    `consume --partition ${partition} --from ${offset} --max 1 --print-keys`,
    topic,
  )
  const lines = blocks
    .slice(0, ORDER_NOTES_MAX)
    .map((block) => `${block.topic}-${block.partition}: ${describeOrderBlock(block)}`)
  if (blocks.length > ORDER_NOTES_MAX) lines.push(`and ${blocks.length - ORDER_NOTES_MAX} more (--json lists all)`)
  lines.push(`${show} shows the first of these records and its key; see ${RELEASING_A_KEY}`)
  return [lines.map((line) => `${escapeControlCharacters(line)}\n`).join('')]
}

function members(group: DescribedGroup): string {
  if (group.members.length === 0) return 'the group has no members\n'
  const rows = group.members.map((member): TextTableCell[] => {
    const now = assignmentText(member.assignment)
    const target = assignmentText(member.targetAssignment ?? member.assignment)
    const assignment = target === now ? now : `${now} (moving to ${target})`
    const { memberId, groupInstanceId, clientId } = member
    const standby = member.standbyAssignment === undefined ? [] : [assignmentText(member.standbyAssignment)]
    return [memberId, groupInstanceId ?? '-', clientId, memberHostOf(member), assignment, ...standby]
  })
  const titles = ['member', 'instance', 'client', 'host', 'assignment']
  return textTable(group.type === 'streams' ? [...titles, 'standby'] : titles, rows)
}

/** Formats an assignment, such as `orders:0,3 payments:1`. */
function assignmentText(partitions: readonly TopicPartition[]): string {
  const topics = byTopic(partitions.toSorted(compareTopicPartitions)).map(
    ([topic, list]) => `${topic}:${list.map(({ partition }) => partition).join(',')}`,
  )
  return topics.join(' ') || 'none'
}
