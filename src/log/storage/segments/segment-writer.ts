// Writes and fsyncs batches past the valid end of segment files. They become valid only when the caller journals their
// extent records (law R3 in docs/laws.md). Nothing here changes the log's state.

import { assert } from '#foundation/base/assert.ts'
import { crc32c, crc32cCombine } from '#foundation/base/crc32c.ts'
import type { Offset } from '#foundation/base/brand.ts'
import type { Disk, DiskFile } from '#foundation/env/disk.ts'
import { ATTRIBUTES_FIELD_POS, batchBytesAt, batchPositionsIn, crcAt } from '#foundation/records/batch-header.ts'
import type { BulkWrites } from './bulk-writes.ts'
import type { FileCache } from './file-cache.ts'
import { isDiskError } from '../files.ts'
import type { SegmentExtentRecord } from '../journal/journal-record.ts'
import type { SegmentState } from '../journal/log-state.ts'
import {
  coalesceAppendBuffers,
  tailAppendBytes,
  firstBatchMaxTimestamp,
  type TailAppend,
} from '../cache/tail-append.ts'
import { segmentFile } from './segment-files.ts'
import { RELATIVE_OFFSET_MAX } from '../indexes/segment-index.ts'
import type { LogConfig } from '../store.ts'

const FILE_BYTES_MAX = 0x7fff_ffff
/** Below this size, checksumming a batch again is as fast as combining its stored CRC. */
const REREAD_BYTES_MAX = 4096

export type SegmentExtent = Omit<SegmentExtentRecord, 'type' | 'incarnation' | 'epoch'>

/** The appends to write to one segment, starting at one file position. */
export interface SegmentWrite {
  readonly segment: Offset
  readonly position: number
  readonly pieces: readonly TailAppend[]
  readonly bytes: number
  /** Set by `SegmentWriter.write` after its last fsync. */
  isDurable: boolean
}

/**
 * Assigns appends to segments, rolling as Kafka does: by size, by the age of the first batch, and on relative offset
 * overflow.
 */
export function planSegmentWrites(
  last: SegmentState | undefined,
  pieces: readonly TailAppend[],
  config: LogConfig,
): SegmentWrite[] {
  const parts: { segment: Offset; position: number; pieces: TailAppend[]; bytes: number; isDurable: false }[] = []
  let current =
    last === undefined ? undefined : { base: last.baseOffset, bytes: last.bytes, firstMs: last.firstTimestampMs }
  let open = false
  for (const piece of pieces) {
    const firstMs = firstBatchMaxTimestamp(piece)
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
      parts.push({ segment: current.base, position: current.bytes, pieces: [], bytes: 0, isDurable: false })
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
  /** Limits concurrent large writes, so that they don't delay the journal's fsync. */
  readonly #bulk: BulkWrites
  /** The log directories that are known to exist durably. */
  readonly #directories = new Set<string>()
  /** The most recently started fsync of the logs directory, and the next one, which has not started. */
  #lastSync: Promise<void> | undefined
  #nextSync: Promise<void> | undefined

  constructor(disk: Disk, files: FileCache, logsDirectory: string, bulk: BulkWrites) {
    this.#bulk = bulk
    this.#disk = disk
    this.#files = files
    this.#logsDirectory = logsDirectory
  }

  /** Durable when it resolves. If it throws DiskError, any part of the data may be on disk, past the valid end. */
  async write(directory: string, parts: readonly SegmentWrite[]): Promise<void> {
    await this.ensureDirectory(directory)
    let created = false
    for (const part of parts) {
      const path = segmentFile(directory, part.segment, 'log')
      const chunks = coalesceAppendBuffers(part.pieces)
      if (part.position > 0) {
        await this.#files.use(path, (file) => this.#bulk.write(file, chunks, part.position))
        continue
      }
      await this.#createSegment(path, chunks)
      created = true
    }
    if (created) await this.#disk.syncDirectory(directory)
    for (const part of parts) part.isDurable = true
  }

  /**
   * Removes the partial data that a failed `write` left on a full disk. This frees space for a snapshot, which
   * retention needs before it can delete old records.
   */
  async truncateFailedWrite(directory: string, parts: readonly SegmentWrite[]): Promise<void> {
    for (const { segment, position } of parts) {
      try {
        await this.#files.use(segmentFile(directory, segment, 'log'), async (file) => {
          if ((await file.size()) > position) await file.truncate(position)
        })
      } catch (error) {
        // The write never reached this file, or the file system needs space even to truncate.
        if (!isDiskError(error, 'ENOENT') && !isDiskError(error, 'ENOSPC')) throw error
      }
    }
  }

  forgetDirectory(directory: string): void {
    this.#directories.delete(directory)
  }

  async #createSegment(path: string, chunks: readonly Uint8Array[]): Promise<void> {
    const write = (file: DiskFile): Promise<void> => this.#bulk.write(file, chunks, 0)
    try {
      await this.#files.create(path, write)
    } catch (error) {
      if (!isDiskError(error, 'EEXIST')) throw error
      // The file is left over from an attempt that was never journaled, so discard its contents.
      await this.#files.use(path, async (file) => {
        await file.truncate(0)
        await write(file)
      })
    }
  }

  /** Durably creates the folder if necessary. */
  async ensureDirectory(directory: string): Promise<void> {
    if (this.#directories.has(directory)) return
    await this.#disk.makeDirectory(directory)
    await this.#syncLogsDirectory()
    this.#directories.add(directory)
  }

  /**
   * Fsyncs the logs directory. Callers that arrive during a running fsync share the next one, because the running one
   * may not cover their folders.
   */
  #syncLogsDirectory(): Promise<void> {
    this.#nextSync ??= Promise.allSettled([this.#lastSync]).then(async () => {
      this.#lastSync = this.#nextSync
      this.#nextSync = undefined
      await this.#disk.syncDirectory(this.#logsDirectory)
    })
    return this.#nextSync
  }
}

export function segmentExtentOf(part: SegmentWrite): SegmentExtent {
  assert(part.isDurable, 'an extent is recorded before its bytes are durable in the segment')
  let crc = 0
  let maxTimestampMs = -1
  for (const piece of part.pieces) {
    crc = crc32cCombine(crc, crcOf(piece), piece.bytes)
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
    firstTimestampMs: firstBatchMaxTimestamp(part.pieces[0]!),
  }
}

/**
 * Returns the append's CRC, reusing the one from the journal unless the append was never journaled or has been
 * truncated.
 */
function crcOf(piece: TailAppend): number {
  return piece.blobBytes === piece.bytes ? piece.blobCrc : crcOfBatches(tailAppendBytes(piece))
}

/** Computes the CRC of the batches by combining the CRCs in their headers, so that large batches are not read again. */
export function crcOfBatches(data: Uint8Array): number {
  if (data.length < REREAD_BYTES_MAX) return crc32c(data)
  let crc = 0
  for (const at of batchPositionsIn(data)) {
    const bytes = batchBytesAt(data, at)
    if (bytes < REREAD_BYTES_MAX) {
      crc = crc32c(data.subarray(at, at + bytes), crc)
    } else {
      crc = crc32c(data.subarray(at, at + ATTRIBUTES_FIELD_POS), crc)
      crc = crc32cCombine(crc, crcAt(data, at), bytes - ATTRIBUTES_FIELD_POS)
    }
  }
  return crc
}
