// The RPC by which a node stops the other nodes' deliveries to one member of a share group.

import type { NodeId } from '#foundation/base/brand.ts'
import { defineRpc, type RpcRequestOf } from '#log/peers/define-rpc.ts'
import { structBody } from '#log/peers/rpc-bodies.ts'
import { bool, field, int32, string } from '#foundation/protocol/schema.ts'
import type { ShareCluster } from '../ports.ts'

const CALL_TIMEOUT_MS = 1_000

export const SHARE_PAUSE_RPC = defineRpc({
  name: 'SHARE_PAUSE',
  request: structBody('SharePauseRequest', [
    field('groupId', string),
    field('memberId', string),
    // How long to pause the member. Replaces the calling node's earlier pause; 0 ends the pause.
    field('durationMs', int32),
  ]),
  // True if the member is paused on the responding node and holds no locks there.
  response: structBody('SharePauseResponse', [field('isIdle', bool)]),
})

export type SharePauseRpcRequest = RpcRequestOf<typeof SHARE_PAUSE_RPC>

export class SharePauseRpc {
  readonly #calls: ShareCluster['calls']

  /** `serve` handles incoming pause requests, and returns whether the member is paused and holds no locks. */
  constructor(calls: ShareCluster['calls'], serve: (from: NodeId, request: SharePauseRpcRequest) => boolean) {
    this.#calls = calls
    SHARE_PAUSE_RPC.serve(calls, (request, from) => ({ isIdle: serve(from, request) }))
  }

  /**
   * Returns whether the member is idle on all nodes. An unresponsive node counts as idle, so that it can't block
   * delivery elsewhere.
   */
  async send(nodes: readonly NodeId[], request: SharePauseRpcRequest): Promise<boolean> {
    const calls = this.#calls
    if (calls === undefined) return true
    const asked = nodes.map((node) => SHARE_PAUSE_RPC.tryCall(calls, node, request, CALL_TIMEOUT_MS))
    return (await Promise.all(asked)).every((response) => response?.isIdle ?? true)
  }
}
