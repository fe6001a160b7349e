// Lets a learner of a tiered partition skip the records that are in tiered storage (KIP-1023). The learner's log then
// begins at the end of the tiered data. Its node must first verify that it can read the skipped objects, as a replica
// does before it deletes local segments (law R10 in docs/laws.md). If the node cannot read them, the learner copies the
// leader's whole local log.

import { asOffset, type LogId, type NodeId, type Offset } from '#foundation/base/brand.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { binaryBody } from '#log/peers/rpc-bodies.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import type { SegmentRange } from '#log/storage/store.ts'
import { readLogRange, writeLogRange } from '../group/group-id.ts'

/** The RPC timeout is long, because the learner reads part of every object in the range. */
const TIMEOUT_MS = 60_000
const NOT_OPEN = -1

/**
 * Asks a learner's node to verify a range in tiered storage. The response is the end of the verified part, or NOT_OPEN.
 */
export const VERIFY_TIERED_RANGE_RPC = defineRpc({
  name: 'VERIFY_REMOTE',
  request: binaryBody(readLogRange, writeLogRange),
  response: binaryBody(
    (reader) => reader.int64(),
    (writer, end) => writer.int64(end),
  ),
})

export interface TieredRangeVerifierOptions {
  readonly calls: RpcTransport
  /**
   * Resolves with the offset up to which this node can read the range from tiered storage. Undefined if its replica is
   * not open yet.
   */
  readonly verify: (log: LogId, range: SegmentRange) => Promise<Offset> | undefined
}

export class TieredRangeVerifier {
  readonly #calls: TieredRangeVerifierOptions['calls']

  constructor({ calls, verify }: TieredRangeVerifierOptions) {
    this.#calls = calls
    VERIFY_TIERED_RANGE_RPC.serve(calls, async ({ log, ...range }) => (await verify(log, range)) ?? NOT_OPEN)
  }

  /**
   * Returns the offset within the range at which the learner's log may begin, or undefined if the caller should retry
   * later.
   */
  async ask(learner: NodeId, log: LogId, { from, to }: SegmentRange): Promise<Offset | undefined> {
    const verified =
      (await VERIFY_TIERED_RANGE_RPC.tryCall(this.#calls, learner, { log, from, to }, TIMEOUT_MS)) ?? from
    return verified === NOT_OPEN ? undefined : asOffset(Math.max(from, Math.min(verified, to)))
  }
}
