// Draws an SVG bar chart for light and dark pages, with a bar for each system's median and a dot for each round.

import { median } from './figures.ts'

export interface Bar {
  readonly name: string
  readonly values: readonly number[]
}

const WIDTH = 720
const NAME_WIDTH = 190
const VALUE_WIDTH = 80
const ROW = 34
const TOP = 34
const colours = ['#2f7ed8', '#8a8f98', '#b9bdc4']

export function renderBarChart(title: string, bars: readonly Bar[]): string {
  const most = Math.max(...bars.flatMap(({ values }) => values), Number.MIN_VALUE)
  const scale = (WIDTH - NAME_WIDTH - VALUE_WIDTH) / most
  const rows = bars.flatMap(({ name, values }, i) => {
    const y = TOP + i * ROW
    const middle = median(values)
    const end = NAME_WIDTH + middle * scale
    const colour = colours[i % colours.length]
    return [
      `<text x="${NAME_WIDTH - 10}" y="${y + 17}" text-anchor="end">${escapeXml(name)}</text>`,
      `<rect x="${NAME_WIDTH}" y="${y}" width="${(middle * scale).toFixed(1)}" height="24" fill="${colour}"/>`,
      ...values.map(
        (value) =>
          `<circle cx="${(NAME_WIDTH + value * scale).toFixed(1)}" cy="${y + 12}" r="3" fill="none" stroke="#e8590c"/>`,
      ),
      `<text x="${(Math.max(end, NAME_WIDTH + Math.max(...values) * scale) + 8).toFixed(1)}" y="${y + 17}">${rounded(middle)}</text>`,
    ]
  })
  const height = TOP + bars.length * ROW
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" width="${WIDTH}" height="${height}" role="img">`,
    '<style>text { font: 14px sans-serif; fill: #6b7280 }</style>',
    `<text x="${NAME_WIDTH}" y="18">${escapeXml(title)}</text>`,
    ...rows,
    '</svg>',
    '',
  ].join('\n')
}

const rounded = (value: number): string => value.toFixed(value < 10 ? 2 : value < 1000 ? 1 : 0)

export const escapeXml = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
