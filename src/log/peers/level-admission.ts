// Refuses a peer whose build lacks the oldest running feature level, before any heartbeat, Raft message or RPC passes
// in either direction (decision 0247). A migrated cluster relies on this, because it raised its level without every node.
//
// A process names its latest level at the end of its boot id, so it is judged in the handshake. Version 0.8.0 and
// earlier ones do not. Their frames are held back until they have answered the BUILD RPC.

import type { NodeId } from '#foundation/base/brand.ts'
import type { FeatureLevelRange } from '#foundation/base/format-level.ts'
import type { Random } from '#foundation/env/env.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { FrameKind } from './frame-kinds.ts'
import type { NodeBuildInfo } from './peer-build-tracker.ts'
import type { NodeIdentity } from './transport/transport.ts'

/** A peer that sends more frames than this without reporting its build is disconnected. */
const HELD_FRAMES_MAX = 1_024

export const newBootId = (random: Random, levels: FeatureLevelRange): string =>
  `${Buffer.from(random.bytes(16)).toString('base64url')}~${levels.max}`

function latestLevelOf({ bootId }: NodeIdentity): number | undefined {
  const digits = /~(\d+)$/.exec(bootId)?.[1]
  return digits === undefined ? undefined : Number(digits)
}

/** Whether the process runs the last release or an earlier one. Those replicate with peers below `own.min`. */
export const isOlderBuild = (peer: NodeIdentity, own: FeatureLevelRange): boolean =>
  (latestLevelOf(peer) ?? own.min) <= own.min

export interface LevelAdmissionOptions {
  readonly levels: FeatureLevelRange
  readonly onAdmitted: (peer: NodeIdentity) => void
  /** Ends the session with the peer. */
  readonly disconnect: (peer: NodeId, reason: string) => void
}

export class LevelAdmission {
  readonly #options: LevelAdmissionOptions
  /** The connected peers whose level is not known yet, each with the deliveries of its frames. */
  readonly #waiting = new Map<NodeId, { readonly identity: NodeIdentity; readonly held: (() => void)[] }>()
  /** The last process of each node, if it was refused. */
  readonly #refused = new Map<NodeId, { readonly bootId: string; readonly reason: string }>()
  readonly #older = new Set<NodeId>()

  constructor(options: LevelAdmissionOptions) {
    this.#options = options
  }

  /** The peers whose last admitted process ran an older build, whether or not it is still connected. */
  get olderPeers(): readonly NodeId[] {
    return [...this.#older].toSorted((a, b) => a - b)
  }

  /** Why the last process of this peer was refused, or of any peer if none is named. */
  refusalOf(peer?: NodeId): string | undefined {
    return (peer === undefined ? this.#refused.values().next().value : this.#refused.get(peer))?.reason
  }

  /** Returns why the handshake of this process must be refused. */
  checkHandshake(peer: NodeIdentity): string | undefined {
    if ((latestLevelOf(peer) ?? Infinity) < this.#options.levels.min) return this.#refuse(peer, undefined)
    const refused = this.#refused.get(peer.nodeId)
    return refused?.bootId === peer.bootId ? refused.reason : undefined
  }

  peerConnected(identity: NodeIdentity): void {
    if (latestLevelOf(identity) === undefined) this.#waiting.set(identity.nodeId, { identity, held: [] })
    else this.#admit(identity)
  }

  peerDisconnected(peer: NodeId): void {
    this.#waiting.delete(peer)
  }

  /** While this is true, the peer may be sent only the BUILD RPC and the formation status. */
  isWaiting(peer: NodeId): boolean {
    return this.#waiting.has(peer)
  }

  /**
   * Takes a frame of a peer that `isWaiting`. A response can only be that to BUILD. A formation status must pass too,
   * because a node answers no RPC from a data directory that it does not know yet.
   */
  hold(peer: NodeId, frame: Uint8Array, deliver: () => void): void {
    if (frame[0] === FrameKind.ANSWER || frame[0] === FrameKind.FORMATION) return deliver()
    const count = this.#waiting.get(peer)!.held.push(deliver)
    if (count > HELD_FRAMES_MAX) this.#options.disconnect(peer, 'it does not report its build')
  }

  /** `build` is undefined if the peer lacks the BUILD RPC, as version 0.1.0 does. */
  onBuild(peer: NodeId, build: Pick<NodeBuildInfo, 'levels' | 'version'> | undefined): void {
    const { levels, disconnect } = this.#options
    const waiting = this.#waiting.get(peer)
    if (waiting === undefined) return
    if (build === undefined || build.levels.max < levels.min) {
      return disconnect(peer, this.#refuse(waiting.identity, build?.version ?? undefined))
    }
    this.#waiting.delete(peer)
    this.#admit(waiting.identity)
    try {
      for (const deliver of waiting.held) deliver()
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      disconnect(peer, error.message)
    }
  }

  #admit(peer: NodeIdentity): void {
    this.#refused.delete(peer.nodeId)
    if (isOlderBuild(peer, this.#options.levels)) this.#older.add(peer.nodeId)
    else this.#older.delete(peer.nodeId)
    this.#options.onAdmitted(peer)
  }

  #refuse({ nodeId, bootId }: NodeIdentity, version: string | undefined): string {
    const reason =
      `node ${nodeId} runs ${version === undefined ? 'a version of Chronik' : `Chronik ${version}`}, which lacks ` +
      `feature level ${this.#options.levels.min}; stop it, and start it with the version of the other nodes`
    this.#refused.set(nodeId, { bootId, reason })
    return reason
  }
}
