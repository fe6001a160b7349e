// A list of cluster events, one per line.

import { useMemo } from 'preact/hooks'
import type { ClusterEvent } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { useObservable } from '../live/use-observable.ts'
import { foldEvents, type ShownEvent } from '../words/event-folding.ts'
import { count, formatDateTime, formatDateToSecond } from '../words/format.ts'
import { ClientSuppliedName } from './name.tsx'

/** Oldest first. Undefined while they are not known. */
export function useShownEvents({ isFolded = true } = {}): readonly ShownEvent[] | undefined {
  const { live } = useApp()
  const [events, cluster] = [useObservable(live.events), useObservable(live.cluster)]
  return useMemo(
    () => (isFolded && events ? foldEvents(events, cluster?.nodes ?? []) : events),
    [events, cluster, isFolded],
  )
}

export function EventList(props: { readonly events: readonly ShownEvent[] }) {
  return (
    <ol class="events">
      {props.events.map((event) => (
        <li key={event.id} class={event.level}>
          <time dateTime={new Date(event.atMs).toISOString()} title={formatDateTime(event.atMs)}>
            {formatDateToSecond(event.atMs)}
          </time>
          <span class="who">
            from {event.reporters === undefined ? `node ${event.nodeId}` : `${event.reporters} nodes`}
          </span>
          <span class="message">
            {event.level !== 'info' && <span class="hidden">{event.level}: </span>}
            {event.message}
            {event.count !== undefined && <b> × {count(event.count)}</b>}
            <Fields of={event} />
          </span>
          <span class="kind">{event.kind}</span>
        </li>
      ))}
    </ol>
  )
}

function Fields({ of }: { readonly of: ClusterEvent }) {
  const fields = Object.entries(of.fields).filter(([, value]) => value !== null)
  if (fields.length === 0) return null
  const text = fields.map(([name, value]) => `${name} ${String(value)}`).join(', ')
  return (
    <small>
      {of.count !== undefined && 'the first: '}
      <ClientSuppliedName text={text} />
    </small>
  )
}
