// Reads a prepared statement's result: as rows of cells, or into a Parquet file.

import type { DuckDBConnection, DuckDBPreparedStatement, DuckDBResult } from '@duckdb/node-api'
import { textDecoder } from '@duckdb/node-api/lib/vectors/dataAccessors.js'
import type { EngineJob } from '../engine-messages.ts'
import type { ResultColumn, Row } from '../query.ts'
import { QueryError } from '../result.ts'
import { distinctNames, quoteIdentifier, quoteString } from '../sql-text.ts'
import { cellKindOf, cellWriterOf, sqlTypeName } from './cells.ts'
import { sendInMessages, type SendRows } from './row-messages.ts'

// The library decodes all text with this one decoder, which would drop a leading byte order mark. It has no option for
// that.
const exactDecoder = new TextDecoder('utf-8', { ignoreBOM: true })
textDecoder.decode = exactDecoder.decode.bind(exactDecoder)

/** DuckDB would store 128-bit integers, such as sums of BIGINT, as DOUBLE, and cut intervals to milliseconds. */
const EXACT_PARQUET_TYPES: ReadonlyMap<string, string> = new Map([
  ['HUGEINT', 'DECIMAL(38,0)'],
  ['UHUGEINT', 'DECIMAL(38,0)'],
  ['INTERVAL', 'VARCHAR'],
])

export function resultColumnsOf(prepared: DuckDBPreparedStatement): ResultColumn[] {
  return Array.from({ length: prepared.columnCount }, (_, i) => {
    const type = prepared.columnType(i)
    return { name: prepared.columnName(i), type: sqlTypeName(type), kind: cellKindOf(type) }
  })
}

export async function streamRows(
  prepared: DuckDBPreparedStatement,
  { rowBytes }: EngineJob,
  send: SendRows,
): Promise<void> {
  const result = await prepared.stream()
  try {
    await readRows(result, rowBytes, send)
  } finally {
    // An open result would block the connection for the next plan.
    result.closeSync()
  }
}

async function readRows(result: DuckDBResult, rowBytes: number | undefined, send: SendRows): Promise<void> {
  const writers = result.columnTypes().map(cellWriterOf)
  for await (const chunk of result) {
    const vectors = writers.map((_, i) => chunk.getColumnVector(i))
    const rowAt = (at: number): Row => vectors.map((vector, i) => writers[i]!(vector.getItem(at)))
    sendInMessages({ count: chunk.rowCount, rowAt, rowBytes }, send)
    // The garbage collector does not see the chunk's native memory, and would free it late.
    chunk.reset()
  }
}

/** Returns the number of rows. `query` takes the statement as a string, so its text cannot alter the COPY around it. */
export async function writeResultAsParquet(
  connection: DuckDBConnection,
  sql: string,
  columns: readonly ResultColumn[],
  file: string,
): Promise<number> {
  const names = distinctNames(columns)
  const wide: string[] = []
  const selected = columns.map(({ type }, i) => {
    const exact = type.replaceAll(/"[^"]*"|'[^']*'|\w+/g, (word) => EXACT_PARQUET_TYPES.get(word) ?? word)
    if (exact !== type && type.includes('HUGEINT')) wide.push(quoteIdentifier(names[i]!))
    return `#${i + 1}${exact === type ? '' : `::${exact}`} AS ${quoteIdentifier(names[i]!)}`
  })
  const source = `SELECT ${selected.join()} FROM query(${quoteString(sql)})`
  const options = 'FORMAT parquet, COMPRESSION zstd, USE_TMP_FILE false'
  try {
    const result = await connection.runAndReadAll(`COPY (${source}) TO ${quoteString(file)} (${options})`)
    return Number(result.value(0, 0))
  } catch (error) {
    if (!(error instanceof Error)) throw error
    const value = /Could not cast value (-?\d{39}) to DECIMAL\(38,0\)/.exec(error.message)?.[1]
    // The position in DuckDB's message is one in the COPY statement, which the user did not write.
    if (value === undefined || wide.length === 0)
      throw new Error(error.message.replace(/\n+LINE \d+:[^]*/, ''), { cause: error })
    throw new QueryError(
      'query-failed',
      `The value ${value} in the column ${wide.join(' or ')} has 39 digits, but Parquet's numbers hold 38. ` +
        `Select it as text, as in CAST(${wide[0]} AS VARCHAR).`,
    )
  }
}
