// What the trackers of a group and of a topic have found out in one sample, for the trackers of their partitions.

/** What is known about the whole group. */
export interface GroupFacts {
  /** On the group's clock (`tracker-state.ts`). */
  readonly nowMs: number
  readonly unixMs: number
  readonly id: string
  readonly hasClient: (clientId: string) => boolean
  /** Whether a member may have had this client id since a partition was added. */
  readonly hadClient: (clientId: string) => boolean
  /** The group has had no member since the last sample. */
  readonly wasEmpty: boolean
  /** The group's offsets are committed without membership: by consumers that assign partitions themselves, or a tool. */
  readonly isStandalone: boolean
  readonly hasCommitter: boolean
  readonly hasOffsets: boolean
  readonly isInCrashLoop: boolean
  /** How long a streams group has been NotReady, and so has given its members no tasks. Otherwise 0. */
  readonly notReadyMs: number
  /** How long ago this coordinator took the group over. Infinity if the group began here. */
  readonly inheritedMs: number
  /** The commit interval to allow for, if the last coordinator saved nothing and this one has seen little. Otherwise 0. */
  readonly assumedStallMs: number
  readonly usualStallMs: number
}

/** What is known about the group in the partition's topic. */
export interface TopicFacts {
  readonly group: GroupFacts
  /** Undefined if no member reads the topic. */
  readonly memberSinceMs: number | undefined
  readonly isUnsubscribed: boolean
  /** Positive while a periodic group is between two runs. */
  readonly pauseLeftMs: number
  /** Every job that the share group has finished lately has failed. */
  readonly isFailing: boolean
  /** Retention waits for this group. */
  readonly holdsRetention: boolean
}
