// The metrics of a machine's shards on one page. Each shard renders its own series, and the shard that serves HTTP
// merges them by family, because the text format allows each family only once.

import type { Metrics } from '#foundation/base/metrics/registry.ts'
import { metricFamilyLines, lineMatchesSeriesFilter, type SeriesFilter } from '#foundation/base/metrics/text-format.ts'
import type { Timers } from '#foundation/env/env.ts'

/** One shard's rendered metrics. Maps a family's HELP and TYPE lines to its series, in chunks of complete lines. */
export type ShardMetricsPage = ReadonlyMap<string, readonly string[]>

export interface ShardHealth {
  readonly index: number
  readonly isUp: boolean
  readonly restarts: number
}

export interface ShardMetrics {
  readonly index: number
  /** The health of all shards. Empty except on the shard that serves HTTP. */
  health(): readonly ShardHealth[]
  /** Never rejects: a shard that does not respond in time is left out. */
  pagesOfOthers(): Promise<readonly ShardMetricsPage[]>
}

const PIECE_CHARACTERS = 8 * 1024

export function declareShardMetrics(metrics: Metrics, shard: ShardMetrics | undefined): void {
  const labels = ['shard']
  const each = (value: (health: ShardHealth) => number) => () =>
    (shard?.health() ?? []).map((health) => ({ labels: [String(health.index)], value: value(health) }))
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_shard_up',
      help: 'Whether the shard has started and responds to its supervisor: 1 or 0; only with --shards',
      labels,
    },
    each(({ isUp }) => (isUp ? 1 : 0)),
  )
  metrics.readEach(
    'counter',
    {
      name: 'chronik_shard_restarts_total',
      help: 'Restarts of the shard by its supervisor; only with --shards',
      labels,
    },
    each(({ restarts }) => restarts),
  )
}

/** Labels every series with the shard. Yields to the event loop after each piece. */
export async function renderShardMetrics(metrics: Metrics, index: number, timers: Timers): Promise<ShardMetricsPage> {
  await metrics.refresh()
  const page = new Map<string, string[]>()
  for (const family of metrics.families()) {
    const extra = family.labels.includes('shard') ? [] : [`shard="${index}"`]
    const pieces: string[] = []
    let piece = ''
    for (const lines of metricFamilyLines(family, undefined, extra)) {
      if (lines.startsWith('#')) page.set(lines, pieces)
      else piece += lines
      if (lines !== '' && piece.length < PIECE_CHARACTERS) continue
      pieces.push(piece)
      piece = ''
      await new Promise<void>((resolve) => void timers.soon(resolve))
    }
    pieces.push(piece)
  }
  return page
}

export function* mergeShardMetricsPages(pages: readonly ShardMetricsPage[], shows?: SeriesFilter): Iterable<string> {
  const headers = new Set(pages.flatMap((page) => [...page.keys()]))
  let text = ''
  let seen = 0
  for (const header of [...headers].toSorted()) {
    text += header
    for (const piece of pages.flatMap((page) => page.get(header) ?? [])) {
      text += shows
        ? piece.replaceAll(/[^\n]*\n/g, (line) => (lineMatchesSeriesFilter(line, shows) ? line : ''))
        : piece
      seen += piece.length
      if (seen < PIECE_CHARACTERS) continue
      yield text
      text = ''
      seen = 0
    }
  }
  yield text
}
