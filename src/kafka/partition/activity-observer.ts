// What a partition and its readers report in order to explain consumer lag (`src/kafka/lag`).

import type { Partition } from './partition.ts'

export interface Fetcher {
  readonly clientId: string
  /** The same object for all requests of one connection. */
  readonly connection: object
}

/** No method may throw. */
export interface PartitionActivityObserver {
  /** The offsets from `from` on were committed. It is not called again until `reportNextGrowth`. */
  onGrowth(partition: Partition, from: number): void
  /** A restore has appended the records up to the log end. They are older than their append. */
  onRestored(partition: Partition): void
  /** A consumer has asked for these offsets after they were deleted. */
  onSkipped(partition: Partition, from: number, to: number): void
  /** A consumer asks for this offset. */
  onFetch(partition: Partition, offset: number, fetcher: Fetcher): void
  /** A consumer was sent the first record. */
  onReadFromStart(partition: Partition, clientId: string): void
  /** A client has asked for this group's coordinator. */
  onGroupLookup(connection: Fetcher['connection'], groupId: string): void
  onClosed(partition: Partition): void
}
