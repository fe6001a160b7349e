// The cluster overview: write availability, groups in trouble, node roles, throughput and recent events.

import { rackSurvivalSentences } from '#foundation/base/features/survival-text.ts'
import type { ClusterStatus } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { href } from '../live/route.ts'
import { useObservable } from '../live/use-observable.ts'
import { EventList, useShownEvents } from '../parts/event-list.tsx'
import { NodeCards } from '../parts/machine-card.tsx'
import { Page, Panel } from '../parts/page.tsx'
import { TopicsWithFindings } from '../parts/payload-findings.tsx'
import { Reassignments } from '../parts/reassignments.tsx'
import { EmptyPlaceholder, ErrorPanel } from '../parts/state.tsx'
import { TrafficCharts } from '../parts/traffic.tsx'
import { TroubledGroups } from '../parts/troubled-groups.tsx'
import { pluralize } from '../words/format.ts'
import { clusterProblems, dependsOnRack, summarizeHealth } from '../words/quorum.ts'

const EVENTS_SHOWN = 6

export function Overview() {
  const { live } = useApp()
  const cluster = useObservable(live.cluster)
  const problem = useObservable(live.problem)
  const connection = useObservable(live.connection)
  if (cluster === undefined) {
    return (
      <Page title="Overview">
        {problem !== undefined && problem.status !== 401 ? (
          <ErrorPanel error={problem} />
        ) : (
          <p class="loading">Loading…</p>
        )}
      </Page>
    )
  }
  return (
    <Page title="Overview">
      {connection !== 'lost' && <TroubledGroups />}
      {connection !== 'lost' && <TopicsWithFindings />}
      {connection !== 'lost' && <State cluster={cluster} />}
      <NodeCards cluster={cluster} isStale={connection === 'lost'} />
      {connection !== 'lost' && isChanging(cluster) && <Reassignments />}
      <TrafficCharts nodes={cluster.nodes} />
      <Latest />
    </Page>
  )
}

const isChanging = ({ partitions, nodes }: ClusterStatus): boolean =>
  partitions.reassigning !== undefined || nodes.some(({ leaving }) => leaving === true)

function State({ cluster }: { readonly cluster: ClusterStatus }) {
  const { mood, headline, detail } = summarizeHealth(cluster)
  const racks = rackSurvivalSentences(cluster)
  const [assurances, rackWarnings] = dependsOnRack(cluster) ? [[], racks] : [racks, []]
  const troubles = [...clusterProblems(cluster), ...rackWarnings]
  const { topics, total } = cluster.partitions
  return (
    <section class={`verdict ${mood}`} aria-label="State of the cluster">
      <p class="headline">{headline}</p>
      <p class="detail">{detail}</p>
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
      {events.length === 0 ? (
        <EmptyPlaceholder title="No events yet">
          Elections, restarts and topic changes are listed here.
        </EmptyPlaceholder>
      ) : (
        <EventList events={events.slice(-EVENTS_SHOWN).toReversed()} />
      )}
    </Panel>
  )
}
