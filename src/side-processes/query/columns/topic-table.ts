// A topic as an SQL table. Its columns come from its schemas, a sample of its records, and the user's overrides
// (`--column NAME=TYPE`). A tree of shapes collects the types that each field has had. If a scan meets a field or type
// that the sample lacked, the table can learn from more records, and adopt new columns before the query runs again.

import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import type { ColumnOverride, RecordFormats } from '../query.ts'
import { JsonCursor, OPEN_BRACE } from './json/cursor.ts'
import { inferJsonFields } from './json/infer.ts'
import type { LogicalFields } from './json/read.ts'
import { textKindOf } from './json/text.ts'
import { KAFKA_COLUMNS } from './kafka-columns.ts'
import { KEY_FIELDS_COLUMN, KeySample } from './key-fields.ts'
import { OverrideUsage } from './override-usage.ts'
import { type DeclaredColumn, parseOverrides, withOverride, withUnknownAsJson } from './overrides.ts'
import { RawText } from './raw-text.ts'
import { formatOf, RecordSchemas, type SchemaLookUps, type SchemaPayload } from './record-schemas.ts'
import type { CurrentRecord } from './current-record.ts'
import { SchemaSample } from './schema-sample.ts'
import { Shape } from './shape.ts'
import { type ScanNeeds, TopicScan } from './topic-scan.ts'
import { type Column, COLUMN_LIMITS, UNKNOWN_TYPE } from './types.ts'

export type { TopicScan }

export interface TopicTableOptions extends SchemaLookUps {
  readonly topic: string
  /** The versions of the subject `<topic>-value`, oldest first. */
  readonly versions: readonly SchemaWithReferences[]
  /** Iterated once. No record is retained. */
  readonly sample: Iterable<CurrentRecord>
  /** Those for other topics are ignored. */
  readonly overrides: readonly ColumnOverride[]
  readonly formats?: RecordFormats
  /** Whether the statement has this name. Such a field is a column even beyond the limit on columns. */
  readonly isNamed?: (name: string) => boolean
}

const isOfKey = ({ name }: DeclaredColumn): boolean => name.startsWith(`${KEY_FIELDS_COLUMN}.`)

const WARNINGS_MAX = 10
const REASON_CHARACTERS_MAX = 500

export class TopicTable {
  /** The value's fields, followed by the `_kafka_` columns. */
  columns: readonly Column[] = []
  overrideUsage: OverrideUsage = new OverrideUsage()
  /** True if a value was JSON, whose fields no schema limits. */
  hasJson = false
  readonly #topic: string
  readonly #versions: readonly SchemaWithReferences[]
  readonly #declared: readonly DeclaredColumn[]
  readonly #formats: RecordFormats
  readonly #hasBinaryFormat: boolean
  readonly #root: Shape
  readonly #jsonPaths = new Set<string>()
  readonly #valueSample = new SchemaSample()
  readonly #keySample: KeySample
  #fields: readonly Column[] = []
  readonly #keySchemas: RecordSchemas
  readonly #valueSchemas: RecordSchemas
  /** By what they are about, so that each is reported once. */
  readonly #warnings = new Map<string, string>()
  readonly #warningsOfSchemas = new Set<string>()
  readonly #cursor = new JsonCursor()
  #sampledRecords = 0
  #hasText = false
  #undecodableInSample: { count: number; readonly firstReason: string } | undefined

  /** Throws QueryError if an override is invalid. */
  constructor({ topic, versions, sample, overrides, formats = {}, isNamed, ...lookUps }: TopicTableOptions) {
    this.#declared = parseOverrides(overrides).filter((override) => (override.topic ?? topic) === topic)
    this.#topic = topic
    this.#versions = versions
    this.#formats = formats
    this.#hasBinaryFormat = [formats.key, formats.value].some((format) => (format ?? 'string') !== 'string')
    this.#root = new Shape(undefined, isNamed)
    this.#keySchemas = new RecordSchemas(topic, 'key', lookUps)
    this.#keySample = new KeySample(this.#keySchemas)
    this.#valueSchemas = new RecordSchemas(topic, 'value', {
      ...lookUps,
      versionsOf: (subject) => (subject === `${topic}-value` ? versions : (lookUps.versionsOf?.(subject) ?? [])),
    })
    // Schemas determine the order of the columns, but which Protobuf messages they contribute is known only after the
    // sample.
    this.#describeVersions(({ type }) => type !== 'PROTOBUF')
    for (const record of sample) this.learn(record)
    this.adoptColumns()
  }

  /**
   * True if `SELECT *` should get no further columns: the limit is reached, or the topic has plain text, all of which
   * would count as undecodable once the table has a field.
   */
  get isClosed(): boolean {
    return this.#root.hasOmittedFields || (this.#hasText && this.#fields.length === 0)
  }

  /** Whether the type of the field at this path was inferred, at least in part, from JSON values. */
  isInferred(names: readonly string[]): boolean {
    const shape = names.reduce<Shape | undefined>((at, name) => at?.innermost().existingField(name), this.#root)
    return shape?.isInferred === true && !this.#declared.some(({ name }) => name === names.join('.'))
  }

  /**
   * Adds the record to the sample. `isWanted` selects the top-level fields of JSON. The columns change only in
   * `adoptColumns`.
   */
  learn(record: CurrentRecord, isWanted?: (name: string) => boolean): void {
    this.#sampledRecords++
    if (this.#formats.key === undefined) this.#keySample.add(record)
    const found = this.#formats.value === undefined ? this.#valueSchemas.of(record) : undefined
    if (found === undefined) {
      const { value } = record
      if (value !== null) this.#inferFromJson(value, isWanted)
      return
    }
    const { format, payload } = found
    if (typeof format === 'string') return this.#noteUndecodable(`name a schema that cannot be read: ${format}`)
    this.#valueSample.add(format, payload)
    if (format.isJson) this.#inferFromJson(payload, isWanted, format.logical)
  }

  /** Whether `adoptColumns` would change a column. */
  hasLearned(): boolean {
    const textOf = (fields: readonly Column[]): string =>
      JSON.stringify(fields, (_, value: unknown) => (value === UNKNOWN_TYPE ? 'unknown' : value))
    return textOf([...this.#learnedFields(), ...KAFKA_COLUMNS, ...this.#learnedKeyFields()]) !== textOf(this.columns)
  }

  /**
   * Derives the columns from all that was learned, and forgets what earlier scans have reported. No scan may be
   * running. From now on, the fields at `jsonPaths` are JSON for as long as they have had only nulls.
   */
  adoptColumns(jsonPaths: Iterable<string> = []): void {
    for (const path of jsonPaths) this.#jsonPaths.add(path)
    this.#fields = this.#learnedFields()
    this.columns = [...this.#fields, ...KAFKA_COLUMNS, ...this.#learnedKeyFields()]
    this.forgetScans()
  }

  forgetScans(): void {
    this.overrideUsage = new OverrideUsage()
    this.#warnings.clear()
    if (!this.#root.hasOmittedFields) return
    const max = COLUMN_LIMITS.columnsMax
    this.#warn('', () => `Only the first ${max} fields of ${this.#topic} are columns, and those that the query names.`)
  }

  /** Messages for the user about fields that have no column. Scans add to them. */
  warnings(): string[] {
    return [...this.#warningsOfSchemas, ...this.#warnings.values()].slice(0, WARNINGS_MAX)
  }

  /** The paths of the fields that some of Kafka Connect's inline schemas lack, although others give them a default. */
  pathsWithoutDefaults(): string[] {
    return this.#valueSchemas.addedFields.paths()
  }

  /** Says why the sample may have missed fields, if that is known. `isCertain` means that it could not show any. */
  sampleProblem(): { readonly message: string; readonly isCertain: boolean } | undefined {
    if (this.#sampledRecords === 0 && this.#fields.length === 0) {
      return { message: `The topic ${this.#topic} is empty, so it has only the _kafka_ columns.`, isCertain: true }
    }
    if (this.#undecodableInSample === undefined) return undefined
    const { count, firstReason } = this.#undecodableInSample
    const isCertain = count === this.#sampledRecords
    const which = `${isCertain ? 'The' : 'Some'} sampled records of ${this.#topic}`
    return { message: `${which} add no columns, because they ${firstReason}.`, isCertain }
  }

  keySchemaOf(record: CurrentRecord): SchemaPayload | undefined {
    return this.#keySchemas.of(record)
  }

  /** Whether the record's `_kafka_key`, `_kafka_value` and `_kafka_headers` would be its own bytes, without a warning. */
  isPlainText(record: CurrentRecord): boolean {
    if (this.#hasBinaryFormat) return false
    const { cursor, words } = record
    const { bytes, keyAt, keyBytes, valueAt, valueBytes, headerCount } = cursor
    if (valueBytes > 0 && textKindOf(bytes, words, valueAt, valueAt + valueBytes) !== 'plain') return false
    if (keyBytes > 0 && textKindOf(bytes, words, keyAt, keyAt + keyBytes) !== 'plain') return false
    for (let i = 0; i < 4 * headerCount; i += 2) {
      const parts = record.headerParts()
      if (textKindOf(bytes, words, parts[i]!, parts[i]! + parts[i + 1]!) !== 'plain') return false
    }
    // With a format, no schema is looked up.
    if (this.#formats.value === undefined && this.#valueSchemas.of(record) !== undefined) return false
    return this.#formats.key !== undefined || this.#keySchemas.of(record) === undefined
  }

  /** Starts a scan of the columns with these indexes. Several scans may run at once. */
  scan(projection: readonly number[], needs?: ScanNeeds, rawText: RawText = new RawText(this.#formats)): TopicScan {
    return new TopicScan({
      needs,
      rawText,
      topic: this.#topic,
      fields: this.#fields,
      projection: projection.map((index) => this.columns[index]),
      keySchemas: this.#keySchemas,
      valueSchemas: this.#valueSchemas,
      overrideUsage: this.overrideUsage,
      warn: (subject, message) => this.#warn(subject, message),
    })
  }

  #learnedFields(): readonly Column[] {
    this.#describeVersions(({ type }) => type === 'PROTOBUF')
    this.#valueSample.describe(this.#root)
    const declared = this.#declared.filter((override) => !isOfKey(override))
    return withUnknownAsJson(declared.reduce(withOverride, this.#root.columns()), this.#jsonPaths)
  }

  #learnedKeyFields(): readonly Column[] {
    const column = this.#keySample.column()
    return column === undefined ? [] : this.#declared.filter(isOfKey).reduce(withOverride, [column])
  }

  #describeVersions(isWanted: (schema: SchemaWithReferences) => boolean): void {
    for (const format of this.#versions.filter(isWanted).map((version) => formatOf(version))) {
      if (typeof format !== 'string') format.describe(this.#root, this.#valueSample.messages)
      else this.#warningsOfSchemas.add(`A version of ${this.#topic}-value adds no columns, because ${format}.`)
    }
  }

  #inferFromJson(bytes: Uint8Array, isWanted: ((name: string) => boolean) | undefined, logical?: LogicalFields): void {
    if (this.#cursor.start(bytes).peek() === OPEN_BRACE) this.hasJson = true
    else this.#hasText = true
    const error = inferJsonFields(bytes, this.#root, isWanted, logical)
    if (error !== undefined) this.#noteUndecodable(`do not parse: ${error}`)
  }

  #noteUndecodable(reason: string): void {
    this.#undecodableInSample ??= { count: 0, firstReason: reason.slice(0, REASON_CHARACTERS_MAX) }
    this.#undecodableInSample.count++
  }

  #warn(subject: string, message: () => string): void {
    if (this.#warnings.size < WARNINGS_MAX && !this.#warnings.has(subject)) this.#warnings.set(subject, message())
  }
}
