// Which levels of formats the other nodes know (`base/format-level.ts`). Each node asks each other one anew whenever that one is up:
// what ran there before may have been another build. Nothing of it is written down.

import type { NodeId } from '../base/brand.ts'
import { Level, type LevelRange } from '../base/format-level.ts'
import type { Clock, Timer, Timers } from '../env/env.ts'
import { field, int16, int64, string } from '../protocol/schema.ts'
import { defineRpc } from './define-rpc.ts'
import { emptyBody, structBody } from './rpc-bodies.ts'
import { isNoMethod, type RpcTransport } from './rpc.ts'
import { LAST_CALL_METHOD } from './methods.ts'

/** What a process says of itself. */
export interface BuildFacts {
  readonly levels: LevelRange
  /** Of Chronik, for people; null: it does not say. */
  readonly version: string | null
  /** By this node's monotonic clock: since when the builds there have known the latest of these levels, as far as is known. */
  readonly knownSinceMs: number
  /** The last method of calls that it answers; 0: one before STOPPING, since builds have said it only from that on. */
  readonly lastCall: number
}

/** A build that does not know the question. */
const WITHOUT_LEVELS = { levels: { min: Level.FIRST, max: Level.FIRST }, version: null, lastCall: 0 }

const ANSWER_MS_MAX = 1_000
const AGAIN_MS = 200

export const BUILD_RPC = defineRpc({
  name: 'BUILD',
  since: Level.FIRST,
  request: emptyBody,
  response: structBody(
    'BuildFacts',
    [
      field('min', int16),
      field('max', int16),
      field('version', string),
      /** For how long the builds there have known the latest level. */
      field('knownForMs', int64, { since: 1, default: 0 }),
      field('lastCall', int16, { tag: 0, default: 0 }),
    ],
    { version: 1, newerAs: 'last' },
  ),
})

export interface PeerLevelsOptions {
  readonly clock: Clock
  readonly timers: Timers
  readonly calls: RpcTransport
  readonly own: { readonly levels: LevelRange; readonly version: string; readonly knownForMs: () => number }
}

export class PeerLevels {
  readonly #options: PeerLevelsOptions
  /** Of the processes that are up; undefined: asked, and not known yet. */
  readonly #peers = new Map<NodeId, { facts: BuildFacts | undefined; again?: Timer }>()

  constructor(options: PeerLevelsOptions) {
    this.#options = options
    BUILD_RPC.serve(options.calls, () => {
      const { levels, version } = options.own
      const knownForMs = Math.floor(options.own.knownForMs())
      return { ...levels, version, knownForMs, lastCall: LAST_CALL_METHOD }
    })
  }

  get own(): BuildFacts {
    const { clock, own } = this.#options
    const { levels, version, knownForMs } = own
    const knownSinceMs = clock.monotonicMs() - knownForMs()
    return { levels, version, knownSinceMs, lastCall: LAST_CALL_METHOD }
  }

  /** Undefined: it is not up, or has not said so yet. */
  of(peer: NodeId): BuildFacts | undefined {
    return this.#peers.get(peer)?.facts
  }

  /** Another process may run there from now on. */
  peerUp(peer: NodeId): void {
    this.peerDown(peer)
    this.#peers.set(peer, { facts: undefined })
    void this.#ask(peer)
  }

  peerDown(peer: NodeId): void {
    this.#peers.get(peer)?.again?.cancel()
    this.#peers.delete(peer)
  }

  close(): void {
    for (const peer of [...this.#peers.keys()]) this.peerDown(peer)
  }

  async #ask(peer: NodeId): Promise<void> {
    const asked = this.#peers.get(peer)
    if (asked === undefined) return
    const { calls, clock } = this.#options
    try {
      const { min, max, version, knownForMs, lastCall } = await BUILD_RPC.call(calls, peer, null, ANSWER_MS_MAX)
      const knownSinceMs = clock.monotonicMs() - knownForMs
      asked.facts = { levels: { min, max }, version, knownSinceMs, lastCall }
    } catch (error) {
      if (isNoMethod(error, BUILD_RPC.id)) {
        asked.facts = { ...WITHOUT_LEVELS, knownSinceMs: clock.monotonicMs() }
      }
      // Whatever else went wrong says nothing of the build.
      else if (this.#peers.get(peer) === asked) {
        asked.again = this.#options.timers.after(AGAIN_MS, () => void this.#ask(peer))
      }
    }
  }
}
