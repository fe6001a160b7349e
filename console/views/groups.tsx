// Consumer groups: who reads, and how far behind.

import { useEffect } from 'preact/hooks'
import type { Api } from '../api/client.ts'
import type { GroupPage, GroupRow } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { changeQuery } from '../live/route.ts'
import { useAnswer } from '../live/use-answer.ts'
import { groupColumns } from '../parts/group-columns.tsx'
import { Page } from '../parts/page.tsx'
import { Search } from '../parts/search.tsx'
import { SortedTable } from '../parts/sorting.tsx'
import { Empty, Loaded } from '../parts/state.tsx'
import { Group } from './group.tsx'
import type { ViewProps } from './views.ts'

const AGAIN_MS = 5000
const PAGE_ROWS = 1000

export function Groups({ path, query }: ViewProps) {
  const [id] = path
  return id === undefined ? <List search={query['search'] ?? ''} /> : <Group id={id} />
}

function List({ search }: { readonly search: string }) {
  const { lags } = useApp()
  const groups = useAnswer('groups', all, AGAIN_MS)
  useEffect(() => {
    if (groups.data !== undefined) lags.add(groups.data, Date.now())
  }, [groups.data])
  return (
    <Page title="Consumer groups">
      <div class="tools">
        <Search
          label="Find a group"
          value={search}
          onChange={(text) => changeQuery(['groups'], { search: text })}
        />
      </div>
      <Loaded answer={groups}>{(rows) => <Found rows={rows} search={search} />}</Loaded>
    </Page>
  )
}

function Found({ rows, search }: { readonly rows: readonly GroupRow[]; readonly search: string }) {
  if (rows.length === 0) {
    return (
      <Empty title="Nobody reads as a group yet">
        A group appears here with its first consumer: clients that share a group.id share the work.
      </Empty>
    )
  }
  const found = rows.filter(({ id }) => id.toLowerCase().includes(search.toLowerCase()))
  if (found.length === 0) return <Empty title="No group has that name">Try fewer letters.</Empty>
  return (
    <SortedTable
      label="Consumer groups"
      columns={groupColumns}
      rows={found}
      keyOf={({ id }) => id}
      first={search}
    />
  )
}

async function all(api: Api, signal: AbortSignal): Promise<GroupRow[]> {
  const groups: GroupRow[] = []
  let after: string | null | undefined
  do {
    const page: GroupPage = await api.get(
      '/groups',
      { limit: PAGE_ROWS, after: after ?? undefined },
      signal,
    )
    groups.push(...page.groups)
    after = page.next
  } while (after !== null)
  return groups
}
