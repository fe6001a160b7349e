// The RPCs of scheduled delivery: a node's clock and memory, and the append of copies at their target's leader.

import { FeatureLevel } from '../base/format-level.ts'
import { defineRpc } from '../peers/define-rpc.ts'
import { emptyBody, structBody } from '../peers/rpc-bodies.ts'
import { bool, bytes, field, int16, int32, int64, nullable, string, uuid } from '../protocol/schema.ts'

export const SCHEDULE_STATUS_RPC = defineRpc({
  name: 'SCHEDULE_STATUS',
  since: FeatureLevel.SCHEDULES,
  request: emptyBody,
  response: structBody('ScheduleStatusResponse', [
    field('nowMs', int64),
    /** The node holds as many schedules as its memory allows. */
    field('isFull', bool),
  ]),
})

export const SCHEDULE_COPY_RPC = defineRpc({
  name: 'SCHEDULE_COPY',
  since: FeatureLevel.SCHEDULES,
  request: structBody('ScheduleCopyRequest', [
    field('topicId', uuid),
    field('partition', int32),
    field('batch', bytes),
  ]),
  response: structBody('ScheduleCopyResponse', [
    field('errorCode', int16),
    field('errorMessage', nullable(string)),
    field('baseOffset', int64),
  ]),
})
