// Chronik's version of `kafka-consumer-groups --reset-offsets`, for scripts that run in the development image. That
// container image stands in for Kafka's own.

import { usageError } from '#foundation/base/failure.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import { parsePointInTime } from '#foundation/base/text/point-in-time.ts'
import { ActiveGroupError, compareTopicPartitions } from '#clients/client/admin/groups.ts'
import {
  NoOffsetToShiftError,
  type OffsetResetPlan,
  type OffsetResetTarget,
  planOffsetReset,
} from '#clients/client/admin/offset-reset.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { CommittedOffset } from '#clients/client/consumer/group-offsets.ts'
import { parseTopicSelection } from '#commands/cli-common/topic-selection.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { CsvParser } from '#commands/cli/produce/csv.ts'
import { textOfFile } from '#commands/cli-common/text-encoding.ts'
import { exactlyOneOf, parseSignedNumber, refuseWith } from './options.ts'
import { type ToolColumn, fixed, growing, printLines, tableLines } from './output.ts'

const FLAGS = ['toEarliest', 'toLatest', 'toCurrent'] as const
const VALUES = ['toOffset', 'shiftBy', 'toDatetime', 'byDuration', 'fromFile'] as const
export const RESET_OPTIONS = [...FLAGS, ...VALUES] as const

export interface ResetOptions
  extends
    Partial<Record<(typeof FLAGS)[number] | 'allTopics' | 'execute' | 'dryRun' | 'export', boolean>>,
    Partial<Record<(typeof VALUES)[number], string>> {
  readonly group?: readonly string[]
  readonly topic?: readonly string[]
}

type GroupOffset = CommittedOffset & { readonly groupId: string }
type Target = OffsetResetTarget | { readonly file: readonly GroupOffset[] }

/** Checks the options, and returns the reset to run once connected. */
export async function prepareReset(
  context: CliContext,
  options: ResetOptions,
): Promise<(cluster: Cluster, groupIds: readonly string[]) => Promise<void>> {
  refuseWith(options, 'execute', ['dryRun'])
  if (options.fromFile === undefined) exactlyOneOf(options, ['topic', 'allTopics'])
  else if (options.topic) context.say('warning: as in Kafka, --topic has no effect with --from-file')
  const target = await targetOf(context, options)
  if (!options.execute && !options.dryRun)
    context.say('WARN: No action will be performed as the --execute option is missing.')
  return async (cluster, groupIds) => {
    // Plan for all groups first, so that a mistake in the options changes none.
    const resets = new Map<string, OffsetResetPlan>()
    const printError = (text: string) => printLines(context, ['', `Error: ${text}`])
    for (const groupId of groupIds) {
      const isFile = typeof target === 'object' && 'file' in target
      const to = isFile ? { offsets: target.file.filter((row) => row.groupId === groupId) } : target
      const topics = isFile ? undefined : options.topic?.map(parseTopicSelection)
      try {
        // Like Kafka's tool, this one never resets a share group.
        const reset = await planOffsetReset(cluster, { groupId, topics, to, isShare: false })
        if (isFile && reset.offsets.length === 0) await printError(`No reset plan for group ${groupId} found.`)
        resets.set(groupId, reset)
      } catch (error) {
        if (error instanceof NoOffsetToShiftError) throw usageError(error.message)
        if (!(error instanceof ActiveGroupError)) throw error
        await printError(
          `Assignments can only be reset if the group '${groupId}' is inactive, but the current state is ${error.group.state}.`,
        )
      }
    }
    if (options.execute) for (const reset of resets.values()) await reset.commit()
    const rows = [...resets].flatMap(([groupId, { offsets }]) =>
      offsets.toSorted(compareTopicPartitions).map((row) => ({ ...row, groupId, offset: row.to })),
    )
    await printLines(
      context,
      options.export ? [...csvLines(rows, options.group?.length !== 1), ''] : ['', ...tableLines(COLUMNS, rows)],
    )
  }
}

const COLUMNS: readonly ToolColumn<GroupOffset>[] = [
  growing('GROUP', ({ groupId }) => groupId),
  growing('TOPIC', ({ topic }) => topic),
  fixed('PARTITION', ({ partition }) => partition, 10),
  fixed('NEW-OFFSET', ({ offset }) => offset, 0),
]

function csvLines(rows: readonly GroupOffset[], withGroups: boolean): string[] {
  const quoted = (text: string): string => (/^[\w.-]*$/.test(text) ? text : `"${text.replaceAll('"', '""')}"`)
  return rows.map(({ groupId, topic, partition, offset }) =>
    [...(withGroups ? [quoted(groupId)] : []), topic, partition, offset].join(),
  )
}

async function targetOf(context: CliContext, options: ResetOptions): Promise<Target> {
  const option = exactlyOneOf(options, RESET_OPTIONS)
  const text = String(options[option])
  switch (option) {
    case 'toEarliest':
      return 'earliest'
    case 'toLatest':
      return 'latest'
    case 'toCurrent':
      return 'current'
    case 'toOffset':
      return { offset: parseSignedNumber(text, '--to-offset') }
    case 'shiftBy':
      return { shiftBy: parseSignedNumber(text, '--shift-by') }
    case 'byDuration':
      return { timestampMs: Math.max(0, context.env.clock.nowMs() - parseIsoDuration(text)) }
    case 'fromFile':
      return { file: parsePlan(textOfFile(await context.readFile(text), text), text, options.group) }
    case 'toDatetime': {
      // As in Kafka, a time without a zone is in UTC.
      const time = parsePointInTime(text, { nowMs: undefined, offsetMs: () => 0 })
      if (!time.ok) throw usageError(`--to-datetime: ${time.message}`)
      return { timestampMs: Math.max(0, time.timeMs) }
    }
  }
}

function parseIsoDuration(text: string): number {
  const [whole, ...parts] =
    /^P(?=.)(?:(\d+)D)?(?:T(?=.)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/i.exec(text) ?? []
  if (whole === undefined) throw usageError(`--by-duration: ${text} is not of the form PnDTnHnMnS, such as PT1H30M`)
  return Math.round([86_400, 3600, 60, 1].reduce((sum, seconds, i) => sum + seconds * Number(parts[i] ?? 0), 0) * 1000)
}

/** Each line is `group,topic,partition,offset`. The group may be left out if the command names just one. */
function parsePlan(text: string, path: string, groups: readonly string[] = []): GroupOffset[] {
  const parser = new CsvParser(',')
  const rows = text
    .split(/\r\n|\r|\n/)
    .flatMap((line, i) => (line.trim() === '' ? [] : (parser.push(line, i + 1) ?? [])))
  parser.end()
  return rows.map(({ line, cells }) => {
    const place = `${path}, line ${line}`
    const [groupId = '', topic = '', partition = '', offset, extra] =
      cells.length === 3 && groups.length === 1 ? [...groups, ...cells] : cells
    if (offset === undefined || extra !== undefined)
      throw usageError(`${place}: give group,topic,partition,offset; with one --group, the group may be left out`)
    return { groupId, topic, partition: parseWholeNumber(partition, place), offset: parseSignedNumber(offset, place) }
  })
}
