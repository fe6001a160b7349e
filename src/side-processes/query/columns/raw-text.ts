// Gives a query the text of keys, values and headers that no schema decodes. It counts the binary ones for a warning,
// because a text search may miss what they hold.

import { decodePrimitive, formatsWithByteLength } from '#foundation/base/text/primitive-formats.ts'
import type { RecordFormats } from '../query.ts'
import type { ColumnBuffer } from './buffer.ts'
import { isJson } from './json/cursor.ts'
import { setEscapedText, setSearchableText, textKindOf } from './json/text.ts'
import { type RecordPosition, recordPositionText } from './messages.ts'
import type { CurrentRecord } from './current-record.ts'

export type FormattedPart = keyof RecordFormats

interface BinaryParts {
  count: number
  readonly first: RecordPosition
  /** Undefined once the sizes differ. */
  bytes: number | undefined
}

/** Shared by the scans of one topic. */
export class RawText {
  readonly formats: RecordFormats
  readonly #examined: ReadonlySet<FormattedPart>
  readonly #binary = new Map<FormattedPart, BinaryParts>()
  #keys = 0

  /**
   * Only the `examined` parts, which the query searches or compares, are counted. A query that merely shows a binary
   * key misses nothing.
   */
  constructor(formats: RecordFormats, examined: Iterable<FormattedPart> = []) {
    this.formats = formats
    this.#examined = new Set(examined)
  }

  isExamined(part: FormattedPart): boolean {
    return this.#examined.has(part)
  }

  hasBinary(part: FormattedPart): boolean {
    return this.#binary.has(part)
  }

  /** Sets the row to a part of the record, at `start` in its batch. Returns true if that was counted as binary. */
  set(
    part: FormattedPart,
    buffer: ColumnBuffer,
    row: number,
    record: CurrentRecord,
    start: number,
    end: number,
  ): boolean {
    const format = part === 'value' ? this.formats.value : part === 'key' ? this.formats.key : this.formats.header
    const kind = textKindOf(record.cursor.bytes, record.words, start, end)
    const isText = kind !== 'binary'
    if (part === 'key') this.#keys++
    const hasFormat = format !== undefined && format !== 'string' && !(isText && part === 'header')
    if (isText && !hasFormat) {
      if (kind === 'plain') buffer.setBytes(row, record.cursor.bytes, start, end)
      else setSearchableText(buffer, row, record.cursor.bytes, start, end)
      return false
    }
    const bytes = record.cursor.bytes.subarray(start, end)
    const decoded = hasFormat ? decodePrimitive(bytes, format).text : undefined
    if (decoded !== undefined) buffer.setText(row, decoded)
    // `\xNN` would make JSON invalid.
    else if (isText || (part === 'value' && isJson(bytes))) setSearchableText(buffer, row, bytes)
    else setEscapedText(buffer, row, bytes)
    if (decoded !== undefined || isText || format === 'string' || !this.#examined.has(part)) return false
    const parts = this.#binary.get(part) ?? { count: 0, first: record.position(), bytes: bytes.length }
    this.#binary.set(part, parts)
    parts.count++
    if (parts.bytes !== bytes.length) parts.bytes = undefined
    return true
  }

  warnings(): string[] {
    return [...this.#binary].map(([part, binary]) => this.#message(part, binary))
  }

  /** Undefined unless most keys are binary. A few odd ones among text can't be those that a query looks for. */
  binaryKeyMessage(): string | undefined {
    const binary = this.#binary.get('key')
    return binary !== undefined && 2 * binary.count > this.#keys ? this.#message('key', binary) : undefined
  }

  #message(part: FormattedPart, { count, first, bytes }: BinaryParts): string {
    const chosenFormat = this.formats[part]
    const [likely = 'hex', ...others] = formatsWithByteLength(bytes ?? -1).filter((format) => format !== chosenFormat)
    const which = count === 1 ? `1 ${part} is` : `${count} ${part}s are`
    return (
      `${which} ${chosenFormat === undefined ? 'binary, or not UTF-8' : `neither text nor ${chosenFormat}`}, so text may not match ` +
      `${count === 1 ? 'it' : 'them'}. The first is in ${recordPositionText(first)}. ` +
      `Choose a format, such as --${part}-format ${[likely, ...others].join(' or ')}`
    )
  }
}
