// DescribeShareGroupOffsets (key 90): the start offsets of share groups; null topics ask for all. 1: the lag (KIP-1226).

import { api } from '../message.ts'
import { array, field, int16, int32, int64Clamped, nullable, string, struct, uuid } from '../schema.ts'

const requestTopic = struct([field('topicName', string), field('partitions', array(int32))])

const requestGroup = struct([field('groupId', string), field('topics', nullable(array(requestTopic)))])

const responsePartition = struct([
  field('partitionIndex', int32),
  field('startOffset', int64Clamped),
  field('leaderEpoch', int32),
  field('lag', int64Clamped, { since: 1, default: -1, ignorable: true }),
  field('errorCode', int16),
  field('errorMessage', nullable(string), { default: null }),
  // Chronik's own: -1 where not known. All but the first are totals since the last reset; dead letters count as archived too.
  field('inFlight', int64Clamped, { tag: 10_000, default: -1 }),
  field('redelivered', int64Clamped, { tag: 10_001, default: -1 }),
  field('deadLettered', int64Clamped, { tag: 10_002, default: -1 }),
  field('archived', int64Clamped, { tag: 10_003, default: -1 }),
  // Why dead letters can't be written now.
  field('deadLetterError', nullable(string), { tag: 10_004, default: null }),
])

const responseTopic = struct([
  field('topicName', string),
  field('topicId', uuid),
  field('partitions', array(responsePartition)),
])

const responseGroup = struct([
  field('groupId', string),
  field('topics', array(responseTopic)),
  field('errorCode', int16),
  field('errorMessage', nullable(string), { default: null }),
])

export const describeShareGroupOffsets = api({
  name: 'DescribeShareGroupOffsets',
  versions: [0, 1],
  request: struct([field('groups', array(requestGroup))]),
  response: struct([field('throttleTimeMs', int32, { default: 0 }), field('groups', array(responseGroup))]),
})
