// A replica accepts transactional batches, and snapshots that describe them, only if its build and its data directory have the
// feature level. A directory's level lags the metadata, and an older build that opened it would expose aborted records.

import { isTransactionalOrControlAt } from '../../records/markers.ts'
import type { StoredLog } from '../../storage/store.ts'
import type { WireBatch } from './group-codec.ts'

/** The first byte of a producer snapshot that has transaction state (`partition/producers/producer-snapshot.ts`). */
export const TRANSACTIONAL_SNAPSHOT_VERSION = 3

/**
 * Whether the snapshot is a producer snapshot with transaction state. `head` is the snapshot or its first chunk. Snapshots of the
 * metadata log never are.
 */
export function isTransactionalSnapshot({ priority }: Pick<StoredLog, 'priority'>, head: Uint8Array): boolean {
  return priority !== 'metadata' && head[0] === TRANSACTIONAL_SNAPSHOT_VERSION
}

export function hasTransactionalWireBatch(batches: readonly WireBatch[]): boolean {
  return batches.some(({ within, at }) => isTransactionalOrControlAt(within, at))
}
