// Tracks which feature levels the other nodes support (`base/format-level.ts`). A node queries each peer again whenever
// it comes up, because it may have restarted as a different build. Nothing here is persisted.

import type { NodeId } from '#foundation/base/brand.ts'
import { FeatureLevel, type FeatureLevelRange } from '#foundation/base/format-level.ts'
import type { Clock, Timer, Timers } from '#foundation/env/env.ts'
import { field, int16, int32, int64, string } from '#foundation/protocol/schema.ts'
import { defineRpc } from './define-rpc.ts'
import { emptyBody, structBody } from './rpc-bodies.ts'
import { isUnsupportedRpcError, type RpcTransport } from './rpc.ts'
import { HIGHEST_RPC_ID } from './methods.ts'

/** What a process reports about its build. */
export interface NodeBuildInfo {
  readonly levels: FeatureLevelRange
  /** The Chronik version, for display. */
  readonly version: string
  /** The time, on this node's monotonic clock, since which the other node is known to have supported `levels.max`. */
  readonly knownSinceMs: number
  /** The highest RPC number that the build serves. */
  readonly lastCall: number
  /** The number of replicas beyond which the node should get no new partitions. 0 if it reports no limit. */
  readonly replicasMax: number
  /**
   * The number of founders with which the node would found a new cluster on an empty directory. 0 if it would not, or
   * does not say.
   */
  readonly founders: number
}

const RPC_TIMEOUT_MS = 1_000
const RETRY_MS = 200

export const BUILD_INFO_RPC = defineRpc({
  name: 'BUILD',
  request: emptyBody,
  response: structBody(
    'BuildFacts',
    [
      /**
       * The lowest level whose formats the build reads, not the lowest at which it runs. A leader of version 0.8.0 sends
       * a follower no transaction, voter change or snapshot whose level is below this.
       */
      field('min', int16),
      field('max', int16),
      field('version', string),
      /** How long the node has supported its highest level. */
      field('knownForMs', int64, { since: 1, default: 0 }),
      field('lastCall', int16, { tag: 0, default: 0 }),
      field('replicasMax', int32, { tag: 1, default: 0 }),
      field('founders', int16, { tag: 2, default: 0 }),
      // Version 0.8.0 may send tag 3, so never reuse it.
    ],
    { version: 1, newerAs: 'last' },
  ),
})

export interface PeerBuildTrackerOptions {
  readonly clock: Clock
  readonly timers: Timers
  readonly calls: RpcTransport
  readonly own: Pick<NodeBuildInfo, 'levels' | 'replicasMax' | 'founders' | 'version'> & {
    readonly knownForMs: () => number
  }
  /** Called when a peer has responded. `build` is undefined if the peer lacks the BUILD RPC. */
  readonly onBuild?: (peer: NodeId, build: NodeBuildInfo | undefined) => void
}

export class PeerBuildTracker {
  readonly #options: PeerBuildTrackerOptions
  /** One entry per connected peer. `facts` is undefined until the peer has responded. */
  readonly #peers = new Map<NodeId, { facts: NodeBuildInfo | undefined; again?: Timer }>()

  constructor(options: PeerBuildTrackerOptions) {
    this.#options = options
    BUILD_INFO_RPC.serve(options.calls, () => {
      const { levels, version, replicasMax, founders } = options.own
      const knownForMs = Math.floor(options.own.knownForMs())
      const readable = { min: FeatureLevel.FIRST, max: levels.max }
      return { ...readable, version, knownForMs, lastCall: HIGHEST_RPC_ID, replicasMax, founders }
    })
  }

  get own(): NodeBuildInfo {
    const { clock, own } = this.#options
    const { levels, version, knownForMs, replicasMax, founders } = own
    const knownSinceMs = clock.monotonicMs() - knownForMs()
    return { levels, version, knownSinceMs, lastCall: HIGHEST_RPC_ID, replicasMax, founders }
  }

  /** Returns undefined if the peer is down or has not reported its build yet. */
  of(peer: NodeId): NodeBuildInfo | undefined {
    return this.#peers.get(peer)?.facts
  }

  /** Queries the peer's build again, because a different process may be running there. */
  peerUp(peer: NodeId): void {
    this.peerDown(peer)
    this.#peers.set(peer, { facts: undefined })
    void this.#fetchBuild(peer)
  }

  peerDown(peer: NodeId): void {
    this.#peers.get(peer)?.again?.cancel()
    this.#peers.delete(peer)
  }

  close(): void {
    for (const peer of [...this.#peers.keys()]) this.peerDown(peer)
  }

  async #fetchBuild(peer: NodeId): Promise<void> {
    const asked = this.#peers.get(peer)
    if (asked === undefined) return
    const { calls, clock, own } = this.#options
    try {
      const { min, max, knownForMs, ...reported } = await BUILD_INFO_RPC.call(calls, peer, null, RPC_TIMEOUT_MS)
      const knownSinceMs = clock.monotonicMs() - knownForMs
      // No peer runs beside this node at a level below this node's lowest.
      asked.facts = { ...reported, levels: { min: Math.max(min, own.levels.min), max }, knownSinceMs }
    } catch (error) {
      // Any other failure says nothing about the build, so retry.
      if (!isUnsupportedRpcError(error, BUILD_INFO_RPC.id) && this.#peers.get(peer) === asked) {
        asked.again = this.#options.timers.after(RETRY_MS, () => void this.#fetchBuild(peer))
        return
      }
    }
    if (this.#peers.get(peer) === asked) this.#options.onBuild?.(peer, asked.facts)
  }
}
