// Deletes a partition's tiered data after tiering is disabled (KIP-950). The leader records its local log start offset
// in the metadata and advances the log start offset to it, which expires the tiered segments below. Later leaders use
// the recorded offset even if their own local logs start later, so the segments above that offset stay in the bucket
// until retention deletes them.
//
// The offset is `endedAt` in the partition's tier state.

import { asOffset } from '#foundation/base/brand.ts'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { TierMetadata } from './clean-metadata.ts'

export interface TieringDisabledReplica {
  readonly config: Pick<TopicConfigs, 'remote.log.delete.on.disable' | 'remote.storage.enable'>
  readonly log: Pick<ReplicatedLog, 'id' | 'localStart' | 'logStart' | 'role'>
  deleteRecords(offset: number): Promise<unknown>
}

/** Advances the log start offset past the tiered data if tiering was disabled with deletion. Otherwise does nothing. */
export async function advanceLogStartPastTier(
  replica: TieringDisabledReplica,
  metadata: Pick<TierMetadata, 'catchUp' | 'change' | 'tiers'>,
): Promise<void> {
  const { log } = replica
  if (!needsTruncation(replica, metadata.tiers.get(log.id))) return
  // Catch up on the metadata first, because tiering may have been enabled again, or an earlier leader may already have
  // set `endedAt`.
  if (!(await metadata.catchUp())) return
  const state = metadata.tiers.get(log.id)
  if (!needsTruncation(replica, state)) return
  if (state.endedAt === undefined) {
    const to = { ...state, endedAt: asOffset(log.localStart) }
    const { manifest: before } = state
    if ((await metadata.change({ log: log.id, epoch: log.role.epoch, before, to })) !== 'done') return
  }
  // Read the state again, because another leader may have set `endedAt` first.
  const endedAt = metadata.tiers.get(log.id)?.endedAt
  if (endedAt !== undefined) await replica.deleteRecords(Math.min(endedAt, log.localStart))
}

function needsTruncation({ config, log }: TieringDisabledReplica, state: TierState | undefined): state is TierState {
  if (config['remote.storage.enable'] || !config['remote.log.delete.on.disable']) return false
  if (state === undefined || log.role.kind !== 'leader') return false
  return log.localStart > log.logStart && (state.endedAt ?? Infinity) > log.logStart
}
