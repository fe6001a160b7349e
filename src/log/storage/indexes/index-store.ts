// The segment indexes in memory. Indexes are only caches: they are saved lazily, fsynced only when their segment is
// sealed or truncated, and completed by scanning the segment if entries are missing.
//
// Invariant: a cached index describes one version of its segment file, because it is dropped from the cache before the
// file is truncated or replaced. A scan that is still running then fills the dropped index, which is never saved or
// given to a later reader.

import type { Offset } from '#foundation/base/brand.ts'
import type { Disk } from '#foundation/env/disk.ts'
import type { Logger } from '#foundation/env/env.ts'
import type { BatchSummary } from '#foundation/records/batch-header.ts'
import { scanBatches } from '../segments/batch-scan.ts'
import type { FileCache } from '../segments/file-cache.ts'
import { IndexFiles } from './index-files.ts'
import type { StoreOptions } from '../options.ts'
import { segmentFile } from '../segments/segment-files.ts'
import { SegmentIndex } from './segment-index.ts'
import { StoreError } from '../store.ts'

type IndexLimits = Pick<StoreOptions, 'indexEntriesMax' | 'indexSaveBytes'>

/** An active segment's index is saved once this many entries are pending. */
const PENDING_ENTRIES = 512
const MISMATCH = 'an index does not match its segment and is rebuilt'

export interface IndexedSegment {
  readonly directory: string
  readonly base: Offset
  readonly bytes: number
  readonly intervalBytes: number
}

interface CachedIndex {
  readonly path: string
  readonly directory: string
  /**
   * True if the index was evicted while its segment was active. It then keeps only unsaved entries, and serves no
   * reads.
   */
  readonly isWriteOnly: boolean
  index: SegmentIndex
  /** The number of this index's entries that are counted against `indexEntriesMax`. */
  counted: number
  /** The end position of the last write to the segment. Undefined before the first write and after the seal. */
  writtenTo?: number | undefined
  loading?: Promise<void>
  rebuilding?: Promise<void> | undefined
  /** True if a catch-up scan failed, probably on corruption that a retry would hit again. */
  isStuck?: boolean
}

export class IndexStore {
  readonly #segments: FileCache
  readonly #files: IndexFiles
  readonly #log: Logger
  readonly #limits: IndexLimits
  /** By path, least recently read first. */
  readonly #cache = new Map<string, CachedIndex>()
  #entries = 0
  /**
   * Paths of active segments whose index lags, so that their next write starts a catch-up scan. Only one scan runs at a
   * time, or the indexes would evict each other.
   */
  readonly #lagging = new Set<string>()
  #catchingUp: CachedIndex | undefined
  #isStopping = false

  constructor(disk: Disk, files: FileCache, log: Logger, limits: IndexLimits) {
    this.#segments = files
    this.#files = new IndexFiles(disk, files, log)
    this.#log = log
    this.#limits = limits
  }

  /**
   * Indexes batches just written from `position` to the segment's end. Returns true if the index lags and `catchUp`
   * should run.
   */
  onWritten(segment: IndexedSegment, position: number, batches: readonly BatchSummary[]): boolean {
    const { indexSaveBytes } = this.#limits
    const path = pathOf(segment)
    const cached = position === 0 ? this.#add(segment) : this.#cache.get(path)
    if (cached !== undefined) cached.writtenTo = segment.bytes
    if (cached?.index.coveredTo !== position) {
      const isDue = Math.floor(position / indexSaveBytes) < Math.floor(segment.bytes / indexSaveBytes)
      if (isDue && cached?.isStuck !== true) this.#lagging.add(path)
      return this.#catchingUp === undefined && !this.#isStopping && this.#lagging.delete(path)
    }
    const { index } = cached
    for (const batch of batches) index.add(batch, index.coveredTo)
    this.#count(cached)
    if (index.pendingEntries >= PENDING_ENTRIES || index.pendingBytes >= indexSaveBytes) {
      void this.#save(cached)
    }
    return false
  }

  /**
   * Scans an active segment until its index covers everything written so far. From then on, each write updates the
   * index.
   */
  async catchUp(segment: IndexedSegment): Promise<void> {
    const cached = this.#readable(segment)
    this.#catchingUp = cached
    cached.writtenTo = segment.bytes
    try {
      while (this.#isCurrent(cached) && cached.index.coveredTo < (cached.writtenTo ?? 0)) {
        await this.ensure({ ...segment, bytes: cached.writtenTo }, 'offsets')
        if (this.#isStopping) break
      }
    } catch (error) {
      cached.isStuck = true
      throw error
    } finally {
      this.#catchingUp = undefined
    }
    await this.#save(cached)
  }

  /** Ends the running catch-up early, and starts no further one. */
  stopCatchUps(): void {
    this.#isStopping = true
  }

  /**
   * Makes the index files complete and durable, and returns false if it can't. With `scan`, missing entries are read
   * from the segment.
   */
  async seal(segment: IndexedSegment, options: { readonly scan: boolean }): Promise<boolean> {
    const path = pathOf(segment)
    const isComplete = (index: SegmentIndex | undefined): boolean =>
      index?.coveredTo === segment.bytes && index.hasTimes
    if (options.scan && !isComplete(this.#cache.get(path)?.index)) {
      await this.ensure(segment, 'times')
    }
    const cached = this.#cache.get(path)
    if (cached?.index.coveredTo !== segment.bytes) return false
    cached.writtenTo = undefined
    cached.index.seal()
    const { index, directory } = cached
    const isSaved = await this.#files.save(directory, index)
    if (cached.isWriteOnly && this.#isCurrent(cached)) this.#drop(path)
    return isSaved && isComplete(index) && this.#files.sync(directory, segment.base)
  }

  /**
   * Returns an index that covers the segment as of the call, or less if the segment is truncated or replaced meanwhile.
   */
  async ensure(segment: IndexedSegment, needed: 'offsets' | 'times'): Promise<SegmentIndex> {
    const cached = this.#readable(segment)
    try {
      await cached.loading
      if (needed === 'times' && !cached.index.hasTimes) {
        await (cached.rebuilding ??= this.#rebuild(cached, segment))
      }
      return await this.#complete(cached, segment)
    } catch (error) {
      if (this.#isCurrent(cached) || !(error instanceof StoreError)) throw error
      // The segment was truncated or replaced during the scan, so the error may not mean corruption. Return an empty
      // index; the caller's own read will detect any real corruption.
      return emptyIndex(segment)
    }
  }

  /**
   * Durably removes index entries from position `bytes` on, then truncates the segment. Reads that need the index wait
   * for both.
   */
  truncate(directory: string, base: Offset, bytes: number): Promise<void> {
    this.#drop(pathOf({ directory, base }))
    return this.#files.truncate(directory, base, bytes)
  }

  /** Removes the index of a segment that is deleted or replaced. */
  remove(directory: string, base: Offset): Promise<void> {
    const path = pathOf({ directory, base })
    this.#drop(path)
    this.#lagging.delete(path)
    return this.#files.remove(directory, base)
  }

  /** Discards an index that turned out to be wrong, so that its next use scans the segment. */
  invalidate(directory: string, base: Offset): Promise<void> {
    this.#log.warn(MISMATCH, { directory, base })
    return this.remove(directory, base)
  }

  /**
   * Returns a cache entry that can serve reads, loading it if needed. The entry is cached before its files are read, so
   * that a concurrent truncation can drop it.
   */
  #readable(segment: IndexedSegment): CachedIndex {
    const known = this.#cache.get(pathOf(segment))
    if (known !== undefined && !known.isWriteOnly) {
      this.#cache.delete(known.path)
      this.#cache.set(known.path, known)
      return known
    }
    if (known !== undefined) void this.#save(known)
    const cached = this.#add(segment)
    cached.writtenTo = known?.index.coveredTo
    cached.loading = this.#files.load(segment.directory, cached.index, segment.bytes).then(
      () => this.#count(cached),
      (error: unknown) => {
        if (this.#isCurrent(cached)) this.#drop(cached.path)
        throw error
      },
    )
    return cached
  }

  async #complete(cached: CachedIndex, segment: IndexedSegment): Promise<SegmentIndex> {
    const { index } = cached
    const from = index.coveredTo
    if (from >= segment.bytes) return index
    try {
      const goesOn = (): boolean => !this.#isStopping || cached !== this.#catchingUp
      await this.#scan(segment, index, goesOn).finally(() => this.#count(cached))
      return index
    } catch (error) {
      if (!(error instanceof StoreError) || from === 0 || !this.#isCurrent(cached)) throw error
    }
    // The scan from an index entry failed, so either the index or the segment is corrupt. Discard the index and scan
    // from the start to find out which.
    if (cached.index === index) {
      const { directory, base } = segment
      this.#log.warn(MISMATCH, { directory, base })
      cached.index = emptyIndex(segment)
      await this.#files.remove(directory, base)
    }
    return this.#complete(cached, segment)
  }

  /** Rebuilds the index by scanning the whole segment. Reads keep using the old index until the new one is complete. */
  async #rebuild(cached: CachedIndex, segment: IndexedSegment): Promise<void> {
    const index = emptyIndex(segment)
    await this.#scan(segment, index).finally(() => (cached.rebuilding = undefined))
    cached.index = index
    this.#count(cached)
    await this.#save(cached)
  }

  /** Several scans may extend one index at once. */
  #scan(segment: IndexedSegment, index: SegmentIndex, goesOn = (): boolean => true): Promise<void> {
    const range = { from: index.scanStart, end: segment.bytes, base: segment.base }
    return this.#segments.use(pathOf(segment), (file) =>
      scanBatches(file, range, (batch, position) => {
        if (index.coveredTo === position) index.add(batch, position)
        return goesOn()
      }),
    )
  }

  async #save(cached: CachedIndex): Promise<void> {
    if (!this.#isCurrent(cached)) return
    await this.#files.save(cached.directory, cached.index)
    if (cached.isWriteOnly) cached.index.forgetSaved()
  }

  #isCurrent(cached: CachedIndex): boolean {
    return this.#cache.get(cached.path) === cached
  }

  #add(segment: IndexedSegment): CachedIndex {
    const [path, index] = [pathOf(segment), emptyIndex(segment)]
    const cached = { path, directory: segment.directory, isWriteOnly: false, index, counted: 0 }
    this.#drop(path)
    this.#cache.set(path, cached)
    return cached
  }

  #count(cached: CachedIndex): void {
    if (cached.isWriteOnly || !this.#isCurrent(cached)) return
    this.#entries += cached.index.entries - cached.counted
    cached.counted = cached.index.entries
    for (const oldest of this.#cache.values()) {
      if (this.#entries <= this.#limits.indexEntriesMax) return
      if (oldest !== cached && oldest !== this.#catchingUp && !oldest.isWriteOnly) this.#evict(oldest)
    }
  }

  /**
   * Evicts an index. For an active segment a write-only index remains, so that later writes are still indexed and need
   * no scan.
   */
  #evict({ path, directory, index, writtenTo }: CachedIndex): void {
    this.#drop(path)
    if (index.coveredTo !== writtenTo) return
    // Use a copy, because a reader may still be using the complete index.
    this.#cache.set(path, { path, directory, isWriteOnly: true, index: index.unsaved(), counted: 0 })
  }

  #drop(path: string): void {
    this.#entries -= this.#cache.get(path)?.counted ?? 0
    this.#cache.delete(path)
  }
}

const pathOf = ({ directory, base }: Pick<IndexedSegment, 'directory' | 'base'>): string =>
  segmentFile(directory, base, 'log')

const emptyIndex = ({ base, intervalBytes }: IndexedSegment): SegmentIndex => new SegmentIndex(base, intervalBytes)
