// The progress of all reassignments in one line.

import type { Reassignments } from '../api/types.ts'
import { bytes, bytesPerSecond, count, duration, pluralize } from './format.ts'

/** The metadata log has no topic page to link to. */
export const METADATA_TOPIC = '__cluster_metadata'

export type PartitionReassignmentRow = Reassignments['moves'][number]

export function formatReassignmentProgress(progress: Reassignments['progress']): string {
  const { partitions, blocked, bytesRemaining, secondsRemaining, throttle } = progress
  const rate = progress.bytesPerSecond > 0 ? ` at ${bytesPerSecond(progress.bytesPerSecond)}` : ''
  return [
    pluralize(partitions, 'partition'),
    ...(bytesRemaining > 0 ? [`${bytes(bytesRemaining)} to copy${rate}`] : []),
    ...(secondsRemaining === null ? [] : [`about ${duration(secondsRemaining * 1000)} left`]),
    ...(blocked > 0 ? [`${count(blocked)} blocked`] : []),
    ...(throttle === null ? [] : [`throttled to ${bytesPerSecond(throttle)} per node`]),
  ].join(', ')
}
