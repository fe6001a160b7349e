// Produce (key 0): appends record batches to partitions, one batch per partition and request. v0 to v2 are advertised
// but rejected, because librdkafka disables compression if they are missing. v3: transactional id; v7: zstd; v8:
// per-record errors; v10: NOT_LEADER_OR_FOLLOWER names the new leader (KIP-951); v12: adds partitions to transactions
// implicitly (KIP-890); v13: topic ids.

import { defineApi } from '../message.ts'
import { array, field, int16, int32, int64Clamped, nullable, records, string, struct, uuid } from '../schema.ts'

/**
 * The tag of a Chronik extension for restores. In the request, it carries the offset at which to write the batches. In
 * the response, it carries the resulting log end offset. Kafka's clients skip unknown tags.
 */
const RESTORE_TAG = 10_000

const partitionProduceData = struct([
  field('index', int32),
  field('records', nullable(records)),
  field('restoreAt', int64Clamped, { since: 9, tag: RESTORE_TAG, default: -1 }),
])

const topicProduceData = struct([
  field('name', string, { until: 12, ignorable: true }),
  field('topicId', uuid, { since: 13, ignorable: true }),
  field('partitionData', array(partitionProduceData)),
])

const batchIndexAndErrorMessage = struct([
  field('batchIndex', int32),
  field('batchIndexErrorMessage', nullable(string), { default: null }),
  /** A Chronik extension for a record whose id is taken: its original's index in the batch, or -2 if that is stored. */
  field('duplicateOf', int32, { since: 9, tag: 10_000, default: -1, ignorable: true }),
])

export const leaderIdAndEpoch = struct([
  field('leaderId', int32, { default: -1 }),
  field('leaderEpoch', int32, { default: -1 }),
])

const partitionProduceResponse = struct([
  field('index', int32),
  field('errorCode', int16),
  field('baseOffset', int64Clamped),
  field('logAppendTimeMs', int64Clamped, { since: 2, default: -1, ignorable: true }),
  field('logStartOffset', int64Clamped, { since: 5, default: -1, ignorable: true }),
  field('recordErrors', array(batchIndexAndErrorMessage), { since: 8, ignorable: true }),
  field('errorMessage', nullable(string), { since: 8, default: null, ignorable: true }),
  field('currentLeader', leaderIdAndEpoch, { since: 10, tag: 0 }),
  field('logEnd', int64Clamped, { since: 9, tag: RESTORE_TAG, default: -1, ignorable: true }),
])

const topicProduceResponse = struct([
  field('name', string, { until: 12, ignorable: true }),
  field('topicId', uuid, { since: 13, ignorable: true }),
  field('partitionResponses', array(partitionProduceResponse)),
])

export const nodeEndpoint = struct([
  field('nodeId', int32),
  field('host', string),
  field('port', int32),
  field('rack', nullable(string), { default: null }),
])

export const produce = defineApi({
  name: 'Produce',
  versions: [0, 13],
  request: struct([
    field('transactionalId', nullable(string), { since: 3, default: null }),
    field('acks', int16),
    field('timeoutMs', int32),
    field('topicData', array(topicProduceData)),
  ]),
  response: struct([
    field('responses', array(topicProduceResponse)),
    field('throttleTimeMs', int32, { since: 1, default: 0, ignorable: true }),
    field('nodeEndpoints', array(nodeEndpoint), { since: 10, tag: 0 }),
  ]),
})
