// Shared chart helpers: scales, ticks and compact SVG paths.

import type { ChaosReport, Timeline } from '../report-data.ts'
import { html, type Markup } from './markup.ts'

/** The horizontal extent of a chart's plot area in pixels, and the duration that it covers. */
export interface PlotArea {
  readonly left: number
  readonly right: number
  readonly durationMs: number
}

/** The input of one timeline panel. `y` is the panel's top edge. */
export interface TimelinePanelContext {
  readonly report: ChaosReport
  readonly slices: Timeline
  readonly area: PlotArea
  readonly y: number
}

/** A rendered timeline panel. Its height is 0 if it has nothing to show. */
export interface RenderedTimelinePanel {
  readonly height: number
  readonly drawn: readonly Markup[]
}

export function timeToPlotX({ left, right, durationMs }: PlotArea, ms: number): number {
  const share = durationMs > 0 ? Math.min(1, Math.max(0, ms / durationMs)) : 0
  return left + (right - left) * share
}

export const roundCoordinate = (value: number): number => Math.round(value * 10) / 10

export function polyline(points: readonly (readonly [x: number, y: number])[]): string {
  return points.map(([x, y], i) => `${i === 0 ? 'M' : 'L'}${roundCoordinate(x)} ${roundCoordinate(y)}`).join('')
}

/** Draws rectangles as one path, which is much shorter than one element each. */
export function rectanglesPath(
  list: readonly { readonly x: number; readonly y: number; width: number; height: number }[],
): string {
  return list
    .map(({ x, y, width, height }) => {
      const [w, h] = [roundCoordinate(width), roundCoordinate(height)]
      return `M${roundCoordinate(x)} ${roundCoordinate(y)}h${w}v${h}h-${w}z`
    })
    .join('')
}

const steps = [0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21_600]

/** Tick positions in milliseconds: one at 0, followed by up to `most` evenly spaced ticks. */
export function timeTicks(durationMs: number, most: number): number[] {
  const seconds = durationMs / 1000
  const step = steps.find((step) => seconds / step <= most) ?? Math.ceil(seconds / most)
  const count = Math.floor(seconds / step + 1e-9)
  return Array.from({ length: count + 1 }, (_, i) => i * step * 1000)
}

/** Formats an elapsed time: `0`, `5 s`, `1:30`, `1:05:00`. */
export function formatElapsed(ms: number): string {
  if (ms === 0) return '0'
  if (ms < 60_000) return `${Number((ms / 1000).toFixed(1))} s`
  const seconds = Math.round(ms / 1000)
  const [hours, minutes, rest] = [seconds / 3600, (seconds / 60) % 60, seconds % 60].map(Math.floor)
  const two = (value = 0): string => String(value).padStart(2, '0')
  return hours === 0 ? `${minutes}:${two(rest)}` : `${hours}:${two(minutes)}:${two(rest)}`
}

export function line(className: string, x1: number, y1: number, x2: number, y2: number): Markup {
  return html`<path
    class="${className}"
    d="M${roundCoordinate(x1)} ${roundCoordinate(y1)}L${roundCoordinate(x2)} ${roundCoordinate(y2)}"
  />`
}

export function label(
  text: string,
  at: { readonly x: number; readonly y: number; readonly anchor?: 'middle' | 'end' },
  className?: string,
): Markup {
  const classes = className !== undefined && html` class="${className}"`
  const anchor = at.anchor !== undefined && html` text-anchor="${at.anchor}"`
  return html`<text x="${roundCoordinate(at.x)}" y="${roundCoordinate(at.y)}" ${classes}${anchor}>${text}</text>`
}
