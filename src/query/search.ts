// Turns a text search into SQL. The console uses it too, so this file imports only sql-text.ts.

import { quoteIdentifier, quoteString } from './sql-text.ts'

/** Each term costs one more pass over the records that have matched so far. */
export const SEARCH_TERMS_MAX = 32

export interface TextSearch {
  readonly topic: string
  /** From `searchTermsOf`. A record is a hit if each term occurs in its key, its value or a header, ignoring case. */
  readonly terms: readonly string[]
  /** The lowest timestamp of a hit, in Unix milliseconds. */
  readonly sinceMs?: number | undefined
  /** Hits have a timestamp below this. */
  readonly untilMs?: number | undefined
  /** Default: all. */
  readonly partitions?: readonly number[] | undefined
  /** The scan ends after this many hits. */
  readonly limit?: number | undefined
}

/** The columns of a hit, in order. `headers` is a list of `{key, value}`, and `error` says why a record could not be decoded. */
export const SEARCH_COLUMNS = ['partition', 'offset', 'timestamp', 'key', 'value', 'headers', 'error'] as const

/**
 * Splits the text into words and "quoted phrases". A quote inside a word is an ordinary character, so that pasted JSON such as
 * `"id":4711` is one term.
 */
export function searchTermsOf(text: string): string[] {
  const terms = [...text.matchAll(/"([^"]*)"(?!\S)|\S+/g)].map(([word, phrase]) => phrase ?? word)
  return [...new Set(terms)].filter((term) => term !== '')
}

/** Returns why the terms cannot be searched for, or undefined if they can. */
export function searchTermsProblem(terms: readonly string[]): string | undefined {
  if (terms.length === 0) return 'give at least one word to search for'
  if (terms.length <= SEARCH_TERMS_MAX) return undefined
  return `a search has at most ${SEARCH_TERMS_MAX} words; put a longer text in double quotes to search for it as one phrase`
}

/** The query has no ORDER BY, so that hits arrive as they are found. */
export function searchSql({ topic, terms, sinceMs, untilMs, partitions, limit }: TextSearch): string {
  const conditions = [
    ...(partitions === undefined ? [] : [`_kafka_partition IN (${partitions.join(', ')})`]),
    ...(sinceMs === undefined ? [] : [`_kafka_timestamp >= ${timestampAt(sinceMs)}`]),
    ...(untilMs === undefined ? [] : [`_kafka_timestamp < ${timestampAt(untilMs)}`]),
    ...terms.map(occurrenceOf),
  ]
  return [
    `SELECT ${SEARCH_COLUMNS.map((name) => `_kafka_${name} AS ${quoteIdentifier(name)}`).join(', ')}`,
    `FROM ${quoteIdentifier(topic)}`,
    ...conditions.map((condition, i) => `${i === 0 ? 'WHERE' : '  AND'} ${condition}`),
    ...(limit === undefined ? [] : [`LIMIT ${limit}`]),
  ].join('\n')
}

const timestampAt = (unixMs: number): string => `epoch_ms(${Math.round(unixMs)})::TIMESTAMPTZ`

function occurrenceOf(term: string): string {
  // JSON escapes quotes, backslashes and control characters, so a term that has any is looked for in both spellings.
  const spellings = [...new Set([term, JSON.stringify(term).slice(1, -1)])]
  // `lower` turns Σ into σ even at the end of a word, where Greek writes ς. Only a term with a sigma pays for the replacement.
  const folded = (text: string): string => (/[Σσς]/.test(term) ? `replace(lower(${text}), 'ς', 'σ')` : `lower(${text})`)
  const isIn = (text: string): string =>
    spellings.map((spelling) => `contains(${folded(text)}, ${folded(textLiteral(spelling))})`).join(' OR ')
  const inHeaders = `len(list_filter(_kafka_headers, lambda h: ${isIn("concat(h.key, '=', h.value)")})) > 0`
  return `(${isIn('_kafka_value')} OR ${isIn('_kafka_key')} OR ${inHeaders})`
}

/** A NUL character would end the statement's text. */
const textLiteral = (text: string): string => text.split('\0').map(quoteString).join(' || chr(0) || ')
