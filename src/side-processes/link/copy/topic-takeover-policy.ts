// Decides which topics this link process may take over (claim). A new process takes its topics at once. If it then
// loses one to another process, it waits until that process releases the topic or stops reporting, so that two
// processes never keep fencing each other.
//
// Each claim increments the topic's generation, and each progress report its sequence number, so a change in either
// shows that the other process is alive.

import type { Clock } from '#foundation/env/env.ts'
import type { LinkedTopic } from '../link-types.ts'

export class TopicTakeoverPolicy {
  readonly #clock: Clock
  /** For each topic that this process has held, by id: its last report, and when that was first seen (monotonic). */
  readonly #seen = new Map<string, { readonly report: string; readonly sinceMs: number }>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether this process may now claim a topic that it does not hold. */
  isDue(link: LinkedTopic): boolean {
    const seen = this.#seen.get(link.topicId)
    if (seen === undefined || link.leaseMs === 0) return true
    if (seen.report === reportOf(link)) return this.#clock.monotonicMs() - seen.sinceMs > link.leaseMs
    this.note(link)
    return false
  }

  /** Forgets the topics that have been deleted in the destination. */
  keepOnly(links: readonly LinkedTopic[]): void {
    const ids = new Set(links.map(({ topicId }) => topicId))
    for (const id of this.#seen.keys()) if (!ids.has(id)) this.#seen.delete(id)
  }

  note(link: LinkedTopic): void {
    this.#seen.set(link.topicId, { report: reportOf(link), sinceMs: this.#clock.monotonicMs() })
  }
}

const reportOf = ({ generation, sequence }: LinkedTopic): string => `${generation} ${sequence}`
