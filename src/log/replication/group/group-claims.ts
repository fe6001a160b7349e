// Publishes one group's state through the node's heartbeats: whether this replica leads it (law R8 in docs/laws.md),
// and the highest epoch in which the replica may have acted (law R9). The `vouched` epoch is the replica's term at the
// start, or undefined if it may have lost data and so can't trust its term.

import type { LeaderEpoch, LogId } from '#foundation/base/brand.ts'
import type { RaftGroupServices } from './group-services.ts'

export class LeadershipAnnouncer {
  readonly #group: LogId
  readonly #node: Pick<RaftGroupServices, 'claim' | 'unclaim' | 'termChanged'>
  #led: LeaderEpoch | undefined
  #publishedEpoch: LeaderEpoch | undefined

  constructor(
    group: LogId,
    node: Pick<RaftGroupServices, 'claim' | 'unclaim' | 'termChanged'>,
    vouched: LeaderEpoch | undefined,
  ) {
    this.#group = group
    this.#node = node
    this.#publishedEpoch = vouched
  }

  /** Publishes the epoch in which this replica leads, or undefined if it does not. Returns false if nothing changed. */
  publishLeadership(epoch: LeaderEpoch | undefined): boolean {
    if (this.#led === epoch) return false
    if (this.#led !== undefined) this.#node.unclaim(this.#group)
    this.#led = epoch
    if (epoch !== undefined) this.#node.claim(this.#group, epoch)
    return true
  }

  /**
   * Publishes the replica's epoch. Call this before the replica acts in a higher epoch, so that the old leader no
   * longer counts it towards a read quorum.
   */
  publishEpoch(epoch: LeaderEpoch | undefined): void {
    if (epoch === this.#publishedEpoch) return
    this.#publishedEpoch = epoch
    this.#node.termChanged(this.#group)
  }
}
