// TakeCut, Chronik's own API, lets a backup or a cluster link copy only whole transactions (law R13). It returns a cut
// such that every transaction that committed below it has all its markers. Backups store the cut's fields too, so none
// may change.

import { defineApi } from '../message.ts'
import { array, field, int16, int32, int64, nullable, string, struct, uuid } from '../schema.ts'

/** The wire format of a `Cut`. `stateTopicId` is the zero id if `__transaction_state` does not exist. */
export const CUT_FIELDS = [
  field('clusterId', string),
  field('stateTopicId', uuid),
  field('positions', array(struct([field('epoch', int32), field('offset', int64)]))),
] as const

export const takeCutApi = defineApi({
  name: 'TakeCut',
  versions: [0, 0],
  request: struct([]),
  response: struct([
    field('throttleTimeMs', int32, { default: 0 }),
    field('errorCode', int16),
    field('errorMessage', nullable(string)),
    field('cut', nullable(struct(CUT_FIELDS))),
  ]),
})
