// A topic as a table: derives its columns from its schemas, a sample of its records and the user's overrides, and starts scans.

import type { LogRecord } from '../../records/read.ts'
import { InvalidRecordError } from '../../schemas/records/codec.ts'
import { frameOf } from '../../schemas/records/framing.ts'
import type { SchemaWithReferences } from '../../schemas/schema.ts'
import type { ColumnOverride } from '../query.ts'
import { inferJsonFields } from './json/infer.ts'
import { KAFKA_COLUMNS } from './kafka-columns.ts'
import { OverrideUsage } from './override-usage.ts'
import { parseOverrides, withOverride } from './overrides.ts'
import { formatOf, RecordSchemas, type SchemaLookUp } from './record-schemas.ts'
import { Shape } from './shape.ts'
import { TopicScan } from './topic-scan.ts'
import { type Column, COLUMN_LIMITS } from './types.ts'
import type { ValueFormat } from './value-format.ts'

export type { TopicScan }

export interface TopicTableOptions {
  readonly topic: string
  /** The versions of the subject `<topic>-value`, oldest first. */
  readonly versions: readonly SchemaWithReferences[]
  /** Iterated once. No record is retained. */
  readonly sample: Iterable<LogRecord>
  /** Those for other topics are ignored. */
  readonly overrides: readonly ColumnOverride[]
  readonly schemaById: SchemaLookUp
}

const WARNINGS_MAX = 10
const REASON_CHARACTERS_MAX = 500

export class TopicTable {
  /** The value's fields, followed by the `_kafka_` columns. */
  readonly columns: readonly Column[]
  readonly overrideUsage: OverrideUsage = new OverrideUsage()
  readonly #topic: string
  readonly #fields: readonly Column[]
  readonly #keySchemas: RecordSchemas
  readonly #valueSchemas: RecordSchemas
  /** By subject, so that each is reported once. */
  readonly #warnings = new Map<string, string>()
  #sampledRecords = 0
  #undecodableInSample: { count: number; readonly firstReason: string } | undefined

  /** Throws QueryError if an override is invalid. */
  constructor({ topic, versions, sample, overrides, schemaById }: TopicTableOptions) {
    const declared = parseOverrides(overrides).filter((one) => (one.topic ?? topic) === topic)
    this.#topic = topic
    this.#keySchemas = new RecordSchemas(`${topic}-key`, schemaById)
    this.#valueSchemas = new RecordSchemas(`${topic}-value`, schemaById)
    this.#fields = declared.reduce(withOverride, this.#describe(versions, sample))
    this.columns = [...this.#fields, ...KAFKA_COLUMNS]
  }

  /** Messages for the user about fields that have no column. Scans add to them. */
  warnings(): string[] {
    return [...this.#warnings.values()]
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

  /** Starts a scan of the columns with these indexes. Several scans may run at once. */
  scan(projection: readonly number[]): TopicScan {
    return new TopicScan({
      topic: this.#topic,
      fields: this.#fields,
      projection: projection.map((index) => this.columns[index]),
      keySchemas: this.#keySchemas,
      valueSchemas: this.#valueSchemas,
      overrideUsage: this.overrideUsage,
      warn: (subject, message) => this.#warn(subject, message),
    })
  }

  #describe(versions: readonly SchemaWithReferences[], sample: Iterable<LogRecord>): Column[] {
    const root = new Shape()
    const sampled = new Set<ValueFormat>()
    const messages = new Set<string>()
    // Schemas determine the order of the columns, but which Protobuf messages they contribute is known only after the sample.
    const describeVersions = (isWanted: (schema: SchemaWithReferences) => boolean): void => {
      for (const format of versions.filter(isWanted).map(formatOf)) {
        if (typeof format !== 'string') format.describe(root, messages)
        else this.#warn(format, () => `A version of ${this.#topic}-value adds no columns, because ${format}.`)
      }
    }
    describeVersions(({ type }) => type !== 'PROTOBUF')
    for (const record of sample) {
      this.#sampledRecords++
      const frame = frameOf(record, 'value')
      if (frame === undefined) {
        if (record.value !== null) this.#inferFromJson(record.value, root)
        continue
      }
      const format = this.#valueSchemas.get(frame.schemaId)
      if (typeof format === 'string') {
        this.#noteUndecodable(`name a schema that cannot be read: ${format}`)
        continue
      }
      sampled.add(format)
      if (format.isJson) this.#inferFromJson(frame.payload, root)
      try {
        if (format.messageOf !== undefined) messages.add(format.messageOf(frame.payload))
      } catch (error) {
        // The scan reports the record as undecodable.
        if (!(error instanceof InvalidRecordError)) throw error
      }
    }
    describeVersions(({ type }) => type === 'PROTOBUF')
    for (const format of sampled) format.describe(root, messages)
    if (root.hasOmittedFields) {
      const message = `Only the first ${COLUMN_LIMITS.columnsMax} fields of ${this.#topic} are columns. Add others with --column NAME=TYPE.`
      this.#warn('', () => message)
    }
    return root.columns()
  }

  #inferFromJson(bytes: Uint8Array, root: Shape): void {
    const error = inferJsonFields(bytes, root)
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
