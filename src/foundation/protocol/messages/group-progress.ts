// Chronik's own API that asks a coordinator for its groups' lag in time and status (`base/features/group-progress.ts`).
//
// The lag in time is how long a partition's oldest unread record has waited. A group that has not advanced for too long
// is `stuck` if it has a member, and otherwise `stopped`. It is `behind` if its lag keeps growing, and `missed` if
// records were deleted before it read them. The other statuses are `ok` and `unknown`.

import { defineApi } from '../message.ts'
import { array, bool, field, int16, int32, int64, nullable, string, struct } from '../schema.ts'

/** Why the group lags, or why its status is unknown. `kind` is a code such as `quota` or `rebalancing`. */
const cause = struct([
  field('kind', string),
  field('message', string),
  /** Both are empty unless the cause names a member. */
  field('memberId', string, { default: '' }),
  field('clientId', string, { default: '' }),
])

/** A number that is not known is -1. */
const partition = struct([
  field('topic', string),
  field('partition', int32),
  field('status', string),
  field('lagSeconds', int64),
  field('isLagSecondsLowerBound', bool),
  field('lastAdvancedMs', int64),
  field('oldestUnreadOffset', int64),
  field('missedRecords', int64),
  field('cause', nullable(cause)),
  /** Set if retention may soon delete the oldest unread record. `by` is `age` or `size`. */
  field('retentionRisk', nullable(struct([field('secondsLeft', int64), field('by', string)]))),
  /** Stored records that the group has jumped over. `by` is `reset` or `auto.offset.reset`. */
  field(
    'skipped',
    nullable(
      struct([field('records', int64), field('isUpperBound', bool), field('by', string), field('fromOffset', int64)]),
    ),
    { tag: 0, default: null },
  ),
])

const group = struct([
  field('groupId', string),
  field('errorCode', int16),
  field('partitions', array(partition)),
  /** With `includeHistory`: the last hour of each topic's lag in records, oldest first. */
  field('history', array(struct([field('topic', string), field('lags', array(int64))]))),
])

/** A response may cover only the first groups of the request, at least one. The client asks again for the rest. */
export const describeGroupProgressApi = defineApi({
  name: 'DescribeGroupProgress',
  versions: [0, 0],
  request: struct([field('groupIds', array(string)), field('includeHistory', bool)]),
  response: struct([field('throttleTimeMs', int32, { default: 0 }), field('groups', array(group))]),
})
