// What the other nodes are told of one group of this node: that this replica leads it (law R8), and up to which epoch it can vouch for
// having done nothing in a higher one (law R9).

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

  /** `epoch`: in which this replica leads; undefined: it does not. False: that was so before. */
  lead(epoch: LeaderEpoch | undefined): boolean {
    if (this.#led === epoch) return false
    if (this.#led !== undefined) this.#node.unclaim(this.#group)
    this.#led = epoch
    if (epoch !== undefined) this.#node.claim(this.#group, epoch)
    return true
  }

  /** A read that counts on this replica must hear of it before the replica does anything in a higher epoch. */
  vouch(epoch: LeaderEpoch | undefined): void {
    if (epoch === this.#vouched) return
    this.#vouched = epoch
    this.#node.termChanged(this.#group)
  }
}
