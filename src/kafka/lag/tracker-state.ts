// What the trackers remember of a group. It is plain data, because a coordinator saves it in `__consumer_offsets` for
// its successor (`saved-progress.ts`). These validators are therefore a stored format: fields may be added as optional,
// and never change their meaning.
//
// Times are on the *group's clock*, which starts at 0 with the first tracker, and which a successor continues.

import { PROGRESS_STATUSES } from '#foundation/base/features/group-progress.ts'
import { json } from '#foundation/protocol/json.ts'

const { number, boolean, optional } = json

const habit = json.object({
  usualMs: number,
  /** The last stall, if it was overdue and may yet turn out to be usual. Otherwise 0. */
  overdueMs: number,
})

const trend = json.object({
  /** The last step. */
  atMs: number,
  lag: number,
  end: number,
  /** The steps in a row in which the lag has risen. */
  rises: number,
  /** The highest lag, and when it was reached. */
  peakAtMs: number,
  peakLag: number,
  peakEnd: number,
  /** The lowest lag since the peak. Equal to `peakLag` until the lag falls. */
  valleyLag: number,
  /** The peaks in a row that have exceeded the one before. They count until `untilMs`, or a lag below `floorLag`. */
  higherPeaks: number,
  untilMs: number,
  floorLag: number,
})

const alarm = json.object({
  wasStuck: boolean,
  /** The group has advanced, but only after another overdue stall. */
  isCrawling: boolean,
  /** How often a member has come back without advancing. */
  returns: number,
  isAway: boolean,
  memberSeenAtMs: number,
})

const missed = json.object({
  /** The deleted records that are still ahead of the group's offset, and those that it has passed. */
  ahead: number,
  passed: number,
  /** The group has passed deleted records, and nothing shows whether it had read them. */
  isInDoubt: boolean,
  passedAtMs: number,
})

const skipped = json.object({
  atMs: number,
  records: number,
  fromOffset: number,
  by: json.oneOf('reset', 'auto.offset.reset'),
  isUpperBound: boolean,
})

const partition = json.object({
  /** Of the last probe that succeeded. */
  status: json.oneOf(...PROGRESS_STATUSES),
  statusSinceMs: number,
  leaderEpoch: number,
  offset: number,
  /** The offset, or in a share group the number of finished offsets. */
  finished: number,
  /** Where the next probe starts if the group does not move. Without an offset, the log end at the first sample. */
  probeFrom: number,
  /** Absent while nothing is unread. */
  waitingSinceMs: optional(number),
  isWaitExact: boolean,
  /** Earlier log ends with their times, oldest first. They date records whose append time a leader has forgotten. */
  marks: optional(json.array(json.tuple(number, number))),
  stallSinceMs: number,
  stallMs: number,
  /** Unix time. */
  lastAdvancedMs: optional(number),
  /** Without an offset: whether a member was seen to start at `probeFrom`. */
  firstFetch: json.oneOf('unseen', 'awaited', 'seen'),
  /** When the partition was added to a topic that the group reads. Absent once the group has an offset in it. */
  addedAtMs: optional(number),
  /** The added partition's leader may not have seen where the group started. */
  hasLeaderChanged: optional(boolean),
  /** The group may have fetched the added partition, but then had neither a member nor an offset. */
  isStartInDoubt: optional(boolean),
  /** In a share group: the total of archived records, and how many were archived since the last success. */
  archived: optional(number),
  failures: optional(number),
  habit,
  trend: optional(trend),
  alarm: optional(alarm),
  missed: optional(missed),
  skipped: optional(skipped),
})

const schedule = json.object({
  runSinceMs: number,
  advancedAtMs: number,
  hasCaughtUp: boolean,
  hasStopped: boolean,
  /** The last pause between two runs, and the pause to expect. Both are 0 unless the group runs periodically. */
  lastPauseMs: number,
  usualPauseMs: number,
  /** How many pauses in a row, up to the last, were similar. */
  similarPauses: optional(number),
  /** The pause of the last lasting schedule, which an irregular run does not erase. 0 if the group has run all the time since. */
  provenPauseMs: optional(number),
})

const topic = json.object({
  partitionCount: number,
  /** Since when a member has read the topic, apart from short restarts. */
  memberSinceMs: optional(number),
  memberlessSinceMs: optional(number),
  isUnsubscribed: boolean,
  /** Since when every finished job has failed. */
  failingSinceMs: optional(number),
  schedule: optional(schedule),
})

const crashLoop = json.object({
  departures: number,
  departedAtMs: number,
  /** The time between the last two departures. */
  gapMs: number,
  /** When the group last had a member that had lasted. */
  lastedAtMs: optional(number),
})

const group = json.object({
  usualStallMs: number,
  /** The samples that have found a commit without a member, since the last member left. */
  memberlessCommits: number,
  /** Whether a consumer, and not only a tool, has committed. */
  hasCommitter: boolean,
  crashLoop: optional(crashLoop),
})

export const savedGroup = json.object({
  /** The same moment on the wall clock and on the group's clock. */
  unixMs: number,
  atMs: number,
  group,
  topics: json.array(
    json.object({
      id: json.string,
      name: json.string,
      state: topic,
      /** The lag history, which ends at `atMs`. */
      lags: json.array(number),
      /** Only the partitions that are not simply keeping up. */
      partitions: json.array(json.tuple(json.integer, partition)),
    }),
  ),
})

type Mutable<T> = T extends readonly unknown[] ? T : { -readonly [Name in keyof T]: Mutable<T[Name]> }

export type HabitState = Mutable<json.Infer<typeof habit>>
export type TrendState = Mutable<json.Infer<typeof trend>>
export type MissedState = json.Infer<typeof missed>
export type SkippedState = json.Infer<typeof skipped>
export type PartitionState = Mutable<json.Infer<typeof partition>>
export type RunsState = Mutable<json.Infer<typeof schedule>>
export type TopicState = Mutable<json.Infer<typeof topic>>
export type CrashLoopState = Mutable<json.Infer<typeof crashLoop>>
export type GroupTrackerState = Mutable<json.Infer<typeof group>>
export type SavedGroup = json.Infer<typeof savedGroup>
export type SavedTopic = SavedGroup['topics'][number]
