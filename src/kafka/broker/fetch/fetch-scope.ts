// What the result of a read depends on besides the partition and the consumer's position. A session skips its caught-up
// partitions only while all of this stays the same.

import type { Clock } from '#foundation/env/env.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'

/**
 * How often a rack-aware consumer's read replica is selected again. A timer is needed because ISR and node health
 * changes raise no event.
 */
export const REPLICA_RESELECT_INTERVAL_MS = 250

export interface FetchConsumer extends Requester {
  readonly rack: string
  readonly readCommitted: boolean
}

export class FetchReadDependencies {
  #consumer: FetchConsumer | undefined
  #metadataVersion = 0
  #sinceMs = 0

  /** Records the current scope. Returns true if that invalidates earlier reads. */
  update(consumer: FetchConsumer, metadataVersion: number, clock: Clock): boolean {
    const before = this.#consumer
    const isSame =
      before !== undefined &&
      metadataVersion === this.#metadataVersion &&
      consumer.principal === before.principal &&
      consumer.clientHost === before.clientHost &&
      consumer.listener === before.listener &&
      consumer.readCommitted === before.readCommitted &&
      consumer.rack === before.rack &&
      (consumer.rack === '' || clock.monotonicMs() - this.#sinceMs < REPLICA_RESELECT_INTERVAL_MS)
    if (isSame) return false
    this.#consumer = consumer
    this.#metadataVersion = metadataVersion
    this.#sinceMs = clock.monotonicMs()
    return before !== undefined
  }
}
