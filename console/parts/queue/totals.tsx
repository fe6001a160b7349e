// The record counts of a share group, in total and per partition.

import type { GroupOffset, ShareGroupCounts } from '../../api/types.ts'
import { count, pluralize } from '../../words/format.ts'
import type { Column } from '../sorting.tsx'
import { WarningBanner } from '../state.tsx'

const FIGURES = [
  ['waiting', 'Waiting', 'for a consumer'],
  ['inFlight', 'Active', 'in flight, locked'],
  ['redelivered', 'Redelivered', 'since the last reset'],
  ['archived', 'Archived', 'rejected, or out of attempts'],
  ['deadLettered', 'Dead-lettered', 'of those archived'],
] as const

export function ShareGroupTotals(props: {
  readonly queue: ShareGroupCounts
  readonly scheduled: string
  readonly dead: string
}) {
  const { queue, scheduled, dead } = props
  const totals = FIGURES.map(([name, title, note]): string[] => [title, count(queue[name]), note]).toSpliced(
    2,
    0,
    ['Scheduled', scheduled, 'for later'],
    ['Dead', dead, 'not redriven yet'],
  )
  const { archived, deadLettered, deadLetterError } = queue
  const dropped = archived === null || deadLettered === null ? 0 : archived - deadLettered
  return (
    <>
      <dl class="totals" aria-label="Queue">
        {totals.map(([title, figure, note]) => (
          <div key={title}>
            <dt>{title}</dt>
            <dd>
              <strong>{figure}</strong>
              <small>{note}</small>
            </dd>
          </div>
        ))}
      </dl>
      {deadLetterError !== null && (
        <WarningBanner>
          Messages are waiting for dead letters or outcomes that cannot be written: {deadLetterError}
        </WarningBanner>
      )}
      {dropped > 0 && (
        <WarningBanner>
          {pluralize(dropped, 'message was', 'messages were')} archived without a dead letter. Failed messages go to a
          dead-letter topic only from a queue, or while <code>errors.deadletterqueue.topic.name</code> is set.
        </WarningBanner>
      )}
    </>
  )
}

export const shareGroupColumns: readonly Column<GroupOffset>[] = FIGURES.map(([name, title], i) => ({
  title,
  value: ({ queue }) => queue?.[name] ?? null,
  show: ({ queue }) => count(queue?.[name]),
  number: true,
  minor: i >= 2,
}))
