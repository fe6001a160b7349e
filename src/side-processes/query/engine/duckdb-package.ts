// Tells whether DuckDB, an optional dependency, is installed.

import { QueryError } from '../result.ts'

/** Throws QueryError if DuckDB is not installed. It does not load DuckDB. */
export function requireDuckDb(): void {
  try {
    import.meta.resolve('@duckdb/node-api')
  } catch (error) {
    throw asMissingEngine(error)
  }
}

export function asMissingEngine(error: unknown): QueryError {
  const what = 'Queries need the package @duckdb/node-api, with a binary for this platform.'
  const advice =
    'It is an optional dependency: install Chronik again without --omit=optional, ' +
    'or build the container image with --build-arg SQL=true.'
  const isAbsent = String((error as { readonly code?: string }).code).endsWith('MODULE_NOT_FOUND')
  const reason = isAbsent ? advice : `Loading it failed: ${String(error)}`
  return new QueryError('engine-missing', `${what} ${reason}`, { cause: error })
}
