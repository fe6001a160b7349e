// Resets a group's offsets: selects the partitions, checks the group, computes the new offsets and commits them. The
// command line, Kafka's scripts and the HTTP API all call this, and only parse and print.

import { Failure } from '#foundation/base/failure.ts'
import { partitionName } from '#foundation/base/text/partition-name.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { commitOffsets, type CommittedOffset, NON_MEMBER_COMMITTER } from '../consumer/group-offsets.ts'
import { Coordinator } from '../coordinator.ts'
import { clientPartitionKey, findOffsets, type TopicPartition } from '../partition-offsets.ts'
import { resetShareOffsets } from '../share/admin-share-offsets.ts'
import type { DescribedGroup } from './group-descriptions.ts'
import { fetchGroupOffsets, filterExistingPartitions, findInactiveGroup, type TopicSelection } from './groups.ts'
import { describeTopics } from './topics.ts'

/** `current` is the committed offset, or else the end. `offsets` selects the partitions that it lists. */
export type OffsetResetTarget =
  | 'earliest'
  | 'latest'
  | 'current'
  | { readonly offset: number }
  | { readonly offsets: readonly CommittedOffset[] }
  | { readonly timestampMs: number }
  | { readonly shiftBy: number }

export interface OffsetResetRequest {
  readonly groupId: string
  /** Default: all partitions in which the group has an offset. */
  readonly topics?: readonly TopicSelection[] | undefined
  readonly to: OffsetResetTarget
  /** Whether to set a share group's start offsets, or committed offsets. Default: as the group's type requires. */
  readonly isShare?: boolean | undefined
}

export interface OffsetResetPlan {
  /** Undefined if the commit creates the group. */
  readonly group: DescribedGroup | undefined
  /** Each selected partition once. `from` is null if the group has no offset there. */
  readonly offsets: readonly (TopicPartition & { from: number | null; to: number; end: number })[]
  /** Says why the reset needs consent, if it does. */
  readonly harm: string | undefined
  /** Commits in one request, or in requests of `batchSize` partitions. It is safe to repeat. */
  commit(batchSize?: number): Promise<void>
}

/** `atTime` is the first offset at or after the requested timestamp, and -1 or undefined if there is none. */
interface LogOffsets {
  readonly start: number
  readonly end: number
  readonly atTime: number | undefined
}

/** Where a reset looks up groups and logs. A node has its own metadata, and shorter timeouts than a client. */
export interface ResetLookup {
  readonly cluster: Cluster
  /** Throws if the topic does not exist. */
  partitionCount(topic: string): Promise<number>
  /** In the order of `partitions`. */
  logOffsets(partitions: readonly TopicPartition[], timestampMs: number | undefined): Promise<LogOffsets[]>
}

export class UnknownPartitionsError extends KafkaError {
  readonly partitions: readonly TopicPartition[]
  constructor(partitions: readonly TopicPartition[]) {
    const names = partitions.map(partitionName).join()
    super(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'reset offsets', `The partitions "${names}" do not exist`)
    this.partitions = partitions
  }
}

export class NoOffsetToShiftError extends Error {
  readonly partition: string
  constructor(partition: TopicPartition) {
    super(`cannot shift the offset of ${partitionName(partition)}, because the group has committed none`)
    this.partition = partitionName(partition)
  }
}

const STREAMS_HARM =
  'a streams group keeps its state stores and internal topics, so records that it reads again are counted again; ' +
  "to reset the state too, use Kafka's kafka-streams-application-reset.sh and delete each instance's local state"

const FUTURE_HARM = 'the time is in the future, so the group skips all records that it has not read yet'
/** A time that is ahead by less may be the present on another machine. */
const CLOCK_SKEW_MS = 60_000

/** Changes nothing until `commit`. Throws ActiveGroupError, the errors above, Failure, KafkaError or RequestError. */
export async function planOffsetReset(
  cluster: Cluster,
  { groupId, topics, to, isShare: wantsShare }: OffsetResetRequest,
  lookup = clientLookup(cluster),
): Promise<OffsetResetPlan> {
  const group = await findInactiveGroup(lookup.cluster, groupId)
  const isShare = wantsShare ?? group?.type === 'share'
  if (isShare && group !== undefined && group.type !== 'share') {
    throw new Failure(`${escapeControlCharacters(groupId)} is a ${group.type} group, not a share group`)
  }
  const listed = typeof to === 'object' && 'offsets' in to ? to.offsets : undefined
  const selection = listed?.map(({ topic, partition }) => ({ name: topic, partitions: [partition] })) ?? topics
  const named = selection && (await selectPartitions(lookup, selection))
  const stored = isShare && group === undefined ? [] : await fetchGroupOffsets(cluster, groupId, isShare, named)
  const current = stored.filter(({ offset }) => offset !== null)
  const partitions = named ?? (await filterExistingPartitions(cluster, current))
  const timestampMs = typeof to === 'object' && 'timestampMs' in to ? to.timestampMs : undefined
  const logs = await lookup.logOffsets(partitions, timestampMs)
  const [before, wanted] = [current, listed ?? []].map(
    (list) => new Map(list.map((at) => [clientPartitionKey(at), at.offset])),
  )
  const offsets = partitions.map(({ topic, partition }, i) => {
    const [key, log] = [clientPartitionKey({ topic, partition }), logs[i]!]
    const from = before!.get(key) ?? null
    const target = typeof to === 'object' && 'offsets' in to ? { offset: wanted!.get(key)! } : to
    const offset = offsetAfterReset(target, from, log)
    if (offset === null) throw new NoOffsetToShiftError({ topic, partition })
    return { topic, partition, from, to: offset, end: log.end }
  })
  const commit = async (batchSize = offsets.length): Promise<void> => {
    const coordinator = new Coordinator(cluster, groupId)
    try {
      for (let at = 0; at < offsets.length; at += batchSize) {
        const batch = offsets.slice(at, at + batchSize).map((planned) => ({ ...planned, offset: planned.to }))
        if (isShare) await resetShareOffsets(cluster, groupId, batch)
        else await commitOffsets(coordinator, groupId, batch, NON_MEMBER_COMMITTER, cluster.requestTimeoutMs)
      }
    } catch (error) {
      // If a member has joined meanwhile, this throws a clearer error than the broker's.
      if (error instanceof KafkaError && !error.retriable) await findInactiveGroup(lookup.cluster, groupId)
      throw error
    }
  }
  const isStateful = group?.type === 'streams' && (group.internalTopics ?? []).length > 0
  const movesBack = offsets.some((planned) => planned.from !== null && planned.to < planned.from)
  const isFuture = timestampMs !== undefined && timestampMs > cluster.env.clock.nowMs() + CLOCK_SKEW_MS
  const skipsAll = isFuture && offsets.some((planned) => planned.to === planned.end && planned.from !== planned.end)
  return { group, offsets, harm: isStateful && movesBack ? STREAMS_HARM : skipsAll ? FUTURE_HARM : undefined, commit }
}

/** Returns each partition once. Throws UnknownPartitionsError for listed partitions, even if their topic is missing. */
async function selectPartitions(lookup: ResetLookup, topics: readonly TopicSelection[]): Promise<TopicPartition[]> {
  const [selected, unknown]: [TopicPartition[], TopicPartition[]] = [[], []]
  for (const [topic, selections] of Map.groupBy(topics, ({ name }) => name)) {
    const isWhole = selections.some(({ partitions }) => partitions === undefined)
    const count = await lookup.partitionCount(topic).catch((error: unknown) => {
      if (!isWhole && error instanceof KafkaError && error.error === 'UNKNOWN_TOPIC_OR_PARTITION') return 0
      throw error
    })
    const indexes = new Set(selections.flatMap(({ partitions }) => partitions ?? [...Array(count).keys()]))
    for (const partition of indexes) (partition < count ? selected : unknown).push({ topic, partition })
  }
  if (unknown.length > 0) throw new UnknownPartitionsError(unknown)
  return selected
}

/** Null for a shift without a committed offset. */
function offsetAfterReset(
  to: Exclude<OffsetResetTarget, { offsets: unknown }>,
  from: number | null,
  { start, end, atTime = -1 }: LogOffsets,
): number | null {
  const within = (offset: number): number => Math.min(Math.max(offset, start), end)
  if (to === 'earliest') return start
  if (to === 'latest') return end
  if (to === 'current') return from ?? end
  if ('offset' in to) return within(to.offset)
  if ('shiftBy' in to) return from === null ? null : within(from + to.shiftBy)
  return atTime < 0 ? end : atTime
}

const clientLookup = (cluster: Cluster): ResetLookup => ({
  cluster,
  partitionCount: async (topic) => (await describeTopics(cluster, [topic]))[0]!.partitions.length,
  async logOffsets(partitions, timestampMs) {
    const find = (at: 'beginning' | 'end' | { timestampMs: number }) =>
      findOffsets(
        cluster,
        partitions.map((partition) => ({ ...partition, at })),
      )
    const starts = await find('beginning')
    const atTime = timestampMs === undefined ? [] : await find({ timestampMs })
    // Fetch the end offsets last, so that no offset found earlier is beyond them.
    const ends = await find('end')
    return ends.map(({ offset: end }, i) => ({ start: starts[i]!.offset, end, atTime: atTime[i]?.offset }))
  },
})
