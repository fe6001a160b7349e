// Batches that are copied from a backup get a producer id that no cluster ever assigns, so that the sequence numbers of a live producer
// are never compared with theirs (decision 0029). The batches of one producer still share one id.

import { RETIRED_PRODUCER_IDS_FROM } from '../base/producer-id-leap.ts'
import { baseSequenceAt, batchPositionsIn, producerEpochAt, producerIdAt } from './batch-header.ts'
import { setProducer } from './rewrite.ts'

/** Whether the batch has a producer id that a live producer may hold. */
export function hasLiveProducerIdAt(bytes: Uint8Array, at: number): boolean {
  const producerId = producerIdAt(bytes, at)
  return producerId >= 0 && producerId < RETIRED_PRODUCER_IDS_FROM
}

/** Rewrites whole batches in place, and is idempotent. It recomputes their CRCs, so the caller must have checked the bytes. */
export function retireProducerIds(batches: Uint8Array): void {
  for (const at of batchPositionsIn(batches)) {
    if (!hasLiveProducerIdAt(batches, at)) continue
    setProducer(batches, at, {
      producerId: producerIdAt(batches, at) + RETIRED_PRODUCER_IDS_FROM,
      producerEpoch: producerEpochAt(batches, at),
      baseSequence: baseSequenceAt(batches, at),
    })
  }
}
