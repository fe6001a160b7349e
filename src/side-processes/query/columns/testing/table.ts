// Runs SQL over records in this process, through a real DuckDB table function, for tests of the columns.

import { DuckDBInstance, type DuckDBResultReader, DuckDBTableFunction } from '@duckdb/node-api'
import { BASE_TIMESTAMP_FIELD_POS } from '#foundation/records/batch-header.ts'
import { buildBatch, type RecordToAppend } from '#foundation/records/build.ts'
import { RecordReader } from '#foundation/records/read.ts'
import type { ReferencedSchema, SchemaType, SchemaWithReferences } from '#foundation/schemas/schema.ts'
import { duckDbTypeOf, writeChunk } from '../duckdb.ts'
import { CurrentRecord } from '../current-record.ts'
import { type TopicScan, TopicTable } from '../topic-table.ts'
import { typeText } from '../types.ts'

/** Shared, because creating a database takes longer than most tests. It is in memory and has no threads of its own. */
const DATABASE = await DuckDBInstance.create(':memory:', { threads: '1', autoinstall_known_extensions: 'false' })

const BATCH_RECORDS_MAX = 1000

interface WholeRecord extends RecordToAppend {
  /** Replaces `timestampMs`, for a timestamp beyond the safe integers. */
  readonly exactTimestamp?: bigint
}

export type TestRecord = string | Uint8Array | null | Partial<WholeRecord>

export interface TestTableOptions {
  /** The subject's versions. The first has the id 1. */
  readonly schemas?: readonly SchemaWithReferences[]
  /** How many of `schemas` are versions of the subject. Default: all. */
  readonly versions?: number
  /** How many records are sampled. Default: all. */
  readonly sample?: number
  readonly columns?: Readonly<Record<string, string>>
}

export function testSchema(
  type: SchemaType,
  schema: unknown,
  references: ReferencedSchema[] = [],
): SchemaWithReferences {
  return { type, text: typeof schema === 'string' ? schema : JSON.stringify(schema), references }
}

/** The records as the table `t`. */
export class TestTable {
  readonly table: TopicTable
  readonly #batches: readonly Uint8Array[]
  lookUps = 0
  /** The number of undecodable records in the last query. */
  undecodable = 0

  constructor(records: readonly TestRecord[], options: TestTableOptions = {}) {
    const { schemas = [], columns = {} } = options
    this.#batches = batchesOf(records.map(wholeRecordOf))
    this.table = new TopicTable({
      topic: 't',
      versions: schemas.slice(0, options.versions),
      sample: this.records().take(options.sample ?? Infinity),
      overrides: Object.entries(columns).map(([name, type]) => ({ name, type })),
      schemaById: (schemaId) => {
        this.lookUps++
        return ('id' in schemaId ? schemas[schemaId.id - 1] : undefined) ?? 'no such schema'
      },
    })
  }

  *records(): Generator<CurrentRecord, void, void> {
    for (const batch of this.#batches) {
      const reader = new RecordReader(batch, 0)
      const record = new CurrentRecord('t', 3, reader)
      while (reader.next()) yield record
    }
  }

  record(offset: number): CurrentRecord {
    return this.records().find((record) => record.offset === offset)!
  }

  /** The types of the value's fields, by column name. */
  types(): Record<string, string> {
    return Object.fromEntries(
      this.table.columns
        .filter(({ name, source }) => name !== source || !name.startsWith('_kafka_'))
        .map(({ name, type }) => [name, typeText(type)]),
    )
  }

  /** Returns each row's cells as DuckDB's text. */
  async rows(select: string): Promise<(string | null)[][]> {
    return (await this.#run(`SELECT COLUMNS(*)::VARCHAR FROM (${select})`)).getRows() as (string | null)[][]
  }

  /** Returns the rows as JavaScript values. A map is a list of entries. */
  async objects(select: string): Promise<Record<string, unknown>[]> {
    return (await this.#run(select)).getRowObjectsJS()
  }

  async #run(sql: string): Promise<DuckDBResultReader> {
    const connection = await DATABASE.connect()
    const failures: unknown[] = []
    this.undecodable = 0
    try {
      // A table function outlives its connection, so each needs a name of its own.
      const name = `records_${String((await connection.runAndReadAll('SELECT current_connection_id()')).value(0, 0))}`
      connection.registerTableFunction(this.#tableFunction(name, failures))
      await connection.run(`SET TimeZone = 'UTC'; CREATE TEMPORARY VIEW t AS FROM ${name}()`)
      const result = await connection.runAndReadAll(sql)
      if (failures.length > 0) throw failures[0]
      return result
    } finally {
      connection.closeSync()
    }
  }

  async column(expression: string): Promise<(string | null)[]> {
    return (await this.rows(`SELECT ${expression} FROM t`)).map(([cell]) => cell ?? null)
  }

  #tableFunction(functionName: string, failures: unknown[]): DuckDBTableFunction {
    return DuckDBTableFunction.create({
      name: functionName,
      supportsProjectionPushdown: true,
      bindFunction: (info) => {
        for (const { name, type } of this.table.columns) info.addResultColumn(name, duckDbTypeOf(type))
      },
      initFunction: (info) =>
        info.setInitData({ scan: this.table.scan(info.getColumnIndexes()), records: this.records() }),
      mainFunction: (info, chunk) => {
        const state = info.initData as { scan: TopicScan; records: Iterator<CurrentRecord, void> }
        try {
          while (!state.scan.isFull) {
            const record = state.records.next().value
            if (record === undefined) break
            if (state.scan.append(record) !== undefined) this.undecodable++
          }
          writeChunk(state.scan, chunk)
        } catch (error) {
          failures.push(error)
          chunk.rowCount = 0
        }
      },
    })
  }
}

function batchesOf(records: readonly WholeRecord[]): Uint8Array[] {
  const size = records.some(({ exactTimestamp }) => exactTimestamp !== undefined) ? 1 : BATCH_RECORDS_MAX
  return Array.from({ length: Math.ceil(records.length / size) }, (_, i) => {
    const batch = buildBatch(records.slice(i * size, (i + 1) * size))
    const header = new DataView(batch.buffer, batch.byteOffset)
    const { exactTimestamp } = records[i * size]!
    header.setBigInt64(0, BigInt(i * size))
    if (exactTimestamp !== undefined) header.setBigInt64(BASE_TIMESTAMP_FIELD_POS, exactTimestamp)
    return batch
  })
}

function wholeRecordOf(record: TestRecord): WholeRecord {
  const base = { timestampMs: 0, key: null, value: null, headers: [] }
  if (typeof record === 'string') return { ...base, value: Buffer.from(record) }
  return record instanceof Uint8Array ? { ...base, value: record } : { ...base, ...record }
}
