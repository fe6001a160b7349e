// Decides which OffsetCommit requests from non-members are audited as offset resets. Consumers with manually assigned
// partitions send the same request every few seconds, which would flood the audit log. So a commit is not audited if it
// continues a run of commits on one connection and only advances offsets that the run has already committed.

import type { Clock } from '#foundation/env/env.ts'
import { truncateForAudit } from '#foundation/security/audit.ts'
import type { RequestContext } from '../handler.ts'

const AUDITED_PER_RUN = 10
/** A pause this long ends a run. */
const PAUSE_MS = 60_000
/** The limit over all runs. Beyond it the longest-idle run is evicted, so its next commit is audited again. */
const OFFSETS_MAX = 100_000
const RUNS_MAX = 10_000

interface Run {
  commits: number
  lastMs: number
  /** By `topic-partition`. */
  readonly offsets: Map<string, number>
}

export class NonMemberCommitTracker {
  readonly #clock: Clock
  /** Ordered from least to most recently active. */
  readonly #runs = new Map<string, Run>()
  /** Connection ids, keyed by the `onConnectionClosed` function that all requests of a connection share. */
  readonly #connections = new WeakMap<object, number>()
  #nextConnection = 0
  #offsets = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Records a commit and decides whether to audit it. `last` means audit this one, but not the routine ones that
   * follow.
   */
  note(
    { onConnectionClosed }: RequestContext,
    groupId: string,
    offsets: ReadonlyMap<string, number>,
  ): 'audited' | 'last' | 'routine' {
    const connection = this.#connections.getOrInsertComputed(onConnectionClosed, () => this.#nextConnection++)
    const key = `${connection} ${truncateForAudit(groupId)}`
    const nowMs = this.#clock.monotonicMs()
    const known = this.#take(key)
    const isOngoing = known !== undefined && nowMs - known.lastMs < PAUSE_MS
    const run: Run = isOngoing ? known : { commits: 0, lastMs: nowMs, offsets: new Map() }
    let advances = true
    for (const [partition, offset] of offsets) {
      if (offset < (run.offsets.get(partition) ?? Infinity)) advances = false
      run.offsets.set(partition, offset)
    }
    run.commits++
    run.lastMs = nowMs
    this.#keep(key, run)
    if (run.commits === AUDITED_PER_RUN) return 'last'
    return run.commits > AUDITED_PER_RUN && advances ? 'routine' : 'audited'
  }

  #take(key: string): Run | undefined {
    const run = this.#runs.get(key)
    this.#runs.delete(key)
    this.#offsets -= run?.offsets.size ?? 0
    return run
  }

  #keep(key: string, run: Run): void {
    this.#runs.set(key, run)
    this.#offsets += run.offsets.size
    for (const oldest of this.#runs.keys()) {
      if (this.#runs.size <= RUNS_MAX && this.#offsets <= OFFSETS_MAX) return
      this.#take(oldest)
    }
  }
}
