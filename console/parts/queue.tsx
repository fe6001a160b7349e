// The record counts of a share group, in total and per partition.

import type { GroupOffset, ShareGroupCounts } from '../api/types.ts'
import { count, pluralize } from '../words/format.ts'
import type { Column } from './sorting.tsx'
import { WarningBanner } from './state.tsx'

const FIGURES = [
  ['waiting', 'Waiting', 'for a consumer'],
  ['inFlight', 'In flight', 'locked by consumers'],
  ['redelivered', 'Redelivered', 'since the last reset'],
  ['archived', 'Archived', 'rejected, or out of attempts'],
  ['deadLettered', 'Dead-lettered', 'of the archived messages'],
] as const

export function ShareGroupTotals({ queue }: { readonly queue: ShareGroupCounts }) {
  const { archived, deadLettered, deadLetterError } = queue
  const dropped = archived === null || deadLettered === null ? 0 : archived - deadLettered
  return (
    <>
      <dl class="totals" aria-label="Queue">
        {FIGURES.map(([name, title, note]) => (
          <div key={name}>
            <dt>{title}</dt>
            <dd>
              <strong>{count(queue[name])}</strong>
              <small>{note}</small>
            </dd>
          </div>
        ))}
      </dl>
      {deadLetterError !== null && (
        <WarningBanner>Messages are waiting for dead letters that cannot be written: {deadLetterError}</WarningBanner>
      )}
      {dropped > 0 && (
        <WarningBanner>
          {pluralize(dropped, 'message was', 'messages were')} archived without a dead letter. Failed messages go to a
          dead-letter topic only while <code>errors.deadletterqueue.topic.name</code> is set.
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
