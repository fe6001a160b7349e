// Who leads instead, for the answers that send a client away (KIP-951), and under which address of the client's listener.

import { ZERO_UUID } from '../../protocol/schema.ts'
import type { ClusterView, KnownLeader, NodeAddress } from '../cluster-view.ts'
import type { RequestContext } from '../handler.ts'
import type { AskedPartition } from './find-partition.ts'

const NO_LEADER: KnownLeader = { leaderId: -1, leaderEpoch: -1 }

export class CurrentLeaders {
  readonly #cluster: ClusterView
  readonly #listener: string
  readonly #endpoints = new Map<number, NodeAddress>()

  constructor(cluster: ClusterView, context: RequestContext) {
    this.#cluster = cluster
    this.#listener = context.listener
  }

  /** -1 and -1 where no leader is known. */
  find(of: AskedPartition): KnownLeader {
    return this.#tell(this.#leadership(of))
  }

  /**
   * As `find`, for a client that this node has just sent away. While it hands over, it leads still and takes nothing: who is told to
   * come here again (franz-go) does so at once, over and over, and has soon used up its retries.
   */
  findOther(of: AskedPartition): KnownLeader {
    const leadership = this.#leadership(of)
    return leadership.leaderId === this.#cluster.nodeId ? NO_LEADER : this.#tell(leadership)
  }

  /** By id where it is not zero, else by name. */
  #leadership(of: AskedPartition): KnownLeader {
    const { image } = this.#cluster.metadata
    const topic = of.topicId === ZERO_UUID ? image.topics.get(of.topic) : image.topicsById.get(of.topicId)
    return topic === undefined ? NO_LEADER : this.#cluster.leadership(topic, of.index)
  }

  #tell(leadership: KnownLeader): KnownLeader {
    const node = this.#cluster.node(leadership.leaderId, this.#listener)
    if (node !== undefined) this.#endpoints.set(node.nodeId, node)
    return leadership
  }

  /** Of the leaders found. */
  get endpoints(): NodeAddress[] {
    return [...this.#endpoints.values()]
  }
}
