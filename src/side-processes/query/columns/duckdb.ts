// Translates column types to DuckDB's, and copies decoded records from column buffers into a DuckDB data chunk. A node
// must never load this file, because DuckDB is optional native code that runs only in other processes.

import * as api from '@duckdb/node-api'
import duckdb from '@duckdb/node-bindings'
import { assert } from '#foundation/base/assert.ts'
import { type ColumnBuffer, INLINE_STRING_BYTES_MAX, widthOf } from './buffer.ts'
import type { TopicScan } from './topic-scan.ts'
import type { Column, ColumnType } from './types.ts'
import { wordsOf } from './words.ts'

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
  if (kind === 'VARCHAR' || kind === 'JSON' || kind === 'BLOB') return writeStrings(vector, buffer, rows)
  duckdb.copy_data_to_vector(vector, 0, buffer.data.buffer, 0, rows * buffer.width)
  if ('element' in type) {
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

/**
 * A native call for each string would cost more than decoding it. So the vector takes the buffer's whole heap as one
 * string, and each long string then points into that copy, which lives as long as the vector's others would.
 */
function writeStrings(vector: duckdb.Vector, buffer: ColumnBuffer, rows: number): void {
  const heap = buffer.usedHeap()
  if (heap.length === 0) return duckdb.copy_data_to_vector(vector, 0, buffer.data.buffer, 0, rows * 16)
  duckdb.vector_assign_string_element_len(vector, 0, heap)
  const copy = wordsOf(duckdb.vector_get_data(vector, 16).slice())
  assert(copy.getUint32(0, true) === heap.length, 'DuckDB has copied the heap')
  const [addressLow, addressHigh] = [copy.getUint32(8, true), copy.getUint32(12, true)]
  const slots = new DataView(buffer.data.buffer.slice(0, rows * 16))
  const words = wordsOf(heap)
  for (let slot = 0; slot < rows * 16; slot += 16) {
    const length = slots.getUint32(slot, true)
    if (length <= INLINE_STRING_BYTES_MAX) continue
    const at = slots.getUint32(slot + 8, true)
    assert(at + length <= heap.length, 'a string lies in the heap')
    // DuckDB keeps the first four bytes of a long string beside its address.
    slots.setInt32(slot + 4, words.getInt32(at, true), true)
    slots.setUint32(slot + 8, addressLow + at, true)
    slots.setUint32(slot + 12, addressHigh + (addressLow + at > 0xffff_ffff ? 1 : 0), true)
  }
  duckdb.copy_data_to_vector(vector, 0, slots.buffer, 0, rows * 16)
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
