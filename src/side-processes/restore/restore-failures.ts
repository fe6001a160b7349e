// Failures of single items in a restore. A failed topic, group, user or quota does not stop the others, and the next
// run retries it.

import { isDamagedBackupError } from '#side-processes/backup/object-footer.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import { DamagedPiece } from './batch-write-builder.ts'

export interface RestoreFailure {
  /** Such as `topic orders`. */
  readonly what: string
  readonly error: Error
}

/** Thrown when a topic cannot be completed. The message says why and what to do. */
export class TopicNotRestored extends Error {
  override readonly name: string = 'TopicNotRestored'
}

/** `DamagedPiece` means that a stored range of batches is truncated, or overlaps another. */
export const isCorruptBackupData = (error: unknown): error is Error =>
  error instanceof DamagedPiece || isDamagedBackupError(error)

/** Whether the error affects only one item, unlike an unreachable cluster or store. */
export const isPerItemRestoreError = (error: unknown): error is Error =>
  error instanceof KafkaError || error instanceof TopicNotRestored || isCorruptBackupData(error)
