// Shows its content if the node runs SQL queries, and otherwise says how to enable them.

import type { ComponentChildren } from 'preact'
import { useApiQuery } from '../../live/use-api-query.ts'
import { EmptyPlaceholder, QueryResultView } from '../state.tsx'

/** `command` is what does the same on the command line. */
export function SqlGate({ command, children }: { readonly command: string; readonly children: ComponentChildren }) {
  const settings = useApiQuery('sql', (api, signal) => api.get('/sql', {}, signal))
  return (
    <QueryResultView answer={settings}>
      {({ enabled }) =>
        enabled ? (
          children
        ) : (
          <EmptyPlaceholder title="SQL is off on this node">
            To enable it, start the node with <code>chronik.sql.enable=true</code>. The command <code>{command}</code>{' '}
            works without that setting, because it runs on your own machine.
          </EmptyPlaceholder>
        )
      }
    </QueryResultView>
  )
}
