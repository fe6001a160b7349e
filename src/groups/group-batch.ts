// The records of one decision about a group. Each record takes effect in the group as it is added, so the rest of the decision, and later
// decisions, see it. If the decision is refused, or the log does not take the batch, the records are undone.

import type { ErrorCode } from '../protocol/error-codes.ts'
import type { Group } from './group.ts'
import type { KeyedRecord, RecordTable, RecordType } from './heartbeat/record-table.ts'
import type { OffsetsTopicRecord } from './stored-groups.ts'

/** An error response. A decision that returns one writes nothing. */
export class GroupError {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null

  constructor(errorCode: ErrorCode, errorMessage: string | null = null) {
    this.errorCode = errorCode
    this.errorMessage = errorMessage
  }
}

export class GroupBatch {
  readonly records: OffsetsTopicRecord[] = []
  #group: Group | undefined
  readonly #undo: { readonly table: RecordTable; readonly record: KeyedRecord }[] = []
  readonly #effects: (() => void)[] = []

  constructor(group: Group | undefined) {
    this.#group = group
  }

  /** The group that has the id after this batch. */
  get group(): Group | undefined {
    return this.#group
  }

  /** Null deletes the key; nothing is written if it has no value. */
  put<Value>(table: RecordTable, recordType: RecordType<Value>, subject: string, value: NoInfer<Value> | null): void {
    if (value === null && table.get(recordType, subject) === undefined) return
    this.records.push(this.putInMemory(table, recordType, subject, value))
  }

  /** As `put`, but the record is not written. Only for a change that the next coordinator can do without. */
  putInMemory<Value>(
    table: RecordTable,
    recordType: RecordType<Value>,
    subject: string,
    value: NoInfer<Value> | null,
  ): KeyedRecord {
    const record: KeyedRecord = { type: 'keyed', recordType, group: table.group, subject, value }
    this.#undo.push({ table, record: table.apply(record) })
    return record
  }

  /** Gives the id to a new group. The tombstones of its predecessor are in the same batch, so the id never has two types. */
  replace(group: Group): void {
    for (const tombstone of this.#group?.tombstones() ?? []) this.records.push(tombstone)
    this.#group = group
  }

  /** For what can't be undone, such as timers. Effects run in order once the batch is appended, also if it has no records. */
  onAppended(effect: () => void): void {
    this.#effects.push(effect)
  }

  /** Only `GroupHost` calls this and `rollBack`. */
  runEffects(): void {
    for (const effect of this.#effects) effect()
  }

  rollBack(): void {
    for (const { table, record } of this.#undo.splice(0).toReversed()) table.apply(record)
  }
}
