// Follows the transactions in the batches of a backup, to count those that a restore will abort.

import { batchPositionsIn, isControlAt, isTransactionalAt, producerIdAt } from '#foundation/records/batch-header.ts'

export class OpenTransactions {
  /** The ids of producers with an open transaction, by `fetchPositionKey`. */
  readonly #open = new Map<string, Set<number>>()

  /** Scans the partition's next batches, which must be passed in offset order. */
  add(partition: string, batches: Uint8Array): void {
    for (const at of batchPositionsIn(batches)) {
      if (!isTransactionalAt(batches, at)) continue
      const producers = this.#open.getOrInsertComputed(partition, () => new Set<number>())
      if (isControlAt(batches, at)) producers.delete(producerIdAt(batches, at))
      else producers.add(producerIdAt(batches, at))
    }
  }

  /** The number of producers with an open transaction in any of these partitions. */
  countIn(partitions: Iterable<string>): number {
    return new Set([...partitions].flatMap((key) => [...(this.#open.get(key) ?? [])])).size
  }
}
