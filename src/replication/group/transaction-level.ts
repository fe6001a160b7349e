// A replica takes transactional batches, and snapshots that describe them, only when its build and its data directory have the feature
// level. A directory lags the metadata, and an earlier build that opened it would show aborted records.

import { isOfTransactionAt } from '../../records/markers.ts'
import type { StoredLog } from '../../storage/store.ts'
import type { WireBatch } from './group-codec.ts'

/** The first byte of a producer snapshot that has transaction state (`partition/producers/producer-snapshot.ts`). */
export const TRANSACTIONAL_SNAPSHOT_VERSION = 3

/** `head`: the snapshot, or its first piece. Only the metadata log has snapshots of another kind. */
export function isTransactionalSnapshot({ priority }: Pick<StoredLog, 'priority'>, head: Uint8Array): boolean {
  return priority !== 'metadata' && head[0] === TRANSACTIONAL_SNAPSHOT_VERSION
}

export function hasTransactionalWireBatch(batches: readonly WireBatch[]): boolean {
  return batches.some(({ within, at }) => isOfTransactionAt(within, at))
}
