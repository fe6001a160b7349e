// Markdown tables that put the median and range of several systems side by side.

import { type BenchMetricName, benchMetricDefinitions, improvementRatio, median } from './figures.ts'
import { benchMetricValuesOf, type BenchRound } from './results.ts'

type Rounds = readonly Pick<BenchRound, 'figures'>[]

/** Rounds to three significant digits, which is more than the rounds agree on. */
const formatNumber = (value: number): string => value.toLocaleString('en', { maximumSignificantDigits: 3 })

export function formatSpread(values: readonly number[]): string {
  if (values.length === 0) return ''
  const [least, most] = [Math.min(...values), Math.max(...values)].map(formatNumber)
  const middle = formatNumber(median(values))
  return least === most ? middle : `${middle} (${least}–${most})`
}

/** Compares the first system with each of the others. A ratio above 1 means that the first is better, and a bold one that it is worse. */
export function comparisonRow(workload: string, metric: BenchMetricName, systems: readonly Rounds[]): string[] {
  const { title, unit } = benchMetricDefinitions[metric]
  const values = systems.map((rounds) => benchMetricValuesOf(rounds, metric))
  const [ours = NaN, ...others] = values.map(median)
  const ratios = others.map((theirs) => {
    const ratio = improvementRatio(metric, ours, theirs)
    if (!Number.isFinite(ratio)) return ''
    return ratio < 1 ? `**${ratio.toFixed(2)}**` : ratio.toFixed(ratio < 10 ? 2 : 0)
  })
  return [workload, `${title}, ${unit}`, ...values.map(formatSpread), ...ratios]
}

export function comparisonTable(systemTitles: readonly string[], rows: readonly (readonly string[])[]): string {
  const others = systemTitles.slice(1)
  const ratioTitles = others.map((title) => (others.length === 1 ? 'Ratio' : `Ratio to ${title}`))
  return markdownTable(['Workload', 'Measurement'], [...systemTitles, ...ratioTitles], rows)
}

/** The text columns come first, and the numeric ones are aligned to the right. */
export function markdownTable(
  text: readonly string[],
  numeric: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`
  const rule = `|${[...text.map(() => '---'), ...numeric.map(() => '--:')].join('|')}|`
  return [line([...text, ...numeric]), rule, ...rows.map(line)].join('\n')
}
