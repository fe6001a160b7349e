// A column buffer that reports text which it cannot hold exactly, and counts a list's elements at their size in the table. It is a
// subclass because even a disabled check slows SQL by 5%.

import { isUtf8 } from 'node:buffer'
import { type BufferPlace, ColumnBuffer, type ScanState } from '../../../query/columns/buffer.ts'
import type { ColumnType } from '../../../query/columns/types.ts'
import type { BoundListType } from '../columns/match-fields.ts'

const REPLACEMENT_CHARACTER = Buffer.from('\uFFFD')

export class CheckedBuffer extends ColumnBuffer {
  readonly #checksText: boolean
  readonly #state: ScanState
  readonly #paddingBytes: number

  constructor(type: ColumnType, place: BufferPlace, state: ScanState) {
    super(type, place, state)
    this.#checksText = state.onLoss !== undefined && type.kind !== 'BLOB'
    this.#state = state
    this.#paddingBytes = (type as Partial<BoundListType>).paddingBytes ?? 0
  }

  override addElement(row: number): number {
    this.#state.bytes += this.#paddingBytes
    return super.addElement(row)
  }

  /** Nanoseconds are stored as a long, so they may also have the values that DuckDB's timestamps reserve for the infinities. */
  protected override rangeTypeOf(type: ColumnType): ColumnType {
    return type.kind === 'TIMESTAMP_NS' ? { kind: 'BIGINT' } : type
  }

  override setBytes(row: number, bytes: Uint8Array, start: number, end: number): void {
    if (this.#checksText && mayBeRepairedText(bytes, start, end)) this.reportLoss()
    super.setBytes(row, bytes, start, end)
  }
}

/** Whether the text is invalid, or has a U+FFFD, which a decoder may have put in the place of invalid bytes. */
function mayBeRepairedText(bytes: Uint8Array, start: number, end: number): boolean {
  let at = start
  while (at < end && bytes[at]! < 0x80) at++
  if (at === end) return false
  const rest = Buffer.from(bytes.buffer, bytes.byteOffset + at, end - at)
  return !isUtf8(rest) || rest.includes(REPLACEMENT_CHARACTER)
}
