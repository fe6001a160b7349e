// What nodes and clients share about topics that are ordered by key (decision 0221).

/** A share partition stops reading ahead while this many of its records are blocked or in a back-off. */
export const BLOCKED_RECORDS_MAX = 100_000

export type OrderBlockReason =
  | 'undelivered'
  | 'locked'
  | 'retrying'
  | 'dead-letter'
  | 'unconfirmed'
  | 'unknown-key'
  | 'unreadable'

/** The record of a share partition that the most others wait for. */
export interface OrderBlock {
  readonly offset: number
  /** An `OrderBlockReason`. Later versions may add reasons. */
  readonly reason: string
  /** The records that wait for it, as far as the leader has read. */
  readonly behind: number
  /** The blocked records of all keys. */
  readonly total: number
  /** True if the leader has stopped reading ahead, so that later records of other keys wait too. */
  readonly stopsPartition: boolean
}

/** For each reason, what the record does, and how to release it. */
const REASON_TEXTS: Readonly<Record<string, readonly [state: string, advice: string]>> = {
  undelivered: ['waits for a consumer', "add consumers, or raise the topic's rate and concurrency limits"],
  locked: ['is being processed', 'make its consumer faster, or stop that consumer if it hangs'],
  retrying: ['waits for a retry', 'release its key with "chronik queue retry" or "chronik queue give-up"'],
  'dead-letter': ['waits for its dead letter', 'make the dead-letter topic accept it'],
  unconfirmed: ['is finished, but that is not stored yet', 'check that the share coordinator is available'],
  'unknown-key': ['must finish before a record whose key is unknown is passed', 'let a consumer finish or reject it'],
  unreadable: ['cannot be read', "check tiered storage and the leader's disk"],
} satisfies Record<OrderBlockReason, readonly [string, string]>

export const RELEASING_A_KEY = '"Releasing a key" in docs/guides/ordered-queues.md'

export function describeOrderBlock({ offset, reason, behind, stopsPartition }: OrderBlock): string {
  const [state, advice] = REASON_TEXTS[reason] ?? [`is unfinished (${reason})`, 'finish it']
  const waiting = `${behind.toLocaleString('en-US')} ${behind === 1 ? 'record waits' : 'records wait'} behind it`
  return `offset ${offset} ${state}, and ${waiting}${stopsPartition ? ', as do the later records of all keys' : ''}: ${advice}`
}

/** What a redrive says about the topics among its targets that are ordered by key. */
export const redriveOrderWarning = (topics: readonly string[]): string =>
  `in ${topics.join(', ')}, which ${topics.length === 1 ? 'is' : 'are'} ordered by key, ` +
  'a redriven record comes after the later records of its key'
