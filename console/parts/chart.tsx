// A time series chart drawn by uPlot. The values under the pointer appear above it, and screen readers get a text version.

import { useMemo, useState } from 'preact/hooks'
import type uPlot from 'uplot'
import type { ChartSeries } from '../live/history.ts'
import { yAxisScale } from '../live/scale.ts'
import { formatTimeOfDay } from '../words/format.ts'
import { axisStyle, colourOf, usePlot } from './plot.ts'

export interface Line {
  readonly name: string
  /** The N of the CSS colour variable `--line-N`, from 1 to 7. */
  readonly colour: number
}

export interface ChartProps {
  readonly title: string
  readonly lines: readonly Line[]
  readonly curves: ChartSeries
  readonly format: (value: number | null | undefined) => string
  /** The current value, formatted for the heading. */
  readonly now: string
}

const HEIGHT = 150

export function Chart(props: ChartProps) {
  const [at, setAt] = useState<number | null>(null)
  const { curves, lines, format, title } = props
  const names = lines.map(({ name, colour }) => `${colour}${name}`).join()
  const data = useMemo(() => dataOf(curves), [curves])
  const place = usePlot(names, data, (element) => optionsOf(element, lines, format, setAt))
  const shown = Math.min(at ?? Infinity, curves.times.length - 1)
  const time = at === null ? undefined : curves.times[at]
  const { peak } = useMemo(() => yAxisScale(curves), [curves])
  const known = curves.lines.some((line) => line.some((value) => value !== null))
  return (
    <figure class="chart">
      <figcaption>
        <span class="title">
          {title}
          {peak !== undefined && <small> peak {format(peak)}</small>}
        </span>
        <strong>{props.now}</strong>
      </figcaption>
      <div class="plot" ref={place} role="img" aria-label={`${title} over the last minutes; now ${props.now}`}>
        {!known && <span class="no-data">No data yet</span>}
      </div>
      <div class="legend" aria-hidden="true">
        {lines.map(({ name, colour }, i) => (
          <span key={name}>
            <i class={`line-${colour}`} />
            {name}
            <b>{format(curves.lines[i]?.[shown])}</b>
          </span>
        ))}
        {time !== undefined && <time>{formatTimeOfDay(time * 1000)}</time>}
      </div>
    </figure>
  )
}

/** uPlot would draw a single data point as the start of a whole day, so an empty point is prepended. */
function dataOf({ times, lines }: ChartSeries): uPlot.AlignedData {
  const before = times.length === 1 ? [(times[0] ?? 0) - 1] : []
  return [[...before, ...times], ...lines.map((line): (number | null)[] => [...before.map(() => null), ...line])]
}

function optionsOf(
  element: HTMLElement,
  lines: readonly Line[],
  format: ChartProps['format'],
  onCursor: (index: number | null) => void,
): uPlot.Options {
  const colour = (name: string): string => colourOf(element, name)
  const axis = axisStyle(element)
  return {
    width: element.clientWidth,
    height: HEIGHT,
    legend: { show: false },
    cursor: { y: false, points: { size: 6 }, drag: { x: false, y: false }, sync: { key: 'chronik' } },
    scales: {
      x: { range: (_, from, to) => timeRange(from, to) },
      y: { range: ({ data: [times, ...values] }) => [0, topOf([...times], values)] },
    },
    series: [
      {},
      ...lines.map(({ name, colour: number }) => ({
        label: name,
        stroke: colour(`line-${number}`),
        width: 1.5,
        // An isolated value between gaps has no line, so draw it as a point.
        points: { show: isAlone, size: 4 },
      })),
    ],
    axes: [
      { ...axis, grid: { show: false }, space: 70, size: 24, values: timeLabels },
      {
        ...axis,
        grid: { stroke: colour('grid'), width: 1 },
        space: 36,
        size: 68,
        values: (_, ticks) => ticks.map(format),
      },
    ],
    hooks: { setCursor: [({ cursor }) => onCursor(cursor.idx ?? null)] },
  }
}

function topOf(times: number[], lines: unknown[]): number {
  return yAxisScale({ times, lines: lines as ChartSeries['lines'] }).top * 1.15
}

function isAlone(_: uPlot, __: number, first: number, last: number): boolean {
  return last - first < 2
}

const SECONDS_MIN = 60

/** The x-axis spans at least a minute, so that new curves start at the right edge. uPlot passes null if there is no data. */
function timeRange(from: number | null, to: number | null): [number, number] {
  const end = to ?? Date.now() / 1000
  return [Math.min(from ?? end, end - SECONDS_MIN), end]
}

/** Tick labels include seconds only if the ticks are less than a minute apart. */
function timeLabels(_: uPlot, ticks: number[], __: number, ___: number, step: number): string[] {
  return ticks.map((tick) => formatTimeOfDay(tick * 1000).slice(0, step < 60 ? 8 : 5))
}
