// Reads a small file of the data directory, so that a node without consumers measures its reads too. Otherwise a fault of storage that
// all nodes share would look like a fault of the one node that has consumers.

import { type Disk, DiskError, type DiskFile } from '../env/disk.ts'

export class ReadProbe {
  readonly #disk: Disk
  readonly #path: string
  readonly #target = new Uint8Array(1)
  #file: DiskFile | undefined
  #isReading = false
  #closed = false

  /** `disk` is a watched disk, which records the duration and the failure of each read. */
  constructor(disk: Disk, path: string) {
    this.#disk = disk
    this.#path = path
  }

  /** Starts a read, unless the last one is still pending. */
  async read(): Promise<void> {
    if (this.#isReading || this.#closed) return
    this.#isReading = true
    try {
      this.#file ??= await this.#disk.open(this.#path, 'read')
      await this.#file.read(this.#target, 0)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      // The handle may be stale, so the next read opens the file again.
      await this.#release()
    }
    this.#isReading = false
    if (this.#closed) await this.#release()
  }

  /** Does not wait for a pending read, which may hang. */
  async close(): Promise<void> {
    this.#closed = true
    if (!this.#isReading) await this.#release()
  }

  async #release(): Promise<void> {
    const file = this.#file
    this.#file = undefined
    try {
      await file?.close()
    } catch (error) {
      // The file was only read, and its descriptor is released even if `close` fails.
      if (!(error instanceof DiskError)) throw error
    }
  }
}
