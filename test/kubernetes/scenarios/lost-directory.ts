// Finds the id of the lost data directory in a node's log, as an operator would after a disk loss.

import { waitFor } from '../../../harness/wait.ts'
import type { ChartInstallationFixture } from './installation.ts'

const limitMs = 240_000

/** Waits until the node refuses to start on its empty disk, and returns the id of the data directory that the cluster expects. */
export function waitForLostDirectoryId(installation: ChartInstallationFixture, name: string): Promise<string> {
  // Read the logs of both the current and the previous container, because the crash-looping node may have logged the message in either.
  const logs = (...which: readonly string[]): Promise<string> =>
    installation.kubectl(['logs', name, ...which]).catch(() => '')
  return waitFor(`${name} to refuse the empty disk`, limitMs, async () => {
    const said = (await logs()) + (await logs('--previous'))
    return /another data directory \(([\w-]+)\)/.exec(said)?.[1]
  })
}
