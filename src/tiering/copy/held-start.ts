// Where a majority has the log start. A leader moves its own first, and may be gone before others hear of it: the next one lets readers
// begin where it did before, so what they find there has to stay in the bucket until then.

import { asOffset, type Offset } from '../../base/brand.ts'
import type { ReplicatedLog } from '../../replicated-log/replicated-log.ts'

export class HeldStart {
  readonly #log: Pick<ReplicatedLog, 'advanceLogStart' | 'logStart'>
  #asked = asOffset(0)
  #offset = asOffset(0)

  /** While the replica leads, in one epoch. */
  constructor(log: Pick<ReplicatedLog, 'advanceLogStart' | 'logStart'>) {
    this.#log = log
  }

  /** It follows the replica's own soon. */
  get offset(): Offset {
    const { logStart } = this.#log
    if (logStart > this.#asked) {
      this.#asked = logStart
      void this.#follow(logStart)
    }
    return this.#offset
  }

  async #follow(logStart: Offset): Promise<void> {
    const { kind } = await this.#log.advanceLogStart(logStart)
    if (kind === 'committed' && logStart > this.#offset) this.#offset = logStart
  }
}
