// Lists the stale topics and groups of a backup by name, for reports.

import type { PointInTimeBackupView } from './open-backup.ts'

export type StaleItem = {
  /**
   * The time up to which the backup has the item, and how much older than the rest that is. Null if unknown or never.
   */
  readonly upToMs: number | null
  readonly behindMs: number | null
} & (
  | { readonly kind: 'topic'; readonly name: string; readonly partitions: readonly number[] }
  | { readonly kind: 'group'; readonly name: string }
  /** The offsets of all groups. */
  | { readonly kind: 'offsets' }
  /** The list of groups. */
  | { readonly kind: 'coordinator' }
)

/** Topics come first, each with the age of its oldest partition. Throws ObjectStoreError. */
export async function listStaleItems(
  backup: Pick<PointInTimeBackupView, 'staleness' | 'recordsUpToMs' | 'metadata'>,
): Promise<StaleItem[]> {
  const { partitions, offsetsMs, groups, listedMs } = backup.staleness
  const asOf = (ms: number) =>
    ms < 0 ? { upToMs: null, behindMs: null } : { upToMs: ms, behindMs: Math.max(0, backup.recordsUpToMs - ms) }
  const topics = partitions.length === 0 ? undefined : (await backup.metadata()).topicsById
  return [
    ...Array.from(
      Map.groupBy(partitions, ({ topicId }) => topicId),
      ([id, some]): StaleItem => ({
        kind: 'topic',
        name: topics?.get(id)?.name ?? id,
        partitions: some.map(({ partition }) => partition),
        ...asOf(some.reduce((min, { upToMs }) => Math.min(min, upToMs), Infinity)),
      }),
    ),
    ...(offsetsMs === undefined ? [] : [{ kind: 'offsets', ...asOf(offsetsMs) } as const]),
    ...(listedMs === undefined ? [] : [{ kind: 'coordinator', ...asOf(listedMs) } as const]),
    ...groups.map(({ group: name, readMs }): StaleItem => ({ kind: 'group', name, ...asOf(readMs) })),
  ]
}
