// Reads batches from segment files. Every batch is verified (header, order, CRC-32C) before it is returned. A bad batch
// is reported as corruption, and never moves the log end (law R5 in docs/laws.md). A sequential reader's hint saves an
// index lookup.

import type { Offset } from '#foundation/base/brand.ts'
import type { Disk, DiskFile } from '#foundation/env/disk.ts'
import { scanBatches } from './batch-scan.ts'
import type { FileCache } from './file-cache.ts'
import { isDiskError, openUncached } from '../files.ts'
import {
  damageOfFailedOpen,
  type FailedRead,
  findDamage,
  type SegmentDamage,
  type SegmentToVerify,
} from '../recovery/find-damage.ts'
import type { IndexedSegment, IndexStore } from '../indexes/index-store.ts'
import { type SegmentReadResult, readBatches, type SequentialReadPosition } from './read-batches.ts'
import { DEFAULT_KEPT_BYTES_MAX, MemoryPool, type PoolHost } from '../cache/memory-pool.ts'
import type { SegmentScanStart } from '../indexes/segment-index.ts'
import { segmentFile } from './segment-files.ts'
import { StoreError, type ReadRequest } from '../store.ts'

const START: SegmentScanStart = { position: 0 }

/**
 * An index has no entry for a segment's first batch, nor any in a segment within one index interval. Loading it would
 * cost more disk operations than the read, and after a restart each of thousands of replicas makes such a read.
 */
const mayGainFromIndex = (segment: IndexedSegment, from: Offset): boolean =>
  from > segment.base && segment.bytes > segment.intervalBytes

export class SegmentReader {
  readonly #disk: Disk
  readonly #files: FileCache
  readonly #indexes: IndexStore
  readonly #buffers: MemoryPool

  constructor(
    { host, disk }: { readonly host: PoolHost; readonly disk: Disk },
    files: FileCache,
    indexes: IndexStore,
    poolScale = 1,
  ) {
    this.#buffers = new MemoryPool(host, DEFAULT_KEPT_BYTES_MAX * poolScale)
    this.#disk = disk
    this.#files = files
    this.#indexes = indexes
  }

  /**
   * Reads whole batches from this segment, starting with the one that holds `from`, and excluding the damaged range.
   */
  async read(
    segment: IndexedSegment,
    request: ReadRequest,
    how: { readonly hint: SequentialReadPosition | undefined; readonly damage: SegmentDamage | undefined },
  ): Promise<SegmentReadResult> {
    const path = segmentFile(segment.directory, segment.base, 'log')
    const { hint, damage } = how
    const buffers = this.#buffers
    if (damage !== undefined) {
      const part = goodPart(segment, damage, request)
      return this.#files.use(path, (file) =>
        readBatches(file, part.segment, part.request, { start: part.start, buffers }),
      )
    }
    const index =
      hint === undefined && mayGainFromIndex(segment, request.from)
        ? await this.#indexes.ensure(segment, 'offsets')
        : undefined
    const from: SegmentScanStart =
      hint !== undefined ? { position: hint.position, baseOffset: hint.offset } : (index?.lookup(request.from) ?? START)
    try {
      return await this.#files.use(path, (file) => readBatches(file, segment, request, { start: from, buffers }))
    } catch (error) {
      if (!(error instanceof StoreError) || from.position === 0) throw error
    }
    // The index or hint did not point to the expected batch. Both are only caches, so rescan the segment from its
    // start.
    await this.#indexes.invalidate(segment.directory, segment.base)
    return this.#files.use(path, (file) => readBatches(file, segment, request, { start: START, buffers }))
  }

  /**
   * Reads an undamaged segment at the hinted position. Unlike `read`, it fails if the hint is wrong, and has no side
   * effects.
   */
  readAt(segment: IndexedSegment, request: ReadRequest, hint: SequentialReadPosition): Promise<SegmentReadResult> {
    const start = { position: hint.position, baseOffset: hint.offset }
    return this.#files.use(segmentFile(segment.directory, segment.base, 'log'), (file) =>
      readBatches(file, segment, request, { start, buffers: this.#buffers }),
    )
  }

  /**
   * Returns the file position of the batch that starts at `offset`, and any damage found on the way. `end` is the
   * segment's end offset. If `offset` lies in the damaged range, an arbitrary position in that range is returned.
   */
  async positionOf(
    segment: IndexedSegment,
    truncation: { readonly offset: Offset; readonly end: Offset },
  ): Promise<{ readonly position: number; readonly damage: SegmentDamage | undefined }> {
    const { offset } = truncation
    const whole = { from: START, end: segment.bytes, base: segment.base }
    try {
      return { position: await this.#positionIn(segment, offset, whole), damage: undefined }
    } catch (error) {
      if (!isSegmentDamageError(error)) throw error
      const { base, bytes } = segment
      const suspect = { base, end: truncation.end, bytes, epochAt: () => undefined }
      const damage = await this.findDamage(segment.directory, suspect)
      if (damage === undefined) throw error
      return { position: await this.#positionBeside(segment, offset, damage), damage }
    }
  }

  async #positionBeside(segment: IndexedSegment, offset: Offset, damage: SegmentDamage): Promise<number> {
    const { base, bytes } = segment
    if (offset > damage.from && offset < damage.to) return Math.max(1, damage.position)
    if (offset <= damage.from) {
      return this.#positionIn(segment, offset, { from: START, end: damage.position, base })
    }
    const from = { position: damage.endPosition, baseOffset: damage.to }
    return this.#positionIn(segment, offset, { from, end: bytes, base })
  }

  /** Scans the segment, and returns its damaged range, if any. */
  findDamage(directory: string, segment: SegmentToVerify): Promise<SegmentDamage | undefined> {
    const path = segmentFile(directory, segment.base, 'log')
    return this.#files
      .use(path, (file) => findDamage(file, segment))
      .catch((error: unknown) => damageOfFailedOpen(segment, error))
  }

  /** Like `findDamage`, but past the page cache, which may hide a bad sector. */
  findDamageOnDisk(directory: string, segment: SegmentToVerify): Promise<SegmentDamage | undefined> {
    const path = segmentFile(directory, segment.base, 'log')
    return this.#onDisk(path, (file) => findDamage(file, segment)).catch((error: unknown) =>
      damageOfFailedOpen(segment, error),
    )
  }

  /**
   * Repeats a read that failed, past the page cache. It also drops the cached descriptor, because on shared storage
   * that may stay broken after an outage.
   */
  async stillFails(directory: string, base: Offset, { position, bytes }: FailedRead): Promise<boolean> {
    const path = segmentFile(directory, base, 'log')
    try {
      await this.#files.forget(path)
      await this.#onDisk(path, (file) => file.read(new Uint8Array(bytes), position))
      return false
    } catch (error) {
      if (!isSegmentDamageError(error)) throw error
      return isDiskError(error, 'EIO')
    }
  }

  async #onDisk<T>(path: string, body: (file: DiskFile) => Promise<T>): Promise<T> {
    const { file } = await openUncached(this.#disk, path)
    try {
      return await body(file)
    } finally {
      await file.close()
    }
  }

  async #positionIn(
    segment: IndexedSegment,
    offset: Offset,
    range: { readonly from: SegmentScanStart; readonly end: number; readonly base: Offset },
  ): Promise<number> {
    const path = segmentFile(segment.directory, segment.base, 'log')
    let found = range.end
    await this.#files.use(path, (file) =>
      scanBatches(file, range, (batch, position) => {
        if (batch.lastOffset < offset) return true
        if (batch.baseOffset < offset) {
          throw new StoreError('corrupt', `offset ${offset} lies inside a batch of ${path}`)
        }
        found = position
        return false
      }),
    )
    return found
  }

  /**
   * Finds the first batch from `from` on whose max timestamp is at least `timestampMs`. With `damage`, searches only
   * the side that `from` is on.
   */
  async seekTimestamp(
    segment: IndexedSegment,
    timestampMs: number,
    from: Offset,
    damage?: SegmentDamage,
  ): Promise<Offset | undefined> {
    const path = segmentFile(segment.directory, segment.base, 'log')
    const search = async (start: SegmentScanStart, end = segment.bytes): Promise<Offset | undefined> => {
      let found: Offset | undefined
      await this.#files.use(path, (file) =>
        scanBatches(file, { from: start, end, base: segment.base }, (batch) => {
          if (batch.lastOffset < from || batch.maxTimestampMs < timestampMs) return true
          found = batch.baseOffset
          return false
        }),
      )
      return found
    }
    if (damage !== undefined) {
      if (from < damage.to) return search(START, damage.position)
      return search({ position: damage.endPosition, baseOffset: damage.to })
    }
    const start = (await this.#indexes.ensure(segment, 'times')).lookupTimestamp(timestampMs)
    try {
      return await search(start)
    } catch (error) {
      if (!(error instanceof StoreError) || start.position === 0) throw error
    }
    await this.#indexes.invalidate(segment.directory, segment.base)
    return search(START)
  }
}

/** Whether the error means that a segment's bytes are corrupt, missing or unreadable. */
export function isSegmentDamageError(error: unknown): boolean {
  if (error instanceof StoreError) return error.code === 'corrupt'
  return isDiskError(error, 'ENOENT') || isDiskError(error, 'EIO')
}

/**
 * Narrows a request to the intact part, before or after the damage, in which it starts. The index is not used for
 * either.
 */
function goodPart(
  segment: IndexedSegment,
  damage: SegmentDamage,
  request: ReadRequest,
): { readonly segment: IndexedSegment; readonly request: ReadRequest; readonly start: SegmentScanStart } {
  if (request.from >= damage.to) {
    const start = { position: damage.endPosition, baseOffset: damage.to }
    return { segment, request, start }
  }
  const below = request.below < damage.from ? request.below : damage.from
  return { segment: { ...segment, bytes: damage.position }, request: { ...request, below }, start: START }
}
