// A segment file that compaction or a repair is rewriting beside the old one, as `<base>.<revision>.swap`. The file and
// its directory entry are fsynced before the replace record is journaled, and it is renamed into place only after that
// record is durable (law R3 in docs/laws.md). The log's state names the valid revision, so any other swap file is
// garbage from an attempt that was never journaled.

import { crc32c } from '#foundation/base/crc32c.ts'
import type { Offset } from '#foundation/base/brand.ts'
import type { Disk, DiskFile } from '#foundation/env/disk.ts'
import { openTruncated, openUncached, unlinkIfExists } from '../files.ts'
import { segmentFile, swapFile } from './segment-files.ts'

const COPY_BYTES = 1024 * 1024

/**
 * A single fsync at the end would send a whole segment to the disk at once, and journal writes would wait behind it.
 */
const UNSYNCED_BYTES_MAX = 4 * 1024 * 1024

export class SegmentRewrite {
  readonly #disk: Disk
  readonly #directory: string
  readonly #path: string
  readonly #file: DiskFile
  readonly revision: number
  #closed = false
  #syncedBytes = 0
  bytes = 0
  crc = 0

  private constructor(disk: Disk, directory: string, path: string, file: DiskFile, revision: number) {
    this.#disk = disk
    this.#directory = directory
    this.#path = path
    this.#file = file
    this.revision = revision
  }

  /** Starts a file to replace the segment at `base`, and possibly some that follow it. Throws DiskError. */
  static async begin(
    disk: Disk,
    directory: string,
    { base, revision }: { readonly base: Offset; readonly revision: number },
  ): Promise<SegmentRewrite> {
    const path = swapFile(directory, base, revision)
    const file = await openTruncated(disk, path)
    return new SegmentRewrite(disk, directory, path, file, revision)
  }

  /** The chunks must not change until it returns. */
  async write(chunks: readonly Uint8Array[]): Promise<void> {
    await this.#file.write(chunks, this.bytes)
    for (const chunk of chunks) {
      this.crc = crc32c(chunk, this.crc)
      this.bytes += chunk.length
    }
    if (this.bytes - this.#syncedBytes < UNSYNCED_BYTES_MAX) return
    this.#syncedBytes = this.bytes
    await this.#file.sync()
  }

  /** Copies bytes `from` up to `to` of the existing segment file. Returns false if that file is too short. */
  async copy(base: Offset, from: number, to: number): Promise<boolean> {
    if (from >= to) return true
    const source = await this.#disk.open(segmentFile(this.#directory, base, 'log'), 'read')
    try {
      for (let at = from; at < to;) {
        const block = new Uint8Array(Math.min(COPY_BYTES, to - at))
        const read = await source.read(block, at)
        if (read < block.length) return false
        await this.write([block])
        at += read
      }
      return true
    } finally {
      await source.close()
    }
  }

  /** Makes the file and its directory entry durable. */
  async finish(): Promise<void> {
    await this.#file.sync()
    await this.#close()
    await this.#disk.syncDirectory(this.#directory)
  }

  /**
   * Reads the finished file past the page cache, and returns whether it has the bytes that were written. Throws
   * DiskError.
   */
  async readsBack(): Promise<boolean> {
    const { file } = await openUncached(this.#disk, this.#path)
    try {
      const buffer = new Uint8Array(Math.min(COPY_BYTES, this.bytes))
      let crc = 0
      for (let at = 0; at < this.bytes; at += buffer.length) {
        const block = buffer.subarray(0, this.bytes - at)
        if ((await file.read(block, at)) < block.length) return false
        crc = crc32c(block, crc)
      }
      return crc === this.crc
    } finally {
      await file.close()
    }
  }

  /** Closes and deletes the file, at any stage. */
  async abandon(): Promise<void> {
    await this.#close()
    await this.remove()
  }

  /** Deletes a finished file whose replacement was rejected. */
  async remove(): Promise<void> {
    await unlinkIfExists(this.#disk, this.#path)
  }

  async #close(): Promise<void> {
    if (this.#closed) return
    this.#closed = true
    await this.#file.close()
  }
}
