// One scan of a topic in an SQL query. It decodes records into a chunk, and fills only the columns that the query uses.
// An undecodable record becomes a row with `_kafka_error`. A misfit throws.

import { assert } from '#foundation/base/assert.ts'
import { decodePrimitive } from '#foundation/base/text/primitive-formats.ts'
import { InvalidRecordError } from '#foundation/schemas/records/codec.ts'
import { QueryError } from '../result.ts'
import { type Alteration, ColumnBuffer, type FieldBuffers, MisfitError, type ScanState } from './buffer.ts'
import { encodedFieldWarning } from './encoded-fields.ts'
import { isJson, JsonCursor, OPEN_BRACE } from './json/cursor.ts'
import { jsonObjectReader } from './json/read.ts'
import { KAFKA_COLUMNS, type KafkaColumnName } from './kafka-columns.ts'
import { givesKeyFields, KEY_FIELDS_COLUMN, KeyFieldsWriter } from './key-fields.ts'
import {
  alterationMessage,
  misfitMessage,
  numberAsJsonMessage,
  type RecordPosition,
  recordPositionText,
  sameNameMessages,
  stringAsJsonMessage,
  timeUnitMessage,
  unknownFieldMessage,
} from './messages.ts'
import type { OverrideUsage } from './override-usage.ts'
import { RawText, type FormattedPart } from './raw-text.ts'
import type { RecordSchemas, SchemaPayload } from './record-schemas.ts'
import type { CurrentRecord } from './current-record.ts'
import type { Column } from './types.ts'
import { NO_FIELDS, type RowReader, type ValueFormat } from './value-format.ts'

/** What a statement needs of a scan, beyond its columns. */
export interface ScanNeeds {
  /** True if the statement needs fields that have no column, if there are any. */
  readonly seeksFields: boolean
  /** Called for a field that has no column. `path` ends with `name`. Returns true if the user must be warned of it. */
  readonly onUnknownField: (path: string, name: string) => boolean
  /** Whether the user must be warned if a value at this path is altered. Default: never. */
  readonly usesField?: (path: string) => boolean
  /** True if JSON columns are compared as they are, so that the user must be warned of their numbers and strings. */
  readonly warnsOfJson: boolean
}

/** A value does not fit its column. */
export class MisfitQueryError extends QueryError {}

export interface TopicScanOptions {
  /** Without it, every field that the columns would show is reported, and so are the scalars of JSON columns. */
  readonly needs: ScanNeeds | undefined
  readonly rawText: RawText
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
const UNCOUNTED = new RawText({})

function setTimestamp(buffer: ColumnBuffer, row: number, timestampMs: number | bigint): void {
  if (timestampMs !== NO_TIMESTAMP && !buffer.trySetScaled(row, timestampMs, 1000)) buffer.reportAltered('timestamp')
}

export class TopicScan {
  /** In the order of the projection. */
  readonly buffers: readonly (ColumnBuffer | undefined)[]
  rowCount = 0
  /** True if the last record had a binary key, value or header that the statement searches or compares as text. */
  hasBinary = false
  readonly #options: TopicScanOptions
  readonly #state: ScanState
  readonly #distinctBuffers: readonly ColumnBuffer[]
  readonly #fields: FieldBuffers
  readonly #kafka: Readonly<Partial<Record<KafkaColumnName, ColumnBuffer>>>
  readonly #seeksFields: boolean
  readonly #keyFields: KeyFieldsWriter | undefined
  readonly #readers = new WeakMap<ValueFormat, RowReader>()
  readonly #altered = new Set<ColumnBuffer>()
  /** The formats, each with its Protobuf messages, whose text the statement has examined. */
  readonly #examined = new Map<ValueFormat, Set<string | undefined>>()
  readonly #cursor = new JsonCursor()
  readonly #readJsonObject: (cursor: JsonCursor, row: number) => void
  readonly #warnOfRecord = (reason: string): void =>
    this.#options.warn(reason, () => `The record in ${recordPositionText(this.#position())} was ${reason}.`)
  /** The record that is being appended. */
  #record: CurrentRecord | undefined

  constructor(options: TopicScanOptions) {
    const { fields, projection, needs } = options
    this.#options = options
    this.#state = {
      bytes: 0,
      bytesBeforeRow: 0,
      onUnknownField: (parent, name) => {
        const path = `${parent.place.path}.${name}`
        if (needs?.onUnknownField(path, name) ?? true) this.#warnOfField(path)
      },
      onOddTime: (buffer) => options.warn(`time ${buffer.place.path}`, () => timeUnitMessage(buffer, this.#position())),
      onAltered: (buffer, alteration) => this.#warnOfAlteration(buffer, alteration),
      onScalarAsJson: (buffer, kind) => {
        if (needs?.warnsOfJson ?? true) this.#warnOfScalarAsJson(buffer, kind)
      },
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
    this.#seeksFields =
      needs?.seeksFields ?? (fields.length > 0 ? fields : KAFKA_COLUMNS).every((column) => buffers.has(column))
    // A field without a column also matters if a column in use was probably meant to hold it:
    // one with the same name in another case, or one that `--column` added as a dotted path.
    const similar = new Set(used.flatMap(({ source }) => [source.toLowerCase(), source.toLowerCase().split('.')[0]]))
    this.#fields = {
      byName: new Map(fields.map((field) => [field.source, buffers.get(field) ?? null])),
      onUnknown: (name) => {
        const isNeeded = needs?.onUnknownField(name, name) ?? this.#seeksFields
        if (isNeeded || similar.has(name.toLowerCase())) this.#warnOfField(name)
      },
    }
    this.#kafka = Object.fromEntries(KAFKA_COLUMNS.map((column) => [column.name, buffers.get(column)]))
    const keyFields = buffers.get(projection.find((column) => column?.name === KEY_FIELDS_COLUMN))
    this.#keyFields = keyFields && new KeyFieldsWriter(keyFields)
    this.#readJsonObject = jsonObjectReader(this.#fields)
    this.#noteOverrides()
  }

  get isFull(): boolean {
    return this.rowCount >= CHUNK_ROWS_MAX || this.#state.bytes >= CHUNK_BYTES_MAX
  }

  /**
   * Adds a row, and returns its `_kafka_error` if the value is undecodable. Throws MisfitQueryError if a value does
   * not fit its column.
   */
  append(record: CurrentRecord): string | undefined {
    assert(this.rowCount < CHUNK_ROWS_MAX, 'a full chunk is written before the next record')
    const row = this.rowCount++
    const kafka = this.#kafka
    this.#record = record
    this.hasBinary = false
    this.#state.bytesBeforeRow = this.#state.bytes
    try {
      const error = record.cursor.valueBytes < 0 ? undefined : this.#setValue(row, record)
      if (error !== undefined) kafka._kafka_error?.setText(row, error)
      this.#setMetadata(row, record)
      return error
    } catch (error) {
      if (error instanceof MisfitError)
        throw new MisfitQueryError('query-failed', misfitMessage(error, this.#position()))
      throw error
    }
  }

  reset(): void {
    this.#noteOverrides()
    for (const buffer of this.#distinctBuffers) buffer.reset(this.rowCount)
    this.rowCount = 0
    this.#state.bytes = 0
  }

  #position(): RecordPosition {
    return this.#record!.position()
  }

  #setMetadata(row: number, record: CurrentRecord): void {
    const kafka = this.#kafka
    const { bytes, keyAt, keyBytes, valueAt, valueBytes } = record.cursor
    kafka._kafka_partition?.trySetInteger(row, record.partition)
    kafka._kafka_offset?.trySetInteger(row, record.offset)
    if (kafka._kafka_timestamp !== undefined) setTimestamp(kafka._kafka_timestamp, row, record.timestamp)
    if (valueBytes >= 0) kafka._kafka_value_bytes?.setBytes(row, bytes, valueAt, valueAt + valueBytes)
    if (keyBytes >= 0) kafka._kafka_key_bytes?.setBytes(row, bytes, keyAt, keyAt + keyBytes)
    if (keyBytes >= 0 && kafka._kafka_key !== undefined) this.#setKey(kafka._kafka_key, row, record)
    if (this.#keyFields !== undefined) this.#setKeyFields(this.#keyFields, row, record)
    if (kafka._kafka_headers !== undefined) this.#setHeaders(kafka._kafka_headers, row, record)
  }

  /**
   * A binary key, such as a big-endian long, can look like a schema id. So a key that does not decode is shown as it
   * is.
   */
  #setKey(buffer: ColumnBuffer, row: number, record: CurrentRecord): void {
    const { rawText, keySchemas } = this.#options
    const found = rawText.formats.key === undefined ? keySchemas.of(record) : undefined
    try {
      if (typeof found?.format === 'object' && found.isEnvelope !== true) {
        const { format, payload } = found
        format.setText(buffer, row, payload)
        this.#warnOfEncodedField('key', format, payload)
        return format.warning === undefined ? undefined : this.#warnOfRecord(format.warning)
      }
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
    }
    this.#setRawText('key', buffer, row, record.cursor.keyAt, record.cursor.keyBytes)
  }

  #setKeyFields(writer: KeyFieldsWriter, row: number, record: CurrentRecord): void {
    const { format, payload } = this.#options.keySchemas.of(record) ?? {}
    if (givesKeyFields(format)) writer.write(row, format, payload!)
    else if (record.cursor.keyBytes >= 0) writer.skip(row)
  }

  #setRawText(part: FormattedPart, buffer: ColumnBuffer, row: number, at: number, length: number): void {
    if (this.#options.rawText.set(part, buffer, row, this.#record!, at, at + length)) this.hasBinary = true
  }

  #setHeaders(list: ColumnBuffer, row: number, record: CurrentRecord): void {
    const { bytes, headerCount } = record.cursor
    list.open(row)
    if (headerCount === 0) return
    const struct = list.children[0]!
    const parts = record.headerParts()
    for (let i = 0; i < 4 * headerCount; i += 4) {
      const index = list.addElement(row)
      struct.valid[index] = 1
      struct.children[0]!.setBytes(index, bytes, parts[i]!, parts[i]! + parts[i + 1]!)
      if (parts[i + 3]! >= 0) this.#setRawText('header', struct.children[1]!, index, parts[i + 2]!, parts[i + 3]!)
    }
  }

  /** Sets the fields and `_kafka_value`. Returns the reason if the value is undecodable. */
  #setValue(row: number, record: CurrentRecord): string | undefined {
    const { bytes, valueAt, valueBytes } = record.cursor
    const text = this.#kafka._kafka_value
    const chosenFormat = this.#options.rawText.formats.value
    if (chosenFormat !== undefined && chosenFormat !== 'string') {
      if (text !== undefined) this.#setRawText('value', text, row, valueAt, valueBytes)
      return decodePrimitive(record.value!, chosenFormat).error
    }
    const found = chosenFormat === undefined ? this.#options.valueSchemas.of(record) : undefined
    // A text search has no field columns. So it reads Kafka Connect's envelope (`schema` and `payload`) as plain text.
    const isText = found?.isEnvelope === true && this.#options.fields.length === 0 && !this.#kafka._kafka_schema
    const format = isText ? undefined : found?.format
    let reason = typeof format === 'string' ? format : undefined
    try {
      if (text !== undefined && typeof found?.format === 'object')
        this.#warnOfEncodedField('value', found.format, found.payload)
      if (format === undefined) reason = this.#readPlain(row, bytes, valueAt, valueAt + valueBytes)
      else if (typeof format === 'object') {
        const { payload, isEnvelope } = found!
        this.#readFramed(row, format, payload)
        this.#setSchema(row, format, found!)
        if (text !== undefined && (isEnvelope === true || !this.#trySetDecodedText(text, row, format, payload)))
          this.#setRawText('value', text, row, valueAt, valueBytes)
        return undefined
      }
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
      for (const buffer of this.#fields.byName.values()) buffer?.setNull(row)
      reason = error.message
    }
    if (text !== undefined && reason === undefined) this.#setRawText('value', text, row, valueAt, valueBytes)
    // The record is reported as undecodable, and not as binary too.
    else if (text !== undefined) UNCOUNTED.set('value', text, row, record, valueAt, valueAt + valueBytes)
    return reason
  }

  #setSchema(row: number, format: ValueFormat, { payload, schemaId }: SchemaPayload): void {
    const { _kafka_schema: names, _kafka_schema_id: ids } = this.#kafka
    const name = names && format.nameOf(payload)
    if (name !== undefined) names!.setText(row, name)
    if (ids !== undefined && schemaId !== undefined && 'id' in schemaId) ids.trySetInteger(row, schemaId.id)
    if (format.warning !== undefined) this.#warnOfRecord(format.warning)
  }

  /**
   * A valid payload may have no JSON, such as Protobuf with a time after the year 9999. Its fields stand all the same.
   */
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

  #readPlain(row: number, bytes: Uint8Array, start: number, end: number): string | undefined {
    const cursor = this.#cursor.start(bytes, start, end)
    if (this.#options.fields.length === 0) {
      // Any text is valid in such a topic. An object is read only to report its fields.
      if (this.#seeksFields && cursor.peek() === OPEN_BRACE && isJson(bytes, start, end))
        this.#readJsonObject(cursor, row)
      return undefined
    }
    if (cursor.peek() !== OPEN_BRACE) return 'the value is not a JSON object, and names no schema'
    try {
      this.#readJsonObject(cursor, row)
    } catch (error) {
      // A corrupt record is undecodable, even if one of its values has already failed to fit.
      if (!(error instanceof MisfitError)) throw error
      cursor.start(bytes, start, end).skipValue()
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

  #warnOfAlteration(buffer: ColumnBuffer, alteration: Alteration): void {
    if (this.#altered.has(buffer)) return
    this.#altered.add(buffer)
    const { needs, rawText, topic, warn } = this.#options
    const { path } = buffer.place
    const isCountedAsBinary = path === '_kafka_value' && rawText.hasBinary('value')
    if (needs?.usesField?.(path) === true && !isCountedAsBinary)
      warn(`altered ${path}`, () => alterationMessage(topic, buffer, alteration))
  }

  #warnOfEncodedField(part: FormattedPart, format: ValueFormat, payload: Uint8Array): void {
    const { rawText, topic, warn } = this.#options
    if (!rawText.isExamined(part)) return
    const messages = this.#examined.getOrInsertComputed(format, () => new Set())
    const message = format.messageOf?.(payload)
    if (messages.has(message)) return
    messages.add(message)
    const warning = encodedFieldWarning(topic, format, message)
    if (warning !== undefined) warn(`encoded ${part}`, () => warning)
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
}
