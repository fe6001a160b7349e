// The group commit loop: writes the changes that the logs accepted to the journal, one group at a time, and notifies
// the logs when they are durable.
//
// Ordering (laws R3, R4 in docs/laws.md), which journal-order.ts asserts:
// - A log's changes are journaled in the order of acceptance. Only hard state may overtake.
// - State is applied when a record is added to a frame, and becomes durable with the frame's fsync.
// - Large appends are written to their segment first. Their extent records, and the log's later changes, go into a
//   later frame.
// - A truncation shares its frame with everything that the log accepted after it (law R1), except an install that must
//   wait, and the changes after that install.
// - A floor is journaled no later than the install that needs it. A tombstone is journaled with its drop, and with the
//   next creation (law R7).

import { assert } from '#foundation/base/assert.ts'
import { asOffset } from '#foundation/base/brand.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import type { Env } from '#foundation/env/env.ts'
import { RoundBatch } from '#foundation/env/scheduler/round-batch.ts'
import { CommitGroup } from './commit-group.ts'
import { DirectThreshold } from './direct-threshold.ts'
import type { JournalWriter } from './journal-writer.ts'
import { JOURNAL_RECORD_BYTES_MAX } from './journal-record.ts'
import { truncationFrameBytes, OP_CHANGES_FILES, areReplacedSegmentsUnchanged, journalBytesOfOp } from './op-rules.ts'
import type { JournalSlots } from './journal-slots.ts'
import type { Log } from '../log/log.ts'
import type { AppendOp, SnapshotInstallOp, QueuedOp, ReplaceSegmentsOp, TruncateOp } from '../log/log-op.ts'
import type { JournaledNodeState } from './node-state.ts'
import { tailAppendBytes } from '../cache/tail-append.ts'
import { crcOfBatches } from '../segments/segment-writer.ts'

/** Bounds the event loop turns that gather a group and report it as durable. */
export const GROUP_LIMITS = { logs: 1_000 }

/** The committer's callbacks into the rest of the store, including everything that touches segment files. */
export interface JournalCommitterHooks {
  /** Writes the log's journaled tail and these appends directly to segments. */
  writeDirect(log: Log, appends: readonly AppendOp[]): void
  /** Reads the segment file to find the truncation's byte position (`keptBytes`), then reschedules the log. */
  resolveTruncation(log: Log, op: TruncateOp): void
  /** The bytes of all accepted appends that are neither in a frame nor in a segment yet. */
  queuedBytes(): number
  /** Called when bytes leave the queue of accepted appends. */
  unqueued(bytes: number): void
  /** Called when a frame of `bytes` does not fit in the journal. */
  journalFull(bytes: number): void
  /**
   * Called once truncations, installs, log start changes or drops are durable, so that they can be applied to the
   * files.
   */
  filesMayFollow(log: Log): void
  /** Whether producers' appends must wait for memory. `retryStalled` ends the wait. */
  holdsBackAppends(): boolean
  /** Called for each `wake`. */
  woken(log: Log): void
  /** After each group, with the time that its write took. */
  committed(group: CommitGroup, syncMs: number): void
}

export class JournalCommitter {
  readonly #clock: Env['clock']
  readonly #timers: Env['timers']
  readonly #writer: JournalWriter
  readonly #slots: JournalSlots
  readonly #state: JournaledNodeState
  readonly #hooks: JournalCommitterHooks
  readonly #groupBytesMax: number
  readonly #directBytesMin: number
  readonly #directThreshold: DirectThreshold
  #ready: Log[] = []
  /**
   * Logs with appends of high-traffic clients. They wait for the other queued requests, so that all share one write.
   */
  readonly #bulk: RoundBatch<Log>
  /** Logs whose changes are waiting for journal space or memory. */
  readonly #stalled = new Set<Log>()
  #scheduled = false
  #running = false
  readonly #onError: (error: unknown) => void

  constructor(deps: {
    readonly env: Pick<Env, 'clock' | 'timers' | 'scheduler'>
    readonly writer: JournalWriter
    readonly slots: JournalSlots
    readonly state: JournaledNodeState
    readonly hooks: JournalCommitterHooks
    readonly groupBytesMax: number
    readonly directBytesMin: number
    readonly onError: (error: unknown) => void
  }) {
    this.#clock = deps.env.clock
    this.#timers = deps.env.timers
    this.#bulk = new RoundBatch(deps.env.scheduler, (logs) => {
      for (const log of logs) if (log.queue.schedule()) this.#ready.push(log)
      this.#run().catch(this.#onError)
    })
    this.#writer = deps.writer
    this.#slots = deps.slots
    this.#state = deps.state
    this.#hooks = deps.hooks
    this.#groupBytesMax = deps.groupBytesMax
    this.#directBytesMin = deps.directBytesMin
    this.#directThreshold = new DirectThreshold(deps.directBytesMin)
    this.#onError = deps.onError
  }

  wake(log: Log): void {
    this.#hooks.woken(log)
    if (this.#bulk.defer(log)) return
    if (log.queue.schedule()) this.#ready.push(log)
    if (this.#running || this.#scheduled) return
    this.#scheduled = true
    this.#timers.soon(() => {
      this.#scheduled = false
      this.#run().catch(this.#onError)
    })
  }

  /** Retries the stalled logs, because space may have become available. */
  retryStalled(): void {
    const stalled = [...this.#stalled]
    this.#stalled.clear()
    for (const log of stalled) this.wake(log)
  }

  async #run(): Promise<void> {
    if (this.#running) return
    this.#running = true
    try {
      while (this.#ready.length > 0) {
        const group = this.#gather()
        const lsn = group.frame.records > 0 ? this.#writer.nextLsn : this.#writer.nextLsn - 1
        if (group.frame.records > 0) await this.#writer.commit(group.frame)
        else if (group.markers.length === 0) continue
        assert(this.#writer.durableLsn >= lsn, 'a group commit is reported before its fsync')
        this.#settle(group)
      }
    } finally {
      this.#running = false
    }
  }

  #gather(): CommitGroup {
    const group = new CommitGroup(this.#writer.frame(), this.#state, this.#clock.monotonicMs())
    const isHeldBack = this.#hooks.holdsBackAppends()
    const logs = this.#ready
    this.#ready = logs.length > GROUP_LIMITS.logs ? logs.splice(GROUP_LIMITS.logs) : []
    for (const log of logs) {
      log.queue.unschedule()
      this.#state.beforeChange(log.state)
      if (this.#takeExtents(group, log) && this.#takeCopies(group, log)) {
        const moved = log.queue.finishMove()
        if (moved !== undefined) group.markers.push(...moved)
        this.#takeQueue(group, log, isHeldBack)
      }
      this.#takeHardState(group, log)
      log.order.endFrame()
    }
    return group
  }

  /** Moves the log's queued changes into the group, until one has to wait. */
  #takeQueue(group: CommitGroup, log: Log, isHeldBack: boolean): void {
    const { queue, files } = log
    // True once the frame truncates this log. The changes that follow must then share the frame.
    let compound = false
    for (let op = queue.first; op !== undefined && !files.isDirect; op = queue.first) {
      if (op.kind === 'append' && !compound) {
        if (!this.#takeAppends(group, log, isHeldBack)) return
        continue
      }
      if (OP_CHANGES_FILES[op.kind] && (files.isBusy || files.isSwapping)) return
      if (op.kind === 'truncate' && !this.#areTruncationsResolved(log)) return
      if (op.kind === 'install' && log.txnIndex.isDiscarding) return
      if (op.kind === 'create' && !op.isFree()) return
      const opened: boolean = compound || op.kind === 'truncate'
      if (op.kind === 'truncate' && !this.#fitsOrPostpone(group, log, truncationFrameBytes(log))) return
      if (!opened && op.kind !== 'marker' && !this.#fitsOrPostpone(group, log, journalBytesOfOp(log, op))) return
      queue.shift()
      log.order.beforeChange(op, this.#state)
      if (op.kind === 'replace') this.#takeReplace(group, log, op, compound)
      else this.#take(group, log, op)
      compound = opened
    }
  }

  /**
   * Moves the appends at the front of the queue into the commit group. Returns false if the operations after them must
   * wait.
   */
  #takeAppends(group: CommitGroup, log: Log, isHeldBack: boolean): boolean {
    const { queue } = log
    if (this.#goesDirect(group, log, isHeldBack)) {
      if (!log.files.isBusy) this.#hooks.writeDirect(log, queue.takeAppends())
      return false
    }
    if (isHeldBack && log.priority === 'records') {
      this.#stalled.add(log)
      return false
    }
    for (let op = queue.first; op?.kind === 'append'; op = queue.first) {
      const bytes = group.frame.bytesWith(JOURNAL_RECORD_BYTES_MAX, op.piece.bytes)
      const isGroupFull = group.frame.records > 0 && bytes > this.#groupBytesMax
      if (isGroupFull || !this.#slots.fits(bytes, false)) {
        this.#postpone(group, log, bytes)
        return false
      }
      queue.shift()
      log.order.beforeChange(op, this.#state)
      this.#takeAppend(group, log, op)
    }
    return true
  }

  #take(group: CommitGroup, log: Log, op: Exclude<QueuedOp, ReplaceSegmentsOp>): void {
    const { incarnation } = log
    switch (op.kind) {
      case 'create':
        group.add(log, log.state.createRecord)
        log.lifecycle.createJournaled()
        if (op.hasTombstone) this.#addHardState(group, log)
        return
      case 'append':
        this.#takeAppend(group, log, op)
        return
      case 'epoch-start':
        group.add(log, { type: 'epoch-start', incarnation, ...op.entry })
        break
      case 'truncate':
        this.#takeTruncate(group, log, op)
        // Release cached chunks now. After the truncation their remaining data may already be in a segment, in which
        // case no writeback would release them.
        log.tail.markCleanWithoutReuse(log.cleanBelow)
        break
      case 'install':
        this.#takeInstall(group, log, op)
        break
      case 'log-start':
      case 'release':
        this.#noteRemoved(log, op.offset)
        group.add(log, { type: op.kind, incarnation, offset: op.offset })
        // Release the cached chunks of any removed data that had not reached a segment yet.
        log.tail.markCleanWithoutReuse(log.cleanBelow)
        this.#scheduleFileChanges(group, log)
        break
      case 'drop':
        if (op.tombstone !== undefined) {
          group.add(log, { type: 'tombstone', incarnation, hardState: op.tombstone })
        }
        group.add(log, { type: 'drop', incarnation })
        log.order.afterDrop(op.tombstone, this.#state)
        this.#scheduleFileChanges(group, log)
        log.lifecycle.dropJournaled()
        return
      case 'marker':
        group.markers.push(op.reached)
        return
    }
    group.mark(log, op)
  }

  #takeAppend(group: CommitGroup, log: Log, op: AppendOp): void {
    const { piece } = op
    const data = tailAppendBytes(piece)
    group.addAppend(log, piece, data, op.checked ? crcOfBatches(data) : crc32c(data))
    group.mark(log, op)
    this.#hooks.unqueued(piece.bytes)
  }

  #takeTruncate(group: CommitGroup, log: Log, op: TruncateOp): void {
    const { offset, epoch } = op.to
    const { state } = log
    const keptBytes = op.keptBytes ?? state.keptBytes(offset) ?? 0
    if (offset < state.fileEnd) {
      for (const segment of state.segments) {
        if (segment.baseOffset >= offset) log.files.planRemoval(segment.baseOffset)
        else if (segment.endOffset > offset) log.files.planTruncation(segment.baseOffset)
      }
      this.#scheduleFileChanges(group, log)
    }
    group.add(log, { type: 'truncate', incarnation: log.incarnation, epoch, offset, keptBytes })
  }

  #takeInstall(group: CommitGroup, log: Log, op: SnapshotInstallOp): void {
    if (log.queue.hardState?.floor !== undefined) this.#addHardState(group, log)
    for (const segment of log.state.segments) log.files.planRemoval(segment.baseOffset)
    this.#scheduleFileChanges(group, log)
    const { logStart, begin = logStart, epochs, tombstonesRemovedBelow = asOffset(0) } = op.to
    const above = begin > logStart ? { begin } : {}
    const { incarnation } = log
    group.add(log, { type: 'install', incarnation, logStart, ...above, epochs, tombstonesRemovedBelow })
  }

  /**
   * Journals a segment replacement. It is rejected if the frame also truncates this log, because the truncation's byte
   * position refers to the old file.
   */
  #takeReplace(group: CommitGroup, log: Log, op: ReplaceSegmentsOp, compound: boolean): void {
    const first = op.replaced[0]
    const last = op.replaced.at(-1)
    if (compound || first === undefined || last === undefined || !areReplacedSegmentsUnchanged(log, op)) {
      op.done(false)
      return
    }
    for (const { baseOffset } of op.replaced.slice(1)) log.files.planRemoval(baseOffset)
    log.files.planSwap(first.baseOffset, op)
    this.#scheduleFileChanges(group, log)
    const { revision, bytes, crc, maxTimestampMs, tombstonesRemovedBelow } = op
    group.add(log, {
      type: 'replace',
      incarnation: log.incarnation,
      base: first.baseOffset,
      end: last.endOffset,
      revision,
      bytes,
      crc,
      maxTimestampMs,
      tombstonesRemovedBelow,
    })
  }

  #noteRemoved(log: Log, offset: number): void {
    for (const segment of log.state.segments) {
      if (segment.endOffset <= offset) log.files.planRemoval(segment.baseOffset)
    }
  }

  #scheduleFileChanges(group: CommitGroup, log: Log): void {
    log.files.blockUntil(this.#writer.nextLsn)
    group.touch(log).changesFiles = true
  }

  #takeExtents(group: CommitGroup, log: Log): boolean {
    const { written } = log.files
    if (written === undefined) return true
    if (!this.#fitsOrPostpone(group, log, [written.extents.length * JOURNAL_RECORD_BYTES_MAX, 0])) return false
    for (const extent of written.extents) {
      const epoch = log.state.epochs.last
      group.add(log, { type: 'extent', incarnation: log.incarnation, epoch, ...extent })
    }
    if (log.files.isRollWanted) log.state.roll()
    log.files.extentsJournaled()
    if (written.mark !== undefined) {
      log.order.endDirectWrite(written.mark)
      group.mark(log, written.mark)
    }
    log.tail.markClean(log.cleanBelow)
    return true
  }

  /**
   * Journals the log's old appends again so that their journal file can be recycled. They may use the journal's
   * reserve, because otherwise a full journal could never be emptied.
   */
  #takeCopies(group: CommitGroup, log: Log): boolean {
    const { copyUpTo } = log.queue
    if (copyUpTo === 0) return true
    for (const piece of log.state.tail) {
      if (piece.sequence > copyUpTo) continue
      if (!this.#fitsOrPostpone(group, log, [JOURNAL_RECORD_BYTES_MAX, piece.bytes])) return false
      const data = tailAppendBytes(piece)
      group.addCopy(log, piece, data, crc32c(data))
    }
    return true
  }

  #takeHardState(group: CommitGroup, log: Log): void {
    if (log.queue.hardState === undefined || !log.lifecycle.isCreateJournaled) return
    if (this.#fitsOrPostpone(group, log, [JOURNAL_RECORD_BYTES_MAX, 0])) this.#addHardState(group, log)
  }

  #addHardState(group: CommitGroup, log: Log): void {
    const hardState = log.queue.takeHardState()
    if (hardState === undefined) return
    group.add(log, { type: 'hard-state', incarnation: log.incarnation, hardState })
    group.touch(log).hardState = hardState
  }

  /** Whether the queued appends are large enough to bypass the journal, and nothing prevents writing to the segment. */
  #goesDirect(group: CommitGroup, log: Log, isHeldBack: boolean): boolean {
    if (log.files.isJournalOnly || log.files.barrierLsn > this.#writer.durableLsn) return false
    if (!log.queue.startsWithAppends(this.#directBytesMin)) return false
    const queuedBytes = this.#hooks.queuedBytes()
    // A direct write need not wait for memory or journal space, which another log's hung segment may hold for long.
    if (isHeldBack || !this.#slots.fits(group.frame.bytesWith(JOURNAL_RECORD_BYTES_MAX, queuedBytes), false))
      return true
    return this.#directThreshold.isExceeded(queuedBytes + group.frame.dataBytes)
  }

  /**
   * Whether the byte position of every queued truncation is known; if not, starts looking one up. All are needed at
   * once, because the truncations go into one frame.
   */
  #areTruncationsResolved(log: Log): boolean {
    let truncatedTo: number = log.state.fileEnd
    for (const op of log.queue) {
      // Truncations after an install don't affect the existing files.
      if (op.kind === 'install') return true
      if (op.kind !== 'truncate' || op.to.offset >= truncatedTo) continue
      truncatedTo = op.to.offset
      if (op.keptBytes !== undefined || log.state.keptBytes(op.to.offset) !== undefined) continue
      this.#hooks.resolveTruncation(log, op)
      return false
    }
    return true
  }

  /** Whether the frame has space for this many more bytes of control records and data. If not, the log is postponed. */
  #fitsOrPostpone(group: CommitGroup, log: Log, [metaBytes, dataBytes]: readonly [number, number]): boolean {
    const bytes = group.frame.bytesWith(metaBytes, dataBytes)
    if (this.#slots.fits(bytes, true)) return true
    this.#postpone(group, log, bytes)
    return false
  }

  #postpone(group: CommitGroup, log: Log, frameBytes: number): void {
    // If the frame already has records, write it and retry this log in the next frame, which may go into a new journal
    // file.
    if (group.frame.records > 0) return this.wake(log)
    this.#stalled.add(log)
    this.#hooks.journalFull(frameBytes)
  }

  #settle(group: CommitGroup): void {
    const nowMs = this.#clock.monotonicMs()
    const { records, dataBytes } = group.frame
    if (records > 0) this.#directThreshold.onFrame(dataBytes, nowMs - group.beganMs, this.#hooks.queuedBytes())
    for (const commit of group.commits) {
      commit.log.durableState.endCommit(commit, nowMs)
      if (commit.changesFiles) this.#hooks.filesMayFollow(commit.log)
    }
    for (const reached of group.markers) reached()
    this.#hooks.committed(group, nowMs - group.beganMs)
  }
}
