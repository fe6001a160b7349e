// The endpoints of `chronik push run`, with their backlogs and last errors.

import { PUSH_ERRORS_TOPIC, PUSH_GROUP_PREFIX } from '#foundation/base/features/push-terms.ts'
import { ApiError } from '../api/client.ts'
import type { GroupRow } from '../api/types.ts'
import { fetchAllGroups } from '../live/all-groups.ts'
import { changeQuery, href } from '../live/route.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { lagTimeColumn } from '../parts/group-progress.tsx'
import { ClientSuppliedName } from '../parts/name.tsx'
import { Page } from '../parts/page.tsx'
import { Search } from '../parts/search.tsx'
import { type Column, SortedTable } from '../parts/sorting.tsx'
import { EmptyPlaceholder, QueryResultView, WarningBanner } from '../parts/state.tsx'
import { count, formatDateTime, formatDateToSecond } from '../words/format.ts'
import { escapeInvisibleCharacters } from '../words/visible.ts'
import type { ViewProps } from './views.ts'

const REFRESH_MS = 5000

const nameOf = ({ id }: GroupRow): string => id.slice(PUSH_GROUP_PREFIX.length)

const COLUMNS: readonly Column<GroupRow>[] = [
  {
    title: 'Endpoint',
    value: nameOf,
    show: (group) => (
      <a href={href(['groups', group.id])}>
        <ClientSuppliedName text={nameOf(group)} />
      </a>
    ),
  },
  {
    title: 'Processes',
    value: ({ members }) => members,
    show: ({ members }) => (members === 0 ? <span class="mark bad">none</span> : count(members)),
    number: true,
  },
  { title: 'Backlog', value: ({ lag }) => lag, show: ({ lag }) => count(lag), number: true },
  lagTimeColumn,
  { title: 'Last error', isTitled: true, show: (group) => <LastError endpoint={nameOf(group)} /> },
]

export function PushEndpoints({ query: { search = '' } }: ViewProps) {
  const list = useApiQuery('groups', fetchAllGroups, REFRESH_MS)
  return (
    <Page title="Push endpoints">
      <div class="tools">
        <Search label="Find an endpoint" value={search} onChange={(text) => changeQuery(['push'], { search: text })} />
      </div>
      <QueryResultView answer={list}>
        {({ groups, complete }) => {
          const all = groups.filter(({ id, type }) => type === 'share' && id.startsWith(PUSH_GROUP_PREFIX))
          const rows = all.filter((group) => nameOf(group).toLowerCase().includes(search.toLowerCase()))
          return (
            <>
              {!complete && <WarningBanner>A coordinator did not respond, so endpoints may be missing.</WarningBanner>}
              {rows.length > 0 ? (
                <SortedTable label="Push endpoints" columns={COLUMNS} rows={rows} keyOf={nameOf} first={search} />
              ) : (
                <EmptyPlaceholder title={all.length === 0 ? 'There are no push endpoints' : 'No endpoint matches'}>
                  <code>chronik push run</code> sends the records of a topic to HTTP endpoints.
                </EmptyPlaceholder>
              )}
            </>
          )
        }}
      </QueryResultView>
    </Page>
  )
}

function LastError({ endpoint }: { readonly endpoint: string }) {
  const { data, error } = useApiQuery(
    `push error ${endpoint}`,
    (api, signal) =>
      api.get('/topics/{name}/keys/{key}', { name: PUSH_ERRORS_TOPIC, key: endpoint }, signal).catch((why: unknown) => {
        if (why instanceof ApiError && why.status === 404) return null
        throw why
      }),
    REFRESH_MS,
  )
  if (data === undefined) return <span title={error?.message}>{error && `${PUSH_ERRORS_TOPIC} is not readable`}</span>
  if (data === null) return <span class="quiet">no error reported</span>
  const text = data.value !== null && 'text' in data.value ? data.value.text : ''
  return (
    <>
      <bdi class="job-error">{escapeInvisibleCharacters(text)}</bdi>
      <time class="quiet" dateTime={new Date(data.timestampMs).toISOString()} title={formatDateTime(data.timestampMs)}>
        {formatDateToSecond(data.timestampMs)}
      </time>
    </>
  )
}
