// Gives the fields in a local copy of a data file the names that the table has for their ids. DuckDB matches nested
// fields by name, and would read a renamed one as null.

import type { Disk } from '#foundation/env/disk.ts'
import type { IcebergField } from '../../table/schema.ts'
import { parquetChildrenOf } from '../duckdb/parquet.ts'
import { ELEMENT, FILE, readFooter, writeFooter } from './footer.ts'
import { THRIFT } from './thrift.ts'

const namesById = (fields: ReturnType<typeof parquetChildrenOf>): [number, string][] =>
  fields.flatMap(({ id, name, type }) => [[id, name], ...namesById(parquetChildrenOf(type))])

/** With `isExhaustive`, it throws for a field that the table lacks, because a file made from this one would lose it. */
export async function alignFieldNames(
  disk: Disk,
  paths: readonly string[],
  { fields, isExhaustive }: { readonly fields: readonly IcebergField[]; readonly isExhaustive: boolean },
): Promise<void> {
  const names = new Map(namesById(fields))
  for (const path of paths) {
    const file = await disk.open(path, 'write')
    try {
      const footer = await readFooter(file)
      let hasChanged = false
      for (const element of footer.metadata.structs(FILE.schema)) {
        const [id, stored] = [element.integer(ELEMENT.fieldId), Buffer.from(element.binary(ELEMENT.name)!).toString()]
        if (id === undefined || names.get(id) === stored) continue
        if (isExhaustive && !names.has(id)) {
          const field = JSON.stringify(stored)
          throw new Error(`A data file cannot be read, because it has the field ${field}, which the table lacks.`)
        }
        // A dropped column's name may belong to another one now.
        element.set(ELEMENT.name, THRIFT.binary, Buffer.from(names.get(id) ?? `dropped ${id}`))
        hasChanged = true
      }
      if (hasChanged) await writeFooter(file, footer)
    } finally {
      await file.close()
    }
  }
}
