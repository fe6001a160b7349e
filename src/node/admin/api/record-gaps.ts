// The entries of `gaps` in a page of records, each with its message.

import { describeDoubt } from '#clients/client/reader/truncation.ts'
import type { OperationResponse } from './operation.ts'
import type { recordOperations } from './operations/records.ts'

export type RecordGap = NonNullable<OperationResponse<(typeof recordOperations)['records']>['gaps']>[number]

const range = (from: number, to: number): string =>
  to === from + 1 ? `offset ${from}` : `offsets ${from} to ${to - 1}`

export const recordGap = {
  trimmed: (partition: number, offset: number, logStart: number): RecordGap => ({
    partition,
    reason: 'trimmed',
    offset,
    resumedAt: logStart,
    missed: { from: offset, to: logStart },
    message: `partition ${partition} deleted ${range(offset, logStart)} before this reader got there`,
  }),

  recreated: (partition: number, offset: number): RecordGap => ({
    partition,
    reason: 'recreated',
    offset,
    resumedAt: 0,
    missed: { from: offset, to: null },
    message:
      `the topic was deleted and created again; any records of the old partition ${partition} from offset ${offset} ` +
      'on are gone, and the new one is read from its beginning',
  }),

  removed: (partition: number, offset: number, reason: 'recreated' | 'lost'): RecordGap => ({
    partition,
    reason,
    offset,
    resumedAt: null,
    missed: { from: offset, to: null },
    message:
      `the topic was ${reason === 'lost' ? 'rolled back' : 'deleted and created again'}, and no longer has ` +
      `partition ${partition}; any of its records from offset ${offset} on are gone`,
  }),

  lost: (
    partition: number,
    offset: number,
    resumedAt: number,
    uncertainFrom: number | undefined,
    logStart: number,
  ): RecordGap => {
    const isUncertain = uncertainFrom !== undefined && uncertainFrom < resumedAt
    const move = resumedAt < offset ? `; reading goes back from offset ${offset} to ${resumedAt}` : ''
    const doubt = isUncertain ? `; ${describeDoubt(uncertainFrom, resumedAt, logStart)}` : ''
    return {
      partition,
      reason: 'lost',
      offset,
      resumedAt,
      missed: isUncertain ? { from: uncertainFrom, to: resumedAt } : null,
      message: `partition ${partition} has lost records or was rolled back${move}${doubt}`,
    }
  },

  unlisted: (partition: number): RecordGap => ({
    partition,
    reason: 'unlisted',
    offset: 0,
    resumedAt: null,
    missed: { from: 0, to: null },
    message: `partition ${partition} was added and is not read, because "from" began as a list; add ${partition}:0 to read it`,
  }),

  beyondEnd: (partition: number, offset: number, end: number): RecordGap =>
    unverified(
      partition,
      offset,
      `offset ${offset} is beyond the end of partition ${partition}, which is ${end}; the topic may have been created again or rolled back`,
    ),

  startBeyondEnd: (partition: number, offset: number, end: number): RecordGap =>
    unverified(
      partition,
      offset,
      `offset ${offset} is beyond the end of partition ${partition}, which is ${end}, so this reader will skip ${range(end, offset)}`,
    ),

  foreign: (partition: number, offset: number): RecordGap =>
    unverified(
      partition,
      offset,
      `offset ${offset} of partition ${partition} is from another cluster; it is valid only if this topic is an exact copy`,
    ),

  altered: (partition: number, offset: number): RecordGap =>
    unverified(
      partition,
      offset,
      `the cursor was edited or is from another topic, so offset ${offset} of partition ${partition} is used unchecked; ` +
        'pass "next" unchanged, or only one pair for each partition',
    ),

  unreadable: (partition: number, offset: number, end: number, why: string): RecordGap => ({
    partition,
    reason: 'unreadable',
    offset,
    resumedAt: end,
    missed: { from: offset, to: end },
    message: `skipped ${range(offset, end)} of partition ${partition}: ${why}; read it with a Kafka consumer`,
  }),

  olderTrimmed: (partition: number, offset: number): RecordGap => ({
    partition,
    reason: 'trimmed',
    offset,
    resumedAt: null,
    missed: { from: 0, to: offset },
    message: `partition ${partition} has deleted its records before offset ${offset}`,
  }),

  olderRecreated: (partition: number, offset: number): RecordGap => ({
    partition,
    reason: 'recreated',
    offset,
    resumedAt: null,
    missed: { from: 0, to: offset },
    message: `the topic was deleted and created again; the records of the old partition ${partition} before offset ${offset} are gone`,
  }),
}

function unverified(partition: number, offset: number, message: string): RecordGap {
  return { partition, reason: 'unverified', offset, resumedAt: offset, missed: null, message }
}
