// ShareFetch (key 78): a share consumer acquires records, and may acknowledge earlier ones in the same request
// (KIP-932). v2: acquire modes (KIP-1206) and lock renewal (KIP-1222).

import { defineApi } from '../message.ts'
import {
  array,
  bool,
  field,
  int16,
  int32,
  int64Clamped,
  int8,
  nullable,
  records,
  string,
  struct,
  uuid,
} from '../schema.ts'
import { nodeEndpoint } from './produce.ts'
import { acknowledgementBatch, shareCurrentLeader } from './share-acknowledge.ts'

/** `BATCH_OPTIMIZED` may exceed `maxRecords` to end at a batch boundary; `RECORD_LIMIT` never does. */
export const ShareAcquireMode = { BATCH_OPTIMIZED: 0, RECORD_LIMIT: 1 } as const

const fetchPartition = struct([
  field('partitionIndex', int32),
  field('acknowledgementBatches', array(acknowledgementBatch)),
])

const fetchTopic = struct([field('topicId', uuid), field('partitions', array(fetchPartition))])

const forgottenTopic = struct([field('topicId', uuid), field('partitions', array(int32))])

const acquiredRecords = struct([
  field('firstOffset', int64Clamped),
  field('lastOffset', int64Clamped),
  field('deliveryCount', int16),
  // Chronik's own, if the request has `keepsLocks`: a release at this delivery count, or a higher one, is final.
  field('attempts', int16, { tag: 10_000, default: 0 }),
])

const partitionData = struct([
  field('partitionIndex', int32),
  field('errorCode', int16),
  field('errorMessage', nullable(string), { default: null }),
  field('acknowledgeErrorCode', int16),
  field('acknowledgeErrorMessage', nullable(string), { default: null }),
  field('currentLeader', shareCurrentLeader),
  field('records', records),
  field('acquiredRecords', array(acquiredRecords)),
  // Chronik's own: the acknowledgements were applied, but have no outcome yet. `acknowledgeErrorCode` is then
  // REQUEST_TIMED_OUT.
  field('isAcknowledgementDeferred', bool, { tag: 10_000, default: false }),
  // Chronik's own, if the request has `keepsLocks`: the topic has `chronik.queue.results`.
  field('storesResults', bool, { tag: 10_001, default: false }),
])

const topicResponse = struct([field('topicId', uuid), field('partitions', array(partitionData))])

export const shareFetch = defineApi({
  name: 'ShareFetch',
  versions: [1, 2],
  request: struct([
    field('groupId', nullable(string), { default: null }),
    field('memberId', nullable(string)),
    field('shareSessionEpoch', int32),
    field('maxWaitMs', int32),
    field('minBytes', int32),
    field('maxBytes', int32, { default: 2147483647 }),
    field('maxRecords', int32),
    field('batchSize', int32),
    field('shareAcquireMode', int8, { since: 2, default: 0, ignorable: true }),
    field('isRenewAck', bool, { since: 2, default: false }),
    field('topics', array(fetchTopic)),
    field('forgottenTopicsData', array(forgottenTopic)),
    // Chronik's own: the fetch need not wait for its acknowledgements. A later ShareAcknowledge asks for their outcome.
    field('mayDeferAcknowledgements', bool, { tag: 10_000, default: false }),
    // Chronik's own: the consumer takes its renewals and acknowledgements to a partition's next leader. They are
    // refused without a lock, also below the start offset.
    field('keepsLocks', bool, { tag: 10_001, default: false }),
    // Chronik's own: the retry options of the acquired records that have no such header (`queue-terms.ts`).
    field('attempts', int16, { tag: 10_002, default: 0 }),
    field('backoff', string, { tag: 10_003, default: '' }),
    // Chronik's own: the worker's rate limit, which it shares with the other workers that have one.
    field('limiterMax', int32, { tag: 10_004, default: 0 }),
    field('limiterDurationMs', int64Clamped, { tag: 10_005, default: 0 }),
  ]),
  response: struct([
    field('throttleTimeMs', int32, { default: 0 }),
    field('errorCode', int16),
    field('errorMessage', nullable(string), { default: null }),
    field('acquisitionLockTimeoutMs', int32),
    field('responses', array(topicResponse)),
    field('nodeEndpoints', array(nodeEndpoint)),
    // Chronik's own, if the request has `keepsLocks`: the cluster hands locks over, and applies retry options.
    field('keepsLocks', bool, { tag: 10_000, default: false }),
  ]),
})
