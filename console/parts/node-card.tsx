// A card for one node: its status, its roles and its health.

import type { ClusterStatus, NodeStatus, LiveNodeStats } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { latestRate, latestSample } from '../live/history.ts'
import { useObservable } from '../live/use-observable.ts'
import { bytes, count, duration, pluralize } from '../words/format.ts'
import { DrainNodeButton } from './drain.tsx'
import { Icon } from './icons.tsx'
import { ClientSuppliedName } from './name.tsx'

export function NodeCard(props: { readonly node: NodeStatus; readonly cluster: ClusterStatus }) {
  const { node, cluster } = props
  const { live } = useApp()
  const history = useObservable(live.history)
  const stats = latestSample(history, node.nodeId)
  const controls = cluster.controller.leader === node.nodeId
  const cpu = latestRate(history, node.nodeId, ({ cpuSeconds }) => cpuSeconds)
  const state = stateOf(node)
  const isSupervised =
    node.machine !== undefined && cluster.nodes.some(({ machine, up }) => up && machine === node.machine)
  return (
    <article class={`node ${state}`} aria-label={`Node ${node.nodeId}`}>
      <header>
        <i class={`line-${nodeColour(node.nodeId)}`} aria-hidden="true" />
        <h2>Node {node.nodeId}</h2>
        <span class="address">{Object.values(node.kafka)[0]}</span>
        <span class="state">
          <Icon name={node.up ? 'up' : 'down'} />
          {state}
        </span>
      </header>
      <div class="role">
        {node.rack !== null && (
          <span class="badge">
            rack <ClientSuppliedName text={node.rack} />
          </span>
        )}
        {controls && <span class="badge">controller</span>}
        {!controls && cluster.nodes.some(({ role }) => role === 'learner') && (
          <span class="badge">metadata {node.role}</span>
        )}
        {node.leaving === true && <span class="badge behind">leaving, {pluralize(node.replicas, 'replica')} left</span>}
        {node.health?.causes.map(({ cause, detail }) => (
          <span key={cause} class="badge behind" title={detail}>
            {cause}
          </span>
        ))}
        {node.behind > 0 && <span class="badge behind">{pluralize(node.behind, 'replica')} out of sync</span>}
        {cluster.nodeId === node.nodeId && <span class="badge">serves this page</span>}
        {node.machine === undefined && cluster.nodes.length > 1 && (node.up || node.draining) && (
          <DrainNodeButton node={node} cluster={cluster} />
        )}
      </div>
      <Share part={node.leaders} of={cluster.partitions.total} />
      {node.up && stats !== undefined && <Figures figures={figuresOf(stats, cpu)} />}
      {!node.up && node.leaving !== true && (
        <p class="quiet">
          {isSupervised ? 'Its supervisor restarts it' : 'Restart it'}; its replicas catch up automatically.
        </p>
      )}
    </article>
  )
}

/** The node's colour, from 1 to 7. It is the same throughout the console. */
export function nodeColour(nodeId: number): number {
  return ((nodeId - 1) % 7) + 1
}

export function Share({ part, of }: { readonly part: number; readonly of: number }) {
  return (
    <div class="share">
      <span>
        leader of <strong>{count(part)}</strong> of {pluralize(of, 'partition')}
      </span>
      <meter min={0} max={Math.max(1, of)} value={part} aria-label="Partition leaderships" />
    </div>
  )
}

export const cpuText = (cores: number | null): string => (cores === null ? '–' : `${Math.round(cores * 100)}%`)

const figuresOf = (stats: LiveNodeStats, cpu: number | null): Record<string, string> => ({
  CPU: cpuText(cpu),
  Memory: bytes(stats.memoryBytes),
  'Disk free': bytes(stats.diskFreeBytes),
  Uptime: duration(stats.uptimeSeconds * 1000),
})

export function Figures({ figures }: { readonly figures: Readonly<Record<string, string>> }) {
  return (
    <dl class="figures">
      {Object.entries(figures).map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  )
}

export function stateOf({ up, draining, health }: NodeStatus): string {
  if (!up) return 'down'
  if (draining) return 'draining'
  return health?.isDemoted === true ? 'demoted' : 'up'
}
