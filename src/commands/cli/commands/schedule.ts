// `chronik schedule`: lists and cancels the records that wait for their delivery time.

import { Command } from 'commander'
import { plainTextOf } from '#node/admin/api/record-json.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import { repeatText } from '#foundation/base/text/repeat-text.ts'
import { SCHEDULE_LIST_MAX } from '#foundation/base/features/schedule-terms.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { scheduleWarnings } from '#clients/client/admin/schedule-warnings.ts'
import { type CancelResult, cancelSchedule } from '#clients/client/admin/schedule-records.ts'
import {
  listSchedules,
  listScheduleTopics,
  type PendingSchedule,
  type ScheduleCursor,
} from '#clients/client/admin/schedules.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { formatLocalTime } from '#foundation/env/node/dates.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import {
  addKafkaConnectionOptions,
  type KafkaConnectionOptions,
  timeoutMsOf,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { realCliContext } from '../real-cli-context.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'

interface Flags extends KafkaConnectionOptions {
  readonly json?: boolean
  readonly max?: string
  readonly repeating?: boolean
  readonly base64?: boolean
}

const TABLE_ROWS_DEFAULT = 100
const TOPIC_HELP = 'the topic that the records are for, or its schedule topic'
const CANCEL_TEXTS: Readonly<Record<CancelResult, string>> = {
  cancelled: 'is cancelled',
  unknown: 'is cancelled if it was pending',
  'was-due': 'is cancelled, but it was already due, so it may have been delivered',
  'not-pending': 'was not pending: it was delivered or cancelled before, or never scheduled',
}

const cancelHelp = `
A cancellation that is acknowledged before the due time always wins. Exits with 1 if an id was not pending, or was already due, so that
its record may have been delivered.

Example:
  chronik schedule cancel emails welcome-1`

export function command(getContext: () => CliContext = realCliContext): Command {
  return new Command('schedule')
    .description('Lists and cancels scheduled records. "chronik produce --delay" schedules them.')
    .addCommand(list(getContext))
    .addCommand(cancel(getContext))
}

function list(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(new Command('list'))
    .description("Lists a topic's pending schedules in due order, or without a topic, all schedule topics.")
    .argument('[topic]', TOPIC_HELP)
    .option('-n, --max <count>', `list at most this many (default: ${TABLE_ROWS_DEFAULT}; all with --json)`)
    .option('--repeating', "list only the topic's repeating schedules")
    .option('--json', 'print JSON lines')
    .action(async (name: string | undefined, options: Flags) => {
      const context = getContext()
      if (options.repeating === true && name === undefined) throw usageError('--repeating needs a topic')
      const defaultMax = options.json === true ? Infinity : TABLE_ROWS_DEFAULT
      const max = options.max === undefined ? defaultMax : parseWholeNumber(options.max, '--max', 1)
      await withCluster(context, options, async (cluster) => {
        if (name === undefined) return listTopics(context, cluster, options)
        const topics = await scheduleTopicsOf(cluster, name)
        if (topics.length === 0) context.say(`nothing is scheduled for ${name}`)
        for (const topic of topics)
          await listPending(context, cluster, {
            topic,
            max,
            isJson: options.json === true,
            onlyRepeating: options.repeating === true,
          })
      })
    })
}

/** The topic itself if it is a schedule topic, and otherwise all that deliver to it. */
async function scheduleTopicsOf(cluster: Cluster, name: string): Promise<string[]> {
  const found = (await listScheduleTopics(cluster)).filter(({ topic, target }) => topic === name || target === name)
  if (found.length === 0) await describeTopics(cluster, [name])
  return found.map(({ topic }) => topic)
}

async function listTopics(context: CliContext, cluster: Cluster, options: Flags): Promise<void> {
  const rows = []
  for (const { topic, target } of await listScheduleTopics(cluster)) {
    const counts = await listSchedules(cluster, topic, { limit: 0 })
    const { pending, overdue, retrying } = counts
    rows.push({ topic, target, pending, overdue, retrying })
    for (const warning of scheduleWarnings(counts)) context.say(`warning: ${escapeControlCharacters(warning)}`)
  }
  if (options.json === true) await context.output.write(rows.map((row) => `${JSON.stringify(row)}\n`).join(''))
  else if (rows.length === 0) context.say('there are no schedule topics')
  else
    await context.output.write(
      textTable(
        Object.keys(rows[0]!),
        rows.map((row) => Object.values(row)),
      ),
    )
}

async function listPending(
  context: CliContext,
  cluster: Cluster,
  {
    topic,
    max,
    isJson,
    onlyRepeating,
  }: { readonly topic: string; readonly max: number; readonly isJson: boolean; readonly onlyRepeating: boolean },
): Promise<void> {
  const repeating = new Set<string>()
  let listed = 0
  for (let after: ScheduleCursor | undefined; ;) {
    const page = await listSchedules(cluster, topic, {
      limit: Math.min(max - listed, SCHEDULE_LIST_MAX),
      after,
      onlyRepeating,
    })
    // A schedule that repeats between two pages is on both.
    const schedules = page.schedules.filter(({ id, repeat }) => repeat === undefined || !repeating.has(base64Of(id)))
    for (const { id, repeat } of schedules) if (repeat !== undefined) repeating.add(base64Of(id))
    listed += schedules.length
    if (isJson) await context.output.write(schedules.map((schedule) => jsonLineOf(topic, schedule)).join(''))
    else if (schedules.length > 0) await context.output.write(tableOf(schedules))
    after = page.next
    if (after !== undefined && listed < max && !context.output.isClosed) continue
    for (const warning of scheduleWarnings(page)) context.say(`warning: ${escapeControlCharacters(warning)}`)
    const total = onlyRepeating ? plural(page.repeating, 'repeating schedule') : plural(page.pending, 'schedule')
    context.say(`${total} pending in ${topic}${after === undefined ? '' : `, of which ${listed} are listed`}`)
    return
  }
}

const base64Of = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64')
const shown = (bytes: Uint8Array): string => plainTextOf(bytes) ?? `${base64Of(bytes)} (base64)`

function tableOf(schedules: readonly PendingSchedule[]): string {
  const columns = ['id', 'due', 'state', 'key', 'bytes']
  if (schedules.every(({ repeat }) => repeat === undefined)) return textTable(columns, schedules.map(rowOf))
  const rows = schedules.map((schedule) => [
    ...rowOf(schedule),
    schedule.repeat === undefined ? '' : repeatText(schedule.repeat, formatLocalTime),
  ])
  return textTable([...columns, 'repeats'], rows)
}

function rowOf({ id, dueMs, state, reason, targetKey, valueBytes }: PendingSchedule): (string | number)[] {
  return [
    shown(id),
    formatLocalTime(dueMs),
    reason === null ? state : `${state}: ${reason}`,
    targetKey === null ? '' : shown(targetKey),
    valueBytes,
  ]
}

function jsonLineOf(topic: string, { id, targetKey, ...rest }: PendingSchedule): string {
  const field = (name: string, bytes: Uint8Array | null) => {
    const text = bytes && plainTextOf(bytes)
    return text === undefined ? { [`${name}Base64`]: base64Of(bytes!) } : { [name]: text }
  }
  return `${JSON.stringify({ topic, ...field('id', id), ...field('key', targetKey), ...rest })}\n`
}

function cancel(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(new Command('cancel'))
    .description('Cancels pending schedules.')
    .argument('<topic>', TOPIC_HELP)
    .argument('<ids...>', 'the ids of the schedules')
    .option('--base64', 'the ids are base64, as the list shows those that are not text')
    .addHelpText('after', cancelHelp)
    .action(async (name: string, texts: readonly string[], options: Flags) => {
      const context = getContext()
      const ids = texts.map((text) => Buffer.from(text, options.base64 === true ? 'base64' : 'utf8'))
      const wrong = texts.find((text, i) => options.base64 === true && base64Of(ids[i]!) !== text)
      if (wrong !== undefined) throw usageError(`${escapeControlCharacters(wrong)} is not base64`)
      const missed = await withCluster(context, options, async (cluster) => {
        const [topic, another] = await scheduleTopicsOf(cluster, name)
        if (topic === undefined) throw new Failure(`nothing is scheduled for ${name}`)
        if (another !== undefined)
          throw usageError(`${name} has several schedule topics; name one, such as ${topic} or ${another}`)
        const producer = new Producer(cluster, {
          lingerMs: 0,
          deliveryTimeoutMs: timeoutMsOf(options),
          autoCreateTopics: false,
        })
        let count = 0
        try {
          for (const [i, id] of ids.entries()) {
            const result = await cancelSchedule(cluster, producer, { topic, id })
            if (result === 'was-due' || result === 'not-pending') count++
            context.say(`${escapeControlCharacters(texts[i]!)} ${CANCEL_TEXTS[result]}`)
          }
        } finally {
          producer.abort()
        }
        return count
      })
      if (missed > 0) throw new Failure(`${missed} of ${plural(ids.length, 'schedule')} may not have been stopped`)
    })
}
