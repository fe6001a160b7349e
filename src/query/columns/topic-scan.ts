// Decodes records into a chunk of rows that has only the columns that the query uses.

import { assert } from '../../base/assert.ts'
import type { LogRecord } from '../../records/read.ts'
import { InvalidRecordError } from '../../schemas/records/codec.ts'
import { frameOf } from '../../schemas/records/framing.ts'
import { QueryError } from '../result.ts'
import { ColumnBuffer, type FieldBuffers, MisfitError, type ScanState } from './buffer.ts'
import { isJson, JsonCursor, OPEN_BRACE } from './json/cursor.ts'
import { jsonObjectReader } from './json/read.ts'
import { setKeyText, setSearchableText } from './json/text.ts'
import { KAFKA_COLUMNS, type KafkaColumnName } from './kafka-columns.ts'
import {
  misfitMessage,
  numberAsJsonMessage,
  type RecordPosition,
  recordPositionText,
  sameNameMessages,
  stringAsJsonMessage,
  unknownFieldMessage,
} from './messages.ts'
import type { OverrideUsage } from './override-usage.ts'
import type { RecordSchemas } from './record-schemas.ts'
import type { Column } from './types.ts'
import { NO_FIELDS, type RowReader, type ValueFormat } from './value-format.ts'

export interface TopicScanOptions {
  readonly topic: string
  /** The table's columns, without the `_kafka_` ones. */
  readonly fields: readonly Column[]
  /** An undefined column is NULL in every row. */
  readonly projection: readonly (Column | undefined)[]
  readonly keySchemas: RecordSchemas
  readonly valueSchemas: RecordSchemas
  readonly overrideUsage: OverrideUsage
  readonly warn: (subject: string, message: () => string) => void
}

/** The capacity of a DuckDB vector. */
const CHUNK_ROWS_MAX = 2048
const CHUNK_BYTES_MAX = 8 * 1024 * 1024
const NO_TIMESTAMP = -1

export class TopicScan {
  /** In the order of the projection. */
  readonly buffers: readonly (ColumnBuffer | undefined)[]
  rowCount = 0
  readonly #options: TopicScanOptions
  readonly #state: ScanState
  readonly #distinctBuffers: readonly ColumnBuffer[]
  readonly #fields: FieldBuffers
  readonly #kafka: Readonly<Partial<Record<KafkaColumnName, ColumnBuffer>>>
  /** True for `SELECT *`. */
  readonly #hasAllFields: boolean
  readonly #readers = new Map<ValueFormat, RowReader>()
  readonly #cursor = new JsonCursor()
  readonly #readJsonObject: (cursor: JsonCursor, row: number) => void
  readonly #warnOfRecord = (reason: string): void =>
    this.#options.warn(reason, () => `The record in ${recordPositionText(this.#position())} was ${reason}.`)
  #partition = 0
  #offset = 0

  constructor(options: TopicScanOptions) {
    const { fields, projection } = options
    this.#options = options
    this.#state = {
      bytes: 0,
      bytesBeforeRow: 0,
      onUnknownField: (parent, name) => this.#warnOfField(`${parent.place.path}.${name}`),
      onScalarAsJson: (buffer, kind) => this.#warnOfScalarAsJson(buffer, kind),
    }
    const buffers = new Map<Column | undefined, ColumnBuffer>()
    for (const column of new Set(projection)) {
      if (column === undefined) continue
      const place = { path: column.name, containers: [], isDeclared: column.isDeclared ?? false }
      buffers.set(column, new ColumnBuffer(column.type, place, this.#state))
    }
    this.buffers = projection.map((column) => buffers.get(column))
    this.#distinctBuffers = [...buffers.values()]
    for (const buffer of this.#distinctBuffers) buffer.reserve(CHUNK_ROWS_MAX)
    const used = fields.filter((field) => buffers.has(field))
    for (const message of sameNameMessages(fields, used)) options.warn(message, () => message)
    this.#hasAllFields = (fields.length > 0 ? fields : KAFKA_COLUMNS).every((column) => buffers.has(column))
    // A query that names a field without a column fails. So that field matters only to `SELECT *`, or if a column in use was probably
    // meant to hold it: one with the same name in another case, or one that `--column` added as a dotted path.
    const similar = new Set(used.flatMap(({ source }) => [source.toLowerCase(), source.toLowerCase().split('.')[0]]))
    this.#fields = {
      byName: new Map(fields.map((field) => [field.source, buffers.get(field) ?? null])),
      onUnknown: (name) => {
        if (this.#hasAllFields || similar.has(name.toLowerCase())) this.#warnOfField(name)
      },
    }
    this.#kafka = Object.fromEntries(KAFKA_COLUMNS.map((column) => [column.name, buffers.get(column)]))
    this.#readJsonObject = jsonObjectReader(this.#fields)
    this.#noteOverrides()
  }

  get isFull(): boolean {
    return this.rowCount >= CHUNK_ROWS_MAX || this.#state.bytes >= CHUNK_BYTES_MAX
  }

  /**
   * Adds a row, and returns its `_kafka_error` if the value is undecodable. Nothing of the record is retained. Throws QueryError if
   * a value does not fit its column.
   */
  append(partition: number, record: LogRecord): string | undefined {
    assert(this.rowCount < CHUNK_ROWS_MAX, 'a full chunk is written before the next record')
    const row = this.rowCount++
    const kafka = this.#kafka
    this.#partition = partition
    this.#offset = record.offset
    this.#state.bytesBeforeRow = this.#state.bytes
    try {
      const error = record.value === null ? undefined : this.#setValue(row, record, record.value)
      if (error !== undefined) kafka._kafka_error?.setText(row, error)
      this.#setMetadata(row, record)
      return error
    } catch (error) {
      if (error instanceof MisfitError) throw new QueryError('query-failed', misfitMessage(error, this.#position()))
      throw error
    }
  }

  /** Empties the chunk. */
  reset(): void {
    this.#noteOverrides()
    for (const buffer of this.#distinctBuffers) buffer.reset(this.rowCount)
    this.rowCount = 0
    this.#state.bytes = 0
  }

  #setMetadata(row: number, record: LogRecord): void {
    const kafka = this.#kafka
    const { key, value, timestampMs } = record
    kafka._kafka_partition?.trySetInteger(row, this.#partition)
    kafka._kafka_offset?.trySetInteger(row, record.offset)
    // A timestamp beyond DuckDB's range stays NULL.
    if (timestampMs !== NO_TIMESTAMP) {
      kafka._kafka_timestamp?.trySetScaled(row, record.exactTimestamp ?? timestampMs, 1000)
    }
    if (value !== null) kafka._kafka_value_bytes?.setBytes(row, value, 0, value.length)
    if (key !== null) kafka._kafka_key_bytes?.setBytes(row, key, 0, key.length)
    if (key !== null && kafka._kafka_key !== undefined) this.#setKey(kafka._kafka_key, row, record, key)
    if (kafka._kafka_headers !== undefined) setHeaders(kafka._kafka_headers, row, record.headers)
  }

  /** A binary key, such as a big-endian long, can look like a schema id. So a key that does not decode is shown as it is. */
  #setKey(buffer: ColumnBuffer, row: number, record: LogRecord, key: Uint8Array): void {
    const frame = frameOf(record, 'key')
    const format = frame && this.#options.keySchemas.get(frame.schemaId)
    try {
      if (typeof format === 'object') return format.setText(buffer, row, frame!.payload)
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
    }
    setKeyText(buffer, row, key)
  }

  /** Sets the fields and `_kafka_value`. Returns the reason if the value is undecodable. */
  #setValue(row: number, record: LogRecord, value: Uint8Array): string | undefined {
    const text = this.#kafka._kafka_value
    const frame = frameOf(record, 'value')
    const format = frame && this.#options.valueSchemas.get(frame.schemaId)
    let reason = typeof format === 'string' ? format : undefined
    try {
      if (format === undefined) reason = this.#readPlain(row, value)
      else if (typeof format === 'object') {
        this.#readFramed(row, format, frame!.payload)
        if (text !== undefined && !this.#trySetDecodedText(text, row, format, frame!.payload))
          setSearchableText(text, row, value)
        return undefined
      }
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
      for (const buffer of this.#fields.byName.values()) buffer?.setNull(row)
      reason = error.message
    }
    if (text !== undefined) setSearchableText(text, row, value)
    return reason
  }

  /** A valid payload may have no JSON, such as Protobuf with a time after the year 9999. Its fields stand all the same. */
  #trySetDecodedText(text: ColumnBuffer, row: number, format: ValueFormat, payload: Uint8Array): boolean {
    try {
      format.setText(text, row, payload)
      return true
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
      const record = `The record in ${recordPositionText(this.#position())}`
      this.#options.warn(
        'raw text',
        () => `${record} has no JSON form, so _kafka_value has its raw bytes: ${error.message}`,
      )
      return false
    }
  }

  #readPlain(row: number, value: Uint8Array): string | undefined {
    const cursor = this.#cursor.start(value)
    if (this.#options.fields.length === 0) {
      // Any text is valid in such a topic. An object is read only to report its fields.
      if (this.#hasAllFields && cursor.peek() === OPEN_BRACE && isJson(value)) this.#readJsonObject(cursor, row)
      return undefined
    }
    if (cursor.peek() !== OPEN_BRACE) return 'the value is not a JSON object, and names no schema'
    try {
      this.#readJsonObject(cursor, row)
    } catch (error) {
      // A corrupt record is undecodable, even if one of its values has already failed to fit.
      if (!(error instanceof MisfitError)) throw error
      cursor.start(value).skipValue()
      cursor.finish()
      throw error
    }
    cursor.finish()
    return undefined
  }

  #readFramed(row: number, format: ValueFormat, payload: Uint8Array): void {
    let read = this.#readers.get(format)
    if (read === undefined) this.#readers.set(format, (read = format.reader(this.#fields, this.#warnOfRecord)))
    try {
      read(payload, row)
    } catch (error) {
      if (error instanceof MisfitError) format.reader(NO_FIELDS, this.#warnOfRecord)(payload, row)
      throw error
    }
  }

  #warnOfScalarAsJson(buffer: ColumnBuffer, kind: 'number' | 'string'): void {
    const message = kind === 'number' ? numberAsJsonMessage : stringAsJsonMessage
    this.#options.warn(`${kind} ${buffer.place.path}`, () => message(buffer, this.#position()))
  }

  #noteOverrides(): void {
    const { projection, overrideUsage } = this.#options
    overrideUsage.hasScan = true
    for (const [i, column] of projection.entries()) {
      if (column !== undefined) overrideUsage.note(column, this.buffers[i]!)
    }
  }

  #warnOfField(path: string): void {
    this.#options.warn(`field ${path}`, () => unknownFieldMessage(path, this.#position()))
  }

  #position(): RecordPosition {
    return { topic: this.#options.topic, partition: this.#partition, offset: this.#offset }
  }
}

function setHeaders(list: ColumnBuffer, row: number, headers: LogRecord['headers']): void {
  const struct = list.children[0]!
  list.open(row)
  for (const { key, value } of headers) {
    const index = list.addElement(row)
    struct.valid[index] = 1
    struct.children[0]!.setBytes(index, key, 0, key.length)
    if (value !== null) setSearchableText(struct.children[1]!, index, value)
  }
}
