// Tells a peer that is down from one that only this node has lost (law R15). A node that was paused or is cut off loses all of its
// peers, although the cluster is healthy. Raft must treat them as down, but clients must not be told so.
//
//   up ──lost──▶ doubted ──confirmed──▶ down ──▶ up
//                   └──back──▶ returning ──its claims had time to arrive──▶ up
//
// Every peer starts as doubted. While it is doubted or returning, its last claims are presumed to hold.

import type { LeaderEpoch, LogId, NodeId } from '../base/brand.ts'
import { FeatureLevel } from '../base/format-level.ts'
import { majorityOf } from '../base/voter-set.ts'
import type { Env, Timer } from '../env/env.ts'
import { backoffMs, poll } from '../env/retry.ts'
import { json } from '../protocol/json.ts'
import { defineRpc, type PeerBuild } from './define-rpc.ts'
import type { PeerLeaderClaim } from './liveness/peer.ts'
import { emptyBody, jsonBody } from './rpc-bodies.ts'
import type { RpcTransport } from './rpc.ts'

/** Asks a node which of its peers are up. */
export const LIVE_PEERS_RPC = defineRpc({
  name: 'LIVE_PEERS',
  since: FeatureLevel.FIRST,
  request: emptyBody,
  response: jsonBody(json.array(json.nodeId)),
})

const RPC_TIMEOUT_MS = 1_000
const SETTLING = { delay: 10, timeoutMs: 1_000 }
const CHECK_DELAY = { firstMs: 10, maxMs: 250 }
/** A peer that has been up for less may have been paused along with this node, so it can't confirm that another is down. */
const WITNESS_UP_MS_MIN = 500
/** The time in which a peer sends all of its claims again. */
const RETURNING_MS = 2_000

type Claims = ReadonlyMap<LogId, PeerLeaderClaim>

interface Absence {
  readonly state: 'doubted' | 'down' | 'returning'
  readonly claims: Claims
}

export interface DoubtedCluster {
  readonly peers: readonly NodeId[]
  readonly calls: RpcTransport
  isUp(peer: NodeId): boolean
  upSinceMs(peer: NodeId): number | undefined
  buildOf(peer: NodeId): PeerBuild | undefined
  refusesConnections(peer: NodeId): boolean
}

export class PeerDoubts {
  readonly #env: Pick<Env, 'clock' | 'timers'>
  readonly #cluster: DoubtedCluster
  /** An entry is replaced at each transition, so that a check which began earlier can't decide it. */
  readonly #absences = new Map<NodeId, Absence>()
  #timer: Timer | undefined
  #checks = 0
  #isClosed = false

  constructor(env: Pick<Env, 'clock' | 'timers'>, cluster: DoubtedCluster) {
    this.#env = env
    this.#cluster = cluster
    LIVE_PEERS_RPC.serve(cluster.calls, () => cluster.peers.filter((peer) => cluster.isUp(peer)))
  }

  /** True if this node does not reach the peer, and has no proof that it is down. */
  isDoubted(peer: NodeId): boolean {
    return this.#absences.get(peer)?.state === 'doubted'
  }

  /** The group's latest claim among the peers that this node has lost. */
  lastClaim(
    id: LogId,
  ): { readonly nodeId: NodeId; readonly epoch: LeaderEpoch; readonly mayHold: boolean } | undefined {
    let last: ReturnType<PeerDoubts['lastClaim']>
    for (const [nodeId, { state, claims }] of this.#absences) {
      const epoch = claims.get(id)?.epoch
      if (epoch !== undefined && epoch > (last?.epoch ?? -1)) last = { nodeId, epoch, mayHold: state !== 'down' }
    }
    return last
  }

  /** Waits briefly until no peer is doubted. A node that has just started knows no claims of such a peer. */
  async settled(): Promise<void> {
    await poll(this.#env, SETTLING, () => this.#isClosed || !this.#cluster.peers.some((peer) => this.isDoubted(peer)))
  }

  /** Call at the start, and when the list of peers has changed. */
  peersChanged(): void {
    const { peers } = this.#cluster
    for (const peer of this.#absences.keys()) if (!peers.includes(peer)) this.#absences.delete(peer)
    for (const peer of peers) if (!this.#cluster.isUp(peer) && !this.#absences.has(peer)) this.peerDown(peer, new Map())
  }

  peerDown(peer: NodeId, claims: Claims): void {
    // A returning peer may have sent only some of its claims.
    const earlier = this.#absences.get(peer)?.claims
    this.#absences.set(peer, { state: 'doubted', claims: earlier ? new Map([...earlier, ...claims]) : claims })
    this.#checks = 0
    this.#checkAfter(0)
  }

  peerUp(peer: NodeId): void {
    const absence = this.#absences.get(peer)
    if (absence?.state === 'doubted') this.#absences.set(peer, { ...absence, state: 'returning' })
    else this.#absences.delete(peer)
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #checkAfter(delayMs: number): void {
    this.#timer?.cancel()
    if (!this.#isClosed) this.#timer = this.#env.timers.after(delayMs, () => void this.#check())
  }

  async #check(): Promise<void> {
    for (const [peer, { state }] of this.#absences) {
      if (state === 'returning' && this.#upForMs(peer) >= RETURNING_MS) this.#absences.delete(peer)
    }
    const doubted = [...this.#absences].filter(([, { state }]) => state === 'doubted')
    if (doubted.length > 0) await this.#confirm(doubted)
    const isSettled = [...this.#absences.values()].every(({ state }) => state === 'down')
    if (!isSettled) this.#checkAfter(backoffMs(CHECK_DELAY, ++this.#checks))
  }

  /** A peer is down if no node that responds reaches it, and either those nodes are a majority or nothing listens on its port. */
  async #confirm(doubted: readonly (readonly [NodeId, Absence])[]): Promise<void> {
    const cluster = this.#cluster
    const reached = new Set<NodeId>()
    let witnesses = 1
    const ask = async (peer: NodeId): Promise<void> => {
      const isWitness = this.#upForMs(peer) >= WITNESS_UP_MS_MIN
      const live = LIVE_PEERS_RPC.isSupportedBy(cluster.buildOf(peer))
        ? await LIVE_PEERS_RPC.tryCall(cluster.calls, peer, null, RPC_TIMEOUT_MS)
        : []
      for (const node of live ?? []) reached.add(node)
      if (isWitness && live !== undefined) witnesses++
    }
    await Promise.all(cluster.peers.filter((peer) => cluster.isUp(peer)).map(ask))
    const isMajority = witnesses >= majorityOf(cluster.peers.length + 1)
    for (const [peer, absence] of doubted) {
      if (this.#absences.get(peer) !== absence || reached.has(peer)) continue
      if (isMajority || cluster.refusesConnections(peer)) this.#absences.set(peer, { ...absence, state: 'down' })
    }
  }

  #upForMs(peer: NodeId): number {
    return this.#env.clock.monotonicMs() - (this.#cluster.upSinceMs(peer) ?? Infinity)
  }
}
