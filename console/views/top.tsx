// The busiest topics, partitions, producers and consumers, as `chronik top` shows them.

import type { ClientTraffic, TopReport } from '../api/types.ts'
import { changeQuery, href } from '../live/route.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { ClientSuppliedName } from '../parts/name.tsx'
import { Page, Panel } from '../parts/page.tsx'
import { rateColumns, RateTotals } from '../parts/rates.tsx'
import { type Column, SortedTable } from '../parts/sorting.tsx'
import { EmptyPlaceholder, QueryResultView } from '../parts/state.tsx'
import { bytesPerSecond, count, perSecond } from '../words/format.ts'
import type { ViewProps } from './views.ts'

const REFRESH_MS = 2000
const LIMITS = [10, 50, 1000] as const

export function Top({ path: [topic], query }: ViewProps) {
  const sort = query['sort'] === 'records' ? 'records' : 'bytes'
  const limit = LIMITS.find((rows) => String(rows) === query['limit']) ?? LIMITS[0]
  const top = useApiQuery(
    `top ${sort} ${limit} ${topic ?? ''}`,
    (api, signal) => api.get('/cluster/top', { sort, limit, ...(topic !== undefined && { topic }) }, signal),
    REFRESH_MS,
  )
  return (
    <Page title={topic ?? 'Traffic'} {...(topic !== undefined && { above: { name: 'Traffic', href: href(['top']) } })}>
      <div class="tools">
        <select
          aria-label="Rows"
          value={limit}
          onChange={(event) => changeQuery(['top'], { limit: event.currentTarget.value })}
        >
          {LIMITS.map((rows) => (
            <option key={rows} value={rows}>
              Top {count(rows)}
            </option>
          ))}
        </select>
        <select
          aria-label="Rank by"
          value={sort}
          onChange={(event) => changeQuery(['top'], { sort: event.currentTarget.value })}
        >
          <option value="bytes">By bytes</option>
          <option value="records">By messages</option>
        </select>
      </div>
      <QueryResultView answer={top}>
        {(report) => (
          <>
            <RateTotals report={report} warnings={report.warnings} />
            {report.machines !== undefined && report.topics.length > 0 && (
              <Ranking title="Machines" columns={machineColumns} rows={report.machines} keyOf={(row) => row.machine} />
            )}
            {topic === undefined && (
              <Ranking title="Topics" columns={topicColumns} rows={report.topics} keyOf={(row) => row.topic} />
            )}
            <Ranking title="Producers" columns={clientColumns} rows={report.producers} keyOf={clientKey} />
            <Ranking title="Consumers" columns={clientColumns} rows={report.consumers} keyOf={clientKey} />
            <Ranking title="Partitions" columns={partitionColumns} rows={report.partitions} keyOf={partitionName} />
          </>
        )}
      </QueryResultView>
    </Page>
  )
}

function Ranking<Row>(props: {
  readonly title: string
  readonly columns: readonly Column<Row>[]
  readonly rows: readonly Row[]
  readonly keyOf: (row: Row) => string
}) {
  const { title, ...table } = props
  return (
    <Panel title={title}>
      {table.rows.length === 0 ? (
        <EmptyPlaceholder title="No traffic" />
      ) : (
        <SortedTable label={title} isRanked {...table} />
      )}
    </Panel>
  )
}

const clientKey = ({ clientId, user }: ClientTraffic): string => JSON.stringify([clientId, user])
const partitionName = ({ topic, partition }: TopReport['partitions'][number]): string => `${topic}-${partition}`

const topicLink = (topic: string, text = topic) => (
  <a href={href(['topics', topic])}>
    <ClientSuppliedName text={text} />
  </a>
)

const machineColumns: readonly Column<NonNullable<TopReport['machines']>[number]>[] = [
  { title: 'Machine', value: ({ machine }) => Number(machine), show: ({ machine }) => machine },
  {
    title: 'Busiest shard',
    value: ({ shards }) => shards[0]?.nodeId ?? 0,
    show: ({ shards }) => `node ${shards[0]?.nodeId}`,
  },
  ...rateColumns,
]

const topicColumns: readonly Column<TopReport['topics'][number]>[] = [
  { title: 'Topic', value: ({ topic }) => topic, show: ({ topic }) => topicLink(topic) },
  ...rateColumns,
]

const partitionColumns: readonly Column<TopReport['partitions'][number]>[] = [
  { title: 'Partition', value: partitionName, show: (row) => topicLink(row.topic, partitionName(row)) },
  ...rateColumns,
]

const clientColumns: readonly Column<ClientTraffic>[] = [
  { title: 'Client ID', value: (row) => row.clientId, show: (row) => <ClientSuppliedName text={row.clientId} /> },
  { title: 'User', value: (row) => row.user, show: (row) => <ClientSuppliedName text={row.user} /> },
  {
    title: 'Topic',
    value: ({ topic }) => topic,
    show: ({ topic, topicCount }) => [topicLink(topic), topicCount > 1 && ` and ${count(topicCount - 1)} more`],
  },
  {
    title: 'Bytes',
    value: (row) => row.bytesPerSecond,
    show: (row) => bytesPerSecond(row.bytesPerSecond),
    number: true,
  },
  {
    title: 'Messages',
    value: (row) => row.recordsPerSecond,
    show: (row) => perSecond(row.recordsPerSecond),
    number: true,
  },
]
