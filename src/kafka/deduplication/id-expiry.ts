// Finds how far the TTLs of a partition's ids have ended, on its leader (law R22.9 in docs/laws.md). Retention depends on
// it, so it never waits for the key index, which a filling disk stops, and a long search goes on between its calls.

import { stackOfError } from '#foundation/base/error-text.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import type { KeyIndex } from '#kafka/key-index/key-index.ts'
import { readHolders } from './id-index.ts'

const SCAN_BYTES = 512 * 1024

export interface ExpiredIds {
  /** No record below this offset holds an id by its TTL. */
  readonly offset: number
  /** False if the search has not ended, so that a later call may get further. */
  readonly isFinal: boolean
}

/** It serves one leader epoch. */
export class IdExpiry {
  readonly #index: KeyIndex
  /** No record below `offset` holds an id by its TTL, and the one at `offset` does until `untilMs`. */
  #expired = { offset: 0, untilMs: 0 }
  #searchEnd = 0
  #searching: Promise<void> | undefined
  #isClosed = false

  constructor(index: KeyIndex) {
    this.#index = index
  }

  close(): void {
    this.#isClosed = true
  }

  /** The offset is at most `below`. After `waitMs`, it resolves with what is known by then. */
  async expiredBelow(below: number, waitMs: number): Promise<ExpiredIds> {
    const { replica, services } = this.#index
    const end = Math.min(below, replica.log.highWatermark)
    this.#searchEnd = Math.max(this.#searchEnd, end)
    this.#searching ??= this.#search().finally(() => (this.#searching = undefined))
    await raceTimeout(services.env.timers, this.#searching, waitMs)
    return { offset: Math.min(below, this.#expired.offset), isFinal: !this.#mustRead(end) }
  }

  #mustRead(end: number): boolean {
    const index = this.#index
    const withoutIds = index.hasReached(0) && index.isEmpty ? index.indexedTo : 0
    const offset = Math.max(index.replica.log.logStart, withoutIds)
    if (this.#expired.offset < offset) this.#expired = { offset, untilMs: 0 }
    return this.#expired.offset < end && this.#expired.untilMs <= index.services.env.clock.nowMs()
  }

  /** Never rejects. After a failure, the next call tries again. */
  async #search(): Promise<void> {
    const { replica, services } = this.#index
    const isOver = (): boolean => this.#isClosed || this.#index.isClosed
    while (!isOver() && this.#mustRead(this.#searchEnd)) {
      const from = this.#expired.offset
      const limiter = services.limiters[from < replica.log.localStart ? 'remoteReads' : 'builds']
      try {
        await limiter.within(() => this.#read(from))
      } catch (error) {
        if (isOver() || from < replica.log.logStart) continue
        const fields = { topic: replica.topic, partition: replica.index, offset: from, error: stackOfError(error) }
        return services.log.warn("retention waits, because the TTLs of a queue's ids could not be read", fields)
      }
    }
  }

  async #read(from: number): Promise<void> {
    const { replica, services } = this.#index
    const { holders, next } = await readHolders(replica, { from, maxBytes: SCAN_BYTES, isTimedOnly: true })
    if (next <= from) throw new Error(`there is nothing to read at offset ${from}`)
    const nowMs = services.env.clock.nowMs()
    const held = holders.find(({ offset, untilMs }) => offset >= from && untilMs > nowMs)
    this.#expired = held ?? { offset: next, untilMs: 0 }
  }
}
