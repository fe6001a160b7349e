// What nodes and clients share about topics that are ordered by key (decision 0221).

/** A share partition stops reading ahead while this many of its records are blocked or in a back-off. */
export const BLOCKED_RECORDS_MAX = 100_000

export const ORDER_BLOCK_REASONS = [
  'undelivered',
  'locked',
  'retrying',
  'dead-letter',
  'unconfirmed',
  'unknown-key',
  'unreadable',
] as const
export type OrderBlockReason = (typeof ORDER_BLOCK_REASONS)[number]

/** The record of a share partition that the most others wait for. */
export interface OrderBlock {
  readonly offset: number
  readonly reason: OrderBlockReason
  /** The records that wait for it, as far as the leader has read. */
  readonly behind: number
  /** The blocked records of all keys. */
  readonly total: number
  /** True if the leader has stopped reading ahead, so that later records of other keys wait too. */
  readonly stopsPartition: boolean
}
