// The records of `__share_group_state`, in Kafka's formats. The int16 that opens a key is the record's type: a snapshot, or an update
// of the latest snapshot. A tombstone has a snapshot's key. Chronik's additions are tagged fields, which Kafka's readers skip.

import { ProtocolError } from '../../protocol/errors.ts'
import { decodeVersioned, encodeVersioned, peekVersion, defineVersionedRecord } from '../../protocol/message.ts'
import { array, field, int16, int32, int64, int8, string, struct, uuid } from '../../protocol/schema.ts'
import type { SharePartitionId } from '../ports.ts'
import { type DeliveryProgress, DeliveryState, type StateBatch } from './share-state.ts'

const SNAPSHOT = 0
const UPDATE = 1
const FIRST_OWN_TAG = 10_000

export const stateBatchSchema = struct([
  field('firstOffset', int64),
  field('lastOffset', int64),
  field('deliveryState', int8),
  field('deliveryCount', int16),
  field('retryAtMs', int64, { tag: FIRST_OWN_TAG }),
])

export const deliveryTotalsSchema = struct([
  field('redelivered', int64),
  field('archived', int64),
  field('deadLettered', int64),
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
  ],
})

export interface ShareUpdate extends DeliveryProgress {
  readonly snapshotEpoch: number
  /** The epoch of the leader that last read the state, which is the only one that may write it. -1 until the first read. */
  readonly leaderEpoch: number
  /** The number of finished offsets at or above the start offset. */
  readonly deliveryCompleteCount: number
}

export interface ShareSnapshot extends ShareUpdate {
  readonly stateEpoch: number
  readonly createTimestamp: number
  readonly writeTimestamp: number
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

export function encodeShareStateRecord(record: ShareStateRecord): KeyAndValue {
  const key = encodeVersioned(keyFormat, record.type === 'update' ? UPDATE : SNAPSHOT, record.id)
  if (record.type === 'tombstone') return { key, value: null }
  return record.type === 'snapshot'
    ? { key, value: encodeVersioned(snapshotFormat, 0, record.value) }
    : { key, value: encodeVersioned(updateFormat, 0, record.value) }
}

/** Returns undefined for an unknown record type. Throws ProtocolError on a malformed record. */
export function decodeShareStateRecord({ key, value }: KeyAndValue): ShareStateRecord | undefined {
  if (key === null) throw new ProtocolError('the record has no key')
  if (!keyFormat.isSupported(peekVersion(key))) return undefined
  const { version: type, value: id } = decodeVersioned(keyFormat, key)
  if (value === null) return type === SNAPSHOT ? { id, type: 'tombstone' } : undefined
  return type === SNAPSHOT
    ? { id, type: 'snapshot', value: checked(decodeVersioned(snapshotFormat, value).value) }
    : { id, type: 'update', value: checked(decodeVersioned(updateFormat, value).value) }
}

function checked<Value extends { readonly stateBatches: readonly StateBatch[] }>(value: Value): Value {
  let next = 0
  for (const { firstOffset, lastOffset, deliveryState, deliveryCount } of value.stateBatches) {
    const isStored =
      deliveryState >= DeliveryState.AVAILABLE &&
      deliveryState <= DeliveryState.ARCHIVED &&
      deliveryState !== DeliveryState.ACQUIRED
    if (firstOffset < next || lastOffset < firstOffset || !isStored || deliveryCount < 0) {
      throw new ProtocolError(`the state batch at offset ${firstOffset} is invalid`)
    }
    next = lastOffset + 1
  }
  return value
}
