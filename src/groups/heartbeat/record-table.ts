// The records of a heartbeat-based group (KIP-848, KIP-932). Such a group is nothing but the last value of each of its keys, so it can be
// rebuilt from every compacted form of the log, whatever the order of the records that remain.

import { decodeVersioned, encodeVersioned, type MessageFormat } from '../../protocol/message.ts'

/** One of Kafka's record types in `__consumer_offsets`. */
export interface RecordType<Value> {
  /** The int16 that opens the key. */
  readonly id: number
  encodeKey(group: string, subject: string): Uint8Array
  /** The decoders throw ProtocolError. */
  decodeKey(key: Uint8Array): { readonly group: string; readonly subject: string }
  encodeValue(value: Value): Uint8Array
  decodeValue(value: Uint8Array): Value
}

export interface KeyedRecord<Value = unknown> {
  readonly type: 'keyed'
  readonly recordType: RecordType<Value>
  readonly group: string
  /** The rest of the key: a member id or a pattern; '' for a record of the whole group. */
  readonly subject: string
  /** Null: a tombstone. */
  readonly value: Value | null
}

/** The key's only version is the record type. Its first field is the group id, and its second, if any, the subject. */
export function recordType<Key, KeyInput, Value extends Input, Input>(
  key: MessageFormat<Key, KeyInput>,
  value: MessageFormat<Value, Input>,
): RecordType<Value> {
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
    // Byte fields are views, which would keep the whole read buffer alive.
    decodeValue: (bytes) => decodeVersioned(value, new Uint8Array(bytes)).value,
  }
}

/** `before` or `after` is undefined where the key had, or has, no value. */
export type Watcher<Value> = (subject: string, before: Value | undefined, after: Value | undefined) => void

const NO_VALUES: ReadonlyMap<string, never> = new Map<string, never>()

export class RecordTable {
  readonly group: string
  /** By type and subject; no map in it is empty. */
  readonly #values = new Map<RecordType<unknown>, Map<string, unknown>>()
  readonly #watchers = new Map<RecordType<unknown>, Watcher<never>[]>()

  constructor(group: string) {
    this.group = group
  }

  get isEmpty(): boolean {
    return this.#values.size === 0
  }

  get<Value>(type: RecordType<Value>, subject = ''): Value | undefined {
    return this.#values.get(type)?.get(subject) as Value | undefined
  }

  /** By subject. */
  all<Value>(type: RecordType<Value>): ReadonlyMap<string, Value> {
    return (this.#values.get(type) as Map<string, Value> | undefined) ?? NO_VALUES
  }

  *records(): Generator<KeyedRecord, void, void> {
    for (const [type, values] of this.#values) {
      for (const [subject, value] of values) {
        yield { type: 'keyed', recordType: type, group: this.group, subject, value }
      }
    }
  }

  /** For indexes. A watcher also sees loading and rollbacks, so it must have no other effect. */
  watch<Value>(type: RecordType<Value>, watcher: Watcher<Value>): void {
    this.#watchers.set(type, [...(this.#watchers.get(type) ?? []), watcher])
  }

  /** Returns the record that undoes it. */
  apply(record: KeyedRecord): KeyedRecord {
    const { recordType: type, subject, value } = record
    const values = this.#values.get(type) ?? new Map<string, unknown>()
    const before = values.get(subject)
    if (value === null) values.delete(subject)
    else values.set(subject, value)
    if (values.size === 0) this.#values.delete(type)
    else this.#values.set(type, values)
    for (const watcher of this.#watchers.get(type) ?? []) {
      ;(watcher as Watcher<unknown>)(subject, before, value ?? undefined)
    }
    return { ...record, value: before ?? null }
  }
}
