// The cluster's events, newest first and grouped by day.

import { useState } from 'preact/hooks'
import type { ClusterEvent } from '../api/types.ts'
import { changeQuery } from '../live/route.ts'
import { EventList, useShownEvents } from '../parts/event-list.tsx'
import { LiveResultView } from '../parts/live-result.tsx'
import { Page, Panel } from '../parts/page.tsx'
import { Search } from '../parts/search.tsx'
import { EmptyPlaceholder } from '../parts/state.tsx'
import type { ShownEvent } from '../words/event-folding.ts'
import { count, formatDay } from '../words/format.ts'
import type { ViewProps } from './views.ts'

const SHOWN = 200

/** The label of each event kind. */
const kinds: Readonly<Record<string, string>> = {
  election: 'Elections',
  'leader-change': 'Leader changes',
  isr: 'ISR changes',
  node: 'Nodes',
  disk: 'Disks',
  topic: 'Topics',
  group: 'Consumer groups',
  config: 'Configuration',
  damage: 'Corruption',
  other: 'Other',
}

export function Events({ query }: ViewProps) {
  const { kind = '', level = '', search = '' } = query
  // A search finds every node's own report.
  const events = useShownEvents({ isFolded: search === '' })
  const find = (changed: Record<string, string>): void => changeQuery(['events'], changed)
  return (
    <Page title="Events">
      <div class="tools">
        <Search label="Find text in events" value={search} onChange={(text) => find({ search: text })} />
        <select aria-label="Kind" value={kind} onChange={(event) => find({ kind: event.currentTarget.value })}>
          <option value="">All kinds</option>
          {Object.entries(kinds).map(([value, name]) => (
            <option key={value} value={value}>
              {name}
            </option>
          ))}
        </select>
        <label class="check">
          <input
            type="checkbox"
            checked={level !== ''}
            onChange={(event) => find({ level: event.currentTarget.checked ? 'warn' : '' })}
          />
          Only warnings and errors
        </label>
      </div>
      <LiveResultView data={events}>{(all) => <Found events={all} query={query} />}</LiveResultView>
    </Page>
  )
}

function Found({ events, query }: { readonly events: readonly ShownEvent[] } & Pick<ViewProps, 'query'>) {
  const [shown, setShown] = useState(SHOWN)
  const { kind = '', level = '', search = '' } = query
  const found = events
    .filter((event) => kind === '' || event.kind === kind)
    .filter((event) => level === '' || event.level !== 'info')
    .filter((event) => textOf(event).includes(search.toLowerCase()))
    .toReversed()
  return (
    <>
      {found.length === 0 && (
        <EmptyPlaceholder title={events.length === 0 ? 'No events yet' : 'No event matches'}>
          Each node keeps its recent events in memory until it restarts.
        </EmptyPlaceholder>
      )}
      {[...Map.groupBy(found.slice(0, shown), ({ atMs }) => formatDay(atMs))].map(([date, ofDay]) => (
        <Panel key={date} title={date === formatDay(Date.now()) ? 'Today' : date}>
          <EventList events={ofDay} />
        </Panel>
      ))}
      {found.length > shown && (
        <nav class="pager" aria-label="More events">
          <button type="button" onClick={() => setShown(shown + SHOWN)}>
            Show older events
          </button>
          <span>{count(found.length - shown)} more</span>
        </nav>
      )}
    </>
  )
}

function textOf({ message, kind, nodeId, fields }: ClusterEvent): string {
  return `${message} ${kind} node ${nodeId} ${Object.values(fields).join(' ')}`.toLowerCase()
}
