// Decodes records that share a schema into the column buffers of an Iceberg data file, one chunk (a DuckDB vector of
// rows) at a time. A misfit's field stays null, `_kafka_error` names it, and `_kafka_value` keeps the record's bytes.
//
// The `RowSet` holds the records, and its `binding` maps their fields to the table's columns. Its `keepsValues` makes
// every row keep its bytes in `_kafka_value`, as when some field has no column.

import { type ColumnBuffer, MisfitError } from '#side-processes/query/columns/buffer.ts'
import { type Column, COLUMN_LIMITS, typeText } from '#side-processes/query/columns/types.ts'
import type { RowReader } from '#side-processes/query/columns/value-format.ts'
import { NO_TIMESTAMP } from '#foundation/records/batch-header.ts'
import { InvalidRecordError } from '#foundation/schemas/records/codec.ts'
import { BASE_SCHEMA } from '../base-schema.ts'
import { storedTypeOf } from '../columns/iceberg-types.ts'
import type { Remarks } from '../remarks.ts'
import type { RowRecord } from './batch-records.ts'
import { CheckedBuffer, type CheckedState, withoutSkipped } from './checked-buffer.ts'
import type { PlannedRow, RowSet } from './conversion-plan.ts'
import { RecordColumns } from './record-columns.ts'

/** The capacity of a DuckDB vector. */
const CHUNK_ROWS_MAX = 2048
const CHUNK_BYTES_MAX = 4 * 1024 * 1024
const ERROR_CHARACTERS_MAX = 1000
const MISFIT_CHARACTERS_MAX = 100
/** More would not fit the error's text. */
const MISFITS_NAMED_MAX = 20

type KafkaBuffers = Readonly<
  Record<'partition' | 'offset' | 'timestamp' | 'key' | 'value' | 'headers' | 'error' | 'schema_id', ColumnBuffer>
>

export class RowChunk {
  /** By column name. A column without a buffer is null in these rows. */
  readonly buffers: ReadonlyMap<string, ColumnBuffer>
  rowCount = 0
  readonly #set: RowSet
  readonly #state: CheckedState
  readonly #kafka: KafkaBuffers
  readonly #fields: readonly ColumnBuffer[]
  readonly #read: RowReader | undefined
  readonly #newReader: () => RowReader | undefined
  /** The first misfit of each field of the current row, by path. */
  readonly #misfits = new Map<string, string>()
  readonly #recordColumns: RecordColumns
  #keepsValue = false

  /** `remarks` collects findings for the table's status, such as fields without a column. */
  constructor(set: RowSet, remarks: Remarks) {
    const omit = (path: string): void => remarks.add('omitted-fields', path)
    const keepValue = (): void => void (this.#keepsValue = true)
    const ignore = (): void => {}
    const onLoss = set.keepsValues ? undefined : keepValue
    this.#set = set
    this.#state = {
      bytes: 0,
      bytesBeforeRow: 0,
      onUnknownField: (parent, name) => omit(`${parent.place.path}.${name}`),
      onScalarAsJson: ignore,
      onLoss,
      onMisfit: (buffer, value) => this.#noteMisfit(buffer, value),
      onUnavailable: ({ place: { path } }) => {
        if (!path.startsWith('_kafka_')) remarks.add('unavailable-values', path)
      },
      skipped: new Set(),
    }
    const create = ({ name, type }: Pick<Column, 'name' | 'type'>): [string, ColumnBuffer] => {
      // `isDeclared` is for a type that the user chose in an SQL query, which a table never has.
      const buffer = new CheckedBuffer(type, { path: name, containers: [], isDeclared: false }, this.#state)
      buffer.reserve(Math.min(CHUNK_ROWS_MAX, set.rows.length))
      return [name, buffer]
    }
    const kafka = BASE_SCHEMA.fields.map(({ name, type }) => create({ name, type: storedTypeOf(type) }))
    const fields = set.binding.fields.map(create)
    this.#recordColumns = new RecordColumns(set, Math.min(CHUNK_ROWS_MAX, set.rows.length))
    this.buffers = new Map([...kafka, ...fields, ...this.#recordColumns.buffers])
    this.#kafka = Object.fromEntries(
      kafka.map(([name, buffer]) => [name.replace('_kafka_', ''), buffer]),
    ) as KafkaBuffers
    this.#fields = fields.map(([, buffer]) => buffer)
    const byName = new Map(set.binding.fields.map(({ source }, i) => [source, this.#fields[i]!]))
    const root = { byName, onUnknown: omit, onUndeclaredData: keepValue }
    // The reader calls this if nothing shows that a value was written with the Protobuf message that decodes it.
    const onDoubt = (): void => {
      keepValue()
      remarks.add(
        'unproven-schemas',
        `the Protobuf message of ${set.source?.id === undefined ? 'values without an id' : `id ${set.source.id}`}`,
      )
    }
    this.#newReader = () => set.source?.format.reader(withoutSkipped(root, this.#state), onDoubt)
    this.#read = this.#newReader()
  }

  get isFull(): boolean {
    return this.rowCount >= CHUNK_ROWS_MAX || this.#state.bytes + this.#recordColumns.bytes >= CHUNK_BYTES_MAX
  }

  /** Adds a row, and returns its `_kafka_error`. */
  append(planned: PlannedRow): string | undefined {
    const { partition, record, payload, error: known } = planned
    const row = this.rowCount++
    const kafka = this.#kafka
    const { key, value } = record
    this.#keepsValue = this.#set.keepsValues
    this.#state.bytesBeforeRow = this.#state.bytes
    let error = payload === undefined ? known : this.#decode(payload, row)
    const keyMisfit = this.#recordColumns.setKey(row, planned)
    if (keyMisfit !== undefined) error = [error ?? [], misfitText(keyMisfit.buffer, keyMisfit.value)].flat().join('; ')
    // Turn off the size limit of a row's lists, which is meant for decoded fields. Headers are limited by their number.
    this.#state.bytesBeforeRow = Infinity
    const keepsValue = this.#keepsValue || error !== undefined
    if (value !== null && keepsValue) kafka.value.setBytes(row, value, 0, value.length)
    if (key !== null) kafka.key.setBytes(row, key, 0, key.length)
    kafka.partition.trySetInteger(row, partition)
    kafka.offset.trySetInteger(row, record.offset)
    setHeaders(kafka.headers, row, record)
    const timestamp = record.exactTimestamp ?? record.timestampMs
    if (timestamp !== NO_TIMESTAMP && !kafka.timestamp.trySetScaled(row, timestamp, 1000)) {
      error = `the timestamp ${timestamp} does not fit _kafka_timestamp${error === undefined ? '' : `; ${error}`}`
    }
    if (error !== undefined) kafka.error.setText(row, error.slice(0, ERROR_CHARACTERS_MAX))
    return error
  }

  reset(): void {
    for (const buffer of this.buffers.values()) buffer.reset(this.rowCount)
    this.#recordColumns.reset()
    this.rowCount = 0
    this.#state.bytes = 0
  }

  #decode(payload: Uint8Array, row: number): string | undefined {
    if (this.#misfits.size > 0) this.#misfits.clear()
    try {
      this.#readFields(payload, row)
    } catch (error) {
      if (!(error instanceof InvalidRecordError || error instanceof MisfitError)) throw error
      for (const buffer of this.#fields) buffer.setNull(row)
      return error instanceof MisfitError ? misfitText(error.buffer, error.value) : error.message
    } finally {
      if (this.#state.skipped.size > 0) this.#state.skipped.clear()
    }
    this.#recordColumns.setSchemaName(row, payload)
    const id = this.#set.source?.id
    if (id !== undefined) this.#kafka.schema_id.trySetInteger(row, id)
    return this.#misfits.size === 0 ? undefined : [...this.#misfits.values()].join('; ')
  }

  /** A reader that can't go on after a misfit throws it. The payload is then read again without that field. */
  #readFields(payload: Uint8Array, row: number): void {
    const state = this.#state
    const bytesBefore = state.bytes
    for (let read = this.#read!; ; read = this.#newReader()!) {
      try {
        return read(payload, row)
      } catch (error) {
        // Each attempt leaves its strings and elements in the buffers.
        const hasRoom = state.bytes - bytesBefore <= 2 * COLUMN_LIMITS.rowBytesMax
        if (!(error instanceof MisfitError) || !hasRoom || state.skipped.has(error.buffer.place.path)) throw error
        this.#noteMisfit(error.buffer, error.value)
        state.skipped.add(error.buffer.place.path)
        for (const buffer of this.#fields) buffer.setNull(row)
        state.bytesBeforeRow = state.bytes
      }
    }
  }

  #noteMisfit(buffer: ColumnBuffer, value: string): void {
    const { path } = buffer.place
    if (this.#misfits.size < MISFITS_NAMED_MAX && !this.#misfits.has(path))
      this.#misfits.set(path, misfitText(buffer, value))
  }
}

function misfitText({ place, type }: ColumnBuffer, value: string): string {
  const shown = value.length > MISFIT_CHARACTERS_MAX ? `${value.slice(0, MISFIT_CHARACTERS_MAX)}…` : value
  return `column ${place.path}: the value ${shown} does not fit the type ${typeText(type)}`
}

function setHeaders(list: ColumnBuffer, row: number, { headers }: RowRecord): void {
  const struct = list.children[0]!
  list.open(row)
  for (const { key, value } of headers) {
    const index = list.addElement(row)
    struct.valid[index] = 1
    struct.children[0]!.setBytes(index, key, 0, key.length)
    if (value !== null) struct.children[1]!.setBytes(index, value, 0, value.length)
  }
}
