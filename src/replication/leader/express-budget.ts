// Bounds the *express* appends: those of quiet clients, which overtake bulk data by taking the control lane (decision 0141). They must
// never delay a heartbeat or a vote there.

import type { NodeId } from '../../base/brand.ts'

/** The limit of one append, and of what one group has in flight before its next. */
export const EXPRESS_APPEND_BYTES_MAX = 16 << 10
/** No further express message, of up to 32 KiB, is sent to a node while this much is unacknowledged. That is 50 ms at 10 Mbit/s. */
export const EXPRESS_BYTES_MAX = 64 << 10

export class ExpressBudget {
  readonly #inFlightBytes = new Map<NodeId, number>()

  hasRoom(to: NodeId): boolean {
    return (this.#inFlightBytes.get(to) ?? 0) < EXPRESS_BYTES_MAX
  }

  /** Returns the function that gives the bytes back. */
  take(to: NodeId, bytes: number): () => void {
    this.#add(to, bytes)
    return () => this.#add(to, -bytes)
  }

  #add(to: NodeId, bytes: number): void {
    const total = (this.#inFlightBytes.get(to) ?? 0) + bytes
    if (total === 0) this.#inFlightBytes.delete(to)
    else this.#inFlightBytes.set(to, total)
  }
}
