// Holds each peer's distance, as the health monitor has measured it. The send window of a distant peer gets an
// extension, so that latency does not limit throughput. No safety rule depends on these figures.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Clock } from '#foundation/env/env.ts'
import { SendWindowExtension } from './send-window-extension.ts'

const EXTENSION_BYTES_MAX = 32 << 20

export interface PeerDistancesOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly isUp: (peer: NodeId) => boolean
  /** The limit of all extensions together. A receiver whose disk stalls has to keep what is in flight in memory. */
  readonly memoryBytes?: number | undefined
}

/** The send window of the catch-up throttle, and the send windows of all groups. */
const WINDOW_KINDS = ['catchUp', 'send'] as const
type WindowKind = (typeof WINDOW_KINDS)[number]

export class PeerDistances {
  readonly #options: PeerDistancesOptions
  readonly #extensions: Record<WindowKind, Map<NodeId, SendWindowExtension>> = { catchUp: new Map(), send: new Map() }
  #distancesMs: ReadonlyMap<NodeId, number> = new Map()

  constructor(options: PeerDistancesOptions) {
    this.#options = options
  }

  /** `distancesMs` lists every peer, the near ones with 0. */
  update(distancesMs: ReadonlyMap<NodeId, number>): void {
    this.#distancesMs = distancesMs
  }

  /** The round-trip time to a distant peer that is up. Otherwise 0. */
  msTo(peer: NodeId): number {
    const ms = this.#distancesMs.get(peer) ?? 0
    return ms > 0 && this.#options.isUp(peer) ? ms : 0
  }

  get farthestMs(): number {
    let ms = 0
    for (const peer of this.#distancesMs.keys()) ms = Math.max(ms, this.msTo(peer))
    return ms
  }

  extensionOf(peer: NodeId, kind: WindowKind): SendWindowExtension {
    const { clock, memoryBytes = Infinity } = this.#options
    const bytesMax = (): number =>
      Math.min(EXTENSION_BYTES_MAX, memoryBytes / (WINDOW_KINDS.length * this.#distancesMs.size))
    const create = (): SendWindowExtension =>
      new SendWindowExtension({ clock, distanceMs: () => this.msTo(peer), bytesMax })
    return this.#extensions[kind].getOrInsertComputed(peer, create)
  }
}
