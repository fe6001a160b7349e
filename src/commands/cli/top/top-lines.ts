// Lays out the tables of `chronik top`, for a pipe or fitted to a terminal. Clients choose their ids, so every name
// is escaped before it is measured.

import displayWidth from 'fast-string-width'
import { bytesText } from '#foundation/base/text/amounts.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import type { OperationResponse } from '#node/admin/api/operation.ts'
import type { Operations } from '#node/admin/api/operations.ts'
import type { Terminal } from '#commands/cli-common/terminal/screen-frame.ts'

export type TopReport = OperationResponse<Operations['top']>

/** Names may be shortened to fit, and figures may not. The first row of a table is its heading. */
interface Row {
  readonly names: readonly string[]
  readonly figures: readonly string[]
}

/** For a cluster with shards. If `shards` is set, the first table lists the busiest shards instead of the machines. */
export interface TopView {
  readonly shards?: { readonly limit: number; readonly sort: 'bytes' | 'records' }
}

const GAP = '  '
/** The width of output that is not live. `--json` has the full names. */
const PRINTED_WIDTH = 120
const NAME_WIDTH_MIN = 5
/** That of `999.9 MB`, so that the columns stay in place between updates. */
const FIGURE_WIDTH_MIN = 8
const RATE_TITLES = ['BYTES IN', 'RECORDS IN', 'BYTES OUT', 'RECORDS OUT']

const byteRate = (rate: number): string => (rate < 1000 ? `${Math.ceil(rate)} B` : bytesText(rate))
const recordRate = (rate: number): string => rate.toLocaleString('en-US', { maximumFractionDigits: rate < 10 ? 1 : 0 })
const sumOf = (numbers: readonly number[]): number => numbers.reduce((sum, number) => sum + number, 0)

export function topLines(report: TopReport, view: TopView = {}): string[] {
  return [
    ...summaryOf(report, ''),
    ...tablesOf(report, view).flatMap((table) => ['', ...tableLines(table, PRINTED_WIDTH)]),
  ]
}

/** An error replaces the tables, so that old rates are not taken for current ones. */
export function topScreen(
  update: TopReport | Error,
  terminal: Pick<Terminal, 'size' | 'colour'>,
  view: TopView = {},
): string[] {
  const { columns, rows } = terminal.size()
  // A character in the last column would be erased with the rest of its line.
  const width = columns - 1
  const fit = (line: string): string => shorten(escapeControlCharacters(line), width)
  if (update instanceof Error) return ['No node responds. Retrying; Ctrl-C quits.', update.message].map(fit)
  const head = [...summaryOf(update, ' Ctrl-C quits.'), ...update.warnings.map((warning) => `${warning}.`)]
  const tables = tablesOf(update, view)
  const fullHeights = tables.map((table) => table.length)
  const heights = shrinkLargest(fullHeights, { sumMax: rows - 1 - head.length - tables.length, sizeMin: 2 })
  const body = tables.flatMap((table, i) => {
    const [heading = '', ...lines] = tableLines(table.slice(0, heights[i]), width).map(fit)
    return ['', terminal.colour ? `\x1b[1m${heading}\x1b[0m` : heading, ...lines]
  })
  return [...head.map(fit), ...body]
}

function summaryOf({ total, topics, windowSeconds }: TopReport, hint: string): string[] {
  const [bytesIn, recordsIn, bytesOut, recordsOut] = figuresOf(total)
  return [
    `Per second, averaged over the last ${windowSeconds} s.${hint}`,
    topics.length === 0
      ? 'No traffic.'
      : `In: ${bytesIn}, ${recordsIn} records. Out: ${bytesOut}, ${recordsOut} records.`,
  ]
}

const figuresOf = (rates: TopReport['total']): string[] => [
  byteRate(rates.bytesInPerSecond),
  recordRate(rates.recordsInPerSecond),
  byteRate(rates.bytesOutPerSecond),
  recordRate(rates.recordsOutPerSecond),
]

function machineTable({ machines = [] }: TopReport, { shards }: TopView): Row[] {
  if (shards === undefined) {
    const rows = machines.map((row) => ({
      names: [row.machine, `node ${row.shards[0]?.nodeId}`],
      figures: figuresOf(row),
    }))
    return [{ names: ['MACHINE', 'BUSIEST SHARD'], figures: RATE_TITLES }, ...rows]
  }
  const weigh = (rates: TopReport['total']): number =>
    rates[`${shards.sort}InPerSecond`] + rates[`${shards.sort}OutPerSecond`]
  const rows = machines
    .flatMap((row) => row.shards.map((shard) => ({ ...shard, machine: row.machine })))
    .sort((a, b) => weigh(b) - weigh(a))
    .slice(0, shards.limit)
    .map((row) => ({ names: [`node ${row.nodeId}`, row.machine], figures: figuresOf(row) }))
  return [{ names: ['SHARD', 'MACHINE'], figures: RATE_TITLES }, ...rows]
}

function tablesOf(report: TopReport, view: TopView): Row[][] {
  const { topics, partitions, producers, consumers } = report
  const topicRows = topics.map((row) => ({ names: [row.topic], figures: figuresOf(row) }))
  const partitionRows = partitions.map((row) => ({ names: [`${row.topic}-${row.partition}`], figures: figuresOf(row) }))
  return [
    topics.length === 0 ? [] : machineTable(report, view),
    [{ names: ['TOPIC'], figures: RATE_TITLES }, ...topicRows],
    [{ names: ['PARTITION'], figures: RATE_TITLES }, ...partitionRows],
    [{ names: ['PRODUCER', 'USER', 'TOPIC'], figures: ['BYTES', 'RECORDS'] }, ...producers.map(clientRow)],
    [{ names: ['CONSUMER', 'USER', 'TOPIC'], figures: ['BYTES', 'RECORDS'] }, ...consumers.map(clientRow)],
  ].filter((table) => table.length > 1)
}

function clientRow(client: TopReport['producers'][number]): Row {
  const topics = client.topicCount > 1 ? `${client.topic} +${client.topicCount - 1}` : client.topic
  return {
    names: [client.clientId || '(empty)', client.user, topics].map(escapeControlCharacters),
    figures: [byteRate(client.bytesPerSecond), recordRate(client.recordsPerSecond)],
  }
}

function tableLines(table: readonly Row[], width: number): string[] {
  const widthsOf = (cells: keyof Row): number[] =>
    table[0]![cells].map((_, column) => Math.max(...table.map((row) => displayWidth(row[cells][column]!))))
  const figureWidths = widthsOf('figures').map((widest) => Math.max(widest, FIGURE_WIDTH_MIN))
  const gaps = GAP.length * (table[0]!.names.length + figureWidths.length - 1)
  const sumMax = width - gaps - sumOf(figureWidths)
  const nameWidths = shrinkLargest(widthsOf('names'), { sumMax, sizeMin: NAME_WIDTH_MIN })
  const nameCell = (name: string, column: number): string => {
    const shown = shorten(name, nameWidths[column]!)
    return shown + ' '.repeat(nameWidths[column]! - displayWidth(shown))
  }
  return table.map(({ names, figures }) =>
    [...names.map(nameCell), ...figures.map((figure, column) => figure.padStart(figureWidths[column]!))].join(GAP),
  )
}

/** Takes from the largest sizes until their sum fits, or none is above the minimum. */
function shrinkLargest(sizes: readonly number[], limits: { sumMax: number; sizeMin: number }): number[] {
  const shrunk = [...sizes]
  while (sumOf(shrunk) > limits.sumMax && Math.max(...shrunk) > limits.sizeMin) {
    shrunk[shrunk.indexOf(Math.max(...shrunk))]!--
  }
  return shrunk
}

/** Cuts out the middle, because partitions and the instances of an application differ at the end of their names. */
function shorten(text: string, width: number): string {
  let excess = displayWidth(text) - width
  if (excess <= 0) return text
  const characters = Array.from(text)
  while (excess >= 0 && characters.length > 0) excess -= displayWidth(characters.splice(characters.length >> 1, 1)[0]!)
  return characters.toSpliced((characters.length + 1) >> 1, 0, '…').join('')
}
