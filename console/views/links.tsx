// The topics that a cluster link copies into this cluster, with their lag.

import type { LinkedTopicPage } from '../api/types.ts'
import { changeQuery, href } from '../live/route.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { ClientSuppliedName } from '../parts/name.tsx'
import { Page } from '../parts/page.tsx'
import { DebouncedSearch } from '../parts/debounced-input.tsx'
import { type Column, SortedTable } from '../parts/sorting.tsx'
import { WarningBanner, EmptyPlaceholder, QueryResultView } from '../parts/state.tsx'
import { count, duration, pluralize, UNKNOWN } from '../words/format.ts'
import type { ViewProps } from './views.ts'

type Row = LinkedTopicPage['topics'][number]

const REFRESH_MS = 2000
const ROWS_MAX = 1000
const PROBLEMS_MAX = 10
const NAMES_MAX = 20

const MOODS: Readonly<Record<Row['state'], string>> = {
  copying: 'warn',
  following: 'good',
  inactive: 'bad',
  stopped: 'bad',
  promoting: 'warn',
  promoted: '',
}

const KINDS: Readonly<Record<string, string>> = {
  topic: 'Topics',
  config: 'Topic configs',
  group: 'Group offsets',
  acl: 'ACLs',
  quota: 'Quotas',
  schema: 'Schemas',
  transaction: 'Transactions',
}

const lagText = (seconds: number): string => (seconds < 10 ? `${seconds.toFixed(1)} s` : duration(seconds * 1000))

const COLUMNS: readonly Column<Row>[] = [
  {
    title: 'Topic',
    value: (t) => t.topic,
    show: (t) => (
      <a href={href(['topics', t.topic])}>
        <ClientSuppliedName text={t.topic} />
      </a>
    ),
  },
  { title: 'State', value: (t) => t.state, show: (t) => <span class={`mark ${MOODS[t.state]}`}>{t.state}</span> },
  { title: 'Partitions', value: (t) => t.partitions, number: true, minor: true },
  { title: 'Lag in records', value: (t) => t.lagRecords, show: (t) => count(t.lagRecords), number: true },
  {
    title: 'Lag in time',
    value: (t) => t.lagSeconds,
    show: (t) => (t.lagSeconds === null ? UNKNOWN : lagText(t.lagSeconds)),
    number: true,
  },
  {
    title: 'Source cluster',
    value: (t) => t.sourceClusterId,
    show: (t) => <ClientSuppliedName text={t.sourceClusterId} />,
    minor: true,
  },
]

export function LinkedTopicsView({ query }: ViewProps) {
  const search = query['search'] ?? ''
  const page = useApiQuery(
    `links ${search}`,
    (api, signal) => api.get('/links', { search, limit: ROWS_MAX }, signal),
    REFRESH_MS,
  )
  return (
    <Page title="Cluster links">
      <div class="tools">
        <DebouncedSearch
          label="Find a linked topic"
          value={search}
          done={(text) => changeQuery(['links'], { search: text })}
        />
      </div>
      <QueryResultView answer={page}>
        {(data) => (
          <>
            {data.problems.map((problem) => (
              <Problem key={JSON.stringify(problem)} problem={problem} />
            ))}
            {data.unreportedSources.map((id) => (
              <WarningBanner key={id}>
                It is not known whether the group offsets and metadata of cluster <ClientSuppliedName text={id} /> are
                complete: its link has not reported yet, or needs an upgrade.
              </WarningBanner>
            ))}
            {data.topics.length > 0 ? (
              <Found page={data} />
            ) : (
              <EmptyPlaceholder title={search === '' ? 'There are no linked topics' : 'No linked topic matches'}>
                To copy a Kafka or Chronik cluster with all offsets, begin with{' '}
                <code>chronik link check --from HOST:PORT</code>.
              </EmptyPlaceholder>
            )}
          </>
        )}
      </QueryResultView>
    </Page>
  )
}

function Problem({ problem }: { readonly problem: LinkedTopicPage['problems'][number] }) {
  const { kind, severity, message } = problem
  const names = problem.names.slice(0, NAMES_MAX)
  const more = problem.count - names.length
  return (
    <WarningBanner>
      <span class={`mark ${severity === 'error' ? 'bad' : 'warn'}`}>{KINDS[kind] ?? kind}</span>{' '}
      {names.map((name, i) => (
        <span key={name}>
          {i > 0 && ', '}
          <ClientSuppliedName text={name} />
        </span>
      ))}
      {more > 0 && ` and ${count(more)} more`}
      {problem.count > 0 && ': '}
      {message}
    </WarningBanner>
  )
}

function Found({ page: { topics, next, total } }: { readonly page: LinkedTopicPage }) {
  const inactive = topics.filter(({ state }) => state === 'inactive').length
  const problems = topics
    .filter(({ state }) => state !== 'promoted')
    .flatMap(({ topic, problems: own }) => own.map(({ partition, message }) => `${topic}-${partition}: ${message}`))
  return (
    <>
      {inactive > 0 && (
        <WarningBanner>
          No link process is running for {pluralize(inactive, 'topic')}. Run <code>chronik link start</code>.
        </WarningBanner>
      )}
      {problems.slice(0, PROBLEMS_MAX).map((text) => (
        <WarningBanner key={text}>{text}</WarningBanner>
      ))}
      {problems.length >= PROBLEMS_MAX && (
        <WarningBanner>
          <code>chronik link status</code> lists all problems.
        </WarningBanner>
      )}
      {next !== null && (
        <WarningBanner>
          These are the first {count(topics.length)} of {count(total)} by name. Search to see others.
        </WarningBanner>
      )}
      <SortedTable label="Linked topics" columns={COLUMNS} rows={topics} keyOf={({ topic }) => topic} />
    </>
  )
}
