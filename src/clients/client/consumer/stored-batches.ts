// Reads the batches of one partition as they are stored, with the outcome of their transactions.

import { recordCountAt } from '#foundation/records/batch-header.ts'
import type { Cluster } from '../cluster.ts'
import { CONSUMER_DEFAULTS, type Isolation } from './consumer-options.ts'
import { fetchFromLeader } from './leader-fetch.ts'
import type { TopicPartition } from '../partition-offsets.ts'
import { BatchWalk } from '../reader/batch-walk.ts'

export interface StoredBatch {
  readonly bytes: Uint8Array
  /** The offset after the batch, which compaction preserves. */
  readonly next: number
  readonly isAborted: boolean
}

/**
 * Yields the batches from the one that contains `offset` up to the last stable offset, skipping empty ones. With
 * `read_uncommitted` it reads up to the high watermark, and `isAborted` is always false. Throws BadBatchError,
 * KafkaError, RequestError.
 */
export async function* readStoredBatches(
  cluster: Cluster,
  { isolation = 'read_committed', ...partition }: TopicPartition & { readonly isolation?: Isolation },
  offset: number,
  fetchBytes = CONSUMER_DEFAULTS.partitionBytesMax,
): AsyncGenerator<StoredBatch, undefined> {
  const options = { partitionBytesMax: fetchBytes, isolation }
  for (let next = offset; ;) {
    const from = next
    const fetched = await fetchFromLeader(cluster, { ...partition, offset: from }, options)
    for (const walk = new BatchWalk(fetched, from); walk.next();) {
      const bytes = walk.checkedBatch()
      next = walk.nextOffset
      if (recordCountAt(bytes, 0) > 0) yield { bytes, next, isAborted: walk.kind === 'aborted' }
    }
    const end = isolation === 'read_committed' ? fetched.lastStableOffset : fetched.highWatermark
    if (next <= from || next >= end) return undefined
  }
}
