// The record at which a scan stands. One object serves all records of a batch, so nothing may keep it. The scan reads
// the batch in place through `cursor`; `key`, `value` and `headers` allocate.

import { partAt, type RecordReader } from '#foundation/records/read.ts'
import type { RecordCursor, RecordHeader } from '#foundation/records/record-cursor.ts'
import type { UndecodedRecord } from '#foundation/schemas/records/framing.ts'
import type { RecordPosition } from './messages.ts'
import { wordsOf } from './words.ts'

const NO_HEADERS: readonly RecordHeader[] = []

export class CurrentRecord implements UndecodedRecord {
  readonly topic: string
  readonly partition: number
  readonly cursor: RecordCursor
  /** A view of the cursor's bytes. */
  readonly words: DataView
  readonly #reader: RecordReader
  /** For each header, the position and length of its key and then of its value. */
  readonly #headerParts: number[] = []
  #headerPartCount = 0
  /** The position of the headers in `#headerParts`. */
  #headersAt = -1
  readonly #addHeaderPart = (at: number, length: number): void => {
    this.#headerParts[this.#headerPartCount++] = at
    this.#headerParts[this.#headerPartCount++] = length
  }

  /** It follows the reader. */
  constructor(topic: string, partition: number, reader: RecordReader) {
    this.topic = topic
    this.partition = partition
    this.cursor = reader.cursor
    this.words = wordsOf(reader.cursor.bytes)
    this.#reader = reader
  }

  get offset(): number {
    return this.#reader.offset
  }

  /** In milliseconds, or -1 if there is none. */
  get timestamp(): number | bigint {
    const { timestampMs } = this.#reader
    if (Math.abs(timestampMs) < Number.MAX_SAFE_INTEGER) return timestampMs
    return this.#reader.record(false).exactTimestamp ?? timestampMs
  }

  get key(): Uint8Array | null {
    return partAt(this.cursor.bytes, this.cursor.keyAt, this.cursor.keyBytes)
  }

  get value(): Uint8Array | null {
    return partAt(this.cursor.bytes, this.cursor.valueAt, this.cursor.valueBytes)
  }

  get headers(): readonly RecordHeader[] {
    return this.cursor.headerCount === 0 ? NO_HEADERS : this.cursor.headers()
  }

  /**
   * Returns four numbers for each of the `cursor.headerCount` headers: the position and length of its key, and those of
   * its value. A null has a negative length.
   */
  headerParts(): readonly number[] {
    if (this.#headersAt !== this.cursor.headersAt) {
      this.#headersAt = this.cursor.headersAt
      this.#headerPartCount = 0
      this.cursor.visitHeaders(this.#addHeaderPart)
    }
    return this.#headerParts
  }

  position(): RecordPosition {
    return { topic: this.topic, partition: this.partition, offset: this.offset }
  }
}
