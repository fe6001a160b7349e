// Keeps the journal bounded, in the background: writes checkpoints, empties and recycles old journal files, and adds
// new ones.
//
// A slot can be reused once a checkpoint covers it and it holds no log's tail. So a tail is either copied to the newest
// slot, or written back to its segment.

import type { Disk } from '#foundation/env/disk.ts'
import type { Clock, Timer, Timers } from '#foundation/env/env.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { filterInTurns } from '#foundation/env/turns.ts'
import { writeCheckpoint } from './checkpoint.ts'
import { captureCheckpoint } from './checkpoint-capture.ts'
import type { CommitGroupLogChanges } from './commit-group.ts'
import type { JournalCommitter } from './committer.ts'
import { isDiskError } from '../files.ts'
import { SLOT_HEADER_BYTES } from './journal-frame.ts'
import type { JournalSlots } from './journal-slots.ts'
import type { JournalWriter } from './journal-writer.ts'
import { LoadGauge } from './load-gauge.ts'
import type { Log } from '../log/log.ts'
import type { LogFiles } from '../segments/log-files.ts'
import type { JournaledNodeState } from './node-state.ts'
import type { StoreOptions } from '../options.ts'
import type { SegmentRollScheduler } from '../segments/segment-rolls.ts'
import type { DiskSpaceManager } from '../directory/space.ts'
import type { WritebackScheduler } from '../cache/writebacks.ts'

/** The pause after each MiB of a new journal file that is not needed yet. */
const FILL_PAUSE_MS = 50
/** A large checkpoint is written less often, so that it adds at most this share to the journal's writes. */
const CHECKPOINT_SHARE_MAX = 1 / 4
/** How many logs copy their tails forward at a time. Appends share the group commits with those copies. */
export const RECYCLE_LIMITS = { logs: 250 }

export class JournalMaintenance {
  readonly #deps: JournalMaintenanceDeps
  readonly #load: LoadGauge
  #freeingSpace: Promise<void> | undefined
  #checkpointing: Promise<boolean> | undefined
  #retryTimer: Timer | undefined
  /** Set while a journal file is being added in the background during recycling. */
  #adding: Promise<void> | undefined
  /** The size of the largest frame that did not fit. */
  #wantedBytes = 0
  /** The value of `slots.filledBytes` when the last checkpoint started. */
  #checkpointedBytes = 0
  #lastCheckpointBytes = 0
  #isRecycling = false
  #stopped = false
  #closed = false

  constructor(deps: JournalMaintenanceDeps) {
    this.#deps = deps
    this.#load = new LoadGauge(deps)
  }

  /** Called after each group commit. */
  committed(commits: readonly CommitGroupLogChanges[]): void {
    const { slots, space, rolls, writebacks } = this.#deps
    for (const { log, onlyExtendsTail } of commits) if (!onlyExtendsTail) rolls.changed(log)
    if (!slots.isFullSize && this.#load.needsFullSize() && space.mayGrowJournal) slots.useFullSize()
    if (this.#lacksSpare()) this.ensureSpace(0)
    if (this.#isCheckpointDue()) this.#beginCheckpoint({ isNeeded: false }).catch(this.#deps.onError)
    space.refresh()
    writebacks.committed(commits)
  }

  /** Frees journal space for a frame of at least `bytes`. Runs one attempt at a time, and retries after a delay. */
  ensureSpace(bytes: number): void {
    this.#wantedBytes = Math.max(this.#wantedBytes, bytes)
    if (bytes > 0 && this.#freeingSpace !== undefined) this.#growReserve(bytes)
    if (this.#isRecycling) this.#growMeanwhile()
    if (this.#freeingSpace !== undefined || this.#retryTimer !== undefined || this.#closed) return
    this.#freeingSpace = this.#freeSpace()
      .catch(this.#deps.onError)
      .finally(() => {
        this.#freeingSpace = undefined
        if (!this.#isOutOfSpace()) this.#wantedBytes = 0
        if (this.#isLowOnSpace()) this.#retryLater()
        this.#deps.committer().retryStalled()
      })
  }

  /** Runs `ensureSpace` and waits for it. Returns true if data fits again. */
  async tryFreeSpace(): Promise<boolean> {
    this.#retryTimer?.cancel()
    this.#retryTimer = undefined
    this.ensureSpace(0)
    await this.#freeingSpace
    return !this.#isOutOfSpace()
  }

  /** Returns true once the current state or a later one is checkpointed, or false if the disk is full. */
  async checkpoint(): Promise<boolean> {
    while (this.#checkpointing !== undefined) await this.#checkpointing
    return this.#beginCheckpoint({ isNeeded: true })
  }

  /**
   * A checkpoint is due each time a journal file has filled, to limit the replay at startup. None is started while
   * journal space is being freed.
   */
  #isCheckpointDue(): boolean {
    const { slots } = this.#deps
    if (this.#stopped || this.#freeingSpace !== undefined || this.#checkpointing !== undefined) return false
    const intervalBytes = Math.max(slots.fileBytes, this.#lastCheckpointBytes / CHECKPOINT_SHARE_MAX)
    return slots.filledBytes - this.#checkpointedBytes >= intervalBytes
  }

  /**
   * Starts a checkpoint write. If `isNeeded` and the disk is full, spare journal files are deleted to make space for
   * the checkpoint.
   */
  #beginCheckpoint({ isNeeded }: { readonly isNeeded: boolean }): Promise<boolean> {
    const writing = this.#writeCheckpoint(isNeeded)
    this.#checkpointing = writing.finally(() => (this.#checkpointing = undefined))
    return this.#checkpointing
  }

  /**
   * Completes and fsyncs the active segment's index for each log that is fully written back. Stops at the deadline
   * `untilMs`.
   */
  async sealIndexes(untilMs: number): Promise<void> {
    const { files, clock, logs } = this.#deps
    for (const log of logs()) {
      if (clock.monotonicMs() >= untilMs) break
      const active = log.state.segments.at(-1)
      if (active === undefined || log.state.tail.length > 0) continue
      const { baseOffset: base, bytes } = active
      await files.sealIndex(log, { base, bytes, scan: false })
    }
  }

  /** From now on a checkpoint is written only on request, or when the journal needs space. */
  stopCheckpoints(): void {
    this.#stopped = true
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#retryTimer?.cancel()
    await this.#freeingSpace
    await this.#adding
    await this.#checkpointing
  }

  /**
   * Adds a journal file, even beyond the size limit, if the reserve is used up. Recycling itself needs journal space
   * for copy and extent records, so waiting for it would deadlock.
   */
  #growReserve(bytes: number): void {
    const { slots, committer, onError } = this.#deps
    if (slots.fits(bytes, true) || this.#adding !== undefined) return
    this.#adding = this.#grow()
      .then((grown) => {
        if (grown) committer().retryStalled()
        else this.#retryReserveLater(bytes)
      })
      .catch(onError)
      .finally(() => (this.#adding = undefined))
  }

  /**
   * Adds a file, within the size limit, so that appends need not wait for recycling, which can take seconds with
   * thousands of logs.
   */
  #growMeanwhile(): void {
    const { slots, space, committer, onError } = this.#deps
    if (this.#adding !== undefined || this.#closed || space.full) return
    if (!this.#mayGrow() || slots.freeDataBytes >= slots.fileBytes / 2) return
    this.#adding = this.#grow()
      .then(() => committer().retryStalled())
      .catch(onError)
      .finally(() => (this.#adding = undefined))
  }

  #retryReserveLater(bytes: number): void {
    const { timers, options, committer } = this.#deps
    timers.after(options.probeMs, () => {
      this.#growReserve(bytes)
      committer().retryStalled()
    })
  }

  /** Whether there is no space for data, or for the frame that last failed to fit. */
  #isOutOfSpace(): boolean {
    const { slots } = this.#deps
    return slots.spares === 0 || !slots.fits(this.#wantedBytes, false)
  }

  /** Whether the journal is out of space, or soon will be. */
  #isLowOnSpace(): boolean {
    return this.#lacksSpare() || this.#isOutOfSpace()
  }

  /**
   * The small files of the first startup don't count: appends would use them up long before a new file is zero-filled.
   */
  #lacksSpare(): boolean {
    const { slots } = this.#deps
    const isShort = slots.freeDataBytes < slots.fileBytes / 2 || slots.bytes < 2 * slots.fileBytes
    return slots.spares < 2 || (isShort && this.#mayGrow())
  }

  #retryLater(): void {
    if (this.#retryTimer !== undefined || this.#closed) return
    this.#retryTimer = this.#deps.timers.after(this.#deps.options.probeMs, () => {
      this.#retryTimer = undefined
      this.ensureSpace(0)
    })
  }

  async #freeSpace(): Promise<void> {
    const { slots } = this.#deps
    if (!this.#isLowOnSpace()) return
    const eager = slots.bytes + slots.fileBytes <= slots.bytesMax / 2
    if (eager && this.#mayGrow() && (await this.#grow()) && !this.#isLowOnSpace()) return
    this.#isRecycling = true
    await this.#recycle().finally(() => (this.#isRecycling = false))
    // Grow beyond the size limit only if there is no spare file, if a frame is larger than any file, or if the active
    // file is the only one and so can't be recycled. Excess files are deleted when they are recycled.
    const oversize = (): boolean => this.#wantedBytes + SLOT_HEADER_BYTES > slots.fileBytes
    const must = (): boolean => this.#isOutOfSpace() && (slots.spares === 0 || oversize() || slots.live.length === 1)
    while (((this.#isLowOnSpace() && this.#mayGrow()) || must()) && !this.#closed) {
      if (!(await this.#grow())) return
    }
  }

  /**
   * Whether an optional journal file may be added: it must fit within the journal's size limit and must not use the
   * disk reserve.
   */
  #mayGrow(): boolean {
    return this.#deps.slots.canGrow && this.#deps.space.mayGrowJournal
  }

  /** Adds a journal file. Returns false if the disk is full. */
  async #grow(): Promise<boolean> {
    const { slots, space } = this.#deps
    const wantedBytes = this.#wantedBytes
    const { nextFileBytes } = slots
    try {
      await slots.grow(wantedBytes, (unfilledBytes) => this.#paceFill(unfilledBytes))
      space.wrote(Math.max(nextFileBytes, wantedBytes))
      return true
    } catch (error) {
      if (!isDiskError(error, 'ENOSPC')) throw error
      space.noteFull()
      return false
    }
  }

  /**
   * Zero-filling a file at full speed saturates the disk, and delays commits for hundreds of milliseconds. So the fill
   * pauses while it is ahead of a schedule on which it ends with half a file of journal space left.
   */
  #paceFill(unfilledBytes: number): Promise<void> | undefined {
    const { slots, timers } = this.#deps
    const isAhead = slots.freeDataBytes >= (slots.fileBytes + unfilledBytes) / 2
    return isAhead && !this.#closed && !this.#isOutOfSpace() ? sleepFor(timers, FILL_PAUSE_MS) : undefined
  }

  /** Empties the older half of the journal's files. */
  async #recycle(): Promise<void> {
    const { slots, options } = this.#deps
    const old = slots.live.slice(0, -1)
    const upTo = old[Math.max(0, Math.ceil(old.length / 2) - 1)]?.sequence
    if (upTo !== undefined) {
      const isHolder = (log: Log): boolean => log.state.tail.some((piece) => piece.sequence <= upTo)
      const holders = await filterInTurns(this.#deps, this.#deps.logs(), isHolder)
      // Write long tails back to their segments, and copy short ones forward in the journal. Wait only for these logs,
      // because under load some other writeback is always running.
      const long = new Set(holders.filter((log) => log.state.tailBytes > options.copyForwardBytesMax))
      const move = (log: Log): Promise<void> => {
        if (!long.has(log) && !log.lifecycle.isDropped) log.queue.requestCopies(upTo)
        return this.#moved(log)
      }
      await this.#deps.writebacks.flush([...long])
      for (let at = 0; at < holders.length; at += RECYCLE_LIMITS.logs) {
        await Promise.all(holders.slice(at, at + RECYCLE_LIMITS.logs).map(move))
      }
    }
    await this.checkpoint()
  }

  /** Resolves once the log's pending copies and extents are durable. */
  #moved(log: Log): Promise<void> {
    return new Promise((resolve) => {
      log.queue.whenMoved(resolve)
      this.#deps.committer().wake(log)
    })
  }

  async #writeCheckpoint(isNeeded: boolean): Promise<boolean> {
    const { disk, options, writer, slots, state, space } = this.#deps
    for (;;) {
      this.#checkpointedBytes = slots.filledBytes
      const { cursor, bytes, needed } = await captureCheckpoint(this.#deps, state, () => writer.cursor())
      this.#lastCheckpointBytes = bytes.length
      try {
        await writeCheckpoint(disk, options.directory, bytes, () => writer.whenDurable(cursor.nextLsn - 1))
      } catch (error) {
        if (!isDiskError(error, 'ENOSPC')) throw error
        space.noteFull()
        if (isNeeded && (await slots.giveUpSpare())) continue
        return false
      }
      await slots.release((sequence) => sequence >= cursor.sequence || needed.has(sequence))
      this.#deps.committer().retryStalled()
      return true
    }
  }
}

export interface JournalMaintenanceDeps {
  readonly disk: Disk
  readonly clock: Clock
  readonly timers: Timers
  readonly options: StoreOptions
  readonly writer: JournalWriter
  readonly slots: JournalSlots
  readonly state: JournaledNodeState
  readonly files: LogFiles
  readonly writebacks: WritebackScheduler
  readonly space: DiskSpaceManager
  readonly rolls: SegmentRollScheduler
  /** A function, because the committer is created later. */
  readonly committer: () => JournalCommitter
  readonly logs: () => Iterable<Log>
  readonly onError: (error: unknown) => void
}
