// Handlers for SQL. They load the query code only when a query is to run.

import { assert } from '#foundation/base/assert.ts'
import { ApiError } from '../../errors.ts'
import type { Handlers } from '../context.ts'
import type { sqlOperations } from '../operations/sql.ts'

type SqlHandlers = Handlers<typeof sqlOperations>

const runOnNode: SqlHandlers['sql'] & SqlHandlers['searchTopic'] = async (
  { body },
  context,
  may,
  visit,
  meter,
  requester,
) => {
  if (!context.controller.brokerConfigs()['chronik.sql.enable']) {
    throw new ApiError(
      'SQL_DISABLED',
      'SQL is disabled on this node; start it with chronik.sql.enable=true, or run chronik sql or chronik search on your machine',
    )
  }
  assert(requester !== undefined, 'the router names the caller')
  const service = await context.sql()
  // The query runs under the caller's ACLs (`may`) and quotas (`meter`), and ends with the caller's login (`visit`).
  return service.run(body, { requester, may, visit, meter, traffic: context.traffic.ofCaller(requester) })
}

export const sqlHandlers: SqlHandlers = {
  sqlSettings: (_input, { controller }) => {
    const config = controller.brokerConfigs()
    return {
      enabled: config['chronik.sql.enable'],
      limits: {
        timeMs: config['chronik.sql.timeout.ms'],
        rows: config['chronik.sql.result.rows.max'],
        resultBytes: config['chronik.sql.result.bytes.max'],
      },
    }
  },

  sql: runOnNode,
  searchTopic: runOnNode,
}
