// Renders a chaos report as text for a terminal or a log: the figures, the anomalies and finally the verdict. An
// anomaly is a violated guarantee, a phase is a named period of the scenario, and a sickness is a gray failure, such as
// a hung disk.

import { alignTableRows } from '#commands/cli-common/terminal/text-table.ts'
import type { ChaosReport, FailoverKind, Phase } from '../report-data.ts'
import { histogramCounts, distributionOf, sparkline } from './distribution.ts'
import { describeNamedCauses, SICKNESS_COLUMNS, sicknessRow } from './sickness-table.ts'
import {
  truncateToWidth,
  createTextStyler,
  escapeUnprintableText,
  wrapToWidth,
  type TextStyler,
} from './terminal-text.ts'
import { groupAnomalies, summarizeLocations, type AnomalyGroup } from './verdict-anomalies.ts'
import {
  formatCountWithNoun,
  formatThousands,
  formatPreciseDuration,
  formatRoughDuration,
  formatCompactNumber,
} from './words.ts'

export interface TextOptions {
  readonly colour: boolean
  /** The width in columns. Values below 60 are treated as 60. */
  readonly width: number
}

export function renderText(report: ChaosReport, options: TextOptions): string {
  const width = Math.max(60, options.width)
  const paint = createTextStyler(options.colour)
  const sections = [
    ofRun(report, width, paint),
    ofPhases(report.phases, width, paint),
    ofFailovers(report, width, paint),
    ofSicknesses(report, width, paint),
    ...groupAnomalies(report.anomalies).map((group) => ofAnomaly(group, width, paint)),
    ofVerdict(report, width, paint),
  ]
  return `${sections
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n')}\n`
}

const marks = {
  passed: { sign: '✔', style: 'green' },
  failed: { sign: '✘', style: 'red' },
  inconclusive: { sign: '?', style: 'yellow' },
} as const

/** The verdict is printed last, because that is where users look when a command ends. */
function ofVerdict({ verdict }: ChaosReport, width: number, paint: TextStyler): string[] {
  const { sign, style } = marks[verdict.outcome]
  return [
    paint(['bold', style], `${sign} ${verdict.headline}`),
    ...verdict.sentences.flatMap((sentence) => wrapToWidth(sentence, width, '  ')),
  ]
}

function ofRun(report: ChaosReport, width: number, paint: TextStyler): string[] {
  const { scenario, what, nodes, partitions, replicas, acks, client, rounds, durationMs } = report
  const setting = [
    formatCountWithNoun(nodes, 'node'),
    `${formatCountWithNoun(partitions, 'partition')} × ${formatCountWithNoun(replicas, 'replica')}`,
    `acks=${acks}`,
    `client ${client}`,
    `${formatCountWithNoun(rounds, 'round')} in ${formatRoughDuration(durationMs)}`,
  ]
  return [
    paint('bold', escapeUnprintableText(scenario)),
    ...wrapToWidth(what, width),
    ...wrapToWidth(setting.join(', '), width).map((line) => paint('dim', line)),
  ]
}

const phaseHead = ['Phase', 'sent', 'acked', 'rejected', 'unknown', 'p50', 'p99', 'max', 'max gap']

function ofPhases(phases: readonly Phase[], width: number, paint: TextStyler): string[] {
  if (phases.length === 0) return []
  const rows = (say: (value: number) => string) => [phaseHead, ...phases.map((phase) => phaseRow(phase, say))]
  const exact = alignTableRows(rows(formatThousands))
  const fits = exact.every((line) => line.length <= width)
  const [head = '', ...lines] = fits ? exact : narrow(rows(formatCompactNumber), width)
  const errors = phases.flatMap((phase) => errorsOf(phase, width))
  return [paint('bold', head), ...lines, ...errors.map((line) => paint('dim', line))]
}

function phaseRow(phase: Phase, say: (value: number) => string): string[] {
  const { name, attempted, acknowledged, failed, indeterminate, latencyMs, unavailableMs } = phase
  const latencies = latencyMs === null ? [] : [latencyMs.p50, latencyMs.p99, latencyMs.max]
  return [
    escapeUnprintableText(name),
    ...[attempted, acknowledged, failed, indeterminate].map(say),
    ...(latencyMs === null ? ['–', '–', '–'] : latencies.map(formatPreciseDuration)),
    formatPreciseDuration(unavailableMs),
  ]
}

/** Truncates the phase names so that the table fits. */
function narrow(rows: readonly (readonly string[])[], width: number): string[] {
  const longest = Math.max(...alignTableRows(rows).map((line) => line.length))
  const names = Math.max(...rows.map(([name = '']) => name.length))
  const room = Math.max(8, names - Math.max(0, longest - width))
  return alignTableRows(rows.map(([name = '', ...figures]) => [truncateToWidth(name, room), ...figures]))
}

function errorsOf({ name, errors }: Phase, width: number): string[] {
  const said = Object.entries(errors).map(([error, often]) => `${formatThousands(often)} × ${error}`)
  return said.length === 0 ? [] : wrapToWidth(`${name}: ${said.join(', ')}`, width, '  ')
}

/** The label of each failover kind, in the order in which they occur after a fault. */
export const failoverKindLabels: { readonly [K in FailoverKind]: string } = {
  'new leader': 'fault to new leaders',
  'next acknowledgement': 'fault to next acknowledgement',
  recovery: 'restart to ready',
  'back in sync': 'restart to all in sync',
  'not in the backup': 'end of backup to disaster',
  'first record restored': 'disaster to first record',
  'all restored': 'disaster to all restored',
}

function ofFailovers({ failovers }: ChaosReport, width: number, paint: TextStyler): string[] {
  const measured = (Object.keys(failoverKindLabels) as FailoverKind[]).flatMap((kind) => {
    const values = failovers.filter(({ what }) => what === kind).map(({ ms }) => ms)
    const distribution = distributionOf(values)
    return distribution === undefined ? [] : [{ kind, values, distribution }]
  })
  if (measured.length === 0) return []
  const rows = alignTableRows([
    ['Failover and recovery', 'count', 'median', 'p90', 'max'],
    ...measured.map(({ kind, distribution: { count: often, median, p90, max } }) => [
      failoverKindLabels[kind],
      formatThousands(often),
      ...[median, p90, max].map(formatPreciseDuration),
    ]),
  ])
  const [head = '', ...lines] = rows
  const widest = Math.max(...rows.map((line) => line.length))
  const room = Math.min(40, width - widest - 4)
  const drawn = lines.map((line, i) => {
    const { values = [], distribution } = measured[i] ?? {}
    if (room < 8 || distribution === undefined) return line
    const bars = sparkline(histogramCounts(values, room, distribution.max))
    return `${line.padEnd(widest)}  ${paint('dim', '│')}${paint('cyan', bars)}${paint('dim', '│')}`
  })
  const scale = room < 8 ? '' : paint('dim', `   0${'max'.padStart(room - 1)}`)
  return [paint('bold', head.padEnd(widest)) + scale, ...drawn]
}

function ofSicknesses({ sicknesses }: ChaosReport, width: number, paint: TextStyler): string[] {
  if (sicknesses === undefined) return []
  const rows = alignTableRows([[...SICKNESS_COLUMNS], ...sicknesses.map(sicknessRow)])
  const [head = '', ...lines] = rows.map((line) => truncateToWidth(line, width))
  const causes = sicknesses.flatMap((result) => wrapToWidth(describeNamedCauses(result), width, '  '))
  return [paint('bold', head), ...lines, ...causes.map((line) => paint('dim', line))]
}

const findingsMax = 5
const recordsMax = 10

function ofAnomaly(group: AnomalyGroup, width: number, paint: TextStyler): string[] {
  const { name, meaning, all, first, places } = group
  const title = `${name} (${formatThousands(all.length)}) in ${summarizeLocations(places)}`
  const records = all.flatMap((anomaly) => anomaly.records)
  const named = records
    .slice(0, recordsMax)
    .map(({ partition, offset, value }) => `${partition}@${offset ?? '?'} ${value}`)
  const more = (total: number, shown: number): string[] =>
    total > shown ? [`and ${formatThousands(total - shown)} more`] : []
  return [
    paint(['bold', 'red'], truncateToWidth(escapeUnprintableText(title), width)),
    ...wrapToWidth(meaning, width, '  '),
    ...all.slice(0, findingsMax).flatMap(({ text }) => wrapToWidth(`– ${text}`, width, '  ')),
    ...more(all.length, findingsMax).map((text) => `  ${text}`),
    ...(named.length === 0
      ? []
      : wrapToWidth(
          `Records (partition@offset value): ${[...named, ...more(records.length, recordsMax)].join(', ')}`,
          width,
          '  ',
        )),
    `  Reproduce: ${escapeUnprintableText(first.reproduce)}`,
  ]
}
