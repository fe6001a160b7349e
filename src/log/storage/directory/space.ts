// Decides whether the disk has space for a write. A reserve stays free, so that a node filled by producers can still
// change metadata, commit offsets, write snapshots and delete data. Each kind of write may use a different share of the
// reserve (`FLOORS`).
//
// *Available* space is the file system's reported free space, minus what this store has written since, and minus what
// it has yet to write: accepted bytes that are not in a segment yet, and journal files that are still missing.

import type { Disk } from '#foundation/env/disk.ts'
import type { Clock, LogFields, Logger, Timer, Timers } from '#foundation/env/env.ts'
import { areControlBatches } from '#foundation/records/markers.ts'
import { isDiskError } from '../files.ts'
import type { JournalSlots } from '../journal/journal-slots.ts'
import type { StoreOptions } from '../options.ts'
import { StoreError, type LogPriority } from '../store.ts'
import type { TailCache } from '../cache/tail-cache.ts'

/** `new`: this replica is the leader. `replicated`: a leader has already accepted the bytes. */
export type AppendOrigin = 'new' | 'replicated'

/**
 * The fraction of the disk reserve that each kind of write must leave free. Followers may use more of the reserve than
 * leaders, because they must be able to store whatever their leader accepted. Otherwise the leader could commit
 * nothing, not even its epoch start, and retention could not free space.
 */
const FLOORS: Readonly<Record<LogPriority, Readonly<Record<AppendOrigin, number>>>> = {
  records: { new: 1, replicated: 1 / 2 },
  offsets: { new: 1 / 4, replicated: 1 / 8 },
  metadata: { new: 0, replicated: 0 },
}
/**
 * For the first `probes` free space checks after the disk fills up, a follower must leave the fraction `floor` of the
 * reserve free. That gives its leader time to learn of the full disk, and to stop accepting writes if it needs this
 * follower for a majority. Afterwards the follower uses the rest of its share to store what the leader had already
 * accepted.
 */
const JUST_FULL = { floor: 7 / 8, probes: 2 } as const
const REWRITE_FLOORS = { compaction: 3 / 8, repair: 1 / 8 } as const
export type SegmentRewriteKind = keyof typeof REWRITE_FLOORS

/** On a small file system, the reserve is capped at this fraction of its size. */
export const RESERVE_SHARE_MAX = 1 / 4
/** Producers resume once available space exceeds the reserve by this fraction of it. */
const RESUME_MARGIN = 1 / 32
/** The active file, the next one, and the one reserved for control records. */
const JOURNAL_FILES_MIN = 3
/**
 * Two limits on dirty bytes grow in proportion to the number of logs, from `from` logs on and up to `factorMax` times.
 * Writeback must start before appends wait, so its factor is never the larger one.
 */
const MANY_LOGS = { backpressure: { from: 2048, factorMax: 4 }, writeback: { from: 16_384, factorMax: 3 } } as const

/**
 * Returns the append's priority, raised for transaction markers so that they may use the disk reserve. Otherwise open
 * transactions could not end on a full disk, and would block the uploads and compaction that free space.
 */
export function priorityOfAppend(ofLog: LogPriority, batches: Uint8Array): LogPriority {
  return ofLog === 'records' && areControlBatches(batches) ? 'offsets' : ofLog
}

export interface FileSystemSpace {
  readonly freeBytes: number
  readonly reserveBytes: number
}

export async function measureDiskSpace(disk: Disk, options: StoreOptions): Promise<FileSystemSpace> {
  const { directory, freeBytesMin } = options
  const freeBytes = await disk.freeBytes(directory)
  if (freeBytes * RESERVE_SHARE_MAX >= freeBytesMin) return { freeBytes, reserveBytes: freeBytesMin }
  const sizeBytes = await disk.sizeBytes(directory)
  return { freeBytes, reserveBytes: Math.min(freeBytesMin, sizeBytes * RESERVE_SHARE_MAX) }
}

export interface DiskSpaceManagerDeps {
  readonly disk: Disk
  readonly timers: Timers
  readonly clock: Clock
  readonly logger: Logger
  readonly options: StoreOptions
  readonly slots: JournalSlots
  readonly cache: Pick<TailCache, 'heldBytes'>
  readonly logs: { readonly size: number }
  readonly measured: FileSystemSpace
  /** Tries to free journal space after a write failed with ENOSPC. Returns true if the journal has space again. */
  readonly retry: () => Promise<boolean>
  readonly onError: (error: unknown) => void
}

/**
 * The space for the journal files that are yet to be created. The amount is capped so that a very small file system
 * still has space for records, but always covers one file.
 */
export function bytesSetAsideForJournal(
  journalBytes: number,
  reserveBytes: number,
  { journalFileBytes }: Pick<StoreOptions, 'journalFileBytes'>,
): number {
  const owedBytes = Math.max(0, JOURNAL_FILES_MIN * journalFileBytes - journalBytes)
  return Math.min(owedBytes, Math.max(reserveBytes / 2, journalFileBytes))
}

export class DiskSpaceManager {
  readonly #deps: DiskSpaceManagerDeps
  #measured: FileSystemSpace
  #measuredMs: number
  /** Bytes written since the last measurement began. */
  #writtenBytes = 0
  #measuring: Promise<void> | undefined
  #queuedBytes = 0
  /** True if only the reserve is left. */
  #isLow = false
  /** True after a write failed with ENOSPC, which means that something else has used up the reserve. */
  #isExhausted = false
  #probe: Timer | undefined
  /** The number of free space checks since the disk became full. */
  #probes = 0
  #closed = false

  constructor(deps: DiskSpaceManagerDeps) {
    this.#deps = deps
    this.#measured = deps.measured
    this.#measuredMs = deps.clock.monotonicMs()
  }

  /** Whether produce requests are rejected. */
  get full(): boolean {
    return this.#isLow || this.#isExhausted
  }

  get nearlyFull(): boolean {
    return this.full || !this.#leavesReserve(0, 2)
  }

  get freeBytes(): number {
    return Math.max(0, this.#measured.freeBytes - this.#writtenBytes)
  }

  get queuedBytes(): number {
    return this.#queuedBytes
  }

  /** The memory used by batches that are in the journal but not yet in a segment. */
  get dirtyBytes(): number {
    return this.#deps.cache.heldBytes - this.#queuedBytes
  }

  /**
   * Appends wait above this many dirty bytes. It scales up for very many logs, or each segment fsync would free only a
   * few kilobytes.
   */
  get backpressureBytes(): number {
    return this.#dirtyBytesScaledBy(MANY_LOGS.backpressure)
  }

  /**
   * The memory limit for batches that are not in a segment yet. It scales up for very many logs, or one small append to
   * each would force a segment fsync for each. It shrinks with the free disk space, because other nodes on the same
   * file system can't account for these pending writes.
   */
  get dirtyBytesMax(): number {
    return Math.min(this.#dirtyBytesScaledBy(MANY_LOGS.writeback), this.#unwrittenBytesMax)
  }

  #dirtyBytesScaledBy({ from, factorMax }: { readonly from: number; readonly factorMax: number }): number {
    const { options, logs } = this.#deps
    return options.dirtyBytesMax * Math.min(Math.max(1, logs.size / from), factorMax)
  }

  /** Whether there is enough disk space to add a journal file that is not strictly needed. */
  get mayGrowJournal(): boolean {
    const { slots, options } = this.#deps
    if (this.#journalOwedBytes > 0) return this.freeBytes >= 2 * options.journalFileBytes
    return this.#availableBytes - this.#reserveBytes >= 4 * (slots.bytes + options.journalFileBytes)
  }

  admits(bytes: number, priority: LogPriority, origin: AppendOrigin): boolean {
    return this.#refusal(bytes, priority, origin) === undefined
  }

  /** Throws StoreError `storage-full` if there is no space for the write. */
  admit(bytes: number, priority: LogPriority, origin: AppendOrigin): void {
    const refusal = this.#refusal(bytes, priority, origin)
    if (refusal !== undefined) throw new StoreError('storage-full', refusal)
  }

  /** Reserves space for part of a rewritten segment before it is written. Throws StoreError `storage-full`. */
  admitRewrite(bytes: number, kind: SegmentRewriteKind): void {
    this.refresh()
    if (!this.#leavesReserve(bytes, REWRITE_FLOORS[kind])) {
      throw new StoreError('storage-full', `not enough disk space for the ${kind} of a segment`)
    }
    this.wrote(bytes)
  }

  /** Call before a rewrite, because the last measurement may still count a copy that has been deleted. */
  async measureIfNearlyFull(): Promise<void> {
    if (!this.nearlyFull) return
    await this.#measuring
    if (!this.#closed) await this.#measure()
  }

  queued(bytes: number): void {
    this.#queuedBytes += bytes
  }

  unqueued(bytes: number): void {
    this.#queuedBytes -= bytes
  }

  wrote(bytes: number): void {
    this.#writtenBytes += bytes
  }

  /** Records that a write failed with ENOSPC. */
  noteFull(): void {
    this.#becomeFull({ cause: 'ENOSPC' })
    this.#isExhausted = true
  }

  /** Measures free space again if the last measurement is old, or if much has been written since. */
  refresh(): void {
    const { clock, options, onError } = this.#deps
    if (this.#measuring !== undefined || this.#closed) return
    const isOld = clock.monotonicMs() - this.#measuredMs >= options.probeMs
    if (isOld || this.#writtenBytes > this.#unwrittenBytesMax / 2) this.#measure().catch(onError)
  }

  /** Like `refresh`, but waits for the measurement. */
  async refreshed(): Promise<void> {
    this.refresh()
    await this.#measuring
  }

  /** Starts rejecting producers if only the reserve is left. */
  check(): void {
    if (!this.#leavesReserve(0, 1)) this.#becomeLow()
  }

  /**
   * Deletes a spare journal file to make space for a snapshot, without which retention can't delete anything. Returns
   * false if the journal needs all of its files.
   */
  async giveUpJournalFile(): Promise<boolean> {
    const { slots } = this.#deps
    const { active, spares } = slots
    const activeRoom = active === undefined ? 0 : active.capacity - active.position
    const canSpare = spares > 2 || (spares === 2 && activeRoom >= slots.fileBytes / 8)
    return canSpare && slots.giveUpSpare()
  }

  close(): void {
    this.#closed = true
    this.#probe?.cancel()
  }

  get #reserveBytes(): number {
    return this.#measured.reserveBytes
  }

  get #journalOwedBytes(): number {
    const { slots, options } = this.#deps
    return Math.max(0, JOURNAL_FILES_MIN * options.journalFileBytes - slots.bytes)
  }

  get #availableBytes(): number {
    const { slots, options } = this.#deps
    const journalBytes = bytesSetAsideForJournal(slots.bytes, this.#reserveBytes, options)
    return this.freeBytes - this.#deps.cache.heldBytes - journalBytes
  }

  get #unwrittenBytesMax(): number {
    const reserve = this.#reserveBytes
    return Math.max((this.freeBytes - reserve) / 4, reserve / 8)
  }

  #leavesReserve(bytes: number, floor: number): boolean {
    return this.#availableBytes - bytes >= floor * this.#reserveBytes
  }

  #refusal(bytes: number, priority: LogPriority, origin: AppendOrigin): string | undefined {
    const { options, slots } = this.#deps
    const wanted = this.#queuedBytes + bytes
    const isProduced = priority === 'records' && origin === 'new'
    const queuedBytesMax = Math.min(options.queuedBytesMax, isProduced ? this.#unwrittenBytesMax : Infinity)
    if (wanted > queuedBytesMax && this.#queuedBytes > 0 && bytes > 0 && priority !== 'metadata') {
      return `${this.#queuedBytes} bytes are already waiting to be written`
    }
    // Also limit the total memory of batches that are not in a segment yet. This counts per-append overhead too, which
    // the limit on queued bytes does not.
    const { heldBytes } = this.#deps.cache
    if (heldBytes > this.backpressureBytes + options.queuedBytesMax && bytes > 0 && priority !== 'metadata') {
      return `${heldBytes} bytes in memory are already waiting to be written to segments`
    }
    const isOpen = isProduced ? !this.full : !this.#isExhausted
    // An append larger than a journal file gets a file of its own, in addition to its space in a segment.
    const diskBytes = bytes > options.journalFileBytes ? 2 * bytes : bytes
    if (isOpen && this.#leavesReserve(diskBytes, 1)) return undefined
    if (isOpen) this.#becomeLow()
    const isJustFull = priority === 'records' && this.#probes < JUST_FULL.probes
    const floor = Math.max(FLOORS[priority][origin], isJustFull ? JUST_FULL.floor : 0)
    if (isOpen && this.#leavesReserve(diskBytes, floor)) return undefined
    // Journal files are preallocated, so topics can be deleted even when the file system is completely full.
    if (priority === 'metadata' && slots.freeDataBytes >= wanted) return undefined
    return `the disk is full: ${this.freeBytes} bytes are free`
  }

  #becomeLow(): void {
    this.#becomeFull({ freeBytes: this.freeBytes, reserveBytes: Math.round(this.#reserveBytes) })
    this.#isLow = true
  }

  #becomeFull(fields: LogFields): void {
    if (this.full) return
    this.#deps.logger.error('the disk is full: produce requests are rejected until space is freed', {
      event: 'disk',
      ...fields,
    })
    this.#probes = 0
    this.#schedule()
  }

  #measure(): Promise<void> {
    return (this.#measuring ??= this.#measureNow())
  }

  async #measureNow(): Promise<void> {
    const { disk, options, clock } = this.#deps
    const writtenBefore = this.#writtenBytes
    try {
      this.#measured = await measureDiskSpace(disk, options)
      this.#writtenBytes -= writtenBefore
    } catch (error) {
      // During an outage of network storage, go on with the last measurement, less what has been written since.
      if (!isDiskError(error, 'EIO')) throw error
    }
    this.#measuredMs = clock.monotonicMs()
    this.#measuring = undefined
    this.check()
  }

  #schedule(): void {
    const { timers, options, onError } = this.#deps
    if (this.#closed) return
    this.#probe = timers.after(options.probeMs, () => void this.#tryResume().catch(onError))
  }

  async #tryResume(): Promise<void> {
    const { options, retry, logger } = this.#deps
    await this.#measure()
    this.#probes++
    const enough = Math.min(this.#reserveBytes / 4, 2 * options.journalFileBytes)
    if (this.#isExhausted && this.freeBytes > enough && (await retry())) this.#isExhausted = false
    this.#isLow = !this.#leavesReserve(0, 1 + RESUME_MARGIN)
    if (this.full) return this.#schedule()
    logger.info('disk space is available again', { event: 'disk', freeBytes: this.freeBytes })
  }
}
