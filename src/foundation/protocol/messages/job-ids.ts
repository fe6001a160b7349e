// Chronik's own API that reads the index of a queue's ids. It needs `FeatureLevel.JOB_ACTIONS`.

import { defineApi } from '../message.ts'
import { bool, field, int16, int32, int64, nullable, string, struct } from '../schema.ts'

/** To the leader of a queue's partition. */
export const describeJobIdsApi = defineApi({
  name: 'DescribeJobIds',
  versions: [0, 0],
  request: struct([
    field('topic', string),
    field('partition', int32),
    /** Asks for `offset`. */
    field('jobId', nullable(string)),
    /** Asks for `expiredBelow`, up to this offset. */
    field('below', int64),
  ]),
  response: struct([
    field('throttleTimeMs', int32, { default: 0 }),
    field('errorCode', int16),
    field('errorMessage', nullable(string)),
    /** If false, the partition has no index, and stores every job whatever its id. */
    field('checksIds', bool),
    /** No later record has the job id. This one may be aborted, or have it only as its deduplication id. -1 if none has. */
    field('offset', int64),
    /** No record below this offset holds an id by its TTL. */
    field('expiredBelow', int64),
  ]),
})
