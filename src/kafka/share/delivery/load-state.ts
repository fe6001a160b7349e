// Loads a share partition's state on the partition's leader. Reading the state fences earlier leaders. If the group has
// no start offset yet, one is chosen and persisted.

import type { GroupConfigs } from '#foundation/base/config/group/group-configs.ts'
import { parseOffsetReset } from '#foundation/base/config/group/offset-reset.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { UNSET_START_OFFSET } from '#foundation/protocol/share-state-port.ts'
import { SHARE_SUCCESS, type ShareErrorStatus, type SharePartitionId, type ShareSourceReplica } from '../ports.ts'
import type { ShareStateClient } from '../state/state-client.ts'
import { newStateCommand, StateCommandKind } from '../state/state-commands.ts'
import { decodeBatches } from '../state/state-records.ts'
import type { StoredDeliveryWindow } from './restore-delivery-window.ts'

/**
 * The back-off between load attempts. It grows only while the group has no state for the partition, which can't happen
 * for an assigned partition.
 */
export const LOAD_BACKOFF = { firstMs: 200, maxMs: 5000 }

export interface LoadedShareState extends StoredDeliveryWindow {
  readonly stateEpoch: number
}

/** The error for a share partition that has no state. Kafka uses the same error code, and clients retry it. */
export const MISSING_SHARE_STATE_ERROR: ShareErrorStatus = {
  errorCode: ErrorCode.UNKNOWN_SERVER_ERROR,
  errorMessage:
    'The share group has no state for this partition. Join the group and subscribe to the topic first. ' +
    "If a loss in __share_group_state was accepted, reset the group's offsets.",
}

export interface ShareStateLoadOptions {
  readonly id: SharePartitionId
  readonly leaderEpoch: number
  readonly source: ShareSourceReplica
  readonly client: Pick<ShareStateClient, 'send'>
  /** The configs that choose a start offset. Undefined unless a consumer has asked for records. */
  readonly startConfigs: () => GroupConfigs | undefined
  /** Resolves once the earlier leaders have stored their locks, or are out of time. */
  readonly awaitHandOver: (id: SharePartitionId, leaderEpoch: number) => Promise<void>
  readonly nowMs: number
}

/**
 * Returns the loaded state. If it can't be loaded now, returns the outcome to report to fetches until the next attempt:
 * success if the consumer only has to wait.
 */
export async function loadShareState(load: ShareStateLoadOptions): Promise<LoadedShareState | ShareErrorStatus> {
  const { id, leaderEpoch, source, client } = load
  // Don't load while the topic is being restored, because the restore will set the start offset.
  if (source.isRestoring) return SHARE_SUCCESS
  const summarized = await client.send(newStateCommand(StateCommandKind.SUMMARIZE, id))
  const lastEpoch = summarized.states[0]?.leaderEpoch
  if (lastEpoch === undefined) return loadProblem(summarized.errorCode || ErrorCode.GROUP_ID_NOT_FOUND)
  // The read would fence the write in which an earlier leader stores its locks.
  if (lastEpoch >= 0 && lastEpoch < leaderEpoch) await load.awaitHandOver(id, leaderEpoch)
  // `eraStarts` says from where the log has reused offsets after a data loss, so that their old state is discarded.
  const reader = { leaderEpoch, eraStarts: source.eraStarts }
  const read = await client.send(newStateCommand(StateCommandKind.READ, id, reader))
  const [report] = read.states
  if (report === undefined) return loadProblem(read.errorCode)
  const state = { ...report, stateBatches: decodeBatches(report) }
  if (state.startOffset !== UNSET_START_OFFSET) return state
  const configs = load.startConfigs()
  if (configs === undefined) return MISSING_SHARE_STATE_ERROR
  const startOffset = await chooseStartOffset(load, configs)
  if (startOffset === undefined) return SHARE_SUCCESS
  const skippedBelow = startOffset > source.logStartOffset ? startOffset : 0
  const totals = { ...state.totals, skippedBelow }
  // Persist the start offset before any delivery, or the next leader would choose a later "latest" and skip the records
  // in between.
  const fields = { leaderEpoch, stateEpoch: state.stateEpoch, startOffset, totals }
  const { errorCode } = await client.send(newStateCommand(StateCommandKind.WRITE, id, fields))
  return errorCode === ErrorCode.NONE ? { ...state, startOffset, totals } : loadProblem(errorCode)
}

/** Applies `share.auto.offset.reset`. Returns undefined if the offset can't be determined right now. */
async function chooseStartOffset(
  { source, nowMs }: ShareStateLoadOptions,
  configs: GroupConfigs,
): Promise<number | undefined> {
  const reset = parseOffsetReset(configs['share.auto.offset.reset'])
  if ((await source.confirmLeadership()) !== ErrorCode.NONE) return undefined
  if (reset?.kind === 'earliest') return source.logStartOffset
  const endOffset = source.endOffset(configs['share.isolation.level'] === 'read_committed')
  if (endOffset < 0) return undefined
  if (reset?.kind !== 'by_duration') return endOffset
  const { error, offset } = await source.offsetAt(Math.max(0, nowMs - reset.durationMs))
  if (error !== ErrorCode.NONE) return undefined
  return offset < 0 ? endOffset : offset
}

function loadProblem(errorCode: ErrorCode): ShareErrorStatus {
  if (errorCode === ErrorCode.FENCED_LEADER_EPOCH) {
    return { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, errorMessage: null }
  }
  return errorCode === ErrorCode.GROUP_ID_NOT_FOUND ? MISSING_SHARE_STATE_ERROR : SHARE_SUCCESS
}
