// Faults in the timeline: a band for as long as each lasts, and labels where there is room for them.

import type { Fault } from '../report-data.ts'
import { html, type Markup } from './markup.ts'
import { boxes, clock, digits, label, line, xOf, type Area } from './plot.ts'

/** These happen at one moment; the others last until they are taken back. */
const momentary: ReadonlySet<Fault['kind']> = new Set(['corruption', 'command'])

export function endOf({ kind, fromMs, toMs }: Fault, durationMs: number): number {
  return toMs ?? (momentary.has(kind) ? fromMs : durationMs)
}

interface Extent {
  readonly top: number
  readonly bottom: number
}

/** With less room than this for each fault, in pixels, bands would hide what they are to explain. */
const roomMin = 22
const stripHeight = 10

/** Bands behind everything or, where there are very many, marks in a strip at the top. */
export function faultBands(faults: readonly Fault[], area: Area, extent: Extent): Markup[] {
  const dense = isDense(faults, area)
  const { top } = extent
  const bottom = dense ? top : extent.bottom
  const from = dense ? top - stripHeight : top
  const bands = faults.map((fault) => {
    const x = xOf(area, fault.fromMs)
    const width = Math.max(1, xOf(area, endOf(fault, area.durationMs)) - x)
    const until = fault.toMs === null ? '' : ` to ${clock(fault.toMs)}`
    const box = boxes([{ x, y: from, width, height: bottom - from }])
    const when = `${clock(fault.fromMs)}${until}`
    return html`<path class="${dense ? 'mark' : 'fault'}" d="${box}">
      <title>${fault.text}, ${when}</title>
    </path>`
  })
  if (dense) return [label('faults', { x: area.left - 8, y: top, anchor: 'end' }), ...bands]
  const edges = [...new Set(faults.map(({ fromMs }) => digits(xOf(area, fromMs))))]
  return [...bands, ...edges.map((x) => line('fault-edge', x, top, x, bottom))]
}

function isDense(faults: readonly Fault[], { left, right }: Area): boolean {
  return faults.length * roomMin > right - left
}

const rowHeight = 15
const rowsMax = 3
/** Of a character, about; labels are short. */
const characterWidth = 6.4

/** Each label begins where its fault does, in the first row that has room. Without room it is left out: the table has all. */
export function faultLabels(
  faults: readonly Fault[],
  area: Area,
): { readonly height: number; readonly drawn: Markup[] } {
  if (isDense(faults, area)) return { height: stripHeight + 2, drawn: [] }
  const endsAt = Array.from({ length: rowsMax }, () => -Infinity)
  const placed = faults.flatMap(({ text, fromMs }) => {
    const width = text.length * characterWidth
    const begin = Math.max(area.left, Math.min(xOf(area, fromMs), area.right - width))
    const row = endsAt.findIndex((end) => end + 8 <= begin)
    if (row < 0) return []
    endsAt[row] = begin + width
    return [{ text, x: begin, row }]
  })
  const rows = Math.max(0, ...placed.map(({ row }) => row + 1))
  const drawn = placed.map(({ text, x, row }) => label(text, { x, y: (rows - row) * rowHeight - 3 }, 'fault-label'))
  return { height: rows * rowHeight + 2, drawn }
}
