// The state of a transactional id as it lies in __transaction_state. The int16 that opens the key is the record's type, 0; the
// value's is its version, of which 1 is written. A tombstone has no value.

import { versioned } from '../message.ts'
import { array, field, int16, int32, int64, int8, nullable, string, struct, uuid } from '../schema.ts'

/** Kafka keeps the last epoch in memory only, so a failover can fence a producer that merely retries. Its readers skip unknown tags. */
const LAST_PRODUCER_EPOCH_TAG = 10_000
/** Kafka knows a transaction's topics by name only. */
const TOPIC_IDS_TAG = 10_001

export const transactionLogKey = versioned({
  name: 'TransactionLogKey',
  versions: [0, 0],
  fields: [field('transactionalId', string)],
})

const topicPartitions = struct([field('topic', string), field('partitionIds', array(int32))])

export const transactionLogValue = versioned({
  name: 'TransactionLogValue',
  versions: [0, 1],
  flexibleSince: 1,
  fields: [
    field('producerId', int64),
    field('previousProducerId', int64, { since: 1, tag: 0, default: -1 }),
    field('nextProducerId', int64, { since: 1, tag: 1, default: -1 }),
    field('producerEpoch', int16),
    field('nextProducerEpoch', int16, { since: 1, tag: 3, default: -1 }),
    field('transactionTimeoutMs', int32),
    field('transactionStatus', int8),
    field('transactionPartitions', nullable(array(topicPartitions))),
    field('transactionLastUpdateTimestampMs', int64),
    field('transactionStartTimestampMs', int64),
    field('clientTransactionVersion', int16, { since: 1, tag: 2, default: 0 }),
    field('lastProducerEpoch', int16, { since: 1, tag: LAST_PRODUCER_EPOCH_TAG, default: -1 }),
    field('topicIds', array(uuid), { since: 1, tag: TOPIC_IDS_TAG }),
  ],
})
