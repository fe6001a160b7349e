// Tells a leader change from an outage (decision 0152). Every transfer of a leadership leaves its Raft group without a
// leader for a moment, so a drain, a removal, a reassignment or a rolling restart nearly always shows some group without
// one. A report therefore waits briefly for the groups whose majority is up, and counts only those that stay leaderless.

import { majorityOf } from '#foundation/base/voter-set.ts'
import type { Timers } from '#foundation/env/env.ts'
import { backoffMs, sleepFor } from '#foundation/env/retry.ts'
import { Turns } from '#foundation/env/turns.ts'
import { type ClusterAdmin, type PartitionView, votingReplicas } from '../cluster-admin.ts'

/** The longest that one report waits, however many groups are leaderless. */
export const ELECTION_GRACE_MS = 1_000
/** Less than the 2 s for which the command line waits for each node's status. */
const REPORT_MS_MAX = 1_800
const FIRST_DELAY_MS = 10

export interface TopicPartitionView {
  readonly topic: string
  readonly view: PartitionView
}

export class ElectionGrace {
  readonly #admin: ClusterAdmin
  readonly #timers: Timers
  #leftMs: number
  #up: ReadonlySet<number> | undefined
  #deferred: TopicPartitionView[] = []

  /** `spentMs` is how long the report has taken so far. */
  constructor(admin: ClusterAdmin, timers: Timers, spentMs = 0) {
    this.#admin = admin
    this.#timers = timers
    this.#leftMs = Math.min(ELECTION_GRACE_MS, REPORT_MS_MAX - spentMs)
  }

  /** Resolves when there is a controller, or the lack of one is an outage. */
  async awaitController(): Promise<void> {
    const admin = this.#admin
    const isElecting = (): boolean =>
      admin.view().controller.leader === null && admin.metadataQuorum().sets.every((set) => this.#hasMajority(set))
    for (let round = 1; isElecting() && this.#leftMs > 0; round++) await this.#pause(round)
  }

  /** Returns true if the partition may be changing its leader or its voters. It is then left to `settled`. */
  defer(topic: string, view: PartitionView): boolean {
    const isDeferred = this.#leftMs > 0 && this.#mayBeChanging(view)
    if (isDeferred) this.#deferred.push({ topic, view })
    return isDeferred
  }

  /** Yields each deferred partition once it has settled or the time is up, unless it has been deleted. */
  async *settled(): AsyncGenerator<TopicPartitionView> {
    const turns = new Turns(this.#timers)
    for (let round = 1; this.#deferred.length > 0; round++) {
      await this.#pause(round)
      for await (const { topic, view: before } of turns.each(this.#deferred.splice(0))) {
        const [view] = this.#admin.eachPartition(topic, before.partition)
        if (view !== undefined && !this.defer(topic, view)) yield { topic, view }
      }
    }
  }

  #mayBeChanging(view: PartitionView): boolean {
    if (view.leader === null) return this.#hasMajority(votingReplicas(view))
    if (view.reassignment === undefined) return false
    // A voter that a reassignment has just removed leaves the ISR before the metadata records the change.
    return votingReplicas(view).some((voter) => !view.isr.includes(voter) && this.#isUp(voter))
  }

  #hasMajority(voters: readonly number[]): boolean {
    return voters.filter((voter) => this.#isUp(voter)).length >= majorityOf(voters.length)
  }

  #isUp(node: number): boolean {
    this.#up ??= new Set(this.#admin.view().nodes.flatMap(({ nodeId, up }) => (up ? nodeId : [])))
    return this.#up.has(node)
  }

  async #pause(round: number): Promise<void> {
    const ms = backoffMs({ firstMs: FIRST_DELAY_MS, maxMs: this.#leftMs }, round)
    this.#leftMs -= ms
    await sleepFor(this.#timers, ms)
  }
}
