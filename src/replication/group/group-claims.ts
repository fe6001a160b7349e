// Publishes one group's state through the node's heartbeats: whether this replica leads it (law R8), and the highest epoch in which
// the replica may have acted (law R9).

import type { LeaderEpoch, LogId } from '../../base/brand.ts'
import type { GroupNode } from './group-node.ts'

export class GroupClaims {
  readonly #group: LogId
  readonly #node: Pick<GroupNode, 'claim' | 'unclaim' | 'termChanged'>
  #led: LeaderEpoch | undefined
  #vouched: LeaderEpoch | undefined

  constructor(
    group: LogId,
    node: Pick<GroupNode, 'claim' | 'unclaim' | 'termChanged'>,
    vouched: LeaderEpoch | undefined,
  ) {
    this.#group = group
    this.#node = node
    this.#vouched = vouched
  }

  /** Publishes the epoch in which this replica leads, or undefined if it does not. Returns false if nothing changed. */
  lead(epoch: LeaderEpoch | undefined): boolean {
    if (this.#led === epoch) return false
    if (this.#led !== undefined) this.#node.unclaim(this.#group)
    this.#led = epoch
    if (epoch !== undefined) this.#node.claim(this.#group, epoch)
    return true
  }

  /** Publishes the replica's epoch. Call it before the replica acts in a higher epoch, so that no read quorum counts it wrongly. */
  vouch(epoch: LeaderEpoch | undefined): void {
    if (epoch === this.#vouched) return
    this.#vouched = epoch
    this.#node.termChanged(this.#group)
  }
}
