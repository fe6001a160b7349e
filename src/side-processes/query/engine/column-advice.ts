// Rewrites DuckDB's messages about columns, so that they name the likely cause and its remedy.
// A topic's columns are inferred from a sample of records, so an unknown column may be a typo or a rare field.

import { nearestName } from '#foundation/base/text/nearest.ts'
import { columnOption } from '../columns/messages.ts'
import type { TopicTable } from '../columns/topic-table.ts'
import type { EngineJob } from '../engine-messages.ts'
import { quoteIdentifier, quoteString } from '../sql-text.ts'
import { SESSION_KEYWORDS } from './database.ts'

const UNKNOWN_COLUMN = /Referenced column "?(.+?)"? (?:was )?not found|does not have a column named "(.+?)"/
/**
 * DuckDB would take a name such as `user` for a function call. The engine hides each such function behind a macro, so
 * that the query fails with this message.
 */
const HIDDEN_KEYWORD = new RegExp(`Macro "?(${SESSION_KEYWORDS.join('|')})"?\\(\\) does not support`, 'i')
const UNKNOWN_FIELD = /Could not find key "(.+?)" in struct/
/** What precedes a value in a condition. */
const BEFORE_VALUE = /(?:[=<>]|\b(?:i?like|then|else)|\bin\s*\()\s*$/i

const positionIn = (message: string): string => /\n+LINE \d+:.*\n.*/.exec(message)?.[0] ?? ''

/** Replaces DuckDB's list of candidates, which is rarely empty however unlike they are. */
export function withColumnAdvice(message: string, job: EngineJob, tables: readonly TopicTable[]): string {
  const columns = tables.flatMap((table) => table.columns.map(({ name }) => name))
  const field = UNKNOWN_FIELD.exec(message)?.[1]
  if (field !== undefined) return withFieldAdvice(message, field, job.sql, columns)
  const keyword = HIDDEN_KEYWORD.exec(message)?.[1]
  const [, bare, qualified] = UNKNOWN_COLUMN.exec(message) ?? []
  const name = keyword ?? bare ?? qualified
  if (name === undefined) return message
  const missing = `There is no column ${quoteIdentifier(name)}`
  // DuckDB prefers its function to a column of an outer query, and in HAVING and QUALIFY also to an alias.
  const isHidden =
    keyword !== undefined && (columns.includes(name) || new RegExp(`\\bas\\s+"?${name}\\b`, 'i').test(job.sql))
  if (isHidden) {
    const advice = `Put its table before it, as in t.${name}, or repeat the expression that the alias stands for.`
    return `${missing} in this part of the query. ${advice}${positionIn(message)}`
  }
  // A column that some topic has is out of scope rather than mistyped, and DuckDB's message says more.
  if (columns.length === 0 || columns.includes(name)) {
    return keyword === undefined ? message : `${missing}.${positionIn(message)}`
  }
  const nearest = nearestName(name, columns) ?? columns.find((column) => column === `_kafka_${name.toLowerCase()}`)
  const problems = tables.flatMap((table) => table.sampleProblem() ?? [])
  const beforeQuoted = job.sql.split(quoteIdentifier(name)).slice(0, -1)
  const advice = beforeQuoted.some((text) => BEFORE_VALUE.test(text.slice(-20)))
    ? [`Text needs single quotes: ${quoteString(name)}.`]
    : []
  if (nearest !== undefined) advice.push(`Did you mean ${quoteIdentifier(nearest)}?`)
  advice.push(...problems.map((problem) => problem.message))
  if (nearest === undefined && problems.filter(({ isCertain }) => isCertain).length < tables.length) {
    advice.push(
      `DESCRIBE lists a topic's columns. Add a field that few records have with ${columnOption(name, 'VARCHAR')}.`,
    )
    if (beforeQuoted.length === 0) advice.push('Text needs single quotes.')
  }
  return `${missing}. ${advice.join(' ')}${positionIn(message)}`
}

/** DuckDB does not say which struct lacks the field, so its path is taken from the query's text. */
function withFieldAdvice(message: string, field: string, sql: string, columns: readonly string[]): string {
  if (columns.length === 0) return message
  const known = new Set(columns.map((name) => name.toLowerCase()))
  const dotted = sql.replaceAll(/\['(\w+)'\]/g, '.$1').replaceAll(/\[-?\d+\]|"/g, '')
  const paths = (dotted.match(/[\p{L}\p{N}_.]+/gu) ?? []).flatMap((text) => {
    const parts = text.split('.')
    const first = parts.findIndex((part) => known.has(part.toLowerCase()))
    const last = parts.findLastIndex((part) => part.toLowerCase() === field.toLowerCase())
    return first >= 0 && last > first ? [parts.slice(first, last + 1).join('.')] : []
  })
  const path = new Set(paths).size === 1 ? paths[0] : undefined
  const candidates = /Candidate Entries: (.*)/.exec(message)?.[1] ?? ''
  const nearest = nearestName(
    field,
    [...candidates.matchAll(/"(.*?)"/g)].map(([, name]) => name!),
  )
  const suggestion = nearest === undefined ? '' : ` Did you mean ${quoteIdentifier(nearest)}?`
  return (
    `There is no field ${quoteIdentifier(path ?? field)}.${suggestion} DESCRIBE lists a topic's columns. ` +
    `Add a field that few records have with ${columnOption(path ?? `COLUMN.${field}`, 'VARCHAR')}.${positionIn(message)}`
  )
}

/** To compare JSON with text, DuckDB parses the text as JSON. */
export function withJsonAdvice(message: string, sql: string, tables: readonly TopicTable[]): string {
  if (!message.startsWith('Conversion Error: Malformed JSON')) return message
  const words = new Set(sql.toLowerCase().match(/[\p{L}\p{N}_]+/gu))
  const named = tables
    .flatMap(({ columns }) => columns)
    .filter(({ name, type }) => type.kind === 'JSON' && words.has(name.toLowerCase()))
  const name = named.length === 1 ? named[0]!.name : 'NAME'
  return (
    `${message}\nTo compare a JSON column with text, write (${quoteIdentifier(name)} ->> '$'), ` +
    `or read the field as text with ${columnOption(name, 'VARCHAR')}`
  )
}
