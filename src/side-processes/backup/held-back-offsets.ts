// Chooses a restore's group offsets if some partitions are stale (decision 0106).
//
// The latest offsets may then skip input whose output went to a stale partition. The safe ones skip nothing, but are
// older.

import type { OffsetsOfGroup } from '#side-processes/cluster-reader/offsets-of-group.ts'
import type { PartitionSummary } from './partition-history.ts'

type TopicOffsets = OffsetsOfGroup['topics'][number]

export type PartitionOffsetToRestore = TopicOffsets['partitions'][number] & {
  /** Set if `offset` is held back from this one. */
  readonly latestOffset?: number
}

export interface GroupOffsetsToRestore extends Omit<OffsetsOfGroup, 'topics'> {
  readonly topics: readonly (Omit<TopicOffsets, 'partitions'> & {
    readonly partitions: readonly PartitionOffsetToRestore[]
  })[]
  /** True if one of the offsets may be ahead of the output that a stale partition has. */
  readonly isAhead?: boolean
}

const keyOf = ({ group, isShareGroup }: OffsetsOfGroup, { name, topicId }: TopicOffsets, partition: number): string =>
  JSON.stringify([group, isShareGroup, name, topicId, partition])

/**
 * Lowers each latest offset to its safe counterpart. An offset without a counterpart stays, because most clients would
 * otherwise begin at the log end. An offset that is already lower stays too.
 */
export function* holdBackOffsets(
  latest: Iterable<OffsetsOfGroup>,
  safe: Iterable<OffsetsOfGroup>,
): Generator<GroupOffsetsToRestore> {
  const safeOffsets = new Map<string, PartitionOffsetToRestore>()
  for (const group of safe) {
    for (const topic of group.topics) {
      for (const position of topic.partitions) safeOffsets.set(keyOf(group, topic, position.partition), position)
    }
  }
  for (const group of latest) {
    let isAhead = false
    const topics = group.topics.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map((partition) => {
        const earlier = safeOffsets.get(keyOf(group, topic, partition.partition))
        isAhead ||= earlier === undefined
        // A share group also finishes records above its start offset.
        if (group.isShareGroup && earlier?.offset === partition.offset) return earlier
        return earlier === undefined || earlier.offset >= partition.offset
          ? partition
          : { ...earlier, latestOffset: partition.offset }
      }),
    }))
    yield { ...group, topics, isAhead }
  }
}

export interface RestoredLogBounds extends Pick<PartitionSummary, 'logStart' | 'emptyFrom'> {
  readonly end: number
}

/**
 * Returns the offset to commit in a restored log, adjusted so that consumers do not reset. It is capped at the log end,
 * because a 0.2.0 backup can hold higher offsets. It is raised to the log start offset if it is out of range only
 * because it was held back, or because the log is restored empty (`emptyFrom`).
 */
export function offsetInRestoredLog(
  { offset, latestOffset = offset }: PartitionOffsetToRestore,
  { logStart, end, emptyFrom = Infinity }: RestoredLogBounds = { logStart: 0, end: 0 },
): number {
  const raised = Math.min(Math.max(offset, logStart), end)
  return latestOffset >= emptyFrom ? raised : Math.min(raised, latestOffset)
}
