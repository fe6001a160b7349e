// Renders metrics in the Prometheus text format, version 0.0.4 (prometheus.io/docs/instrumenting/exposition_formats).
// The output is generated in chunks, so that the caller controls how much work is done at a time.

import type { HistogramSnapshot } from './histogram.ts'
import type { MetricFamily, Metrics } from './registry.ts'

export const PROMETHEUS_CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

const PAUSE = ''

/** A series is included only if the filter returns true for all of its labels. */
export type SeriesFilter = (label: string, value: string) => boolean

/**
 * Yields the metrics page in chunks of whole lines, each at most slightly longer than `characters`. Some chunks may be
 * empty.
 */
export function* renderPrometheusText(metrics: Metrics, characters: number, shows?: SeriesFilter): Iterable<string> {
  // `join` makes a flat string. Concatenation would keep every line's parts alive until the page is written.
  let piece: string[] = []
  let length = 0
  for (const family of metrics.families()) {
    for (const lines of metricFamilyLines(family, shows)) {
      piece.push(lines)
      length += lines.length
      if (lines !== PAUSE && length < characters) continue
      yield piece.join('')
      piece = []
      length = 0
    }
  }
  yield piece.join('')
}

/**
 * Yields a family's header and the lines of each series, plus an empty string wherever the caller may pause. A family
 * without series is omitted. `extra` holds rendered labels to add to every series.
 */
export function* metricFamilyLines(
  family: MetricFamily,
  shows: SeriesFilter | undefined,
  extra: readonly string[] = [],
): Iterable<string> {
  const { name, help, type } = family
  const openings = family.labels.map((label, i) => `${i === 0 ? '' : ','}${label}="`)
  const extraPairs = extra.join(',')
  let begun = false
  for (const series of family.series()) {
    if (series === undefined) {
      yield PAUSE
      continue
    }
    const { labels, value } = series
    // Skip empty labelled histograms, because most APIs are never used and each histogram takes many lines.
    if (labels.length > 0 && typeof value !== 'number' && value.count === 0) continue
    if (shows !== undefined && !labels.every((label, i) => shows(family.labels[i]!, label))) continue
    if (!begun) yield `# HELP ${name} ${escapeHelp(help)}\n# TYPE ${name} ${type}\n`
    begun = true
    let pairs = ''
    for (let i = 0; i < labels.length; i++) pairs += `${openings[i]}${escapeLabel(labels[i]!)}"`
    if (extraPairs !== '') pairs += pairs === '' ? extraPairs : `,${extraPairs}`
    if (typeof value === 'number') yield `${name}${braced(pairs)} ${numberText(value)}\n`
    else yield histogramLines(name, pairs, value)
  }
}

export function lineMatchesSeriesFilter(line: string, shows: SeriesFilter): boolean {
  return [...line.matchAll(/[{,](\w+)="((?:[^"\\]|\\.)*)"/g)].every(([, label = '', escaped = '']) => {
    const value = escaped.replaceAll(/\\(.)/g, (_, character: string) => (character === 'n' ? '\n' : character))
    return shows(label, value)
  })
}

function histogramLines(name: string, pairs: string, observed: HistogramSnapshot): string {
  const { buckets, counts, sum } = observed
  const before = pairs === '' ? '' : `${pairs},`
  let text = ''
  let below = 0
  let next = 0
  for (const index of buckets.shown) {
    for (; next <= index; next++) below += counts[next]!
    text += `${name}_bucket{${before}le="${buckets.bounds[index]}"} ${below}\n`
  }
  for (; next < counts.length; next++) below += counts[next]!
  text += `${name}_bucket{${before}le="+Inf"} ${below}\n`
  return `${text}${name}_sum${braced(pairs)} ${numberText(sum)}\n${name}_count${braced(pairs)} ${below}\n`
}

const braced = (pairs: string): string => (pairs === '' ? '' : `{${pairs}}`)

function numberText(value: number): string {
  if (Number.isFinite(value)) return String(value)
  if (Number.isNaN(value)) return 'NaN'
  return value > 0 ? '+Inf' : '-Inf'
}

const escapeHelp = (text: string): string => text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')

function escapeLabel(text: string): string {
  if (!/[\\\n"]/.test(text)) return text
  return escapeHelp(text).replaceAll('"', '\\"')
}
