// Draws latency against load as an SVG for light and dark pages, on a logarithmic scale.

import { escapeXml } from '../plot.ts'

export interface LoadPoint {
  readonly percent: number
  readonly label: string
}

/** One value for each load point. */
export interface LatencyCurve {
  readonly name: string
  readonly p50Ms: readonly number[]
  readonly p99Ms: readonly number[]
}

const WIDTH = 720
const HEIGHT = 380
const PLOT = { left: 70, right: 530, top: 30, bottom: 300 }
const COLOURS = ['#2f7ed8', '#e8590c', '#8a8f98']
const TICKS_MS = [-1, 0, 1, 2, 3, 4, 5].flatMap((power) => [1, 2, 5].map((digit) => digit * 10 ** power))

const text = (x: number, y: number, anchor: string, content: string): string =>
  `<text x="${x}" y="${y}" text-anchor="${anchor}">${escapeXml(content)}</text>`

export function renderLatencyChart(points: readonly LoadPoint[], curves: readonly LatencyCurve[]): string {
  const all = curves.flatMap(({ p50Ms, p99Ms }) => [...p50Ms, ...p99Ms])
  const lowMs = TICKS_MS.findLast((ms) => ms <= Math.min(...all))!
  const highMs = TICKS_MS.find((ms) => ms > Math.max(...all))!
  const percentMax = Math.max(...points.map(({ percent }) => percent))
  const xOf = (percent: number): number => Math.round(PLOT.left + ((PLOT.right - PLOT.left) * percent) / percentMax)
  const yOf = (ms: number): number =>
    Math.round(PLOT.bottom - ((PLOT.bottom - PLOT.top) * Math.log(ms / lowMs)) / Math.log(highMs / lowMs))
  const grid = TICKS_MS.filter((ms) => ms >= lowMs && ms <= highMs).flatMap((ms) => [
    `<path d="M${PLOT.left} ${yOf(ms)}H${PLOT.right}" stroke="#8a8f98" stroke-opacity="0.3"/>`,
    text(PLOT.left - 8, yOf(ms) + 5, 'end', `${ms} ms`),
  ])
  const loads = points.flatMap(({ percent, label }) => [
    text(xOf(percent), PLOT.bottom + 22, 'middle', `${percent}%`),
    text(xOf(percent), PLOT.bottom + 40, 'middle', label),
  ])
  const lines = curves.flatMap(({ name, p50Ms, p99Ms }, i) =>
    [p99Ms, p50Ms].flatMap((values, row) => {
      const colour = COLOURS[i % COLOURS.length]
      const style = `fill="none" stroke="${colour}" stroke-width="2"${row === 0 ? ' stroke-dasharray="6 4"' : ''}`
      const places = values.map((ms, at) => [xOf(points[at]!.percent), yOf(ms)])
      const legendY = PLOT.top + 24 * (2 * i + row)
      return [
        `<polyline points="${places.join(' ')}" ${style}/>`,
        ...places.map(([x, y]) => `<circle cx="${x}" cy="${y}" r="3" fill="${colour}"/>`),
        `<path d="M${PLOT.right + 20} ${legendY}h26" ${style}/>`,
        text(PLOT.right + 54, legendY + 5, 'start', `${name}, ${row === 0 ? 'p99' : 'p50'}`),
      ]
    }),
  )
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${HEIGHT}" width="${WIDTH}" height="${HEIGHT}" role="img">`,
    '<style>text { font: 14px sans-serif; fill: #6b7280 }</style>',
    ...grid,
    ...loads,
    text((PLOT.left + PLOT.right) / 2, PLOT.bottom + 66, 'middle', 'load: share of the capacity, and records/s'),
    ...lines,
    '</svg>',
    '',
  ].join('\n')
}
