// Writes a text search as an SQL query with the same hits, which a user can then change. The console uses it too.

import { quoteIdentifier, quoteString } from '../sql-text.ts'
import { patternOfTerm, type TextPattern } from './pattern.ts'
import { SEARCH_COLUMNS, type TextSearch } from './terms.ts'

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
  const word = term.toLowerCase()
  // A word with only one spelling needs no pattern, which keeps the query easy to read and to change.
  const isPlain = /^[\w.@-]+$/.test(term) && !word.includes('ss')
  const isIn = (text: string): string =>
    isPlain
      ? `contains(lower(${text}), ${quoteString(word)})`
      : `regexp_matches(${text}, ${quoteString(re2Text(patternOfTerm(term)))}, 'i')`
  const inHeaders = `len(list_filter(_kafka_headers, lambda h: ${isIn("concat(h.key, '=', h.value)")})) > 0`
  return `(${isIn('_kafka_value')} OR ${isIn('_kafka_key')} OR ${inHeaders})`
}

/** Returns the pattern in the syntax of RE2. */
function re2Text(pattern: TextPattern): string {
  switch (pattern.kind) {
    case 'character':
      return pattern.character
        .replace(/[\\^$.*+?()[\]{}|]/, String.raw`\$&`)
        .replace(/\p{Cc}/u, (control) => String.raw`\x{${control.charCodeAt(0).toString(16)}}`)
    case 'space':
      return String.raw`[\s\p{Zs}\x{b}\x{2028}\x{2029}\x{feff}]`
    case 'sequence':
      return pattern.parts.map(re2Text).join('')
    case 'choice':
      return pattern.parts.length === 1 ? re2Text(pattern.parts[0]!) : `(?:${pattern.parts.map(re2Text).join('|')})`
    case 'repeat': {
      const { part, isOptional } = pattern
      return `${part.kind === 'sequence' ? `(?:${re2Text(part)})` : re2Text(part)}${isOptional ? '*' : '+'}`
    }
  }
}
