// Keeps taking cuts while a backup runs, and tells the run whether it must still wait for one.
//
// The taker requests each cut, and derives its group offsets from an earlier reading. The gate then holds the cut until
// its records are backed up, or drops it if some are missing.

import { isRequestFailure } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { findInternalTopic } from '#kafka/controller/internal-topics.ts'
import { TRANSACTIONS_TOPIC } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataState } from '#kafka/controller/metadata/metadata-state.ts'
import { Condition } from '#foundation/env/condition.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import type { BackupProblem } from '../backup-problems.ts'
import type { GroupOffsetsPoller } from '../offsets-poller.ts'
import type { CutGate } from './cut-gate.ts'
import { type CutFailure, CutTaker } from '#side-processes/cluster-reader/cut-taker.ts'

/** Matches the interval at which the backup uploads. */
const INTERVAL_MS = 3_000
const RETRY_MS = 1_000
/** How often the poller looks whether the backup is ready for a cut. */
const WAIT_MS = 250
const START_WAIT_MS = 500
const ENDS_TIMEOUT_MS = 1_000
/**
 * The backup goes on without a cut, and reports that, once all attempts have failed for this long or so many cuts were
 * dropped.
 */
const FAILING_MS_MAX = 30_000
const DROPPED_MAX = FAILING_MS_MAX / INTERVAL_MS

export interface CutPollerOptions {
  readonly cluster: Cluster
  readonly gate: CutGate
  readonly intervalMs?: number | undefined
  readonly offsets: Pick<GroupOffsetsPoller, 'last' | 'readNow' | 'isFailing'>
  /** Every record acknowledged before this monotonic time has been fetched from the partitions that are not stale. */
  fetchedUpToMs(): number
  /** Called with an unexpected error, which indicates a bug. */
  failed(error: unknown): void
}

export class CutPoller {
  readonly #options: CutPollerOptions
  readonly #taker: CutTaker
  readonly #changed = new Condition()
  readonly #startedMs: number
  #hasStateTopic = false
  #hasCaughtUp = false
  /** When the last reading began that had every group which the backup can read at all. */
  #allReadableMs = -Infinity
  /** Set while every attempt fails. `sinceMs` is monotonic. */
  #failure: (CutFailure & { readonly sinceMs: number }) | undefined
  #isClosed = false

  constructor(options: CutPollerOptions) {
    this.#options = options
    this.#taker = new CutTaker(options.cluster)
    this.#startedMs = options.cluster.env.clock.monotonicMs()
  }

  takeMetadata(metadata: MetadataState): void {
    this.#hasStateTopic = findInternalTopic(metadata, TRANSACTIONS_TOPIC) !== undefined
    const topicIds = new Set(metadata.topicsById.keys())
    this.#taker.keepOnly(topicIds)
    this.#options.gate.keepOnly(topicIds)
  }

  /** True if a restore of this cluster may look for a cut. */
  get isNeeded(): boolean {
    return this.#hasStateTopic || this.#options.gate.hasSeenTransactions
  }

  /**
   * Whether the run needs a cut of its own that it does not have yet, and may still get. A `complete` cut is one for
   * which every partition could be read.
   */
  isAwaited(kind: 'complete' | 'any'): boolean {
    return this.isNeeded && !this.#options.gate.has(kind) && this.problems.length === 0
  }

  get problems(): readonly BackupProblem[] {
    const [failure, { dropped }] = [this.#failure, this.#options.gate]
    const nowMs = this.#options.cluster.env.clock.monotonicMs()
    const isFailing = failure !== undefined && (failure.kind === 'denied' || nowMs - failure.sinceMs >= FAILING_MS_MAX)
    const cause = isFailing ? failure : (dropped?.count ?? 0) >= DROPPED_MAX ? dropped : undefined
    if (cause === undefined || !this.isNeeded) return []
    return [{ text: `the backup can't take a consistent cut of the transactions: ${cause.reason}`, isLasting: true }]
  }

  async run(): Promise<void> {
    const { env } = this.#options.cluster
    try {
      while (!this.#isClosed) {
        const waitMs = await this.#attempt()
        await this.#changed.until(() => this.#isClosed, waitMs, env)
      }
    } catch (error) {
      this.#options.failed(error)
    }
  }

  close(): void {
    this.#isClosed = true
    this.#changed.wake()
  }

  /**
   * A cut needs a reading of the offsets that began after the taker's start. Waiting briefly for that saves a second
   * reading.
   */
  untilStarted(): Promise<void> {
    const isOver = (): boolean => this.#isClosed || this.#taker.startedMs !== undefined
    return this.#changed.until(isOver, START_WAIT_MS, this.#options.cluster.env)
  }

  /** Returns the delay before the next attempt in ms. */
  async #attempt(): Promise<number> {
    const { cluster, gate, offsets, intervalMs = INTERVAL_MS } = this.#options
    const { clock } = cluster.env
    if (this.#taker.startedMs === undefined) {
      const failure = await this.#taker.start()
      if (failure !== undefined) return this.#failed(failure)
      offsets.readNow()
      this.#changed.wake()
    }
    // Until the backup has caught up, it reads compacted batches, for which the gate would drop the cut.
    this.#hasCaughtUp ||= this.#options.fetchedUpToMs() >= this.#startedMs
    const reading = offsets.last
    // The taker knows no commit from before its start, so a group that was last read earlier would get an offset behind
    // the cut. A group that can never be read is reported as stale instead, so that it does not keep all others from
    // their cuts.
    if (reading?.hasAllReadable === true) this.#allReadableMs = reading.beganMs
    if (reading === undefined || this.#allReadableMs < this.#taker.startedMs!) {
      return offsets.isFailing ? this.#failed({ kind: 'failed', reason: "the groups' offsets can't be read" }) : WAIT_MS
    }
    if (!this.#hasCaughtUp || this.#isClosed) return WAIT_MS
    const [atMs, askedMs] = [clock.nowMs(), clock.monotonicMs()]
    gate.request()
    // The taker must not forget commits that the reading lacks: those of its stale groups, or of any group if its
    // listing failed.
    const { listedMs, readMs, staleGroups } = reading.age
    const stale = new Set(staleGroups.map(({ group }) => group))
    const outcome = await this.#taker.take(listedMs === readMs ? reading.beganMs : -Infinity, stale)
    if (outcome.kind !== 'closed') return this.#failed(outcome)
    const times = { atMs, closedAtMs: clock.nowMs(), closedMs: clock.monotonicMs() }
    gate.hold({ ...outcome, ...times, offsets: reading.bytes, ends: await this.#endsOfTrimmed() })
    this.#failure = undefined
    return Math.max(Math.min(WAIT_MS, intervalMs), askedMs + intervalMs - clock.monotonicMs())
  }

  /**
   * Reads the end offsets of the partitions in which records get deleted before the backup reads them. Returns none if
   * the leaders do not respond. The gate then judges gaps only by their time, which drops more cuts.
   */
  async #endsOfTrimmed(): Promise<ReadonlyMap<string, number>> {
    const { cluster, gate } = this.#options
    const { trimmed } = gate
    if (trimmed.length === 0) return new Map()
    const wanted = trimmed.map(({ topic, partition }) => ({ topic, partition, at: 'end' as const }))
    const asked = findOffsets(cluster, wanted, ENDS_TIMEOUT_MS).catch((error: unknown) => {
      if (isRequestFailure(error)) return undefined
      throw error
    })
    const found = await raceTimeout(cluster.env.timers, asked, ENDS_TIMEOUT_MS)
    return new Map(found?.map(({ offset }, i) => [fetchPositionKey(trimmed[i]!), offset]))
  }

  #failed(failure: CutFailure): number {
    this.#failure = { ...failure, sinceMs: this.#failure?.sinceMs ?? this.#options.cluster.env.clock.monotonicMs() }
    return failure.kind === 'failed' ? RETRY_MS : INTERVAL_MS
  }
}
