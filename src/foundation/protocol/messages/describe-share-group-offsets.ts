// DescribeShareGroupOffsets (key 90): returns the start offsets of share groups; null topics mean all. v1: the lag
// (KIP-1226).

import { defineApi } from '../message.ts'
import { orderBlockSchema } from '../order-block.ts'
import { array, bool, field, int16, int32, int64Clamped, nullable, string, struct, uuid } from '../schema.ts'
import { copiedShareState } from '../share-state-port.ts'

const requestTopic = struct([field('topicName', string), field('partitions', array(int32))])

const requestGroup = struct([field('groupId', string), field('topics', nullable(array(requestTopic)))])

const responsePartition = struct([
  field('partitionIndex', int32),
  field('startOffset', int64Clamped),
  field('leaderEpoch', int32),
  field('lag', int64Clamped, { since: 1, default: -1, ignorable: true }),
  field('errorCode', int16),
  field('errorMessage', nullable(string), { default: null }),
  // These counters are Chronik extensions, and are -1 if unknown. Except for `inFlight`, they are totals since the last
  // offset reset. `archived` includes dead-lettered records.
  field('inFlight', int64Clamped, { tag: 10_000, default: -1 }),
  field('redelivered', int64Clamped, { tag: 10_001, default: -1 }),
  field('deadLettered', int64Clamped, { tag: 10_002, default: -1 }),
  field('archived', int64Clamped, { tag: 10_003, default: -1 }),
  // The reason why dead letters cannot currently be written, or null.
  field('deadLetterError', nullable(string), { tag: 10_004, default: null }),
  // `share.auto.offset.reset` made the group skip the records below this offset.
  field('skippedBelow', int64Clamped, { tag: 10_005, default: 0 }),
  // The records that wait for a retry.
  field('retrying', int64Clamped, { tag: 10_006, default: -1 }),
  // Where the group's dead letters of this topic go, if anywhere.
  field('deadLetterTopic', string, { tag: 10_007, default: '' }),
  // What the group has finished or retried above its start offset.
  field('shareState', copiedShareState, { tag: 10_008 }),
  // The offset after the group's last failed record of which no dead letter has a copy.
  field('uncopiedBelow', int64Clamped, { tag: 10_009, default: 0 }),
  // The group's `FailureHistory`. The digest is 0 if it has none.
  // That is a hash chain over the offsets of failed records, by which a reader notices a missing dead letter.
  field('failedBelow', int64Clamped, { tag: 10_010, default: 0 }),
  field('failureDigest', int64Clamped, { tag: 10_011, default: 0 }),
  // In a topic that is ordered by key: the record that the most others wait for.
  field('orderBlock', nullable(orderBlockSchema), { tag: 10_012, default: null }),
])

const responseTopic = struct([
  field('topicName', string),
  field('topicId', uuid),
  field('partitions', array(responsePartition)),
  // For a topic that the request names: whether it is a queue. A worker may lack the ACL to read that config.
  field('isQueue', bool, { tag: 10_000, default: false }),
])

const responseGroup = struct([
  field('groupId', string),
  field('topics', array(responseTopic)),
  field('errorCode', int16),
  field('errorMessage', nullable(string), { default: null }),
])

export const describeShareGroupOffsets = defineApi({
  name: 'DescribeShareGroupOffsets',
  versions: [0, 1],
  request: struct([
    field('groups', array(requestGroup)),
    // Chronik's own, for backups and links: groups whose topics are null get `shareState`.
    field('withShareState', bool, { tag: 10_000, default: false }),
    // They get it also if it has only a failure history.
    field('withFailureHistory', bool, { tag: 10_001, default: false }),
  ]),
  response: struct([field('throttleTimeMs', int32, { default: 0 }), field('groups', array(responseGroup))]),
})
