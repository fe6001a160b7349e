// The jobs that a share group has completed last in a queue with results.

import type { JobSummary } from '../../api/types.ts'
import { useApiQuery } from '../../live/use-api-query.ts'
import { formatDateTime } from '../../words/format.ts'
import { ClientSuppliedName } from '../name.tsx'
import { Panel } from '../page.tsx'
import { type Column, SortedTable } from '../sorting.tsx'
import { EmptyPlaceholder, QueryResultView } from '../state.tsx'
import { excerptOf } from './job-cells.tsx'

interface Props {
  readonly group: string
  readonly topic: string
}

const REFRESH_MS = 5000
/** Each row reads its own result. */
const SHOWN_MAX = 10

const keyOf = ({ partition, offset }: JobSummary): string => `${partition}:${offset}`

export function CompletedJobs({ group, topic }: Props) {
  const list = useApiQuery(
    JSON.stringify([group, topic]),
    (api, signal) =>
      api.get('/queues/{name}/jobs', { name: topic, group, state: 'completed', limit: SHOWN_MAX }, signal),
    REFRESH_MS,
  )
  const columns: readonly Column<JobSummary>[] = [
    { title: 'Job', value: (job) => job.id, show: (job) => <ClientSuppliedName text={job.id} /> },
    { title: 'Result', value: keyOf, show: (job) => <JobResult group={group} topic={topic} job={job} /> },
    { title: 'Attempts', value: (job) => job.attemptsMade ?? null, number: true },
    {
      title: 'Completed',
      value: (job) => job.finishedOn ?? null,
      show: (job) => formatDateTime(job.finishedOn ?? job.timestamp),
    },
  ]
  return (
    <Panel title="Completed jobs" note={list.data?.jobs.length === SHOWN_MAX && `the last ${SHOWN_MAX}`}>
      <QueryResultView answer={list}>
        {({ jobs }) =>
          jobs.length === 0 ? (
            <EmptyPlaceholder title="No completed jobs" />
          ) : (
            <SortedTable label="Completed jobs" columns={columns} rows={jobs} keyOf={keyOf} />
          )
        }
      </QueryResultView>
    </Panel>
  )
}

function JobResult({ group, topic, job }: Props & { readonly job: JobSummary }) {
  const { data, error } = useApiQuery(JSON.stringify([group, topic, keyOf(job), job.finishedOn]), (api, signal) =>
    api.get('/queues/{name}/jobs/{job}', { name: topic, job: job.id, group }, signal),
  )
  const result = data && (keyOf(data) === keyOf(job) ? JSON.stringify(data.returnvalue) : 'a newer job has this id')
  const text = error ? `not readable: ${error.message}` : excerptOf({ text: result ?? '' })
  return (
    <bdi class="excerpt" title={text}>
      {text}
    </bdi>
  )
}
