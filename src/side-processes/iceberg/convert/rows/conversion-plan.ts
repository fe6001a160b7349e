// Plans one conversion of record batches into Iceberg data files, independently of the file format. It takes as many
// records as its limits allow from the request's runs (committed batches of one partition each), and groups them by day
// and by source: the schema that they were written with. It then adds the columns that the table lacks, binds each
// field to its column, and collects remarks, which become warnings in the table's status.

import { assert } from '#foundation/base/assert.ts'
import { givesKeyFields, UNKNOWN_KEY_IDS_MAX } from '#side-processes/query/columns/key-fields.ts'
import type { Column } from '#side-processes/query/columns/types.ts'
import * as header from '#foundation/records/batch-header.ts'
import { type FramedSchemaId, frameOf } from '#foundation/schemas/records/framing.ts'
import type { IcebergSchema } from '../../table/schema.ts'
import { hasValueColumns } from '../base-schema.ts'
import { evolveSchema } from '../columns/evolve-schema.ts'
import { bindFields, type FieldBinding } from '../columns/match-fields.ts'
import { missingDefaultsOf } from '../columns/missing-defaults.ts'
import { withoutDefaulted } from '../columns/table-fields.ts'
import { type WrittenFields, writtenFields } from '../columns/written-fields.ts'
import type { Conversion, ConvertRequest } from '../converter.ts'
import { Remarks } from '../remarks.ts'
import { openBatch, recordsFrom, type RowRecord, unreadableBatchRecord } from './batch-records.ts'
import { dayOf } from './days.ts'
import { keyFieldsOf, SCHEMA_NAME_FIELD } from './record-columns.ts'
import { type SourceSchema, SourceSchemas } from './source-schemas.ts'

/** The decompressed batches of one conversion. It may be exceeded by the last batch. */
export const PLAN_BYTES_MAX = 24 * 1024 * 1024
/**
 * The records and headers of one conversion. Each takes a few hundred bytes of heap, however small it is in its batch.
 */
const PARTS_MAX = 100_000

type Sources = Pick<RowSet, 'source' | 'keySource'>

export interface PlannedRow {
  readonly partition: number
  readonly record: RowRecord
  /** What follows the schema id, if the value is to be decoded. */
  readonly payload: Uint8Array | undefined
  readonly error: string | undefined
  /** The same for the key. */
  readonly keyPayload?: Uint8Array | undefined
}

/** The rows of one day that share a value schema and a key schema. Either schema may be absent. */
export interface RowSet {
  readonly source: SourceSchema | undefined
  readonly keySource: SourceSchema | undefined
  readonly binding: FieldBinding
  /** Which of `_kafka_key_fields` and `_kafka_schema` the rows fill. */
  readonly recordColumns: readonly Column[]
  readonly keepsValues: boolean
  readonly rows: readonly PlannedRow[]
}

export interface ConversionPlan extends Pick<Conversion, 'schema' | 'rest' | 'remarks'> {
  readonly fields: WrittenFields
  readonly days: readonly { readonly day: number | null; readonly sets: readonly RowSet[] }[]
}

export async function planConversion(request: ConvertRequest, bytesMax = PLAN_BYTES_MAX): Promise<ConversionPlan> {
  assert(request.filesMax >= 1, 'a conversion may write a file')
  const prefix = new Prefix(request, bytesMax)
  const rest = await prefix.take()
  const all = new Set([...prefix.days.values()].flatMap((bySources) => [...bySources.keys()]))
  // Rows for a *comparison* are only compared with stored rows, so they never change the table's schema.
  const isForComparison = request.isForComparison === true
  const schema = isForComparison ? request.schema : evolved(request.schema, [...all])
  const fields = writtenFields(schema)
  const bound = new Map([...all].map((sources) => [sources, bind(sources, fields, isForComparison)]))
  const days = [...prefix.days].map(([day, bySources]) => ({
    day,
    sets: [...bySources].map(([sources, rows]): RowSet => ({ ...bound.get(sources)!, rows })),
  }))
  return { schema, rest, fields, days, remarks: remarksOn([...all], request.schema, schema).addAll(prefix.remarks) }
}

function remarksOn(all: readonly Sources[], before: IcebergSchema, after: IcebergSchema): Remarks {
  const remarks = new Remarks()
  for (const source of new Set(all.flatMap((sources) => sources.source ?? []))) {
    // A schema is unproven if nothing shows that the values were written with it.
    if (source.unproven !== undefined) remarks.add('unproven-schemas', source.unproven)
    if (after.lastColumnId === before.lastColumnId || !hasValueColumns(before)) continue
    const columns = { before: writtenFields(before).value, after: writtenFields(after).value }
    for (const fields of [source.fields, ...source.earlierWithDefaults()]) {
      for (const path of missingDefaultsOf(fields, columns)) remarks.add('missing-defaults', path)
    }
  }
  return remarks
}

/**
 * Matches the schemas' fields with columns. Rows for a comparison get no Avro defaults from later versions, because a
 * stored row has only the defaults that were known when it was written.
 */
function bind(
  { source, keySource }: Sources,
  { value }: WrittenFields,
  isForComparison: boolean,
): Omit<RowSet, 'rows'> {
  const declared = source?.fields ?? []
  const binding = bindFields(value, isForComparison ? withoutDefaulted(declared) : declared)
  const wanted = [...(keySource ? [keyFieldsOf(keySource)] : []), ...(source ? [SCHEMA_NAME_FIELD] : [])]
  const keepsValues = isForComparison || (source?.needsBytes ?? true) || !binding.isComplete
  return { source, keySource, binding, recordColumns: bindFields(value, wanted).fields, keepsValues }
}

/** Older schemas come first, so that they get the names without a suffix. */
function evolved(schema: IcebergSchema, all: readonly Sources[]): IcebergSchema {
  const ordered = (part: keyof Sources): SourceSchema[] =>
    [...new Set(all.flatMap((sources) => sources[part] ?? []))].toSorted((a, b) => (a.id ?? 0) - (b.id ?? 0))
  const values = ordered('source')
  return [
    ...values.map(({ fields }) => fields),
    ...ordered('keySource').map((source) => [keyFieldsOf(source)]),
    values.some(({ isOneOfSeveral }) => isOneOfSeveral) ? [SCHEMA_NAME_FIELD] : [],
  ].reduce((current: IcebergSchema, fields) => evolveSchema(current, fields), schema)
}

/** Takes the request's first records, as many as the limits allow, and groups them into `days`. */
class Prefix {
  readonly days = new Map<number | null, Map<Sources, PlannedRow[]>>()
  readonly remarks = new Remarks()
  /** One object for each pair, by the value's schema and then the key's. */
  readonly #pairs = new Map<SourceSchema | undefined, Map<SourceSchema | undefined, Sources>>()
  readonly #keySchemas: SourceSchemas
  readonly #request: ConvertRequest
  readonly #schemas: SourceSchemas
  #bytesLeft: number
  #partsLeft = PARTS_MAX
  /** Caches the previous row's group, because nearly every row belongs to the same one. */
  #last: (Sources & { readonly day: number | null; readonly rows: PlannedRow[] }) | undefined

  constructor(request: ConvertRequest, bytesMax: number) {
    this.#request = request
    this.#schemas = new SourceSchemas(request.topic, 'value', request.registry)
    this.#keySchemas = new SourceSchemas(request.topic, 'key', request.registry)
    this.#bytesLeft = bytesMax
  }

  /** Returns the position of the first record that was not taken, or undefined if all were. */
  async take(): Promise<Conversion['rest']> {
    for (const [index, { partition, from, batches }] of this.#request.runs.entries()) {
      for (const at of header.batchPositionsIn(batches)) {
        assert(!header.isControlAt(batches, at), 'a run has only data batches')
        if (header.nextOffsetAt(batches, at) <= from) continue
        const batch = batches.subarray(at, at + header.batchBytesAt(batches, at))
        const isFull = this.#bytesLeft <= 0 && this.days.size > 0
        const end = isFull
          ? Math.max(from, header.baseOffsetAt(batch, 0))
          : await this.#takeBatch(partition, batch, from)
        if (end !== undefined) return { index, run: { partition, from: end, batches: batches.subarray(at) } }
      }
    }
    return undefined
  }

  /** Returns the offset of the first record that is left, if any. */
  async #takeBatch(partition: number, batch: Uint8Array, from: number): Promise<number | undefined> {
    const plain = openBatch(batch)
    const isUnreadable = typeof plain === 'string'
    this.#bytesLeft -= (isUnreadable ? batch : plain).length
    const [schemas, keySchemas] = [this.#schemas, this.#keySchemas]
    for (const record of isUnreadable ? [unreadableBatchRecord(batch, from, plain)] : recordsFrom(plain, from)) {
      const day = dayOf(record)
      const hasFile = this.days.has(day) || this.days.size < this.#request.filesMax
      if (!hasFile || this.#partsLeft <= 0) return record.offset
      // In the mode `raw`, keys and values stay binary columns.
      if (this.#request.mode === 'raw' || record.fault !== undefined) {
        this.#add(day, undefined, undefined, { partition, record, payload: undefined, error: record.fault })
        continue
      }
      const frame = frameOf(record, 'value')
      const keyFrame = frameOf(record, 'key')
      if (schemas.isFull || keySchemas.isFull) return record.offset
      if (record.value !== null && !schemas.has(frame?.schemaId)) await schemas.lookUp(frame?.schemaId)
      if (record.key !== null && !keySchemas.has(keyFrame?.schemaId)) {
        if (keySchemas.unknownIds < UNKNOWN_KEY_IDS_MAX) await keySchemas.lookUp(keyFrame?.schemaId)
        else this.remarks.add('undecoded-keys', String(partition))
      }
      const keyPayload = keyFrame?.payload ?? record.key ?? undefined
      const keySource = keyPayload && this.#keySourceOf(keyFrame?.schemaId, keyPayload)
      const payload = frame?.payload ?? record.value ?? undefined
      const source = payload && schemas.of(frame?.schemaId, payload)
      if (typeof source === 'string') {
        this.#add(day, undefined, keySource, { partition, record, payload: undefined, error: source, keyPayload })
      } else this.#add(day, source, keySource, { partition, record, payload, error: undefined, keyPayload })
    }
    return undefined
  }

  /** A key without a usable schema is no error. */
  #keySourceOf(schemaId: FramedSchemaId | undefined, payload: Uint8Array): SourceSchema | undefined {
    const source = this.#keySchemas.has(schemaId) ? this.#keySchemas.of(schemaId, payload) : undefined
    return typeof source === 'object' && givesKeyFields(source.format) && source.fields.length > 0 ? source : undefined
  }

  #add(day: number | null, source: Sources['source'], keySource: Sources['source'], row: PlannedRow): void {
    this.#partsLeft -= 1 + row.record.headers.length
    let last = this.#last
    if (last === undefined || last.day !== day || last.source !== source || last.keySource !== keySource) {
      const byKey = this.#pairs.getOrInsertComputed(source, () => new Map<SourceSchema | undefined, Sources>())
      const sources = byKey.getOrInsertComputed(keySource, () => ({ source, keySource }))
      const bySources = this.days.getOrInsertComputed(day, () => new Map<Sources, PlannedRow[]>())
      this.#last = last = { day, source, keySource, rows: bySources.getOrInsertComputed(sources, () => []) }
    }
    last.rows.push(row)
  }
}
