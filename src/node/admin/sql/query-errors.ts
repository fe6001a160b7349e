// Maps the errors of a SQL query to errors of the HTTP API. The *engine* is the child process that runs the query in
// DuckDB.

import type { QuerySummary } from '#side-processes/query/query.ts'
import type { QueryError, QueryErrorCode } from '#side-processes/query/result.ts'
import { ApiError, type ApiErrorCode } from '../errors.ts'

interface Mapping {
  readonly code: ApiErrorCode
  /** The `limit` field of the error, and the config that sets the limit. */
  readonly limit?: readonly [name: string, config: string]
}

const MAPPINGS: Readonly<Record<QueryErrorCode, Mapping>> = {
  'invalid-query': { code: 'INVALID_QUERY' },
  'unknown-topic': { code: 'UNKNOWN_TOPIC_OR_PARTITION' },
  forbidden: { code: 'TOPIC_AUTHORIZATION_FAILED' },
  'query-failed': { code: 'QUERY_FAILED' },
  unavailable: { code: 'QUERY_UNAVAILABLE' },
  'data-changed': { code: 'QUERY_DATA_CHANGED' },
  'time-limit': { code: 'QUERY_LIMIT_EXCEEDED', limit: ['time', 'chronik.sql.timeout.ms'] },
  'memory-limit': { code: 'QUERY_LIMIT_EXCEEDED', limit: ['memory', 'chronik.sql.memory.bytes'] },
  'result-limit': { code: 'QUERY_LIMIT_EXCEEDED', limit: ['result', 'chronik.sql.result.bytes.max'] },
  'no-memory': { code: 'QUERY_UNAVAILABLE' },
  cancelled: { code: 'QUERY_UNAVAILABLE' },
  'engine-missing': { code: 'SQL_ENGINE_MISSING' },
  'engine-failed': { code: 'SQL_ENGINE_FAILED' },
}

const SCHEMA_DENIED =
  '\nSome fields are missing, because records use a schema that you may not read; ask for the ACL operation read on its subject.'

/** The option as `columnOption` writes it: bare, or quoted for a shell. */
const COLUMN_OPTION = /--column (?:'((?:[^']|'\\'')*)'(?!\\)|([\w.]+=\w+))/g

const FORMAT_OPTION = /--(key|value|header)-format ([\w-]+(?: or [\w-]+)*)$/

/** The engine's messages advise the command line's options, which have other names here. */
export function withHttpAdvice(message: string): string {
  return message
    .replace(FORMAT_OPTION, `$2 (the API's "$1Format")`)
    .replaceAll(COLUMN_OPTION, (_, quoted: string | undefined, bare: string) => {
      const setting = quoted?.replaceAll("'\\''", "'") ?? bare
      return `${setting} in "Column types" (the API's "columns")`
    })
}

export function rowLimitError(rowsMax: number): ApiError {
  const message =
    `The result has more than ${rowsMax} rows. Narrow the query, or give "limit" to get the first rows.\n` +
    limitAdvice('chronik.sql.result.rows.max')
  return new ApiError('QUERY_LIMIT_EXCEEDED', message, { more: { limit: 'rows' } })
}

export function undecodableError(
  { undecodable: [first], undecodableRecords }: QuerySummary,
  { wasDenied }: { readonly wasDenied: boolean },
): ApiError {
  const { topic, partition, offset, error } = first!
  const message =
    `The result would lack the fields of records that could not be decoded (${undecodableRecords}), as in topic ` +
    `${topic}, partition ${partition}, offset ${offset}: ${error}\n` +
    'WHERE _kafka_error IS NULL leaves them out, and IS NOT NULL lists them.'
  return new ApiError('QUERY_FAILED', message + (wasDenied ? SCHEMA_DENIED : ''))
}

const limitAdvice = (config: string): string =>
  `The node's config ${config} sets this limit, which does not apply to chronik sql.`

export function apiErrorOfQueryError(error: QueryError, { wasSchemaDenied }: { wasSchemaDenied: boolean }): ApiError {
  const { code, limit } = MAPPINGS[error.code]
  if (limit === undefined) {
    return new ApiError(
      code,
      withHttpAdvice(error.message) + (code === 'INVALID_QUERY' && wasSchemaDenied ? SCHEMA_DENIED : ''),
    )
  }
  const [name, config] = limit
  const message = `${error.message}\n${limitAdvice(config)}`
  return new ApiError(code, message, { more: { limit: name } })
}
