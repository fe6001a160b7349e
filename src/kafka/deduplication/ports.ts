// What deduplication needs of its node, and what the partitions that share ids tell each other.

import type { IdName, JobProgress, QueuedIdHolder } from '#foundation/base/features/unique-job-terms.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'

/** The rank of a schedule topic's partition. A partition of the queue has its index as its rank. */
export const SCHEDULE_RANK = -1

/** The partitions that share one set of ids, by this node's metadata. */
export interface IdScope {
  /** The queue, or the topic that deduplicates webhooks. */
  readonly topicId: string
  readonly partitionCount: number
  readonly scheduleTopicId: string | undefined
}

export interface IdQuestion {
  readonly topicId: string
  readonly partition: number
  /** The rank of the partition that asks. */
  readonly asker: number
  readonly ids: readonly IdName[]
}

/** The answer of a queue's partition. */
export interface HolderAnswer {
  /** The newest record of each id that has one, whether or not it still holds the id. */
  readonly holders: readonly QueuedIdHolder[]
  readonly contended: readonly IdName[]
}

export interface WindowQuestion extends IdQuestion {
  readonly holders: readonly QueuedIdHolder[]
}

/** The answer of the schedule topic. */
export interface WindowAnswer {
  readonly taken: readonly IdName[]
  /** The job ids that a delayed job has without holding them. */
  readonly delayed: readonly IdName[]
  /** For each holder of the question, whether a producer has released its id. */
  readonly areReleased: readonly boolean[]
  readonly contended: readonly IdName[]
}

export interface ProgressQuestion {
  readonly topicId: string
  readonly partition: number
  readonly groupId: string
  readonly orAnyGroup: boolean
  readonly jobs: { readonly offset: number; readonly id: Uint8Array; readonly dueMs: number }[]
}

export interface ClockAgreement {
  agreesWithLastSamples(voters: VoterSet): boolean
  check(voters: VoterSet): Promise<string>
}

/** The asynchronous members resolve to undefined if the answer is not known. */
export interface IdCluster {
  readonly clocks: ClockAgreement
  nowMs(): number
  /** For a partition of a queue or of its schedule topic. Undefined if it checks no ids. */
  scopeOf(topic: string): IdScope | undefined
  /** Resolves with whether this node's metadata is current. */
  catchUp(): Promise<boolean>
  findHolders(question: IdQuestion): Promise<HolderAnswer | undefined>
  findWindows(question: WindowQuestion): Promise<WindowAnswer | undefined>
  progressOf(question: ProgressQuestion): Promise<readonly JobProgress[] | undefined>
}
