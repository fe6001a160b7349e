// The RPCs between nodes for scheduled delivery. A schedule topic's leader sends the copies to the target's leader, and
// asks its own replicas for their clocks and whether they have memory for more schedules.

import { defineRpc } from '#log/peers/define-rpc.ts'
import { emptyBody, structBody } from '#log/peers/rpc-bodies.ts'
import {
  array,
  bool,
  bytes,
  field,
  int16,
  int32,
  int64,
  nullable,
  string,
  struct,
  uuid,
} from '#foundation/protocol/schema.ts'

export const SCHEDULE_STATUS_RPC = defineRpc({
  name: 'SCHEDULE_STATUS',
  request: emptyBody,
  response: structBody('ScheduleStatusResponse', [
    field('nowMs', int64),
    /** The node holds as many schedules as its memory allows. */
    field('isFull', bool),
  ]),
})

export const SCHEDULE_COPY_RPC = defineRpc({
  name: 'SCHEDULE_COPY',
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

/**
 * Like `SCHEDULE_COPY_RPC`, but the target's leader first searches its log for copies from an earlier attempt. If it
 * finds any, or can't finish the search, it appends nothing and returns `searched`.
 */
export const SCHEDULE_COPY_ONCE_RPC = defineRpc({
  name: 'SCHEDULE_COPY_ONCE',
  request: structBody('ScheduleCopyOnceRequest', [
    field('topicId', uuid),
    field('partition', int32),
    field('batch', bytes),
    field('search', struct([field('fromOffset', int64), field('sinceMs', int64)])),
  ]),
  response: structBody('ScheduleCopyOnceResponse', [
    field('errorCode', int16),
    field('errorMessage', nullable(string)),
    field('baseOffset', int64),
    field(
      'searched',
      nullable(
        struct([
          field('found', array(struct([field('index', int32), field('offset', int64), field('timestampMs', int64)]))),
          field('nextOffset', int64),
        ]),
      ),
    ),
  ]),
})

/** Like `SCHEDULE_COPY_ONCE_RPC`, but it only searches. */
export const SCHEDULE_FIND_COPIES_RPC = defineRpc({
  name: 'SCHEDULE_FIND_COPIES',
  request: SCHEDULE_COPY_ONCE_RPC.request,
  response: SCHEDULE_COPY_ONCE_RPC.response,
})
