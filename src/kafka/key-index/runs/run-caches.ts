// What a node keeps of its runs between lookups: open files, and the summaries of sections. Both evict the least
// recently used, so neither grows with the number of keys or partitions.

import { type Disk, DiskError, type DiskFile } from '#foundation/env/disk.ts'
import { RUN_SUMMARY_WORDS } from './run-format.ts'

const SUMMARY_BYTES = RUN_SUMMARY_WORDS * 4

export class RunSummaryCache {
  readonly #countMax: number
  /** The most recently used is last. */
  readonly #summaries = new Map<object, Int32Array>()

  constructor(bytesMax: number) {
    this.#countMax = Math.floor(bytesMax / SUMMARY_BYTES)
  }

  get bytes(): number {
    return this.#summaries.size * SUMMARY_BYTES
  }

  get(section: object): Int32Array | undefined {
    const summary = this.#summaries.get(section)
    if (summary !== undefined) this.set(section, summary)
    return summary
  }

  set(section: object, summary: Int32Array): void {
    this.#summaries.delete(section)
    this.#summaries.set(section, summary)
    if (this.#summaries.size > this.#countMax) this.#summaries.delete(this.#summaries.keys().next().value!)
  }

  delete(section: object): void {
    this.#summaries.delete(section)
  }
}

interface OpenRunFile {
  readonly opened: Promise<DiskFile>
  readers: number
}

export class OpenRunFiles {
  readonly #disk: Disk
  readonly #countMax: number
  /** By path, the most recently used last. A file that has left the map is closed by its last reader. */
  readonly #files = new Map<string, OpenRunFile>()

  constructor(disk: Disk, countMax: number) {
    this.#disk = disk
    this.#countMax = countMax
  }

  /** Like `DiskFile.read`. */
  async read(path: string, target: Uint8Array, position: number): Promise<number> {
    const file = this.#files.get(path) ?? { opened: this.#disk.open(path, 'read'), readers: 0 }
    this.#files.delete(path)
    this.#files.set(path, file)
    file.readers++
    if (this.#files.size > this.#countMax) void this.close(this.#files.keys().next().value!)
    try {
      return await (await file.opened).read(target, position)
    } catch (error) {
      if (this.#files.get(path) === file) this.#files.delete(path)
      throw error
    } finally {
      if (--file.readers === 0 && this.#files.get(path) !== file) await closeRunFile(file)
    }
  }

  async close(path: string): Promise<void> {
    const file = this.#files.get(path)
    this.#files.delete(path)
    if (file?.readers === 0) await closeRunFile(file)
  }
}

async function closeRunFile({ opened }: OpenRunFile): Promise<void> {
  try {
    await (await opened).close()
  } catch (error) {
    // The reader has reported a failed open, and a failed close of a file that was only read loses nothing.
    if (!(error instanceof DiskError)) throw error
  }
}
