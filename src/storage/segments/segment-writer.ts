// Writes batches to segment files: past the end of what counts, synced before it returns. The extent records that make
// them count are the caller's to journal (law R3). Nothing here changes the log's state.

import { crc32c, joinedCrc32c } from '../../base/crc32c.ts'
import type { Offset } from '../../base/brand.ts'
import type { Disk } from '../../env/disk.ts'
import { ATTRIBUTES_AT, batchBytesAt, batchesIn, crcAt } from '../../records/batch-header.ts'
import type { FileCache } from './file-cache.ts'
import { isDiskError } from '../files.ts'
import type { ExtentRecord } from '../journal/journal-record.ts'
import type { SegmentState } from '../journal/log-state.ts'
import { adjoined, dataOf, firstTimestampOf, type Piece } from '../cache/piece.ts'
import { segmentFile } from './segment-files.ts'
import { RELATIVE_OFFSET_MAX } from '../indexes/segment-index.ts'
import type { LogConfig } from '../store.ts'

const FILE_BYTES_MAX = 0x7fff_ffff
/** A shorter batch is read again as quickly. */
const REREAD_BYTES_MAX = 4096

export type Extent = Omit<ExtentRecord, 'type' | 'incarnation' | 'epoch'>

/** Some pieces for one segment, from one file position on. */
export interface SegmentPart {
  readonly segment: Offset
  readonly position: number
  readonly pieces: readonly Piece[]
  readonly bytes: number
}

/** Which segment each piece goes to, rolling as Kafka does: by size, by age of the first batch, by relative offset. */
export function planParts(last: SegmentState | undefined, pieces: readonly Piece[], config: LogConfig): SegmentPart[] {
  const parts: { segment: Offset; position: number; pieces: Piece[]; bytes: number }[] = []
  let current =
    last === undefined ? undefined : { base: last.baseOffset, bytes: last.bytes, firstMs: last.firstTimestampMs }
  let open = false
  for (const piece of pieces) {
    const firstMs = firstTimestampOf(piece)
    const roll =
      current === undefined ||
      current.bytes + piece.bytes > Math.min(config.segmentBytes, FILE_BYTES_MAX) ||
      piece.end - 1 - current.base > RELATIVE_OFFSET_MAX ||
      (current.firstMs >= 0 && firstMs - current.firstMs > config.segmentMs)
    if (current === undefined || roll) {
      current = { base: piece.base, bytes: 0, firstMs }
      open = false
    }
    if (!open) {
      parts.push({ segment: current.base, position: current.bytes, pieces: [], bytes: 0 })
      open = true
    }
    const part = parts.at(-1)!
    part.pieces.push(piece)
    part.bytes += piece.bytes
    current.bytes += piece.bytes
  }
  return parts
}

export class SegmentWriter {
  readonly #disk: Disk
  readonly #files: FileCache
  readonly #logsDirectory: string
  /** Log directories known to exist, durably. */
  readonly #directories = new Set<string>()
  /** The fsync of the logs directory that began last, and the one that has not begun. */
  #lastSync: Promise<void> | undefined
  #nextSync: Promise<void> | undefined

  constructor(disk: Disk, files: FileCache, logsDirectory: string) {
    this.#disk = disk
    this.#files = files
    this.#logsDirectory = logsDirectory
  }

  /** Durable when it returns. Fails with DiskError; then any part of it may be on disk, above what counts. */
  async write(directory: string, parts: readonly SegmentPart[]): Promise<void> {
    await this.ensureDirectory(directory)
    let created = false
    for (const part of parts) {
      const path = segmentFile(directory, part.segment, 'log')
      const chunks = adjoined(part.pieces)
      if (part.position > 0) {
        await this.#files.use(path, async (file) => {
          await file.write(chunks, part.position)
          await file.sync()
        })
        continue
      }
      await this.#createSegment(path, chunks)
      created = true
    }
    if (created) await this.#disk.syncDirectory(directory)
  }

  /**
   * Frees what a `write` of these parts has left on a full disk; none of it counts. It took the last room, and old records can't go
   * before a snapshot has found some.
   */
  async takeBack(directory: string, parts: readonly SegmentPart[]): Promise<void> {
    for (const { segment, position } of parts) {
      try {
        await this.#files.use(segmentFile(directory, segment, 'log'), async (file) => {
          if ((await file.size()) > position) await file.truncate(position)
        })
      } catch (error) {
        // The write did not come as far as this file, or the file system needs room even for this.
        if (!isDiskError(error, 'ENOENT') && !isDiskError(error, 'ENOSPC')) throw error
      }
    }
  }

  forgetDirectory(directory: string): void {
    this.#directories.delete(directory)
  }

  async #createSegment(path: string, chunks: readonly Uint8Array[]): Promise<void> {
    const write = async (file: {
      truncate(bytes: number): Promise<void>
      write(chunks: readonly Uint8Array[], position: number): Promise<void>
      sync(): Promise<void>
    }): Promise<void> => {
      await file.write(chunks, 0)
      await file.sync()
    }
    try {
      await this.#files.create(path, write)
    } catch (error) {
      if (!isDiskError(error, 'EEXIST')) throw error
      // Left by an attempt that did not come to count: nothing in it does.
      await this.#files.use(path, async (file) => {
        await file.truncate(0)
        await write(file)
      })
    }
  }

  /** The folder is there, durably. */
  async ensureDirectory(directory: string): Promise<void> {
    if (this.#directories.has(directory)) return
    await this.#disk.makeDirectory(directory)
    await this.#syncLogsDirectory()
    this.#directories.add(directory)
  }

  /** Folders that are created during one fsync of their parent share the next. The running one may have missed them. */
  #syncLogsDirectory(): Promise<void> {
    this.#nextSync ??= Promise.allSettled([this.#lastSync]).then(async () => {
      this.#lastSync = this.#nextSync
      this.#nextSync = undefined
      await this.#disk.syncDirectory(this.#logsDirectory)
    })
    return this.#nextSync
  }
}

export function extentOf(part: SegmentPart): Extent {
  let crc = 0
  let maxTimestampMs = -1
  for (const piece of part.pieces) {
    crc = joinedCrc32c(crc, crcOf(piece), piece.bytes)
    maxTimestampMs = Math.max(maxTimestampMs, piece.maxTimestampMs)
  }
  return {
    base: part.pieces[0]!.base,
    end: part.pieces.at(-1)!.end,
    segment: part.segment,
    position: part.position,
    bytes: part.bytes,
    crc,
    maxTimestampMs,
    firstTimestampMs: firstTimestampOf(part.pieces[0]!),
  }
}

/** The journal has it, where it has the whole piece. */
function crcOf(piece: Piece): number {
  return piece.blobBytes === piece.bytes ? piece.blobCrc : crcOfBatches(dataOf(piece))
}

/** From the CRCs that the batches carry themselves: their bytes are not read again. */
export function crcOfBatches(data: Uint8Array): number {
  if (data.length < REREAD_BYTES_MAX) return crc32c(data)
  let crc = 0
  for (const at of batchesIn(data)) {
    const bytes = batchBytesAt(data, at)
    if (bytes < REREAD_BYTES_MAX) {
      crc = crc32c(data.subarray(at, at + bytes), crc)
    } else {
      crc = crc32c(data.subarray(at, at + ATTRIBUTES_AT), crc)
      crc = joinedCrc32c(crc, crcAt(data, at), bytes - ATTRIBUTES_AT)
    }
  }
  return crc
}
