// The table and the chart of `bench/latency.ts`.

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { ROOT } from '../../harness/paths.ts'
import type { KeyedRound } from '../clients/keyed.ts'
import { median } from '../figures.ts'
import { replaceBetweenMarkers } from '../page-markers.ts'
import { isSystem, type SystemName, systems } from '../systems/systems.ts'
import { renderLatencyChart } from './chart.ts'

export interface ServiceLoad {
  readonly partitions: number
  /** 0: as many as the system takes. */
  readonly recordsPerSecond: number
  /** Of the lowest capacity of the systems. */
  readonly percent?: number
}

export interface LatencyRow extends ServiceLoad {
  readonly rounds: Partial<Record<SystemName, readonly KeyedRound[]>>
}

export interface LatencyResults {
  readonly at: string
  readonly commit: string
  readonly hardware: string
  readonly saturated: LatencyRow
  readonly rows: readonly LatencyRow[]
}

const COMMAND = 'node bench/latency.ts --save'

const systemsOf = ({ saturated }: LatencyResults): SystemName[] => Object.keys(saturated.rounds).filter(isSystem)

const valuesOf = (row: LatencyRow, system: SystemName, figure: keyof KeyedRound): number[] =>
  (row.rounds[system] ?? []).map((round) => round[figure])

const format = (value: number): string => value.toLocaleString('en', { maximumSignificantDigits: value < 10 ? 2 : 3 })

const spread = (values: readonly number[]): string =>
  `${format(median(values))} (${format(Math.min(...values))}–${format(Math.max(...values))})`

export function latencyTable(results: LatencyResults): string {
  const names = systemsOf(results)
  const lines = results.rows.flatMap((row) =>
    names.map((system, i) => {
      const share = row.percent === undefined ? '' : ` (${row.percent}%)`
      const load = i === 0 ? [format(row.recordsPerSecond) + share, row.partitions] : ['', '']
      const cores = (median(valuesOf(row, system, 'cpuUsPerRecord')) * row.recordsPerSecond) / 1e6
      const latencies = (['p50Ms', 'p99Ms'] as const).map((figure) => spread(valuesOf(row, system, figure)))
      return `| ${[...load, systems[system].title, ...latencies, cores.toFixed(2)].join(' | ')} |`
    }),
  )
  const capacities = names.map(
    (system) => `${spread(valuesOf(results.saturated, system, 'deliveredPerSecond'))} with ${systems[system].title}`,
  )
  return [
    '| Records/s | Partitions | System | p50, ms | p99, ms | Cores used |',
    '|--:|--:|---|--:|--:|--:|',
    ...lines,
    '',
    `The capacity in records/s is ${capacities.join(', and ')}.`,
  ].join('\n')
}

export function publishLatency(results: LatencyResults): void {
  const rows = results.rows.filter(({ percent }) => percent !== undefined)
  const points = rows.map(({ percent, recordsPerSecond }) => ({ percent: percent!, label: format(recordsPerSecond) }))
  const curves = systemsOf(results).map((system) => ({
    name: systems[system].title,
    p50Ms: rows.map((row) => median(valuesOf(row, system, 'p50Ms'))),
    p99Ms: rows.map((row) => median(valuesOf(row, system, 'p99Ms'))),
  }))
  writeFileSync(path.join(ROOT, 'bench/results/latency.json'), `${JSON.stringify(results, null, 1)}\n`)
  writeFileSync(path.join(ROOT, 'docs/images/latency.svg'), renderLatencyChart(points, curves))
  replaceBetweenMarkers(path.join(ROOT, 'docs/reference/benchmarks.md'), COMMAND, [latencyTable(results)])
}
