// Finds the times at which a cluster may have been rolled back. A disk can be put back to a snapshot only while its
// node is down, so a partition keeps its acknowledged records as long as the processes of a majority of its replicas
// keep running (decision 0105).
//
// A backup records changed boot ids in its chunks, and `--keep` uses them to decide whether an old base may hold lost
// records.

import { majorityOf } from '#foundation/base/voter-set.ts'
import type { ChunkIndex } from './chunk-index.ts'
import type { PointInTimeBackupView } from './open-backup.ts'

/** The boot id of each node that is up. */
export type BootIds = ChunkIndex['bootIds']

/** Whether a majority of `replicas` ran the same process at both times. */
export function keptRunning(replicas: readonly number[], before: BootIds, after: BootIds): boolean {
  const bootOf = (boots: BootIds, node: number) => boots.find(({ nodeId }) => nodeId === node)?.bootId
  const same = replicas.filter(
    (node) => bootOf(before, node) !== undefined && bootOf(before, node) === bootOf(after, node),
  )
  return same.length >= majorityOf(replicas.length)
}

/** The boot ids that one backup copy has recorded. They are empty where a version that records none wrote it. */
export interface BootHistory {
  /** When the copy became complete, and at its end. */
  readonly first: BootIds
  readonly last: BootIds
  /** The change happened just before one of the chunks in `objects` was fetched. */
  readonly changes: readonly {
    readonly objects: readonly string[]
    readonly before: BootIds
    readonly after: BootIds
  }[]
}

/** Boot ids are polled, so a backup may fetch from a restarted node for a while before it records the restart. */
const NOTICED_WITHIN_MS = 30_000

/** Throws ObjectStoreError. */
export async function readBootHistory(backup: Pick<PointInTimeBackupView, 'chunks'>): Promise<BootHistory> {
  const changes: BootHistory['changes'][number][] = []
  let first: BootIds | undefined
  let last: BootIds = []
  const recent: { readonly object: string; readonly writtenMs: number }[] = []
  for await (const { object, index } of backup.chunks()) {
    const isFirstChunk = recent.length === 0
    const { writtenMs } = index
    recent.push({ object, writtenMs })
    while (writtenMs - recent[0]!.writtenMs > NOTICED_WITHIN_MS) recent.shift()
    if (index.bootIds.length > 0) {
      // Chunks without boot ids, such as those of an earlier version, count as written before a restart.
      if (!isFirstChunk)
        changes.push({ objects: recent.map((restart) => restart.object), before: last, after: index.bootIds })
      last = index.bootIds
    }
    // `upToMs` is -1 until the copy is complete.
    if (index.upToMs >= 0) first ??= last
  }
  return { first: first ?? [], last, changes }
}
