// What operators see of a share partition: the share coordinator's durable state, joined with what the partition's leader knows.

import type { ErrorCode } from '../protocol/error-codes.ts'
import type { ShareTopicPartition } from '../protocol/share-state-port.ts'
import type { LeaderFigures } from './leader-calls.ts'
import type { DeliveryTotals } from './state/share-state.ts'
import type { ReportedState } from './state/state-commands.ts'

/** Counts are of offsets, less known markers. -1: the start offset is not chosen yet, or the partition's leader did not respond. */
export interface SharePartitionFigures extends ShareTopicPartition, DeliveryTotals {
  readonly topic: string
  /** Not below the log start offset, although the stored one follows that only while the group has consumers. */
  readonly startOffset: number
  readonly leaderEpoch: number
  /** The high watermark. */
  readonly endOffset: number
  /** Not done yet: `waiting`, `inFlight` and `awaitingDeadLetter` together. */
  readonly lag: number
  /** For their first delivery or a later one, also during a back-off. */
  readonly waiting: number
  /** Locked by consumers. */
  readonly inFlight: number
  readonly awaitingDeadLetter: number
  /** Why dead letters can't be written now. */
  readonly deadLetterError: string | null
}

export interface ShareGroupFigures {
  /** Of the share coordinators; then there are no partitions. */
  readonly errorCode: ErrorCode
  /** Those that the group has state for, by topic name and partition. */
  readonly partitions: readonly SharePartitionFigures[]
}

export function shareLag(
  { startOffset, deliveryCompleteCount }: Pick<ReportedState, 'startOffset' | 'deliveryCompleteCount'>,
  { logStartOffset, endOffset, skipped }: Pick<LeaderFigures, 'logStartOffset' | 'endOffset' | 'skipped'>,
): number {
  if (startOffset < 0 || endOffset < 0) return -1
  // Completed offsets may be among those that retention has deleted, and may be markers.
  const doneCount = Math.max(deliveryCompleteCount, logStartOffset - startOffset, skipped)
  return Math.max(0, endOffset - startOffset - doneCount)
}

export function shareFiguresOf(topic: string, state: ReportedState, leader: LeaderFigures): SharePartitionFigures {
  const { topicId, partition, leaderEpoch, archivingCount, totals } = state
  const startOffset = state.startOffset < 0 ? state.startOffset : Math.max(state.startOffset, leader.logStartOffset)
  const { endOffset, inFlight, deadLetterError } = leader
  const lag = shareLag(state, leader)
  return {
    topicId,
    topic,
    partition,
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
