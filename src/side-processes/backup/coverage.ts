// Computes the coverage that every chunk stores in its index (decision 0106). A partition or group that can't be read
// is recorded as stale, so that it holds back no other. All times are wall-clock times, and -1 means never or unknown.

import type { ChunkIndex } from './chunk-index.ts'

export type Coverage = NonNullable<ChunkIndex['coverage']>

/** How current one reading of the groups' offsets is. */
export type OffsetsAge = Coverage['latestOffsets']

export const UNKNOWN_OFFSETS_AGE: OffsetsAge = { readMs: -1, listedMs: -1, staleGroups: [] }

export interface StalePartition {
  readonly topicId: string
  readonly partition: number
  /** Every record of the partition that was acknowledged before this time is in the backup. */
  readonly upToMs: number
}

/** The parts of a backup that are older than the rest. */
export interface BackupStaleness {
  readonly partitions: readonly StalePartition[]
  /** Set if the offsets of all groups are stale, to the time at which they were read. */
  readonly offsetsMs: number | undefined
  readonly groups: OffsetsAge['staleGroups']
  /** Set if groups that were created since this time may be missing, because a coordinator was unavailable. */
  readonly listedMs: number | undefined
}

/** Offsets are read every few seconds, and then wait for the records. They are stale if they lag by more than this. */
const OFFSETS_LAG_MS_MAX = 30_000

/** Every record acknowledged before this time is in the chunk or an earlier one, except in the stale partitions. */
export const recordsUpToMsOf = ({ upToMs, coverage }: ChunkIndex): number =>
  Math.max(upToMs, coverage?.recordsUpToMs ?? -1)

export const stalePartitionsOf = (coverage: Coverage | null): StalePartition[] =>
  (coverage?.staleTopics ?? []).flatMap(({ topicId, partitions }) =>
    partitions.map((partition) => ({ topicId, ...partition })),
  )

export const toStaleTopics = (partitions: readonly StalePartition[]): Coverage['staleTopics'] =>
  Array.from(
    Map.groupBy(partitions, ({ topicId }) => topicId),
    ([topicId, some]) => ({ topicId, partitions: some.map(({ partition, upToMs }) => ({ partition, upToMs })) }),
  )

/**
 * Lists the stale parts. With `usesSafeOffsets`, the restore takes older group offsets that are not ahead of any stale
 * partition. A chunk of an earlier version names nothing as stale.
 */
export function stalenessOf(index: ChunkIndex, usesSafeOffsets: boolean): BackupStaleness {
  const { coverage } = index
  if (coverage === null) return { partitions: [], offsetsMs: undefined, groups: [], listedMs: undefined }
  const { readMs: latestMs, listedMs, staleGroups } = coverage.latestOffsets
  const readMs = usesSafeOffsets ? coverage.safeOffsetsMs : latestMs
  const isStale = usesSafeOffsets || recordsUpToMsOf(index) - readMs > OFFSETS_LAG_MS_MAX
  return {
    partitions: stalePartitionsOf(coverage),
    offsetsMs: isStale ? readMs : undefined,
    groups: staleGroups.filter((group) => group.readMs < readMs),
    listedMs: listedMs < readMs ? listedMs : undefined,
  }
}

/**
 * Returns a fingerprint that changes when a part becomes stale or current, or the copy becomes restorable. The backup
 * writes such a change at once.
 */
export const shapeOf = (coverage: Coverage | null): string =>
  JSON.stringify(
    coverage && [
      coverage.recordsUpToMs >= 0,
      coverage.staleTopics.map(({ topicId, partitions }) => [topicId, partitions.length]),
      coverage.latestOffsets.staleGroups.length,
      coverage.latestOffsets.listedMs < coverage.latestOffsets.readMs,
    ],
  )
