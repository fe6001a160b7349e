// What the bench can say of a round: every figure, how it is written and which way is better.

export interface FigureKind {
  readonly title: string
  readonly unit: string
  readonly better: 'more' | 'less'
  readonly digits: number
}

const ms = (title: string): FigureKind => ({ title, unit: 'ms', better: 'less', digits: 1 })

export const figureKinds = {
  megabytesPerSecond: { title: 'acknowledged', unit: 'MB/s', better: 'more', digits: 1 },
  recordsPerSecond: { title: 'acknowledged', unit: 'records/s', better: 'more', digits: 0 },
  diskPercent: {
    title: 'acknowledged, of what the disk alone takes',
    unit: '%',
    better: 'more',
    digits: 0,
  },
  readMegabytesPerSecond: { title: 'read', unit: 'MB/s', better: 'more', digits: 1 },
  givenUp: {
    title: 'given up, so that the latencies are the least that they can be',
    unit: 'records',
    better: 'less',
    digits: 0,
  },
  meanMs: { title: 'mean latency', unit: 'ms', better: 'less', digits: 2 },
  p50Ms: ms('median latency'),
  p99Ms: ms('99th percentile'),
  p999Ms: ms('99.9th percentile'),
  startMs: ms('start to the first answer'),
  createMs: ms('creation until all partitions are led'),
  takeoverMs: ms('time without an acknowledgement'),
  recoveryMs: ms('start to the first acknowledgement'),
  joinMs: ms('until every member has its partitions'),
  rebalanceMs: ms('until every member has them again'),
  idleCpuPercent: { title: 'idle, of a core', unit: '%', better: 'less', digits: 1 },
  idleMegabytes: { title: 'idle, resident', unit: 'MB', better: 'less', digits: 0 },
  peakMegabytes: { title: 'peak resident, all servers', unit: 'MB', better: 'less', digits: 0 },
  serverCpuSeconds: { title: 'processor time, all servers', unit: 's', better: 'less', digits: 1 },
  serverCpuUsPerRecord: {
    title: 'processor time of the servers',
    unit: 'µs/record',
    better: 'less',
    digits: 2,
  },
} satisfies Record<string, FigureKind>

export type FigureName = keyof typeof figureKinds
export type Figures = Readonly<Partial<Record<FigureName, number>>>

export function isFigure(name: string): name is FigureName {
  return Object.hasOwn(figureKinds, name)
}

export function figureText(name: FigureName, value: number): string {
  const { digits, unit } = figureKinds[name]
  return `${value.toFixed(digits)} ${unit}`
}

/** NaN of nothing. */
export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b)
  const middle = (sorted.length - 1) / 2
  return ((sorted[Math.floor(middle)] ?? NaN) + (sorted[Math.ceil(middle)] ?? NaN)) / 2
}

/** How many times better `ours` is, whichever way is better. */
export function ratioOf(name: FigureName, ours: number, theirs: number): number {
  return figureKinds[name].better === 'more' ? ours / theirs : theirs / ours
}
