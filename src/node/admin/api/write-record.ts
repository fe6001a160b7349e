// Writes the records of pages and tails as JSON, straight from their batches. The result equals the text of `recordJson`.

import type { JsonWriter } from '#foundation/base/text/json-writer.ts'
import type { Codec } from '#foundation/records/codecs.ts'
import type { RecordCursor } from '#foundation/records/record-cursor.ts'
import type { DecodedFields } from './record-decoding.ts'
import { headerKeyJson } from './record-json.ts'
import type { RecordRef } from './record-ref.ts'

const [COMMA, CLOSING_BRACE] = [0x2c, 0x7d]
const PARTITION = Buffer.from('{"partition":')
const OFFSET = Buffer.from(',"offset":')
const TIMESTAMP = Buffer.from(',"timestampMs":')
const HEADERS = Buffer.from(',"headers":[')
const HEADER_KEY = Buffer.from('{"key":')
const VALUE_BYTES = Buffer.from(',"valueBytes":')

/** How a key or value begins, in each of its forms. */
type PartStarts = Readonly<Record<'null' | 'text' | 'base64', Uint8Array>>

const startsOf = (name: string): PartStarts => ({
  null: Buffer.from(`,"${name}":null`),
  text: Buffer.from(`,"${name}":{"text":`),
  base64: Buffer.from(`,"${name}":{"base64":`),
})
const [KEY, VALUE] = [startsOf('key'), startsOf('value')]

const afterHeaders = (codec: Codec): Uint8Array => Buffer.from(`],"compression":"${codec}","keyBytes":`)
const AFTER_HEADERS: Readonly<Record<Codec, Uint8Array>> = {
  none: afterHeaders('none'),
  gzip: afterHeaders('gzip'),
  snappy: afterHeaders('snappy'),
  lz4: afterHeaders('lz4'),
  zstd: afterHeaders('zstd'),
}

export function writeRecordJson(out: JsonWriter, record: RecordRef, decoded?: DecodedFields): void {
  const { partition, compression } = record.batch
  const { cursor } = record.reader()
  out.raw(PARTITION)
  out.integer(partition)
  out.raw(OFFSET)
  out.integer(record.offset)
  out.raw(TIMESTAMP)
  out.integer(record.timestampMs)
  if (Math.abs(record.timestampMs) === Number.MAX_SAFE_INTEGER) {
    const { exactTimestamp } = record.decode()
    if (exactTimestamp !== undefined) out.rawText(`,"exactTimestamp":"${exactTimestamp}"`)
  }
  writePart(out, KEY, cursor.bytes, cursor.keyAt, cursor.keyBytes)
  writePart(out, VALUE, cursor.bytes, cursor.valueAt, cursor.valueBytes)
  out.raw(HEADERS)
  if (cursor.headerCount > 0) writeHeaders(out, cursor)
  out.raw(AFTER_HEADERS[compression])
  out.integer(Math.max(0, cursor.keyBytes))
  out.raw(VALUE_BYTES)
  out.integer(Math.max(0, cursor.valueBytes))
  if (decoded?.keyDecoded !== undefined) out.rawText(`,"keyDecoded":${JSON.stringify(decoded.keyDecoded)}`)
  if (decoded?.valueDecoded !== undefined) out.rawText(`,"valueDecoded":${JSON.stringify(decoded.valueDecoded)}`)
  out.byte(CLOSING_BRACE)
}

/** A negative length is a null. */
function writePart(out: JsonWriter, starts: PartStarts, bytes: Uint8Array, at: number, length: number): void {
  if (length < 0) return out.raw(starts.null)
  out.raw(starts.text)
  if (!out.tryString(bytes, at, at + length)) {
    out.length -= starts.text.length
    out.raw(starts.base64)
    out.base64(bytes, at, at + length)
  }
  out.byte(CLOSING_BRACE)
}

function writeHeaders(out: JsonWriter, cursor: RecordCursor): void {
  const { bytes } = cursor
  let parts = 0
  cursor.visitHeaders((at, length) => {
    if (parts++ % 2 === 1) {
      writePart(out, VALUE, bytes, at, length)
      return out.byte(CLOSING_BRACE)
    }
    if (parts > 1) out.byte(COMMA)
    out.raw(HEADER_KEY)
    if (out.tryString(bytes, at, at + length)) return
    out.length -= HEADER_KEY.length
    out.rawText(JSON.stringify(headerKeyJson(bytes.subarray(at, at + length))).slice(0, -1))
  })
}
