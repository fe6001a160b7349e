// The commands of the share coordinator, and their format between nodes. One RPC carries many commands,
// and its response has one result for each.
//
// An era is *tracked* if coordinators store it with each start offset. `shareState` is the per-record state that a
// backup or a cluster link copies.

import type { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ancestrySchema } from '#foundation/protocol/persisted/offset-commit.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { structBody } from '#log/peers/rpc-bodies.ts'
import {
  array,
  bool,
  bytes,
  field,
  int16,
  int32,
  int64,
  int8,
  type DecodedValue,
  nullable,
  string,
  struct,
  uuid,
} from '#foundation/protocol/schema.ts'
import { copiedShareState, NO_COPIED_STATE } from '#foundation/protocol/share-state-port.ts'
import { type PermitGrant, permitGrantSchema, permitRequestSchema } from '../limits/limit-formats.ts'
import type { SharePartitionId } from '../ports.ts'
import { cancelledJobsSchema } from './cancelled-jobs.ts'
import { NO_DELIVERY_TOTALS } from './share-state.ts'
import { deliveryTotalsSchema, lockSchema, type ShareSnapshot, stateBatchSchema } from './state-records.ts'

export const StateCommandKind = {
  /** Replaces the state with one that has the given `stateEpoch`, `startOffset` and `shareState`. */
  INITIALIZE: 0,
  /** Returns the whole state, and fences leaders with an epoch below `leaderEpoch`. */
  READ: 1,
  /**
   * Merges an update into the state. An empty update writes nothing and only verifies the leader epoch and the state
   * epoch.
   */
  WRITE: 2,
  /** Removes the state, unless it was initialized after `stateEpoch`. */
  DELETE: 3,
  /** Returns the state without its batches, if there is any. */
  SUMMARIZE: 4,
  /** Like SUMMARIZE, for all of the group's share partitions in one coordinator partition. */
  LIST: 5,
  /** Like LIST, for all groups of one topic, or with the zero id of all queues. */
  LIST_READERS: 6,
  /** Like SUMMARIZE, with `shareState`. */
  EXPORT: 7,
  /** Requests permits to deliver records under a rate or concurrency limit. */
  PERMITS: 10,
} as const

const stateCommand = struct([
  field('kind', int8),
  /** The partition of `__share_group_state`. */
  field('shard', int32),
  field('groupId', string),
  field('topicId', uuid),
  field('partition', int32),
  field('stateEpoch', int32),
  field('leaderEpoch', int32),
  field('startOffset', int64),
  field('stateBatches', array(stateBatchSchema)),
  field('totals', deliveryTotalsSchema),
  /** Used by INITIALIZE and DELETE. See `SharePartitionWithCreateTime`. */
  field('createTimestamp', int64),
  /** Used by READ: the offsets from which the partition's log has lost records. See `ShareSourceReplica`. */
  field(
    'eraStarts',
    array(struct([field('era', int32), field('startOffset', int64), field('isTracked', bool, { tag: 0 })])),
  ),
  /** Used by a leader's last WRITE. */
  field('locks', array(lockSchema), { tag: 0 }),
  field('shareState', copiedShareState, { tag: 1 }),
  field('permitRequest', nullable(permitRequestSchema), { tag: 4, default: null }),
  /** Used by WRITE. */
  field('cancelled', cancelledJobsSchema, { tag: 11, default: null }),
])

const reportedState = struct([
  field('topicId', uuid),
  field('partition', int32),
  field('stateEpoch', int32),
  field('leaderEpoch', int32),
  field('startOffset', int64),
  field('createTimestamp', int64),
  field('deliveryCompleteCount', int32),
  field('archivingCount', int64),
  field('stateBatches', array(stateBatchSchema)),
  field('totals', deliveryTotalsSchema),
  field('locks', array(lockSchema), { tag: 0 }),
  field('shareState', copiedShareState, { tag: 1 }),
  field('packedBatches', bytes, { tag: 2 }),
  /** The records that have failed, and are not finished. */
  field('retryingCount', int64, { tag: 3 }),
  /** Set by LIST_READERS. */
  field('groupId', string, { tag: 4 }),
  /** Identifies the latest data loss that the start offset already accounts for. See `StoredPosition`. */
  field('checkedEra', int32, { tag: 9 }),
  field('ancestry', ancestrySchema, { tag: 10 }),
  /** Set by READ. */
  field('cancelled', cancelledJobsSchema, { tag: 11, default: null }),
])

const stateResult = struct([
  field('errorCode', int16),
  field('states', array(reportedState)),
  field('grant', nullable(permitGrantSchema), { tag: 2, default: null }),
])

export const SHARE_STATE_RPC = defineRpc({
  name: 'SHARE_STATE',
  request: structBody('ShareStateRequest', [field('commands', array(stateCommand))]),
  response: structBody('ShareStateResponse', [field('results', array(stateResult))]),
})

export type StateCommand = DecodedValue<typeof stateCommand>
export type ShareStateReport = DecodedValue<typeof reportedState>

export interface StateCommandResult {
  readonly errorCode: ErrorCode
  readonly states: readonly ShareStateReport[]
  readonly grant: PermitGrant | null
}

/** The coordinator partition is filled in when the command is sent, except for a list, whose caller sets it. */
export function newStateCommand(
  kind: number,
  { groupId, topicId, partition }: SharePartitionId,
  fields: Partial<StateCommand> = {},
): StateCommand {
  return {
    kind,
    shard: -1,
    groupId,
    topicId,
    partition,
    stateEpoch: -1,
    leaderEpoch: -1,
    startOffset: -1,
    stateBatches: [],
    totals: NO_DELIVERY_TOTALS,
    createTimestamp: -1,
    eraStarts: [],
    locks: [],
    shareState: NO_COPIED_STATE,
    permitRequest: null,
    cancelled: null,
    ...fields,
  }
}

export function emptyStateResult(errorCode: ErrorCode): StateCommandResult {
  return { errorCode, states: [], grant: null }
}

const PLAIN_BATCH_BYTES = 32

/** The size of a command, a report or a record, in state batches. It decides how many share a message. */
export function stateWeightOf(
  of: Partial<Pick<ShareStateReport, 'shareState' | 'packedBatches'> & Pick<ShareSnapshot, 'ledger' | 'cancelled'>> &
    Pick<ShareSnapshot | ShareStateReport, 'stateBatches' | 'locks'>,
): number {
  const { stateBatches: batches, locks, shareState, packedBatches, ledger, cancelled } = of
  const moreBytes = 'bytes' in batches ? batches.bytes : batches.reduce((sum, { error }) => sum + error.length, 0)
  const packedBytes = (shareState?.data.length ?? 0) + (packedBatches?.length ?? 0) + (ledger?.length ?? 0)
  return (
    batches.length +
    2 * locks.length +
    (cancelled?.offsets.length ?? 0) / 4 +
    (moreBytes + packedBytes) / PLAIN_BATCH_BYTES
  )
}
