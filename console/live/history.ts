// Each node's statistics of the last few minutes, and the chart curves derived from them. Counters are cumulative since
// the node started, so charts show their rate of increase.

import type { NodeStats, StatsHistory, LiveNodeStats } from '../api/types.ts'

/** Samples of each node, oldest first. */
export type StatsByNode = ReadonlyMap<number, readonly NodeStats[]>

/** Chart data: each line has one value per entry of `times`, or null where the value is unknown. */
export interface ChartSeries {
  /** Unix time in seconds. */
  readonly times: readonly number[]
  readonly lines: readonly (readonly (number | null)[])[]
}

export const CHART_STEP_SECONDS = 5
/** Samples that are further apart than this are not interpolated and leave a gap. */
const GAP_SECONDS_MAX = 15

export function statsByNode({ nodes }: StatsHistory): StatsByNode {
  return new Map(nodes.map(({ nodeId, samples }) => [nodeId, samples]))
}

export function appendStatsSamples(
  history: StatsByNode,
  samples: readonly NodeStats[],
  keepSeconds: number,
): StatsByNode {
  const next = new Map(history)
  for (const sample of samples) {
    const oldestMs = sample.atMs - keepSeconds * 1000
    const before = (next.get(sample.nodeId) ?? []).filter(({ atMs }) => atMs >= oldestMs)
    next.set(sample.nodeId, [...before, sample])
  }
  return next
}

/** The newest sample of a node, if it is up. */
export function latestSample(history: StatsByNode, nodeId: number): LiveNodeStats | undefined {
  const sample = history.get(nodeId)?.at(-1)
  return sample?.up === true ? sample : undefined
}

/** The per-second rate of a counter, with one line per node. */
export function rateSeries(
  history: StatsByNode,
  nodes: readonly number[],
  counter: (sample: LiveNodeStats) => number,
): ChartSeries {
  return curves(history, nodes, (samples, second) => rateAt(samples, second, counter))
}

function rateAt(
  samples: readonly NodeStats[],
  second: number,
  counter: (sample: LiveNodeStats) => number,
): number | null {
  const before = countAt(samples, second - CHART_STEP_SECONDS, counter)
  const after = countAt(samples, second, counter)
  // A counter that decreased means that the node restarted.
  if (before === null || after === null || after < before) return null
  return (after - before) / CHART_STEP_SECONDS
}

/** The per-second rate of a node's counter over the last step of its own samples. */
export function latestRate(
  history: StatsByNode,
  nodeId: number,
  counter: (sample: LiveNodeStats) => number,
): number | null {
  const samples = history.get(nodeId) ?? []
  const second = Math.floor((samples.at(-1)?.atMs ?? 0) / 1000 / CHART_STEP_SECONDS) * CHART_STEP_SECONDS
  return rateAt(samples, second, counter)
}

/** Like `rateSeries`, with one line for the sum of each group of nodes. It is unknown only if all of its nodes' rates are. */
export function summedRateSeries(
  history: StatsByNode,
  groups: readonly (readonly number[])[],
  counter: (sample: LiveNodeStats) => number,
): ChartSeries {
  const { times: seconds, lines } = rateSeries(history, groups.flat(), counter)
  const left = [...lines]
  const sumAt = (own: ChartSeries['lines'], at: number): number | null =>
    own.reduce<number | null>((sum, line) => (line[at] === null ? sum : (sum ?? 0) + line[at]!), null)
  return {
    times: seconds,
    lines: groups.map(({ length }) => left.splice(0, length)).map((own) => seconds.map((_, at) => sumAt(own, at))),
  }
}

/** The maximum across all nodes of a gauge such as latency, with one line for each of `values`. */
export function maxSeries(
  history: StatsByNode,
  values: readonly ((sample: LiveNodeStats) => number | null)[],
): ChartSeries {
  const nodes = [...history.keys()]
  const lines = values.map((value) => {
    const each = curves(history, nodes, (samples, second) => {
      const sample = samples[firstAtOrAfter(samples, second * 1000 + 1) - 1]
      return sample?.up === true && second * 1000 - sample.atMs < GAP_SECONDS_MAX * 1000 ? value(sample) : null
    })
    return each.times.map((_, i) => {
      const known = each.lines.flatMap((line) => line[i] ?? [])
      return known.length === 0 ? null : Math.max(...known)
    })
  })
  return { times: times(history), lines }
}

function curves(
  history: StatsByNode,
  nodes: readonly number[],
  at: (samples: readonly NodeStats[], second: number) => number | null,
): ChartSeries {
  const seconds = times(history)
  return {
    times: seconds,
    lines: nodes.map((nodeId) => {
      const samples = history.get(nodeId) ?? []
      return seconds.map((second) => at(samples, second))
    }),
  }
}

/** The chart's time points, aligned to multiples of the step so that curves do not jitter as they scroll. */
function times(history: StatsByNode): number[] {
  const all = [...history.values()]
  const first = Math.min(...all.map((samples) => samples[0]?.atMs ?? Infinity)) / 1000
  const ends = all.map((samples) => (samples.at(-1)?.atMs ?? -Infinity) / 1000)
  const newest = Math.max(...ends)
  // Nodes are sampled at different times, so the curves end at the last time that all reporting nodes cover.
  const last = Math.min(...ends.filter((end) => end > newest - GAP_SECONDS_MAX))
  const seconds: number[] = []
  if (!Number.isFinite(first) || !Number.isFinite(last)) return seconds
  const start = Math.ceil(first / CHART_STEP_SECONDS) * CHART_STEP_SECONDS + CHART_STEP_SECONDS
  for (let second = start; second <= last; second += CHART_STEP_SECONDS) seconds.push(second)
  return seconds
}

/** The counter's value at `second`, interpolated linearly between two samples. */
function countAt(
  samples: readonly NodeStats[],
  second: number,
  counter: (sample: LiveNodeStats) => number,
): number | null {
  const ms = second * 1000
  const index = firstAtOrAfter(samples, ms)
  const after = samples[index]
  if (after?.up !== true) return null
  if (after.atMs === ms) return counter(after)
  const before = samples[index - 1]
  if (before?.up !== true || after.atMs - before.atMs > GAP_SECONDS_MAX * 1000) return null
  const [low, high] = [counter(before), counter(after)]
  if (high < low) return null
  return low + ((high - low) * (ms - before.atMs)) / (after.atMs - before.atMs)
}

function firstAtOrAfter(samples: readonly NodeStats[], ms: number): number {
  let [low, high] = [0, samples.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if ((samples[middle]?.atMs ?? Infinity) < ms) low = middle + 1
    else high = middle
  }
  return low
}
