// The metrics that a benchmark round can report, with their formatting and whether higher or lower is better.

export interface BenchMetricDefinition {
  readonly title: string
  readonly unit: string
  readonly better: 'more' | 'less'
  readonly digits: number
}

const ms = (title: string): BenchMetricDefinition => ({ title, unit: 'ms', better: 'less', digits: 1 })

export const benchMetricDefinitions = {
  megabytesPerSecond: { title: 'produce throughput', unit: 'MB/s', better: 'more', digits: 1 },
  recordsPerSecond: { title: 'produce throughput', unit: 'records/s', better: 'more', digits: 0 },
  neighborRecordsPerSecond: { title: 'throughput of the other work', unit: 'records/s', better: 'more', digits: 0 },
  diskPercent: { title: 'produce throughput relative to the raw disk', unit: '%', better: 'more', digits: 0 },
  readMegabytesPerSecond: { title: 'consume throughput', unit: 'MB/s', better: 'more', digits: 1 },
  readMegabytesPerCpuSecond: { title: 'read efficiency', unit: 'MB per CPU second', better: 'more', digits: 0 },
  deliveredPerSecond: { title: 'delivery throughput', unit: 'records/s', better: 'more', digits: 0 },
  meanMs: { title: 'mean latency', unit: 'ms', better: 'less', digits: 2 },
  p50Ms: ms('p50 latency'),
  p99Ms: ms('p99 latency'),
  bareP50Ms: ms('p50 latency of a bare durable writer in the same rounds'),
  bareP99Ms: ms('p99 latency of a bare durable writer in the same rounds'),
  p999Ms: ms('p99.9 latency'),
  maxMs: ms('longest latency'),
  firstResponseP50Ms: ms('median wait for the first response'),
  firstResponseMaxMs: ms('longest wait for the first response (up to 10 s)'),
  unanswered: { title: 'no response within 10 s', unit: 'producers', better: 'less', digits: 0 },
  steadyP50Ms: ms('p50 latency at a steady rate'),
  steadyP99Ms: ms('p99 latency at a steady rate'),
  higherRateP50Ms: ms('p50 latency at the higher rate'),
  higherRateP99Ms: ms('p99 latency at the higher rate'),
  higherRateCpuUsPerRecord: {
    title: 'broker CPU time at the higher rate',
    unit: 'µs/record',
    better: 'less',
    digits: 2,
  },
  startMs: ms('startup until the first response'),
  createMs: ms('creation until all partitions have leaders'),
  takeoverMs: ms('time without an acknowledgement'),
  coordinatorFailoverMs: ms('time until another coordinator responds'),
  recoveryMs: ms('restart until the first acknowledgement'),
  joinMs: ms('join until every member has its assignment'),
  rebalanceMs: ms('rebalance after one member leaves'),
  rebalanceCpuMs: ms('CPU time of the broker from that leave until the member is back'),
  firstReadP50Ms: ms('median time until a restarted member reads'),
  firstReadMaxMs: ms('longest time until a restarted member reads'),
  pausedMembers: {
    title: 'other members left without a partition during restarts',
    unit: 'members',
    better: 'less',
    digits: 0,
  },
  idleCpuPercent: { title: 'idle CPU', unit: '% of a core', better: 'less', digits: 1 },
  idleMegabytes: { title: 'idle resident memory', unit: 'MB', better: 'less', digits: 0 },
  addedMegabytes: { title: 'added resident memory per broker', unit: 'MB', better: 'less', digits: 0 },
  peakMegabytes: { title: 'peak resident memory of all brokers', unit: 'MB', better: 'less', digits: 0 },
  serverCores: { title: 'broker CPU usage', unit: 'cores', better: 'less', digits: 2 },
  serverCpuSeconds: { title: 'CPU time of all brokers', unit: 's', better: 'less', digits: 1 },
  serverCpuUsPerRecord: { title: 'broker CPU time', unit: 'µs/record', better: 'less', digits: 2 },
  serverCpuUsPerDelivery: { title: 'broker CPU time', unit: 'µs/delivery', better: 'less', digits: 1 },
} satisfies Record<string, BenchMetricDefinition>

export type BenchMetricName = keyof typeof benchMetricDefinitions
export type BenchMetricValues = Readonly<Partial<Record<BenchMetricName, number>>>

export function isBenchMetricName(name: string): name is BenchMetricName {
  return Object.hasOwn(benchMetricDefinitions, name)
}

export function formatBenchMetric(name: BenchMetricName, value: number): string {
  const { digits, unit } = benchMetricDefinitions[name]
  return `${value.toFixed(digits)} ${unit}`
}

/** Returns each value with its title and unit. */
export function formatBenchMetrics(values: BenchMetricValues): string[] {
  return Object.entries(values).flatMap(([name, value]) =>
    isBenchMetricName(name) ? `${benchMetricDefinitions[name].title} ${formatBenchMetric(name, value)}` : [],
  )
}

/** Returns NaN for an empty list. */
export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b)
  const middle = (sorted.length - 1) / 2
  return ((sorted[Math.floor(middle)] ?? NaN) + (sorted[Math.ceil(middle)] ?? NaN)) / 2
}

/** Returns the factor by which `ours` is better. Above 1 is always better, also for metrics where lower is better. */
export function improvementRatio(name: BenchMetricName, ours: number, theirs: number): number {
  return benchMetricDefinitions[name].better === 'more' ? ours / theirs : theirs / ours
}
