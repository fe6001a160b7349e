// Tracks the log start offset that a majority of replicas holds. A leader advances its own first and may fail before the others learn
// of it. The next leader then serves from the old offset, so those records must stay in the bucket until a majority has the new one.

import { asOffset, type Offset } from '../../base/brand.ts'
import type { ReplicatedLog } from '../../replicated-log/replicated-log.ts'

export class CommittedLogStart {
  readonly #log: Pick<ReplicatedLog, 'advanceLogStart' | 'logStart'>
  #asked = asOffset(0)
  #offset = asOffset(0)

  /** An instance is valid while the replica leads in one epoch. */
  constructor(log: Pick<ReplicatedLog, 'advanceLogStart' | 'logStart'>) {
    this.#log = log
  }

  /** The log start offset that a majority holds. Reading it starts the replication of a newer local one. */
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
