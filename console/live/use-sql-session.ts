// A hook that gives a view its `SqlSession`, and ends the running query when the user leaves the view.

import { useLayoutEffect, useMemo } from 'preact/hooks'
import { useApp } from './app.ts'
import { SqlSession } from './sql-session.ts'
import { settled } from './use-api-query.ts'

/** With a limit, the node truncates a long result and does not refuse it. The page says so. */
const ANY_ROW_LIMIT = 2 ** 31 - 1

export function useSqlSession(): SqlSession {
  const { api } = useApp()
  const session = useMemo(
    () =>
      new SqlSession((request, signal) =>
        settled(
          'query' in request
            ? api.send('POST', '/sql', { limit: ANY_ROW_LIMIT, ...request }, signal)
            : api.send('POST', '/search', request, signal),
        ),
      ),
    [api],
  )
  useLayoutEffect(() => () => session.stop(), [session])
  return session
}
