// The topics that are kept as Apache Iceberg tables, with their lag, and every problem with its remedy.

import type { IcebergStatus } from '../api/types.ts'
import { changeQuery, href } from '../live/route.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { ClientSuppliedName } from '../parts/name.tsx'
import { Page, Panel } from '../parts/page.tsx'
import { DebouncedSearch } from '../parts/debounced-input.tsx'
import { type Column, SortedTable } from '../parts/sorting.tsx'
import { EmptyPlaceholder, QueryResultView, WarningBanner } from '../parts/state.tsx'
import { count, formatTimeAgo, pluralize, UNKNOWN } from '../words/format.ts'
import type { ViewProps } from './views.ts'

type Row = IcebergStatus['tables'][number]

const REFRESH_MS = 2000
const BANNERS_MAX = 10
const GAPS_MAX = 5

const MOODS: Readonly<Record<Row['state'], string>> = {
  running: 'good',
  waiting: 'bad',
  blocked: 'warn',
  stopped: 'bad',
  off: '',
  'topic-deleted': '',
}

const nameOf = ({ namespace, name }: Row): string => `${namespace}.${name}`

const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)

const COLUMNS: readonly Column<Row>[] = [
  { title: 'Table', value: nameOf, show: (t) => <ClientSuppliedName text={nameOf(t)} /> },
  {
    title: 'Topic',
    value: (t) => t.topic,
    show: (t) =>
      t.state === 'topic-deleted' ? (
        <ClientSuppliedName text={t.topic} />
      ) : (
        <a href={href(['topics', t.topic])}>
          <ClientSuppliedName text={t.topic} />
        </a>
      ),
    minor: true,
  },
  { title: 'Mode', value: (t) => t.mode, minor: true },
  { title: 'State', value: (t) => t.state, show: (t) => <span class={`mark ${MOODS[t.state]}`}>{t.state}</span> },
  { title: 'Lag in offsets', value: (t) => t.lag, show: (t) => count(t.lag), number: true },
  {
    title: 'Last commit',
    value: (t) => t.committedAtMs,
    show: (t) => (t.committedAtMs === null ? UNKNOWN : formatTimeAgo(t.committedAtMs, Date.now())),
    number: true,
  },
  {
    title: 'Undecodable',
    value: (t) => t.undecodableRecords,
    show: (t) => count(t.undecodableRecords),
    number: true,
    minor: true,
  },
  { title: 'Gaps', value: (t) => t.gapCount, show: (t) => count(t.gapCount), number: true, minor: true },
]

export function IcebergTablesView({ query }: ViewProps) {
  const search = query['search'] ?? ''
  const status = useApiQuery('iceberg', (api, signal) => api.get('/iceberg', {}, signal), REFRESH_MS)
  return (
    <Page title="Iceberg tables">
      <div class="tools">
        <DebouncedSearch
          label="Find a table"
          value={search}
          done={(text) => changeQuery(['iceberg'], { search: text })}
        />
      </div>
      <QueryResultView answer={status}>{(data) => <Tables status={data} search={search} />}</QueryResultView>
    </Page>
  )
}

function Tables({ status, search }: { readonly status: IcebergStatus; readonly search: string }) {
  if (status.tables.length === 0) {
    return (
      <EmptyPlaceholder title="There are no Iceberg tables">
        {status.warehouse === null && (
          <>
            The nodes need the config <code>chronik.iceberg.warehouse</code>.{' '}
          </>
        )}
        To keep a topic as a table, set its config <code>chronik.iceberg.mode</code> to <code>schema</code> or{' '}
        <code>raw</code>.
      </EmptyPlaceholder>
    )
  }
  const tables = status.tables.filter((table) => nameOf(table).toLowerCase().includes(search.toLowerCase()))
  const troubled = tables.filter(
    ({ problem, gapCount, warnings }) => problem !== null || gapCount + warnings.length > 0,
  )
  // A table that is not being written matters more than an old gap.
  const shown = troubled
    .toSorted((a, b) => Number(a.problem === null) - Number(b.problem === null))
    .slice(0, BANNERS_MAX)
  return (
    <>
      {shown.map((table) => (
        <Problems key={table.topicId} table={table} />
      ))}
      {troubled.length > shown.length && (
        <WarningBanner>
          {pluralize(troubled.length, 'table')} have problems. <code>chronik iceberg status</code> lists them all.
        </WarningBanner>
      )}
      {tables.length === 0 ? (
        <EmptyPlaceholder title="No table matches" />
      ) : (
        <SortedTable
          label="Iceberg tables"
          columns={COLUMNS}
          rows={tables}
          keyOf={({ topicId }) => topicId}
          first={search}
        />
      )}
      <Notes tables={tables} />
      <Panel title="Catalog and writers">
        <dl class="headers facts">
          {Object.entries({
            'REST catalog': `${location.origin}/iceberg`,
            Warehouse: status.warehouse ?? 'none',
            Writers: status.writers.join(', ') || 'none',
          }).map(([name, text]) => (
            <div key={name}>
              <dt>{name}</dt>
              <dd>
                <ClientSuppliedName text={text} />
              </dd>
            </div>
          ))}
        </dl>
      </Panel>
    </>
  )
}

function Notes({ tables }: { readonly tables: readonly Row[] }) {
  const notes = tables.flatMap((table) => table.notes.map((note) => ({ table, ...note })))
  if (notes.length === 0) return null
  return (
    <Panel title="Notes">
      {notes.slice(0, BANNERS_MAX).map(({ table, kind, message, remedy }) => (
        <p key={`${table.topicId} ${kind}`}>
          <ClientSuppliedName text={nameOf(table)} />: {message}. {remedy}
        </p>
      ))}
      {notes.length > BANNERS_MAX && (
        <p>
          <code>chronik iceberg status</code> lists all {pluralize(notes.length, 'note')}.
        </p>
      )}
    </Panel>
  )
}

function Problems({ table }: { readonly table: Row }) {
  const { problem, gaps, gapCount } = table
  const name = (
    <strong>
      <ClientSuppliedName text={nameOf(table)} />
    </strong>
  )
  const latest = gaps
    .slice(-GAPS_MAX)
    .map(({ partition, from, to }) => `${from} to ${to - 1} of partition ${partition}`)
  return (
    <>
      {problem !== null && (
        <WarningBanner>
          <span class={`mark ${MOODS[table.state]}`}>{table.state}</span> {name}: {problem.message}
          <br />
          {capitalized(problem.remedy)}
        </WarningBanner>
      )}
      {gapCount > 0 && (
        <WarningBanner>
          <span class="mark warn">{pluralize(gapCount, 'gap')}</span> {name} lacks{' '}
          {pluralize(table.missedOffsets, 'offset')}: {latest.join(', ')}
          {gapCount > latest.length && ', and earlier ones'}.
          <br />
          {capitalized(table.gapRemedy ?? '')}
        </WarningBanner>
      )}
      {table.warnings.map(({ kind, message, remedy }) => (
        <WarningBanner key={kind}>
          {name}: {message}
          <br />
          {remedy}
        </WarningBanner>
      ))}
    </>
  )
}
