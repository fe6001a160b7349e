// What a server-side assignor is: a pure function from subscriptions and the previous target assignment to the next one.

import type { Assignment } from '../../heartbeat/assignment.ts'

/** One object for each topic. */
export interface AssignableTopic {
  readonly topicId: string
  readonly partitionCount: number
}

export interface AssignableMember {
  readonly memberId: string
  readonly instanceId: string | null
  /** Members with the same subscription should share the set, so that it is examined once. */
  readonly topics: ReadonlySet<AssignableTopic>
  /** It may name partitions that no longer exist, or that the member no longer subscribes to. */
  readonly target: Assignment
}

export interface AssignorInput {
  /** Where several members could equally well gain or lose a partition, the earlier one does. */
  readonly members: readonly AssignableMember[]
  /** Who owns the partition now. A partition that its target has not taken yet moves at no cost. */
  readonly ownerOf: (topicId: string, partition: number) => string | undefined
}

/** Gives each partition of the subscribed topics to one of its subscribers. The result has an entry for every member. */
export type ServerAssignor = (input: AssignorInput) => Map<string, Assignment>
