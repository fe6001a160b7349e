// Test support: puts a simulated node back to a snapshot of its disk.

import { ROLLBACK_MESSAGE } from '#foundation/env/sim/defects.ts'
import { ROLLED_BACK_FILE } from '#foundation/base/features/rollback-terms.ts'
import type { SimCluster } from './sim-cluster.ts'

/**
 * Returns a function that kills the node and restores the snapshot, once. From then on, nodes may report a rollback.
 */
export function snapshotDisk(cluster: SimCluster, id: number): () => void {
  const { files } = cluster.host(id)
  const snapshot = files.snapshot()
  return () => {
    cluster.simulation.defects.expect(ROLLBACK_MESSAGE)
    cluster.kill(id)
    files.putBack(snapshot)
  }
}

/** Tells the node that its directory was restored, as an operator does. */
export function declareRollback(cluster: SimCluster, id: number): void {
  const { files } = cluster.host(id)
  files.createFile(`/data/${ROLLED_BACK_FILE}`, 'touch')
  files.syncDirectory(files.directory('/data', 'sync'), files.mark())
}

/** The node's segments as text. They lack the records that are only in the journal. */
export function segmentTextOf(cluster: SimCluster, id: number): string {
  const segments = cluster
    .host(id)
    .files.files()
    .filter(({ path }) => path.endsWith('.log'))
  return segments
    .map(({ file }) => {
      const bytes = Buffer.alloc(file.bytes)
      file.read(bytes, 0)
      return bytes.toString('latin1')
    })
    .join('')
}
