// Decides one command of the share coordinator against the state: the record to append, if any, and the result.
//
// When the topic's log begins a new era, state about the records from its loss offset on is discarded. Beyond Kafka's
// fields, the state has the locks that a leader left for its successor, the ledger and the failure history.

import { assert } from '#foundation/base/assert.ts'
import { type Era, type EraStart, firstEpochOfEra } from '#foundation/base/era.ts'
import { firstLostOffset, lacksAncestry, ancestryIn, predatesEra } from '#foundation/base/stored-position.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { NO_COPIED_STATE, UNSET_START_OFFSET } from '#foundation/protocol/share-state-port.ts'
import { decodeLedger, EMPTY_LEDGER, encodeLedger } from '../limits/limit-formats.ts'
import { LimitLedger } from '../limits/limit-ledger.ts'
import type { SharePartitionId } from '../ports.ts'
import { cancelledBelow } from './cancelled-jobs.ts'
import { exportShareState, importShareState } from './copied-state.ts'
import {
  type DeliveryProgress,
  DeliveryState,
  type DeliveryTotals,
  NO_DELIVERY_TOTALS,
  totalsBelow,
} from './share-state.ts'
import {
  emptyStateResult,
  type ShareStateReport,
  type StateCommand,
  StateCommandKind,
  type StateCommandResult,
} from './state-commands.ts'
import { encodeBatches, NO_ENCODED_BATCHES, type ShareSnapshot, type ShareStateRecord } from './state-records.ts'
import { progressAfter, type ShareStateTable, type StoredShareState } from './state-table.ts'

export interface StateDecisionContext {
  readonly nowMs: number
  readonly updatesPerSnapshot: number
  /** Whether the node may take one more share partition. */
  readonly hasRoom: () => boolean
  readonly isQueue: (topicId: string) => boolean
  /**
   * The era to store with a new start offset, so that the loss offsets up to that era don't apply to it. See
   * `LossView`.
   */
  readonly checkedEraOf: (id: SharePartitionId) => number
}

export interface StateDecision {
  readonly record?: ShareStateRecord
  readonly result: StateCommandResult
}

const INT32_MAX = 2 ** 31 - 1
/**
 * Between two snapshots, a large state may have one update per this many batches, so that snapshots don't dominate the
 * log.
 */
const BATCHES_PER_UPDATE = 32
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
    case StateCommandKind.LIST_READERS: {
      const isWanted = topicId === ZERO_UUID ? context.isQueue : (other: string) => other === topicId
      const readers = [...table.all()].filter((state) => isWanted(state.id.topicId))
      return {
        result: {
          ...SUCCEEDED,
          states: readers.map((reader) => ({ ...summaryOf(reader), groupId: reader.id.groupId })),
        },
      }
    }
    case StateCommandKind.EXPORT: {
      const states = stored ? [{ ...summaryOf(stored), shareState: exportShareState(stored.state) }] : []
      return { result: { ...SUCCEEDED, states } }
    }
    case StateCommandKind.PERMITS:
      return stored ? grantPermits(stored, command, context) : refuse(ErrorCode.GROUP_ID_NOT_FOUND)
    default:
      return refuse(ErrorCode.INVALID_REQUEST)
  }
}

/**
 * Whether the command is stale, because the state was initialized again after the group coordinator issued the command.
 */
function isFenced(state: ShareSnapshot | undefined, command: StateCommand): boolean {
  if (state === undefined) return false
  return state.stateEpoch > command.stateEpoch || state.createTimestamp !== command.createTimestamp
}

function initialize(
  id: SharePartitionId,
  state: ShareSnapshot | undefined,
  command: StateCommand,
  { nowMs, hasRoom, checkedEraOf }: StateDecisionContext,
): StateDecision {
  const { stateEpoch, startOffset } = command
  if (stateEpoch < 0 || startOffset < UNSET_START_OFFSET) return refuse(ErrorCode.INVALID_REQUEST)
  if (state === undefined && !hasRoom()) return refuse(ErrorCode.POLICY_VIOLATION)
  // The same state epoch means that this is a retry. Don't initialize again, which would discard the progress made
  // since.
  if (state?.stateEpoch === stateEpoch) return { result: SUCCEEDED }
  if (isFenced(state, command)) return refuse(ErrorCode.FENCED_STATE_EPOCH)
  assert(stateEpoch > (state?.stateEpoch ?? -1), 'state is replaced without a higher state epoch')
  const copied = importShareState(command.shareState, startOffset)
  if (copied === undefined) return refuse(ErrorCode.INVALID_REQUEST)
  const isReset = state !== undefined && command.shareState.data.length === 0
  const totals = isReset ? totalsAfterReset(state, startOffset) : copied.totals
  const checkedEra = checkedEraOf(id)
  const value: ShareSnapshot = {
    ...(checkedEra > 0 && { checkedEra }),
    ...(isReset ? cancelledBelow(state, startOffset) : cancelledBelow(copied, Infinity)),
    snapshotEpoch: nextSnapshotEpoch(state),
    stateEpoch,
    leaderEpoch: -1,
    startOffset,
    stateBatches: copied.stateBatches,
    totals,
    deliveryCompleteCount: completeCountOf(copied.stateBatches),
    locks: [],
    createTimestamp: nowMs,
    writeTimestamp: nowMs,
  }
  return { record: { id, type: 'snapshot', value }, result: SUCCEEDED }
}

/**
 * An offset reset clears the counters. It keeps the marks of records that were skipped, that failed, or that no dead
 * letter has a copy of, unless those records will be delivered again.
 */
function totalsAfterReset(before: ShareSnapshot, startOffset: number): DeliveryTotals {
  const { skippedBelow, uncopiedBelow, failedBelow, failureDigest } = before.totals
  // The leader notes what it skips when it chooses the start offset.
  if (startOffset === UNSET_START_OFFSET) return { ...NO_DELIVERY_TOTALS, uncopiedBelow }
  // A forward reset drops the failure history, which says nothing about the records that it passes. They have not run,
  // or have run in another cluster.
  const history = startOffset <= before.startOffset && failureDigest !== 0 && { failedBelow, failureDigest }
  return totalsBelow({ ...NO_DELIVERY_TOTALS, skippedBelow, uncopiedBelow, ...history }, startOffset)
}

function read(
  stored: StoredShareState,
  { leaderEpoch, eraStarts }: StateCommand,
  context: StateDecisionContext,
): StateDecision {
  const { state } = stored
  if (leaderEpoch < state.leaderEpoch) return refuse(ErrorCode.FENCED_LEADER_EPOCH)
  const mended = stateAfterLosses(state, eraStarts)
  const kept = mended === undefined ? state : { ...mended, leaderEpoch }
  const details = { ...encodeBatches(kept.stateBatches), locks: kept.locks, cancelled: kept.cancelled ?? null }
  const result = { ...SUCCEEDED, states: [{ ...summaryOf({ ...stored, state: kept }), ...details }] }
  if (kept !== state) return { result, record: nextShareSnapshotRecord(stored.id, kept, context.nowMs) }
  if (leaderEpoch === state.leaderEpoch) return { result }
  return { result, record: recordOf(stored, emptyUpdateOf(state), leaderEpoch, context) }
}

/** Whether the state has yet to be checked against the log in this era (law R17 in docs/laws.md). */
export function stateNeedsMending(state: ShareSnapshot, era: Era): boolean {
  return predatesEra(state, era) || lacksAncestry(state, era)
}

/** Returns the state without what it says about lost records, or undefined if it needs no change. */
export function stateAfterLosses(state: ShareSnapshot, eraStarts: readonly EraStart[]): ShareSnapshot | undefined {
  const era = eraStarts.at(-1)
  const lostFrom = firstLostOffset(state, eraStarts)
  if (era === undefined || (lostFrom === undefined && !stateNeedsMending(state, era))) return undefined
  return {
    ...(lostFrom === undefined ? state : withoutLost(state, lostFrom)),
    // The epoch is below those of the era's leaders, and fences the late writes of all earlier ones.
    leaderEpoch: state.leaderEpoch < 0 ? state.leaderEpoch : Math.max(state.leaderEpoch, firstEpochOfEra(era.era)),
    ...(era.isTracked && { checkedEra: era.era }),
    ...(era.era > 0 && { ancestry: ancestryIn(eraStarts, state.ancestry) }),
  }
}

/**
 * Discards state from `lostFrom` on. After an accepted data loss those offsets hold new records, which must not count
 * as finished.
 */
function withoutLost(state: ShareSnapshot, lostFrom: number): ShareSnapshot {
  const stateBatches = state.stateBatches.below(lostFrom)
  return {
    ...state,
    ...cancelledBelow(state, lostFrom),
    stateBatches,
    locks: [],
    startOffset: Math.min(state.startOffset, lostFrom),
    totals: totalsBelow(state.totals, lostFrom),
    deliveryCompleteCount: completeCountOf(stateBatches),
  }
}

function write(stored: StoredShareState, command: StateCommand, context: StateDecisionContext): StateDecision {
  const { state } = stored
  if (command.stateEpoch !== state.stateEpoch) return refuse(ErrorCode.FENCED_STATE_EPOCH)
  // Require the exact leader epoch. A leader with a higher epoch has not read this state, only an earlier one that was
  // since deleted or reset.
  if (command.leaderEpoch !== state.leaderEpoch) return refuse(ErrorCode.FENCED_LEADER_EPOCH)
  // A leader's write shows that it has loaded its predecessor's locks, so those are removed. Its own locks stay,
  // because a delayed write may arrive after the one that stored them.
  const locks =
    command.locks.length > 0 ? command.locks : state.locks.filter((lock) => lock.leaderEpoch === state.leaderEpoch)
  const changesNothing =
    command.locks.length === 0 &&
    locks.length === state.locks.length &&
    command.stateBatches.length === 0 &&
    command.cancelled === null &&
    command.startOffset <= state.startOffset &&
    command.totals.redelivered <= state.totals.redelivered &&
    command.totals.archived <= state.totals.archived
  if (changesNothing) return { result: SUCCEEDED }
  return { result: SUCCEEDED, record: recordOf(stored, { ...command, locks }, state.leaderEpoch, context) }
}

function grantPermits(
  stored: StoredShareState,
  { permitRequest }: StateCommand,
  context: StateDecisionContext,
): StateDecision {
  if (permitRequest === null) return refuse(ErrorCode.INVALID_REQUEST)
  const { state } = stored
  const before = state.ledger ?? encodeLedger(EMPTY_LEDGER)
  const limits = new LimitLedger(decodeLedger(before), permitRequest, Math.floor(context.nowMs))
  const result = { ...SUCCEEDED, grant: limits.decide() }
  const ledger = encodeLedger(limits.stored)
  if (Buffer.compare(before, ledger) === 0) return { result }
  return { result, record: recordOf(stored, emptyUpdateOf(state), state.leaderEpoch, context, ledger) }
}

const emptyUpdateOf = (state: ShareSnapshot) => ({ ...state, stateBatches: [], cancelled: null })

function recordOf(
  { id, state, updateCount }: StoredShareState,
  update: DeliveryProgress & Pick<ShareSnapshot, 'locks'>,
  leaderEpoch: number,
  { nowMs, updatesPerSnapshot }: StateDecisionContext,
  ledger?: Uint8Array,
): ShareStateRecord {
  assert(leaderEpoch >= state.leaderEpoch, 'the leader epoch of a share partition goes back')
  assertStorable(update)
  const merged = progressAfter(state, update)
  assert(finishedCount(merged) >= finishedCount(state), 'an update makes finished records available again')
  const deliveryCompleteCount = completeCountOf(merged.stateBatches)
  const after = { ...merged, leaderEpoch, deliveryCompleteCount, locks: update.locks, ...(ledger && { ledger }) }
  const updatesMax = Math.max(updatesPerSnapshot, Math.floor(merged.stateBatches.length / BATCHES_PER_UPDATE))
  if (updateCount >= updatesMax) return nextShareSnapshotRecord(id, { ...state, ...after }, nowMs)
  const { cancelled: _all, ...rest } = after
  const { stateBatches, cancelled } = update
  const value = { ...rest, snapshotEpoch: state.snapshotEpoch, stateBatches, ...(cancelled && { cancelled }) }
  return { id, type: 'update', value }
}

/**
 * Asserts that the update is valid before it is written. Not called on replay, because stored state must always load.
 */
function assertStorable({ stateBatches }: DeliveryProgress): void {
  let next = 0
  for (const { firstOffset, lastOffset, deliveryState } of stateBatches) {
    assert(next <= firstOffset && firstOffset <= lastOffset, 'state batches overlap or do not ascend')
    assert(deliveryState !== DeliveryState.ACQUIRED, 'a lock is about to be stored')
    next = lastOffset + 1
  }
}

/** A job whose outcome is being published needs no worker, so it does not count as lag. */
function completeCountOf({ doneCount, publishingCount }: ShareSnapshot['stateBatches']): number {
  return Math.min(doneCount + publishingCount, INT32_MAX)
}

function finishedCount({ startOffset, stateBatches }: Pick<ShareSnapshot, 'startOffset' | 'stateBatches'>): number {
  return startOffset + stateBatches.doneCount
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
    ...NO_ENCODED_BATCHES,
    archivingCount: state.stateBatches.archivingCount,
    retryingCount: state.stateBatches.availableCount,
    locks: [],
    shareState: NO_COPIED_STATE,
    groupId: '',
    checkedEra: state.checkedEra ?? 0,
    ancestry: state.ancestry ?? [],
    cancelled: null,
  }
}
