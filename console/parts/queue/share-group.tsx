// The parts of a group's page that only a share group has. Its jobs are on the page of each queue.

import type { GroupOffset, ShareGroupCounts } from '../../api/types.ts'
import { count, pluralize } from '../../words/format.ts'
import type { Column } from '../sorting.tsx'
import { WarningBanner } from '../state.tsx'

export function DroppedJobsWarning({ totals: { archived, deadLettered } }: { readonly totals: ShareGroupCounts }) {
  const dropped = archived === null || deadLettered === null ? 0 : archived - deadLettered
  if (dropped <= 0) return null
  return (
    <WarningBanner>
      {pluralize(dropped, 'message was', 'messages were')} archived without a dead letter. Failed messages go to a
      dead-letter topic only from a queue, or while <code>errors.deadletterqueue.topic.name</code> is set.
    </WarningBanner>
  )
}

const total = (title: string, name: 'redelivered' | 'archived'): Column<GroupOffset> => ({
  title,
  value: ({ queue }) => queue?.[name] ?? null,
  show: ({ queue }) => count(queue?.[name]),
  number: true,
  minor: true,
})

export const shareGroupColumns: readonly Column<GroupOffset>[] = [
  { title: 'Unfinished', value: ({ lag }) => lag, show: ({ lag }) => count(lag), number: true },
  total('Redelivered since reset', 'redelivered'),
  total('Failed since reset', 'archived'),
]
