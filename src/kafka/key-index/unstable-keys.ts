// The keys between a leader's last stable offset and its high watermark. A lookup must wait for an open transaction
// only if its own key is among them, so one long transaction does not hold up the whole partition. They are read only
// while lookups need them.

import type { Deadline } from '#foundation/env/retry.ts'
import { Turns } from '#foundation/env/turns.ts'
import { type KeySink, scanIndexKeys } from './key-scan.ts'
import { KeyTable } from './key-table.ts'
import type { IndexedReplica, KeyIndexDefinition, KeyIndexServices } from './ports.ts'

const READ_BYTES = 256 * 1024

export interface UnstableKeysOptions {
  readonly services: KeyIndexServices
  readonly replica: IndexedReplica
  readonly definition: KeyIndexDefinition
  /** Where the index ends now. */
  readonly from: number
  readonly onGap: () => void
}

export class UnstableKeys {
  readonly #options: UnstableKeysOptions
  readonly #table: KeyTable
  #scannedTo: number
  #undecodableTo = 0
  #scanning: Promise<void> | undefined
  #isFull = false
  #isClosed = false

  constructor(options: UnstableKeysOptions) {
    this.#options = options
    this.#table = new KeyTable(options.services.tableMemory, options.services.limits.unstableKeys)
    this.#scannedTo = options.from
  }

  /** Whether a new instance would serve better, now that the index ends at `indexedTo`. */
  isOutdated(indexedTo: number): boolean {
    return indexedTo > this.#options.from && (this.#isFull || indexedTo >= this.#scannedTo)
  }

  /** The offset that the index must reach in order to have every record of the key below `end`. */
  async endOf(digest: Int32Array, end: number, deadline: Deadline): Promise<number | 'closed'> {
    while (this.#scannedTo < end && !this.#isFull && !this.#isClosed) {
      await (this.#scanning ??= this.#scan().finally(() => (this.#scanning = undefined)))
      if (deadline.isExpired) break
    }
    if (this.#isClosed) return 'closed'
    if (this.#scannedTo < end) return end
    return Math.min(end, Math.max(this.#undecodableTo, (this.#table.find(digest) ?? -1) + 1))
  }

  close(): void {
    this.#isClosed = true
    this.#table.clear()
  }

  async #scan(): Promise<void> {
    const { services, replica, definition, onGap } = this.#options
    const sink: KeySink = {
      skipsAborted: false,
      isCurrent: () => !this.#isClosed,
      put: (entry) => this.#table.put(entry),
      onGap,
      onUndecodable: (to) => void (this.#undecodableTo = to),
      onProgress: (to) => void (this.#scannedTo = to),
    }
    const range = { from: this.#scannedTo, below: replica.log.highWatermark, maxBytes: READ_BYTES }
    const turns = new Turns(services.env.timers)
    this.#isFull = (await scanIndexKeys({ replica, definition, ...range, turns }, sink)) === 'full'
  }
}
