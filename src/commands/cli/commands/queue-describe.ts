// `chronik queue describe`: prints a queue's status, which is what its page in the console shows.

import { type Command, Option } from 'commander'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { QUEUE_STATES, type QueueState, settingText, STATUS_JOBS_MAX } from '#foundation/base/features/queue-states.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import { textWithEscapedBytes } from '#foundation/base/text/escaped-bytes.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { formatLocalTime } from '#foundation/env/node/dates.ts'
import { missingGroupProblem } from '#clients/queue/group-watch.ts'
import { describeQueue, type QueueStatus } from '#clients/queue/status/queue-status.ts'
import type { StatusJob } from '#clients/queue/status/status-job.ts'
import { statusJsonOf } from '#clients/queue/status/status-json.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { alignTableRows, textTable } from '#commands/cli-common/terminal/text-table.ts'
import { bytesJson } from '#node/admin/api/record-json.ts'
import { jobCommand, type JobCommandOptions, jsonText, withQueueAndAnyGroup } from './queue-jobs.ts'

interface Flags extends JobCommandOptions {
  readonly jobs?: QueueState
  readonly limit: string
  readonly json?: boolean
}

const SHOWN_BYTES = 40

const helpEnd = `
"failing" jobs wait for their dead letter, and "dead" ones were not redriven. A key is blocked while later jobs wait for a failed one.
A job's own attempts and back-off, and a worker's, override the settings. Exits with 1 if a count is unknown.`

export function describeQueueCommand(getContext: () => CliContext): Command {
  return jobCommand('describe')
    .description("Shows the number of a queue's jobs in each state, its settings, and its blocked keys.")
    .addOption(new Option('--jobs <state>', 'also list the jobs in this state').choices(QUEUE_STATES))
    .option('-n, --limit <number>', `the most jobs in each list, up to ${STATUS_JOBS_MAX}`, '20')
    .option('--json', 'print JSON')
    .addHelpText('after', helpEnd)
    .action(async (topic: string, options: Flags) => {
      const context = getContext()
      const limit = parseWholeNumber(options.limit, '--limit', 1)
      if (limit > STATUS_JOBS_MAX) throw usageError(`--limit must be at most ${STATUS_JOBS_MAX}`)
      const [status, problem] = await withQueueAndAnyGroup(context, topic, options, async (of) => {
        const described = await describeQueue(of, { jobs: options.jobs, limit })
        return [described, described.hasStarted === false ? await missingGroupProblem(of) : undefined] as const
      })
      await context.output.write(options.json ? jsonText(statusJsonOf(status, bytesJson)) : statusText(status))
      const hints = problem === undefined ? [] : [`${problem}; see --group`]
      for (const warning of [...status.warnings, ...hints]) context.say(`warning: ${escapeControlCharacters(warning)}`)
      if (Object.values(status.counts).includes(null)) throw new Failure('the status is incomplete')
    })
}

function statusText(status: QueueStatus): string {
  const { counts, settings, blocking, jobs } = status
  const { blockedKeys, ...ofJobs } = counts
  const atLeast = (count: number | null, isExact: boolean): string =>
    count === null ? '-' : `${count}${isExact ? '' : '+'}`
  const head = [
    ['queue', status.topic + (status.paused ? ' (paused)' : '')],
    ['group', escapeControlCharacters(status.group)],
    ...Object.entries(ofJobs).map(([state, count]) => [
      state,
      atLeast(count, state !== 'dead' || status.hasCountedAllDead),
    ]),
    ['blocked keys', atLeast(blockedKeys, status.hasReadAllKeys)],
  ]
  const settingRows = settings.map((setting) => [setting.name, settingText(setting), setting.source, setting.config])
  const keyRows = blocking.map((job) => [
    bytesText(job.key),
    atLeast(job.behind!, status.hasReadAllKeys),
    placeOf(job),
    job.state,
    job.attempts!,
    formatLocalTime(job.timeMs),
    job.error ?? '',
  ])
  return [
    `${alignTableRows(head, () => false).join('\n')}\n`,
    ...(settings.length === 0 ? [] : [textTable(['setting', 'value', 'set by', 'config'], settingRows)]),
    ...(blocking.length === 0
      ? []
      : [textTable(['blocked key', 'jobs behind', 'job', 'state', 'attempts', 'until', 'error'], keyRows)]),
    ...(jobs === null
      ? []
      : [
          textTable(
            ['job', 'id', 'key', 'value', 'priority', 'attempts', 'time', 'error, progress or result'],
            jobs.map(jobRow),
          ),
        ]),
  ].join('\n')
}

const placeOf = ({ partition, offset }: StatusJob): string => (partition === undefined ? '-' : `${partition}:${offset}`)

const bytesText = (bytes: Uint8Array | null): string =>
  bytes === null ? '-' : textWithEscapedBytes(bytes.subarray(0, SHOWN_BYTES)) + (bytes.length > SHOWN_BYTES ? '…' : '')

const jobRow = (job: StatusJob) => [
  placeOf(job),
  job.id,
  bytesText(job.key),
  bytesText(job.value),
  job.priority,
  job.attempts ?? '-',
  formatLocalTime(job.timeMs),
  job.error ?? job.result ?? job.progress ?? '',
]
