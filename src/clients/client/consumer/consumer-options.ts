// Consumer options. Their names follow Kafka's configs, with units.

import type { Truncation } from '../reader/truncation.ts'

/** Under `read_committed` a reader stops at the last stable offset, and skips the records of aborted transactions. */
export type Isolation = 'read_uncommitted' | 'read_committed'

/** The isolation levels as encoded in requests. */
export const ISOLATION_CODES = { read_uncommitted: 0, read_committed: 1 } as const

export interface Recreation {
  readonly topic: string
  readonly partition: number
  readonly from: number
  readonly isRemoved: boolean
}

export interface ConsumerOptions {
  /** isolation.level. Unlike in Kafka's clients, the default is `read_committed`. */
  readonly isolation: Isolation
  /** fetch.max.wait.ms: how long the broker may wait for `fetchBytesMin`. */
  readonly fetchWaitMs: number
  /** fetch.min.bytes */
  readonly fetchBytesMin: number
  /** fetch.max.bytes: the size limit of one response. The first batch is returned even if it is larger. */
  readonly fetchBytesMax: number
  /** max.partition.fetch.bytes */
  readonly partitionBytesMax: number
  /** auto.offset.reset: what to do if the fetch offset is out of range. */
  readonly onOutOfRange: 'beginning' | 'end' | 'fail'
  readonly retryBackoffMs: number
  /**
   * Called when the log has lost records that the consumer has fetched. The consumer seeks back to the truncation
   * point, because new records reuse the lost offsets.
   */
  readonly onTruncation?: (truncation: Truncation) => void
  /**
   * Called when a topic was deleted and created again. The consumer has missed the old partition's records from offset
   * `from` on, if there were any, and reads the new one from its beginning. `isRemoved` means that the new topic has no
   * such partition; the consumer then waits for it.
   */
  readonly onRecreation?: (recreation: Recreation) => void
  /** Called when the consumer has moved forward, because its next records were deleted. */
  readonly onSkip?: (skip: { topic: string; partition: number; from: number; to: number }) => void
}

export const CONSUMER_DEFAULTS: ConsumerOptions = {
  isolation: 'read_committed',
  fetchWaitMs: 500,
  fetchBytesMin: 1,
  fetchBytesMax: 16 * 1024 * 1024,
  partitionBytesMax: 1024 * 1024,
  onOutOfRange: 'fail',
  retryBackoffMs: 100,
}
