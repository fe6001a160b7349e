// Tells which feature level a follower needs for a batch or a producer snapshot. Both its build and its data directory
// must have that level, because the directory's level is what keeps older builds from opening it. An older build would
// expose aborted records, and discard snapshots whose producer entries use the packed encoding.

import { FeatureLevel } from '#foundation/base/format-level.ts'
import { isTransactionalOrControlAt } from '#foundation/records/markers.ts'
import type { StoredLog } from '#log/storage/store.ts'
import type { WireBatch } from './group-codec.ts'

/** The first byte of a producer snapshot that has transaction state (`partition/producers/producer-snapshot.ts`). */
export const TRANSACTIONAL_SNAPSHOT_VERSION = 3
/** The first byte of a producer snapshot that has packed entries. */
export const PACKED_SNAPSHOT_VERSION = 4

/** The feature level that a replica needs for the snapshot. `head` is the snapshot or its first chunk. */
export function levelOfSnapshot({ priority }: Pick<StoredLog, 'priority'>, head: Uint8Array): number {
  // The metadata log's snapshots have their own versions.
  if (priority === 'metadata') return FeatureLevel.FIRST
  if (head[0] === PACKED_SNAPSHOT_VERSION) return FeatureLevel.PACKED_PRODUCERS
  return head[0] === TRANSACTIONAL_SNAPSHOT_VERSION ? FeatureLevel.TRANSACTIONS : FeatureLevel.FIRST
}

export function hasTransactionalWireBatch(batches: readonly WireBatch[]): boolean {
  return batches.some(({ within, at }) => isTransactionalOrControlAt(within, at))
}
