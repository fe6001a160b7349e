// Restarts a node with the commands of docs/operations/production.md ("Rolling restart"), optionally switching it to another build.

import { CHRONIK } from '../../harness/paths.ts'
import { runOrThrow } from '../../src/chaos/processes/process.ts'
import type { ClusterProcesses } from '../../src/chaos/processes/nodes.ts'

/** The path of this checkout's `chronik` executable. */
export const CURRENT_EXECUTABLE = CHRONIK

const WAIT_MS_MAX = 130_000

/** The executables installed on the node's machine before and after the restart. The admin commands use them too. */
export interface RestartExecutables {
  readonly from: string
  readonly to: string
}

interface Restart extends Partial<RestartExecutables> {
  readonly access?: AdminClientSettings | undefined
}

/** The client settings that admin commands need on a cluster that requires authentication. */
export interface AdminClientSettings {
  readonly commandConfig: string
}

export async function restart(
  cluster: ClusterProcesses,
  id: number,
  { from = CURRENT_EXECUTABLE, to = CURRENT_EXECUTABLE, access }: Restart = {},
): Promise<void> {
  await clusterCommand(cluster, id, { program: from, access }, 'drain', String(id))
  await cluster.stop(id)
  if (to !== CURRENT_EXECUTABLE || from !== CURRENT_EXECUTABLE) cluster.install(id, [to])
  await cluster.start(id)
  await clusterCommand(cluster, id, { program: to, access }, 'wait')
  await clusterCommand(cluster, id, { program: to, access }, 'drain', String(id), '--undo')
}

/** Runs `chronik cluster` with the given executable. It bootstraps from the node after `id`, which may run another build. */
export async function clusterCommand(
  cluster: ClusterProcesses,
  id: number,
  by: string | { readonly program: string; readonly access: AdminClientSettings | undefined },
  ...args: readonly string[]
): Promise<void> {
  const { program, access } = typeof by === 'string' ? { program: by, access: undefined } : by
  const others = [...cluster.ids.filter((other) => other > id), ...cluster.ids]
  const scheme = access === undefined ? '' : 'https://'
  const http = [...new Set(others)].map((other) => `${scheme}127.0.0.1:${cluster.httpPort(other)}`)
  await runOrThrow(program, ['cluster', ...args], {
    env: {
      CHRONIK_CLUSTER_HTTP: http.join(','),
      ...(access === undefined ? {} : { CHRONIK_COMMAND_CONFIG: access.commandConfig }),
    },
    timeoutMs: WAIT_MS_MAX,
  })
}
