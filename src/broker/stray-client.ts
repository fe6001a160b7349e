// A client that wants another node. The name of that one may have led here when the client connected, since the address was that node's
// before: clients then learn again and again that they should ask where they believe to be. Only a new connection helps.

import { ErrorCode } from '../protocol/error-codes.ts'

/** By then, whoever has old metadata has asked for new. */
const PATIENCE_MS = 5_000
/** By then, whoever asks for new metadata when it is sent away has got some. */
const PERSISTENT_MS = 2_500
/** Who does not come back in this time has found its way. */
const GONE_MS = 2_000

export const sendsAway = (code: number): boolean =>
  code === ErrorCode.NOT_LEADER_OR_FOLLOWER || code === ErrorCode.NOT_COORDINATOR

export class StrayClient {
  #sinceMs = -Infinity
  #lastMs = -Infinity

  /** True: it has been sent away for so long that metadata alone won't lead it elsewhere. */
  isPersistent(nowMs: number): boolean {
    return nowMs - this.#lastMs <= GONE_MS && nowMs - this.#sinceMs >= PERSISTENT_MS
  }

  /** To be called whenever it is sent away; monotonic. True: its connection is to end. */
  isLost(nowMs: number): boolean {
    if (nowMs - this.#lastMs > GONE_MS) this.#sinceMs = nowMs
    this.#lastMs = nowMs
    return nowMs - this.#sinceMs >= PATIENCE_MS
  }
}
