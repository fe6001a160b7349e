// Finds the times at which a cluster may have been rolled back. A disk can be put back to a snapshot only while its node is down, so
// a partition keeps its acknowledged records as long as the processes of a majority of its replicas keep running (decision 0105).

import { majorityOf } from '../base/voter-set.ts'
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
  /** `object` is the first chunk that was written after the change. */
  readonly changes: readonly { readonly object: string; readonly before: BootIds; readonly after: BootIds }[]
}

/** Throws ObjectStoreError. */
export async function readBootHistory(backup: Pick<PointInTimeBackupView, 'chunks'>): Promise<BootHistory> {
  const changes: BootHistory['changes'][number][] = []
  let first: BootIds | undefined
  let last: BootIds = []
  for await (const { object, index } of backup.chunks()) {
    if (index.bootIds.length > 0) {
      if (last.length > 0) changes.push({ object, before: last, after: index.bootIds })
      last = index.bootIds
    }
    if (index.upToMs >= 0) first ??= last
  }
  return { first: first ?? [], last, changes }
}
