// The interface through which the group coordinator accesses share partition state, which the share coordinator
// (`src/kafka/share`) owns. It replaces Kafka's InitializeShareGroupState, ReadShareGroupStateSummary and
// DeleteShareGroupState, which Chronik does not offer to clients.

import type { ErrorCode } from './error-codes.ts'
import { bytes, field, int64Clamped, struct } from './schema.ts'

/** What a share group has finished or retried above its start offset, as backups and links carry it. */
export interface CopiedShareState {
  /**
   * The state above the start offset counts only below this offset. A backup or link lowers this to the end of the
   * copied log.
   */
  readonly endOffset: number
  /**
   * Only brokers and links read it. Empty if the start offset says everything. With an `endOffset` of 0, it has only a
   * failure history.
   */
  readonly data: Uint8Array
}

export const copiedShareState = struct([field('endOffset', int64Clamped), field('data', bytes)])
export const NO_COPIED_STATE: CopiedShareState = { endOffset: 0, data: new Uint8Array(0) }

export function copiedStateBelow(logEnd: number, { endOffset, data } = NO_COPIED_STATE): CopiedShareState {
  return { endOffset: Math.min(endOffset, logEnd), data }
}

export interface SharePartitionStart {
  readonly startOffset: number
  readonly shareState?: CopiedShareState | undefined
}

export interface ShareTopicPartition {
  readonly topicId: string
  readonly partition: number
}

/**
 * A start offset that is not chosen yet: the partition's leader chooses it by `share.auto.offset.reset` at the first
 * fetch.
 */
export const UNSET_START_OFFSET = -1

/**
 * Group ids are limited in size because each share partition stores its own copy of the id in memory, in records and in
 * RPCs.
 */
const GROUP_ID_BYTES_MAX = 1_000

export function shareGroupIdProblem(groupId: string): string | undefined {
  if (Buffer.byteLength(groupId) <= GROUP_ID_BYTES_MAX) return undefined
  return `The id of a share group can have at most ${GROUP_ID_BYTES_MAX} bytes.`
}

/**
 * The client id with which a node joins a share group for its HTTP callers. Such a member reads every partition, but
 * only while it has callers, so the assignor takes no partition from the other members for it.
 */
export const HTTP_RECEIVER_CLIENT_ID = 'chronik-http-receiver'

/**
 * A share partition, with the creation time of the state that `summarize` returned. A change applies only if that time
 * still matches. The state epoch alone cannot fence a late call, because it restarts when a group is deleted and
 * recreated.
 */
export interface SharePartitionWithCreateTime extends ShareTopicPartition {
  /** When the state was initialized, or -1 if the partition had no state. */
  readonly createTimestamp: number
}

export interface ShareStateResult extends ShareTopicPartition {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
}

export interface ShareStateSummary extends ShareStateResult, SharePartitionWithCreateTime {
  /** -1 where the partition has no state, or its start offset is not chosen yet. */
  readonly startOffset: number
  readonly leaderEpoch: number
  readonly stateEpoch: number
  /**
   * The number of offsets at or above the start offset whose delivery is complete, or -1 if unknown. These offsets do
   * not count as lag.
   */
  readonly deliveryCompleteCount: number
}

/**
 * Callable from any node. Each call resolves once its effect is committed, with one result per partition in request
 * order, and never rejects. It retries for a few seconds while coordinators move, and creates `__share_group_state` if
 * necessary. After COORDINATOR_NOT_AVAILABLE the outcome is unknown, and the call may be retried.
 */
export interface ShareStatePort {
  /**
   * Replaces the state with a new one at `startOffset`, and fences the partition's leader, which then loads the new
   * state. Fails with FENCED_STATE_EPOCH if the stored state epoch is higher or the state is not the observed one. A
   * retry with the stored state epoch changes nothing. `stateEpoch` is the group epoch, which must be bumped for each
   * offset reset.
   */
  initialize(
    groupId: string,
    stateEpoch: number,
    partitions: readonly (SharePartitionWithCreateTime & SharePartitionStart)[],
  ): Promise<ShareStateResult[]>
  summarize(groupId: string, partitions: readonly ShareTopicPartition[]): Promise<ShareStateSummary[]>
  /**
   * Deletes the state of the partitions, and succeeds if there is none. Fails with FENCED_STATE_EPOCH like
   * `initialize`. The state of a deleted topic is removed automatically.
   */
  delete(
    groupId: string,
    stateEpoch: number,
    partitions: readonly SharePartitionWithCreateTime[],
  ): Promise<ShareStateResult[]>
}
