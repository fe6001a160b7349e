// The records of committed offsets in __consumer_offsets. A key's leading int16 is the record type: 0 or 1 for an
// offset (same layout; 1 is written), 2 for a group. A value's leading int16 is its version: Kafka writes 3, or 1 if
// the commit has an expiry time, or 4 once topic ids are in use. A tombstone has no value.

import { defineVersionedRecord } from '../message.ts'
import { array, field, int32, int64, string, struct, uuid } from '../schema.ts'

/** The key of a committed offset. It is always written as version 1. */
export const offsetCommitKey = defineVersionedRecord({
  name: 'OffsetCommitKey',
  versions: [0, 1],
  fields: [field('group', string), field('topic', string), field('partition', int32)],
})

/** See `Ancestry` in `base/stored-position.ts`. Share state has one too. */
export const ancestrySchema = array(struct([field('era', int32), field('startOffset', int64)]))

export const offsetCommitValue = defineVersionedRecord({
  name: 'OffsetCommitValue',
  versions: [0, 4],
  flexibleSince: 4,
  fields: [
    field('offset', int64),
    field('leaderEpoch', int32, { since: 3, default: -1, ignorable: true }),
    field('metadata', string),
    field('commitTimestamp', int64),
    field('expireTimestamp', int64, { since: 1, until: 1, default: -1, ignorable: true }),
    field('topicId', uuid, { since: 4, tag: 0, ignorable: true }),
    // Chronik's additions, which Kafka's readers skip. Only the offsets of a partition that has lost committed records
    // have them (law R17 in docs/laws.md). `checkedEra` is the latest era that the offset takes into account, and
    // `mendedTimestamp` is when the coordinator checked the offset against that loss. `ownExpireTimestamp` replaces
    // `expireTimestamp`, which version 4 lacks.
    field('checkedEra', int32, { since: 4, tag: 10_000, ignorable: true }),
    field('mendedTimestamp', int64, { since: 4, tag: 10_001, ignorable: true }),
    field('ownExpireTimestamp', int64, { since: 4, tag: 10_002, default: -1, ignorable: true }),
    field('ancestry', ancestrySchema, { since: 4, tag: 10_003, ignorable: true }),
    field('droppedEpoch', int32, { since: 4, tag: 10_004, ignorable: true }),
  ],
})
