// Computes how far retention may delete in one partition of a queue (law R10.25 in docs/laws.md). Retention keeps each
// job until every share group has finished it. It also stops while the log has jobs that all groups skipped
// (`skippedBelow`), or a failed job that no dead letter has a copy of (`uncopiedBelow`).
//
// A log reuses the lost offsets in a new era (`eraStarts`), so a group's earlier progress beyond the era's start does
// not count.

import { assert } from '#foundation/base/assert.ts'
import { firstLostOffset, type StoredPosition } from '#foundation/base/stored-position.ts'
import type { ShareSourceReplica } from './ports.ts'
import type { ShareStateReport } from './state/state-commands.ts'

export type QueueReader = Pick<ShareStateReport, 'groupId' | 'partition' | 'startOffset' | 'totals'> & StoredPosition

export interface FinishedJobs {
  /** Every job from the log start offset up to this offset has run, and every share group has finished it. */
  readonly below: number
  /** Why the next job is kept. */
  readonly reason: string
  /** True if workers alone will not get retention past that job. */
  readonly needsOperator: boolean
}

/** `readers` must be the committed states of all share groups in all partitions of the topic. */
export function finishedJobsOf(
  readers: readonly QueueReader[],
  partition: number,
  { logStartOffset, eraStarts }: Pick<ShareSourceReplica, 'logStartOffset' | 'eraStarts'>,
): FinishedJobs {
  const none = (reason: string, needsOperator = false) => ({ below: logStartOffset, reason, needsOperator })
  if (readers.length === 0) return none('no share group reads the queue')
  const started = readers.filter((reader) => reader.partition === partition && reader.startOffset >= 0)
  const groups = new Set(started.map(({ groupId }) => groupId))
  const absent = readers.find(({ groupId }) => !groups.has(groupId))
  if (absent !== undefined) return none(`group ${absent.groupId} has not begun to read the partition`)
  const skippedBelow = started.reduce((min, { totals }) => Math.min(min, totals.skippedBelow), Infinity)
  if (skippedBelow > logStartOffset) {
    return none(
      `no group has run the jobs below offset ${skippedBelow}; reset a group's offsets, or delete those records`,
      true,
    )
  }
  const uncopied = started.find(({ totals }) => totals.uncopiedBelow > logStartOffset)
  if (uncopied !== undefined) {
    const job = `the job at offset ${uncopied.totals.uncopiedBelow - 1} failed in group ${uncopied.groupId}`
    return none(
      `${job}, and no dead letter has a safe copy; reset the group to run it again, or delete the records up to it`,
      true,
    )
  }
  const progressOf = (reader: QueueReader): number =>
    Math.min(reader.startOffset, firstLostOffset(reader, eraStarts) ?? Infinity)
  const slowest = started.reduce((a, b) => (progressOf(b) < progressOf(a) ? b : a))
  const below = progressOf(slowest)
  assert(
    started.every(({ startOffset }) => below <= startOffset),
    'an unfinished job counts as finished',
  )
  return { below, reason: `group ${slowest.groupId} has not finished the job at offset ${below}`, needsOperator: false }
}
