// ShareAcknowledge (key 79): a share consumer acknowledges the records that it acquired (KIP-932). v2: lock renewal
// (KIP-1222).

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
  numberList,
  string,
  struct,
  uuid,
} from '../schema.ts'
import { nodeEndpoint } from './produce.ts'

/** `GAP`: the consumer found no record at the offset. */
export const AcknowledgeType = { GAP: 0, ACCEPT: 1, RELEASE: 2, REJECT: 3, RENEW: 4 } as const
export type AcknowledgeType = (typeof AcknowledgeType)[keyof typeof AcknowledgeType]

/** The epochs that open and close a share session. Every other request increments the epoch by one. */
export const ShareSessionEpoch = { OPEN: 0, CLOSE: -1 } as const

/** `acknowledgeTypes` has one type for the whole range, or one for each offset. */
export const acknowledgementBatch = struct([
  field('firstOffset', int64Clamped),
  field('lastOffset', int64Clamped),
  field('acknowledgeTypes', numberList(int8)),
  // Chronik's own: why the released or rejected records failed. It becomes the message of their dead letters.
  field('error', string, { tag: 10_000, default: '' }),
  // Chronik's own: the released records are available again at once, and this delivery is not counted.
  field('isUnattempted', bool, { tag: 10_001, default: false }),
  // Chronik's own: the result of one accepted job, in a queue that stores results. It is JSON, or a result key.
  field('result', string, { tag: 10_002, default: '' }),
  // Chronik's own: the released records wait this long, whatever their back-off. -1 leaves the wait to the back-off.
  field('waitMs', int64Clamped, { tag: 10_003, default: -1 }),
])

export const shareCurrentLeader = struct([field('leaderId', int32), field('leaderEpoch', int32)])

const acknowledgePartition = struct([
  field('partitionIndex', int32),
  field('acknowledgementBatches', array(acknowledgementBatch)),
])

const acknowledgeTopic = struct([field('topicId', uuid), field('partitions', array(acknowledgePartition))])

const partitionData = struct([
  field('partitionIndex', int32),
  field('errorCode', int16),
  field('errorMessage', nullable(string), { default: null }),
  field('currentLeader', shareCurrentLeader),
])

const topicResponse = struct([field('topicId', uuid), field('partitions', array(partitionData))])

export const shareAcknowledge = defineApi({
  name: 'ShareAcknowledge',
  versions: [1, 2],
  request: struct([
    field('groupId', nullable(string), { default: null }),
    field('memberId', nullable(string)),
    field('shareSessionEpoch', int32),
    field('isRenewAck', bool, { since: 2, default: false }),
    field('topics', array(acknowledgeTopic)),
    // Chronik's own: the result of a partition without batches is the outcome of its deferred acknowledgements since
    // the last such request.
    // An acknowledgement is deferred if the ShareFetch that carried it returned before its outcome was known.
    field('confirmsDeferred', bool, { tag: 10_000, default: false }),
  ]),
  response: struct([
    field('throttleTimeMs', int32, { default: 0 }),
    field('errorCode', int16),
    field('errorMessage', nullable(string), { default: null }),
    field('acquisitionLockTimeoutMs', int32, { since: 2, ignorable: true }),
    field('responses', array(topicResponse)),
    field('nodeEndpoints', array(nodeEndpoint)),
  ]),
})
