// Decides what one conversion writes: how many records, in which files, and under which schema. It depends on no file format.

import { assert } from '../../../base/assert.ts'
import { getOrInsert } from '../../../base/get-or-insert.ts'
import * as header from '../../../records/batch-header.ts'
import { frameOf } from '../../../schemas/records/framing.ts'
import type { IcebergSchema } from '../../table/schema.ts'
import { evolveSchema } from '../columns/evolve-schema.ts'
import { bindFields, type FieldBinding } from '../columns/match-fields.ts'
import { type WrittenFields, writtenFields } from '../columns/written-fields.ts'
import type { Conversion, ConvertRequest } from '../converter.ts'
import { openBatch, recordsFrom, type RowRecord, unreadableBatchRecord } from './batch-records.ts'
import { dayOf } from './days.ts'
import { type SourceSchema, SourceSchemas } from './source-schemas.ts'

/** The decompressed batches of one conversion. It may be exceeded by the last batch. */
export const PLAN_BYTES_MAX = 24 * 1024 * 1024
/** The records and headers of one conversion. Each takes a few hundred bytes of heap, however small it is in its batch. */
const PARTS_MAX = 100_000

export interface PlannedRow {
  readonly partition: number
  readonly record: RowRecord
  /** What follows the schema id, if the value is to be decoded. */
  readonly payload: Uint8Array | undefined
  readonly error: string | undefined
}

/** The rows of one day that have one schema, or none. */
export interface RowSet {
  readonly source: SourceSchema | undefined
  readonly binding: FieldBinding
  readonly keepsValues: boolean
  readonly rows: readonly PlannedRow[]
}

export interface ConversionPlan extends Pick<Conversion, 'schema' | 'rest'> {
  readonly fields: WrittenFields
  readonly days: readonly { readonly day: number | null; readonly sets: readonly RowSet[] }[]
}

export async function planConversion(request: ConvertRequest, bytesMax = PLAN_BYTES_MAX): Promise<ConversionPlan> {
  assert(request.filesMax >= 1, 'a conversion may write a file')
  const prefix = new Prefix(request, bytesMax)
  const rest = await prefix.take()
  const sources = new Set([...prefix.days.values()].flatMap((bySource) => [...bySource.keys()]))
  const schema = request.isForComparison === true ? request.schema : evolved(request.schema, sources)
  const fields = writtenFields(schema)
  const bindings = new Map([...sources].map((source) => [source, bindFields(fields.value, source?.fields ?? [])]))
  const days = [...prefix.days].map(([day, bySource]) => ({
    day,
    sets: [...bySource].map(([source, rows]): RowSet => {
      const binding = bindings.get(source)!
      const keepsValues = request.isForComparison === true || (source?.needsBytes ?? true) || !binding.isComplete
      return { source, binding, keepsValues, rows }
    }),
  }))
  return { schema, rest, fields, days }
}

/** Older schemas come first, so that they get the names without a suffix. */
function evolved(schema: IcebergSchema, sources: ReadonlySet<SourceSchema | undefined>): IcebergSchema {
  return [...sources]
    .filter((source) => source !== undefined)
    .toSorted((a, b) => (a.id ?? 0) - (b.id ?? 0))
    .reduce((current, { fields }) => evolveSchema(current, fields), schema)
}

class Prefix {
  readonly days = new Map<number | null, Map<SourceSchema | undefined, PlannedRow[]>>()
  readonly #request: ConvertRequest
  readonly #schemas: SourceSchemas
  #bytesLeft: number
  #partsLeft = PARTS_MAX

  constructor(request: ConvertRequest, bytesMax: number) {
    this.#request = request
    this.#schemas = new SourceSchemas(request.topic, request.registry)
    this.#bytesLeft = bytesMax
  }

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
    const schemas = this.#schemas
    for (const record of isUnreadable ? [unreadableBatchRecord(batch, from, plain)] : recordsFrom(plain, from)) {
      const day = dayOf(record)
      const hasFile = this.days.has(day) || this.days.size < this.#request.filesMax
      if (!hasFile || this.#partsLeft <= 0) return record.offset
      if (this.#request.mode === 'raw' || record.value === null || record.fault !== undefined) {
        this.#add(day, undefined, { partition, record, payload: undefined, error: record.fault })
        continue
      }
      const frame = frameOf(record, 'value')
      if (!schemas.has(frame?.schemaId)) {
        if (schemas.isFull) return record.offset
        await schemas.lookUp(frame?.schemaId)
      }
      const payload = frame?.payload ?? record.value
      const source = schemas.of(frame?.schemaId, payload)
      if (typeof source === 'string')
        this.#add(day, undefined, { partition, record, payload: undefined, error: source })
      else this.#add(day, source, { partition, record, payload, error: undefined })
    }
    return undefined
  }

  #add(day: number | null, source: SourceSchema | undefined, row: PlannedRow): void {
    this.#partsLeft -= 1 + row.record.headers.length
    const bySource = getOrInsert(this.days, day, () => new Map<SourceSchema | undefined, PlannedRow[]>())
    getOrInsert(bySource, source, () => []).push(row)
  }
}
