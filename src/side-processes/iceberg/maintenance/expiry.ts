// Chooses the Iceberg snapshots to expire, and finds the objects that only they referred to. Data files are included
// only if the catalog is exclusive, which means that no other engine changes the table.

import { assert } from '#foundation/base/assert.ts'
import { COMMIT_COUNT_PROPERTY } from '../table/checkpoint.ts'
import { isLiveEntry, type ManifestFile } from '../table/manifests/manifest-schemas.ts'
import { type IcebergSnapshot, snapshotAncestryOf } from '../table/metadata.ts'
import { ownerRetentionOf } from '../table/owner-settings.ts'
import type { IcebergTable } from '../table/table.ts'
import { forEachInParallel } from './bulk-reads.ts'
import type { MaintenanceLimits } from './limits.ts'

/** Expiry waits until a snapshot is overdue by this share of the retention, so that one commit expires many. */
export const EXPIRY_SLACK = 1 / 24
/** The share of `snapshotsMax` that remains after an expiry by count. */
const KEPT_SHARE = 0.9
/** What a snapshot and its log entry take in a metadata file, apart from the table's location. */
const SNAPSHOT_BYTES = 560

/** At `snapshotsMax` snapshots, the oldest expire early, and `keptCount` remain. */
export function snapshotCapOf(
  table: IcebergTable,
  limits: Pick<MaintenanceLimits, 'snapshotsMax' | 'snapshotBytesMax'>,
): { snapshotsMax: number; keptCount: number } {
  const fitting = Math.floor(limits.snapshotBytesMax / (SNAPSHOT_BYTES + Buffer.byteLength(table.location)))
  const snapshotsMax = Math.min(limits.snapshotsMax, Math.max(3, fitting))
  // With the expiry's own snapshot, the table must end below the limit.
  return { snapshotsMax, keptCount: Math.min(Math.floor(snapshotsMax * KEPT_SHARE), snapshotsMax - 2) }
}

/**
 * A snapshot's age counts from the commit that superseded it. So the table can be read as of any time within the
 * retention, and a clock that jumps ahead does not expire the snapshot before its own commit.
 */
export function chooseExpiredSnapshots(
  table: IcebergTable,
  { nowMs, retentionMs, limits }: { nowMs: number; retentionMs: number; limits: MaintenanceLimits },
): readonly IcebergSnapshot[] {
  const { ancestry } = table
  if (table.isGarbageCollectionDisabled) return []
  const { snapshotsMax, keptCount } = snapshotCapOf(table, limits)
  // This is the retention that the table's owner has set through Iceberg's own properties in an external catalog.
  const owner = ownerRetentionOf(table.version.metadata)
  const excess = ancestry.length >= snapshotsMax ? ancestry.length - keptCount : 0
  const pinned = pinnedSnapshotIdsOf(table)
  const expired: IcebergSnapshot[] = []
  let isDue = false
  for (let i = 0; i + Math.max(1, owner.countMin) < ancestry.length; i++) {
    const successor = ancestry[i + 1]!
    const ageMs = nowMs - successor['timestamp-ms']
    const overdueMs = ageMs - retentionMs
    if ((overdueMs < 0 && i >= excess) || (owner.ageMs > 0 && ageMs < owner.ageMs)) break
    if (pinned.has(ancestry[i]!['snapshot-id'])) continue
    expired.push(ancestry[i]!)
    // An expiry adds a snapshot of its own. If that were a reason for the next expiry, an idle table would commit for
    // ever.
    isDue ||=
      (i < excess && owner.countMin < keptCount) ||
      (overdueMs >= retentionMs * EXPIRY_SLACK && !changesNoFile(successor))
  }
  return isDue ? expired : []
}

/** Only Chronik's own commits have `COMMIT_COUNT_PROPERTY`, their number, in the summary. */
const changesNoFile = ({ summary }: IcebergSnapshot): boolean =>
  COMMIT_COUNT_PROPERTY in summary && summary['operation'] === 'replace' && !('added-records' in summary)

/** The snapshots of the tags and branches that others have created. */
function pinnedSnapshotIdsOf({ version: { metadata } }: IcebergTable): ReadonlySet<bigint> {
  const refs = Object.entries(metadata.refs ?? {}).filter(([name]) => name !== 'main')
  return new Set(
    refs.flatMap(([, { type, 'snapshot-id': id }]) =>
      type === 'tag' ? [id] : snapshotAncestryOf(metadata, id).map((snapshot) => snapshot['snapshot-id']),
    ),
  )
}

/**
 * Returns Chronik's objects that no snapshot of `table` refers to, now that it has lost the `expired` ones.
 *
 * A snapshot lists only manifests that it has added or that its parent lists. So a manifest is unreferenced if the
 * snapshot that added it is gone, and no root lists it; a root is a retained snapshot whose parent is not retained. A
 * data file is never added twice, so it is unreferenced once all snapshots before the one that removed it are gone.
 */
export async function findExpiredObjects(table: IcebergTable, expired: readonly IcebergSnapshot[]): Promise<string[]> {
  const { manifestStore, context } = table
  const retained = table.version.metadata.snapshots ?? []
  const retainedIds = new Set<unknown>(retained.map((snapshot) => snapshot['snapshot-id']))
  // An external catalog may have declined to remove a snapshot.
  const gone = expired.filter((snapshot) => !retainedIds.has(snapshot['snapshot-id']))
  const roots = retained.filter((snapshot) => !retainedIds.has(snapshot['parent-snapshot-id']))
  const inGone = await manifestsIn(table, gone)
  const inRoots = await manifestsIn(table, roots)
  const urls = gone.map((snapshot) => snapshot['manifest-list'])
  for (const [url, manifest] of inGone) {
    if (!inRoots.has(url) && !retainedIds.has(manifest.added_snapshot_id)) urls.push(url)
  }
  if (context.catalog.isExclusive) {
    assert(roots.length === 1, 'the history of an exclusive table is not linear')
    const removals = [...new Map([...inGone, ...inRoots]).values()].filter(
      (manifest) => manifest.deleted_files_count > 0,
    )
    await forEachInParallel(removals, async (manifest) => {
      assert(manifest.sequence_number <= roots[0]!['sequence-number'], 'a retained snapshot precedes a removal')
      for (const entry of await manifestStore.readEntries(manifest)) {
        if (!isLiveEntry(entry)) urls.push(entry.data_file.file_path)
      }
    })
  }
  return urls.flatMap((url) => manifestStore.ownNameOf(url) ?? [])
}

export async function manifestsIn(
  { manifestStore }: IcebergTable,
  snapshots: readonly IcebergSnapshot[],
): Promise<ReadonlyMap<string, ManifestFile>> {
  const manifests = new Map<string, ManifestFile>()
  await forEachInParallel(snapshots, async (snapshot) => {
    for (const manifest of await manifestStore.readList(snapshot)) manifests.set(manifest.manifest_path, manifest)
  })
  return manifests
}
