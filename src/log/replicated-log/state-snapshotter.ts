// Takes snapshots of a log's state machine, so that the log need not be kept or replayed forever. Each replica
// snapshots its own applied, and therefore committed, state. Once there are two snapshots, the leader advances the log
// start only to the older, in case the newer is damaged. A replica behind the log start is sent the leader's snapshot
// (law R10 in docs/laws.md).
//
// Invariant: once the local start has moved, a snapshot at or above it is durable here.

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import type { Timers } from '#foundation/env/env.ts'
import { backoffMs, sleepFor } from '#foundation/env/retry.ts'
import { REREAD_BACKOFF } from '#log/storage/recovery/unreadable.ts'
import type { ReplicatedLog } from './replicated-log.ts'
import type { Snapshot } from '#log/storage/derived-state.ts'

/** How much is applied between two snapshots. Reaching either limit triggers one. */
export interface SnapshotInterval {
  readonly records: number
  /** Measured as the size of the batches in the log. */
  readonly bytes: number
}

export interface StateSnapshotterOptions {
  readonly log: ReplicatedLog
  readonly timers: Timers
  readonly every: SnapshotInterval
  /** The state as of `appliedTo`. */
  readonly take: () => Uint8Array
  readonly appliedTo: () => Offset
  /** Resolves once everything below the offset is applied, or applying has stopped. */
  readonly whenApplied: (offset: Offset) => Promise<void>
  readonly failed: (error: unknown) => void
}

/** The delay before a failed snapshot write is retried. */
const RETRY_MS = 1_000

export class StateSnapshotter {
  readonly #options: StateSnapshotterOptions
  #records = 0
  #bytes = 0
  #taking: Promise<boolean> | undefined
  /** The offset of the newest durable local snapshot, or 0 if there is none. */
  #newest: Offset = asOffset(0)
  #closed = false

  constructor(options: StateSnapshotterOptions) {
    this.#options = options
  }

  /**
   * Returns the newest snapshot above the applied offset `from`. Returns undefined if none is needed, or if this
   * replica must wait for one from the leader. While the disk fails to read a snapshot that is needed, it keeps trying.
   */
  async find(from: Offset): Promise<Snapshot | undefined> {
    const { log, timers } = this.#options
    for (let failures = 0; ; failures++) {
      // `held` lists the snapshots within the log, and `ahead` those from a leader that the log has not reached yet.
      const listing = await log.snapshots.survey()
      for (const at of listing.held.toReversed()) {
        if (at.offset <= from) break
        const snapshot = await listing.read(at)
        if (snapshot === undefined) continue
        if (failures > 0) log.foundSnapshot()
        this.#newest = at.offset
        return snapshot
      }
      // No snapshot is usable yet. That is fine if the log can be replayed, or if a snapshot from the leader is waiting
      // for the log to catch up or has been requested.
      if (this.#closed || from >= log.localStart || listing.ahead.length > 0) return undefined
      const isRequested = log.needSnapshot()
      if (listing.isUnreadable === true) await sleepFor(timers, backoffMs(REREAD_BACKOFF, failures + 1))
      else if (isRequested) return undefined
      else break
    }
    throw new Error(
      `the state cannot be rebuilt: no snapshot can be read, and the log begins only at offset ${log.localStart}`,
    )
  }

  /** Counts an applied batch, and starts a snapshot if one is due. */
  applied({ records, bytes }: SnapshotInterval): void {
    const { every } = this.#options
    this.#records += records
    this.#bytes += bytes
    if (this.#records < every.records && this.#bytes < every.bytes) return
    this.#begin()
  }

  /** Resolves once a durable snapshot covers the records below `offset`. Returns undefined if one already does. */
  beforeLogStart(offset: Offset): Promise<void> | undefined {
    return offset <= this.#newest ? undefined : this.#ensureSnapshotCovers(offset)
  }

  /** Takes a snapshot because a follower needs one and none could be read. */
  wanted(): boolean {
    const { appliedTo, log } = this.#options
    if (appliedTo() >= log.localStart) this.#begin()
    return true
  }

  close(): void {
    this.#closed = true
  }

  async #ensureSnapshotCovers(offset: Offset): Promise<void> {
    const { timers, whenApplied } = this.#options
    while (this.#newest < offset) {
      await whenApplied(offset)
      // After `close`, never resolve, because the caller would then advance the log start without a snapshot.
      if (this.#closed) return new Promise<void>(() => {})
      if (await this.#take()) continue
      await sleepFor(timers, RETRY_MS)
    }
  }

  #begin(): void {
    this.#take().catch(this.#options.failed)
  }

  /** Takes a snapshot, or waits for the one in progress. Resolves to true if the snapshot is durable. */
  #take(): Promise<boolean> {
    const { log, take, appliedTo } = this.#options
    const offset = appliedTo()
    if (this.#taking !== undefined || offset === 0 || this.#closed) {
      return this.#taking ?? Promise.resolve(false)
    }
    this.#records = 0
    this.#bytes = 0
    // Use the epoch of the last applied record, because that position is known to be committed.
    const at = { epoch: log.epochs.epochAt(asOffset(offset - 1)), offset }
    this.#taking = log.snapshots.save(at, take()).then((durable) => {
      this.#taking = undefined
      if (durable) this.#onSnapshotDurable(offset)
      return durable
    })
    return this.#taking
  }

  #onSnapshotDurable(offset: Offset): void {
    const { log } = this.#options
    const older = this.#newest
    if (offset <= older || this.#closed) return
    this.#newest = offset
    const leads = log.role.kind === 'leader' && log.role.established
    if (leads && older > log.logStart && older <= log.highWatermark) void log.advanceLogStart(older)
  }
}
