// Decides one command of the share coordinator against the state: the record to append, if any, and the result.

import { assert } from '../../base/assert.ts'
import { asLeaderEpoch } from '../../base/brand.ts'
import { epochEraOf } from '../../base/era.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import { UNSET_START_OFFSET } from '../../protocol/share-state-port.ts'
import type { SharePartitionId } from '../ports.ts'
import {
  countOffsetsInState,
  type DeliveryProgress,
  DeliveryState,
  isDeliveryDone,
  mergeDeliveryProgress,
  NO_DELIVERY_TOTALS,
} from './share-state.ts'
import {
  emptyStateResult,
  type ShareStateReport,
  type StateCommand,
  StateCommandKind,
  type StateCommandResult,
} from './state-commands.ts'
import type { ShareSnapshot, ShareStateRecord } from './state-records.ts'
import type { ShareStateTable, StoredShareState } from './state-table.ts'

export interface StateDecisionContext {
  readonly nowMs: number
  readonly updatesPerSnapshot: number
  /** Whether the node may take one more share partition. */
  readonly hasRoom: () => boolean
}

export interface StateDecision {
  readonly record?: ShareStateRecord
  readonly result: StateCommandResult
}

const INT32_MAX = 2 ** 31 - 1
const SUCCEEDED = emptyStateResult(ErrorCode.NONE)
const refuse = (errorCode: ErrorCode): StateDecision => ({ result: emptyStateResult(errorCode) })

export function decideStateCommand(
  table: ShareStateTable,
  command: StateCommand,
  context: StateDecisionContext,
): StateDecision {
  const { groupId, topicId, partition } = command
  const id = { groupId, topicId, partition }
  const stored = table.get(id)
  switch (command.kind) {
    case StateCommandKind.INITIALIZE:
      return initialize(id, stored?.state, command, context)
    case StateCommandKind.READ:
      return stored ? read(stored, command, context) : refuse(ErrorCode.GROUP_ID_NOT_FOUND)
    case StateCommandKind.WRITE:
      return stored ? write(stored, command, context) : refuse(ErrorCode.GROUP_ID_NOT_FOUND)
    case StateCommandKind.DELETE:
      if (isFenced(stored?.state, command)) return refuse(ErrorCode.FENCED_STATE_EPOCH)
      return { result: SUCCEEDED, ...(stored && { record: { id, type: 'tombstone' } }) }
    case StateCommandKind.SUMMARIZE:
      return { result: { ...SUCCEEDED, states: stored ? [summaryOf(stored)] : [] } }
    case StateCommandKind.LIST:
      return { result: { ...SUCCEEDED, states: Array.from(table.ofGroup(groupId), summaryOf) } }
    default:
      return refuse(ErrorCode.INVALID_REQUEST)
  }
}

/** Whether the command is stale, because the state was initialized again after the group coordinator issued the command. */
function isFenced(state: ShareSnapshot | undefined, command: StateCommand): boolean {
  if (state === undefined) return false
  return state.stateEpoch > command.stateEpoch || state.createTimestamp !== command.createTimestamp
}

function initialize(
  id: SharePartitionId,
  state: ShareSnapshot | undefined,
  command: StateCommand,
  { nowMs, hasRoom }: StateDecisionContext,
): StateDecision {
  const { stateEpoch, startOffset } = command
  if (stateEpoch < 0 || startOffset < UNSET_START_OFFSET) return refuse(ErrorCode.INVALID_REQUEST)
  if (state === undefined && !hasRoom()) return refuse(ErrorCode.POLICY_VIOLATION)
  // The same state epoch means that this is a retry. Don't initialize again, which would discard the progress made since.
  if (state?.stateEpoch === stateEpoch) return { result: SUCCEEDED }
  if (isFenced(state, command)) return refuse(ErrorCode.FENCED_STATE_EPOCH)
  assert(stateEpoch > (state?.stateEpoch ?? -1), 'state is replaced without a higher state epoch')
  const value: ShareSnapshot = {
    snapshotEpoch: nextSnapshotEpoch(state),
    stateEpoch,
    leaderEpoch: -1,
    startOffset,
    stateBatches: [],
    deliveryCompleteCount: 0,
    totals: NO_DELIVERY_TOTALS,
    createTimestamp: nowMs,
    writeTimestamp: nowMs,
  }
  return { record: { id, type: 'snapshot', value }, result: SUCCEEDED }
}

function read(
  stored: StoredShareState,
  { leaderEpoch, eraStarts }: StateCommand,
  context: StateDecisionContext,
): StateDecision {
  const { state } = stored
  if (leaderEpoch < state.leaderEpoch) return refuse(ErrorCode.FENCED_LEADER_EPOCH)
  // Find the earliest accepted data loss that this state does not reflect yet. There may be several.
  const loss = eraStarts.find(({ era }) => era > epochEraOf(asLeaderEpoch(state.leaderEpoch)))
  // Discard the state of the lost offsets. Skip this if no leader has read the state yet (epoch -1), to keep what the operator set.
  if (loss !== undefined && state.leaderEpoch >= 0) {
    const kept = { ...withoutLost(state, loss.startOffset), leaderEpoch }
    const states = [{ ...summaryOf({ ...stored, state: kept }), stateBatches: kept.stateBatches }]
    return { result: { ...SUCCEEDED, states }, record: nextShareSnapshotRecord(stored.id, kept, context.nowMs) }
  }
  const states = [{ ...summaryOf(stored), stateBatches: state.stateBatches }]
  const result = { ...SUCCEEDED, states }
  if (leaderEpoch === state.leaderEpoch) return { result }
  return { result, record: recordOf(stored, { ...state, stateBatches: [] }, leaderEpoch, context) }
}

/** Discards state from `lostFrom` on. After an accepted data loss those offsets hold new records, which must not count as finished. */
function withoutLost(state: ShareSnapshot, lostFrom: number): ShareSnapshot {
  const stateBatches = state.stateBatches
    .filter(({ firstOffset }) => firstOffset < lostFrom)
    .map((batch) => ({ ...batch, lastOffset: Math.min(batch.lastOffset, lostFrom - 1) }))
  return {
    ...state,
    stateBatches,
    startOffset: Math.min(state.startOffset, lostFrom),
    deliveryCompleteCount: Math.min(countOffsetsInState(stateBatches, isDeliveryDone), INT32_MAX),
  }
}

function write(stored: StoredShareState, command: StateCommand, context: StateDecisionContext): StateDecision {
  const { state } = stored
  if (command.stateEpoch !== state.stateEpoch) return refuse(ErrorCode.FENCED_STATE_EPOCH)
  // Require the exact leader epoch. A leader with a higher epoch has not read this state, only an earlier one that was since deleted
  // or reset.
  if (command.leaderEpoch !== state.leaderEpoch) return refuse(ErrorCode.FENCED_LEADER_EPOCH)
  const changesNothing =
    command.stateBatches.length === 0 &&
    command.startOffset <= state.startOffset &&
    command.totals.redelivered <= state.totals.redelivered &&
    command.totals.archived <= state.totals.archived
  if (changesNothing) return { result: SUCCEEDED }
  return { result: SUCCEEDED, record: recordOf(stored, command, state.leaderEpoch, context) }
}

function recordOf(
  { id, state, updateCount }: StoredShareState,
  update: DeliveryProgress,
  leaderEpoch: number,
  { nowMs, updatesPerSnapshot }: StateDecisionContext,
): ShareStateRecord {
  assert(leaderEpoch >= state.leaderEpoch, 'the leader epoch of a share partition goes back')
  const merged = mergeDeliveryProgress(state, update)
  assertStorable(merged)
  assert(finishedCount(merged) >= finishedCount(state), 'an update makes finished records available again')
  const deliveryCompleteCount = Math.min(countOffsetsInState(merged.stateBatches, isDeliveryDone), INT32_MAX)
  const after = { ...merged, leaderEpoch, deliveryCompleteCount }
  if (updateCount >= updatesPerSnapshot) return nextShareSnapshotRecord(id, { ...state, ...after }, nowMs)
  const value = { ...after, snapshotEpoch: state.snapshotEpoch, stateBatches: update.stateBatches }
  return { id, type: 'update', value }
}

/** Asserts that the state is valid before it is written. Not called on replay, because stored state must always load. */
function assertStorable({ startOffset, stateBatches }: DeliveryProgress): void {
  let next = startOffset
  for (const { firstOffset, lastOffset, deliveryState } of stateBatches) {
    assert(next <= firstOffset && firstOffset <= lastOffset, 'state batches overlap or do not ascend')
    assert(deliveryState !== DeliveryState.ACQUIRED, 'a lock is about to be stored')
    next = lastOffset + 1
  }
}

function finishedCount({ startOffset, stateBatches }: DeliveryProgress): number {
  return startOffset + countOffsetsInState(stateBatches, isDeliveryDone)
}

export function nextShareSnapshotRecord(id: SharePartitionId, state: ShareSnapshot, nowMs: number): ShareStateRecord {
  const value = { ...state, snapshotEpoch: nextSnapshotEpoch(state), writeTimestamp: nowMs }
  return { id, type: 'snapshot', value }
}

function nextSnapshotEpoch(state: ShareSnapshot | undefined): number {
  return state === undefined ? 0 : (state.snapshotEpoch + 1) % INT32_MAX
}

function summaryOf({ id, state }: StoredShareState): ShareStateReport {
  const { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, totals } = state
  return {
    topicId: id.topicId,
    partition: id.partition,
    stateEpoch,
    leaderEpoch,
    startOffset,
    createTimestamp: state.createTimestamp,
    deliveryCompleteCount,
    totals,
    stateBatches: [],
    archivingCount: countOffsetsInState(state.stateBatches, (of) => of === DeliveryState.ARCHIVING),
  }
}
