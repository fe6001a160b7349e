// Tracks whether all of a node's replicas have caught up since startup. Rolling restarts wait for this through
// `/readyz?in-sync`. The result is computed in the background, because a node may hold tens of thousands of replicas,
// and polling stops once all have caught up.

import type { Readiness } from '#node/admin/cluster-admin.ts'
import type { LogId } from '#foundation/base/brand.ts'
import type { Clock, Timers } from '#foundation/env/env.ts'
import { RetryLoop } from '#foundation/env/retry.ts'
import { filterInTurns, forEachInTurns } from '#foundation/env/turns.ts'
import type { CleanupStack } from '../cleanup-stack.ts'
import { type AssignedReplicaSource, listAssignedReplicas, type AssignedReplica } from './assigned-replicas.ts'

/** Slightly longer than the 500 ms interval at which leaders report lagging replicas. */
const CHECK_INTERVAL_MS = 600
/** With many replicas, a check takes longer, and so does a leader's report. */
const CHECK_MS_PER_REPLICA = 0.05
/** Every this many checks, reread all replicas instead of only the lagging ones, in order to notice deleted topics. */
const CHECKS_PER_ROUND = 10
/**
 * The number of consecutive checks in which all replicas must be in sync. A new leader treats all replicas as in sync
 * for a second, and reports lagging ones half a second later, so the checks must span longer than that.
 */
const CONFIRMING_CHECKS = 4
/**
 * After this long without a leader, a partition no longer blocks readiness, because it must be waiting for other nodes
 * too.
 */
const LEADERLESS_MS_MAX = 30_000

export interface StartupCatchUpTrackerOptions extends AssignedReplicaSource {
  readonly closing: CleanupStack
  readonly env: { readonly clock: Clock; readonly timers: Timers }
}

export class StartupCatchUpTracker {
  readonly #options: StartupCatchUpTrackerOptions
  /**
   * The replicas that existed at startup. Newer ones are ignored, so that continuous topic creation cannot block
   * readiness.
   */
  readonly #held = new Set<LogId>()
  /** When each log was first seen without a leader. */
  readonly #leaderlessSinceMs = new Map<LogId, number>()
  #reached = false
  #missing: readonly AssignedReplica[] = []
  readonly #closing = new AbortController()

  private constructor(options: StartupCatchUpTrackerOptions) {
    this.#options = options
  }

  static watch(options: StartupCatchUpTrackerOptions): StartupCatchUpTracker {
    const watch = new StartupCatchUpTracker(options)
    options.closing.add('once in sync', () => watch.close())
    void watch.#run()
    return watch
  }

  readiness(): Readiness {
    if (this.#reached) return { ready: true }
    const [first] = this.#missing
    const reason =
      first === undefined
        ? 'it is checking whether its replicas are in sync'
        : `${this.#missing.length} of its replicas are not in sync yet, such as ${first.name}`
    return { ready: false, reason }
  }

  close(): void {
    this.#closing.abort()
  }

  async #run(): Promise<void> {
    const { env } = this.#options
    const hold = ({ id }: AssignedReplica): void => void this.#held.add(id)
    await new Promise<void>((resolve) => forEachInTurns(env, listAssignedReplicas(this.#options), hold, resolve))
    const delay = Math.max(CHECK_INTERVAL_MS, CHECK_MS_PER_REPLICA * this.#held.size)
    const loop = new RetryLoop(env, { delay, signal: this.#closing.signal })
    for (let inSync = 0; ;) {
      this.#missing = await this.#missingAmong(listAssignedReplicas(this.#options))
      inSync = this.#missing.length === 0 ? inSync + 1 : 0
      if (inSync === CONFIRMING_CHECKS || !(await loop.again())) break
      for (let look = 1; look < CHECKS_PER_ROUND && this.#missing.length > 0; look++) {
        this.#missing = await this.#missingAmong(this.#missing)
        if (!(await loop.again())) return
      }
    }
    this.#reached = !this.#closing.signal.aborted
    this.#held.clear()
    this.#leaderlessSinceMs.clear()
  }

  #missingAmong(replicas: Iterable<AssignedReplica>): Promise<readonly AssignedReplica[]> {
    const isMissing = (replica: AssignedReplica): boolean => this.#held.has(replica.id) && !this.#isInSync(replica)
    return filterInTurns(this.#options.env, replicas, isMissing)
  }

  #isInSync({ id, replicas }: AssignedReplica): boolean {
    const { nodeId, node, env } = this.#options
    const inSync = node.isr.surelyInSync(id, replicas)
    if (inSync !== undefined) {
      this.#leaderlessSinceMs.delete(id)
      return inSync.includes(nodeId)
    }
    const nowMs = env.clock.monotonicMs()
    const sinceMs = this.#leaderlessSinceMs.getOrInsertComputed(id, () => nowMs)
    return nowMs - sinceMs >= LEADERLESS_MS_MAX
  }
}
