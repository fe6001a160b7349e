// Bounds the *express* appends: those of quiet clients, which overtake bulk data by taking the control lane (decision 0141). They must
// never delay a heartbeat or a vote there.

import type { NodeId } from '../../base/brand.ts'

export const EXPRESS_APPEND_BYTES_MAX = 16 << 10
/** No further express append is sent to a node while this much is unacknowledged. A link of 10 Mbit/s carries it in 50 ms. */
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
