// Reads and writes the index files of segments.
//
// Invariant: after any crash, a segment's offset index has no entry for bytes that were truncated from the segment.
// Recovery keeps the offset index, and a stale entry could point into a later record whose value looks like the
// expected batch.

import type { Offset } from '#foundation/base/brand.ts'
import { type Disk, DiskError, type DiskFile } from '#foundation/env/disk.ts'
import type { Logger } from '#foundation/env/env.ts'
import { int32At } from '#foundation/records/batch-header.ts'
import type { FileCache } from '../segments/file-cache.ts'
import { isDiskError, readWholeFile, unlinkIfExists } from '../files.ts'
import { segmentFile } from '../segments/segment-files.ts'
import { OFFSET_ENTRY_BYTES, type SegmentIndex, TIME_ENTRY_BYTES } from './segment-index.ts'

const KINDS = ['index', 'timeindex'] as const

/** The operations on one segment's index files run one at a time, in the order of the calls. */
export class IndexFiles {
  readonly #disk: Disk
  readonly #files: FileCache
  readonly #log: Logger
  /** The last queued operation, by the path of the segment. */
  readonly #queues = new Map<string, Promise<unknown>>()
  /** Indexes whose files have been truncated to end at their saved entries. */
  readonly #trimmed = new WeakSet<SegmentIndex>()

  constructor(disk: Disk, files: FileCache, log: Logger) {
    this.#disk = disk
    this.#files = files
    this.#log = log
  }

  /** Loads the index files into an empty index. */
  load(directory: string, index: SegmentIndex, segmentBytes: number): Promise<void> {
    return this.#queue(directory, index.base, async () => {
      const offsets = await this.#read(segmentFile(directory, index.base, 'index'))
      const times = await this.#read(segmentFile(directory, index.base, 'timeindex'))
      index.load(offsets, times, segmentBytes)
    })
  }

  /** Writes the pending entries without an fsync. Returns false on a disk error. */
  save(directory: string, index: SegmentIndex): Promise<boolean> {
    return this.#attempt(directory, index.base, async () => {
      const { base, entries, timeEntries, writtenOffsets, writtenTimes } = index
      const offsets = { bytes: index.pendingOffsets(), at: writtenOffsets * OFFSET_ENTRY_BYTES }
      const times = { bytes: index.pendingTimes(), at: writtenTimes * TIME_ENTRY_BYTES }
      const trim = !this.#trimmed.has(index)
      await this.#write(segmentFile(directory, base, 'index'), offsets, trim)
      await this.#write(segmentFile(directory, base, 'timeindex'), times, trim)
      this.#trimmed.add(index)
      index.writtenOffsets = entries
      index.writtenTimes = timeEntries
    })
  }

  /** Fsyncs the index files. Returns false on a disk error or if a file is missing. */
  sync(directory: string, base: Offset): Promise<boolean> {
    return this.#attempt(directory, base, async () => {
      for (const kind of KINDS) {
        await this.#files.use(segmentFile(directory, base, kind), (file) => file.sync())
      }
      await this.#disk.syncDirectory(directory)
    })
  }

  /** Truncates the offset index, and then the segment to `bytes`. The time index is deleted, and rebuilt on demand. */
  truncate(directory: string, base: Offset, bytes: number): Promise<void> {
    return this.#queue(directory, base, async () => {
      await this.#unlink(segmentFile(directory, base, 'timeindex'))
      await this.#files.forget(segmentFile(directory, base, 'index'))
      await trimOffsetIndex(this.#disk, directory, base, bytes)
      await this.#files.use(segmentFile(directory, base, 'log'), (file) => file.truncate(bytes))
    })
  }

  remove(directory: string, base: Offset): Promise<void> {
    return this.#queue(directory, base, async () => {
      for (const kind of KINDS) await this.#unlink(segmentFile(directory, base, kind))
    })
  }

  async #queue(directory: string, base: Offset, operation: () => Promise<void>): Promise<void> {
    const path = segmentFile(directory, base, 'log')
    const done = Promise.allSettled([this.#queues.get(path)]).then(operation)
    this.#queues.set(path, done)
    try {
      await done
    } finally {
      if (this.#queues.get(path) === done) this.#queues.delete(path)
    }
  }

  /**
   * Runs the write and returns false on a disk error. Such an error is harmless, because an index can be rebuilt by
   * scanning its segment.
   */
  async #attempt(directory: string, base: Offset, write: () => Promise<void>): Promise<boolean> {
    try {
      await this.#queue(directory, base, write)
      return true
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      this.#log.debug('an index file could not be written', { directory, base, why: error.code })
      return false
    }
  }

  /** Returns no bytes if the file is missing or unreadable. */
  async #read(path: string): Promise<Uint8Array> {
    try {
      return await readWholeFile(this.#disk, path)
    } catch (error) {
      if (isDiskError(error, 'EIO')) {
        this.#log.warn('an index file is unreadable, so its segment is scanned', { path })
      } else if (!isDiskError(error, 'ENOENT')) throw error
      return new Uint8Array()
    }
  }

  async #write(
    path: string,
    { bytes, at }: { readonly bytes: Uint8Array; readonly at: number },
    trim: boolean,
  ): Promise<void> {
    if (bytes.length === 0 && !trim) return
    const write = async (file: DiskFile): Promise<void> => {
      if (trim) await file.truncate(at)
      if (bytes.length > 0) await file.write([bytes], at)
    }
    try {
      await this.#files.use(path, write)
    } catch (error) {
      if (!isDiskError(error, 'ENOENT')) throw error
      await this.#files.create(path, write)
    }
  }

  async #unlink(path: string): Promise<void> {
    await this.#files.forget(path)
    await unlinkIfExists(this.#disk, path)
  }
}

/**
 * Removes the offset index entries at or beyond position `bytes`. Call it before truncating the segment: after a crash,
 * recovery trims the index only if the segment file is still too long.
 */
export async function trimOffsetIndex(disk: Disk, directory: string, base: Offset, bytes: number): Promise<void> {
  const path = segmentFile(directory, base, 'index')
  try {
    await trimFile(disk, path, bytes)
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    await unlinkIfExists(disk, path)
  }
  // Fsync the directory even if the file is missing, because an earlier deletion of the file may not be durable yet.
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
