// A table of a queue's jobs, with the columns and the actions that fit their state.

import type { QueueState } from '#foundation/base/features/queue-states.ts'
import { repeatText } from '#foundation/base/text/repeat-text.ts'
import type { QueueJob, QueueStatus } from '../../api/types.ts'
import { href } from '../../live/route.ts'
import { formatDateTime, formatDateToSecond, formatDay, formatZonedTime } from '../../words/format.ts'
import { escapeInvisibleCharacters } from '../../words/visible.ts'
import { actionsColumn } from '../row-actions.tsx'
import { type Column, SortedTable } from '../sorting.tsx'
import { atLeast, bytesColumn, excerptOf, JobError } from './job-cells.tsx'

export type JobActionName = 'Retry now' | 'Give up' | 'Cancel' | 'Redrive'

const ACTIONS: Readonly<Record<QueueJob['state'], readonly JobActionName[]>> = {
  waiting: ['Cancel'],
  active: ['Give up', 'Cancel'],
  retrying: ['Retry now', 'Give up', 'Cancel'],
  failing: [],
  scheduled: ['Cancel'],
  dead: ['Redrive'],
  completed: [],
}

/** A schedule's id may be binary. */
export const jobLabelOf = ({ id, schedule }: QueueJob): string =>
  excerptOf(schedule?.id && 'base64' in schedule.id ? schedule.id : { text: id })

const textColumn = (title: string, textOf: (job: QueueJob) => string | undefined): Column<QueueJob> =>
  bytesColumn(title, (job) => (textOf(job) ? { text: textOf(job)! } : null))
const timeColumn = (title: string): Column<QueueJob> => ({
  title,
  value: (job) => job.timeMs,
  show: (job) => (
    <span class="job-time">
      {(formatDay(job.timeMs) === formatDay(Date.now()) ? formatZonedTime : formatDateToSecond)(job.timeMs)}
    </span>
  ),
})

const KEY = bytesColumn<QueueJob>('Key', (job) => job.key)
const VALUE = bytesColumn<QueueJob>('Value', (job) => job.value)
const NAME = textColumn('Name', (job) => job.name)
const PROGRESS = textColumn('Progress', (job) => job.progress)
const PRIORITY: Column<QueueJob> = { title: 'Priority', value: (job) => job.priority || null, number: true }
const ATTEMPTS: Column<QueueJob> = { title: 'Attempts', value: (job) => job.attempts ?? null, number: true }
const ERROR: Column<QueueJob> = {
  title: 'Error',
  value: (job) => job.error ?? null,
  show: (job) => <JobError error={job.error} />,
}
const REPEATS: Column<QueueJob> = {
  title: 'Repeats',
  value: ({ schedule }) =>
    schedule?.repeat ? escapeInvisibleCharacters(repeatText(schedule.repeat, formatDateTime)) : null,
}
const DELIVERY: Column<QueueJob> = {
  title: 'Delivery',
  value: ({ schedule, error }) =>
    schedule?.state === 'waiting' ? null : escapeInvisibleCharacters([schedule?.state, error ?? []].flat().join(': ')),
}
const ADDED_SO_FAR: Column<QueueJob> = {
  title: 'Added so far',
  value: ({ schedule }) => (schedule?.repeat?.count ?? 1) - 1,
  number: true,
}

const COLUMNS: Readonly<Record<QueueState, readonly Column<QueueJob>[]>> = {
  waiting: [timeColumn('Added')],
  active: [
    PROGRESS,
    ATTEMPTS,
    { ...textColumn('Worker', (job) => job.memberId), minor: true },
    timeColumn('Locked until'),
  ],
  retrying: [ATTEMPTS, timeColumn('Next attempt'), ERROR],
  scheduled: [timeColumn('Due'), REPEATS, DELIVERY],
  repeating: [timeColumn('Due'), REPEATS, ADDED_SO_FAR, DELIVERY],
  dead: [ATTEMPTS, timeColumn('Failed'), ERROR],
  completed: [textColumn('Result', (job) => job.result), ATTEMPTS, timeColumn('Completed')],
}
/** These are left out unless a listed job has a value in them. */
const OPTIONAL: ReadonlySet<Column<QueueJob>> = new Set([NAME, KEY, PRIORITY, PROGRESS, REPEATS, DELIVERY])

function jobColumn(topic: string): Column<QueueJob> {
  return {
    title: 'Job',
    value: jobLabelOf,
    show: (job) => {
      const label = <bdi class="excerpt">{jobLabelOf(job)}</bdi>
      const query = { partition: `${job.partition}`, from: 'offset', at: `${job.offset}` }
      return job.offset === undefined ? label : <a href={href(['messages', topic], query)}>{label}</a>
    },
  }
}

function blockedKeyColumns({ topic, hasReadAllKeys }: QueueStatus): Column<QueueJob>[] {
  const waits = { retrying: undefined, active: 'running', failing: 'never; it waits for its dead letter' }
  return [
    // A copy, because this column is not optional.
    { ...KEY },
    {
      title: 'Jobs behind',
      value: (job) => job.behind ?? 0,
      show: (job) => atLeast(job.behind, hasReadAllKeys),
      number: true,
    },
    { ...jobColumn(topic), title: 'Blocked by' },
    ATTEMPTS,
    {
      ...timeColumn('Next attempt'),
      show: (job) => waits[job.state as keyof typeof waits] ?? timeColumn('').show!(job),
    },
    ERROR,
  ]
}

export function JobTable(props: {
  readonly label: string
  readonly status: QueueStatus
  readonly kind: QueueState | 'blocking'
  readonly jobs: readonly QueueJob[]
  readonly onAction: (action: JobActionName, job: QueueJob) => void
}) {
  const { status, kind, jobs } = props
  const all =
    kind === 'blocking'
      ? blockedKeyColumns(status)
      : [jobColumn(status.topic), NAME, KEY, VALUE, PRIORITY, ...COLUMNS[kind]]
  const actionsOf = (job: QueueJob) => {
    // Only a queue can cancel a job that is in its log.
    const names = ACTIONS[job.state].filter((name) => name !== 'Cancel' || status.isQueue !== false || job.schedule)
    return Object.fromEntries(names.map((name) => [name, () => props.onAction(name, job)]))
  }
  const columns = [
    ...all.filter((column) => !OPTIONAL.has(column) || jobs.some((job) => column.value!(job))),
    { title: 'Actions', show: (job: QueueJob) => actionsColumn(jobLabelOf, actionsOf(job)).show!(job) },
  ]
  // A job can have several dead letters, after a reset of the offsets.
  const keyOf = (job: QueueJob): string =>
    JSON.stringify([
      job.schedule?.topic,
      job.schedule?.id,
      job.partition,
      job.offset,
      job.state === 'dead' && job.timeMs,
    ])
  return (
    <div class="job-table">
      <SortedTable key={kind} label={props.label} columns={columns} rows={jobs} keyOf={keyOf} isRanked />
    </div>
  )
}
