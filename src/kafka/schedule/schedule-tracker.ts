// Reads a replica's log into its two in-memory indexes (law R14 in docs/laws.md). `index` has the pending schedules,
// and `windows` the deduplication windows. `owners` records which delayed schedule has opened which window.
//
// Every replica applies what a `read_committed` consumer would read, and the leader notes the rest of its log (see
// `schedule-index.ts`).

import { asOffset, type LeaderEpoch, type Offset } from '#foundation/base/brand.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import { AbortedBatchFilter } from '#foundation/records/aborted-batch-filter.ts'
import { Condition } from '#foundation/env/condition.ts'
import type { Env } from '#foundation/env/env.ts'
import type { QuietLog } from '#foundation/env/quiet-log.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { STEP_BYTES, Turns } from '#foundation/env/turns.ts'
import {
  baseOffsetAt,
  batchPositionsIn,
  isControlAt,
  isTransactionalAt,
  maxTimestampAt,
  nextOffsetAt,
} from '#foundation/records/batch-header.ts'
import { STORED_UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { digestKey, KEY_DIGEST_WORDS } from '#foundation/records/key-digest.ts'
import { BadBatchError, openRecordCursor } from '#foundation/records/read.ts'
import { DEDUPLICATION_KEY_BYTES, deduplicationKeyOf } from './deduplication.ts'
import { isOpenEnded, parseOpenWindows } from './open-windows.ts'
import type { ScheduleReplica } from './ports.ts'
import type { ScheduleIndex, ScheduleKind } from './schedule-index.ts'
import { IndexedHeaders } from './schedule-record.ts'
import type { DeduplicationOwners } from './deduplication-owners.ts'

const READ_BYTES_MAX = 256 * 1024
/** The delay before a failed read is repeated, which gives a repair time to finish. */
const READ_RETRY_MS = 500

export interface ScheduleTrackerOptions {
  readonly env: Pick<Env, 'timers'>
  readonly log: QuietLog
  readonly replica: ScheduleReplica
  readonly index: ScheduleIndex
  readonly windows: ScheduleIndex
  readonly owners: DeduplicationOwners
  /** The index or `leaderEpoch` has changed. It may be called in the middle of a log's update. */
  readonly onChanged: () => void
  /** The index has forgotten what only a leader knows. */
  readonly onResigned: () => void
}

type Visit = (index: ScheduleIndex, digest: Int32Array, offset: number, dueMs?: number, kind?: ScheduleKind) => void

export class ScheduleTracker {
  readonly #options: ScheduleTrackerOptions
  readonly #stopObserving: () => void
  readonly #progress = new Condition()
  readonly #digest = new Int32Array(KEY_DIGEST_WORDS)
  #appliedTo: Offset
  /** Set while this replica leads. The index has noted the records from `#appliedTo` up to `notedTo`. */
  #leading: { readonly epoch: LeaderEpoch; notedTo: Offset } | undefined
  /** The log's `tombstonesRemovedBelow` when the index was last empty. */
  #tombstonesRemovedBelow: Offset
  /** Incremented on each reset, so that the results of earlier reads are dropped. */
  #generation = 0
  #hasSeenOpenWindow = false
  #isRunning = false
  #closed = false

  constructor(options: ScheduleTrackerOptions) {
    this.#options = options
    const { log } = options.replica
    this.#appliedTo = log.logStart
    this.#tombstonesRemovedBelow = log.tombstonesRemovedBelow
    this.#stopObserving = log.observe({
      onAppended: (batches) => this.#onAppended(batches),
      onTruncated: ({ offset }) => (offset < this.#appliedTo ? this.#reset() : this.#resign()),
      onLogStartChanged: () => this.#reset(),
      onRoleChanged: (role) => {
        if (role.kind !== 'leader' || role.epoch !== this.#leading?.epoch) this.#resign()
      },
    })
    this.advance()
  }

  /** All records below this offset are applied. */
  get appliedTo(): Offset {
    return this.#appliedTo
  }

  /** Defined while this replica leads, and its index knows the newest record of every id. */
  get leaderEpoch(): LeaderEpoch | undefined {
    const leading = this.#leading
    return leading?.notedTo === this.#options.replica.log.logEnd.offset ? leading.epoch : undefined
  }

  /** False only if no deduplication window has an open end. */
  get mayHaveOpenWindows(): boolean {
    return (this.#hasSeenOpenWindow &&= this.#options.windows.size > 0)
  }

  /**
   * Resolves with true once this leader has applied all records below the current last stable offset, or with false
   * after `withinMs`.
   */
  async caughtUp(withinMs: number): Promise<boolean> {
    const { env, replica } = this.#options
    const end = replica.stable.readableEnd ?? Infinity
    const isDone = (): boolean => this.#appliedTo >= end && this.leaderEpoch !== undefined
    await this.#progress.until(() => isDone() || this.#closed, withinMs, env)
    return isDone()
  }

  /** Call it whenever the replica's last stable offset or role may have changed. */
  advance(): void {
    if (this.#isRunning || this.#closed) return
    this.#isRunning = true
    // Begin in a microtask, because the log calls its observers in the middle of an update.
    void Promise.resolve().then(() => this.#run())
  }

  close(): void {
    this.#closed = true
    this.#stopObserving()
    this.#reset()
  }

  async #run(): Promise<void> {
    const { env, log, replica } = this.#options
    const turns = new Turns(env.timers)
    for (let step = this.#nextStep(); step !== undefined; step = this.#nextStep()) {
      const generation = this.#generation
      try {
        const bytes = await step()
        this.#changed()
        await turns.take(bytes / STEP_BYTES)
      } catch (error) {
        if (generation !== this.#generation) continue
        const fields = { topic: replica.topic, partition: replica.index, error: stackOfError(error) }
        log.warn('the schedules of a partition could not be read; retrying', fields)
        await sleepFor(env.timers, READ_RETRY_MS)
      }
    }
    this.#isRunning = false
    this.#changed()
  }

  /** A step resolves to the number of bytes that it has read. */
  #nextStep(): (() => Promise<number>) | undefined {
    if (this.#closed) return undefined
    const { log, stable } = this.#options.replica
    const leading = this.#leading
    if (leading !== undefined && leading.notedTo < log.logEnd.offset) return () => this.#noteNext(leading)
    const end = stable.readableEnd
    if (end === undefined) return () => this.#loadTransactions()
    if (this.#appliedTo < end) return () => this.#applyNext(end)
    const { role } = log
    if (leading !== undefined || role.kind !== 'leader' || !role.established) return undefined
    // Start noting only after catching up, because a noted id takes memory until all of its records are applied.
    this.#leading = { epoch: role.epoch, notedTo: this.#appliedTo }
    return this.#nextStep()
  }

  async #loadTransactions(): Promise<number> {
    const { env, replica } = this.#options
    await replica.stable.load()
    if (replica.stable.readableEnd === undefined) await sleepFor(env.timers, READ_RETRY_MS)
    return 0
  }

  async #applyNext(below: Offset): Promise<number> {
    const { replica, owners } = this.#options
    const [from, generation] = [this.#appliedTo, this.#generation]
    const read = await replica.log.read({ from, below, maxBytes: READ_BYTES_MAX })
    try {
      const aborted = new AbortedBatchFilter(await replica.stable.abortedOf(from, read))
      if (this.#lacksTombstones) this.#reset()
      if (generation !== this.#generation) return read.bytes
      if (read.next <= from) throw new Error(`there is nothing to read at offset ${from}, below ${below}`)
      const apply: Visit = (index, digest, offset, dueMs, kind) => {
        if (owners.size > 0 && index === this.#options.index) owners.delete(index.appliedOffsetOf(digest))
        index.apply(digest, offset, dueMs, kind)
      }
      const skip: Visit = (index, digest, offset) => {
        owners.delete(offset)
        index.skip(digest, offset)
      }
      for (const chunk of read.chunks) {
        for (const at of batchPositionsIn(chunk))
          this.#visit(chunk, at, from, aborted.isAborted(chunk, at) ? skip : apply)
      }
      this.#appliedTo = read.next
      if (this.#leading !== undefined && this.#leading.notedTo < read.next) this.#leading.notedTo = read.next
      return read.bytes
    } finally {
      read.release?.()
    }
  }

  /** True if this log came from a replica that had removed tombstones which the index has not applied (law R10). */
  get #lacksTombstones(): boolean {
    const { tombstonesRemovedBelow } = this.#options.replica.log
    return tombstonesRemovedBelow > this.#tombstonesRemovedBelow && tombstonesRemovedBelow > this.#appliedTo
  }

  async #noteNext(leading: { notedTo: Offset }): Promise<number> {
    const { log } = this.#options.replica
    const from = leading.notedTo
    const read = await log.read({ from, below: log.logEnd.offset, maxBytes: READ_BYTES_MAX })
    try {
      if (leading !== this.#leading) return read.bytes
      if (read.next <= from) throw new Error(`there is nothing to read at offset ${from}, below the log end`)
      for (const chunk of read.chunks) this.#note(leading, chunk)
      leading.notedTo = asOffset(Math.max(leading.notedTo, read.next))
      return read.bytes
    } finally {
      read.release?.()
    }
  }

  #onAppended(batches: Uint8Array): void {
    const leading = this.#leading
    if (leading === undefined) return
    if (baseOffsetAt(batches, 0) === leading.notedTo) this.#note(leading, batches)
    else this.advance()
  }

  #note(leading: { notedTo: Offset }, batches: Uint8Array): void {
    for (const at of batchPositionsIn(batches)) {
      const isTransactional = isTransactionalAt(batches, at)
      this.#visit(batches, at, leading.notedTo, (index, digest, offset, dueMs, kind) =>
        index.note(digest, offset, dueMs, isTransactional, kind),
      )
      leading.notedTo = nextOffsetAt(batches, at)
    }
  }

  /**
   * Visits the batch's records from offset `from` on. Only a restore or a link can append an invalid schedule. Like a
   * tombstone, it replaces the earlier record of its id, because compaction would do so too.
   */
  #visit(bytes: Uint8Array, at: number, from: Offset, visit: Visit): void {
    if (isControlAt(bytes, at)) return
    const { index, windows, owners } = this.#options
    const baseOffset = baseOffsetAt(bytes, at)
    try {
      const cursor = openRecordCursor(bytes, at, STORED_UNCOMPRESSED_BYTES_MAX)
      const headers = new IndexedHeaders(cursor)
      while (cursor.next()) {
        const offset = baseOffset + cursor.offsetDelta
        if (offset < from || cursor.keyBytes < 0) continue
        headers.read()
        const { dueMs, untilMs, deduplicationId } = headers
        digestKey(cursor.bytes, this.#digest, cursor.keyAt, cursor.keyBytes)
        const holdsWindow = deduplicationId !== undefined && (dueMs ?? 0) > maxTimestampAt(bytes, at)
        const windowKey = deduplicationId && deduplicationKeyOf(deduplicationId)
        const owned = holdsWindow ? windowKey : headers.windowKey
        if (owned !== undefined && dueMs !== undefined && untilMs !== undefined)
          owners.set(offset, { key: owned, untilMs })
        visit(
          index,
          this.#digest,
          offset,
          dueMs,
          headers.repeats ? 'repeating' : holdsWindow ? 'holds-window' : 'plain',
        )
        if (untilMs !== undefined && isOpenEnded(untilMs)) this.#hasSeenOpenWindow = true
        if (dueMs === undefined) {
          if (cursor.keyBytes === DEDUPLICATION_KEY_BYTES) visit(windows, this.#digest, offset, untilMs)
          if (cursor.valueBytes >= 0 && untilMs === undefined) this.#warnInvalid(offset, 'it has no valid due time')
        } else if (windowKey !== undefined && untilMs !== undefined) {
          digestKey(windowKey, this.#digest)
          visit(windows, this.#digest, offset, untilMs)
        }
        if (dueMs === undefined || headers.openWindows === undefined) continue
        for (const window of parseOpenWindows(headers.openWindows)) {
          this.#hasSeenOpenWindow = true
          digestKey(window.key, this.#digest)
          visit(windows, this.#digest, offset, window.untilMs)
        }
      }
      if (cursor.fault !== undefined) this.#warnInvalid(baseOffset, cursor.fault)
    } catch (error) {
      if (!(error instanceof BadBatchError)) throw error
      this.#warnInvalid(baseOffset, error.message)
    }
  }

  #warnInvalid(offset: number, reason: string): void {
    const { log, replica } = this.#options
    const fields = { topic: replica.topic, partition: replica.index, offset, reason }
    log.warn('a record in a schedule topic is not a schedule, and is not delivered', fields)
  }

  #resign(): void {
    if (this.#leading === undefined) return
    this.#leading = undefined
    this.#options.index.forgetLeaderState()
    this.#options.windows.forgetLeaderState()
    this.#options.owners.deleteFrom(this.#appliedTo)
    this.#options.onResigned()
    this.#changed()
    this.advance()
  }

  #reset(): void {
    const { index, windows, replica } = this.#options
    this.#generation++
    this.#leading = undefined
    index.clear()
    windows.clear()
    this.#options.owners.deleteFrom(0)
    this.#options.onResigned()
    this.#appliedTo = replica.log.logStart
    this.#tombstonesRemovedBelow = replica.log.tombstonesRemovedBelow
    this.#changed()
    this.advance()
  }

  #changed(): void {
    this.#progress.wake()
    this.#options.onChanged()
  }
}
