// Turns the input of `produce` into records. Plain lines are bytes, and lose only a text file's marks. JSON, CSV and
// trimmed lines are text, and may have the encodings and line endings that Windows and spreadsheets use.

import { isUtf8 } from 'node:buffer'
import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import { Failure } from '#foundation/base/failure.ts'
import { type JsonText, JsonObjectSplitter } from './json-values.ts'
import { type DocumentFormat, DocumentReader, type InputLine } from './documents.ts'
import { linesOf, wholeInputOf } from './lines.ts'
import type { RecordPart } from '#foundation/schemas/records/decoder.ts'
import { type InputRecord, recordFromJson, encodeKeyAndValueFormats } from '../record-text.ts'
import type { InputScheduler } from './scheduling.ts'
import { checkFirstSplit, type KeySeparatorFormat, missingSeparatorFailure } from './separator-check.ts'
import { type InputNoticePrinter, type CsvInputFormat, CsvRecordReader } from './table-records.ts'
import { convertToUtf8, decodeValidUtf8, INVALID_TEXT_MESSAGE } from '#commands/cli-common/text-encoding.ts'

export interface InputFormat extends CsvInputFormat, KeySeparatorFormat, DocumentFormat {
  /** The input's structure: JSON objects or a CSV table. Undefined means plain lines. */
  readonly kind: 'json' | 'csv' | undefined
  /** The key of every plain line, if there is no key separator. */
  readonly key?: Uint8Array | undefined
  /** Treats plain lines as text: surrounding white space is removed and blank lines are skipped. */
  readonly trim: boolean
  /** The encoding of text input. Undefined means UTF-8, or UTF-16 with a byte order mark. */
  readonly encoding: string | undefined
  /** All of the input is one record. */
  readonly whole?: boolean | undefined
  /** Each line is a key, and its record has no value. */
  readonly tombstone?: boolean | undefined
  readonly encoder?: InputEncoder
  /** Present if the records are to be delivered later. */
  readonly scheduler?: InputScheduler | undefined
  /** Fits the encoded records to their topic. */
  readonly fitter?: InputFitter
  /** Called when a record has been written. */
  readonly onWritten?: () => void
}

export interface InputEncoder {
  readonly parts: readonly RecordPart[]
  /** Throws `Failure` for a record that does not match the schema, after yielding the records before it. */
  encode(records: readonly InputRecord[]): AsyncIterable<readonly InputRecord[]>
}

export interface InputFitter {
  /** Throws `Failure` for a record that the topic must not get, after yielding the records before it. */
  fit(records: readonly InputRecord[]): AsyncIterable<readonly InputRecord[]>
}

interface InputEvents {
  /** Tells whether the input was interrupted, so that its end may be incomplete. */
  readonly isCut?: () => boolean
  readonly remark?: InputNoticePrinter
  /** Called when the input turns out to be JSON that spans lines. */
  readonly onDocument?: () => void
}

const CARRIAGE_RETURN = 13

/** Turns lines into records. */
interface LineReader {
  /** Takes a line without its line feed, and returns the records that it completes. Throws `Failure`. */
  take(bytes: Uint8Array): readonly ProducerRecord[]
  /** Returns any records still buffered at the end of the input. Throws `Failure`. */
  end(): readonly ProducerRecord[]
}

/** Yields the records of `input` in batches. Throws a `Failure` with the line number for invalid input. */
export async function* readInputRecords(
  input: AsyncIterable<Uint8Array>,
  format: InputFormat,
  events: InputEvents = {},
): AsyncGenerator<readonly ProducerRecord[]> {
  const { encoder, fitter } = format
  for await (const parsed of parsedRecords(input, format, events)) {
    for await (const records of encoder?.encode(parsed) ?? [parsed]) yield* fitter?.fit(records) ?? [records]
  }
}

async function* parsedRecords(
  input: AsyncIterable<Uint8Array>,
  format: InputFormat,
  { isCut, remark = () => undefined, onDocument = () => undefined }: InputEvents,
): AsyncGenerator<readonly InputRecord[]> {
  const isPlain = format.kind === undefined && !format.trim
  const split = format.whole === true ? wholeInputOf : linesOf
  const mayBeDocument =
    format.lines !== true && format.tombstone !== true && (format.formats?.value ?? 'string') === 'string'
  const documents = mayBeDocument ? new DocumentReader(format, onDocument) : undefined
  const reader: LineReader =
    format.whole === true
      ? wholeInputReader(format)
      : isPlain
        ? new PlainLines(format, documents)
        : new TextLines(format, { remark, documents })
  for await (const lines of split(isPlain ? input : convertToUtf8(input, format.encoding), isCut)) {
    const records: ProducerRecord[] = []
    try {
      // Push one by one instead of spreading, because a line may be an array of a million objects.
      for (const line of lines) for (const record of reader.take(line)) records.push(record)
    } finally {
      // Yield the preceding records even if a line is invalid.
      yield records
    }
  }
  // If the input was interrupted, the last row may be incomplete.
  if (isCut?.() !== true) yield reader.end()
}

/** Whether any line is valid in this format, once the input has begun as lines. */
export function takesAnyLine({ kind, keySeparator, trim, scheduler, whole }: InputFormat): boolean {
  return scheduler === undefined && kind === undefined && !trim && keySeparator === undefined && whole !== true
}

function wholeInputReader(format: InputFormat): LineReader {
  return {
    take(bytes) {
      if (format.trim && textOf(bytes, 1) === undefined) throw new Failure(INVALID_TEXT_MESSAGE)
      return [encodeKeyAndValueFormats(recordFromBytes(format.trim ? trimmed(bytes)! : bytes, 1, format), 1, format)]
    },
    end: () => [],
  }
}

class PlainLines implements LineReader {
  readonly #format: InputFormat
  readonly #documents: DocumentReader | undefined
  #line = 0
  /** Whether the first line is text, so that a carriage return belongs to the line ending. */
  #isText = false

  constructor(format: InputFormat, documents: DocumentReader | undefined) {
    this.#format = format
    this.#documents = documents
  }

  take(untouched: Uint8Array): readonly ProducerRecord[] {
    const line = ++this.#line
    if (line === 1) this.#isText = this.#format.lines !== true && isUtf8(untouched) && !untouched.includes(0)
    const bytes = this.#isText ? withoutTextMarks(untouched) : untouched
    if (line === 1) checkFirstSplit(bytes, 1, this.#format)
    return this.#documents?.take(bytes, line)?.map(this.#recordOf) ?? [this.#recordOf({ bytes, line })]
  }

  end(): readonly ProducerRecord[] {
    return this.#documents?.end().map(this.#recordOf) ?? []
  }

  readonly #recordOf = ({ bytes, line }: InputLine): ProducerRecord =>
    encodeKeyAndValueFormats(recordFromBytes(bytes, line, this.#format), line, this.#format)
}

/** Removes the carriage return of a Windows line ending, and a byte order mark, which concatenated files have anywhere. */
function withoutTextMarks(line: Uint8Array): Uint8Array {
  const start = line[0] === 0xef && line[1] === 0xbb && line[2] === 0xbf ? 3 : 0
  const end = line[line.length - 1] === CARRIAGE_RETURN ? line.length - 1 : line.length
  return end - start === line.length ? line : line.subarray(start, end)
}

/** Decodes a line without the input's byte order mark, or returns undefined if it is not text. */
function textOf(bytes: Uint8Array, line: number): string | undefined {
  // UTF-16 without that mark may be valid UTF-8, but has zero bytes where its first lines begin.
  if (line <= 2 && (bytes[0] === 0 || bytes[1] === 0)) return undefined
  const text = decodeValidUtf8(bytes)
  return line === 1 ? text?.replace(/^\uFEFF/, '') : text
}

class TextLines implements LineReader {
  readonly #format: InputFormat
  readonly #table: CsvRecordReader | undefined
  readonly #documents: DocumentReader | undefined
  readonly #json = new JsonObjectSplitter()
  #line = 0
  #isFirstRecord = true
  #hasTimestamps = false

  constructor(
    format: InputFormat,
    { remark, documents }: { readonly remark: InputNoticePrinter; readonly documents: DocumentReader | undefined },
  ) {
    this.#format = format
    this.#table = format.kind === 'csv' ? new CsvRecordReader(format, remark) : undefined
    this.#documents = documents
  }

  end(): readonly ProducerRecord[] {
    this.#json.end()
    return this.#table?.end() ?? this.#documents?.end().map(this.#recordOf) ?? []
  }

  take(bytes: Uint8Array): readonly ProducerRecord[] {
    const text = textOf(bytes, this.#line + 1)
    if (text === undefined) throw new Failure(`line ${this.#line + 1}: ${INVALID_TEXT_MESSAGE}`)
    // Some programs end lines with a carriage return alone.
    if (bytes.includes(CARRIAGE_RETURN)) {
      const lines = text.replace(/\r+$/, '').split('\r')
      return lines.flatMap((line) => this.#takeLine(line))
    }
    // The first line may have lost a byte order mark.
    return this.#takeLine(text, this.#line === 0 ? undefined : bytes)
  }

  #fromJson({ text, line }: JsonText): ProducerRecord {
    const record = recordFromJson(text, line, this.#format)
    const { timestampMs, copiedFrom } = record
    if (timestampMs === undefined) return record
    // Only the first timestamp is taken for a date, because a series that counts from 0 passes through those numbers.
    const isDoubtful = mayBeSeconds(timestampMs) || (!this.#hasTimestamps && mayBeDate(timestampMs))
    this.#hasTimestamps = true
    if (!isDoubtful || copiedFrom !== undefined || !/"timestamp"\s*:\s*\d/.test(text)) return record
    throw new Failure(
      `line ${line}: the timestamp ${timestampMs} would be read as milliseconds, which is in 1970; ` +
        'put seconds in quotes, and write a date as "2026-01-31"',
    )
  }

  /** `untrimmedBytes` saves encoding the text again. */
  #takeLine(untrimmed: string, untrimmedBytes?: Uint8Array): readonly ProducerRecord[] {
    this.#line++
    if (this.#table !== undefined) return this.#table.take(untrimmed, this.#line)
    // `trim` also removes byte order marks, which occur mid-stream in concatenated files.
    const text = untrimmed.trim()
    if (text === '') return []
    if (this.#format.kind === 'json') {
      return this.#json.take(text, this.#line).map((value) => this.#fromJson(value))
    }
    const [bytes, line] = [untrimmedBytes ?? Buffer.from(untrimmed), this.#line]
    if (this.#isFirstRecord) checkFirstSplit(bytes, line, this.#format)
    this.#isFirstRecord = false
    return (this.#documents?.take(bytes, line) ?? [{ bytes, line }]).map(this.#recordOf)
  }

  readonly #recordOf = ({ bytes, line }: InputLine): ProducerRecord => {
    const record = recordFromBytes(bytes, line, this.#format)
    const parts = { key: this.#format.key ?? trimmed(record.key), value: trimmed(record.value) }
    return encodeKeyAndValueFormats({ ...record, ...parts }, line, this.#format)
  }
}

/**
 * Whether a timestamp is probably in seconds: as seconds it is between 2001 and 2286, as milliseconds in early 1970.
 */
const mayBeSeconds = (timestampMs: number): boolean => timestampMs >= 1e9 && timestampMs < 1e10

/** Whether a timestamp is probably a spreadsheet's days since 1900 (2009 to 2036), or digits such as 20260131. */
const mayBeDate = (timestampMs: number): boolean => /^(?:4\d{4}|20\d\d[01]\d[0-3]\d)$/.test(String(timestampMs))

const isVisibleAscii = (byte = 0): boolean => byte > 0x20 && byte < 0x7f

function trimmed(bytes: Uint8Array | null): Uint8Array | null {
  if (bytes === null || (isVisibleAscii(bytes[0]) && isVisibleAscii(bytes[bytes.length - 1]))) return bytes
  return Buffer.from(Buffer.from(bytes).toString().trim())
}

/** Builds a record from a plain line. `line` is its number from 1, for error messages. */
export function recordFromBytes(bytes: Uint8Array, line: number, format: InputFormat): ProducerRecord {
  const { topic, partition, headers, keySeparator, key = null } = format
  if (format.tombstone === true) return { topic, partition, key: bytes, value: null, headers }
  if (keySeparator === undefined) return { topic, partition, key, value: bytes, headers }
  const at = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).indexOf(keySeparator)
  if (at < 0) throw missingSeparatorFailure(format, line)
  const valueAt = at + Buffer.byteLength(keySeparator)
  return { topic, partition, key: bytes.subarray(0, at), value: bytes.subarray(valueAt), headers }
}
