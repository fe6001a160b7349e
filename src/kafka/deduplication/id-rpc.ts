// The RPCs with which a leader asks the other partitions that share its ids. A null response means "not known".

import { FeatureLevel } from '#foundation/base/format-level.ts'
import { array, bool, field, int32, int64, nullable, string, struct, uuid } from '#foundation/protocol/schema.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { structBody } from '#log/peers/rpc-bodies.ts'

const ids = array(string)
const holders = array(
  struct([
    field('id', string),
    field('partition', int32),
    field('offset', int64),
    field('timestampMs', int64),
    field('untilMs', int64),
    field('groupId', string),
  ]),
)
const QUESTION = [field('topicId', uuid), field('partition', int32), field('asker', int32), field('ids', ids)] as const

export const FIND_ID_HOLDERS_RPC = defineRpc({
  name: 'FIND_ID_HOLDERS',
  since: FeatureLevel.JOB_ACTIONS,
  request: structBody('FindIdHoldersRequest', QUESTION),
  response: structBody('FindIdHoldersResponse', [
    field('answer', nullable(struct([field('holders', holders), field('contended', ids)]))),
  ]),
})

export const FIND_ID_WINDOWS_RPC = defineRpc({
  name: 'FIND_ID_WINDOWS',
  since: FeatureLevel.JOB_ACTIONS,
  request: structBody('FindIdWindowsRequest', [...QUESTION, field('holders', holders)]),
  response: structBody('FindIdWindowsResponse', [
    field(
      'answer',
      nullable(
        struct([
          field('taken', ids),
          field('delayed', ids),
          field('areReleased', array(bool)),
          field('contended', ids),
        ]),
      ),
    ),
  ]),
})
