// Where a log begins, as accepted: for readers, and on this disk. The first is the same on every replica in the end, the second is each
// replica's own. Invariant: log start ≤ local start ≤ log end.

import { asLocalStart, type LocalStart, type Offset } from '../../base/brand.ts'

export class AcceptedStarts {
  #logStart: Offset
  #localStart: LocalStart

  constructor({ logStart, localStart }: { logStart: Offset; localStart: LocalStart }) {
    this.#logStart = logStart
    this.#localStart = localStart
  }

  get logStart(): Offset {
    return this.#logStart
  }

  get localStart(): LocalStart {
    return this.#localStart
  }

  /** Bytes that nobody may read count as gone, also while their segment has later ones. */
  advance(logStart: Offset): void {
    this.#logStart = logStart
    if (logStart > this.#localStart) this.#localStart = asLocalStart(logStart)
  }

  /** What lies below is elsewhere, for whoever asks. */
  release(to: Offset): void {
    if (to > this.#localStart) this.#localStart = asLocalStart(to)
  }

  /** The log is empty from `begin` on, whatever lay on the disk. */
  beginAnew(logStart: Offset, begin: Offset): void {
    this.#logStart = logStart
    this.#localStart = asLocalStart(begin)
  }
}
