// Chooses where an immediate job with an id goes, and keeps it in order with a `Queue`'s other calls (decision 0252).
//
// It goes straight to a topic whose leaders check ids. Otherwise, as in a topic without the queue property, it is a
// schedule that is due at once. Both ways share their ids, so the choice can change at any time.

import { describeJobIds } from '#clients/client/admin/job-ids.ts'
import type { Cluster } from '#clients/client/cluster.ts'

/** How often it asks again, because an upgrade or a config can change the answer. */
const RECHECK_MS = 10_000
const nothing = (): undefined => undefined

export class IdRoute {
  readonly #cluster: Cluster
  readonly #topic: string
  #isDirect: Promise<boolean> | undefined
  /** On the monotonic clock. */
  #askedMs = 0
  /** The immediate jobs that wait for their turn, and when the last of them has had it. */
  #waiting = 0
  #lastTurn: Promise<unknown> | undefined
  /** The jobs with ids that are in progress: those since the last removal, and those before it. */
  readonly #adding = new Set<Promise<unknown>>()
  #added: Promise<unknown> | undefined

  constructor(cluster: Cluster, topic: string) {
    this.#cluster = cluster
    this.#topic = topic
  }

  /** Whether a job without an id must wait too, so that it overtakes none. */
  get hasWaitingJobs(): boolean {
    return this.#waiting > 0
  }

  /** `setUp` creates the topic. Rejects as it does, or with an error of the client. */
  isDirect(setUp: () => Promise<unknown>): Promise<boolean> {
    const nowMs = this.#cluster.env.clock.monotonicMs()
    const known = this.#isDirect
    if (known !== undefined && nowMs < this.#askedMs + RECHECK_MS) return known
    this.#askedMs = nowMs
    const place = { topic: this.#topic, partition: 0 }
    const asking = setUp().then(async () => (await describeJobIds(this.#cluster, place)) !== undefined)
    // Jobs don't wait for a later answer. If it fails, they report the outage themselves.
    asking.then(
      () => (this.#isDirect = asking),
      () => this.#isDirect === asking && (this.#isDirect = undefined),
    )
    return (this.#isDirect ??= asking)
  }

  /** Calls `write` once `ready` has resolved, and after that of every earlier call. */
  async inTurn<Ready, Result>(
    ready: Promise<Ready> | Ready,
    write: (ready: Ready) => Promise<Result>,
  ): Promise<Result> {
    const turn = Promise.allSettled([ready, this.#lastTurn])
    this.#lastTurn = turn.then(nothing)
    this.#waiting++
    const [outcome] = await turn
    this.#waiting--
    if (outcome.status === 'rejected') throw outcome.reason
    return write(outcome.value)
  }

  /** Makes later removals wait for this job. */
  track<Result>(adding: Promise<Result>): Promise<Result> {
    const forget = (): boolean => this.#adding.delete(adding)
    this.#adding.add(adding)
    adding.then(forget, forget)
    return adding
  }

  /** Resolves once the jobs with ids that are in progress now have ended. */
  whenAdded(): Promise<unknown> | undefined {
    if (this.#adding.size > 0) this.#added = Promise.allSettled([this.#added, ...this.#adding]).then(nothing)
    this.#adding.clear()
    return this.#added
  }
}
