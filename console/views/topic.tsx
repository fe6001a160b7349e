// The view of one topic: its partitions and replicas, its configs and its actions.

import { useState } from 'preact/hooks'
import type { ConfigChange, PartitionDetail } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { href } from '../live/route.ts'
import { RARE_CHANGES_MS, useApiQuery } from '../live/use-api-query.ts'
import { useTopic } from '../live/use-topic.ts'
import { ConfigTable } from '../parts/config-table.tsx'
import { GroupTable } from '../parts/group-list.tsx'
import { BlockedPartitionsPanel } from '../parts/held-back.tsx'
import { Page, Panel } from '../parts/page.tsx'
import { PayloadPanel } from '../parts/payload-findings.tsx'
import { RateTotals } from '../parts/rates.tsx'
import { Replicas } from '../parts/replicas.tsx'
import { type Column, SortedTable } from '../parts/sorting.tsx'
import { EmptyPlaceholder, QueryResultView, WarningBanner } from '../parts/state.tsx'
import { TieredStoragePanel } from '../parts/tier.tsx'
import { AddPartitions, DeleteTopic, PurgeTopicDialog } from '../parts/topic-dialogs.tsx'
import { bytes, count } from '../words/format.ts'

const REFRESH_MS = 3000
/**
 * The refresh interval of the topic's consumer groups. Refreshing is expensive, because the request queries every
 * group.
 */
const READERS_AGAIN_MS = 10_000
const READERS_SHOWN = 100

export function Topic({ name }: { readonly name: string; readonly query: unknown }) {
  const topic = useTopic(name, REFRESH_MS)
  const [dialog, setDialog] = useState<'grow' | 'empty' | 'delete' | undefined>(undefined)
  const close = (): void => setDialog(undefined)
  const isMissing = topic.data === undefined && topic.error?.status === 404
  return (
    <Page
      title={name}
      above={{ name: 'Topics', href: href(['topics']) }}
      actions={
        !isMissing && (
          <>
            <a class="button" href={href(['messages', name])}>
              Messages
            </a>
            <a class="button" href={href(['messages', name, 'search'])}>
              Search
            </a>
            <a class="button" href={href(['top', name])}>
              Top clients
            </a>
            <button type="button" onClick={() => setDialog('grow')}>
              Add partitions
            </button>
            <button type="button" onClick={() => setDialog('empty')}>
              Delete messages
            </button>
            <button type="button" class="danger" onClick={() => setDialog('delete')}>
              Delete topic
            </button>
          </>
        )
      }
    >
      {topic.data?.warnings?.map((warning) => (
        <WarningBanner key={warning}>{warning}.</WarningBanner>
      ))}
      {topic.data && <Rates topic={name} />}
      {topic.data && <BlockedPartitionsPanel topic={name} />}
      {topic.data && <PayloadPanel topic={topic.data} />}
      <QueryResultView answer={topic}>
        {(detail) => (
          <Panel
            title="Partitions"
            note={`${bytes(detail.bytes)} per replica, replication factor ${detail.replicationFactor}`}
          >
            <SortedTable
              label="Partitions"
              columns={columns}
              rows={detail.partitionsDetail}
              keyOf={({ partition }) => String(partition)}
            />
          </Panel>
        )}
      </QueryResultView>
      {topic.data && <TieredStoragePanel of={topic.data} />}
      {!isMissing && <Readers topic={name} />}
      {!isMissing && <Settings topic={name} />}
      {dialog === 'delete' && <DeleteTopic name={name} onClose={close} />}
      {dialog === 'empty' && <PurgeTopicDialog name={name} onDone={topic.again} onClose={close} />}
      {dialog === 'grow' && (
        <AddPartitions name={name} now={topic.data?.partitions ?? 0} onDone={topic.again} onClose={close} />
      )}
    </Page>
  )
}

const columns: readonly Column<PartitionDetail>[] = [
  { title: 'Partition', value: ({ partition }) => partition },
  {
    title: 'Leader',
    minor: true,
    value: ({ leader }) => leader,
    show: ({ leader }) => (leader === null ? <span class="mark bad">none</span> : `node ${leader}`),
  },
  { title: 'Replicas and ISR', value: ({ isr }) => isr.length, show: (partition) => <Replicas of={partition} /> },
  { title: 'Log start offset', value: (p) => p.logStart, show: (p) => count(p.logStart), number: true, minor: true },
  { title: 'High watermark', value: (p) => p.highWatermark, show: (p) => count(p.highWatermark), number: true },
  { title: 'Size', value: (p) => p.bytes, show: (p) => bytes(p.bytes), number: true },
]

/** Of the warnings, only those about missing nodes concern the totals of one topic. */
function Rates({ topic }: { readonly topic: string }) {
  const top = useApiQuery(
    `rates of ${topic}`,
    (api, signal) => api.get('/cluster/top', { topic, limit: 1 }, signal),
    REFRESH_MS,
  )
  return (
    <QueryResultView answer={top}>
      {(report) => <RateTotals report={report} warnings={report.warnings.slice(0, report.missingNodes.length)} />}
    </QueryResultView>
  )
}

function Readers({ topic }: { readonly topic: string }) {
  const groups = useApiQuery(
    `readers of ${topic}`,
    (api, signal) => api.get('/groups', { topic, limit: READERS_SHOWN }, signal),
    READERS_AGAIN_MS,
  )
  return (
    <Panel
      title="Consumer groups"
      note={
        (groups.data?.total ?? 0) > READERS_SHOWN && `the first ${READERS_SHOWN} of ${count(groups.data?.total ?? 0)}`
      }
    >
      <QueryResultView answer={groups}>
        {({ groups: rows, complete }) => (
          <GroupTable
            groups={rows}
            complete={complete}
            none={
              <EmptyPlaceholder title="No group consumes this topic">
                A group appears here when it is assigned a partition or commits an offset.
              </EmptyPlaceholder>
            }
          />
        )}
      </QueryResultView>
    </Panel>
  )
}

function Settings({ topic }: { readonly topic: string }) {
  const { api, done } = useApp()
  const configs = useApiQuery(
    `configs of ${topic}`,
    (asked, signal) => asked.get('/topics/{name}/configs', { name: topic }, signal),
    RARE_CHANGES_MS,
  )
  const preview = (changes: ConfigChange) =>
    api.send('PATCH', '/topics/{name}/configs', { name: topic, ...changes, dryRun: true })
  const change = async (changes: ConfigChange): Promise<void> => {
    await api.send('PATCH', '/topics/{name}/configs', { name: topic, ...changes })
    done.say('Changed the topic config.')
    configs.again()
  }
  return (
    <Panel title="Configuration">
      <QueryResultView answer={configs}>
        {(data) => <ConfigTable foldsDefaults configs={data.configs} preview={preview} change={change} />}
      </QueryResultView>
    </Panel>
  )
}
