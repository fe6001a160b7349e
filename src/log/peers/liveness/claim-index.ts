// Finds the peers that claim to lead a group, without a look at every peer. A Metadata response needs that for each of its
// partitions.

import type { LogId, NodeId } from '#foundation/base/brand.ts'

const NONE: readonly NodeId[] = []

export class ClaimIndex {
  readonly #claimants = new Map<LogId, readonly NodeId[]>()
  /** Almost every group has one claimant, so those groups share one list for each peer. */
  readonly #sole = new Map<NodeId, readonly NodeId[]>()

  of(group: LogId): readonly NodeId[] {
    return this.#claimants.get(group) ?? NONE
  }

  add(group: LogId, peer: NodeId): void {
    const before = this.of(group)
    if (!before.includes(peer)) this.#set(group, [...before, peer])
  }

  delete(group: LogId, peer: NodeId): void {
    this.#set(
      group,
      this.of(group).filter((other) => other !== peer),
    )
  }

  deletePeer(peer: NodeId, groups: Iterable<LogId>): void {
    for (const group of groups) this.delete(group, peer)
    this.#sole.delete(peer)
  }

  #set(group: LogId, peers: readonly NodeId[]): void {
    const [first] = peers
    if (first === undefined) return void this.#claimants.delete(group)
    if (peers.length > 1)
      return void this.#claimants.set(
        group,
        peers.toSorted((a, b) => a - b),
      )
    if (!this.#sole.has(first)) this.#sole.set(first, peers)
    this.#claimants.set(group, this.#sole.get(first)!)
  }
}
