// Sets of partitions, in the shape that records and messages share.

interface TopicPartitions {
  readonly topicId: string
  readonly partitions: readonly number[]
}

/** Partitions by topic. An assignment built by the coordinator has no duplicates and no topics without partitions. */
export type Assignment = readonly TopicPartitions[]

export const NO_PARTITIONS: readonly never[] = []

export function partitionCountOf(assignment: Assignment): number {
  let count = 0
  for (const { partitions } of assignment) count += partitions.length
  return count
}

/** Returns a constant-time test of whether the assignment contains a partition. The input may repeat a topic. */
export function buildAssignmentLookup(assignment: Assignment): (topicId: string, partition: number) => boolean {
  const topics = new Map<string, Set<number>>()
  for (const { topicId, partitions } of assignment) {
    const known = topics.getOrInsertComputed(topicId, () => new Set())
    for (const partition of partitions) known.add(partition)
  }
  return (topicId, partition) => topics.get(topicId)?.has(partition) === true
}

export function isSubset(part: Assignment, whole: Assignment): boolean {
  const has = buildAssignmentLookup(whole)
  return part.every(({ topicId, partitions }) => partitions.every((partition) => has(topicId, partition)))
}

/** Compares two assignments, ignoring order. */
export function isSameAssignment(a: Assignment, b: Assignment): boolean {
  return a === b || (partitionCountOf(a) === partitionCountOf(b) && isSubset(a, b))
}
