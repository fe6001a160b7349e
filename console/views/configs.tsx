// The configs of each node, with their documentation.

import type { ClusterStatus, ConfigChange } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { changeQuery } from '../live/route.ts'
import { RARE_CHANGES_MS, useApiQuery } from '../live/use-api-query.ts'
import { useObservable } from '../live/use-observable.ts'
import { ConfigTable } from '../parts/config-table.tsx'
import { Page } from '../parts/page.tsx'
import { QueryResultView } from '../parts/state.tsx'
import type { ViewProps } from './views.ts'

export function Configs({ query }: ViewProps) {
  const { api, live, done } = useApp()
  const cluster = useObservable(live.cluster)
  const node = query['node'] ?? ''
  const configs = useApiQuery(
    `configs ${node}`,
    (asked, signal) => asked.get('/configs', { node }, signal),
    RARE_CHANGES_MS,
  )
  const shown = { id: node === '' ? cluster?.nodeId : Number(node), isSelected: node !== '' }
  const preview = (changes: ConfigChange) => api.send('PATCH', '/configs', { ...changes, dryRun: true })
  const change = async (changes: ConfigChange): Promise<void> => {
    await api.send('PATCH', '/configs', changes)
    done.say(`Changed the config of ${changes.node === undefined ? 'all nodes' : `node ${changes.node}`}.`)
    configs.again()
  }
  return (
    <Page title="Configuration" actions={cluster && <NodeChoice cluster={cluster} node={node} />}>
      <QueryResultView answer={configs}>
        {(data) => <ConfigTable configs={data.configs} preview={preview} change={change} node={shown} />}
      </QueryResultView>
    </Page>
  )
}

function NodeChoice({ cluster, node }: { readonly cluster: ClusterStatus; readonly node: string }) {
  return (
    <select
      aria-label="Node"
      value={node === '' ? String(cluster.nodeId) : node}
      onChange={(event) => changeQuery(['configs'], { node: event.currentTarget.value })}
    >
      {cluster.nodes.map(({ nodeId }) => (
        <option key={nodeId} value={String(nodeId)}>
          Node {nodeId}
        </option>
      ))}
    </select>
  )
}
