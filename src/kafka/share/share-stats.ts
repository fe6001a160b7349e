// A share partition's statistics for operators: the share coordinator's durable state, combined with what the
// partition's leader knows.

import type { OrderBlock } from '#foundation/base/features/order-terms.ts'
import type { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { CopiedShareState, ShareTopicPartition } from '#foundation/protocol/share-state-port.ts'
import type { ShareLeaderStats } from './leader-rpc.ts'
import type { DeliveryTotals } from './state/share-state.ts'
import type { ShareStateReport } from './state/state-commands.ts'

/**
 * Counts are in offsets, minus known markers. They are -1 if the start offset is not chosen yet or the leader did not
 * respond.
 */
export interface SharePartitionStats extends ShareTopicPartition, DeliveryTotals {
  readonly groupId: string
  readonly topic: string
  /** Empty if the group has none for this topic. */
  readonly deadLetterTopic: string
  readonly logStartOffset: number
  /** The per-record state for a backup or a cluster link. Empty unless it was asked for. */
  readonly shareState: CopiedShareState
  /** Clamped to the log start offset, because the stored start offset follows it only while the group has consumers. */
  readonly startOffset: number
  /** Unfinished records below the log start offset, which the group has not skipped yet. A lower bound. */
  readonly deleted: number
  readonly leaderEpoch: number
  /** The high watermark. */
  readonly endOffset: number
  /** Unfinished records: the sum of `waiting`, `inFlight` and `awaitingDeadLetter`. */
  readonly lag: number
  /** Records awaiting delivery or redelivery, including those in a back-off. */
  readonly waiting: number
  /** The part of `waiting` that was delivered before. */
  readonly retrying: number
  /** True if one of those is not in a back-off. */
  readonly hasDueRetries: boolean
  /** True if no new record is delivered because too many wait for a retry. */
  readonly isFullOfRetries: boolean
  /** True while a rate or concurrency limit holds records back. */
  readonly isLimited: boolean
  readonly isPaused: boolean
  /** Null unless records wait for an earlier one with their key. */
  readonly orderBlock: OrderBlock | null
  /** Records locked by consumers. */
  readonly inFlight: number
  readonly awaitingDeadLetter: number
  /** Why dead letters can't be written now. */
  readonly deadLetterError: string | null
}

export interface ShareGroupStats {
  /** An error from a share coordinator. If there is one, `partitions` is empty. */
  readonly errorCode: ErrorCode
  /** The partitions that the group has state for, sorted by topic name and partition. */
  readonly partitions: readonly SharePartitionStats[]
}

export function shareLag(
  { startOffset, deliveryCompleteCount }: Pick<ShareStateReport, 'startOffset' | 'deliveryCompleteCount'>,
  { logStartOffset, endOffset, skipped }: Pick<ShareLeaderStats, 'logStartOffset' | 'endOffset' | 'skipped'>,
): number {
  if (startOffset < 0 || endOffset < 0) return -1
  // Use the largest of the three counts, not their sum, because they overlap: completed offsets may include deleted
  // offsets and markers.
  const doneCount = Math.max(deliveryCompleteCount, logStartOffset - startOffset, skipped)
  return Math.max(0, endOffset - startOffset - doneCount)
}

export function sharePartitionStatsOf(
  names: Pick<SharePartitionStats, 'topic' | 'deadLetterTopic' | 'isPaused'>,
  state: ShareStateReport,
  leader: ShareLeaderStats,
): SharePartitionStats {
  const { groupId, shareState, topicId, partition, leaderEpoch, archivingCount, totals } = state
  const startOffset = state.startOffset < 0 ? state.startOffset : Math.max(state.startOffset, leader.logStartOffset)
  const { logStartOffset, isFullOfRetries, endOffset, inFlight, deadLetterError } = leader
  const lag = shareLag(state, leader)
  return {
    topicId,
    ...names,
    groupId,
    logStartOffset,
    shareState,
    retrying: Math.min(lag, leader.retrying >= 0 ? leader.retrying : state.retryingCount),
    isFullOfRetries,
    hasDueRetries: leader.hasDueRetries,
    isLimited: leader.isLimited,
    orderBlock: leader.orderBlock,
    partition,
    deleted: Math.max(0, startOffset - state.startOffset - Math.max(0, state.deliveryCompleteCount)),
    startOffset,
    leaderEpoch,
    endOffset,
    lag,
    inFlight,
    waiting: lag < 0 ? -1 : Math.max(0, lag - inFlight - archivingCount),
    awaitingDeadLetter: archivingCount,
    ...totals,
    deadLetterError,
  }
}
