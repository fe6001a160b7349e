// The topics that are queues, with or without workers, and the jobs of one of them.

import { severityOf, UNKNOWN_VERDICT } from '#foundation/base/features/group-progress.ts'
import type { GroupRow, QueueRow } from '../api/types.ts'
import { fetchAllGroups } from '../live/all-groups.ts'
import { changeQuery, href } from '../live/route.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { ProgressMark } from '../parts/group-progress.tsx'
import { ClientSuppliedName } from '../parts/name.tsx'
import { Page, Panel } from '../parts/page.tsx'
import { CompletedJobs } from '../parts/queue/completed-jobs.tsx'
import { DeadJobs, useDeadJobs } from '../parts/queue/dead-jobs.tsx'
import { JobWarnings } from '../parts/queue/job-cells.tsx'
import { PauseButton } from '../parts/queue/queue-controls.tsx'
import { ScheduledJobs, useScheduledJobs } from '../parts/queue/scheduled-jobs.tsx'
import { StartedJobs } from '../parts/queue/started-jobs.tsx'
import { Search } from '../parts/search.tsx'
import { type Column, SortedTable } from '../parts/sorting.tsx'
import { EmptyPlaceholder, QueryResultView } from '../parts/state.tsx'
import { count, UNKNOWN } from '../words/format.ts'
import type { ViewProps } from './views.ts'

const REFRESH_MS = 3000
const STATUS_REFRESH_MS = 10_000

type Group = QueueRow['groups'][number]

/** A queue has a row for each group, or one without any. */
interface Row {
  readonly queue: QueueRow
  readonly group: Group | undefined
  /** False while the cluster cannot list the groups of its queues. */
  readonly areGroupsKnown: boolean
  readonly summary: GroupRow | undefined
}

const rowsOf = (queue: QueueRow, summaries: ReadonlyMap<string, GroupRow>, areGroupsKnown: boolean): Row[] =>
  (queue.groups.length === 0 ? [undefined] : queue.groups).map((group) => ({
    queue,
    group,
    areGroupsKnown,
    summary: group && summaries.get(group.groupId),
  }))
const keyOf = ({ queue, group }: Row): string => `${queue.topic} ${group?.groupId}`

function figure(title: string, value: (row: Row) => number | null): Column<Row> {
  return { title, value, show: (row) => count(value(row)), number: true }
}

const COLUMNS: readonly Column<Row>[] = [
  {
    title: 'Queue',
    value: ({ queue }) => queue.topic,
    show: ({ queue, group }) => (
      <a href={href(['queues', queue.topic], { group: group?.groupId ?? '' })}>{queue.topic}</a>
    ),
  },
  {
    title: 'Group',
    value: ({ group }) => group?.groupId ?? null,
    show: ({ group, areGroupsKnown }) =>
      group === undefined ? (
        areGroupsKnown ? (
          'none'
        ) : (
          'unknown'
        )
      ) : (
        <a href={href(['groups', group.groupId])}>
          <ClientSuppliedName text={group.groupId} />
        </a>
      ),
  },
  figure('Waiting', ({ queue, group, areGroupsKnown }) =>
    group === undefined && areGroupsKnown ? queue.records : (group?.waiting ?? null),
  ),
  figure('Active', ({ group }) => group?.active ?? null),
  figure('Retrying', ({ group }) => group?.retrying ?? null),
  figure('Dead-lettered', ({ group }) => group?.deadLettered ?? null),
  { title: 'Delivery', value: ({ queue }) => (queue.paused ? 'paused' : 'running') },
  {
    title: 'Group status',
    value: ({ summary }) => severityOf(summary?.status ?? 'unknown'),
    show: ({ group, summary }) =>
      group === undefined ? UNKNOWN : <ProgressMark verdict={summary ?? UNKNOWN_VERDICT} />,
  },
]

export function Queues({ path: [topic], query }: ViewProps) {
  const list = useApiQuery('queues', (api, signal) => api.get('/queues', {}, signal), REFRESH_MS)
  const groups = useApiQuery('groups', fetchAllGroups, STATUS_REFRESH_MS)
  const summaries = new Map(groups.error ? [] : groups.data?.groups.map((summary) => [summary.id, summary]))
  const { search = '', group } = query
  return (
    <Page title={topic ?? 'Queues'} {...(topic !== undefined && { above: { name: 'Queues', href: href(['queues']) } })}>
      {topic === undefined && (
        <div class="tools">
          <Search label="Find a queue" value={search} onChange={(text) => changeQuery(['queues'], { search: text })} />
        </div>
      )}
      <QueryResultView answer={list}>
        {({ queues, warnings }) => {
          const found = queues.filter((queue) =>
            topic === undefined ? queue.topic.toLowerCase().includes(search.toLowerCase()) : queue.topic === topic,
          )
          const rows = found.flatMap((queue) => rowsOf(queue, summaries, warnings.length === 0))
          return (
            <>
              <JobWarnings
                warnings={[
                  ...warnings,
                  ...(groups.error ? [`The status of the groups is unknown: ${groups.error.message}`] : []),
                  ...found.flatMap((queue) => queue.warnings.map((text) => `${queue.topic}: ${text}`)),
                ]}
              />
              {found.length === 0 ? (
                <EmptyPlaceholder title={queues.length === 0 ? 'There are no queues yet' : 'No queue matches'}>
                  A queue is a topic with chronik.queue.enable=true. The library chronik/queue sets that.
                </EmptyPlaceholder>
              ) : topic === undefined ? (
                <SortedTable label="Queues" columns={COLUMNS} rows={rows} keyOf={keyOf} />
              ) : (
                <Queue queue={found[0]!} rows={rows} groupId={group} onChanged={list.again} />
              )}
            </>
          )
        }}
      </QueryResultView>
    </Page>
  )
}

function Queue(props: {
  readonly queue: QueueRow
  readonly rows: readonly Row[]
  readonly groupId: string | undefined
  readonly onChanged: () => void
}) {
  const { queue, rows, groupId } = props
  const { topic, groups } = queue
  const group = groups.find((group) => group.groupId === groupId) ?? groups[0]
  const note = groups.length > 1 && (
    <span>
      the jobs below are those of <ClientSuppliedName text={group!.groupId} />
    </span>
  )
  return (
    <>
      <div class="tools">
        <PauseButton queue={queue} onDone={props.onChanged} />
      </div>
      <JobWarnings warnings={queue.paused ? ['This queue is paused, so its workers get no jobs.'] : []} />
      <Panel title="Groups" note={note}>
        <SortedTable label="Groups" columns={COLUMNS} rows={rows} keyOf={keyOf} />
      </Panel>
      {group && <StartedJobs id={group.groupId} topics={[topic]} />}
      <ScheduledJobs {...useScheduledJobs([topic], 'repeating')} />
      <ScheduledJobs {...useScheduledJobs([topic], 'scheduled')} />
      {group && queue.results && <CompletedJobs group={group.groupId} topic={topic} />}
      {group?.deadLetterTopic && <GroupDeadJobs id={group.groupId} from={group.deadLetterTopic} />}
    </>
  )
}

function GroupDeadJobs({ id, from }: { readonly id: string; readonly from: string }) {
  return <DeadJobs id={id} dead={useDeadJobs(id, from)} />
}
