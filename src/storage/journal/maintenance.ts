// Keeps the journal bounded, in the background: writes checkpoints, empties and recycles old journal files, and adds new ones.

import type { Disk } from '../../env/disk.ts'
import type { Clock, Timer, Timers } from '../../env/env.ts'
import { encodeCheckpoint, writeCheckpoint } from './checkpoint.ts'
import type { LogCommit } from './commit-group.ts'
import type { Committer } from './committer.ts'
import { isDiskError } from '../files.ts'
import { SLOT_HEAD_BYTES } from './journal-frame.ts'
import type { JournalSlots } from './journal-slots.ts'
import type { JournalWriter } from './journal-writer.ts'
import type { Log } from '../log/log.ts'
import type { LogFiles } from '../segments/log-files.ts'
import type { NodeState } from './node-state.ts'
import type { StoreOptions } from '../options.ts'
import type { SegmentRolls } from '../segments/segment-rolls.ts'
import type { Space } from '../directory/space.ts'
import type { Writebacks } from '../cache/writebacks.ts'

export class Maintenance {
  readonly #deps: MaintenanceDeps
  #room: Promise<void> | undefined
  #checkpointing: Promise<boolean> | undefined
  #retryTimer: Timer | undefined
  /** A file is being added while others are being emptied. */
  #adding: Promise<void> | undefined
  /** The largest frame that found no place. */
  #wantedBytes = 0
  /** So much of the journal was filled when the last checkpoint was begun. */
  #checkpointedBytes = 0
  #isRecycling = false
  #stopped = false
  #closed = false

  constructor(deps: MaintenanceDeps) {
    this.#deps = deps
  }

  /** After each commit group. */
  committed(commits: readonly LogCommit[]): void {
    const { space, slots, rolls, writebacks } = this.#deps
    for (const { log, onlyExtendsTail } of commits) if (!onlyExtendsTail) rolls.changed(log)
    if (slots.spares < 2) this.ensureRoom(0)
    if (this.#isCheckpointDue()) this.#beginCheckpoint({ isNeeded: false }).catch(this.#deps.onError)
    space.refresh()
    writebacks.committed(commits)
  }

  /** Makes room in the journal, for a frame of `bytes` at least; one attempt at a time, the next a while later. */
  ensureRoom(bytes: number): void {
    this.#wantedBytes = Math.max(this.#wantedBytes, bytes)
    if (bytes > 0 && this.#room !== undefined) this.#growReserve(bytes)
    if (this.#isRecycling) this.#growMeanwhile()
    if (this.#room !== undefined || this.#retryTimer !== undefined || this.#closed) return
    this.#room = this.#makeRoom()
      .catch(this.#deps.onError)
      .finally(() => {
        this.#room = undefined
        if (!this.#lacksRoom()) this.#wantedBytes = 0
        if (this.#wantsRoom()) this.#retryLater()
        this.#deps.committer().roomChanged()
      })
  }

  /** As ensureRoom, awaited; true when data has room again. */
  async tryRoom(): Promise<boolean> {
    this.#retryTimer?.cancel()
    this.#retryTimer = undefined
    this.ensureRoom(0)
    await this.#room
    return !this.#lacksRoom()
  }

  /** The present state, or a later one, is durable when it returns true; false when the disk has no room for it. */
  async checkpoint(): Promise<boolean> {
    while (this.#checkpointing !== undefined) await this.#checkpointing
    return this.#beginCheckpoint({ isNeeded: true })
  }

  /** A start reads all that came after the last checkpoint, so each filled file gets one. Room for appends is made first. */
  #isCheckpointDue(): boolean {
    const { slots, options } = this.#deps
    if (this.#stopped || this.#room !== undefined || this.#checkpointing !== undefined) return false
    return slots.filledBytes - this.#checkpointedBytes >= options.journalFileBytes
  }

  /** On a full disk, spare files are given up only for one that `isNeeded`. */
  #beginCheckpoint({ isNeeded }: { readonly isNeeded: boolean }): Promise<boolean> {
    const writing = this.#writeCheckpoint(isNeeded)
    this.#checkpointing = writing.finally(() => (this.#checkpointing = undefined))
    return this.#checkpointing
  }

  /** Those of the active segments, where all of the log is in its files; none is begun after `untilMs`. */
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
    await this.#room
    await this.#adding
    await this.#checkpointing
  }

  /**
   * Emptying journal files takes journal space itself (copies, extents). When it has used up the reserve, a file is added
   * even beyond the bound: waiting for the emptying would be waiting for itself.
   */
  #growReserve(bytes: number): void {
    const { slots, committer, onError } = this.#deps
    if (slots.fits(bytes, true) || this.#adding !== undefined) return
    this.#adding = this.#grow()
      .then((grown) => {
        if (grown) committer().roomChanged()
        else this.#retryReserveLater(bytes)
      })
      .catch(onError)
      .finally(() => (this.#adding = undefined))
  }

  /** To empty files may take seconds where thousands of logs have tails in them. Within the bound, appends don't wait for that. */
  #growMeanwhile(): void {
    const { slots, options, space, committer, onError } = this.#deps
    if (this.#adding !== undefined || this.#closed || space.full) return
    if (!this.#mayGrow() || slots.dataRoom >= options.journalFileBytes / 2) return
    this.#adding = this.#grow()
      .then(() => committer().roomChanged())
      .catch(onError)
      .finally(() => (this.#adding = undefined))
  }

  #retryReserveLater(bytes: number): void {
    const { timers, options, committer } = this.#deps
    timers.after(options.probeMs, () => {
      this.#growReserve(bytes)
      committer().roomChanged()
    })
  }

  /** Data, or the frame that was last wanted, has no place. */
  #lacksRoom(): boolean {
    const { slots } = this.#deps
    return slots.spares === 0 || !slots.fits(this.#wantedBytes, false)
  }

  /** Or will soon have none. */
  #wantsRoom(): boolean {
    return this.#deps.slots.spares < 2 || this.#lacksRoom()
  }

  #retryLater(): void {
    if (this.#retryTimer !== undefined || this.#closed) return
    this.#retryTimer = this.#deps.timers.after(this.#deps.options.probeMs, () => {
      this.#retryTimer = undefined
      this.ensureRoom(0)
    })
  }

  async #makeRoom(): Promise<void> {
    const { slots, options } = this.#deps
    if (!this.#wantsRoom()) return
    const eager = slots.bytes + options.journalFileBytes <= options.journalBytesMax / 2
    if (eager && this.#mayGrow() && (await this.#grow()) && !this.#wantsRoom()) return
    this.#isRecycling = true
    await this.#recycle().finally(() => (this.#isRecycling = false))
    // Beyond the bound only for the reserve, for a frame larger than any file, and where the file that is being written is
    // all there is: it is not recycled before the next is begun. What is too much goes once it is recycled.
    const oversize = (): boolean => this.#wantedBytes + SLOT_HEAD_BYTES > options.journalFileBytes
    const must = (): boolean => this.#lacksRoom() && (slots.spares === 0 || oversize() || slots.live.length === 1)
    while (((this.#wantsRoom() && this.#mayGrow()) || must()) && !this.#closed) {
      if (!(await this.#grow())) return
    }
  }

  /** For speed, not out of need: then only within the journal's bound, and never into the disk's reserve. */
  #mayGrow(): boolean {
    return this.#deps.slots.canGrow && this.#deps.space.mayGrowJournal
  }

  /** False when the disk has no room. */
  async #grow(): Promise<boolean> {
    const { slots, space, options } = this.#deps
    const wantedBytes = this.#wantedBytes
    try {
      await slots.grow(wantedBytes)
      space.wrote(Math.max(options.journalFileBytes, wantedBytes))
      return true
    } catch (error) {
      if (!isDiskError(error, 'ENOSPC')) throw error
      space.noteFull()
      return false
    }
  }

  /** Empties the older half of the journal's files. */
  async #recycle(): Promise<void> {
    const { slots, options } = this.#deps
    const old = slots.live.slice(0, -1)
    const upTo = old[Math.max(0, Math.ceil(old.length / 2) - 1)]?.sequence
    if (upTo !== undefined) {
      const holders: Log[] = []
      for (const log of this.#deps.logs()) {
        if (log.state.tail.some((piece) => piece.sequence <= upTo)) {
          holders.push(log)
        }
      }
      // Only for these: under load some file is always being written.
      const long: Log[] = []
      for (const log of holders) {
        if (log.state.tailBytes > options.copyForwardBytesMax) long.push(log)
        else log.queue.requestCopies(upTo)
      }
      await this.#deps.writebacks.flush(long)
      await Promise.all(holders.map((log) => this.#moved(log)))
    }
    await this.checkpoint()
  }

  /** What is under way of the log's copies and extents is durable when it resolves. */
  #moved(log: Log): Promise<void> {
    return new Promise((resolve) => {
      log.queue.whenMoved(resolve)
      this.#deps.committer().wake(log)
    })
  }

  async #writeCheckpoint(isNeeded: boolean): Promise<boolean> {
    const { disk, options, writer, slots, state, space } = this.#deps
    for (;;) {
      const cursor = writer.cursor()
      this.#checkpointedBytes = slots.filledBytes
      const bytes = encodeCheckpoint({ cursor, state })
      const needed = state.neededSequences()
      try {
        await writeCheckpoint(disk, options.directory, bytes, () => writer.whenDurable(cursor.nextLsn - 1))
      } catch (error) {
        if (!isDiskError(error, 'ENOSPC')) throw error
        space.noteFull()
        if (isNeeded && (await slots.giveUpSpare())) continue
        return false
      }
      await slots.release((sequence) => sequence >= cursor.sequence || needed.has(sequence))
      this.#deps.committer().roomChanged()
      return true
    }
  }
}

export interface MaintenanceDeps {
  readonly disk: Disk
  readonly clock: Clock
  readonly timers: Timers
  readonly options: StoreOptions
  readonly writer: JournalWriter
  readonly slots: JournalSlots
  readonly state: NodeState
  readonly files: LogFiles
  readonly writebacks: Writebacks
  readonly space: Space
  readonly rolls: SegmentRolls
  /** Made after this. */
  readonly committer: () => Committer
  readonly logs: () => Iterable<Log>
  readonly onError: (error: unknown) => void
}
