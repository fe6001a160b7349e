// Kafka's `RangeAssignor`: for each topic, the subscribed members, sorted by id, get ranges of consecutive partitions.
// If the partitions do not divide evenly, the first members get one more.

export interface Subscription {
  readonly memberId: string
  readonly topics: readonly string[]
}

export interface TopicPartitions {
  readonly topic: string
  readonly partitions: readonly number[]
}

/**
 * `partitions` holds each topic's partition count, and topics that it omits are not assigned. Returns one entry per
 * member.
 */
export function assignRanges(
  members: readonly Subscription[],
  partitions: ReadonlyMap<string, number>,
): Map<string, TopicPartitions[]> {
  const assignment = new Map<string, TopicPartitions[]>(members.map((m) => [m.memberId, []]))
  for (const topic of [...partitions.keys()].toSorted()) {
    const subscribed = members
      .filter((member) => member.topics.includes(topic))
      .map((member) => member.memberId)
      .toSorted()
    const count = partitions.get(topic) ?? 0
    const each = Math.floor(count / subscribed.length)
    const extra = count % subscribed.length
    subscribed.forEach((memberId, i) => {
      const from = i * each + Math.min(i, extra)
      const length = each + (i < extra ? 1 : 0)
      if (length === 0) return
      const range = Array.from({ length }, (_, k) => from + k)
      assignment.get(memberId)?.push({ topic, partitions: range })
    })
  }
  return assignment
}
