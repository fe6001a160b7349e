// Translates column types to DuckDB's, and copies decoded records from column buffers into a DuckDB data chunk. A node
// must never load this file, because DuckDB is optional native code that runs only in other processes.

import * as api from '@duckdb/node-api'
import duckdb from '@duckdb/node-bindings'
import { assert } from '#foundation/base/assert.ts'
import { type ColumnBuffer, INLINE_STRING_BYTES_MAX, widthOf } from './buffer.ts'
import type { TopicScan } from './topic-scan.ts'
import type { Column, ColumnType } from './types.ts'

export function duckDbTypeOf(type: ColumnType): api.DuckDBType {
  if (type.kind === 'DECIMAL') return api.DECIMAL(type.precision, type.scale)
  if (type.kind === 'JSON') return api.DuckDBVarCharType.create('JSON')
  if (type.kind === 'STRUCT') {
    return new api.DuckDBStructType(
      type.fields.map(({ name }) => name),
      type.fields.map((field) => duckDbTypeOf(field.type)),
    )
  }
  if (!('element' in type)) return api[type.kind]
  const element = duckDbTypeOf(type.element)
  return type.kind === 'LIST' ? api.LIST(element) : api.MAP(api.VARCHAR, element)
}

/** Moves the scan's rows to the chunk, whose columns must be those of the scan's projection. */
export function writeChunk(scan: TopicScan, output: api.DuckDBDataChunk): void {
  const rows = scan.rowCount
  assert(output.columnCount === scan.buffers.length, 'the chunk has the columns of the scan')
  for (const [i, buffer] of scan.buffers.entries()) {
    const vector = duckdb.data_chunk_get_vector(output.chunk, i)
    if (buffer === undefined) writeValidity(vector, new Uint8Array(rows), rows)
    else writeVector(vector, buffer.type, buffer, rows)
  }
  output.rowCount = rows
  scan.reset()
}

/**
 * Copies buffers to the chunk's columns. Buffers and their fields are matched by name, and a column or field without
 * one is NULL.
 */
export function writeColumns(
  output: api.DuckDBDataChunk,
  columns: readonly Column[],
  buffers: ReadonlyMap<string, ColumnBuffer>,
  rows: number,
): void {
  assert(output.columnCount === columns.length, 'the chunk has these columns')
  for (const [i, { name, type }] of columns.entries()) {
    writeVector(duckdb.data_chunk_get_vector(output.chunk, i), type, buffers.get(name), rows)
  }
  output.rowCount = rows
}

/** `type` is the vector's. */
function writeVector(vector: duckdb.Vector, type: ColumnType, buffer: ColumnBuffer | undefined, rows: number): void {
  if (rows === 0) return
  if (buffer === undefined) {
    writeValidity(vector, new Uint8Array(rows), rows)
    if (type.kind === 'STRUCT') writeFields(vector, type.fields, undefined, rows)
    // DuckDB may read the bounds of a NULL list.
    else if ('element' in type) duckdb.copy_data_to_vector(vector, 0, new ArrayBuffer(rows * 16), 0, rows * 16)
    return
  }
  const { kind } = buffer.type
  assert(buffer.width === widthOf(type), 'the buffer has the layout of the vector')
  assert(rows <= buffer.valid.length, 'the buffer has every row that is copied')
  writeValidity(vector, buffer.valid, rows)
  if (type.kind === 'STRUCT') return writeFields(vector, type.fields, buffer, rows)
  if (kind === 'VARCHAR' || kind === 'JSON') buffer.repairText(rows)
  duckdb.copy_data_to_vector(vector, 0, buffer.data.buffer, 0, rows * buffer.width)
  if (kind === 'VARCHAR' || kind === 'JSON' || kind === 'BLOB') {
    for (let row = 0; row < rows; row++) {
      if (buffer.view.getUint32(row * 16, true) <= INLINE_STRING_BYTES_MAX) continue
      duckdb.vector_assign_string_element_len(vector, row, buffer.bytesAt(row))
    }
  } else if ('element' in type) {
    duckdb.list_vector_reserve(vector, buffer.elementCount)
    duckdb.list_vector_set_size(vector, buffer.elementCount)
    // The copies below are unchecked, and the bindings do not report a failed allocation.
    assert(duckdb.list_vector_get_size(vector) === buffer.elementCount, 'DuckDB has allocated the elements')
    const elements = duckdb.list_vector_get_child(vector)
    const { children, elementCount } = buffer
    if (kind === 'LIST') return writeVector(elements, type.element, children[0], elementCount)
    writeVector(duckdb.struct_vector_get_child(elements, 0), children[0]!.type, children[0], elementCount)
    writeVector(duckdb.struct_vector_get_child(elements, 1), type.element, children[1], elementCount)
  }
}

function writeFields(
  struct: duckdb.Vector,
  fields: readonly Column[],
  buffer: ColumnBuffer | undefined,
  rows: number,
): void {
  const own = buffer?.type.kind === 'STRUCT' ? buffer.type.fields : []
  for (const [i, { name, type }] of fields.entries()) {
    const index = own === fields ? i : own.findIndex((field) => field.name === name)
    writeVector(duckdb.struct_vector_get_child(struct, i), type, buffer?.children[index], rows)
  }
}

function writeValidity(vector: duckdb.Vector, valid: Uint8Array, rows: number): void {
  if (!valid.subarray(0, rows).includes(0)) return
  const mask = new Uint8Array(8 * Math.ceil(rows / 64)).fill(0xff)
  for (let row = 0; row < rows; row++) if (valid[row] === 0) mask[row >> 3]! &= ~(1 << (row & 7))
  duckdb.vector_ensure_validity_writable(vector)
  duckdb.copy_data_to_vector_validity(vector, 0, mask.buffer, 0, mask.length)
}
