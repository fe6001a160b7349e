// The `__consumer_offsets` records for committed offsets and classic groups, byte-compatible with Kafka. The key's
// first int16 gives the record type, and a null value is a tombstone. Other record types (of other group protocols) are
// skipped, as in Kafka.

import type { Ancestry } from '#foundation/base/stored-position.ts'
import {
  decodeVersioned,
  encodeVersioned,
  type EncodableMessageOf,
  type DecodedMessageOf,
} from '#foundation/protocol/message.ts'
import { groupMetadataKey, groupMetadataValue } from '#foundation/protocol/persisted/group-metadata.ts'
import { offsetCommitKey, offsetCommitValue } from '#foundation/protocol/persisted/offset-commit.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'

/** Stored as the leader epoch of an offset that a cluster link has copied. Clients see -1. */
export const LINKED_OFFSET_EPOCH = -2

/** A committed offset. */
export interface OffsetEntry {
  readonly offset: number
  /** -1 if the client sent none. */
  readonly leaderEpoch: number
  readonly metadata: string
  readonly commitTimestampMs: number
  /** -1 if the offset expires with its group. */
  readonly expireTimestampMs: number
  /**
   * The topic's id at commit time, which distinguishes the topic from a recreated one of the same name. The zero UUID
   * if unknown.
   */
  readonly topicId: string
  /** The era in which this offset is known to be valid. */
  readonly checkedEra?: number
  /** When the coordinator checked this offset after its partition lost records. Absent in a client's commit. */
  readonly mendedAtMs?: number
  /** Only with `checkedEra`, which is its last era. */
  readonly ancestry?: Ancestry
  /** The leader epoch from before the loss that the coordinator has removed. */
  readonly droppedEpoch?: number
}

export type GroupMetadata = DecodedMessageOf<typeof groupMetadataValue>

export interface OffsetRecord {
  readonly type: 'offset'
  readonly group: string
  readonly topic: string
  readonly partition: number
  /** Null for a tombstone. */
  readonly entry: OffsetEntry | null
}

export interface GroupMetadataRecord {
  readonly type: 'group'
  readonly group: string
  /** Null for a tombstone. */
  readonly metadata: GroupMetadata | null
}

export type GroupRecord = OffsetRecord | GroupMetadataRecord

export function topicIdOf(entry: OffsetEntry | undefined): string | undefined {
  return entry === undefined || entry.topicId === ZERO_UUID ? undefined : entry.topicId
}

const OFFSET_KEY_VERSION = 1
const OFFSET_VALUE_VERSION = 4
/** The value version that Kafka writes when there is no topic id. */
const NAMED_OFFSET_VALUE_VERSION = 3
/** The only value version with an expire timestamp. */
const EXPIRING_OFFSET_VALUE_VERSION = 1
const GROUP_KEY_VERSION = 2
const GROUP_VALUE_VERSION = 3

export interface KeyValue {
  readonly key: Uint8Array
  readonly value: Uint8Array | null
}

export function encodeGroupRecord(record: GroupRecord): KeyValue {
  if (record.type === 'offset') {
    const { group, topic, partition, entry } = record
    return {
      key: encodeVersioned(offsetCommitKey, OFFSET_KEY_VERSION, { group, topic, partition }),
      value: entry === null ? null : encodeOffset(entry),
    }
  }
  const { group, metadata } = record
  return {
    key: encodeVersioned(groupMetadataKey, GROUP_KEY_VERSION, { group }),
    value: metadata === null ? null : encodeVersioned(groupMetadataValue, GROUP_VALUE_VERSION, metadata),
  }
}

function encodeOffset(entry: OffsetEntry): Uint8Array {
  const { offset, leaderEpoch, metadata, commitTimestampMs, expireTimestampMs, topicId } = entry
  const value: EncodableMessageOf<typeof offsetCommitValue> = {
    offset,
    leaderEpoch,
    metadata,
    commitTimestamp: commitTimestampMs,
    expireTimestamp: expireTimestampMs,
    topicId,
    ...(entry.checkedEra !== undefined && {
      checkedEra: entry.checkedEra,
      mendedTimestamp: entry.mendedAtMs ?? 0,
      ownExpireTimestamp: expireTimestampMs,
      ancestry: entry.ancestry ?? [],
      droppedEpoch: entry.droppedEpoch ?? 0,
    }),
  }
  return encodeVersioned(offsetCommitValue, versionOf(entry), value)
}

function versionOf({ expireTimestampMs, topicId, checkedEra }: OffsetEntry): number {
  if (checkedEra !== undefined) return OFFSET_VALUE_VERSION
  if (expireTimestampMs !== -1) return EXPIRING_OFFSET_VALUE_VERSION
  return topicId === ZERO_UUID ? NAMED_OFFSET_VALUE_VERSION : OFFSET_VALUE_VERSION
}

/** Throws ProtocolError on a malformed record. The result shares no memory with the input. */
export function decodeGroupRecord({
  key,
  value,
}: {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
}): GroupRecord | { readonly type: 'other' } {
  if (key === null || key.length < 2) return { type: 'other' }
  const kind = (key[0]! << 8) | key[1]!
  if (kind <= OFFSET_KEY_VERSION) {
    const { group, topic, partition } = decodeVersioned(offsetCommitKey, key).value
    const entry = value === null ? null : decodeOffset(value)
    return { type: 'offset', group, topic, partition, entry }
  }
  if (kind !== GROUP_KEY_VERSION) return { type: 'other' }
  const { group } = decodeVersioned(groupMetadataKey, key).value
  return { type: 'group', group, metadata: value === null ? null : decodeMetadata(value) }
}

function decodeOffset(value: Uint8Array): OffsetEntry {
  const read = decodeVersioned(offsetCommitValue, value).value
  return {
    offset: read.offset,
    leaderEpoch: read.leaderEpoch,
    metadata: read.metadata,
    commitTimestampMs: read.commitTimestamp,
    expireTimestampMs: read.checkedEra > 0 ? read.ownExpireTimestamp : read.expireTimestamp,
    topicId: read.topicId,
    ...(read.checkedEra > 0 && { checkedEra: read.checkedEra }),
    ...(read.mendedTimestamp > 0 && { mendedAtMs: read.mendedTimestamp }),
    ...(read.ancestry.length > 0 && { ancestry: read.ancestry }),
    ...(read.droppedEpoch > 0 && { droppedEpoch: read.droppedEpoch }),
  }
}

/** Copies the members' byte fields, because they outlive the read buffer. */
function decodeMetadata(value: Uint8Array): GroupMetadata {
  const read = decodeVersioned(groupMetadataValue, value).value
  const members = read.members.map((member) => ({
    ...member,
    subscription: member.subscription.slice(),
    assignment: member.assignment.slice(),
  }))
  return { ...read, members }
}
