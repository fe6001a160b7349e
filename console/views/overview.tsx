// The cluster overview: write availability, groups in trouble, node roles, throughput and recent events.

import { rackSurvivalSentences } from '#foundation/base/features/survival-text.ts'
import type { ClusterStatus } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { href } from '../live/route.ts'
import { useObservable } from '../live/use-observable.ts'
import { EventList, useShownEvents } from '../parts/event-list.tsx'
import { LiveResultView } from '../parts/live-result.tsx'
import { NodeCards } from '../parts/machine-card.tsx'
import { OfflineTopics } from '../parts/offline-topics.tsx'
import { Page, Panel } from '../parts/page.tsx'
import { TopicsWithFindings } from '../parts/payload-findings.tsx'
import { Reassignments } from '../parts/reassignments.tsx'
import { EmptyPlaceholder } from '../parts/state.tsx'
import { TrafficCharts } from '../parts/traffic.tsx'
import { TroubledGroups } from '../parts/troubled-groups.tsx'
import { pluralize } from '../words/format.ts'
import { clusterProblems, dependsOnRack, summarizeHealth } from '../words/quorum.ts'

const EVENTS_SHOWN = 6

export function Overview() {
  const cluster = useObservable(useApp().live.cluster)
  return (
    <Page title="Overview">
      <LiveResultView data={cluster}>{(data) => <Cluster cluster={data} />}</LiveResultView>
    </Page>
  )
}

function Cluster({ cluster }: { readonly cluster: ClusterStatus }) {
  const isStale = useObservable(useApp().live.connection) === 'lost'
  return (
    <>
      {!isStale && <TroubledGroups />}
      {!isStale && <TopicsWithFindings />}
      {!isStale && <State cluster={cluster} />}
      <NodeCards cluster={cluster} isStale={isStale} />
      {!isStale && isChanging(cluster) && <Reassignments />}
      <TrafficCharts nodes={cluster.nodes} />
      <Latest />
    </>
  )
}

const isChanging = ({ partitions, nodes }: ClusterStatus): boolean =>
  partitions.reassigning !== undefined || nodes.some(({ leaving }) => leaving === true)

function State({ cluster }: { readonly cluster: ClusterStatus }) {
  const { mood, headline, detail } = summarizeHealth(cluster)
  const racks = rackSurvivalSentences(cluster)
  const [assurances, rackWarnings] = dependsOnRack(cluster) ? [[], racks] : [racks, []]
  const troubles = [...clusterProblems(cluster), ...rackWarnings]
  const { topics, total, offline } = cluster.partitions
  return (
    <section class={`verdict ${mood}`} aria-label="State of the cluster">
      <p class="headline">{headline}</p>
      <p class="detail">{detail}</p>
      {offline > 0 && <OfflineTopics />}
      {assurances.map((sentence) => (
        <p class="detail" key={sentence}>
          {sentence}
        </p>
      ))}
      {troubles.length > 0 && (
        <ul>
          {troubles.map((trouble) => (
            <li key={trouble}>{trouble}</li>
          ))}
        </ul>
      )}
      <p class="amounts">
        <a href={href(['topics'], { internal: 'true' })}>{pluralize(topics, 'topic')}</a> with{' '}
        {pluralize(total, 'partition')}
      </p>
    </section>
  )
}

function Latest() {
  const events = useShownEvents()
  return (
    <Panel title="Latest events" note={<a href={href(['events'])}>All events</a>}>
      <LiveResultView data={events}>
        {(all) =>
          all.length === 0 ? (
            <EmptyPlaceholder title="No events yet">
              Elections, restarts and topic changes are listed here.
            </EmptyPlaceholder>
          ) : (
            <EventList events={all.slice(-EVENTS_SHOWN).toReversed()} />
          )
        }
      </LiveResultView>
    </Panel>
  )
}
