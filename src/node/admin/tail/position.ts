// Where a tail stands. Its event id is the record cursor, so `CursorCheck` decides what a position means after the topic
// has changed. Between two checks, each fetch names the leader epoch of the last one, and fails under any other leader.

import type { Isolation } from '#clients/client/consumer/consumer-options.ts'
import { clientPartitionKey } from '#clients/client/partition-offsets.ts'
import type { ApiContext } from '../api/context.ts'
import { CursorCheck } from '../api/cursor-check.ts'
import { CursorFormat, type CursorStamp, type PageCursor } from '../api/cursor-stamp.ts'
import { fetchHighWatermarks, fetchOffsetsAtTime, fetchPartitionOffsetBounds } from '../api/leaders.ts'
import { recordGap, type RecordGap } from '../api/record-gaps.ts'
import { ApiError } from '../errors.ts'
import { TAIL_ID_LENGTH_MAX } from './limits.ts'

/** Immutable, because all tails at one position share it. */
export interface TailPosition {
  readonly id: string
  readonly offsets: ReadonlyMap<number, number>
  readonly stamp: CursorStamp
  readonly format: CursorFormat
  readonly topicId: string
  /** By partition, the leader epoch under which its offset is valid. The other partitions are not read until the next check. */
  readonly epochs: ReadonlyMap<number, number>
  /** The `layoutOf` the topic at the last check, or '' if that was incomplete. */
  readonly layout: string
}

export interface TailSource {
  readonly topic: string
  readonly isolation: Isolation
}

export interface TailStart {
  readonly cursor?: PageCursor | undefined
  readonly partition?: number | undefined
  readonly offset?: number | undefined
  readonly timeMs?: number | undefined
}

export interface Located {
  /** Undefined if the start can't be determined without the `silent` partitions. */
  readonly position: TailPosition | undefined
  readonly gaps: readonly RecordGap[]
  /** The partitions whose leaders have not responded. */
  readonly silent: readonly number[]
}

/** Changes with whatever needs a check but fails no fetch. `readded-partition.ts` explains the reference partition. */
export function layoutOf({ admin, controller }: ApiContext, topic: string): string {
  const image = controller.image.topics.get(topic)
  const [reference] = admin.eachPartition(topic, 0)
  return `${image?.id} ${image?.partitions.length} ${reference?.leaderEpoch}`
}

/** Without a cursor, an offset or a time, the position is the end. Throws ApiError. */
export async function locate(
  context: ApiContext,
  { topic, isolation }: TailSource,
  start: TailStart,
): Promise<Located> {
  const { cursor, partition, timeMs } = start
  const layout = layoutOf(context, topic)
  const check = await CursorCheck.open(context, { topic, partition, cursor, isBackward: false })
  const partitions = check.partitions()
  const topicId = check.topicId ?? ''
  const [bounds, atTime] = await Promise.all([
    fetchPartitionOffsetBounds(context, partitions, isolation),
    timeMs === undefined ? undefined : fetchOffsetsAtTime(context, partitions, timeMs, isolation),
  ])
  const positions = await check.positions(partitions, bounds)
  const { offset: startOffset = -1 } = start
  // The bounds may end at an open transaction.
  const ends = await fetchHighWatermarks(
    context,
    partitions.filter((at) => startOffset > (bounds.get(clientPartitionKey(at))?.end ?? Infinity)),
  )
  const skipped: RecordGap[] = []
  const [offsets, epochs] = [new Map<number, number>(), new Map<number, number>()]
  const silent: number[] = []
  const unchanged = new Map<number, number>()
  for (const at of partitions) {
    const key = clientPartitionKey(at)
    const [bound, checked] = [bounds.get(key), positions.get(key)]
    const wanted = cursor === undefined ? (atTime === undefined ? startOffset : atTime.get(key)) : checked?.offset
    if (bound === undefined || checked === undefined || wanted === undefined) {
      silent.push(at.partition)
      continue
    }
    const offset = wanted < 0 ? bound.end : Math.max(wanted, bound.logStart)
    offsets.set(at.partition, offset)
    const end = ends.get(key) ?? bound.end
    if (startOffset > end) skipped.push(recordGap.startBeyondEnd(at.partition, offset, end))
    // An offset beyond the end can't be fetched yet.
    if (offset > bound.end) continue
    epochs.set(at.partition, bound.leaderEpoch)
    const isCovered = cursor?.stamp?.histories.get(at.partition)?.covers(bound.leaderEpoch) === true
    if (isCovered && checked.gaps.length === 0) unchanged.set(at.partition, bound.leaderEpoch)
  }
  // Some offsets may be those of a topic that has replaced this one during the check.
  if (context.controller.image.topics.get(topic)?.id !== topicId) {
    return { position: undefined, gaps: [], silent: partitions.map((at) => at.partition) }
  }
  if (silent.length > 0) {
    // A stamp describes all partitions at once. So keep the cursor, and read only where the check has changed nothing.
    const position =
      cursor?.stamp &&
      positionOf(topic, { offsets: cursor.offsets, stamp: cursor.stamp, topicId, epochs: unchanged, layout: '' })
    return { position, gaps: [], silent }
  }
  const stamp = check.stampOf(offsets, positions, epochs.size < offsets.size)
  const gaps = [
    ...skipped,
    ...[...positions.values()].flatMap((checked) => checked.gaps),
    ...check.gapsOutside(partitions),
  ]
  return {
    position: positionOf(topic, { offsets, stamp, topicId, epochs, layout }),
    gaps: gaps.toSorted((a, b) => a.partition - b.partition),
    silent,
  }
}

function positionOf(topic: string, parts: Omit<TailPosition, 'id' | 'format'>): TailPosition {
  const format = new CursorFormat(topic, parts.offsets.keys(), parts.stamp)
  const id = format.text(parts.offsets)
  if (id.length <= TAIL_ID_LENGTH_MAX) return { ...parts, id, format }
  throw new ApiError(
    'BAD_REQUEST',
    `the event ids of ${parts.offsets.size} partitions would exceed ${TAIL_ID_LENGTH_MAX} characters; ` +
      'read fewer partitions, with "partition" or "from"',
  )
}
