// The controller's commands that move partitions.

import type { LeaderEpoch, LogId, Offset } from '../../base/brand.ts'
import type { Voter } from '../../base/voter.ts'
import type { CommandResult } from '../commands.ts'

export interface ReassignPartition {
  readonly topic: string
  readonly partition: number
  /** The target, the preferred leader first. Null cancels the running reassignment. */
  readonly replicas: readonly number[] | null
}

export interface ReassignOptions {
  /** Default: true. */
  readonly allowReplicationFactorChange?: boolean
  readonly validateOnly?: boolean
}

/**
 * What a group's leader reports while its epoch start is committed and carries a single voter set, and that set either differs from
 * the recorded one or equals the current step's. A report may be late or repeated.
 */
export interface ConfigurationReport {
  /** Of a partition, or `METADATA_LOG_ID`. */
  readonly logId: LogId
  /** The leader's current epoch. */
  readonly epoch: LeaderEpoch
  readonly startOffset: Offset
  readonly voters: readonly Voter[]
  /** The id of the step in the leader's image, after which it begins no earlier step; null if the image has none. */
  readonly stepId: number | null
}

export interface ReassignmentCommands {
  /** One result per item. Success means that the target is recorded; the replicas move afterwards. */
  alterReassignments(partitions: readonly ReassignPartition[], options?: ReassignOptions): Promise<CommandResult[]>
  /** One result per report. A stale report, or one for a deleted topic, changes nothing and is no error. */
  reportConfigurations(reports: readonly ConfigurationReport[]): Promise<CommandResult[]>
}
