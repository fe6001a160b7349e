// One node's view of the ISR of every group: from its own follower tracking for groups that it leads, and from the leaders' reports
// for the others (`in-sync.ts`). It checks its own groups twice a second and sends any change to the other nodes.

import type { LogId, NodeId } from '../../base/brand.ts'
import type { Timer, Timers } from '../../env/env.ts'
import type { Reader } from '../../protocol/reader.ts'
import { Writer } from '../../protocol/writer.ts'
import { FrameKind } from '../../peers/frame-kinds.ts'
import type { RaftGroup } from '../group/group.ts'
import {
  decodeLaggingReplicas,
  encodeLaggingReplicas,
  type LaggingReplicasByGroup,
  areLaggingReplicasEqual,
} from './in-sync.ts'

const WATCH_MS = 500

export interface InSyncOptions {
  readonly nodeId: NodeId
  readonly timers: Timers
  readonly groups: ReadonlyMap<LogId, RaftGroup>
  readonly peers: () => readonly NodeId[]
  readonly isUp: (node: NodeId) => boolean
  readonly leaderOf: (id: LogId) => NodeId | undefined
  readonly send: (to: NodeId, frame: readonly Uint8Array[]) => void
}

export class InSyncView {
  readonly #options: InSyncOptions
  /** The lagging followers, keyed by the leader that reported them. */
  readonly #laggingAt = new Map<NodeId, LaggingReplicasByGroup>()
  #lagging: LaggingReplicasByGroup = new Map()
  #watching: Timer | undefined
  #lagMsMax = 30_000

  constructor(options: InSyncOptions) {
    this.#options = options
  }

  /** `replica.lag.time.max.ms`. */
  setLagMax(ms: number): void {
    this.#lagMsMax = ms
  }

  inSync(id: LogId, replicas: readonly NodeId[]): readonly NodeId[] {
    const { nodeId, groups, isUp, leaderOf } = this.#options
    const group = groups.get(id)
    const led = group?.raft.role === 'leader' ? group.followers : undefined
    const leader = led === undefined ? leaderOf(id) : nodeId
    const lagging =
      led?.lagging(this.#lagMsMax) ?? (leader === undefined ? undefined : this.#laggingAt.get(leader)?.get(id)) ?? []
    const isInSync = (node: NodeId): boolean =>
      (node === nodeId || isUp(node)) && !lagging.includes(node) && led?.isLearner(node) !== true
    return replicas.every(isInSync) ? replicas : replicas.filter(isInSync)
  }

  /**
   * Like `inSync`, but followers are not presumed in sync right after an election. Undefined if no leader is known, or the leader has
   * not reported yet.
   */
  surelyInSync(id: LogId, replicas: readonly NodeId[]): readonly NodeId[] | undefined {
    const { nodeId, groups, leaderOf } = this.#options
    const group = groups.get(id)
    if (group?.raft.role === 'leader') {
      return replicas.filter((node) => node === nodeId || group.followers.isCaughtUp(node, this.#lagMsMax))
    }
    const leader = leaderOf(id)
    if (leader === undefined || !this.#laggingAt.has(leader)) return undefined
    return this.inSync(id, replicas)
  }

  watch(): void {
    this.#watching = this.#options.timers.after(WATCH_MS, () => this.watch())
    this.#broadcastChanges()
  }

  /** Sends the lagging followers to all peers if they have changed. Returns false if they have not. */
  #broadcastChanges(): boolean {
    const { groups, peers } = this.#options
    const lagging = new Map<LogId, readonly NodeId[]>()
    for (const group of groups.values()) {
      if (group.raft.role !== 'leader') continue
      const nodes = group.followers.lagging(this.#lagMsMax)
      if (nodes.length > 0) lagging.set(group.id, nodes)
    }
    if (areLaggingReplicasEqual(lagging, this.#lagging)) return false
    this.#lagging = lagging
    for (const node of peers()) this.#sendLagging(node)
    return true
  }

  /**
   * Sends the lag report to a returning peer at once. The peer was not listed as lagging while it was down, and would otherwise
   * consider itself in sync.
   */
  peerUp(peer: NodeId): void {
    if (!this.#broadcastChanges()) this.#sendLagging(peer)
  }

  peerDown(peer: NodeId): void {
    this.#laggingAt.delete(peer)
  }

  /** Throws ProtocolError. */
  receive(from: NodeId, reader: Reader): void {
    this.#laggingAt.set(from, decodeLaggingReplicas(reader))
  }

  close(): void {
    this.#watching?.cancel()
  }

  #sendLagging(to: NodeId): void {
    const writer = new Writer(64)
    writer.int8(FrameKind.LAGGING)
    encodeLaggingReplicas(writer, this.#lagging)
    this.#options.send(to, writer.finish())
  }
}
