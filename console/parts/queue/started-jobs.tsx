// The jobs of a share group that are running, and those that wait for a retry.

import { useState } from 'preact/hooks'
import type { ListedJob } from '../../api/types.ts'
import { href } from '../../live/route.ts'
import { useApiQuery } from '../../live/use-api-query.ts'
import { count, formatDateTime } from '../../words/format.ts'
import { Panel } from '../page.tsx'
import { actionsColumn } from '../row-actions.tsx'
import { type Column, SortedTable } from '../sorting.tsx'
import { EmptyPlaceholder, QueryResultView } from '../state.tsx'
import { bytesColumn, excerptOf, JobWarnings } from './job-cells.tsx'
import { CancelJobDialog } from './queue-controls.tsx'

type Job = ListedJob & { readonly topic: string }

interface Props {
  readonly id: string
  readonly topics: readonly string[]
}

const REFRESH_MS = 3000
/** Each row reads its own record. */
const SHOWN_MAX = 20

const placeOf = ({ topic, partition, offset }: Job): string => `${topic}-${partition}@${offset}`
const timeColumn = (title: string): Column<Job> => ({
  title,
  value: (job) => job.dueAtMs,
  show: (job) => formatDateTime(job.dueAtMs),
})

const COMMON: readonly Column<Job>[] = [
  {
    title: 'Job',
    value: placeOf,
    show: (job) => (
      <a href={href(['messages', job.topic], { partition: `${job.partition}`, from: 'offset', at: `${job.offset}` })}>
        {placeOf(job)}
      </a>
    ),
  },
  { title: 'Value', value: placeOf, show: (job) => <JobValue job={job} /> },
  { title: 'Attempts', value: (job) => job.deliveryCount, number: true },
]

const LISTS = {
  active: {
    title: 'Active jobs',
    columns: [
      ...COMMON,
      bytesColumn<Job>('Member', ({ memberId }) => ({ text: memberId ?? '' }), true),
      timeColumn('Locked until'),
    ],
  },
  retrying: { title: 'Retrying jobs', columns: [...COMMON, timeColumn('Next attempt')] },
}

export function StartedJobs(props: Props) {
  return (
    <>
      <JobList {...props} state="active" />
      <JobList {...props} state="retrying" />
    </>
  )
}

function JobList({ id, topics, state }: Props & { readonly state: keyof typeof LISTS }) {
  const { title } = LISTS[state]
  const [cancelled, setCancelled] = useState<Job>()
  const columns = [...LISTS[state].columns, actionsColumn<Job>(placeOf, { Cancel: setCancelled })]
  const lists = useApiQuery(
    JSON.stringify([id, topics, state]),
    (api, signal) =>
      Promise.all(
        topics.map(async (topic) => ({
          topic,
          ...(await api.get('/groups/{id}/jobs', { id, topic, state, limit: SHOWN_MAX }, signal)),
        })),
      ),
    REFRESH_MS,
  )
  const total = lists.data?.reduce((sum, list) => sum + list.count, 0) ?? 0
  const rows = (lists.data ?? [])
    .flatMap(({ topic, jobs }) => jobs.map((job) => ({ ...job, topic })))
    .slice(0, SHOWN_MAX)
  return (
    <Panel title={title} note={rows.length < total && `the first ${count(rows.length)} of ${count(total)}`}>
      <QueryResultView answer={lists}>
        {(all) => (
          <>
            <JobWarnings warnings={all.flatMap((list) => list.warnings)} />
            {rows.length === 0 ? (
              <EmptyPlaceholder title={`No ${state} jobs`} />
            ) : (
              <SortedTable label={title} columns={columns} rows={rows} keyOf={placeOf} />
            )}
          </>
        )}
      </QueryResultView>
      {cancelled && (
        <CancelJobDialog
          id={id}
          job={cancelled}
          label={placeOf(cancelled)}
          onDone={lists.again}
          onClose={() => setCancelled(undefined)}
        />
      )}
    </Panel>
  )
}

function JobValue({ job }: { readonly job: Job }) {
  const { topic: name, partition, offset } = job
  const { data, error } = useApiQuery(placeOf(job), (api, signal) =>
    api.get('/topics/{name}/records', { name, partition, offset, limit: 1 }, signal),
  )
  const text = error
    ? `not readable: ${error.message}`
    : excerptOf(data?.records.find((record) => record.offset === offset)?.value ?? null)
  return (
    <bdi class="excerpt" title={text}>
      {text}
    </bdi>
  )
}
