// What a restore could not restore. One topic, group, user or quota that fails stops no other, and another run tries it again.

import { isBackupDamage } from '../backup/object-end.ts'
import { KafkaError } from '../client/client-error.ts'
import { DamagedPiece } from './batch-cut.ts'

export interface RestoreFailure {
  /** Such as `topic orders`. */
  readonly what: string
  readonly error: Error
}

/** A topic can't be completed; the message says why and what to do. */
export class TopicNotRestored extends Error {
  override readonly name: string = 'TopicNotRestored'
}

export const isDamagedCopy = (error: unknown): error is Error => error instanceof DamagedPiece || isBackupDamage(error)

/** Whether it concerns one item, unlike a cluster or a store that can't be reached. */
export const isOfOneItem = (error: unknown): error is Error =>
  error instanceof KafkaError || error instanceof TopicNotRestored || isDamagedCopy(error)
