// Decides which record of a key is the latest if several partitions have one, as after partitions were added.

export interface PartitionLastRecord {
  readonly partition: number
  readonly timestampMs: number
}

/** Offsets of different partitions can't be compared, so the higher timestamp wins, and then the higher partition. */
export function laterRecordOf<T extends PartitionLastRecord>(a: T | undefined, b: T): T {
  return a !== undefined && (a.timestampMs - b.timestampMs || a.partition - b.partition) > 0 ? a : b
}
