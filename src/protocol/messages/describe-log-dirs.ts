// DescribeLogDirs (key 35): what lies in the node's log directories; null topics mean all. 3: an
// error of the whole request; 4: size of the volume; 5: cordoned directories (KIP-1066).

import { api } from '../message.ts'
import { array, bool, field, int16, int32, int64Clamped, nullable, string, struct } from '../schema.ts'

const describableLogDirTopic = struct([field('topic', string), field('partitions', array(int32))])

/**
 * What the bucket has of the partition. Kafka has no such field; its clients pass over tags that they don't know, and its own are numbered
 * from 0.
 */
const TIER_TAG = 10_000
const describeLogDirsTier = struct([
  field('start', int64Clamped, { default: -1 }),
  /** Exclusive. */
  field('end', int64Clamped, { default: -1 }),
  field('bytes', int64Clamped, { default: 0 }),
])

const describeLogDirsPartition = struct([
  field('partitionIndex', int32),
  field('partitionSize', int64Clamped),
  field('offsetLag', int64Clamped),
  field('isFutureKey', bool),
  field('tier', describeLogDirsTier, { since: 2, tag: TIER_TAG, ignorable: true }),
])

const describeLogDirsTopic = struct([field('name', string), field('partitions', array(describeLogDirsPartition))])

const describeLogDirsResult = struct([
  field('errorCode', int16),
  field('logDir', string),
  field('topics', array(describeLogDirsTopic)),
  field('totalBytes', int64Clamped, { since: 4, default: -1, ignorable: true }),
  field('usableBytes', int64Clamped, { since: 4, default: -1, ignorable: true }),
  field('isCordoned', bool, { since: 5, default: false, ignorable: true }),
])

export const describeLogDirs = api({
  name: 'DescribeLogDirs',
  versions: [1, 5],
  request: struct([field('topics', nullable(array(describableLogDirTopic)))]),
  response: struct([
    field('throttleTimeMs', int32, { default: 0 }),
    field('errorCode', int16, { since: 3, ignorable: true }),
    field('results', array(describeLogDirsResult)),
  ]),
})
