// A temporary file for what a compaction pass can't keep in memory. It is never fsynced. It is named as the swap file
// of a segment that can't exist, so that every version deletes it at startup. A revision makes the name unique.

import { asOffset } from '#foundation/base/brand.ts'
import type { Disk } from '#foundation/env/disk.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { openTruncated, unlinkIfExists } from '../files.ts'
import type { Log } from '../log/log.ts'
import { StoreError } from '../store.ts'
import { swapFile } from './segment-files.ts'
import type { CleanerScratchFile } from '../derived-state.ts'

const NO_SEGMENT = asOffset(Number.MAX_SAFE_INTEGER)

interface ScratchHooks {
  /** Throws StoreError `storage-full` if the disk has no space for this many more bytes. */
  readonly admit: (bytes: number) => void
  readonly ended: () => void
  /** Turns disk errors into StoreError. */
  readonly guard: <T>(body: () => Promise<T>) => Promise<T>
}

export async function openScratchFile(
  disk: Disk,
  log: Log,
  { admit, ended, guard }: ScratchHooks,
): Promise<CleanerScratchFile> {
  const path = swapFile(log.path, NO_SEGMENT, log.files.nextRevision({ revision: 0 }))
  const file = await guard(() => openTruncated(disk, path))
  const calls = new Limiter(1)
  let abandoned: Promise<void> | undefined
  const call = async (body: () => Promise<unknown>): Promise<void> => {
    if (abandoned !== undefined) throw new StoreError('closed', 'the scratch file was deleted')
    await calls.within(() => guard(body))
  }
  const remove = async (): Promise<void> => {
    await file.close()
    await unlinkIfExists(disk, path)
  }
  return {
    write: (chunks, position) =>
      call(() => {
        admit(chunks.reduce((sum, { length }) => sum + length, 0))
        return file.write(chunks, position)
      }),
    read: (into, position) => call(() => file.read(into, position)),
    abandon: () => (abandoned ??= call(remove).finally(ended)),
  }
}
