// Restarting a node as docs/operations/production.md says it ("Rolling restart"), with the commands that it names; on the way the node
// may become one of another build.

import { CHRONIK } from '../../harness/paths.ts'
import { runOk } from '../../src/chaos/processes/process.ts'
import type { ClusterProcesses } from '../../src/chaos/processes/nodes.ts'

/** `chronik` of this checkout. */
export const here = CHRONIK

const WAIT_MS_MAX = 130_000

/** What is installed on the node's machine before and after; the commands are given with that, too. */
export interface Replacement {
  readonly from: string
  readonly to: string
}

interface Restart extends Partial<Replacement> {
  readonly access?: ClusterAccess | undefined
}

/** How the commands get in where not everybody does. */
export interface ClusterAccess {
  readonly commandConfig: string
}

export async function restart(
  cluster: ClusterProcesses,
  id: number,
  { from = here, to = here, access }: Restart = {},
): Promise<void> {
  await clusterCommand(cluster, id, { program: from, access }, 'drain', String(id))
  await cluster.stop(id)
  if (to !== here || from !== here) cluster.install(id, [to])
  await cluster.start(id)
  await clusterCommand(cluster, id, { program: to, access }, 'wait')
  await clusterCommand(cluster, id, { program: to, access }, 'drain', String(id), '--undo')
}

/** `chronik cluster` of this program; it asks the node after `id` first, which may be of another build. */
export async function clusterCommand(
  cluster: ClusterProcesses,
  id: number,
  by: string | { readonly program: string; readonly access: ClusterAccess | undefined },
  ...args: readonly string[]
): Promise<void> {
  const { program, access } = typeof by === 'string' ? { program: by, access: undefined } : by
  const others = [...cluster.ids.filter((other) => other > id), ...cluster.ids]
  const scheme = access === undefined ? '' : 'https://'
  const http = [...new Set(others)].map((other) => `${scheme}127.0.0.1:${cluster.httpPort(other)}`)
  await runOk(program, ['cluster', ...args], {
    env: {
      CHRONIK_CLUSTER_HTTP: http.join(','),
      ...(access === undefined ? {} : { CHRONIK_COMMAND_CONFIG: access.commandConfig }),
    },
    timeoutMs: WAIT_MS_MAX,
  })
}
