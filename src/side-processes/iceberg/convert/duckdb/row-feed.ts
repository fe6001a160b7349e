// Feeds decoded records to DuckDB through a table function, so that it writes them as one Iceberg data file. The input
// is sets of rows that share a schema. DuckDB pulls them in chunks of up to 2,048 rows.

import { type DuckDBConnection, type DuckDBDataChunk, DuckDBTableFunction } from '@duckdb/node-api'
import { assert } from '#foundation/base/assert.ts'
import { duckDbTypeOf, writeColumns } from '#side-processes/query/columns/duckdb.ts'
import type { Column } from '#side-processes/query/columns/types.ts'
import type { IcebergField } from '../../table/schema.ts'
import { storedTypeOf } from '../columns/iceberg-types.ts'
import type { Remarks } from '../remarks.ts'
import type { RowSet } from '../rows/conversion-plan.ts'
import { RowChunk } from '../rows/row-chunk.ts'
import { columnAlias, writeParquet } from './parquet.ts'

const FUNCTION_NAME = 'planned_rows'

export interface RowCounts {
  undecodableRows: number
  readonly remarks: Remarks
}

interface Job {
  readonly fields: readonly IcebergField[]
  readonly columns: readonly Column[]
  readonly chunks: Iterator<RowChunk, void>
  /** What the table function threw. DuckDB keeps only the message. */
  failure?: { readonly error: unknown }
}

/** A table function cannot be removed from its database, so one serves all files in turn. */
export class RowFeed {
  readonly #connection: DuckDBConnection
  #job: Job | undefined

  constructor(connection: DuckDBConnection) {
    this.#connection = connection
    connection.registerTableFunction(
      DuckDBTableFunction.create({
        name: FUNCTION_NAME,
        bindFunction: (info) => {
          const { fields, columns } = this.#job!
          for (const [i, field] of fields.entries())
            info.addResultColumn(columnAlias(field), duckDbTypeOf(columns[i]!.type))
        },
        initFunction: (info) => info.setMaxThreads(1),
        mainFunction: (info, output) => {
          try {
            this.#fill(output)
          } catch (error) {
            this.#job!.failure ??= { error }
            info.setError(String(error))
          }
        },
      }),
    )
  }

  /** Writes the rows as a Parquet file, and adds to `counts`. */
  async write(
    path: string,
    fields: readonly IcebergField[],
    sets: readonly RowSet[],
    counts: RowCounts,
  ): Promise<void> {
    assert(this.#job === undefined, 'one file is written at a time')
    const columns = fields.map(({ name, type }) => ({ name, source: name, type: storedTypeOf(type) }))
    const job: Job = (this.#job = { fields, columns, chunks: chunksOf(sets, counts) })
    try {
      await writeParquet(this.#connection, { from: `${FUNCTION_NAME}()`, fields, path })
    } catch (error) {
      throw job.failure?.error ?? error
    } finally {
      this.#job = undefined
    }
  }

  /** An empty chunk ends the scan. */
  #fill(output: DuckDBDataChunk): void {
    const { columns, chunks } = this.#job!
    const next = chunks.next()
    if (next.done === true) output.rowCount = 0
    else writeColumns(output, columns, next.value.buffers, next.value.rowCount)
  }
}

function* chunksOf(sets: readonly RowSet[], counts: RowCounts): Generator<RowChunk, void, void> {
  for (const set of sets) {
    const chunk = new RowChunk(set, counts.remarks)
    for (const row of set.rows) {
      if (chunk.isFull) {
        yield chunk
        chunk.reset()
      }
      if (chunk.append(row) !== undefined) counts.undecodableRows++
    }
    yield chunk
  }
}
