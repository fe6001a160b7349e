// A map keyed by topic id and partition. It nests two maps to avoid building string keys, because a scan of a backup's
// index makes millions of lookups.

export class PartitionMap<T> {
  readonly #topics = new Map<string, Map<number, T>>()

  get(topicId: string, partition: number): T | undefined {
    return this.#topics.get(topicId)?.get(partition)
  }

  getOrInsert(topicId: string, partition: number, create: () => T): T {
    const partitions = this.#topics.getOrInsertComputed(topicId, () => new Map<number, T>())
    return partitions.getOrInsertComputed(partition, create)
  }

  *values(): Generator<T> {
    for (const partitions of this.#topics.values()) yield* partitions.values()
  }
}
