// Fixes the offset ranges that a query reads from one topic, and the parts of them from which its columns are inferred.

import type { ScanBounds } from '../engine-messages.ts'
import type { HeldBackPartition, OffsetRange } from '../query.ts'
import type { QueryTopics } from './query-topics.ts'
import type { RangeToScan } from './range-scan.ts'
import { UnstableTail } from './unstable-tail.ts'

type PlannedRange = OffsetRange & Pick<RangeToScan, 'tail'>

export interface TopicPlan {
  readonly ranges: readonly PlannedRange[]
  readonly heldBack: readonly HeldBackPartition[]
  readonly sample: readonly RangeToScan[]
}

/** The size of a sample at each end, shared among the partitions. */
const SAMPLE_RECORDS = 1_000
const SAMPLE_BYTES = 16 * 1024 * 1024
const PARTITION_SAMPLE_RECORDS_MIN = 10
/** In offsets. */
const SAMPLED_TAIL_MAX = 10_000

/** A producer learns of its commit before the markers are written, so a query waits this long for them. */
const MARKER_WAIT_MS = 1_000
const MARKER_POLL_MS = 100

/** ListOffsets' special timestamp for the record with the highest timestamp (KIP-734). */
const MAX_TIMESTAMP = -3

/**
 * `bounds` come from the WHERE clause. Without `pushdown`, the ranges ignore them. The sample does not, so that the
 * columns are the same either way.
 */
export async function planTopic(
  topics: QueryTopics,
  topic: string,
  bounds: ScanBounds,
  pushdown: boolean,
): Promise<TopicPlan> {
  const all = topics.authorized(topic).partitions.map(({ partition }) => partition)
  const { partitionMin = 0, partitionMax = Infinity } = bounds
  const isSelected = (partition: number): boolean =>
    partition >= partitionMin && partition <= partitionMax && bounds.partitions?.includes(partition) !== false

  const whole = await committedRanges(topics, topic, pushdown ? all.filter(isSelected) : all)
  const selected = whole.filter(({ partition }) => isSelected(partition))
  const narrowed = await narrow(topics, topic, selected, bounds)
  const ranges = pushdown ? narrowed : whole

  const heldBack = whole.flatMap(({ partition, end, tail }) =>
    tail === undefined ? [] : { topic, partition, lastStableOffset: tail.start, highWatermark: end },
  )

  // The newest records are always sampled, so that an empty range has the topic's columns too.
  const isNothingSelected = !selected.some(hasOffsets) && selected.length < all.length
  const newest = isNothingSelected
    ? await stableRanges(topics, topic, all)
    : selected.map((range, i) => sampledPartOf(range, narrowed[i]!))
  const sample = sampleOf(
    narrowed.map((range) => sampledPartOf(range, range)).filter(hasOffsets),
    newest.filter(hasOffsets),
  )
  return { ranges, heldBack, sample }
}

/**
 * Sampling a tail takes a pass over all of it. So a long one is sampled only if the range has no other records, and
 * none is if the query does not reach it.
 */
function sampledPartOf(range: PlannedRange, narrowed: PlannedRange): PlannedRange {
  const { tail } = range
  if (tail === undefined || tail.start <= range.start) return range
  const isSampled = hasOffsets(narrowed) && narrowed.end > tail.start && tail.end - tail.start <= SAMPLED_TAIL_MAX
  return isSampled ? range : { ...range, end: Math.min(range.end, tail.start) }
}

const hasOffsets = ({ start, end }: OffsetRange): boolean => start < end

async function stableRanges(topics: QueryTopics, topic: string, partitions: readonly number[]): Promise<OffsetRange[]> {
  const starts = await topics.offsets(topic, partitions, 'beginning')
  const ends = await topics.offsets(topic, partitions, 'end')
  return ends.map(({ partition, offset }, i) => ({
    topic,
    partition,
    start: Math.min(starts[i]!.offset, offset),
    end: offset,
  }))
}

/** Ranges that hold every record that was committed when the query began, even behind an open transaction. */
async function committedRanges(
  topics: QueryTopics,
  topic: string,
  partitions: readonly number[],
): Promise<PlannedRange[]> {
  const highWatermarks = () => topics.offsets(topic, partitions, 'end', 'read_uncommitted')
  const written = await highWatermarks()
  const isBehind = ({ end }: OffsetRange, i: number): boolean => end < written[i]!.offset
  let stable = await stableRanges(topics, topic, partitions)
  for (let waitedMs = 0; waitedMs < MARKER_WAIT_MS && stable.some(isBehind); waitedMs += MARKER_POLL_MS) {
    await topics.pause(MARKER_POLL_MS)
    stable = await stableRanges(topics, topic, partitions)
  }
  if (!stable.some(isBehind)) return stable
  // A transaction that began below the last stable offset has its marker below a high watermark that is read later.
  const ends = await highWatermarks()
  return stable.map((range, i) =>
    isBehind(range, i) ? { ...range, end: ends[i]!.offset, tail: new UnstableTail(range.end, ends[i]!.offset) } : range,
  )
}

async function narrow(
  topics: QueryTopics,
  topic: string,
  whole: readonly PlannedRange[],
  { offsetMin = 0, offsetMax = Infinity, timestampMsMin = 0 }: ScanBounds,
): Promise<PlannedRange[]> {
  // ListOffsets gives negative timestamps other meanings.
  const firsts = timestampMsMin > 0 ? await firstOffsetsSince(topics, topic, whole, timestampMsMin) : []
  return whole.map((range, i) => {
    const end = Math.max(range.start, Math.min(range.end, offsetMax + 1))
    return { ...range, start: Math.min(end, Math.max(range.start, offsetMin, firsts[i] ?? 0)), end }
  })
}

/** For each range, an offset below which every record is older than `timestampMs`. */
async function firstOffsetsSince(
  topics: QueryTopics,
  topic: string,
  ranges: readonly OffsetRange[],
  timestampMs: number,
): Promise<number[]> {
  const found = await topics.offsets(topic, partitionsOf(ranges), { timestampMs }, 'read_uncommitted')
  // Apache Kafka searches only the first segment whose highest timestamp is large enough. If that record lies below the
  // log start, it reports no offset although later segments may match.
  const doubtful = ranges.filter((range, i) => found[i]!.offset < 0 && range.start > 0 && hasOffsets(range))
  const matching = await mayHaveRecordsSince(topics, topic, partitionsOf(doubtful), timestampMs)
  // The match may also be a record that has just arrived.
  const again = await topics.offsets(topic, matching, { timestampMs }, 'read_uncommitted')
  return ranges.map(({ partition, start, end }, i) => {
    if (found[i]!.offset >= 0) return found[i]!.offset
    const offset = again.find((candidate) => candidate.partition === partition)?.offset ?? end
    return offset < 0 ? start : offset
  })
}

/** Leaves out the partitions whose highest timestamp is known to be below `timestampMs`. */
async function mayHaveRecordsSince(
  topics: QueryTopics,
  topic: string,
  partitions: readonly number[],
  timestampMs: number,
): Promise<readonly number[]> {
  if (partitions.length === 0 || !(await topics.canFindMaxTimestamp())) return partitions
  const newest = await topics.offsets(topic, partitions, { timestampMs: MAX_TIMESTAMP }, 'read_uncommitted')
  return partitionsOf(newest.filter((record) => record.offset < 0 || record.timestampMs >= timestampMs))
}

const partitionsOf = (ranges: readonly { readonly partition: number }[]): number[] =>
  ranges.map(({ partition }) => partition)

/** The first and last records of `ranges`, and the last records of `whole`. */
function sampleOf(ranges: readonly OffsetRange[], whole: readonly OffsetRange[]): RangeToScan[] {
  const shareOf = ({ length }: readonly OffsetRange[]) => ({
    records: Math.max(PARTITION_SAMPLE_RECORDS_MIN, Math.ceil(SAMPLE_RECORDS / length)),
    bytes: Math.ceil(SAMPLE_BYTES / length),
  })
  const tail = (range: OffsetRange, budget: ReturnType<typeof shareOf>): RangeToScan => ({
    ...range,
    start: Math.max(range.start, range.end - budget.records),
    budget,
  })
  const budget = shareOf(ranges)
  const heads = ranges.map((range) => ({ ...range, budget }))
  const tails = ranges.filter(({ start, end }) => end - start > budget.records).map((range) => tail(range, budget))
  const sampled = new Map(ranges.map((range) => [range.partition, range]))
  const newest = whole
    .map((range) => tail(range, shareOf(whole)))
    .filter(({ partition, start, end }) => {
      const range = sampled.get(partition)
      return range === undefined || range.start > start || range.end < end
    })
  return [...heads, ...tails, ...newest]
}
