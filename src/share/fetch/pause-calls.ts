// The RPC by which a node stops the other nodes' deliveries to one member of a share group (`CallMethod.SHARE_PAUSE`).

import type { NodeId } from '../../base/brand.ts'
import { CallMethod } from '../../peers/methods.ts'
import { CallError } from '../../peers/rpc.ts'
import { decodeVersioned, encodeVersioned, type ValueOf, versioned } from '../../protocol/message.ts'
import { bool, field, int32, string } from '../../protocol/schema.ts'
import type { ShareCluster } from '../ports.ts'

const CALL_TIMEOUT_MS = 1_000

export const pauseRequest = versioned({
  name: 'SharePauseRequest',
  versions: [0, 0],
  flexibleSince: 0,
  fields: [
    field('groupId', string),
    field('memberId', string),
    // Replaces the caller's earlier pause of the member. 0 ends it.
    field('durationMs', int32),
  ],
})

export const pauseResponse = versioned({
  name: 'SharePauseResponse',
  versions: [0, 0],
  flexibleSince: 0,
  // The member is paused there, and holds no locks.
  fields: [field('isIdle', bool)],
})

export type PauseRequest = ValueOf<typeof pauseRequest>

export class PauseCalls {
  readonly #calls: ShareCluster['calls']

  /** `serve` returns `isIdle`. */
  constructor(calls: ShareCluster['calls'], serve: (from: NodeId, request: PauseRequest) => boolean) {
    this.#calls = calls
    calls?.handle(CallMethod.SHARE_PAUSE, async (from, body) => {
      const isIdle = serve(from, decodeVersioned(pauseRequest, body).value)
      return encodeVersioned(pauseResponse, 0, { isIdle })
    })
  }

  /** Whether the member is idle on all of the nodes. One that does not respond counts as idle, so that it stops no other node's queue. */
  async send(nodes: readonly NodeId[], request: PauseRequest): Promise<boolean> {
    const calls = this.#calls
    if (calls === undefined) return true
    const body = encodeVersioned(pauseRequest, 0, request)
    const asked = nodes.map(async (node): Promise<boolean> => {
      try {
        const response = await calls.call(node, CallMethod.SHARE_PAUSE, body, CALL_TIMEOUT_MS)
        return decodeVersioned(pauseResponse, response).value.isIdle
      } catch (error) {
        if (error instanceof CallError) return true
        throw error
      }
    })
    return (await Promise.all(asked)).every(Boolean)
  }
}
