// The appends that were sent to one follower and are not durable there yet, oldest first.
//
// The send window limits their total size, and an `extension` raises the limit for a follower with a long round trip.
// An append may hold a permit of the catch-up throttle, or part of the budget for express appends. Both are released
// when the append leaves the window.

import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { CatchUpPermit } from '../catch-up/catch-up-throttle.ts'
import type { SendWindowExtension } from '../send-window-extension.ts'

const WINDOW_BYTES_MAX = 8 << 20

interface InFlight {
  readonly upTo: Position
  readonly bytes: number
  readonly permit: CatchUpPermit | undefined
  readonly releaseExpress: (() => void) | undefined
  next: InFlight | undefined
}

export class SendWindow {
  readonly #extension: SendWindowExtension
  #oldest: InFlight | undefined
  #newest: InFlight | undefined
  #bytes = 0

  /** All send windows to one node share the `extension`, so a window must be cleared before it is dropped. */
  constructor(extension: SendWindowExtension) {
    this.#extension = extension
  }

  get bytes(): number {
    return this.#bytes
  }

  get isFull(): boolean {
    return this.#bytes >= WINDOW_BYTES_MAX && this.#extension.usedBytes >= this.#extension.bytes
  }

  add(upTo: Position, bytes: number, permit: CatchUpPermit | undefined, releaseExpress?: () => void): void {
    const sent: InFlight = { upTo, bytes, permit, releaseExpress, next: undefined }
    if (this.#newest === undefined) this.#oldest = sent
    else this.#newest.next = sent
    this.#newest = sent
    this.#setBytes(this.#bytes + bytes)
  }

  /** Removes the appends up to `durable`, and returns how many of their bytes were sent under the throttle. */
  acknowledge(durable: Position): number {
    let throttledBytes = 0
    const inFlightBytes = this.#bytes
    while (this.#oldest !== undefined && comparePositions(this.#oldest.upTo, durable) <= 0) {
      if (this.#oldest.permit !== undefined) throttledBytes += this.#oldest.bytes
      this.#remove(this.#oldest)
    }
    this.#extension.acknowledged(inFlightBytes - this.#bytes)
    return throttledBytes
  }

  clear(): void {
    while (this.#oldest !== undefined) this.#remove(this.#oldest)
  }

  #setBytes(bytes: number): void {
    this.#extension.usedBytes += Math.max(bytes, WINDOW_BYTES_MAX) - Math.max(this.#bytes, WINDOW_BYTES_MAX)
    this.#bytes = bytes
  }

  #remove(oldest: InFlight): void {
    this.#oldest = oldest.next
    if (oldest.next === undefined) this.#newest = undefined
    // Clear the link, because a removed entry in the GC's old generation would otherwise keep all later entries alive.
    oldest.next = undefined
    this.#setBytes(this.#bytes - oldest.bytes)
    oldest.permit?.release()
    oldest.releaseExpress?.()
  }
}
