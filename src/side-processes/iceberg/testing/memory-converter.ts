// A converter for the simulator, without DuckDB or I/O. It plans and decodes as the real one does, but its files are
// JSON, and hold each value's bytes in place of its fields.

import { assert } from '#foundation/base/assert.ts'
import { objectBody, readBodyRange } from '#foundation/objects/object-body.ts'
import { BODY_READ_BYTES_MAX, type ObjectBody } from '#foundation/objects/object-store.ts'
import { writtenFields } from '../convert/columns/written-fields.ts'
import { convertAgain } from '../convert/convert-again.ts'
import type {
  ColumnStats,
  Conversion,
  Converter,
  ConvertRequest,
  MergeRequest,
  DataFilesRequest,
  RewriteRequest,
  Rewritten,
  RowDigest,
  ScratchFile,
  SplitRequest,
} from '../convert/converter.ts'
import { Remarks } from '../convert/remarks.ts'
import { planConversion, type RowSet } from '../convert/rows/conversion-plan.ts'
import { dayOf } from '../convert/rows/days.ts'
import { RowChunk } from '../convert/rows/row-chunk.ts'
import { scatteredRowsOf } from '../convert/rows/scattered-rows.ts'
import type { IcebergSchema } from '../table/schema.ts'

export interface MemoryRow {
  readonly partition: number
  readonly offset: number
  readonly timestampMs: number | null
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly error: string | null
}

/** Bytes are base64. */
interface JsonRow extends Omit<MemoryRow, 'key' | 'value'> {
  readonly key: string | null
  readonly value: string | null
  readonly headers: string
}

const toBase64 = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString('base64')
const fromBase64 = (text: string | null): Uint8Array | null => (text === null ? null : Buffer.from(text, 'base64'))
const parseFile = (bytes: Uint8Array): JsonRow[] => JSON.parse(Buffer.from(bytes).toString()) as JsonRow[]

const errorsIn = (rows: readonly JsonRow[]): number => rows.filter(({ error }) => error !== null).length
const dayOfRow = ({ timestampMs }: Pick<JsonRow, 'timestampMs'>): number | null =>
  timestampMs === null ? null : dayOf({ timestampMs })

export function memoryRowsOf(fileBytes: Uint8Array): MemoryRow[] {
  return parseFile(fileBytes).map(({ partition, offset, timestampMs, key, value, error }) => {
    return { partition, offset, timestampMs, key: fromBase64(key), value: fromBase64(value), error }
  })
}

export class MemoryConverter implements Converter {
  liveFiles = 0
  readonly #bytesMax: number | undefined

  /** A conversion ends after the batch with which it reaches `bytesMax`. */
  constructor({ bytesMax }: { readonly bytesMax?: number } = {}) {
    this.#bytesMax = bytesMax
  }

  async convert(request: ConvertRequest): Promise<Conversion> {
    const plan = await planConversion(request, this.#bytesMax)
    const { schema, rest, days, remarks } = plan
    const contents = days.map(({ day, sets }) => ({ day, rows: sets.flatMap((set) => jsonRowsOf(set, day, remarks)) }))
    const all = contents.flatMap(({ rows }) => rows)
    const result = { schema, rest, remarks, undecodableRows: errorsIn(all) }
    const scattered = scatteredRowsOf(plan, request)
    if (scattered !== undefined)
      return { ...result, files: [], scattered: { ...this.#file(schema, null, all), ...scattered } }
    return { ...result, files: contents.map(({ day, rows }) => this.#file(schema, day, rows)) }
  }

  async split({ schema, files }: SplitRequest): Promise<ScratchFile[]> {
    const byDay = Map.groupBy(await readAll(files.map(({ body }) => body)), dayOfRow)
    return [...byDay].map(([day, rows]) => this.#file(schema, day, rows))
  }

  async rewrite({ file, day, change, ...request }: RewriteRequest): Promise<Rewritten> {
    const before = await readAll([file])
    const hexOf = ({ key }: JsonRow): string => (key === null ? '-' : Buffer.from(key, 'base64').toString('hex'))
    const isErased = (row: JsonRow): boolean => change.kind === 'erase' && change.keys.has(hexOf(row))
    const remarks = new Remarks()
    const isIn = (ranges: 'removed' | 'moved', row: JsonRow): boolean =>
      change.kind === 'offsets' &&
      change[ranges].some(
        ({ partition, from, to }) => partition === row.partition && from <= row.offset && row.offset < to,
      )
    let after = before
      .filter((row) => !isErased(row) && !isIn('removed', row))
      .map((row) =>
        change.kind === 'offsets' && isIn('moved', row)
          ? { ...row, partition: -(change.movedBy + row.partition) }
          : row,
      )
    const hasMoved = before.some((row) => isIn('removed', row) || isIn('moved', row))
    let { schema } = request
    if (change.kind === 'decode' && change.mode === 'schema') {
      const records = before.map((row) => ({
        ...row,
        key: fromBase64(row.key),
        value: fromBase64(row.value),
        headers: [],
      }))
      for await (const conversion of convertAgain(this, { ...change, schema }, records)) {
        const fresh = await readAll(conversion.files.map(({ body }) => body))
        await conversion.files[0]!.remove()
        schema = conversion.schema
        remarks.addAll(conversion.remarks)
        after = after.map((row) => {
          const { error } =
            fresh.find(({ partition, offset }) => partition === row.partition && offset === row.offset) ?? row
          return error === null && row.error !== null ? { ...row, error } : row
        })
      }
    }
    const erased = before
      .filter(isErased)
      .map((row) => ({ partition: row.partition, offset: row.offset, key: hexOf(row) }))
    const result = { remarks, erased, addedErrors: errorsIn(after) - errorsIn(before) }
    if (!hasMoved && erased.length === 0 && result.addedErrors === 0)
      return { ...result, schema: request.schema, files: undefined }
    return { ...result, schema, files: after.length === 0 ? [] : [this.#file(schema, day, after)] }
  }

  async merge({ schema, files, day, recordCount }: MergeRequest): Promise<ScratchFile> {
    const rows = await readAll(files)
    if (rows.length !== recordCount) throw new Error(`the files have ${rows.length} rows instead of ${recordCount}`)
    return this.#file(schema, day, rows)
  }

  async *readRows({ files }: DataFilesRequest): AsyncIterable<readonly RowDigest[]> {
    const rows = (await readAll(files)).toSorted((a, b) => a.partition - b.partition || a.offset - b.offset)
    if (rows.length === 0) return
    yield rows.map(({ partition, offset, timestampMs, key, value, headers }) => {
      const day = dayOfRow({ timestampMs })
      const timestamp = String(timestampMs)
      return {
        partition,
        offset,
        day,
        timestamp,
        key: key ?? '-',
        headers,
        value,
        schemaId: null,
        hasError: false,
        fields: '',
        scalars: '',
      }
    })
  }

  close(): Promise<void> {
    return Promise.resolve()
  }

  #file(schema: IcebergSchema, day: number | null, rows: readonly JsonRow[]): ScratchFile {
    assert(rows.length > 0, 'a file has rows')
    const [partition, offset, timestamp] = writtenFields(schema).kafka
    let isRemoved = false
    const body = objectBody(Buffer.from(JSON.stringify(rows)))
    this.liveFiles++
    return {
      body: {
        bytes: body.bytes,
        read: (range) => (isRemoved ? Promise.reject(new Error('the file has been removed')) : body.read(range)),
      },
      day,
      recordCount: rows.length,
      columns: [
        statsOf(
          partition!.id,
          rows.map((row) => row.partition),
          1n,
        ),
        statsOf(
          offset!.id,
          rows.map((row) => row.offset),
          1n,
        ),
        statsOf(
          timestamp!.id,
          rows.map((row) => row.timestampMs),
          1000n,
        ),
      ],
      remove: () => {
        if (!isRemoved) this.liveFiles--
        isRemoved = true
        return Promise.resolve()
      },
    }
  }
}

function jsonRowsOf(set: RowSet, day: number | null, remarks: Remarks): JsonRow[] {
  const chunk = new RowChunk(set, remarks)
  return set.rows.map((row) => {
    const { offset, timestampMs, key, value, headers } = row.record
    if (chunk.isFull) chunk.reset()
    return {
      partition: row.partition,
      offset,
      timestampMs: day === null ? null : timestampMs,
      key: toBase64(key),
      value: toBase64(value),
      headers: headers.map((header) => `${toBase64(header.key)}:${toBase64(header.value) ?? '-'}`).join(),
      error: chunk.append(row) ?? null,
    }
  })
}

function statsOf(fieldId: number, cells: readonly (number | null)[], factor: bigint): ColumnStats {
  const values = cells.filter((cell) => cell !== null).toSorted((a, b) => a - b)
  const nullCount = cells.length - values.length
  if (values.length === 0) return { fieldId, nullCount }
  return { fieldId, nullCount, lower: BigInt(values[0]!) * factor, upper: BigInt(values.at(-1)!) * factor }
}

async function readAll(files: readonly ObjectBody[]): Promise<JsonRow[]> {
  const contents: JsonRow[][] = []
  for (const file of files) {
    const chunks: Uint8Array[] = []
    for (let from = 0; from < file.bytes; from += BODY_READ_BYTES_MAX) {
      chunks.push(...(await readBodyRange(file, { from, to: Math.min(file.bytes, from + BODY_READ_BYTES_MAX) })))
    }
    contents.push(parseFile(Buffer.concat(chunks)))
  }
  return contents.flat()
}
