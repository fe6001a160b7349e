// Turns what DuckDB throws into the query's errors.

import { OUT_OF_MEMORY } from '#foundation/env/confined-process.ts'
import type { TopicTable } from '../columns/topic-table.ts'
import type { EngineJob } from '../engine-messages.ts'
import { QueryError } from '../result.ts'
import { templateFailureIn } from '../typing/templates.ts'
import { withColumnAdvice, withJsonAdvice } from './column-advice.ts'

/** A message can quote a value of any size. */
const MESSAGE_CHARACTERS_MAX = 4_000

export function explainEngineError(error: unknown, job: EngineJob, tables: readonly TopicTable[]): QueryError {
  if (error instanceof QueryError) return error
  const whole = error instanceof Error ? error.message : String(error)
  const message = whole.replace(/^Failed to [a-z ]+: (?=[\w ]+ Error: )/, '').slice(0, MESSAGE_CHARACTERS_MAX)
  const failure = templateFailureIn(message)
  if (failure !== undefined) return new QueryError('query-failed', failure)
  const kind = /^([\w ]+) Error: /.exec(message)?.[1]
  if (kind === 'Out of Memory' || (kind === undefined && OUT_OF_MEMORY.test(message))) {
    const advice = 'Sort, group or join fewer rows, or select fewer columns.'
    const limit = `${Math.round(job.memoryBytes / 1024 / 1024)} MiB`
    return new QueryError('memory-limit', `The query needs more memory than its limit of ${limit}. ${advice}`)
  }
  if (kind === undefined || kind === 'INTERNAL' || kind === 'FATAL') {
    return new QueryError('engine-failed', `The query engine failed: ${message}`)
  }
  if (!['Binder', 'Catalog', 'Parser', 'Not implemented', 'Permission'].includes(kind)) {
    return new QueryError('query-failed', withJsonAdvice(message, job.sql, tables))
  }
  return new QueryError('invalid-query', withColumnAdvice(message, job, tables))
}
