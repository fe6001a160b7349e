// A table of queues and their groups, with the counts of each one's status.

import { type GroupVerdict, severityOf } from '#foundation/base/features/group-progress.ts'
import type { QueueStatus } from '../../api/types.ts'
import { href } from '../../live/route.ts'
import { type ApiQueryResult, settled, useApiQuery } from '../../live/use-api-query.ts'
import { count, UNKNOWN } from '../../words/format.ts'
import { queueMarksOf } from '../../words/queue-marks.ts'
import { ProgressMark } from '../group-progress.tsx'
import { ClientSuppliedName } from '../name.tsx'
import { type Column, SortedTable } from '../sorting.tsx'
import { atLeast, JobWarnings } from './job-cells.tsx'

export interface QueueAndGroup {
  readonly topic: string
  /** Undefined if no group reads the queue. */
  readonly group: string | undefined
  readonly verdict?: GroupVerdict | undefined
}

export interface QueueStatuses {
  readonly byKey: ReadonlyMap<string, QueueStatus>
  readonly warnings: readonly string[]
}

type Row = QueueAndGroup & { readonly status: QueueStatus | undefined }

/** Each status is a request, which counts the queue's dead letters. */
const COUNTED_MAX = 50
const CONCURRENT_REQUESTS = 3
const REFRESH_MS = 5000

const keyOf = ({ topic, group }: QueueAndGroup): string => `${topic} ${group}`

export function useQueueStatuses(queues: readonly QueueAndGroup[]): ApiQueryResult<QueueStatuses> {
  const counted = queues.slice(0, COUNTED_MAX)
  return useApiQuery(
    JSON.stringify(counted.map(keyOf)),
    async (api, signal) => {
      const [byKey, warnings, left] = [new Map<string, QueueStatus>(), [] as string[], counted.values()]
      const fetchRest = async (): Promise<void> => {
        for (const queue of left) {
          const { topic: name, group } = queue
          const answer = await settled(api.get('/queues/{name}', { name, group, limit: 0 }, signal))
          if ('data' in answer) byKey.set(keyOf(queue), answer.data)
          for (const text of 'data' in answer ? answer.data.warnings : [answer.error.message])
            warnings.push(`${name}: ${text}`)
        }
      }
      await Promise.all(Array.from({ length: CONCURRENT_REQUESTS }, fetchRest))
      return { byKey, warnings }
    },
    REFRESH_MS,
  )
}

export function QueueMark({ status, verdict }: Pick<Row, 'status' | 'verdict'>) {
  const { troubles, shownVerdict } = queueMarksOf(status?.paused === true, status?.counts.blockedKeys, verdict)
  return (
    <span class="queue-mark">
      {troubles.map((trouble) => (
        <span key={trouble} class="mark warn">
          {trouble}
        </span>
      ))}
      {shownVerdict ? <ProgressMark verdict={shownVerdict} /> : troubles.length === 0 && UNKNOWN}
    </span>
  )
}

const figure = (title: string, state: keyof QueueStatus['counts']): Column<Row> => ({
  title,
  value: ({ status }) => status?.counts[state] ?? null,
  show: ({ status }) => atLeast(status?.counts[state], state !== 'dead' || status?.hasCountedAllDead === true),
  number: true,
})

const COLUMNS: readonly Column<Row>[] = [
  {
    title: 'Queue',
    value: ({ topic }) => topic,
    show: ({ topic, group = '' }) => <a href={href(['queues', topic], { group })}>{topic}</a>,
  },
  {
    title: 'Group',
    value: ({ group }) => group ?? null,
    show: ({ group }) =>
      group === undefined ? (
        'none'
      ) : (
        <a href={href(['groups', group])}>
          <ClientSuppliedName text={group} />
        </a>
      ),
  },
  figure('Waiting', 'waiting'),
  figure('Active', 'active'),
  figure('Retrying', 'retrying'),
  figure('Scheduled', 'scheduled'),
  figure('Dead', 'dead'),
  {
    title: 'Status',
    value: ({ status, verdict }) =>
      Math.max(
        severityOf(verdict?.status ?? 'unknown'),
        status?.paused || status?.counts.blockedKeys ? severityOf('behind') : 0,
      ),
    show: (row) => <QueueMark {...row} />,
  },
]

export function QueueTable(props: {
  readonly queues: readonly QueueAndGroup[]
  readonly statuses: QueueStatuses | undefined
  readonly warnings?: readonly string[]
}) {
  const { queues, statuses, warnings = [] } = props
  const rows = queues.map((queue) => ({ ...queue, status: statuses?.byKey.get(keyOf(queue)) }))
  const uncounted = `Only the first ${count(COUNTED_MAX)} rows have counts. Each queue's page has its own`
  return (
    <>
      <JobWarnings
        warnings={[...warnings, ...(statuses?.warnings ?? []), ...(queues.length > COUNTED_MAX ? [uncounted] : [])]}
      />
      <SortedTable label="Queues" columns={COLUMNS} rows={rows} keyOf={keyOf} />
    </>
  )
}
