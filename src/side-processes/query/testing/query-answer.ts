// Test support: runs a query in a real engine process and collects its rows.

import { nodeConfinedProcesses } from '#foundation/env/node/processes/confined-processes.ts'
import type { QueryContext, QueryListener, QueryRequest, QuerySummary, Row, SearchRequest } from '../query.ts'
import { runQuery } from '../run-query.ts'

export type TestQueryContext = Omit<QueryContext, 'processes'> & Partial<Pick<QueryContext, 'processes'>>

export interface QueryAnswer extends QuerySummary {
  readonly rows: readonly Row[]
}

export async function queryAnswer(
  context: TestQueryContext,
  request: string | QueryRequest | SearchRequest,
  listener: QueryListener = {},
): Promise<QueryAnswer> {
  const rows: Row[] = []
  const summary = await runQuery(
    { processes: nodeConfinedProcesses(), ...context },
    typeof request === 'string' ? { sql: request } : request,
    {
      ...listener,
      onRows: (found) => {
        rows.push(...found)
        return listener.onRows?.(found)
      },
    },
  )
  return { ...summary, rows }
}

/** The `skip` option of a test that needs DuckDB, which is an optional dependency. */
export async function skipWithoutDuckDb(): Promise<string | false> {
  try {
    await import('@duckdb/node-api')
    return false
  } catch (error) {
    if (!String((error as { readonly code?: string }).code).endsWith('MODULE_NOT_FOUND')) throw error
    return 'the optional dependency @duckdb/node-api is not installed'
  }
}
