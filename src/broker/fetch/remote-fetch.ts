// What one fetch reads from tiered storage. It may take half of the fetch's bytes, so that neither remote nor local partitions starve.

import type { FetchAnswer } from '../../partition/fetch.ts'
import type { FetchEntry } from './fetch-entry.ts'

export class RemoteFetch {
  readonly #bytesMax: number
  readonly #onArrived: () => void
  /** An answer has no records until they have arrived. */
  readonly #answers = new Map<FetchEntry, FetchAnswer>()
  #reservedBytes = 0
  #inFlight = 0

  constructor(fetchBytesMax: number, onArrived: () => void) {
    this.#bytesMax = Math.floor(fetchBytesMax / 2)
    this.#onArrived = onArrived
  }

  get isWaiting(): boolean {
    return this.#inFlight > 0
  }

  /** Of the fetch's bytes, what local partitions cannot use. */
  get reservedBytes(): number {
    return this.#reservedBytes
  }

  answerOf(entry: FetchEntry): FetchAnswer | undefined {
    return this.#answers.get(entry)
  }

  /** A partition for which no bytes are left is read by a later fetch. */
  begin(entry: FetchEntry, local: FetchAnswer): void {
    const read = local.readRemote
    const maxBytes = Math.max(0, Math.min(entry.maxBytes, this.#bytesMax - this.#reservedBytes))
    const minOneBatch = this.#answers.size === 0
    if (read === undefined || (maxBytes === 0 && !minOneBatch)) return
    this.#answers.set(entry, local)
    this.#reservedBytes += maxBytes
    this.#inFlight++
    const arrived = (answer: FetchAnswer): void => {
      this.#answers.set(entry, answer)
      this.#inFlight--
      this.#onArrived()
    }
    void read({ maxBytes, minOneBatch }).then(arrived)
  }
}
