// Appends the leader's own records to a partition of a schedule topic. Each append is a compare-and-set: a record, such
// as the tombstone of a delivered schedule, is written only if the record that it follows from is still the newest of
// its key (law R14 in docs/laws.md).
//
// It also writes the tombstones of deduplication windows, when their TTL has passed or their holder has finished.

import type { LeaderEpoch } from '#foundation/base/brand.ts'
import { isJobUnfinished } from '#foundation/base/features/unique-job-terms.ts'
import type { Env } from '#foundation/env/env.ts'
import { backoffMs, RetryLoop } from '#foundation/env/retry.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { deduplicationKeyOfDigest, deduplicationTombstoneOf } from './deduplication.ts'
import { type ConditionalRecord, conditionalRecord } from './due-schedule.ts'
import type { IdHolders } from './id-holders.ts'
import { isOpenEnded } from './open-windows.ts'
import type { ScheduleReplica } from './ports.ts'
import type { ScheduleIndex } from './schedule-index.ts'
import { batchBytesMaxOf, splitBySize } from './schedule-record.ts'
import type { ScheduleRef } from './schedule-ref.ts'

/** The delay before a rejected append is repeated. */
const RETRY_MS = 50
/** Ended deduplication windows collect for this long, so that their tombstones share a batch. */
const EXPIRY_DELAY_MS = 1000
/** Higher than the limit on deliveries in flight, so that deduplication windows end at least as fast as they open. */
const EXPIRED_WINDOWS_MAX = 2000
/**
 * The delay before an unfinished job is checked again. It grows with the deduplication windows, so that they cost at
 * most 1,000 checks a second.
 */
const RECHECK = { firstMs: 2000, maxMs: 60_000, msPerWindow: 1 }

export interface AppenderOptions {
  readonly replica: ScheduleReplica
  readonly windows: ScheduleIndex
  readonly holders: IdHolders
  readonly epoch: LeaderEpoch
  /** Whether the index knows the newest record of every id. */
  readonly isIndexComplete: () => boolean
}

export class ConditionalAppender {
  readonly #env: Pick<Env, 'clock' | 'timers'>
  readonly #options: AppenderOptions
  readonly #stopped: AbortSignal
  /** True until the tombstones of ended deduplication windows are committed. */
  #isExpiring = false

  constructor(env: Pick<Env, 'clock' | 'timers'>, options: AppenderOptions, stopped: AbortSignal) {
    this.#env = env
    this.#options = options
    this.#stopped = stopped
  }

  get nextExpiryMs(): number {
    return this.#isExpiring ? Infinity : this.#options.windows.nextWakeMs + EXPIRY_DELAY_MS
  }

  async expireWindows(): Promise<void> {
    const { windows } = this.#options
    const nowMs = this.#env.clock.nowMs()
    const [expired, open]: [ScheduleRef[], ScheduleRef[]] = [[], []]
    while (expired.length + open.length < EXPIRED_WINDOWS_MAX && windows.nextWakeMs <= nowMs) {
      const ref = windows.take(nowMs)!
      if (isOpenEnded(ref.dueMs)) open.push(ref)
      else expired.push(ref)
    }
    this.#isExpiring = true
    await Promise.all([this.#end(expired), this.#endFinished(open)]).finally(() => (this.#isExpiring = false))
  }

  #end(refs: readonly ScheduleRef[]): Promise<void> {
    const [{ windows }, nowMs] = [this.#options, this.#env.clock.nowMs()]
    return this.append(
      refs.map((ref) =>
        conditionalRecord(windows, ref, deduplicationTombstoneOf(deduplicationKeyOfDigest(ref.digest)), nowMs),
      ),
    )
  }

  /**
   * This only frees memory. When a new job has a deduplication window's id, the produce path checks the holder itself.
   */
  async #endFinished(refs: readonly ScheduleRef[]): Promise<void> {
    if (refs.length === 0) return
    const { windows, holders } = this.#options
    const kept = new Set(refs)
    try {
      const digests = refs.map(({ digest }) => digest)
      // With `trustsPending`, a job whose schedule is not ended yet counts as unfinished without a further check.
      const found = await holders.find(digests, { trustsPending: true })
      for (const ref of refs) {
        const progress = found.get(ref.digest.join())?.progress
        if (progress !== undefined && !isJobUnfinished(progress)) kept.delete(ref)
      }
    } finally {
      const nowMs = this.#env.clock.nowMs()
      for (const ref of this.#stopped.aborted ? [] : kept) {
        const delayMs = Math.max(backoffMs(RECHECK, ref.failures + 1), windows.size * RECHECK.msPerWindow)
        windows.release(ref, { errorCode: 0, retryAtMs: nowMs + delayMs })
      }
    }
    await this.#end(refs.filter((ref) => !kept.has(ref)))
  }

  /** Resolves once the records are committed, or this leadership has ended. */
  async append(records: readonly ConditionalRecord[]): Promise<void> {
    const commits: Promise<unknown>[] = []
    for (const batch of splitBySize(records, batchBytesMaxOf(this.#options.replica.config))) {
      const loop = new RetryLoop(this.#env, { delay: RETRY_MS, signal: this.#stopped })
      let committed = this.#appendIfNewest(batch)
      while (committed === undefined && (await loop.again())) committed = this.#appendIfNewest(batch)
      if (committed !== undefined) commits.push(committed)
    }
    await Promise.all(commits)
  }

  /**
   * Synchronous, so that no record comes between the check and the append. A tombstone behind a newer record of its id
   * would erase that record. Returns the commit, or undefined if the append must be repeated.
   */
  #appendIfNewest(batch: readonly ConditionalRecord[]): Promise<unknown> | undefined {
    const { replica, epoch, isIndexComplete } = this.#options
    if (this.#stopped.aborted || !isIndexComplete()) return undefined
    const records = batch.filter(({ index, ref }) => index.isNewest(ref)).map(({ record }) => record)
    const result = records.length === 0 ? undefined : replica.log.append(buildBatch(records), { expectedEpoch: epoch })
    if (result?.kind === 'rejected') return undefined
    for (const { index, ref } of batch) index.release(ref)
    return result === undefined ? Promise.resolve() : replica.log.whenCommitted(result.end)
  }
}
