// The records of a heartbeat-based group (KIP-848, KIP-932). The group's state is just the latest value of each key, so
// it can be rebuilt from any compacted form of the log, whatever the order of the remaining records.

import { decodeVersioned, encodeVersioned, type MessageFormat } from '#foundation/protocol/message.ts'
import { ByteTally, estimateBytes } from '../member-memory.ts'

/** One of Kafka's record types in `__consumer_offsets`. */
export interface GroupStateRecordType<Value> {
  /** The int16 at the start of the key. */
  readonly id: number
  /** True for a record of the whole group that counts against the memory for members, as members' records do. */
  readonly isSizedByClient?: boolean
  encodeKey(group: string, subject: string): Uint8Array
  /** The decoders throw ProtocolError. */
  decodeKey(key: Uint8Array): { readonly group: string; readonly subject: string }
  encodeValue(value: Value): Uint8Array
  decodeValue(value: Uint8Array): Value
}

export interface GroupStateRecord<Value = unknown> {
  readonly type: 'keyed'
  readonly recordType: GroupStateRecordType<Value>
  readonly group: string
  /** The rest of the key: a member id or a pattern; '' for a record of the whole group. */
  readonly subject: string
  /** Null for a tombstone. */
  readonly value: Value | null
}

/**
 * Defines a record type from its key and value formats. As in Kafka, the key format's version is the type id. The key
 * holds the group id and, optionally, a member id or pattern.
 */
export function defineGroupRecordType<Key, KeyInput, Value extends Input, Input>(
  key: MessageFormat<Key, KeyInput>,
  value: MessageFormat<Value, Input>,
): GroupStateRecordType<Value> {
  const id = key.minVersion
  const [groupField = '', subjectField = ''] = key.node.fields.map(({ name }) => name)
  return {
    id,
    encodeKey: (group, subject) =>
      encodeVersioned(key, id, { [groupField]: group, [subjectField]: subject } as KeyInput),
    decodeKey: (bytes) => {
      const fields = decodeVersioned(key, bytes).value as Readonly<Record<string, string>>
      return { group: fields[groupField] ?? '', subject: fields[subjectField] ?? '' }
    },
    encodeValue: (input) => encodeVersioned(value, value.maxVersion, input),
    // Copy the bytes first, because decoded byte fields are views that would keep the whole read buffer alive.
    decodeValue: (bytes) => decodeVersioned(value, new Uint8Array(bytes)).value,
  }
}

/** Observes changes to a key. `before` is undefined for a new key, and `after` for a deleted one. */
export type GroupStateRecordWatcher<Value> = (
  subject: string,
  before: Value | undefined,
  after: Value | undefined,
) => void

const bytesOf = (subject: string, value: unknown): number =>
  value === null || value === undefined ? 0 : estimateBytes(subject) + estimateBytes(value)

const NO_VALUES: ReadonlyMap<string, never> = new Map<string, never>()

export class GroupStateRecordTable {
  readonly group: string
  /** The records of members, patterns and topologies. */
  readonly memory = new ByteTally()
  readonly #memoryFactor: number
  /** Values by record type and subject. Invariant: no inner map is empty. */
  readonly #values = new Map<GroupStateRecordType<unknown>, Map<string, unknown>>()
  readonly #watchers = new Map<GroupStateRecordType<unknown>, GroupStateRecordWatcher<never>[]>()

  /** `memoryFactor` accounts for the indexes and timers that the table's owner keeps. */
  constructor(group: string, memoryFactor = 1) {
    this.#memoryFactor = memoryFactor
    this.group = group
  }

  get isEmpty(): boolean {
    return this.#values.size === 0
  }

  get<Value>(type: GroupStateRecordType<Value>, subject = ''): Value | undefined {
    return this.#values.get(type)?.get(subject) as Value | undefined
  }

  all<Value>(type: GroupStateRecordType<Value>): ReadonlyMap<string, Value> {
    return (this.#values.get(type) as Map<string, Value> | undefined) ?? NO_VALUES
  }

  *records(): Generator<GroupStateRecord, void, void> {
    for (const [type, values] of this.#values) {
      for (const [subject, value] of values) {
        yield { type: 'keyed', recordType: type, group: this.group, subject, value }
      }
    }
  }

  /**
   * Registers a watcher that maintains an index. It also runs during loading and rollback, so it must have no other
   * side effects.
   */
  watch<Value>(type: GroupStateRecordType<Value>, watcher: GroupStateRecordWatcher<Value>): void {
    this.#watchers.set(type, [...(this.#watchers.get(type) ?? []), watcher])
  }

  /** Applies the record and returns its inverse, for rollback. */
  apply(record: GroupStateRecord): GroupStateRecord {
    const { recordType: type, subject, value } = record
    const values = this.#values.get(type) ?? new Map<string, unknown>()
    const before = values.get(subject)
    if (subject !== '' || type.isSizedByClient === true) {
      this.memory.add(this.#memoryFactor * (bytesOf(subject, value) - bytesOf(subject, before)))
    }
    if (value === null) values.delete(subject)
    else values.set(subject, value)
    if (values.size === 0) this.#values.delete(type)
    else this.#values.set(type, values)
    for (const watcher of this.#watchers.get(type) ?? []) {
      ;(watcher as GroupStateRecordWatcher<unknown>)(subject, before, value ?? undefined)
    }
    return { ...record, value: before ?? null }
  }
}
