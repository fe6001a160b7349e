// Decides when log tails are written back to segment files, and bounds their memory.
//
// Even a short writeback costs as much CPU time as dozens of small appends, and its fsync delays the journal's fsync.
// So tails stay in the journal for as long as memory allows, and few are written back at a time.

import { staggerFactor } from '#foundation/base/stagger.ts'
import type { Timer } from '#foundation/env/env.ts'
import type { CommitGroupLogChanges } from '../journal/commit-group.ts'
import type { JournalSlots } from '../journal/journal-slots.ts'
import type { Log } from '../log/log.ts'
import type { LogFiles } from '../segments/log-files.ts'
import type { StoreEnv, StoreOptions } from '../options.ts'
import type { DiskSpaceManager } from '../directory/space.ts'
import { APPEND_OVERHEAD_BYTES } from './tail-cache.ts'

/**
 * The maximum number of concurrent writebacks. It is high because a short tail's writeback mostly waits for thread pool
 * round trips.
 */
const WRITEBACKS_AT_ONCE = 16
/** Writeback starts when the tails take this share of their limit. */
const START_SHARE = 3 / 4
/**
 * The fraction of the memory limit that one round of writebacks frees. A small fraction lets the remaining tails grow
 * longer.
 */
const ROUND_SHARE = 1 / 32
/**
 * The maximum number of idle logs written back per `idleWritebackMs`, so that the partitions of a large idle topic
 * don't all hit the disk at once.
 */
const IDLE_WRITEBACKS_MAX = 64
/** How many logs with a tail are compared at a time. With more, they take turns. */
const CANDIDATES_MAX = 2_048
/**
 * With more logs than that, an idle tail below this size stays in the journal. Writing them all back would take hours
 * of fsyncs, which delay the busy logs, and would free little.
 */
const IDLE_TAIL_BYTES_MIN = 8 * 1024

export interface WritebackSchedulerDeps extends Pick<StoreEnv, 'clock' | 'timers'> {
  readonly options: StoreOptions
  /** The journal's files. A tail's age is measured by the bytes that were journaled since its first append. */
  readonly slots: Pick<JournalSlots, 'bytesSince'>
  readonly files: LogFiles
  readonly space: DiskSpaceManager
  /** Resumes the appends that `holdsBackAppends` delayed. */
  readonly resumeAppends: () => void
  readonly onError: (error: unknown) => void
}

export class WritebackScheduler {
  readonly #deps: WritebackSchedulerDeps
  /** Includes every log that has a tail, those that were compared least recently first. */
  readonly #dirty = new Set<Log>()
  readonly #queued = new Set<Log>()
  /** Logs that keep a journal file from being recycled, each with the callback to run after its writeback. */
  readonly #awaited = new Map<Log, () => void>()
  #running = 0
  #runningBytes = 0
  #isHoldingBack = false
  #idleTimer: Timer | undefined
  #stopped = false

  constructor(deps: WritebackSchedulerDeps) {
    this.#deps = deps
  }

  /** Starts tracking a recovered log. */
  adopt(log: Log): void {
    if (log.state.tailBytes > 0) this.#dirty.add(log)
  }

  /** Called when the log is dropped. */
  forget(log: Log): void {
    this.#dirty.delete(log)
  }

  /** Called after each group commit, to queue the writebacks that are due. */
  committed(commits: readonly CommitGroupLogChanges[]): void {
    for (const { log, onlyExtendsTail } of commits) {
      if (!onlyExtendsTail && !log.lifecycle.isDropped) this.adopt(log)
      // `tailBytes` does not shrink until a writeback ends, so check `canWriteBack` to avoid queuing the log again
      // meanwhile.
      const isDue = log.state.tailBytes >= this.#tailBytesMax(log)
      if (isDue && this.#deps.files.canWriteBack(log)) this.#queued.add(log)
      if (log.state.tailBytes > 0) this.#armIdleTimer()
    }
    this.freeMemory()
  }

  /** Writes tails back if they are near their limit. */
  freeMemory(): void {
    if (this.#queued.size === 0) this.#queueRound()
    this.start()
  }

  /**
   * Backpressure: true while producers' appends must wait before entering the journal. Appends wait only while a
   * writeback is running. They never wait on a full disk, because a deletion that frees space may be queued behind
   * them.
   */
  holdsBackAppends(): boolean {
    const isOverLimit = this.#isOverLimit()
    this.#isHoldingBack ||= isOverLimit
    return isOverLimit
  }

  /** Queues a writeback of the log's tail. */
  request(log: Log): void {
    this.#queued.add(log)
    this.start()
  }

  /** Resolves when the present tails of the logs are in their segments, or can't be written there at the moment. */
  async flush(logs: readonly Log[]): Promise<void> {
    if (this.#stopped) return
    const written = logs.map((log) => {
      this.#queued.add(log)
      return new Promise<void>((resolve) => this.#awaited.set(log, resolve))
    })
    this.start()
    await Promise.all(written)
  }

  /** Starts queued writebacks. Call it whenever a log's files may have become free. */
  start(): void {
    for (const log of this.#queued) {
      if (!this.#mayBegin()) break
      if (log.state.tail.length === 0 || log.lifecycle.isDropped) {
        this.#queued.delete(log)
        this.#notify(log)
      } else if (this.#deps.files.canWriteBack(log)) {
        this.#queued.delete(log)
        this.#write(log).catch(this.#deps.onError)
      } else if (log.files.written !== undefined) {
        // Stop waiting for this log. Its writeback can't finish until there is journal space, and the waiter is the one
        // that frees journal space.
        this.#notify(log)
      }
    }
    if (!this.#isHoldingBack || this.#isOverLimit()) return
    this.#isHoldingBack = false
    this.#deps.resumeAppends()
  }

  /** Writes back every tail at shutdown, once the store accepts no more writes. Starts no writeback after `untilMs`. */
  async close(untilMs: number): Promise<void> {
    const { files, clock } = this.#deps
    this.#stopped = true
    this.#idleTimer?.cancel()
    for (const log of this.#awaited.keys()) this.#notify(log)
    await files.idle()
    const logs = [...this.#dirty].values()
    const worker = async (): Promise<void> => {
      for (const log of logs) {
        if (clock.monotonicMs() >= untilMs) return
        if (files.canWriteBack(log)) await files.writeBack(log, { isClosing: true })
      }
    }
    await Promise.all(Array.from({ length: WRITEBACKS_AT_ONCE }, worker))
  }

  #isOverLimit(): boolean {
    const { space } = this.#deps
    return this.#running > 0 && space.dirtyBytes > space.backpressureBytes && !space.full
  }

  /**
   * The limit varies with the log's unique number (`incarnation`), so that equally busy logs are not all due at once.
   */
  #tailBytesMax(log: Log): number {
    return this.#deps.options.writebackBytes * staggerFactor(log.incarnation - 1, 1 / 4)
  }

  async #write(log: Log): Promise<void> {
    const bytes = memoryOf(log)
    this.#running++
    this.#runningBytes += bytes
    await this.#deps.files.writeBack(log)
    this.#running--
    this.#runningBytes -= bytes
    this.#notify(log)
    this.start()
  }

  /** A second writeback is begun only when one at a time has fallen a round behind, or when journal space is short. */
  #mayBegin(): boolean {
    const { options, space } = this.#deps
    if (this.#stopped) return false
    if (this.#running === 0) return true
    const isBehind = space.dirtyBytes > space.dirtyBytesMax * (START_SHARE + ROUND_SHARE)
    if (!isBehind && this.#awaited.size === 0) return false
    if (this.#running === 1) return true
    return this.#running < WRITEBACKS_AT_ONCE && this.#runningBytes < 2 * options.writebackBytes
  }

  #notify(log: Log): void {
    this.#awaited.get(log)?.()
    this.#awaited.delete(log)
  }

  get #targetBytes(): number {
    return this.#deps.space.dirtyBytesMax * (START_SHARE - ROUND_SHARE)
  }

  #queueRound(): void {
    const { space, files } = this.#deps
    let bytes = space.dirtyBytes - this.#runningBytes
    if (bytes <= space.dirtyBytesMax * START_SHARE) return
    // Skip logs that are already being written back. They would take the place of other candidates, and then be written
    // again for only a few new bytes.
    for (const log of this.#ranked(this.#nextCandidates().filter((each) => files.canWriteBack(each)))) {
      if (bytes <= this.#targetBytes) return
      bytes -= memoryOf(log)
      this.#queued.add(log)
    }
  }

  #nextCandidates(): Log[] {
    const candidates: Log[] = []
    for (const log of this.#dirty) {
      if (log.state.tailBytes === 0) this.#dirty.delete(log)
      else if (candidates.push(log) === CANDIDATES_MAX) break
    }
    if (candidates.length === this.#dirty.size) return candidates
    for (const log of candidates) {
      this.#dirty.delete(log)
      this.#dirty.add(log)
    }
    return candidates
  }

  /**
   * Sorts logs by tail size times age, largest first. Age counts because otherwise the short tails of quiet logs would
   * hold memory and old journal files forever.
   */
  #ranked(logs: readonly Log[]): Log[] {
    const { slots } = this.#deps
    return logs
      .map((log) => ({ log, rank: memoryOf(log) * slots.bytesSince(log.state.tail[0]!) }))
      .sort((first, other) => other.rank - first.rank)
      .map(({ log }) => log)
  }

  #armIdleTimer(): void {
    if (this.#idleTimer !== undefined || this.#stopped) return
    this.#idleTimer = this.#deps.timers.after(this.#deps.options.idleWritebackMs, () => {
      this.#idleTimer = undefined
      this.#writeBackIdle()
    })
  }

  #writeBackIdle(): void {
    const { clock, options } = this.#deps
    const nowMs = clock.monotonicMs()
    const dirty = this.#nextCandidates()
    // Add the interval to the commit time, as the timer does. Subtracting it from the current time could round
    // differently and delay the writeback by a whole interval.
    const bytesMin = this.#dirty.size > CANDIDATES_MAX ? IDLE_TAIL_BYTES_MIN : 0
    const idle = dirty.filter(
      ({ state, durableState }) =>
        state.tailBytes >= bytesMin && durableState.lastCommitMs + options.idleWritebackMs <= nowMs,
    )
    const chosen = this.#ranked(idle).slice(0, IDLE_WRITEBACKS_MAX)
    for (const log of chosen) this.#queued.add(log)
    if (chosen.length < this.#dirty.size) this.#armIdleTimer()
    this.start()
  }
}

/** Estimates the memory that a writeback of the log frees. */
function memoryOf({ state }: Log): number {
  return state.tailBytes + state.tail.length * APPEND_OVERHEAD_BYTES
}
