// Whether a follower may store what its leader sends: the disk must have space, and the data directory the feature level. A directory
// lags the metadata, and an earlier build that opened it would misread what it does not know.

import { Level } from '../../base/format-level.ts'
import type { AppendRequest, InstallRequest } from '../../raft/messages.ts'
import { priorityOfAppend } from '../../storage/directory/space.ts'
import type { StoredLog } from '../../storage/store.ts'
import { hasConfiguration } from '../epoch-starts-codec.ts'
import type { WireBatch } from './group-codec.ts'
import type { GroupNode } from './group-node.ts'
import { hasTransactionalWireBatch, isTransactionalSnapshot } from './transaction-level.ts'

/** `bytes`: an append's batches, or an install's piece of a snapshot. On false the follower defers, and the leader tries again. */
export function canStore(
  node: Pick<GroupNode, 'store' | 'raiseLevel'>,
  stored: Pick<StoredLog, 'priority'>,
  message: AppendRequest<WireBatch> | InstallRequest,
  bytes: Uint8Array,
): boolean {
  const { store } = node
  const { level } = store
  const starts = message.kind === 'append' ? message.starts : message.epochs
  if (level < Level.MEMBERSHIP && hasConfiguration(starts)) {
    // A metadata replica could not otherwise apply the record that raises the level: it commits only with the leader's epoch start.
    node.raiseLevel(Level.MEMBERSHIP)
    return false
  }
  if (message.kind === 'install') {
    if (message.begin > message.logStart && level < Level.TIERS) return false
    const isFirstPiece = message.snapshot?.from === 0
    return level >= Level.TRANSACTIONS || !isFirstPiece || !isTransactionalSnapshot(stored, bytes)
  }
  if (bytes.length === 0) return true
  if (level < Level.TRANSACTIONS && hasTransactionalWireBatch(message.batches)) return false
  return store.admits(bytes.length, priorityOfAppend(stored.priority, bytes))
}
