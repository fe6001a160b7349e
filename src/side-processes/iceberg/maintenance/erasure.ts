// Tracks an erasure until its rows are purged. The rows leave the current snapshot at once, but stay in older
// snapshots, and then in unreferenced files. They are purged when those are gone.
//
// Each file's name has the number of the commit that it was written for. A file with an erased row has at most the
// erasing commit's number, because later files are made from the clean ones. So the rows are gone once no snapshot
// precedes that commit, and every unreferenced file up to that number is deleted.

import type { IcebergTable } from '../table/table.ts'

/** The number of the latest commit that erased rows. */
export const ERASED_COMMIT_PROPERTY = 'chronik.erased-commit'
/** The rows that were erased up to this commit are in no snapshot and no file. */
export const PURGED_COMMIT_PROPERTY = 'chronik.purged-commit'
/** Identifies the latest commit of a rewrite. */
export const REWRITE_ID_PROPERTY = 'chronik.rewrite-id'

export interface Erasure {
  readonly commit: number
  readonly stage: 'none' | 'in-snapshots' | 'in-files' | 'purged'
}

export function erasureOf(table: IcebergTable): Erasure {
  const { properties } = table
  const commit = Number(properties[ERASED_COMMIT_PROPERTY] ?? 0)
  if (!(commit > 0)) return { commit: 0, stage: 'none' }
  if (Number(properties[PURGED_COMMIT_PROPERTY] ?? 0) >= commit) return { commit, stage: 'purged' }
  return { commit, stage: (table.snapshots[0]?.commitCount ?? 0) < commit ? 'in-snapshots' : 'in-files' }
}
