// The flags of every node in a scenario that scales its cluster.

import { randomUUID } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import type { ChaosOptions } from '../options.ts'

/** Returns the node flags. It also writes the cluster secret, without which a single node accepts no joins. */
export function scalingSettings({ directory }: Pick<ChaosOptions, 'directory'>): string[] {
  const secretFile = path.join(directory, 'cluster-secret')
  writeFileSync(secretFile, randomUUID(), { mode: 0o600 })
  // Small partitions that move all at once would be done before a fault could strike.
  const oneAtATime = 'chronik.reassignment.partitions.per.node.max=1'
  return ['--cluster-secret-file', secretFile, '--set', oneAtATime]
}
