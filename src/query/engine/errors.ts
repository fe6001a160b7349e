// Turns what DuckDB throws into the query's errors.

import { nearestName } from '../../base/nearest.ts'
import type { EngineJob, UnknownTopic } from '../engine-messages.ts'
import { QueryError } from '../result.ts'
import { quoteIdentifier } from '../sql-text.ts'

/** A message can quote a value of any size. */
const MESSAGE_CHARACTERS_MAX = 4_000
const UNKNOWN_COLUMN = /Referenced column "?(.+?)"? (?:was )?not found|does not have a column named "(.+?)"/

/** `columns` are the names of all columns of the query's topics. */
export function explainEngineError(error: unknown, job: EngineJob, columns: readonly string[]): QueryError {
  if (error instanceof QueryError) return error
  const whole = error instanceof Error ? error.message : String(error)
  const message = whole.replace(/^Failed to [a-z ]+: (?=[\w ]+ Error: )/, '').slice(0, MESSAGE_CHARACTERS_MAX)
  const kind = /^([\w ]+) Error: /.exec(message)?.[1]
  if (kind === 'Out of Memory' || (kind === undefined && /allocation failed|bad_alloc/i.test(message))) {
    const advice = 'Sort, group or join fewer rows, or select fewer columns.'
    const limit = `${Math.round(job.memoryBytes / 1024 / 1024)} MiB`
    return new QueryError('memory-limit', `The query needs more memory than its limit of ${limit}. ${advice}`)
  }
  if (kind === undefined || kind === 'INTERNAL' || kind === 'FATAL') {
    return new QueryError('engine-failed', `The query engine failed: ${message}`)
  }
  if (!['Binder', 'Catalog', 'Parser', 'Not implemented', 'Permission'].includes(kind)) {
    return new QueryError('query-failed', message)
  }
  return new QueryError('invalid-query', withColumnAdvice(message, columns))
}

export function unknownTopicError({ name, readable }: UnknownTopic): QueryError {
  const nearest = nearestName(name, readable)
  const advice = nearest === undefined ? 'SHOW TABLES lists the topics.' : `Did you mean ${quoteIdentifier(nearest)}?`
  return new QueryError('unknown-topic', `There is no topic ${quoteIdentifier(name)}. ${advice}`)
}

/** Replaces DuckDB's list of candidates, which is rarely empty however unlike they are. */
function withColumnAdvice(message: string, columns: readonly string[]): string {
  const [, bare, qualified] = UNKNOWN_COLUMN.exec(message) ?? []
  const name = bare ?? qualified
  // A column that some topic has is out of scope rather than mistyped, and DuckDB's message says more.
  if (name === undefined || columns.length === 0 || columns.includes(name)) return message
  const nearest = nearestName(name, columns) ?? columns.find((column) => column === `_kafka_${name.toLowerCase()}`)
  const position = /\n+LINE \d+:.*\n.*/.exec(message)?.[0] ?? ''
  const advice =
    nearest === undefined
      ? `DESCRIBE lists a topic's columns. Add a field that few records have with --column ${name}=VARCHAR. Text needs single quotes.`
      : `Did you mean ${quoteIdentifier(nearest)}?`
  return `There is no column ${quoteIdentifier(name)}. ${advice}${position}`
}
