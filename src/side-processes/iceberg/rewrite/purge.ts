// `chronik iceberg rewrite --purge`: removes erased rows from a table's history at once. It expires all older
// snapshots, and deletes their files without the usual wait for running queries. `../maintenance/erasure.ts` explains
// which files those are. Deleting needs the warehouse lease.
//
// A data file that is named for a commit below `oldestPendingCommit` can no longer be committed.

import { assert } from '#foundation/base/assert.ts'
import { Failure } from '#foundation/base/failure.ts'
import { poll } from '#foundation/env/retry.ts'
import { DeletionQueue } from '../maintenance/deletion-queue.ts'
import { ERASED_COMMIT_PROPERTY, PURGED_COMMIT_PROPERTY } from '../maintenance/erasure.ts'
import { EXPIRY_COMMIT_PROPERTY, findOrphans } from '../maintenance/orphans.ts'
import type { IcebergTable } from '../table/table.ts'
import type { SharedTable } from './shared-table.ts'

export interface PurgeCounts {
  readonly expiredSnapshots: number
  readonly deletedFiles: number
}

const POLL_MS = 500
/** If no writer is renewing the lease, this process takes it after five minutes. */
const LEASE_WAIT_MS_MAX = 600_000
/**
 * How long one request for the writer's confirmation waits, and how long all do. A writer's append and merge take less.
 */
const CONFIRMATION_MS = 10_000
const CONFIRMATIONS_MS_MAX = 300_000

const noLease = (): Failure =>
  new Failure('this cluster does not hold the lease of the warehouse, so it may delete no files')

/** Calls `onWait` while the lease of the warehouse is not yet known to be this cluster's. Throws like `SharedTable`. */
export async function purgeTable(shared: SharedTable, onWait: () => void): Promise<PurgeCounts> {
  const { cluster, signal } = shared.options
  const isHeld = await poll(cluster.env, { delay: POLL_MS, timeoutMs: LEASE_WAIT_MS_MAX, signal }, async () => {
    await shared.keepLease()
    if (await shared.fence.mayDelete()) return true
    onWait()
    return false
  })
  signal.throwIfAborted()
  if (!isHeld) throw noLease()

  let [commit, expiredSnapshots, deletedFiles] = [0, 0, 0]
  await shared.commit((table) => {
    assert(table.context.catalog.isExclusive, 'only the built-in catalog is purged')
    commit = table.commitCount + 1
    expiredSnapshots = table.ancestry.length
    return Promise.resolve({
      expiredSnapshotIds: table.ancestry.map((snapshot) => snapshot['snapshot-id']),
      oldestPendingCommit: commit + 1,
      properties: { [ERASED_COMMIT_PROPERTY]: String(commit), [EXPIRY_COMMIT_PROPERTY]: String(commit) },
    })
  })
  const isPurged = await poll(cluster.env, { delay: 0, timeoutMs: CONFIRMATIONS_MS_MAX, signal }, async () => {
    const count = await deleteUnused(shared, commit)
    deletedFiles += count
    return count === 0 && confirm(shared, commit)
  })
  signal.throwIfAborted()
  if (isPurged) return { expiredSnapshots, deletedFiles }
  throw new Failure(
    "the older snapshots and their files are gone, but the table's writer has not confirmed that it was merging none of them; " +
      'check it with "chronik iceberg status", upgrade it if it is older, and repeat the command',
  )
}

function deleteUnused(shared: SharedTable, commit: number): Promise<number> {
  return shared.withCurrent(async (table) => {
    assert(table.state.oldestPendingCommit > commit, 'no file that is deleted can be committed')
    const names = (await findOrphans(table, Infinity, commit)).map(({ name }) => name)
    const queue = new DeletionQueue({ clock: table.context.env.clock, fence: shared.fence, delayMs: 0 })
    queue.add(names, table)
    for (let count = await queue.deleteDue(table); count !== 0; count = await queue.deleteDue(table)) {
      if (count === undefined) throw noLease()
    }
    return names.length
  })
}

/**
 * Waits for the table's writer to confirm the purge. The writer may still upload a merge of the deleted files, so only
 * it can tell that no copy is left. An empty commit makes it search. Without a writer, this process records the purge
 * itself.
 */
async function confirm(shared: SharedTable, commit: number): Promise<boolean> {
  const { cluster, signal } = shared.options
  const isPurged = ({ properties }: IcebergTable): boolean => Number(properties[PURGED_COMMIT_PROPERTY] ?? 0) >= commit
  const properties = (await shared.hasWriter()) ? {} : { [PURGED_COMMIT_PROPERTY]: String(commit) }
  await shared.commit((table) => Promise.resolve(isPurged(table) ? undefined : { properties }))
  return poll(cluster.env, { delay: POLL_MS, timeoutMs: CONFIRMATION_MS, signal }, () =>
    shared.withCurrent((table) => Promise.resolve(isPurged(table))),
  )
}
