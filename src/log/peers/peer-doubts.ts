// Tells a peer that is down from one that only this node has lost (law R15 in docs/laws.md). A node that was paused or
// is cut off loses all of its peers, although the cluster is healthy. Raft must treat them as down, but clients must
// not be told so.
//
//   state      meaning                                          next
//   doubted    lost, or not seen since the start                relayed, down, returning
//   relayed    another node reaches it, and relays its claims   doubted, down, returning
//   down       the others have confirmed that                   relayed, up
//   returning  up, but its claims may still be on their way     doubted, up
//
// In every state but `down`, the peer's last claims are presumed to hold.
//
// To resolve a doubt, this node asks other nodes, as witnesses, whether they still reach the peer.

import type { LeaderEpoch, LogId, NodeId } from '#foundation/base/brand.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import { backoffMs, poll } from '#foundation/env/retry.ts'
import type { Liveness } from './liveness/liveness.ts'
import type { Partners } from './partners.ts'
import type { RpcTransport } from './rpc.ts'
import { LIVE_PEERS_RPC, PEER_CLAIMS_RPC } from './witness-rpc.ts'

const RPC_TIMEOUT_MS = 1_000
const SETTLING = { delay: 10, timeoutMs: 1_000 }
const CHECK_DELAY = { firstMs: 10, maxMs: 250 }
/** The delay between checks while no peer is `doubted`. */
const RECHECK_MS = 1_000
/** In a large cluster, where hundreds of nodes check at once, and some node is starting more often. */
const LARGE_CHECK_DELAY = { firstMs: 50, maxMs: 1_000 }
const LARGE_RECHECK_MS = 3_000
/**
 * A peer that has been up for less may have been paused along with this node, so it can't confirm that another is down.
 */
const WITNESS_UP_MS_MIN = 500
/** For this long after the peer was lost, a witness that still reaches it has probably just not noticed its failure. */
const RELAY_AFTER_MS = 500
/** The time in which a peer sends the rest of its claims. */
const RETURNING_MS = 2_000
/** A doubt that lasts this long is no brief pause: this node is cut off, or the majority is down. */
const LASTING_DOUBT_MS = 10_000

type Claims = ReadonlyMap<LogId, { readonly epoch: LeaderEpoch }>

interface Absence {
  state: 'doubted' | 'relayed' | 'down' | 'returning'
  /** When the peer was lost. For a returning peer, when it first reported, and Infinity until then. */
  sinceMs: number
  /** Undefined until this process has received any, from the peer or from a witness. */
  claims: Claims | undefined
  /** The version of relayed claims. */
  version: string | null
}

export interface LastClaim {
  readonly nodeId: NodeId
  readonly epoch: LeaderEpoch
  readonly mayHold: boolean
}

/** Why a peer that this node does not reach is presumed up. `recent` and `lasting` mean that no node can tell. */
export type PeerDoubt = 'recent' | 'lasting' | 'relayed'

export interface DoubtedCluster {
  readonly peers: readonly NodeId[]
  readonly calls: RpcTransport
  readonly liveness: Pick<Liveness, 'claimsOf' | 'claimsVersionOf'> | undefined
  readonly partners: Pick<Partners, 'isLarge' | 'witnesses'>
  isUp(peer: NodeId): boolean
  upSinceMs(peer: NodeId): number | undefined
  refusesConnections(peer: NodeId): boolean
}

export class PeerDoubts {
  readonly #env: Pick<Env, 'clock' | 'timers'>
  readonly #cluster: DoubtedCluster
  /** An entry is replaced when its peer comes or goes, so that a check which began earlier can't decide it. */
  readonly #absences = new Map<NodeId, Absence>()
  #timer: Timer | undefined
  #checks = 0
  /** The number of checks that are waiting for witnesses. */
  #running = 0
  #isClosed = false

  constructor(env: Pick<Env, 'clock' | 'timers'>, cluster: DoubtedCluster) {
    this.#env = env
    this.#cluster = cluster
    LIVE_PEERS_RPC.serve(cluster.calls, () => cluster.peers.filter((peer) => cluster.isUp(peer)))
    PEER_CLAIMS_RPC.serve(cluster.calls, ({ peer, version: known }) => {
      const version = cluster.liveness?.claimsVersionOf(peer) ?? ''
      if (version === known) return null
      const claims = cluster.isUp(peer) ? cluster.liveness?.claimsOf(peer) : this.#absences.get(peer)?.claims
      return { version, claims: Array.from(claims ?? [], ([id, { epoch }]) => [id, epoch] as const) }
    })
  }

  /** Undefined if the peer is up, or proven to be down. */
  doubtOf(peer: NodeId): PeerDoubt | undefined {
    const absence = this.#absences.get(peer)
    if (absence?.state !== 'doubted') return absence?.state === 'relayed' ? 'relayed' : undefined
    return this.#nowMs - absence.sinceMs < LASTING_DOUBT_MS ? 'recent' : 'lasting'
  }

  /**
   * How long ago this node lost the peer. Undefined if the peer is up, or has not been up since this process started.
   */
  lostForMs(peer: NodeId): number | undefined {
    const absence = this.#absences.get(peer)
    const isLost = absence !== undefined && absence.state !== 'returning' && this.#cluster.upSinceMs(peer) !== undefined
    return isLost ? this.#nowMs - absence.sinceMs : undefined
  }

  /** The group's latest claim among the peers that this node has lost. */
  lastClaim(id: LogId): LastClaim | undefined {
    let last: LastClaim | undefined
    for (const [nodeId, { state, claims }] of this.#absences) {
      const epoch = claims?.get(id)?.epoch
      if (epoch !== undefined && epoch > (last?.epoch ?? -1)) last = { nodeId, epoch, mayHold: state !== 'down' }
    }
    return last
  }

  /** Waits briefly until a node that has just started has heard from or of each peer. */
  async settled(): Promise<void> {
    const isKnown = ({ state, sinceMs, claims }: Absence): boolean =>
      (state === 'returning' && sinceMs < Infinity) || claims !== undefined
    this.#checkSoon()
    await poll(this.#env, SETTLING, () => this.#isClosed || [...this.#absences.values()].every(isKnown))
  }

  /** Call at the start, and when the list of peers has changed. */
  peersChanged(): void {
    const { peers } = this.#cluster
    for (const peer of this.#absences.keys()) if (!peers.includes(peer)) this.#absences.delete(peer)
    for (const peer of peers) if (!this.#cluster.isUp(peer) && !this.#absences.has(peer)) this.peerDown(peer)
  }

  peerDown(peer: NodeId, latest?: Claims): void {
    // A returning peer may have sent only some of its claims.
    const earlier = this.#absences.get(peer)?.claims
    const claims = earlier && latest ? new Map([...earlier, ...latest]) : latest
    this.#absences.set(peer, { state: 'doubted', sinceMs: this.#nowMs, claims, version: null })
    this.#checkSoon()
  }

  peerUp(peer: NodeId): void {
    const absence = this.#absences.get(peer)
    if (absence === undefined || absence.state === 'down') this.#absences.delete(peer)
    else this.#absences.set(peer, { ...absence, state: 'returning', sinceMs: Infinity })
  }

  /**
   * Call when the peer's status arrives. It comes with the first claims, which the peer sends only once it sees this
   * node as up.
   */
  peerReported(peer: NodeId): void {
    const absence = this.#absences.get(peer)
    if (absence?.state === 'returning') absence.sinceMs = Math.min(absence.sinceMs, this.#nowMs)
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  get #nowMs(): number {
    return this.#env.clock.monotonicMs()
  }

  #checkSoon(): void {
    this.#checks = 0
    this.#checkAfter(0)
  }

  #checkAfter(delayMs: number): void {
    this.#timer?.cancel()
    if (this.#isClosed || this.#absences.size === 0) return
    this.#timer = this.#env.timers.after(delayMs, () => void this.#check())
  }

  async #check(): Promise<void> {
    const { isLarge } = this.#cluster.partners
    // Slow witnesses must not get more and more requests. The running check schedules the next one.
    if (isLarge && this.#running > 0) return
    this.#running++
    for (const [peer, { state, sinceMs }] of this.#absences) {
      if (state === 'returning' && this.#nowMs - sinceMs >= RETURNING_MS) this.#absences.delete(peer)
    }
    const absent = [...this.#absences].filter(([, { state }]) => state !== 'returning')
    if (absent.length > 0) {
      const reports = await this.#askWitnesses()
      await Promise.all(absent.map(([peer, absence]) => this.#decide(peer, absence, reports)))
    }
    this.#running--
    const isUrgent = [...this.#absences.values()].some(({ state }) => state === 'doubted')
    if (isUrgent) this.#checkAfter(backoffMs(isLarge ? LARGE_CHECK_DELAY : CHECK_DELAY, ++this.#checks))
    else this.#checkAfter(isLarge ? LARGE_RECHECK_MS : RECHECK_MS)
  }

  async #askWitnesses(): Promise<WitnessReports> {
    const cluster = this.#cluster
    const reached = new Map<NodeId, readonly NodeId[]>()
    const { peers, needed } = cluster.partners.witnesses((peer) => cluster.isUp(peer))
    let witnesses = 0
    const ask = async (peer: NodeId): Promise<void> => {
      const isSettled = this.#nowMs - cluster.upSinceMs(peer)! >= WITNESS_UP_MS_MIN
      const live = await LIVE_PEERS_RPC.tryCall(cluster.calls, peer, null, RPC_TIMEOUT_MS)
      if (live === undefined) return
      reached.set(peer, live)
      if (isSettled) witnesses++
    }
    await Promise.all(peers.map(ask))
    return { reached, isMajority: witnesses >= needed }
  }

  /**
   * A peer is down if no node that responds reaches it, and either those nodes are a majority or nothing listens on its
   * port.
   */
  async #decide(peer: NodeId, absence: Absence, { reached, isMajority }: WitnessReports): Promise<void> {
    const relay = [...reached].find(([, live]) => live.includes(peer))?.[0]
    if (relay !== undefined) {
      if (absence.claims !== undefined && this.#nowMs - absence.sinceMs < RELAY_AFTER_MS) return
      if (await this.#fetchClaims(peer, absence, relay)) absence.state = 'relayed'
    } else if (isMajority || this.#cluster.refusesConnections(peer)) {
      absence.state = 'down'
      // The claims have the leader epochs of the partitions that went offline before this process started.
      const [witness] = reached.keys()
      if (absence.claims === undefined && witness !== undefined) await this.#fetchClaims(peer, absence, witness)
    } else if (absence.state === 'relayed') absence.state = 'doubted'
  }

  /** Returns false if the witness did not respond. The next check asks again. */
  async #fetchClaims(peer: NodeId, absence: Absence, witness: NodeId): Promise<boolean> {
    const request = { peer, version: absence.version }
    const response = await PEER_CLAIMS_RPC.tryCall(this.#cluster.calls, witness, request, RPC_TIMEOUT_MS)
    if (response === undefined || response === null) return response === null
    absence.version = response.version
    absence.claims = new Map(response.claims.map(([id, epoch]) => [id, { epoch }]))
    return true
  }
}

interface WitnessReports {
  /** The peers that each responding node reaches. */
  readonly reached: ReadonlyMap<NodeId, readonly NodeId[]>
  readonly isMajority: boolean
}
