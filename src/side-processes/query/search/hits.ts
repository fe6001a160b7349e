// Finds the hits of a text search in a scan's chunk, and writes them as the rows that its SQL would return.

import type { ColumnBuffer } from '../columns/buffer.ts'
import type { CurrentRecord } from '../columns/current-record.ts'
import { utf8Text } from '../columns/json/cursor.ts'
import type { TopicScan } from '../columns/topic-scan.ts'
import { wordsOf } from '../columns/words.ts'
import { timestampText } from '../engine/timestamp-text.ts'
import type { Cell, ResultColumn, Row } from '../query.ts'
import { cellAsJson } from '../sql-text.ts'
import { MATCH_FOUND, MATCH_START, TextMatcher } from './matcher.ts'
import { patternOfTerm } from './pattern.ts'
import { SEARCH_COLUMNS, type TextSearch } from './terms.ts'

type HitColumnName = (typeof SEARCH_COLUMNS)[number]

const TEXT = { type: 'VARCHAR', kind: 'text' } as const
const TYPES: Readonly<Record<HitColumnName, Omit<ResultColumn, 'name'>>> = {
  partition: { type: 'INTEGER', kind: 'number' },
  offset: { type: 'BIGINT', kind: 'number' },
  timestamp: { type: 'TIMESTAMP WITH TIME ZONE', kind: 'timestamp' },
  key: TEXT,
  value: TEXT,
  headers: { type: 'STRUCT("key" VARCHAR, "value" VARCHAR)[]', kind: 'json' },
  error: TEXT,
}
const EQUALS_SIGN = wordsOf(Buffer.from('='))

export const HIT_COLUMNS: readonly ResultColumn[] = SEARCH_COLUMNS.map((name) => ({ name, ...TYPES[name] }))

export class HitFinder {
  readonly #scan: TopicScan
  readonly #matchers: readonly TextMatcher[]
  readonly #columns: Readonly<Record<HitColumnName | 'headerKey' | 'headerValue', ColumnBuffer>>
  /** In microseconds. Undefined if the search has no condition on the time. */
  readonly #period: { readonly since: number; readonly until: number } | undefined

  /** The scan has the `_kafka_` columns of `HIT_COLUMNS`, in that order. */
  constructor({ terms, sinceMs, untilMs }: TextSearch, scan: TopicScan) {
    const entries = SEARCH_COLUMNS.map((name, i) => [name, scan.buffers[i]!])
    const columns = Object.fromEntries(entries) as Record<HitColumnName, ColumnBuffer>
    const [headerKey, headerValue] = columns.headers.children[0]!.children
    const [since, until] = [1000 * Math.round(sinceMs ?? -Infinity), 1000 * Math.round(untilMs ?? Infinity)]
    this.#scan = scan
    this.#matchers = terms.map((term) => new TextMatcher(patternOfTerm(term)))
    this.#columns = { ...columns, headerKey: headerKey!, headerValue: headerValue! }
    this.#period = (sinceMs ?? untilMs) === undefined ? undefined : { since, until }
  }

  /** Whether a record whose bytes are its text lacks a term. It then need not be copied to the chunk. */
  lacksTerm(record: CurrentRecord): boolean {
    for (const matcher of this.#matchers) if (!isInRecord(matcher, record)) return true
    return false
  }

  /** Returns the rows of the chunk that are hits. */
  find(): number[] {
    const { key, value, error, headers, headerKey, headerValue } = this.#columns
    const { rowCount } = this.#scan
    for (const buffer of [key, value, error]) buffer.repairText(rowCount)
    for (const buffer of [headerKey, headerValue]) buffer.repairText(headers.elementCount)
    const hits: number[] = []
    for (let row = 0; row < rowCount; row++) if (this.#isHit(row)) hits.push(row)
    return hits
  }

  cellsAt(row: number): Row {
    const { partition, offset, timestamp, key, value, headers, error, headerKey, headerValue } = this.#columns
    const pairs = Array.from({ length: headers.elementCountAt(row) }, (_, i) => {
      const index = headers.firstElementAt(row) + i
      const [name, text] = [headerKey, headerValue].map((buffer) => cellAsJson('text', textAt(buffer, index)))
      return `{"key":${name},"value":${text}}`
    })
    return [
      String(partition.view.getInt32(4 * row, true)),
      String(int64At(offset, row)),
      timestamp.valid[row] === 0 ? null : timestampText(1000n * int64At(timestamp, row)),
      textAt(key, row),
      textAt(value, row),
      `[${pairs.join()}]`,
      textAt(error, row),
    ]
  }

  #isHit(row: number): boolean {
    const { timestamp, key, value } = this.#columns
    if (this.#period !== undefined) {
      const micros = int64At(timestamp, row)
      if (timestamp.valid[row] === 0 || micros < this.#period.since || micros >= this.#period.until) return false
    }
    for (const matcher of this.#matchers) {
      if (readText(matcher, MATCH_START, value, row) === MATCH_FOUND) continue
      if (readText(matcher, MATCH_START, key, row) !== MATCH_FOUND && !this.#isInHeaders(matcher, row)) return false
    }
    return true
  }

  /** A header is searched as `name=value`. */
  #isInHeaders(matcher: TextMatcher, row: number): boolean {
    const { headers, headerKey, headerValue } = this.#columns
    const first = headers.firstElementAt(row)
    for (let index = first, end = first + headers.elementCountAt(row); index < end; index++) {
      const afterName = matcher.read(readText(matcher, MATCH_START, headerKey, index), EQUALS_SIGN, 0, 1)
      if (readText(matcher, afterName, headerValue, index) === MATCH_FOUND) return true
    }
    return false
  }
}

function isInRecord(matcher: TextMatcher, record: CurrentRecord): boolean {
  const { words, cursor } = record
  if (matcher.read(MATCH_START, words, cursor.valueAt, cursor.valueAt + cursor.valueBytes) === MATCH_FOUND) return true
  if (matcher.read(MATCH_START, words, cursor.keyAt, cursor.keyAt + cursor.keyBytes) === MATCH_FOUND) return true
  for (let i = 0; i < 4 * cursor.headerCount; i += 4) {
    const parts = record.headerParts()
    const afterName = matcher.read(
      matcher.read(MATCH_START, words, parts[i]!, parts[i]! + parts[i + 1]!),
      EQUALS_SIGN,
      0,
      1,
    )
    if (matcher.read(afterName, words, parts[i + 2]!, parts[i + 2]! + parts[i + 3]!) === MATCH_FOUND) return true
  }
  return false
}

function readText(matcher: TextMatcher, state: number, buffer: ColumnBuffer, row: number): number {
  if (buffer.valid[row] === 0) return state
  const start = buffer.startAt(row)
  return matcher.read(state, buffer.storageWordsAt(row), start, start + buffer.lengthAt(row))
}

function textAt(buffer: ColumnBuffer, row: number): Cell {
  if (buffer.valid[row] === 0) return null
  const start = buffer.startAt(row)
  return utf8Text(buffer.storageAt(row), start, start + buffer.lengthAt(row))
}

const int64At = (buffer: ColumnBuffer, row: number): bigint => buffer.view.getBigInt64(8 * row, true)
