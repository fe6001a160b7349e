// Decides which peers a node watches closely, so that its cost does not grow with the size of a cluster of shards (law R8
// in docs/laws.md, decision 0226).
//
// A *large* cluster has shards, and more than 16 members. There, a node's partners are the other nodes of its cell
// (`base/cells.ts`), and the other voters of the Raft groups in which it votes. In any other cluster, all peers are
// partners. Two nodes are quiet if both have said that the other is no partner. They stay connected and exchange every
// change at once, but they test their link only every few seconds, or when there is a reason to (`liveness/`).
//
// No safety rule depends on who is a partner.

import type { NodeId } from '#foundation/base/brand.ts'
import { type CellMember, cellsOf } from '#foundation/base/cells.ts'
import type { Clock } from '#foundation/env/env.ts'

/** Up to this size, watching every peer costs little. */
export const SMALL_CLUSTER_MEMBERS_MAX = 16
/** A peer stays a partner for one to two of these after the last group has let go of it. */
const REVIEW_MS = 30_000
/** A smaller cell is filled up from the node's own machine, so that every node has partners to be compared with. */
const CELL_PEERS_MIN = 2
/** How many witnesses a node asks while it does not know the machines. */
const BLIND_WITNESSES = 4

export interface PartnersOptions {
  readonly nodeId: NodeId
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** Whether this node shares its machine. A starting node knows that before it has read the metadata. */
  readonly isShard: boolean
  readonly peers: () => readonly NodeId[]
  /** The peers that this node's Raft groups depend on, in any order and with repeats. */
  readonly groupPeers: () => Iterable<NodeId>
}

/** Whom to ask whether a lost peer is down (law R15.5). */
export interface Witnesses {
  readonly peers: readonly NodeId[]
  /** How many of them must respond for their word to count. */
  readonly needed: number
}

export class Partners {
  readonly #options: PartnersOptions
  #hasShards: boolean
  #cell: ReadonlySet<NodeId> = new Set()
  /** The peers on each machine, including this node's. Empty until the metadata lists this node. */
  #machines: readonly (readonly NodeId[])[] = []
  #groupPeers = new Set<NodeId>()
  #earlierGroupPeers: ReadonlySet<NodeId> = new Set()
  #reviewDueMs = 0

  constructor(options: PartnersOptions) {
    this.#options = options
    this.#hasShards = options.isShard
  }

  get isLarge(): boolean {
    return this.#hasShards && this.#options.peers().length >= SMALL_CLUSTER_MEMBERS_MAX
  }

  has(peer: NodeId): boolean {
    return !this.isLarge || this.#cell.has(peer) || this.#groupPeers.has(peer) || this.#earlierGroupPeers.has(peer)
  }

  get count(): number {
    return this.#options.peers().filter((peer) => this.has(peer)).length
  }

  isInCell(peer: NodeId): boolean {
    return this.#cell.has(peer)
  }

  /** Called with the members that the metadata lists, whenever they change. */
  setMembers(members: readonly CellMember<NodeId>[]): void {
    const { nodeId: self, isShard } = this.#options
    const cells = cellsOf(members)
    const own = cells.get(self)
    if (own === undefined) return
    const machines = [...Map.groupBy(members, ({ machine, nodeId }) => machine ?? String(nodeId)).values()].map(
      (shards) => shards.map(({ nodeId }) => nodeId),
    )
    const cell = new Set([...cells.keys()].filter((node) => node !== self && cells.get(node) === own))
    if (cell.size < CELL_PEERS_MIN) {
      const shards = machines.find((nodes) => nodes.includes(self))!.toSorted((a, b) => a - b)
      const at = shards.indexOf(self)
      cell.add(shards.at(at - 1)!).add(shards[(at + 1) % shards.length]!)
      cell.delete(self)
    }
    this.#cell = cell
    this.#hasShards = isShard || machines.length < members.length
    this.#machines = machines.map((nodes) => nodes.filter((node) => node !== self))
  }

  /** Makes the peer a partner at once, because a Raft group has begun to depend on it. */
  add(peer: NodeId): void {
    this.#groupPeers.add(peer)
  }

  /** Forgets the peers that no group depends on any more. Call it often; it visits the groups only now and then. */
  review(): void {
    const { clock, groupPeers } = this.#options
    if (!this.isLarge || clock.monotonicMs() < this.#reviewDueMs) return
    this.#reviewDueMs = clock.monotonicMs() + REVIEW_MS
    this.#earlierGroupPeers = this.#groupPeers
    this.#groupPeers = new Set(groupPeers())
  }

  /**
   * In a small cluster, every peer that is up, and a majority of the nodes is needed. In a large one, one peer on each
   * machine, and a majority of the machines. This node's own machine counts only through another of its shards, if it
   * has any, because this process alone may have been paused.
   */
  witnesses(isUp: (peer: NodeId) => boolean): Witnesses {
    const peers = this.#options.peers()
    if (!this.isLarge) return { peers: peers.filter(isUp), needed: (peers.length + 1) >> 1 }
    if (this.#machines.length === 0)
      return { peers: this.#spread(peers.filter(isUp), BLIND_WITNESSES), needed: Infinity }
    const chosen = this.#machines.flatMap((nodes) => {
      const up = nodes.filter(isUp)
      return up.find((node) => this.#cell.has(node)) ?? this.#spread(up, 1)
    })
    const isAloneOnMachine = this.#machines.some((nodes) => nodes.length === 0)
    return { peers: chosen, needed: (this.#machines.length >> 1) + (isAloneOnMachine ? 0 : 1) }
  }

  /** Picks by this node's id, so that the nodes do not all pick the same. */
  #spread(nodes: readonly NodeId[], count: number): NodeId[] {
    const after = nodes.findIndex((node) => node > this.#options.nodeId)
    return [...nodes.slice(Math.max(0, after)), ...nodes.slice(0, Math.max(0, after))].slice(0, count)
  }
}
