// Decides whether a follower may store what its leader sends: the disk must have space, and the data directory must
// have the feature level. A directory's level lags the metadata, and an older build that opened it would misread
// unknown formats. An epoch start that records the voters, for example, needs `MEMBERSHIP`.

import { FeatureLevel } from '#foundation/base/format-level.ts'
import type { AppendRequest, InstallRequest } from '#log/raft/messages.ts'
import { priorityOfAppend } from '#log/storage/directory/space.ts'
import type { StoredLog } from '#log/storage/store.ts'
import { hasVoterConfiguration } from '../epoch-starts-codec.ts'
import type { WireBatch } from './group-codec.ts'
import type { RaftGroupServices } from './group-services.ts'
import { hasTransactionalWireBatch, levelOfSnapshot } from './transaction-level.ts'

/**
 * Returns false if the follower must defer, so that the leader retries. `bytes` is an append's batches or an install's
 * snapshot chunk.
 */
export function canStoreFromLeader(
  node: Pick<RaftGroupServices, 'store' | 'raiseLevel'>,
  stored: Pick<StoredLog, 'priority'>,
  message: AppendRequest<WireBatch> | InstallRequest,
  bytes: Uint8Array,
): boolean {
  const { store } = node
  const { level } = store
  const starts = message.kind === 'append' ? message.starts : message.epochs
  if (level < FeatureLevel.MEMBERSHIP && hasVoterConfiguration(starts)) {
    // Raise the directory's level now instead of waiting for the metadata, because the metadata record that raises it
    // cannot commit until this append is accepted.
    node.raiseLevel(FeatureLevel.MEMBERSHIP)
    return false
  }
  if (message.kind === 'install') {
    // The log would restart above its log start offset, with the records in between only in tiered storage.
    if (message.begin > message.logStart && level < FeatureLevel.TIERS) return false
    const isFirstPiece = message.snapshot?.from === 0
    return !isFirstPiece || level >= levelOfSnapshot(stored, bytes)
  }
  if (bytes.length === 0) return true
  if (level < FeatureLevel.TRANSACTIONS && hasTransactionalWireBatch(message.batches)) return false
  // The priority decides how much of the disk's reserved space the append may use.
  return store.admits(bytes.length, priorityOfAppend(stored.priority, bytes))
}
