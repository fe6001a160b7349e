// One node's view of the ISR of every Raft group: from its own follower tracking for groups that it leads, and from the
// leaders' reports for the others (`in-sync.ts`). Twice a second it checks those of its own groups in which a follower
// is behind, and sends any change to the other nodes.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import type { Clock, Timer, Timers } from '#foundation/env/env.ts'
import { forEachInTurns } from '#foundation/env/turns.ts'
import type { Reader } from '#foundation/protocol/reader.ts'
import { Writer } from '#foundation/protocol/writer.ts'
import { FrameKind } from '#log/peers/frame-kinds.ts'
import type { RaftGroup } from '../group/group.ts'
import { decodeLaggingReplicas, encodeLaggingReplicas, type LaggingReplicasByGroup } from './in-sync.ts'

const WATCH_MS = 500

export interface InSyncOptions {
  readonly nodeId: NodeId
  readonly clock: Clock
  readonly timers: Timers
  /** Called when the lagging followers of a group that this node leads have changed. */
  readonly onChanged: (id: LogId) => void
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
  /** The last report of each leader that is down, or has not reported since its return. */
  readonly #formerLaggingAt = new Map<NodeId, LaggingReplicasByGroup>()
  readonly #lagging = new Map<LogId, readonly NodeId[]>()
  /** The groups in which a follower lags or may begin to. It includes all those of `#lagging`. */
  readonly #tracked = new Set<RaftGroup>()
  /** True if `#lagging` has changed since it was last sent. */
  #hasChanged = false
  #checks = 0
  /** For each peer that has come up, how many of its returns the lag reports do not reflect yet. */
  readonly #unreported = new Map<NodeId, number>()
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
   * Like `inSync`, but followers are not presumed in sync right after an election. Undefined if no leader is known, or
   * the leader has not reported yet.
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

  /** The followers that lagged in another leader's last report, however old that is. */
  lastLagging(id: LogId, leader: NodeId): readonly NodeId[] {
    return (this.#laggingAt.get(leader) ?? this.#formerLaggingAt.get(leader))?.get(id) ?? []
  }

  /** Must be called whenever a leader's log or the progress of its followers changes. */
  track(group: RaftGroup): void {
    this.#tracked.add(group)
  }

  /** Called after the group was closed. */
  forget(group: RaftGroup): void {
    this.#tracked.delete(group)
    this.#update(group.id, [])
  }

  watch(): void {
    this.#watching = this.#options.timers.after(WATCH_MS, () => this.watch())
    if (this.#checks === 0) this.#check(undefined)
  }

  /**
   * Called when the peer comes up. It gets no report until `peerUp`, because it was not listed as lagging while it was
   * down.
   */
  peerReturning(peer: NodeId): void {
    this.#unreported.set(peer, (this.#unreported.get(peer) ?? 0) + 1)
  }

  /** Whether this node's lag reports have taken the peer into account since it last came up. */
  hasReportedOn(peer: NodeId): boolean {
    return !this.#unreported.has(peer)
  }

  /**
   * Sends the lag report to a returning peer at once, so that it does not consider itself in sync. Call it once all
   * groups know.
   */
  peerUp(peer: NodeId): void {
    this.#check(peer)
  }

  /** Updates the lagging followers, and sends them to all peers if they have changed, or else to `newcomer`. */
  #check(newcomer: NodeId | undefined): void {
    const visit = (group: RaftGroup): void => {
      if (!this.#tracked.has(group)) return
      this.#update(group.id, group.followers.lagging(this.#lagMsMax))
      if (!group.followers.mayLag) this.#tracked.delete(group)
    }
    this.#checks++
    forEachInTurns(this.#options, [...this.#tracked], visit, () => {
      this.#checks--
      const returns = newcomer === undefined ? 0 : (this.#unreported.get(newcomer) ?? 0)
      if (returns > 1) this.#unreported.set(newcomer!, returns - 1)
      else if (returns === 1) this.#unreported.delete(newcomer!)
      const isDue = (peer: NodeId): boolean => (this.#hasChanged || peer === newcomer) && this.hasReportedOn(peer)
      const recipients = this.#options.peers().filter(isDue)
      this.#hasChanged = false
      if (recipients.length > 0) this.#sendLagging(recipients)
    })
  }

  #update(id: LogId, nodes: readonly NodeId[]): void {
    const before = this.#lagging.get(id) ?? []
    if (nodes.length === before.length && nodes.every((node, i) => node === before[i])) return
    if (nodes.length === 0) this.#lagging.delete(id)
    else this.#lagging.set(id, nodes)
    this.#hasChanged = true
    this.#options.onChanged(id)
  }

  peerDown(peer: NodeId): void {
    const report = this.#laggingAt.get(peer)
    if (report !== undefined) this.#formerLaggingAt.set(peer, report)
    this.#laggingAt.delete(peer)
    const peers = this.#options.peers()
    for (const node of this.#formerLaggingAt.keys()) if (!peers.includes(node)) this.#formerLaggingAt.delete(node)
  }

  /** Throws ProtocolError. */
  receive(from: NodeId, reader: Reader): void {
    this.#laggingAt.set(from, decodeLaggingReplicas(reader))
    this.#formerLaggingAt.delete(from)
  }

  close(): void {
    this.#watching?.cancel()
  }

  #sendLagging(recipients: readonly NodeId[]): void {
    const writer = new Writer(64)
    writer.int8(FrameKind.LAGGING)
    encodeLaggingReplicas(writer, this.#lagging)
    const frame = writer.finish()
    for (const to of recipients) this.#options.send(to, frame)
  }
}
