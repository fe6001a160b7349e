// Limits the bytes of express appends in flight to each node (decision 0141). The limit keeps them from delaying the
// heartbeats and votes on the control lane.

import type { NodeId } from '#foundation/base/brand.ts'

/** The size limit of one express append. A group with this much in flight sends no further one. */
export const EXPRESS_APPEND_BYTES_MAX = 16 << 10
/**
 * No further express message, of up to 32 KiB, is sent to a node while this much is unacknowledged. That is 50 ms at 10
 * Mbit/s.
 */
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
