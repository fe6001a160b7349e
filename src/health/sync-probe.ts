// Tests whether an idle disk completes an fsync. A node notices a hung disk only when it writes, so an idle node would look healthy
// until the cluster came to depend on it.

import { type Disk, DiskError } from '../env/disk.ts'

export class SyncProbe {
  readonly #disk: Disk
  readonly #path: string
  /** No second fsync starts beside a pending one, because each would hold a thread of the disk's queue. */
  #pending: Promise<boolean> | undefined

  /** The file must exist and must not be written in place, so that its fsync covers no data and its failure loses none. */
  constructor(disk: Disk, path: string) {
    this.#disk = disk
    this.#path = path
  }

  /** Resolves with false if the fsync fails, and never if the disk hangs. */
  test(): Promise<boolean> {
    this.#pending ??= this.#sync().finally(() => (this.#pending = undefined))
    return this.#pending
  }

  async #sync(): Promise<boolean> {
    try {
      const file = await this.#disk.open(this.#path, 'read', { lane: 'commit' })
      try {
        await file.sync()
      } finally {
        await file.close()
      }
      return true
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      // A lack of file descriptors says nothing about the disk.
      return error.code !== 'EIO'
    }
  }
}
