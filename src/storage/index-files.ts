// Index files on disk, whether or not their index is in memory.
//
// Invariant: after any crash, a segment's offset index has no entry for bytes that were cut from its file. Recovery keeps that index, and
// such an entry could point into a later record whose value looks like the expected batch.

import type { Offset } from '../base/brand.ts'
import { type Disk, DiskError } from '../env/disk.ts'
import { int32At } from '../records/batch-header.ts'
import { isDiskError, readWholeFile, unlinkIfThere } from './files.ts'
import { segmentFile } from './segment-files.ts'
import { OFFSET_ENTRY_BYTES } from './segment-index.ts'

/** Empty if the file is missing or unreadable: a scan of the segment replaces it. */
export async function readIndexFile(disk: Disk, path: string): Promise<Uint8Array> {
  try {
    return await readWholeFile(disk, path)
  } catch (error) {
    if (isDiskError(error, 'ENOENT') || isDiskError(error, 'EIO')) return new Uint8Array()
    throw error
  }
}

/** Must complete before the segment file is cut to `bytes`. Until then, the longer file makes recovery repeat it. */
export async function trimOffsetIndex(
  disk: Disk,
  directory: string,
  base: Offset,
  bytes: number,
): Promise<void> {
  const path = segmentFile(directory, base, 'index')
  try {
    await trimFile(disk, path, bytes)
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    await unlinkIfThere(disk, path)
  }
  // An earlier file of this name may have been deleted without an fsync.
  await disk.syncDirectory(directory)
}

async function trimFile(disk: Disk, path: string, segmentBytes: number): Promise<void> {
  const entries = await readWholeFile(disk, path)
  let kept = 0
  while (kept + OFFSET_ENTRY_BYTES <= entries.length && int32At(entries, kept + 4) < segmentBytes) {
    kept += OFFSET_ENTRY_BYTES
  }
  const file = await disk.open(path, 'write')
  try {
    await file.truncate(kept)
    await file.sync()
  } finally {
    await file.close()
  }
}
