// The records of `__share_group_state`, in Kafka's formats. The int16 that opens a key is the record's type: a
// snapshot, or an update of the latest snapshot. A tombstone has a snapshot's key. Chronik's additions are tagged
// fields, which Kafka's readers skip.

import type { Ancestry } from '#foundation/base/stored-position.ts'
import { ancestrySchema } from '#foundation/protocol/persisted/offset-commit.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { decodeVersioned, encodeVersioned, peekVersion, defineVersionedRecord } from '#foundation/protocol/message.ts'
import { array, bytes, field, int16, int32, int64, int8, string, struct, uuid } from '#foundation/protocol/schema.ts'
import type { SharePartitionId } from '../ports.ts'
import { cancelledJobsSchema, type WithCancelledJobs } from './cancelled-jobs.ts'
import { PackedBatches } from './packed-batches.ts'
import { checkStoredBatches, type DeliveryProgress, type HandedOverLock, type StateBatch } from './share-state.ts'

const SNAPSHOT = 0
const UPDATE = 1
const FIRST_OWN_TAG = 10_000
/** A snapshot with more state batches stores them packed, instead of in Kafka's field. */
const PLAIN_BATCHES_MAX = 128

export const stateBatchSchema = struct([
  field('firstOffset', int64),
  field('lastOffset', int64),
  field('deliveryState', int8),
  field('deliveryCount', int16),
  /** When a retry's back-off ends. `ownWaitMs` is its length if the record or its consumer chose it. */
  field('retryAtMs', int64, { tag: FIRST_OWN_TAG }),
  field('ownWaitMs', int64, { tag: FIRST_OWN_TAG + 1 }),
  field('error', string, { tag: FIRST_OWN_TAG + 2 }),
])

/** A record lock that a leader has stored for its successor, with the retry options of its records. */
export const lockSchema = struct([
  field('firstOffset', int64),
  field('lastOffset', int64),
  field('leaderEpoch', int32),
  field('memberId', string),
  field('deliveryCount', int16),
  field('attempts', int16),
  field('backoff', string),
])

export const deliveryTotalsSchema = struct([
  field('redelivered', int64),
  field('archived', int64),
  field('deadLettered', int64),
  /** `share.auto.offset.reset` made the group skip the records below this offset. */
  field('skippedBelow', int64, { tag: 0 }),
  /** The offset after the last failed record of which no dead letter has a copy. */
  field('uncopiedBelow', int64, { tag: 1 }),
  /** An offset above all failed records. `failureDigest` is a hash chain over their offsets. */
  field('failedBelow', int64, { tag: 2 }),
  field('failureDigest', int64, { tag: 3 }),
])

const keyFormat = defineVersionedRecord({
  name: 'ShareStateKey',
  versions: [SNAPSHOT, UPDATE],
  fields: [field('groupId', string), field('topicId', uuid), field('partition', int32)],
})

const snapshotFormat = defineVersionedRecord({
  name: 'ShareSnapshotValue',
  versions: [0, 0],
  flexibleSince: 0,
  fields: [
    field('snapshotEpoch', int32),
    field('stateEpoch', int32),
    field('leaderEpoch', int32),
    field('startOffset', int64),
    field('deliveryCompleteCount', int32, { tag: 0, default: -1 }),
    field('createTimestamp', int64),
    field('writeTimestamp', int64),
    field('stateBatches', array(stateBatchSchema)),
    field('totals', deliveryTotalsSchema, { tag: FIRST_OWN_TAG }),
    field('locks', array(lockSchema), { tag: FIRST_OWN_TAG + 1 }),
    field('packedBatches', bytes, { tag: FIRST_OWN_TAG + 2 }),
    field('ledger', bytes, { tag: FIRST_OWN_TAG + 3 }),
    field('checkedEra', int32, { tag: FIRST_OWN_TAG + 9 }),
    field('ancestry', ancestrySchema, { tag: FIRST_OWN_TAG + 10 }),
    field('cancelled', cancelledJobsSchema, { tag: FIRST_OWN_TAG + 11, default: null }),
  ],
})

const updateFormat = defineVersionedRecord({
  name: 'ShareUpdateValue',
  versions: [0, 0],
  flexibleSince: 0,
  fields: [
    field('snapshotEpoch', int32),
    field('leaderEpoch', int32),
    field('startOffset', int64),
    field('deliveryCompleteCount', int32, { tag: 0, default: -1 }),
    field('stateBatches', array(stateBatchSchema)),
    field('totals', deliveryTotalsSchema, { tag: FIRST_OWN_TAG }),
    field('locks', array(lockSchema), { tag: FIRST_OWN_TAG + 1 }),
    field('ledger', bytes, { tag: FIRST_OWN_TAG + 3 }),
    /** Only those that the update adds. */
    field('cancelled', cancelledJobsSchema, { tag: FIRST_OWN_TAG + 11, default: null }),
  ],
})

export interface ShareUpdate extends DeliveryProgress {
  readonly snapshotEpoch: number
  /**
   * The epoch of the leader that last read the state, which is the only one that may write it. -1 until the first read.
   */
  readonly leaderEpoch: number
  /** The number of finished offsets at or above the start offset. */
  readonly deliveryCompleteCount: number
  /** Ascending. Each update replaces them. */
  readonly locks: readonly HandedOverLock[]
  /**
   * The encoded account of the group's rate and concurrency limits (`encodeLedger`). Only partition 0 of a group that
   * has had limits has one. An update without a ledger keeps the stored one.
   */
  readonly ledger?: Uint8Array
}

export interface ShareSnapshot extends Omit<ShareUpdate, 'stateBatches'> {
  readonly stateBatches: PackedBatches
  readonly stateEpoch: number
  readonly createTimestamp: number
  readonly writeTimestamp: number
  /**
   * Identifies the latest data loss that the start offset already accounts for (`StoredPosition`). It matters only
   * until a leader has read the state.
   */
  readonly checkedEra?: number
  readonly ancestry?: Ancestry
}

export type ShareStateRecord = { readonly id: SharePartitionId } & (
  | { readonly type: 'snapshot'; readonly value: ShareSnapshot }
  | { readonly type: 'update'; readonly value: ShareUpdate }
  | { readonly type: 'tombstone' }
)

interface KeyAndValue {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
}

/** The state batches of a snapshot or a report are in one of these fields. */
interface EncodedBatches {
  readonly stateBatches: readonly StateBatch[]
  readonly packedBatches: Uint8Array
}

export const NO_ENCODED_BATCHES: EncodedBatches = { stateBatches: [], packedBatches: new Uint8Array(0) }

/** Packs many batches, in a compact varint encoding. */
export function encodeBatches(batches: PackedBatches): EncodedBatches {
  return batches.length > PLAIN_BATCHES_MAX
    ? { stateBatches: [], packedBatches: batches.toBytes() }
    : { ...NO_ENCODED_BATCHES, stateBatches: [...batches] }
}

/** Throws ProtocolError. */
export function decodeBatches({ stateBatches, packedBatches }: EncodedBatches): PackedBatches {
  checkStoredBatches(stateBatches)
  return PackedBatches.fromBytes(packedBatches).merge(stateBatches)
}

export function encodeShareStateRecord(record: ShareStateRecord): KeyAndValue {
  const key = encodeVersioned(keyFormat, record.type === 'update' ? UPDATE : SNAPSHOT, record.id)
  if (record.type === 'tombstone') return { key, value: null }
  if (record.type === 'update') return { key, value: encodeVersioned(updateFormat, 0, record.value) }
  const snapshot = { ...record.value, ...encodeBatches(record.value.stateBatches) }
  return { key, value: encodeVersioned(snapshotFormat, 0, snapshot) }
}

/** Returns undefined for an unknown record type. Throws ProtocolError on a malformed record. */
export function decodeShareStateRecord({ key, value }: KeyAndValue): ShareStateRecord | undefined {
  if (key === null) throw new ProtocolError('the record has no key')
  if (!keyFormat.isSupported(peekVersion(key))) return undefined
  const { version: type, value: id } = decodeVersioned(keyFormat, key)
  if (value === null) return type === SNAPSHOT ? { id, type: 'tombstone' } : undefined
  if (type === SNAPSHOT) {
    const { packedBatches, stateBatches, checkedEra, ancestry, ...rest } = withoutAbsent(
      decodeVersioned(snapshotFormat, value).value,
    )
    const batches = decodeBatches({ packedBatches, stateBatches })
    const afterLoss = { ...(checkedEra > 0 && { checkedEra }), ...(ancestry.length > 0 && { ancestry }) }
    return { id, type: 'snapshot', value: { ...rest, ...afterLoss, stateBatches: batches } }
  }
  const update = withoutAbsent(decodeVersioned(updateFormat, value).value)
  checkStoredBatches(update.stateBatches)
  return { id, type: 'update', value: update }
}

/** Leaves out absent fields. Copies the ledger, so that the state does not keep the whole batch in memory. */
function withoutAbsent<Value extends WithCancelledJobs & { readonly ledger: Uint8Array }>(value: Value) {
  const { ledger, cancelled, ...rest } = value
  return { ...rest, ...(ledger.length > 0 && { ledger: new Uint8Array(ledger) }), ...(cancelled && { cancelled }) }
}
