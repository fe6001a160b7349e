// The options, results and errors of a cluster link.

import type { LinkProblem, LinkProblemWithSource } from '#foundation/base/features/link-report.ts'
import type { TopicLink } from '#foundation/base/features/topic-link.ts'
import { ClientError, KafkaError, RequestError } from '#clients/client/client-error.ts'
import type { Cluster, TopicInfo } from '#clients/client/cluster.ts'
import type { TopicPartition } from '#clients/client/partition-offsets.ts'
import type { Logger } from '#foundation/env/env.ts'

/** A topic of the destination that is or was linked. */
export interface LinkedTopic extends TopicLink {
  readonly name: string
  readonly topicId: string
  readonly partitionCount: number
}

export interface DestinationTopicSettings {
  /** Used when the topic is created. -1 selects the destination's default. */
  readonly replicationFactor: number
  /** The complete set of overrides. Any others are removed, except those for which `isDestinationOwnedConfig` holds. */
  readonly configs: Readonly<Record<string, string>>
  /** Source configs that do not apply in the destination, each with the reason. */
  readonly dropped?: readonly string[]
}

/**
 * `cut` keeps transactions whole where the clusters support it (decision 0109). `latest` takes each partition as far as
 * it is copied.
 */
export type TransactionsMode = 'cut' | 'latest'

export interface LinkOptions {
  readonly source: Cluster
  readonly destination: Cluster
  readonly log: Logger
  /** Selects the topics to link. Never called for topics that the source marks as internal. */
  readonly includesTopic: (name: string) => boolean
  /** Identifies `includesTopic`: equal for every run of the same command. */
  readonly selection?: string
  readonly includesGroup: (groupId: string) => boolean
  /** If false, the source's groups are not even listed. Default: true. */
  readonly copiesGroups?: boolean
  /** If false, the groups' dead-letter topics are not copied. Default: true. */
  readonly copiesRoutes?: boolean
  /**
   * Returns a plan for each topic by name, or a string that says why it cannot be linked. Topics left out are requested
   * again.
   */
  readonly planTopics: (topics: readonly TopicInfo[]) => Promise<ReadonlyMap<string, DestinationTopicSettings | string>>
  /** The memory limit for records of partitions that cannot be written. Default: 256 MiB. */
  readonly parkedBytesMax?: number
  /** The memory limit for records that wait for a cut. Default: 128 MiB. */
  readonly heldBytesMax?: number
  /** The pause between two cuts. Default: 250 ms, and more for many partitions. */
  readonly cutIntervalMs?: number
  /** Default: `cut`. */
  readonly transactions?: TransactionsMode | undefined
  readonly bytesPerSecondMax?: number | undefined
}

export interface LinkProgress {
  /** Counted since this process started. */
  readonly copiedBytes: number
  readonly copiedRecords: number
  /** The topics that this process copies, as of now. */
  readonly topics: readonly LinkedTopic[]
  /**
   * Selected topics that this process does not copy, or whose partitions or configs it cannot follow, with the reason.
   */
  readonly skippedTopics: ReadonlyMap<string, string>
  readonly promotedTopics: number
  /** The number of groups whose offsets are copied. */
  readonly groups: number
  readonly skippedGroups: ReadonlyMap<string, string>
  /** Everything that is stale or left out, except stopped partitions. */
  readonly problems: readonly LinkProblem[]
  /** True once all topics are promoted and nothing more is copied. */
  readonly isComplete: boolean
}

export interface PromoteOptions extends LinkOptions {
  /** The source must not change for this long. */
  readonly quietMs: number
  /** How long to wait for a quiet source, and for a copy that makes no progress. */
  readonly timeoutMs: number
  /**
   * Runs whenever the destination has caught up on records and offsets, before any topic becomes writable. If it
   * throws, nothing is promoted. `groupsAhead` have read further in the destination than in the source.
   */
  readonly beforeRelease?: (groupsAhead: readonly string[]) => Promise<void>
  /** Called with what the promotion is waiting for. */
  readonly onWaiting?: (obstacles: readonly PromotionObstacle[]) => void
}

export type FailoverOptions = Pick<LinkOptions, 'destination' | 'includesTopic' | 'transactions'>

export interface PromotionObstacle {
  readonly kind: 'written' | 'open-transaction' | 'consumed' | 'behind' | 'stopped' | 'not-linked' | 'not-selected'
  readonly topic: string
  /** Null if the obstacle concerns the whole topic. */
  readonly partition: number | null
  /** Does not repeat the topic and the partition. */
  readonly message: string
}

/** A transaction in one partition of the destination. */
export interface MarkedTransaction extends TopicPartition {
  readonly producerId: number
  readonly producerEpoch: number
  readonly outcome: 'committed' | 'aborted'
  /** Null if unknown. */
  readonly firstOffset: number | null
  readonly markerOffset: number
}

/** What a failover did to the transactions of the topics that it promoted. */
export interface FailoverTransactions {
  /**
   * True if one cut covers all linked topics of the source, so that every transaction is whole or absent, and group
   * offsets match.
   */
  readonly isWhole: boolean
  readonly cuts: readonly { readonly takenAtMs: number; readonly topics: readonly string[] }[]
  /** The names of the partitions and topics that the cuts do not cover. They may lack any part of a transaction. */
  readonly leftOut: readonly string[]
  /** The transactions that were open at the end of the copy, and that the failover aborted. */
  readonly aborted: readonly MarkedTransaction[]
  /**
   * In the partitions outside a cut: the aborted transactions, and the committed ones that other partitions may lack.
   */
  readonly possiblyTorn: readonly MarkedTransaction[]
  /** The partitions for which these lists are incomplete. */
  readonly unchecked: readonly { readonly partition: string; readonly reason: string }[]
}

export interface PromotionResult {
  /** The promoted topics with their last progress reports, which after a failover show what may be missing. */
  readonly promoted: readonly LinkedTopic[]
  readonly alreadyPromoted: readonly LinkedTopic[]
  /** Selected source topics that were never linked. */
  readonly notLinked: readonly string[]
  /** Changes in the source between the last check and the promotion, which the destination therefore lacks. */
  readonly late: readonly PromotionObstacle[]
  /** Transactions that were open in the copy and have been aborted. */
  readonly aborted: readonly (TopicPartition & { readonly transactions: number })[]
  /** Only after a failover. */
  readonly transactions?: FailoverTransactions
  readonly groups: number
  /** Groups whose offsets in the destination are not the source's, with the reason. */
  readonly skippedGroups: ReadonlyMap<string, string>
  /** Other differences from the source. After a failover, these are from the link's last report. */
  readonly problems: readonly LinkProblemWithSource[]
  /** Topics that are not writable yet, with the reason. */
  readonly unfinished: ReadonlyMap<string, string>
}

/** An error that the operator must fix. The message says how. */
export class LinkError extends Error {
  override readonly name: string = 'LinkError'
}

/** Thrown when a promotion cannot start yet. The topics are still linked. */
export class PromotionRefused extends LinkError {
  override readonly name = 'PromotionRefused'
  readonly obstacles: readonly PromotionObstacle[]

  constructor(obstacles: readonly PromotionObstacle[]) {
    super('the topics cannot be promoted yet')
    this.obstacles = obstacles
  }
}

/** Thrown when some topics are not writable yet. The others are promoted. */
export class PromotionUnfinished extends LinkError {
  override readonly name = 'PromotionUnfinished'
  readonly result: PromotionResult

  constructor(result: PromotionResult) {
    super(`${result.unfinished.size} topic(s) are not writable yet: run the command again`)
    this.result = result
  }
}

/** Whether the error comes from a cluster or its configuration, and not from a bug. */
export const isExpectedLinkError = (error: unknown): error is Error =>
  [LinkError, KafkaError, RequestError, ClientError].some((type) => error instanceof type)
