// The buffer into which records are decoded for SQL queries and Iceberg tables. It holds one column of a chunk, in the
// memory layout of a DuckDB vector. A row is NULL until a value is set.

import { isUtf8 } from 'node:buffer'
import { assert } from '#foundation/base/assert.ts'
import { COLUMN_LIMITS, type ColumnType } from './types.ts'
import { wordsOf } from './words.ts'

export interface ScanState {
  /** The approximate size of the chunk's strings and list elements. */
  bytes: number
  bytesBeforeRow: number
  /** Called for a field of a record that its struct lacks. */
  onUnknownField(parent: ColumnBuffer, name: string): void
  /** Called for a number or string in a JSON column that the user did not choose. */
  onScalarAsJson(buffer: ColumnBuffer, kind: 'number' | 'string'): void
  /** Called for a number that was read as milliseconds, and has the size of a recent time in another unit. */
  readonly onOddTime?: (buffer: ColumnBuffer) => void
  /** Called for a value that SQL gets in another form than the record has. */
  readonly onAltered?: (buffer: ColumnBuffer, alteration: Alteration) => void
  /** Called if the buffers may not hold all of the current row's value. */
  readonly onLoss?: (() => void) | undefined
}

/**
 * `text`: invalid UTF-8 was replaced. `digits`: digits were cut. `timestamp` and `key`: the record's timestamp, or its
 * key's fields, became NULL.
 */
export type Alteration = 'text' | 'digits' | 'timestamp' | 'key'

/** The buffers of a struct's fields, by their names in the records. A field that the query does not use is null. */
export interface FieldBuffers {
  readonly byName: ReadonlyMap<string, ColumnBuffer | null>
  onUnknown(name: string): void
  /** Called for a payload that has data which its schema does not declare. */
  readonly onUndeclaredData?: () => void
}

/** Where a buffer lies in its table, for messages. `isDeclared` is true if the user chose its type with `--column`. */
export interface BufferPlace {
  /** The dotted name that `--column` takes. */
  readonly path: string
  /** The lists and maps between the field at `path` and this buffer. */
  readonly containers: readonly ('LIST' | 'MAP')[]
  readonly isDeclared: boolean
}

/** A misfit: a value that cannot be stored in its column without changing it. */
export class MisfitError extends Error {
  readonly buffer: ColumnBuffer
  /** The value as JSON, or a description of it. */
  readonly value: string
  /** A type that would hold the value. */
  readonly remedy: string

  constructor(buffer: ColumnBuffer, value: string, remedy: string) {
    super('a value does not fit its column')
    this.buffer = buffer
    this.value = value
    this.remedy = remedy
  }
}

/** DuckDB stores a string of up to this many bytes in the vector itself. */
export const INLINE_STRING_BYTES_MAX = 12
const ROWS_INITIAL = 64
/** Up to this length, a loop copies faster than a native call, which needs a view of the bytes. */
const LOOPED_COPY_BYTES_MAX = 256
const HEAP_BYTES_INITIAL = 1024
const HEAP_BYTES_SPARE = 64 * 1024
const TWO_TO_32 = 2 ** 32
/** DuckDB reserves the ends of the 64-bit range for infinite and invalid timestamps. */
export const TIMESTAMP_MAX = 9_223_372_022_400_000_000n

export function widthOf(type: ColumnType): number {
  if (type.kind === 'DECIMAL') return type.precision <= 4 ? 2 : type.precision <= 9 ? 4 : type.precision <= 18 ? 8 : 16
  if (type.kind === 'STRUCT') return 0
  if (type.kind === 'BOOLEAN') return 1
  if (['INTEGER', 'FLOAT', 'DATE'].includes(type.kind)) return 4
  return ['HUGEINT', 'INTERVAL', 'VARCHAR', 'BLOB', 'JSON', 'LIST', 'MAP'].includes(type.kind) ? 16 : 8
}

/** The range of the integer that represents a value of the type. */
function rangeOf(type: ColumnType): readonly [bigint, bigint] {
  if (type.kind === 'DECIMAL') return [1n - 10n ** BigInt(type.precision), 10n ** BigInt(type.precision) - 1n]
  if (type.kind === 'BOOLEAN') return [0n, 1n]
  if (type.kind === 'UBIGINT') return [0n, 2n ** 64n - 1n]
  if (type.kind === 'DATE') return [2n - 2n ** 31n, 2n ** 31n - 2n]
  if (type.kind === 'TIME') return [0n, 86_400_000_000n]
  if (type.kind.startsWith('TIMESTAMP')) return [-TIMESTAMP_MAX, TIMESTAMP_MAX]
  const limit = 2n ** BigInt(8 * widthOf(type)) / 2n
  return [-limit, limit - 1n]
}

/**
 * One class serves all types, so that the decoders' calls stay monomorphic. A row takes `width` bytes of `data`. For a
 * string, they are its length and then either its bytes or, at byte 8, its position in `heap`. For a list or map, they
 * are the index of its first element and, at byte 8, the number of elements.
 */
export class ColumnBuffer {
  readonly type: ColumnType
  readonly place: BufferPlace
  readonly width: number
  /** A struct's fields, a list's elements, or a map's keys and values. */
  readonly children: readonly ColumnBuffer[]
  /** One byte for each row: 1 if it has a value. */
  valid = new Uint8Array(ROWS_INITIAL)
  data: Uint8Array<ArrayBuffer>
  view: DataView<ArrayBuffer>
  heap = Buffer.alloc(0)
  /** The number of rows that a list's or map's children have. */
  elementCount = 0
  readonly #state: ScanState
  readonly #range: readonly [bigint, bigint]
  readonly #min: number
  readonly #max: number
  /** The bytes that one row takes here and in a struct's fields. */
  readonly #rowBytes: number
  #heapWords = new DataView(this.heap.buffer)
  /** Where the last string came from. The records of a batch share it. */
  #source: { readonly bytes: Uint8Array; readonly words: DataView } = { bytes: this.heap, words: this.#heapWords }
  #heapBytes = 0
  #mayHaveInvalidText = false
  /** The indexes of the entries of the map that is being written. */
  readonly #entries = new Map<string, number>()

  constructor(type: ColumnType, place: BufferPlace, state: ScanState) {
    this.type = type
    this.place = place
    this.width = widthOf(type)
    this.data = new Uint8Array(ROWS_INITIAL * this.width)
    this.view = new DataView(this.data.buffer)
    this.children = childrenOf(new.target, type, place, state)
    this.#state = state
    this.#range = this.rangeOf(type)
    this.#min = Number(this.#range[0])
    this.#max = Number(this.#range[1])
    this.#rowBytes =
      type.kind === 'STRUCT' ? this.children.reduce((sum, child) => sum + child.#rowBytes, 1) : this.width + 1
  }

  fields(): FieldBuffers {
    assert(this.type.kind === 'STRUCT', 'only a struct has fields')
    return {
      byName: new Map(this.type.fields.map(({ source }, i) => [source, this.children[i]!])),
      onUnknown: (name) => this.#state.onUnknownField(this, name),
    }
  }

  /**
   * The user needs a warning, because SQL rounds a JSON number to compare it with an integer, and matches a JSON string
   * with its quotes.
   */
  reportScalarAsJson(kind: 'number' | 'string'): void {
    this.#state.onScalarAsJson(this, kind)
  }

  /** Rejects a value that the reader has consumed. A subclass may return instead, which leaves the value NULL. */
  rejectMisfit(value: string, remedy: string): void {
    throw new MisfitError(this, value, remedy)
  }

  reportOddTime(): void {
    this.#state.onOddTime?.(this)
  }

  reportAltered(alteration: Alteration): void {
    this.#state.onAltered?.(this, alteration)
  }

  reportLoss(): void {
    if (this.type.kind.startsWith('TIME')) this.reportAltered('digits')
    this.#state.onLoss?.()
  }

  reserve(rows: number): void {
    if (rows <= this.valid.length) return
    const { valid, data } = this
    this.valid = new Uint8Array(Math.max(rows, 2 * valid.length))
    this.valid.set(valid)
    this.data = new Uint8Array(this.valid.length * this.width)
    this.data.set(data)
    this.view = new DataView(this.data.buffer)
    if (this.type.kind === 'STRUCT') for (const child of this.children) child.reserve(rows)
  }

  /**
   * Sets the integer that represents a value: a decimal's digits, a date's days, a time's microseconds. A number must
   * be a safe integer. Returns false if it is out of range.
   */
  trySetInteger(row: number, value: number | bigint): boolean {
    if (typeof value === 'bigint') return this.#trySetBigInt(row, value)
    if (value < this.#min || value > this.#max) return false
    const { view, width } = this
    const at = row * width
    if (width >= 8) {
      view.setInt32(at, value | 0, true)
      view.setInt32(at + 4, Math.floor(value / TWO_TO_32), true)
      if (width === 16) this.data.fill(value < 0 ? 0xff : 0, at + 8, at + 16)
    } else if (width === 4) view.setInt32(at, value, true)
    else if (width === 2) view.setInt16(at, value, true)
    else view.setInt8(at, value)
    this.valid[row] = 1
    return true
  }

  /** Like `trySetInteger`, with the value multiplied by `factor`, which converts its unit. */
  trySetScaled(row: number, value: number | bigint, factor: number): boolean {
    const product = typeof value === 'number' ? value * factor : Infinity
    return this.trySetInteger(row, Number.isSafeInteger(product) ? product : BigInt(value) * BigInt(factor))
  }

  /** The constructor calls it, so an override can't use its own fields. */
  protected rangeOf(type: ColumnType): readonly [bigint, bigint] {
    return rangeOf(type)
  }

  #trySetBigInt(row: number, value: bigint): boolean {
    if (value < this.#range[0] || value > this.#range[1]) return false
    if (this.width < 8) return this.trySetInteger(row, Number(value))
    this.view.setBigInt64(row * this.width, value, true)
    if (this.width === 16) this.view.setBigInt64(row * 16 + 8, value >> 64n, true)
    this.valid[row] = 1
    return true
  }

  /** Returns false if the column has no infinities. */
  trySetInfinity(row: number, sign: 1 | -1): boolean {
    const { kind } = this.type
    if (kind === 'DATE') this.view.setInt32(row * 4, sign * (2 ** 31 - 1), true)
    else if (kind.startsWith('TIMESTAMP')) this.view.setBigInt64(row * 8, BigInt(sign) * (2n ** 63n - 1n), true)
    else return false
    this.valid[row] = 1
    return true
  }

  setInterval(row: number, value: { months: number; days: number; microseconds: bigint }): void {
    this.view.setInt32(row * 16, value.months, true)
    this.view.setInt32(row * 16 + 4, value.days, true)
    this.view.setBigInt64(row * 16 + 8, value.microseconds, true)
    this.valid[row] = 1
  }

  setFloat(row: number, value: number): void {
    if (this.width === 8) this.view.setFloat64(row * 8, value, true)
    else this.view.setFloat32(row * 4, value, true)
    this.valid[row] = 1
  }

  /** Sets a BLOB, or a string from its UTF-8. `repairText` later replaces invalid sequences. */
  setBytes(row: number, bytes: Uint8Array, start: number, end: number): void {
    const length = end - start
    const { data, view } = this
    const slot = row * 16
    view.setUint32(slot, length, true)
    this.valid[row] = 1
    if (length <= INLINE_STRING_BYTES_MAX) {
      // DuckDB compares all 12 bytes, so the unused ones must be zero.
      view.setUint32(slot + 4, 0)
      view.setFloat64(slot + 8, 0)
      let bits = 0
      for (let i = 0; i < length; i++) bits |= data[slot + 4 + i] = bytes[start + i]!
      if (bits >= 0x80) this.#mayHaveInvalidText = true
      return
    }
    const at = this.#allocate(length)
    const { heap } = this
    if (length === bytes.length) heap.set(bytes, at)
    else if (length > LOOPED_COPY_BYTES_MAX) heap.set(bytes.subarray(start, end), at)
    else {
      if (bytes !== this.#source.bytes) this.#source = { bytes, words: wordsOf(bytes) }
      const source = this.#source.words
      const target = this.#heapWords
      for (let i = 0; i < length - 4; i += 4) target.setInt32(at + i, source.getInt32(start + i, true), true)
      target.setInt32(at + length - 4, source.getInt32(end - 4, true), true)
    }
    view.setUint32(slot + 8, at, true)
  }

  setText(row: number, text: string): void {
    const bytes = Buffer.from(text)
    this.setBytes(row, bytes, 0, bytes.length)
  }

  /** A string's length in bytes. */
  lengthAt(row: number): number {
    return this.view.getUint32(row * 16, true)
  }

  /** Returns the array in which a string begins at `startAt`. */
  storageAt(row: number): Uint8Array {
    return this.lengthAt(row) <= INLINE_STRING_BYTES_MAX ? this.data : this.heap
  }

  storageWordsAt(row: number): DataView {
    return this.lengthAt(row) <= INLINE_STRING_BYTES_MAX ? this.view : this.#heapWords
  }

  startAt(row: number): number {
    return this.lengthAt(row) <= INLINE_STRING_BYTES_MAX ? row * 16 + 4 : this.view.getUint32(row * 16 + 8, true)
  }

  /** Returns a view of a string's bytes. */
  bytesAt(row: number): Uint8Array {
    const { buffer, byteOffset } = this.storageAt(row)
    return new Uint8Array(buffer, byteOffset + this.startAt(row), this.lengthAt(row))
  }

  /** The part of `heap` that holds strings. */
  usedHeap(): Uint8Array {
    return this.heap.subarray(0, this.#heapBytes)
  }

  /**
   * Replaces invalid UTF-8 in the first `rows` strings with U+FFFD, because DuckDB relies on valid text. Afterwards the
   * heap is valid as a whole.
   */
  repairText(rows: number): void {
    // A zero byte follows each string in the heap, so the heap is valid only if each of its strings is.
    const isHeapValid = isUtf8(this.usedHeap())
    if (isHeapValid && !this.#mayHaveInvalidText) return
    const { heap } = this
    if (!isHeapValid) this.#replaceHeap(this.#heapBytes, 0)
    for (let row = 0; row < rows; row++) {
      const length = this.lengthAt(row)
      const isInline = length <= INLINE_STRING_BYTES_MAX
      if (this.valid[row] === 0 || (isInline ? !this.#isInlineBeyondAscii(row) : isHeapValid)) continue
      const start = this.startAt(row)
      const bytes = (isInline ? this.data : heap).subarray(start, start + length)
      if (!isUtf8(bytes)) {
        this.setText(row, Buffer.from(bytes).toString())
        this.reportAltered('text')
      } else if (!isInline) this.setBytes(row, bytes, 0, length)
    }
  }

  #isInlineBeyondAscii(row: number): boolean {
    const { view } = this
    const slot = row * 16
    return ((view.getInt32(slot + 4) | view.getInt32(slot + 8) | view.getInt32(slot + 12)) & 0x80808080) !== 0
  }

  #allocate(length: number): number {
    const at = this.#heapBytes
    const end = at + length + 1
    if (end > this.heap.length) this.#replaceHeap(Math.max(HEAP_BYTES_INITIAL, end, 2 * this.heap.length), at)
    this.#heapBytes = end
    this.#state.bytes += length
    this.heap[at + length] = 0
    return at
  }

  #replaceHeap(capacity: number, keptBytes: number): void {
    const { heap } = this
    this.heap = Buffer.alloc(capacity)
    this.#heapWords = new DataView(this.heap.buffer)
    this.#heapBytes = heap.copy(this.heap, 0, 0, keptBytes)
  }

  /** The row in the children of a list's or map's first element. */
  firstElementAt(row: number): number {
    return this.view.getUint32(row * 16, true)
  }

  elementCountAt(row: number): number {
    return this.view.getUint32(row * 16 + 8, true)
  }

  /** Makes the row an empty list or map. Its elements must be added before those of another row. */
  open(row: number): void {
    this.view.setUint32(row * 16, this.elementCount, true)
    this.view.setUint32(row * 16 + 8, 0, true)
    this.valid[row] = 1
    if (this.#entries.size > 0) this.#entries.clear()
  }

  /** Adds a NULL element to the open list, and returns its row in the children. */
  addElement(row: number): number {
    const state = this.#state
    for (const child of this.children) {
      state.bytes += child.#rowBytes
      child.reserve(this.elementCount + 1)
    }
    if (state.bytes - state.bytesBeforeRow > COLUMN_LIMITS.rowBytesMax) {
      throw new MisfitError(this, `(more than ${COLUMN_LIMITS.rowBytesMax / 2 ** 20} MiB as columns)`, 'JSON')
    }
    this.view.setUint32(row * 16 + 8, this.elementCountAt(row) + 1, true)
    return this.elementCount++
  }

  /** Returns the row of the key's value in the open map, which is NULL. The last value of a repeated key wins. */
  addEntry(row: number, key: string): number {
    let index = this.#entries.get(key)
    if (index === undefined) {
      this.#entries.set(key, (index = this.addElement(row)))
      this.children[0]!.setText(index, key)
    } else {
      this.children[1]!.setNull(index)
      this.reportLoss()
    }
    return index
  }

  setNull(row: number): void {
    if (this.valid[row] === 0) return
    this.valid[row] = 0
    this.data.fill(0, row * this.width, (row + 1) * this.width)
    if (this.type.kind === 'STRUCT') for (const child of this.children) child.setNull(row)
  }

  /** Makes the first `rows` rows NULL again, for the next chunk. */
  reset(rows: number): void {
    this.valid.fill(0, 0, rows)
    this.data.fill(0, 0, rows * this.width)
    for (const child of this.children) child.reset(this.type.kind === 'STRUCT' ? rows : this.elementCount)
    // Otherwise each column would keep the size of its largest chunk.
    if (this.heap.length > 4 * this.#heapBytes + HEAP_BYTES_SPARE) this.#replaceHeap(0, 0)
    this.elementCount = 0
    this.#heapBytes = 0
    this.#mayHaveInvalidText = false
  }
}

/** The children are of their parent's class. */
function childrenOf(
  Child: typeof ColumnBuffer,
  type: ColumnType,
  place: BufferPlace,
  state: ScanState,
): ColumnBuffer[] {
  if (type.kind === 'STRUCT') {
    return type.fields.map(
      ({ name, type: fieldType, isDeclared = false }) =>
        new Child(fieldType, { path: `${place.path}.${name}`, containers: [], isDeclared }, state),
    )
  }
  if (type.kind !== 'LIST' && type.kind !== 'MAP') return []
  const inner = { ...place, containers: [...place.containers, type.kind] }
  const element = new Child(type.element, inner, state)
  return type.kind === 'LIST' ? [element] : [new Child({ kind: 'VARCHAR' }, inner, state), element]
}
