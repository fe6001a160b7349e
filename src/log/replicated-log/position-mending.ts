// Helps the group coordinator and the share coordinator correct groups' positions after data loss (law R17 in
// docs/laws.md).
//
// After an accepted loss or a rollback, new records reuse the offsets from the loss offset on. A group that had read
// past the loss offset would skip them. To *mend* a position is to move it back to the loss offset. Each loss starts a
// new era, so a position's era shows whether it predates the loss.

import type { Env } from '#foundation/env/env.ts'
import { backoffMs, raceTimeout } from '#foundation/env/retry.ts'
import type { KnownEra, LogEras } from '#log/replication/loss/log-eras.ts'
import type { CoordinatorPartition } from './coordinator-partition.ts'

export type { KnownEra, LogEras }

export interface TopicIdPartition {
  readonly topicId: string
  readonly partition: number
}

/** What a coordinator knows of the accepted losses and rollbacks in the partitions that its groups read. */
export interface LossView {
  /** False while this node knows of no log that ever lost records, so that no position needs to be looked at. */
  readonly hasLosses: boolean
  /** Rises before a loss in any partition is accepted. */
  readonly clusterEra: number
  /** Undefined unless the partition is known to have lost records. */
  eraOf(of: TopicIdPartition): KnownEra | undefined
  /** The era to store with a position that is taken now, to show which loss offsets it already takes into account. */
  checkedEraOf(of: TopicIdPartition): number
  /**
   * Asks the leaders. The returned function gives undefined for a partition whose leader did not report its current
   * era.
   */
  readEras(partitions: Iterable<TopicIdPartition>): Promise<(of: TopicIdPartition) => LogEras | undefined>
  /** The loss offsets that were last read, if the partition is still in that era. */
  cachedEraStarts(of: TopicIdPartition): LogEras['eraStarts'] | undefined
  /** Returns a function that removes the listener, which must only schedule work. */
  onNewEra(listener: () => void): () => void
}

export interface MendingLoopOptions {
  readonly env: Pick<Env, 'timers' | 'host'>
  /** `serving` is the epoch in which this node is the coordinator, or undefined while it is not. */
  readonly partition: Pick<CoordinatorPartition<unknown>, 'serving' | 'after'>
  /** Mends what it can, and resolves with false if positions are left for a later pass. */
  readonly mend: () => Promise<boolean>
}

const RETRY_DELAY = { firstMs: 100, maxMs: 5_000 }
/**
 * How long a request waits for a pass. A leader that does not respond must not hold up the group's other partitions.
 */
const WAIT_MS_MAX = 3_000

/** Runs one pass of `mend` at a time while this node is the coordinator, until no position needs mending. */
export class MendingLoop {
  readonly #options: MendingLoopOptions
  /** The pass that was requested last. */
  #last: Promise<void> | undefined
  #isQueued = false
  #failures = 0
  /** The coordinator epoch in which a retry is scheduled. */
  #retryEpoch: number | undefined

  constructor(options: MendingLoopOptions) {
    this.#options = options
  }

  /** Schedules a pass that begins after this call. */
  request(): void {
    if (this.#isQueued || this.#options.partition.serving === undefined) return
    this.#isQueued = true
    const pass = this.#runAfter(this.#last).then(
      () => {
        if (this.#last === pass) this.#last = undefined
      },
      (error: unknown) => this.#options.env.host.fatal("groups' positions could not be mended", error),
    )
    this.#last = pass
  }

  /** Resolves when the requested passes have ended, or after a time limit. Undefined if there are none. */
  get settled(): Promise<unknown> | undefined {
    return this.#last && raceTimeout(this.#options.env.timers, this.#last, WAIT_MS_MAX)
  }

  async #runAfter(previous: Promise<void> | undefined): Promise<void> {
    const { env, partition, mend } = this.#options
    await previous
    await new Promise<void>((resolve) => env.timers.soon(resolve))
    this.#isQueued = false
    if (partition.serving === undefined) return
    this.#failures = (await mend()) ? 0 : this.#failures + 1
    if (this.#failures === 0 || this.#retryEpoch === partition.serving) return
    this.#retryEpoch = partition.serving
    partition.after(backoffMs(RETRY_DELAY, this.#failures), () => {
      this.#retryEpoch = undefined
      this.request()
    })
  }
}
