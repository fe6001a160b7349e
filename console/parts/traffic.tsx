// Charts of cluster throughput and request latency.

import { useMemo } from 'preact/hooks'
import { groupByMachine, hasShards, type NodeOnMachine } from '#foundation/base/features/machine-text.ts'
import { useApp } from '../live/app.ts'
import { type ChartSeries, maxSeries, summedRateSeries } from '../live/history.ts'
import { useObservable } from '../live/use-observable.ts'
import { bytesPerSecond, milliseconds } from '../words/format.ts'
import { Chart, type Line } from './chart.tsx'
import { nodeColour } from './node-card.tsx'

const quantiles: readonly Line[] = [
  { name: 'p50', colour: 7 },
  { name: 'p99', colour: 4 },
]

/** With shards, a line is a machine. */
export function TrafficCharts({ nodes }: { readonly nodes: readonly NodeOnMachine[] }) {
  const { live } = useApp()
  const history = useObservable(live.history)
  const machines = groupByMachine(nodes)
  const groups = machines.map((shards) => shards.map(({ nodeId }) => nodeId))
  const names = groups.join(' ')
  const unit = hasShards(nodes) ? 'machine' : 'node'
  const lines = machines.map((shards, at) => {
    const { nodeId, machine } = shards[0]!
    return { name: `${unit} ${machine ?? nodeId}`, colour: nodeColour(machine === undefined ? nodeId : at + 1) }
  })
  const written = useMemo(() => summedRateSeries(history, groups, (s) => s.producedBytes), [history, names])
  const read = useMemo(() => summedRateSeries(history, groups, (s) => s.fetchedBytes), [history, names])
  const produce = useMemo(() => maxSeries(history, [(s) => s.produceMs.p50, (s) => s.produceMs.p99]), [history])
  const sync = useMemo(() => maxSeries(history, [(s) => s.syncMs.p50, (s) => s.syncMs.p99]), [history])
  return (
    <section class="charts" aria-label="Traffic">
      <Chart
        title="Produce throughput"
        lines={lines}
        curves={written}
        format={bytesPerSecond}
        now={sum(written)}
        nowLabel="total"
        peakLabel={`${unit} peak`}
      />
      <Chart
        title="Fetch throughput"
        lines={lines}
        curves={read}
        format={bytesPerSecond}
        now={sum(read)}
        nowLabel="total"
        peakLabel={`${unit} peak`}
      />
      <Chart
        title="Produce latency"
        lines={quantiles}
        curves={produce}
        format={milliseconds}
        now={last(produce)}
        nowLabel="p99"
      />
      <Chart
        title="Fsync latency"
        lines={quantiles}
        curves={sync}
        format={milliseconds}
        now={last(sync)}
        nowLabel="p99"
      />
    </section>
  )
}

function sum({ lines }: ChartSeries): string {
  const now = lines.flatMap((line) => line.at(-1) ?? [])
  return now.length === 0 ? '–' : bytesPerSecond(now.reduce((total, rate) => total + rate, 0))
}

function last({ lines }: ChartSeries): string {
  return milliseconds(lines[1]?.at(-1))
}
