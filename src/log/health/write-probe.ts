// Tests whether an idle disk completes a write and its fsync. A node notices a hung disk only when it writes, so an
// idle node would look healthy until the cluster came to depend on it.

import { type Disk, DiskError, type DiskFile } from '#foundation/env/disk.ts'

/** The file is next to the journal, because acknowledgements wait for that disk. It is never read. */
const WRITE_PROBE_FILE = 'journal/write-probe'

export class WriteProbe {
  readonly #disk: Disk
  readonly #path: string
  /** No second write starts beside a pending one, because each would hold a thread of the disk's queue. */
  #pending: Promise<boolean> | undefined

  constructor(disk: Disk, dataDir: string) {
    this.#disk = disk
    this.#path = `${dataDir}/${WRITE_PROBE_FILE}`
  }

  /** Resolves with false if the write fails, and never if the disk hangs. */
  test(): Promise<boolean> {
    this.#pending ??= this.#write().finally(() => (this.#pending = undefined))
    return this.#pending
  }

  async #write(): Promise<boolean> {
    try {
      const file = await this.#open()
      try {
        await file.writeDurably([new Uint8Array(1)], 0)
      } finally {
        await file.close()
      }
      return true
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      // These errors don't show a hung disk, and don't affect the journal, whose files are open and preallocated. A
      // full disk is reported separately.
      return error.code === 'EMFILE' || error.code === 'ENOSPC'
    }
  }

  /** Opens the file in the disk lane that the journal's writes use too. */
  async #open(): Promise<DiskFile> {
    try {
      return await this.#disk.open(this.#path, 'write', { lane: 'commit' })
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== 'ENOENT') throw error
      return this.#disk.open(this.#path, 'create', { lane: 'commit' })
    }
  }
}
