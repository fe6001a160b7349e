// InitProducerId (key 22): a producer id and epoch, for an idempotent or a transactional producer.
// 3: a producer may name the id and epoch that it has (KIP-360); 4: PRODUCER_FENCED; 5:
// TRANSACTION_ABORTABLE. Version 6 (two-phase commit, KIP-939) is not stable in Kafka 4.4.

import { api } from '../message.ts'
import { field, int16, int32, int64, int64Clamped, nullable, string, struct } from '../schema.ts'

/**
 * Ids below it may be in use by producers that this cluster does not know, those of a cluster that is restored. Kafka has no such field,
 * and numbers its tags from 0.
 */
const USED_BELOW_TAG = 10_000

export const initProducerId = api({
  name: 'InitProducerId',
  versions: [0, 5],
  request: struct([
    field('transactionalId', nullable(string)),
    field('transactionTimeoutMs', int32),
    field('producerId', int64Clamped, { since: 3, default: -1 }),
    field('producerEpoch', int16, { since: 3, default: -1 }),
    field('usedBelow', int64Clamped, { since: 2, tag: USED_BELOW_TAG, default: -1 }),
  ]),
  response: struct([
    field('throttleTimeMs', int32, { default: 0 }),
    field('errorCode', int16),
    field('producerId', int64, { default: -1 }),
    field('producerEpoch', int16),
  ]),
})
