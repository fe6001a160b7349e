// The pending schedules of a share group's topics, and the dialog that cancels one.

import { useState } from 'preact/hooks'
import type { Api } from '../../api/client.ts'
import type { ScheduleRow } from '../../api/types.ts'
import { useApp } from '../../live/app.ts'
import type { ApiQueryResult } from '../../live/use-api-query.ts'
import { bytes, count, formatDateTime } from '../../words/format.ts'
import { escapeInvisibleCharacters } from '../../words/visible.ts'
import { FormDialog } from '../dialog.tsx'
import { Panel } from '../page.tsx'
import { actionsColumn } from '../row-actions.tsx'
import { type Column, SortedTable } from '../sorting.tsx'
import { EmptyPlaceholder, QueryResultView, WarningBanner } from '../state.tsx'
import { bytesColumn, excerptOf } from './job-cells.tsx'

type Job = ScheduleRow & { readonly topic: string; readonly target: string }

export interface ScheduledJobList {
  readonly pending: number
  readonly jobs: readonly Job[]
  readonly warnings: readonly string[]
}

const SHOWN_MAX = 100

/** Fetches the next jobs of all schedule topics that deliver to `targets`, or only those with the id if it is not empty. */
export async function fetchScheduledJobs(
  api: Api,
  targets: readonly string[],
  id: string,
  signal: AbortSignal,
): Promise<ScheduledJobList> {
  const { topics } = await api.get('/schedule-topics', {}, signal)
  const lists = await Promise.all(
    topics
      .filter(({ target }) => targets.includes(target))
      .map(async (place) => {
        const list = await api.get('/topics/{name}/schedules', { name: place.topic, id, limit: SHOWN_MAX }, signal)
        return { ...list, jobs: list.schedules.map((one) => ({ ...one, ...place })) }
      }),
  )
  return {
    pending: lists.reduce((sum, list) => sum + list.pending, 0),
    jobs: lists
      .flatMap((list) => list.jobs)
      .toSorted((a, b) => a.dueMs - b.dueMs)
      .slice(0, SHOWN_MAX),
    warnings: lists.flatMap((list) => list.warnings),
  }
}

const COLUMNS: readonly Column<Job>[] = [
  { title: 'Due', value: (job) => job.dueMs, show: (job) => formatDateTime(job.dueMs) },
  bytesColumn('ID', (job) => job.id),
  { title: 'Topic', value: (job) => job.target, minor: true },
  bytesColumn('Key', (job) => job.key, true),
  { title: 'Size', value: (job) => job.valueBytes, show: (job) => bytes(job.valueBytes), number: true, minor: true },
  {
    title: 'State',
    value: ({ state, reason }) => (reason === null ? state : `${state}: ${escapeInvisibleCharacters(reason)}`),
  },
]

export function ScheduledJobs(props: {
  readonly scheduled: ApiQueryResult<ScheduledJobList>
  readonly id: string
  readonly onFind: (id: string) => void
}) {
  const { scheduled, id, onFind } = props
  const [cancelled, setCancelled] = useState<Job>()
  const { pending = 0, jobs = [] } = scheduled.data ?? {}
  const columns = [...COLUMNS, actionsColumn<Job>((job) => excerptOf(job.id), { Cancel: setCancelled })]
  const note = (pending > 0 || id !== '') && (
    <>
      {id === '' && jobs.length < pending && <span>the next {count(jobs.length)}</span>}
      <input
        type="search"
        aria-label="Job ID"
        placeholder="Find by ID"
        defaultValue={id}
        onChange={(event) => onFind(event.currentTarget.value)}
      />
    </>
  )
  return (
    <Panel title="Scheduled jobs" note={note}>
      <QueryResultView answer={scheduled}>
        {({ warnings }) => (
          <>
            {warnings.map((warning) => (
              <WarningBanner key={warning}>{escapeInvisibleCharacters(warning)}.</WarningBanner>
            ))}
            {jobs.length === 0 ? (
              <EmptyPlaceholder title={id === '' ? 'No scheduled jobs' : 'No pending job has this ID'} />
            ) : (
              <SortedTable
                label="Scheduled jobs"
                columns={columns}
                rows={jobs}
                keyOf={(job) => `${job.topic}/${job.partition}/${job.offset}`}
              />
            )}
          </>
        )}
      </QueryResultView>
      {cancelled && <CancelDialog job={cancelled} onDone={scheduled.again} onClose={() => setCancelled(undefined)} />}
    </Panel>
  )
}

const RESULTS = {
  cancelled: 'is cancelled',
  unknown: 'is cancelled if it was pending',
  'was-due': 'is cancelled, but it was already due, so it may have been delivered',
  'not-pending': 'was no longer pending',
}

function CancelDialog({
  job,
  onDone,
  onClose,
}: {
  readonly job: Job
  readonly onDone: () => void
  readonly onClose: () => void
}) {
  const { api, done } = useApp()
  const act = async (): Promise<void> => {
    const { result } = await api.send('POST', '/topics/{name}/schedules/cancel', { name: job.topic, id: job.id! })
    done.say(`Job ${excerptOf(job.id)} ${RESULTS[result]}.`)
    onDone()
  }
  return (
    <FormDialog
      title={`Cancel job ${excerptOf(job.id)}?`}
      action="Cancel the job"
      closeLabel="Keep it"
      danger
      act={act}
      onClose={onClose}
    >
      <p>
        It is due at {formatDateTime(job.dueMs)}. No group of {job.target} will get it.
      </p>
    </FormDialog>
  )
}
