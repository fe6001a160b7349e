// Records as a file: JSON lines, which `chronik produce` reads, and CSV, which is safe to open in a spreadsheet.

import { csvTextCell, csvUntypedCell, csvValueCell } from '#foundation/base/text/csv-cell.ts'
import type { KeyOrValueData, RecordRow } from '../api/types.ts'
import { bytesOf } from './data.ts'
import { DEFAULT_FIELDS, type FieldCell, fieldCells, formatFieldList } from './record-fields.ts'

type Part = 'key' | 'value'

/** Removes the decoded key and value from a record, so that the export contains the raw bytes. */
export function withoutDecodedFields({ keyDecoded: _key, valueDecoded: _value, ...raw }: RecordRow): RecordRow {
  return raw
}

/** Formats records like `chronik consume --json --decode`, so that `chronik produce --json` can read them. */
export function jsonLines(topic: string, records: readonly RecordRow[]): string[] {
  return records.map((record) => {
    const { partition, offset, timestampMs: timestamp, exactTimestamp, headers } = record
    const members = [
      membersOf({ topic, partition, offset, timestamp, exactTimestamp }),
      partMembers(record, 'key'),
      partMembers(record, 'value'),
      ...(headers.length === 0 ? [] : [membersOf(headersField(headers))]),
    ]
    return `{${members.join()}}\n`
  })
}

const membersOf = (object: object): string => JSON.stringify(object).slice(1, -1)

/**
 * Formats a key or value as JSON members. Decoded JSON is inserted without reparsing, so large numbers keep their
 * precision.
 */
function partMembers(record: RecordRow, part: Part): string {
  const { json, error, format, id, guid, type, message } = record[`${part}Decoded`] ?? {}
  if (json === undefined) {
    return membersOf({ ...contentField(part, record[part]), [`${part}Error`]: error })
  }
  const about =
    format === undefined ? { [`${part}Schema`]: { id, guid, type, message } } : { [`${part}Format`]: format }
  return `"${part}":${json},${membersOf(about)}`
}

function contentField(name: string, data: KeyOrValueData): Readonly<Record<string, string | null>> {
  if (data === null) return { [name]: null }
  return 'text' in data ? { [name]: data.text } : { [`${name}Base64`]: data.base64 }
}

/**
 * Exports headers as a list of pairs to preserve order and duplicates. If any value is binary, all values are base64.
 */
function headersField(headers: RecordRow['headers']): object {
  if (headers.length === 0) return {}
  const isText = headers.every(({ value }) => value === null || 'text' in value)
  const pairs = headers.map(({ key, value }) => [
    key,
    value === null ? null : isText && 'text' in value ? value.text : base64Of(value),
  ])
  const hasBinaryName = headers.some(({ keyBase64 }) => keyBase64 !== undefined)
  return {
    [isText ? 'headers' : 'headersBase64']: pairs,
    ...(hasBinaryName && {
      headerNamesBase64: headers.map(({ key, keyBase64 }) => keyBase64 ?? base64Of({ text: key })),
    }),
  }
}

function base64Of(data: NonNullable<KeyOrValueData>): string {
  if ('base64' in data) return data.base64
  return btoa(Array.from(bytesOf(data), (byte) => String.fromCharCode(byte)).join(''))
}

const PLACE_COLUMNS = ['topic', 'partition', 'offset', 'timestamp']
const WHOLE_COLUMNS = ['key', 'value', 'headers', 'key_encoding', 'value_encoding']
/** Without a BOM, Excel does not read the file as UTF-8. */
export const BYTE_ORDER_MARK = '\ufeff'

/**
 * Formats records as RFC 4180 CSV, with a column for each of the chosen fields. With the default fields, the records are
 * whole, and the encoding columns hold `text`, `base64`, `null`, `json` (decoded by a schema) or a format name.
 */
export function csvLines(topic: string, records: readonly RecordRow[], fields = DEFAULT_FIELDS): string[] {
  const isWhole = formatFieldList(fields) === ''
  const columns = [...PLACE_COLUMNS, ...(isWhole ? WHOLE_COLUMNS : fields.map(csvTextCell))]
  const rows = records.map((record) => [
    csvUntypedCell(topic),
    record.partition,
    record.offset,
    timeCell(record),
    ...(isWhole ? wholeCells(record) : fieldCells(record, fields).map(chosenCell)),
  ])
  return [`${BYTE_ORDER_MARK}${columns.join()}\r\n`, ...rows.map((cells) => `${cells.join()}\r\n`)]
}

function wholeCells(record: RecordRow): string[] {
  const [key, value] = [cellOf(record, 'key'), cellOf(record, 'value')]
  const headers = record.headers.length === 0 ? '' : JSON.stringify(headersField(record.headers))
  return [contentCell(key), contentCell(value), csvTextCell(headers), key.encoding, value.encoding]
}

/** A field that is absent or null is an empty cell without quotes. */
function chosenCell(cell: FieldCell): string {
  if ('note' in cell) return ''
  return csvUntypedCell('text' in cell.data ? cell.data.text : cell.data.base64)
}

function cellOf(record: RecordRow, part: Part): { readonly content: string; readonly encoding: string } {
  const data = record[part]
  const { json, format } = record[`${part}Decoded`] ?? {}
  if (json !== undefined && format === undefined) return { content: json, encoding: 'json' }
  if (json !== undefined) return { content: json.replaceAll('"', ''), encoding: format! }
  if (data === null) return { content: '', encoding: 'null' }
  return 'text' in data ? { content: data.text, encoding: 'text' } : { content: data.base64, encoding: 'base64' }
}

function contentCell({ content, encoding }: ReturnType<typeof cellOf>): string {
  return encoding === 'text' || encoding === 'base64' ? csvUntypedCell(content) : csvValueCell(content)
}

function timeCell({ timestampMs, exactTimestamp }: RecordRow): string {
  if (timestampMs === -1) return ''
  const date = new Date(timestampMs)
  return Number.isNaN(date.getTime()) ? csvValueCell(exactTimestamp ?? String(timestampMs)) : date.toISOString()
}
