// How the group coordinator reaches the state of share partitions, which the share coordinator (`src/share`) keeps. It stands for
// Kafka's InitializeShareGroupState, ReadShareGroupStateSummary and DeleteShareGroupState, which Chronik does not offer to clients.

import type { ErrorCode } from './error-codes.ts'

export interface ShareTopicPartition {
  readonly topicId: string
  readonly partition: number
}

/** A start offset that is not chosen yet: the partition's leader chooses it by `share.auto.offset.reset` at the first fetch. */
export const UNSET_START_OFFSET = -1

/** Each of the group's share partitions repeats the id in memory, in records and in RPCs. */
const GROUP_ID_BYTES_MAX = 1_000

/** Why no share group can have this id; undefined if one can. */
export function shareGroupIdProblem(groupId: string): string | undefined {
  if (Buffer.byteLength(groupId) <= GROUP_ID_BYTES_MAX) return undefined
  return `The id of a share group can have at most ${GROUP_ID_BYTES_MAX} bytes.`
}

/**
 * A partition with the state that `summarize` found. A change applies only to that state, because state epochs start again when a group
 * is deleted and created again, and so can't fence a late call for the earlier group.
 */
export interface ObservedSharePartition extends ShareTopicPartition {
  /** When the state was initialized; -1 where there was none. */
  readonly createTimestamp: number
}

export interface ShareStateResult extends ShareTopicPartition {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
}

export interface ShareStateSummary extends ShareStateResult, ObservedSharePartition {
  /** -1 where the partition has no state, or its start offset is not chosen yet. */
  readonly startOffset: number
  readonly leaderEpoch: number
  readonly stateEpoch: number
  /** Offsets at or above the start offset that are done; lag = end offset - start offset - this. -1: not known. */
  readonly deliveryCompleteCount: number
}

/**
 * Works from any node. Each call resolves, once its effect is committed, with one result for each partition in the order given, and
 * never rejects. It retries for some seconds while coordinators move, and creates `__share_group_state` where that is missing. After
 * COORDINATOR_NOT_AVAILABLE the outcome is unknown, and the call may be repeated.
 */
export interface ShareStatePort {
  /**
   * Replaces the state with an empty one at `startOffset`, and fences the partition's leader, which loads the new state. FENCED_STATE_EPOCH
   * where the stored state epoch is higher, or the state is not the observed one. A repeated call with the stored state epoch changes
   * nothing. `stateEpoch` is the group epoch, which must be raised for each reset of offsets.
   */
  initialize(
    groupId: string,
    stateEpoch: number,
    partitions: readonly (ObservedSharePartition & { readonly startOffset: number })[],
  ): Promise<ShareStateResult[]>
  summarize(groupId: string, partitions: readonly ShareTopicPartition[]): Promise<ShareStateSummary[]>
  /**
   * Succeeds where there is no state, too. FENCED_STATE_EPOCH as for `initialize`. The state of deleted topics is removed
   * without this call.
   */
  delete(
    groupId: string,
    stateEpoch: number,
    partitions: readonly ObservedSharePartition[],
  ): Promise<ShareStateResult[]>
}
