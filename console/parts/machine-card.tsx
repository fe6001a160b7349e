// The cards of a cluster's nodes or, if it has shards, of its machines. A machine's card opens those of its shards.

import { useState } from 'preact/hooks'
import { groupByMachine, hasShards } from '#foundation/base/features/machine-text.ts'
import type { ClusterStatus, NodeStatus } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { latestRate, latestSample } from '../live/history.ts'
import { useObservable } from '../live/use-observable.ts'
import { bytes, duration, pluralize } from '../words/format.ts'
import { DrainNodeButton } from './drain.tsx'
import { Icon } from './icons.tsx'
import { ClientSuppliedName } from './name.tsx'
import { cpuText, Figures, NodeCard, nodeColour, Share, stateOf } from './node-card.tsx'

export function NodeCards({ cluster, isStale }: { readonly cluster: ClusterStatus; readonly isStale: boolean }) {
  const machines = groupByMachine(cluster.nodes)
  const [opened, setOpened] = useState(machines.length === 1 ? cluster.nodes[0]?.machine : undefined)
  const grid = isStale ? 'nodes old' : 'nodes'
  const cards = (nodes: readonly NodeStatus[]) => (
    <div class={grid}>
      {nodes.map((node) => (
        <NodeCard key={node.nodeId} node={node} cluster={cluster} />
      ))}
    </div>
  )
  if (!hasShards(cluster.nodes)) return cards(cluster.nodes)
  return (
    <div class={grid}>
      {machines.flatMap((shards, at) => {
        const { machine } = shards[0]!
        const isOpen = machine === opened
        const toggle = (): void => setOpened(isOpen ? undefined : machine)
        return [
          <MachineCard
            key={machine}
            shards={shards}
            cluster={cluster}
            isOpen={isOpen}
            toggle={toggle}
            colour={nodeColour(at + 1)}
          />,
          isOpen && (
            <section key="shards" class="shards" aria-label={`Shards of machine ${machine}`}>
              <h2>Shards of machine {machine}</h2>
              {cards(shards)}
            </section>
          ),
        ]
      })}
    </div>
  )
}

interface MachineProps {
  readonly shards: readonly NodeStatus[]
  readonly cluster: ClusterStatus
  readonly colour: number
  readonly isOpen: boolean
  readonly toggle: () => void
}

function MachineCard({ shards, cluster, colour, isOpen, toggle }: MachineProps) {
  const first = shards.find(({ draining }) => draining) ?? shards[0]!
  const up = shards.filter((shard) => shard.up)
  const isPartial = up.length > 0 && up.length < shards.length
  const state = isPartial ? 'partial' : (shards.map(stateOf).find((one) => one !== 'up') ?? 'up')
  const sum = (count: (shard: NodeStatus) => number): number => shards.reduce((total, one) => total + count(one), 0)
  const has = (nodeId: number | null): boolean => shards.some((shard) => shard.nodeId === nodeId)
  const causes = new Set(shards.flatMap(({ health }) => health?.causes.map(({ cause }) => cause) ?? []))
  const leaving = shards.filter((shard) => shard.leaving === true)
  const behind = sum((shard) => shard.behind)
  return (
    <article class={`node machine ${state}`} aria-label={`Machine ${first.machine}`}>
      <header>
        <i class={`line-${colour}`} aria-hidden="true" />
        <h2>Machine {first.machine}</h2>
        <span class="address">{Object.values(shards[0]!.kafka)[0]?.replace(/:\d+$/, '')}</span>
        <span class="state">
          <Icon name={up.length === shards.length ? 'up' : 'down'} />
          {isPartial ? `${shards.length - up.length} down` : state}
        </span>
      </header>
      <div class="role">
        {first.rack !== null && (
          <span class="badge">
            rack <ClientSuppliedName text={first.rack} />
          </span>
        )}
        {has(cluster.controller.leader) && <span class="badge">controller</span>}
        {leaving.length > 0 && <span class="badge behind">{pluralize(leaving.length, 'shard')} leaving</span>}
        {[...causes].map((cause) => (
          <span key={cause} class="badge behind">
            {cause}
          </span>
        ))}
        {behind > 0 && <span class="badge behind">{pluralize(behind, 'replica')} out of sync</span>}
        {has(cluster.nodeId) && <span class="badge">serves this page</span>}
        {shards.length < cluster.nodes.length && (up.length > 0 || first.draining) && (
          <DrainNodeButton node={first} cluster={cluster} />
        )}
      </div>
      <Share part={sum(({ leaders }) => leaders)} of={cluster.partitions.total} />
      <MachineFigures shards={up} />
      {up.length === 0 && leaving.length === 0 && <p class="quiet">Restart it; its replicas catch up automatically.</p>}
      <button type="button" class="quiet opener" aria-expanded={isOpen} onClick={toggle}>
        {isOpen ? 'Hide' : 'Show'} {pluralize(shards.length, 'shard')}
        <span class="hidden"> of machine {first.machine}</span>
      </button>
    </article>
  )
}

/** A shard has one event loop, so the busiest one shows a limit that the machine's total would hide. */
function MachineFigures({ shards }: { readonly shards: readonly NodeStatus[] }) {
  const history = useObservable(useApp().live.history)
  const stats = shards.flatMap(({ nodeId }) => latestSample(history, nodeId) ?? [])
  if (stats.length === 0) return null
  const cpus = shards.flatMap(({ nodeId }) => latestRate(history, nodeId, ({ cpuSeconds }) => cpuSeconds) ?? [])
  const free = stats.flatMap(({ diskFreeBytes }) => diskFreeBytes ?? [])
  const figures = {
    'Peak CPU': cpuText(cpus.length === 0 ? null : Math.max(...cpus)),
    Memory: bytes(stats.reduce((total, { memoryBytes }) => total + memoryBytes, 0)),
    'Disk free': bytes(free.length === 0 ? null : Math.min(...free)),
    Uptime: duration(1000 * Math.min(...stats.map(({ uptimeSeconds }) => uptimeSeconds))),
  }
  return <Figures figures={figures} />
}
