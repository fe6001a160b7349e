// The topics that are queues, with or without workers, and the page of one of them.

import { useRef } from 'preact/hooks'
import type { GroupRow, QueueRow } from '../api/types.ts'
import { fetchAllGroups } from '../live/all-groups.ts'
import { changeQuery, href } from '../live/route.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { Page } from '../parts/page.tsx'
import { QueuePage } from '../parts/queue/queue-page.tsx'
import { type QueueAndGroup, QueueTable, useQueueStatuses } from '../parts/queue/queue-table.tsx'
import { Search } from '../parts/search.tsx'
import { EmptyPlaceholder, QueryResultView } from '../parts/state.tsx'
import type { ViewProps } from './views.ts'

const REFRESH_MS = 5000
const VERDICT_REFRESH_MS = 10_000

export function Queues({ path: [topic], query }: ViewProps) {
  const list = useApiQuery('queues', (api, signal) => api.get('/queues', {}, signal), REFRESH_MS)
  const groups = useApiQuery('groups', fetchAllGroups, VERDICT_REFRESH_MS)
  const verdicts = new Map(groups.error ? [] : groups.data?.groups.map((group) => [group.id, group]))
  const queue = list.data?.queues.find((listed) => listed.topic === topic)
  const groupIds = queue?.groups.map(({ groupId }) => groupId) ?? []
  // While the list lacks its groups, the page stays with the default group that it has chosen.
  const defaultGroup = useRef<string>(undefined)
  defaultGroup.current ??= groupIds.includes(topic!) ? topic : groupIds[0]
  if (topic !== undefined && (list.data !== undefined || query.group !== undefined)) {
    const group = query.group ?? defaultGroup.current ?? topic
    return <QueuePage topic={topic} group={group} queue={queue} verdict={verdicts.get(group)} query={query} />
  }
  const { search = '' } = query
  return (
    <Page title={topic ?? 'Queues'} {...(topic !== undefined && { above: { name: 'Queues', href: href(['queues']) } })}>
      {topic === undefined && (
        <div class="tools">
          <Search label="Find a queue" value={search} onChange={(text) => changeQuery(['queues'], { search: text })} />
        </div>
      )}
      <QueryResultView answer={list}>
        {({ queues, warnings }) => {
          const found = queues.filter((listed) => listed.topic.toLowerCase().includes(search.trim().toLowerCase()))
          const unknown = groups.error ? [`The status of the groups is unknown: ${groups.error.message}`] : []
          if (warnings.length > 0)
            return <EmptyPlaceholder title="The queues are unavailable">{warnings[0]}</EmptyPlaceholder>
          if (found.length > 0) return <QueueList queues={found} verdicts={verdicts} warnings={unknown} />
          return (
            <EmptyPlaceholder title={queues.length === 0 ? 'There are no queues yet' : 'No queue matches'}>
              A queue is a topic with chronik.queue.enable=true. The library chronik/queue sets that.
            </EmptyPlaceholder>
          )
        }}
      </QueryResultView>
    </Page>
  )
}

/** A queue has a row for each group, or one without any. */
function QueueList(props: {
  readonly queues: readonly QueueRow[]
  readonly verdicts: ReadonlyMap<string, GroupRow>
  readonly warnings: readonly string[]
}) {
  const { queues, verdicts } = props
  const rows = queues.flatMap(({ topic, groups }): QueueAndGroup[] =>
    groups.length === 0
      ? [{ topic, group: undefined }]
      : groups.map(({ groupId }) => ({ topic, group: groupId, verdict: verdicts.get(groupId) })),
  )
  const warnings = queues.flatMap((queue) => queue.warnings.map((text) => `${queue.topic}: ${text}`))
  return <QueueTable queues={rows} statuses={useQueueStatuses(rows).data} warnings={[...props.warnings, ...warnings]} />
}
