// Chronik's own API that returns the latest committed record of a key (decision 0240).

import { defineApi } from '../message.ts'
import { array, bool, bytes, field, int16, int32, nullable, string, struct } from '../schema.ts'

/** To the leader of all the listed partitions. It fails as a whole if one of them can't answer. */
export const lookUpKeyApi = defineApi({
  name: 'LookUpKey',
  versions: [0, 0],
  request: struct([
    field('topic', string),
    field('partitions', array(int32)),
    field('key', bytes),
    /** Skips the read barrier, and the wait for open transactions. */
    field('allowsStale', bool),
    /** How long the leader may wait for its index, and for open transactions. */
    field('maxWaitMs', int32),
  ]),
  response: struct([
    field('throttleTimeMs', int32, { default: 0 }),
    field('errorCode', int16),
    field('errorMessage', nullable(string)),
    /** The topic's number of partitions, by which a client notices that it has not asked them all. */
    field('partitionCount', int32),
    /** -1 if no partition has a record of the key. */
    field('partition', int32),
    /** The stored batch without its other records. The record may be a tombstone. */
    field('batch', nullable(bytes)),
  ]),
})
