// Whether all replicas of a node have been in sync once since it started, for `/readyz?in-sync`: whoever restarts nodes in turn goes on
// with the next one then. Asked for it answers from memory, since a node may hold tens of thousands; once it is so, nobody looks again.

import type { Readiness } from '../admin/cluster-admin.ts'
import type { LogId } from '../base/brand.ts'
import { getOrInsert } from '../base/get-or-insert.ts'
import type { Clock, Timers } from '../env/env.ts'
import { RetryLoop } from '../env/retry.ts'
import { Turns } from '../env/turns.ts'
import type { Closing } from './closing.ts'
import { type HeldBy, heldReplicas, type HeldReplica } from './held-replicas.ts'

/** Leaders say who lags twice a second. */
const LOOK_MS = 600
/** Topics are deleted: so often all are looked at again, not only those that were missing. */
const LOOKS_PER_ROUND = 10
/**
 * In so many looks in a row all must be in sync. A leader that was elected a moment ago takes all for in sync for a second, and says who
 * lags half a second later: this takes longer.
 */
const SURE_LOOKS = 4
/** Nobody has led these partitions for so long, so more than this node is missing: it can't become ready by waiting for them. */
const LEADERLESS_MS_MAX = 30_000

export interface OnceInSyncOptions extends HeldBy {
  readonly closing: Closing
  readonly env: { readonly clock: Clock; readonly timers: Timers }
}

export class OnceInSync {
  readonly #options: OnceInSyncOptions
  /** All that it held at first. Later ones begin in sync, and where topics come all the time, one would always be missing. */
  readonly #held = new Set<LogId>()
  /** Since when nobody is known to lead them. */
  readonly #leaderlessSinceMs = new Map<LogId, number>()
  #reached = false
  #missing: readonly HeldReplica[] = []
  readonly #closing = new AbortController()

  private constructor(options: OnceInSyncOptions) {
    this.#options = options
  }

  static watch(options: OnceInSyncOptions): OnceInSync {
    const watch = new OnceInSync(options)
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
    for await (const { id } of this.#each(heldReplicas(this.#options))) this.#held.add(id)
    const loop = new RetryLoop(this.#options.env, { delay: LOOK_MS, signal: this.#closing.signal })
    for (let inSync = 0; ;) {
      this.#missing = await this.#missingAmong(heldReplicas(this.#options))
      inSync = this.#missing.length === 0 ? inSync + 1 : 0
      if (inSync === SURE_LOOKS || !(await loop.again())) break
      for (let look = 1; look < LOOKS_PER_ROUND && this.#missing.length > 0; look++) {
        this.#missing = await this.#missingAmong(this.#missing)
        if (!(await loop.again())) return
      }
    }
    this.#reached = !this.#closing.signal.aborted
  }

  async #missingAmong(replicas: Iterable<HeldReplica>): Promise<readonly HeldReplica[]> {
    const missing: HeldReplica[] = []
    for await (const replica of this.#each(replicas)) {
      if (this.#closing.signal.aborted) break
      if (this.#held.has(replica.id) && !this.#isInSync(replica)) missing.push(replica)
    }
    return missing
  }

  #each(replicas: Iterable<HeldReplica>): AsyncIterable<HeldReplica> {
    return new Turns(this.#options.env.timers).each(replicas)
  }

  #isInSync({ id, replicas }: HeldReplica): boolean {
    const { nodeId, node, env } = this.#options
    const inSync = node.isr.surelyInSync(id, replicas)
    if (inSync !== undefined) {
      this.#leaderlessSinceMs.delete(id)
      return inSync.includes(nodeId)
    }
    const nowMs = env.clock.monotonicMs()
    const sinceMs = getOrInsert(this.#leaderlessSinceMs, id, () => nowMs)
    return nowMs - sinceMs >= LEADERLESS_MS_MAX
  }
}
