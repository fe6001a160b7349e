// The committed group records of one coordinator partition. Every replica keeps them, so that it can take over without
// rereading the log.

import type { LogRecord } from '#foundation/records/read.ts'
import {
  decodeEarlierMembersRecord,
  type EarlierMembersRecord,
  encodeEarlierMembersRecord,
} from './earlier-members-records.ts'
import {
  decodeGroupRecord,
  encodeGroupRecord,
  type GroupMetadata,
  type GroupMetadataRecord,
  type GroupRecord,
  type KeyValue,
} from './group-records.ts'
import type { GroupKind } from './heartbeat/heartbeat-group.ts'
import { type GroupStateRecord, GroupStateRecordTable, type GroupStateRecordType } from './heartbeat/record-table.ts'
import { GROUP_KINDS } from './kinds.ts'
import { ByteTally, estimateBytes } from './member-memory.ts'
import { decodeProgressRecord, encodeProgressRecord, type ProgressRecord } from './progress-records.ts'

/** Everything in `__consumer_offsets` that this build understands. */
export type OffsetsTopicRecord = GroupRecord | GroupStateRecord | EarlierMembersRecord | ProgressRecord

export type StoredGroup =
  | { readonly kind: 'classic'; readonly metadata: GroupMetadata }
  | { readonly kind: GroupKind; readonly table: GroupStateRecordTable }

interface KnownType {
  readonly kind: GroupKind
  readonly type: GroupStateRecordType<unknown>
}

const RECORD_TYPES: ReadonlyMap<number, KnownType> = new Map(
  GROUP_KINDS.flatMap((kind) => kind.recordTypes.map((type) => [type.id, { kind, type }] as const)),
)

export function encodeOffsetsTopicRecord(record: OffsetsTopicRecord): KeyValue {
  if (record.type === 'cohorts' || record.type === 'noted-eras') return encodeEarlierMembersRecord(record)
  if (record.type === 'progress') return encodeProgressRecord(record)
  // Non-classic groups are stored as `keyed` records. `subject` is the rest of the key, such as a member id.
  if (record.type !== 'keyed') return encodeGroupRecord(record)
  const { recordType, group, subject, value } = record
  return { key: recordType.encodeKey(group, subject), value: value === null ? null : recordType.encodeValue(value) }
}

/** Returns undefined for an unknown record type. Throws ProtocolError on a malformed record. */
export function decodeOffsetsTopicRecord(record: Pick<LogRecord, 'key' | 'value'>): OffsetsTopicRecord | undefined {
  const decoded = decodeGroupRecord(record)
  if (decoded.type !== 'other') return decoded
  const { key, value } = record
  if (key === null || key.length < 2) return undefined
  const recordType = RECORD_TYPES.get((key[0]! << 8) | key[1]!)?.type
  if (recordType === undefined) return decodeProgressRecord(key, value) ?? decodeEarlierMembersRecord({ key, value })
  return {
    type: 'keyed',
    recordType,
    ...recordType.decodeKey(key),
    value: value === null ? null : recordType.decodeValue(value),
  }
}

/**
 * Leaves out the fixed cost of an empty group, which counts with its offsets, so that abandoned groups do not displace
 * members.
 */
function bytesOf(groupId: string, stored: StoredGroup | undefined): number {
  if (stored === undefined) return 0
  if (stored.kind !== 'classic') return groupId.length + stored.table.memory.bytes
  const { members, protocolType, protocol } = stored.metadata
  // The coordinator holds the assignments a second time.
  const membersBytes = members.reduce((sum, member) => sum + estimateBytes(member) + member.assignment.length, 0)
  return groupId.length + protocolType.length + (protocol?.length ?? 0) + membersBytes
}

export class StoredGroups {
  readonly memory = new ByteTally()
  readonly #groups = new Map<string, StoredGroup>()

  get all(): ReadonlyMap<string, StoredGroup> {
    return this.#groups
  }

  /**
   * Applies a committed record. A non-null record replaces a group of another type, because compaction may have removed
   * that group's tombstones. A tombstone affects only a group of its own type.
   */
  apply(record: GroupMetadataRecord | GroupStateRecord): void {
    const { group } = record
    const before = bytesOf(group, this.#groups.get(group))
    this.#apply(record)
    this.memory.add(bytesOf(group, this.#groups.get(group)) - before)
  }

  #apply(record: GroupMetadataRecord | GroupStateRecord): void {
    const { group } = record
    const known = this.#groups.get(group)
    if (record.type === 'group') {
      const { metadata } = record
      if (metadata !== null) this.#groups.set(group, { kind: 'classic', metadata })
      else if (known?.kind === 'classic') this.#groups.delete(group)
      return
    }
    const { kind } = RECORD_TYPES.get(record.recordType.id)!
    const own = known !== undefined && known.kind === kind ? known.table : undefined
    if (own === undefined && record.value === null) return
    const table = own ?? new GroupStateRecordTable(group)
    table.apply(record)
    if (table.isEmpty) this.#groups.delete(group)
    else if (own === undefined) this.#groups.set(group, { kind, table })
  }

  clear(): void {
    this.#groups.clear()
    this.memory.add(-this.memory.bytes)
  }
}
