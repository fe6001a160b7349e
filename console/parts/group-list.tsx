// A table of consumer groups. The list may be incomplete while a coordinator is unavailable.

import type { ComponentChildren } from 'preact'
import type { GroupRow } from '../api/types.ts'
import { href } from '../live/route.ts'
import { count, pluralize, UNKNOWN } from '../words/format.ts'
import { progressColumns } from './group-progress.tsx'
import { GroupState } from './group-state.tsx'
import { ClientSuppliedName } from './name.tsx'
import { type Column, SortedTable } from './sorting.tsx'
import { WarningBanner } from './state.tsx'

const columns: readonly Column<GroupRow>[] = [
  {
    title: 'Group',
    value: ({ id }) => id,
    show: ({ id }) => (
      <a href={href(['groups', id])}>
        <ClientSuppliedName text={id} />
      </a>
    ),
  },
  { title: 'Type', value: ({ type }) => (type === 'share' ? 'share (queue)' : type) },
  { title: 'State', value: ({ state }) => state, show: (group) => <GroupState group={group} /> },
  { title: 'Members', value: ({ members }) => members, show: ({ members }) => count(members), number: true },
  {
    title: 'Lag',
    value: ({ lag }) => lag,
    show: ({ lag, uncommitted }) => (
      <>
        {count(lag)}
        {uncommitted !== undefined && uncommitted.records !== 0 && (
          <div class="remark">without {pluralize(uncommitted.partitions, 'uncommitted partition')}</div>
        )}
      </>
    ),
    number: true,
  },
  {
    title: 'Coordinator',
    value: ({ coordinator }) => coordinator,
    show: ({ coordinator }) => (coordinator === null ? UNKNOWN : `node ${coordinator}`),
    minor: true,
  },
  ...progressColumns,
]

export function GroupTable(props: {
  readonly groups: readonly GroupRow[]
  readonly complete: boolean
  readonly search?: string
  /** The content to show when the list is both complete and empty. */
  readonly none: ComponentChildren
}) {
  const { groups, complete, search = '', none } = props
  return (
    <>
      {!complete && (
        <WarningBanner>
          This list is incomplete: a group coordinator is unavailable, so its groups are missing.
        </WarningBanner>
      )}
      {groups.length > 0 && (
        <SortedTable label="Consumer groups" columns={columns} rows={groups} keyOf={({ id }) => id} first={search} />
      )}
      {groups.length === 0 && complete && none}
    </>
  )
}
