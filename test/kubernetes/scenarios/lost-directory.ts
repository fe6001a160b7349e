// What an operator looks for when a node has lost its disk.

import { waitFor } from '../../../harness/wait.ts'
import type { Installation } from './installation.ts'

const limitMs = 240_000

/** The name that the node on the empty disk says before it ends, of the directory that the cluster knows in its place. */
export function lostDirectory(installation: Installation, name: string): Promise<string> {
  // Kubernetes may have removed the container that ended, and the next one has not said it yet.
  const logs = (...which: readonly string[]): Promise<string> =>
    installation.kubectl(['logs', name, ...which]).catch(() => '')
  return waitFor(`${name} to refuse the empty disk`, limitMs, async () => {
    const said = (await logs()) + (await logs('--previous'))
    return /another data directory \(([\w-]+)\)/.exec(said)?.[1]
  })
}
