// Leader hints for responses that redirect a client (KIP-951), with each leader's address on the client's listener.

import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { ClusterView, KnownLeader, NodeAddress } from '../cluster-view.ts'
import type { RequestContext } from '../handler.ts'
import type { RequestedPartition } from './find-partition.ts'

const NO_LEADER: KnownLeader = { leaderId: -1, leaderEpoch: -1 }

export class LeaderHints {
  readonly #cluster: ClusterView
  readonly #listener: string
  readonly #endpoints = new Map<number, NodeAddress>()

  constructor(cluster: ClusterView, context: Pick<RequestContext, 'listener'>) {
    this.#cluster = cluster
    this.#listener = context.listener
  }

  /** The leader id and epoch are -1 if no leader is known, or it lacks the client's listener. */
  find(of: RequestedPartition): KnownLeader {
    return this.#addEndpoint(this.#leadership(of))
  }

  /**
   * Like `find`, but never returns this node. During a leadership transfer this node is still the leader but rejects
   * writes. A client that is redirected back here (franz-go) retries at once, and soon exhausts its retries.
   */
  findOther(of: RequestedPartition): KnownLeader {
    const leadership = this.#leadership(of)
    return leadership.leaderId === this.#cluster.nodeId ? NO_LEADER : this.#addEndpoint(leadership)
  }

  /** Looks the topic up by id if that is non-zero, otherwise by name. */
  #leadership(of: RequestedPartition): KnownLeader {
    const { image } = this.#cluster.metadata
    const topic = of.topicId === ZERO_UUID ? image.topics.get(of.topic) : image.topicsById.get(of.topicId)
    return topic === undefined ? NO_LEADER : this.#cluster.leadership(topic, of.index)
  }

  #addEndpoint(leadership: KnownLeader): KnownLeader {
    const node = this.#cluster.node(leadership.leaderId, this.#listener)
    if (node === undefined) return NO_LEADER
    this.#endpoints.set(node.nodeId, node)
    return leadership
  }

  /** The addresses of the leaders returned so far. */
  get endpoints(): NodeAddress[] {
    return [...this.#endpoints.values()]
  }
}
