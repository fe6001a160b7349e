// Starts scrubs on all nodes, and collects their progress and findings.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import type { Timers } from '#foundation/env/env.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { defineRpc, type RpcResponseOf } from '#log/peers/define-rpc.ts'
import { jsonBody } from '#log/peers/rpc-bodies.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import { json } from '#foundation/protocol/json.ts'
import { REPAIR_STATES, type RepairState } from '#foundation/base/features/scrub-terms.ts'
import { SCRUB_PASS_FIELDS } from '#log/storage/scrub/scrub-state.ts'
import type { KnownDamage, Scrubber } from '#log/storage/scrub/scrubber.ts'

/** Returns a node's scrub status. With `start`, the node first starts a pass. */
export const SCRUB_RPC = defineRpc({
  name: 'SCRUB',
  request: jsonBody(json.object({ start: json.boolean })),
  response: jsonBody(
    json.object({
      // Whether the scrub reads with direct I/O, and so checks the disk and not the page cache.
      isDirect: json.nullable(json.boolean),
      running: json.nullable(json.object({ ...SCRUB_PASS_FIELDS, totalBytes: json.number })),
      last: json.nullable(json.object({ ...SCRUB_PASS_FIELDS, endedMs: json.number })),
      damageCount: json.integer,
      damage: json.array(
        json.object({
          file: json.string,
          from: json.nullable(json.number),
          to: json.nullable(json.number),
          state: json.oneOf(...REPAIR_STATES),
          reason: json.string,
        }),
      ),
    }),
  ),
})

export type NodeScrub = RpcResponseOf<typeof SCRUB_RPC>

export interface NodeScrubStatus {
  readonly nodeId: NodeId
  /** Why `scrub` is null, if it is. */
  readonly problem: 'down' | 'no-response' | null
  readonly scrub: NodeScrub | null
}

export interface ClusterScrubOptions {
  readonly nodeId: NodeId
  readonly scrubber: Scrubber
  readonly calls: RpcTransport
  readonly nodes: () => readonly NodeId[]
  readonly isUp: (peer: NodeId) => boolean
  readonly repairStateOf: (id: LogId) => RepairState
  readonly timers: Timers
}

const TIMEOUT_MS = 5_000
const LISTED_DAMAGE_MAX = 100

const REASONS: Readonly<Record<RepairState, string>> = {
  repairing: 'it is being fetched from another replica',
  waiting: 'the repair waits for a replica that is down or recovering, or for a disk that fails',
  unrepairable: 'no other replica can supply these records',
}

export class ClusterScrub {
  readonly #options: ClusterScrubOptions

  constructor(options: ClusterScrubOptions) {
    this.#options = options
    SCRUB_RPC.serve(options.calls, (request) => this.#respond(request))
  }

  /**
   * Returns every node's status, by ascending id. With `start`, each node first starts a pass, unless a requested one
   * is running.
   */
  ask(request: { readonly start: boolean }): Promise<NodeScrubStatus[]> {
    const nodes = this.#options.nodes().toSorted((a, b) => a - b)
    return Promise.all(nodes.map((nodeId) => this.#askNode(nodeId, request)))
  }

  async #askNode(nodeId: NodeId, request: { readonly start: boolean }): Promise<NodeScrubStatus> {
    const { calls, isUp, timers } = this.#options
    const isSelf = nodeId === this.#options.nodeId
    if (!isSelf && !isUp(nodeId)) return { nodeId, problem: 'down', scrub: null }
    const scrub = await (isSelf
      ? raceTimeout(timers, this.#respond(request), TIMEOUT_MS)
      : SCRUB_RPC.tryCall(calls, nodeId, request, TIMEOUT_MS))
    return scrub === undefined ? { nodeId, problem: 'no-response', scrub: null } : { nodeId, problem: null, scrub }
  }

  async #respond({ start }: { readonly start: boolean }): Promise<NodeScrub> {
    const { scrubber } = this.#options
    await (start ? scrubber.request() : scrubber.load())
    const { isDirect = null, running, last } = scrubber.report!
    const damage = [...scrubber.damage()].map((known) => this.#describe(known))
    // List unfinished repairs first, so that a client which waits for them sees one as long as there is any.
    damage.sort((a, b) => REPAIR_STATES.indexOf(a.state) - REPAIR_STATES.indexOf(b.state))
    return { isDirect, running, last, damageCount: damage.length, damage: damage.slice(0, LISTED_DAMAGE_MAX) }
  }

  #describe(known: KnownDamage): NodeScrub['damage'][number] {
    const { file } = known
    if (known.log === undefined) return { file, from: null, to: null, state: 'waiting', reason: known.reason }
    const state = this.#options.repairStateOf(known.log)
    return { file, ...known.range, state, reason: REASONS[state] }
  }
}
