// Stores the results of the pinned workloads, and writes their tables between the markers in the benchmark pages.

import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { comparisonRow, comparisonTable, markdownTable } from '../comparison.ts'
import { type BenchMetricName, isBenchMetricName, median } from '../figures.ts'
import { replaceBetweenMarkers } from '../page-markers.ts'
import { systems as systemDefinitions } from '../systems/systems.ts'
import type { Placement } from './cores.ts'
import { isBare, type PassConditions, type PassResult } from './pass.ts'
import { type SystemRounds, wasGeneratorLimiting } from './rounds.ts'
import type { PinnedWorkload } from './workloads/workload.ts'
import { pinnedWorkloads, steadyWorkloads } from './workloads/workloads.ts'

export interface PinnedResult {
  readonly hardware: string
  readonly commit: string
  /** When the run started, in ISO 8601. */
  readonly at: string
  readonly systems: readonly SystemRounds[]
}

/** By workload name. */
export type PinnedResults = Record<string, PinnedResult>

/** Each kind of run has its own stored results and tables. `steady` is pinned too. */
export type RunKind = Placement | 'steady'

const MANUAL_PAGE = 'docs/reference/benchmarks.md'
const RESULTS_PAGE = 'bench/results/pinned.md'
/** The workloads whose ratios flatter Chronik. They are stored without Kafka. The results page says why. */
const FLATTERING = /^replicated-(produce-lz4$|beside-)/
/** The pinned workloads that the manual shows. They include the one with Chronik's worst ratio. */
const IN_MANUAL = /^(produce-(none|lz4|gzip|keyed)|producers|backlog|tail|replicated-produce-(none|keyed))$/
const COMMANDS = {
  pinned: 'npm run bench -- --save',
  unpinned: 'npm run bench -- --unpinned --save',
  steady: 'npm run bench -- --steady --save',
}
const BARE_TITLES = {
  bare: 'bare writer',
  'bare-direct': 'bare writer, direct',
  'bare-recycled': 'bare writer, recycled',
}
const LEGEND =
  'Cells give the median and range of the rounds. A ratio above 1 means that Chronik is better, and a **bold** one that it is worse.'

const measuredWorkloads = (results: PinnedResults) =>
  [...pinnedWorkloads, ...steadyWorkloads].flatMap((workload) => {
    const result = results[workload.name]
    return result === undefined ? [] : { workload, systems: result.systems }
  })

function nameOf({ system, version }: SystemRounds): string {
  if (isBare(system)) return BARE_TITLES[system]
  return system === 'release' ? (version ?? 'baseline') : systemDefinitions[system].title
}

function titleOf(system: SystemRounds): string {
  const title = nameOf(system)
  return title.charAt(0).toUpperCase() + title.slice(1)
}

const withCores = ({ figures, conditions }: PassResult) => ({
  figures: { ...figures, serverCores: conditions.brokerShare },
})

/** Returns the table, followed by a note on each kind of doubtful figure in it. */
function resultTable(
  results: PinnedResults,
  metricsOf: (workload: PinnedWorkload, systems: readonly SystemRounds[]) => readonly BenchMetricName[],
): string {
  const measured = measuredWorkloads(results)
  const columns = [...new Set(measured.flatMap(({ systems }) => systems.map(titleOf)))]
  const rows = measured.flatMap(({ workload, systems }) => {
    const rounds = columns.map(
      (title) => systems.find((system) => titleOf(system) === title)?.rounds.map(withCores) ?? [],
    )
    return metricsOf(workload, systems).map((metric) => comparisonRow(workload.title, metric, rounds))
  })
  const note = (text: string, applies: (system: SystemRounds) => boolean): string[] => {
    const cases = measured.flatMap(({ workload, systems }) =>
      systems.filter(applies).map((system) => `${workload.title} (${nameOf(system)})`),
    )
    return cases.length === 0 ? [] : [`${text}: ${cases.join('; ')}.`]
  }
  return [
    comparisonTable(columns, rows),
    ...note('The load generator may have limited these results', ({ rounds }) =>
      rounds.some(({ conditions }) => wasGeneratorLimiting(conditions)),
    ),
    ...note('The warm-up reached its time limit in', ({ isWarm }) => !isWarm),
  ].join('\n\n')
}

const extraMetrics = (kind: RunKind): BenchMetricName[] => (kind === 'unpinned' ? ['serverCores'] : [])

export function summaryTable(results: PinnedResults, kind: RunKind = 'pinned'): string {
  return resultTable(results, ({ headlines }) => [...headlines, ...extraMetrics(kind)])
}

function fullTable(results: PinnedResults, kind: RunKind): string {
  return resultTable(results, (_, systems) => [
    ...Object.keys(systems[0]?.rounds[0]?.figures ?? {}).filter(isBenchMetricName),
    ...extraMetrics(kind),
  ])
}

function conditionsTable(results: PinnedResults): string {
  const rows = measuredWorkloads(results).flatMap(({ workload, systems }) =>
    systems.map((system) => {
      const percent = (share: keyof PassConditions) =>
        (100 * median(system.rounds.map(({ conditions }) => conditions[share]))).toFixed(0)
      const shares = [percent('brokerShare'), percent('compilerShare'), percent('generatorShare')]
      return [`\`${workload.name}\``, titleOf(system), system.warmUpSeconds.toFixed(0), ...shares]
    }),
  )
  return markdownTable(
    ['Workload', 'System'],
    ['Warm-up, s', 'Broker busy, %', "Kafka's JIT compiler, %", 'Generator busy, %'],
    rows,
  )
}

function provenance(results: PinnedResults): string {
  const runs = Map.groupBy(Object.keys(results), (name) => {
    const { at, commit, hardware } = results[name]!
    return `on ${at.slice(0, 10)} at commit ${commit}, with ${hardware}`
  })
  if (runs.size === 1) return `Measured ${[...runs.keys()].join()}.`
  return [...runs].map(([run, names]) => `- Measured ${run}: \`${names.join('`, `')}\`.`).join('\n')
}

function withoutFlatteringRounds([name, result]: [string, PinnedResult]): [string, PinnedResult] {
  if (!FLATTERING.test(name)) return [name, result]
  return [name, { ...result, systems: result.systems.filter(({ system }) => !system.startsWith('kafka')) }]
}

/** Stores `added` in the checkout at `root`, in place of earlier results of the same workloads, and rewrites the tables. */
export function publishResults(root: string, added: PinnedResults, kind: RunKind = 'pinned'): void {
  const file = path.join(root, `bench/results/${kind}.json`)
  const stored = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as PinnedResults) : {}
  const results = Object.fromEntries(Object.entries({ ...stored, ...added }).map(withoutFlatteringRounds))
  if (Object.keys(results).length === 0) throw new Error('there are no stored results: run with --save first')
  writeFileSync(file, `${JSON.stringify(results, null, 1)}\n`)
  const shown = Object.fromEntries(
    Object.entries(results).filter(([name]) => kind === 'steady' || IN_MANUAL.test(name)),
  )
  if (kind !== 'unpinned') replaceBetweenMarkers(path.join(root, MANUAL_PAGE), COMMANDS[kind], [summaryTable(shown)])
  replaceBetweenMarkers(path.join(root, RESULTS_PAGE), COMMANDS[kind], [
    LEGEND,
    fullTable(results, kind),
    provenance(results),
    "The next table shows how busy each core was, as the median of the rounds. The compiler's share is part of the broker's.",
    conditionsTable(results),
  ])
}
