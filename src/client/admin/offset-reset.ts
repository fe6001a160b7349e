// Where a group would stand in partitions after it was set back or forward. Nothing is committed here.

import type { Cluster } from '../cluster.ts'
import type { CommittedOffset } from '../consumer/group-offsets.ts'
import { findOffsets, keyOf, type TopicPartition } from '../partition-offsets.ts'

/** The first record that is there, the end, an offset, the first record at or after a time, or so many records on (or back). */
export type ResetTo =
  | 'earliest'
  | 'latest'
  | { readonly offset: number }
  | { readonly timestampMs: number }
  | { readonly shiftBy: number }

export interface PlannedOffset extends TopicPartition {
  /** Null: none is committed. */
  readonly from: number | null
  /** Always within what is there. Null where nothing is committed that could be shifted. */
  readonly to: number | null
  readonly end: number
}

/** In the order of `partitions`, which must exist. Throws KafkaError, RequestError. */
export async function planReset(
  cluster: Cluster,
  committed: readonly CommittedOffset[],
  partitions: readonly TopicPartition[],
  to: ResetTo,
): Promise<PlannedOffset[]> {
  const offsetOf = new Map(committed.map((one) => [keyOf(one), one.offset]))
  type At = Parameters<typeof findOffsets>[1][number]['at']
  const offsetsAt = async (at: At): Promise<readonly number[]> => {
    const found = await findOffsets(
      cluster,
      partitions.map(({ topic, partition }) => ({ topic, partition, at })),
    )
    return found.map(({ offset }) => offset)
  }
  const starts = await offsetsAt('beginning')
  const atTime = typeof to === 'object' && 'timestampMs' in to ? await offsetsAt(to) : undefined
  // Last, so that nothing that was found lies beyond it.
  const ends = await offsetsAt('end')
  return partitions.map(({ topic, partition }, i) => {
    const from = offsetOf.get(keyOf({ topic, partition })) ?? null
    const there = { start: starts[i]!, end: ends[i]!, atTime: atTime?.[i] }
    return { topic, partition, from, to: targetOf(to, from, there), end: there.end }
  })
}

function targetOf(
  to: ResetTo,
  from: number | null,
  there: { readonly start: number; readonly end: number; readonly atTime: number | undefined },
): number | null {
  const { start, end, atTime } = there
  const within = (offset: number): number => Math.min(Math.max(offset, start), end)
  if (to === 'earliest') return start
  if (to === 'latest') return end
  if ('offset' in to) return within(to.offset)
  if ('shiftBy' in to) return from === null ? null : within(from + to.shiftBy)
  // No record is that new.
  return atTime === undefined || atTime < 0 ? end : atTime
}
