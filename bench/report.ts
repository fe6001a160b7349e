// The results as a page to read: for each workload the medians of every system, how far its rounds lay apart, how many times better or
// worse Chronik is, and what the machine could do at the time.

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { type FigureName, figureKinds, figureText, isFigure, median, ratioOf } from './figures.ts'
import { plot } from './plot.ts'
import { type Limits, type Results, type Round, valuesOf } from './results.ts'
import { isSecured, type SystemName, systems } from './systems/systems.ts'
import type { Workload } from './workloads/workload.ts'

const systemNames = Object.keys(systems) as SystemName[]

/** Writes report.md and a plot for each workload beside the results. */
export function writeReport(results: Results, workloads: readonly Workload[]): void {
  const measured = workloads.filter(({ name }) => results.rounds(name).length > 0)
  const { hardware, warmupSeconds, seconds, backlogMegabytes } = results.circumstances
  for (const workload of measured) writePlot(workload, results)
  const parts = [
    '# Results',
    'Written by `npm run bench`; docs/benchmarks.md says how to read it.',
    `${hardware}. Servers and clients shared the machine. Each round: ${warmupSeconds} s of warm-up, ${seconds} s measured; ` +
      `backlogs of ${backlogMegabytes} MB.`,
    ...measured.flatMap((workload) => [
      `## ${workload.name}: ${workload.what}`,
      `![${workload.name}](${workload.name}.svg)`,
      table(workload, results),
    ]),
    '## How the systems were run',
    ...systemNames.map((name) => {
      const { title, configuration } = systems[name]
      return [`${title}:`, '', ...configuration.map((line) => `- ${line}`)].join('\n')
    }),
  ]
  writeFileSync(path.join(results.directory, 'report.md'), `${parts.join('\n\n')}\n`)
}

function writePlot({ name, headline }: Workload, results: Results): void {
  const bySystem = Map.groupBy(results.rounds(name), ({ system }) => system)
  const { title, unit } = figureKinds[headline]
  const bars = systemNames.flatMap((system) => {
    const rounds = bySystem.get(system)
    return rounds === undefined
      ? []
      : { name: systems[system].title, values: valuesOf(rounds, headline) }
  })
  writeFileSync(path.join(results.directory, `${name}.svg`), plot(`${title}, ${unit}`, bars))
}

/** The figures of one workload, as Markdown that can be read as it is. */
export function table({ name, headline }: Workload, results: Results): string {
  const rounds = results.rounds(name)
  const present = systemNames.filter((system) => rounds.some((round) => round.system === system))
  const of = (system: SystemName) => rounds.filter((round) => round.system === system)
  const names = [...new Set(rounds.flatMap(({ figures }) => Object.keys(figures)))].filter(isFigure)
  const ordered = [headline, ...names.filter((figure) => figure !== headline)]
  const versus = present.filter(
    (one) => one !== oursBeside(one) && present.includes(oursBeside(one)),
  )
  const head = [
    'median (least to most)',
    ...present.map((system) => systems[system].title),
    ...versus.map((system) => `× ${systems[system].title}`),
  ]
  const rows = ordered.map((figure) => [
    `${figureKinds[figure].title}, ${figureKinds[figure].unit}`,
    ...present.map((system) => spread(figure, valuesOf(of(system), figure))),
    ...versus.map((system) => ratio(figure, of(oursBeside(system)), of(system))),
  ])
  const counts = present.map((system) => of(system).length)
  return [
    ...[head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`),
    '',
    `Rounds: ${counts.join(', ')}. ${limitsText(rounds)}`,
  ].join('\n')
}

/** A system is compared with the Chronik that is as secured as itself. */
const oursBeside = (system: SystemName): SystemName =>
  isSecured(system) ? 'chronik-secured' : 'chronik'

function spread(figure: FigureName, values: readonly number[]): string {
  if (values.length === 0) return ''
  const { digits } = figureKinds[figure]
  const middle = median(values).toFixed(digits)
  if (values.length === 1) return middle
  return `${middle} (${Math.min(...values).toFixed(digits)} to ${Math.max(...values).toFixed(digits)})`
}

/** Above 1: Chronik is better. */
function ratio(figure: FigureName, ours: readonly Round[], theirs: readonly Round[]): string {
  const value = ratioOf(figure, median(valuesOf(ours, figure)), median(valuesOf(theirs, figure)))
  return Number.isFinite(value) ? value.toFixed(2) : ''
}

function limitsText(rounds: readonly Round[]): string {
  const of = (limit: keyof Limits): string => {
    const values = rounds.map(({ limits }) => limits[limit])
    return `${median(values).toFixed(0)} MB/s (${Math.min(...values).toFixed(0)} to ${Math.max(...values).toFixed(0)})`
  }
  return `Between them, the disk alone: ${of('diskMegabytesPerSecond')}; loopback: ${of('loopbackMegabytesPerSecond')}.`
}

export function roundLine({ system, figures, limits, busyCores }: Round): string {
  const known = Object.entries(figures).flatMap(([name, value]) =>
    isFigure(name) ? `${figureKinds[name].title} ${figureText(name, value)}` : [],
  )
  const disk = `disk ${limits.diskMegabytesPerSecond.toFixed(0)} MB/s`
  return `  ${system.padEnd(11)} ${[...known, disk, `${busyCores.toFixed(1)} cores busy`].join('; ')}`
}
