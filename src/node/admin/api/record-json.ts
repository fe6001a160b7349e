// Records as JSON: text where the bytes are text, else base64.

import { tryDecodeUtf8 } from '#foundation/base/try-parse.ts'
import type { Codec } from '#foundation/records/codecs.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import type { RecordHeader } from '#foundation/records/record-cursor.ts'
import { ApiError } from '../errors.ts'
import type { OperationResponse } from './operation.ts'
import type { recordOperations } from './operations/records.ts'

export type RecordJson = OperationResponse<(typeof recordOperations)['records']>['records'][number]

/** `writeRecordJson` writes the same form from a batch. */
export function recordJson(
  record: LogRecord & { readonly partition: number; readonly compression: Codec },
): RecordJson {
  const { partition, offset, timestampMs, key, value, headers, compression } = record
  return {
    partition,
    offset,
    timestampMs,
    ...(record.exactTimestamp !== undefined && { exactTimestamp: String(record.exactTimestamp) }),
    key: bytesJson(key),
    value: bytesJson(value),
    headers: headers.map((header) => ({ ...headerKeyJson(header.key), value: bytesJson(header.value) })),
    compression,
    keyBytes: key?.length ?? 0,
    valueBytes: value?.length ?? 0,
  }
}

export function headerKeyJson(bytes: Uint8Array): { readonly key: string; readonly keyBase64?: string } {
  const key = tryDecodeUtf8(bytes)
  if (key !== undefined) return { key }
  const buffer = Buffer.from(bytes)
  return { key: buffer.toString('utf8'), keyBase64: buffer.toString('base64') }
}

/** Matches control characters other than tab, line feed and carriage return. */
const CONTROL = /[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f]/

export function bytesJson(bytes: Uint8Array | null): RecordJson['value'] {
  if (bytes === null) return null
  const text = plainTextOf(bytes)
  if (text !== undefined) return { text }
  return { base64: Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64') }
}

/** Returns undefined if the bytes are binary. */
export function plainTextOf(bytes: Uint8Array): string | undefined {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString()
  if (CONTROL.test(text)) return undefined
  // A replacement character may come from invalid UTF-8 or be part of valid text, so decode strictly to tell which.
  return text.includes('\ufffd') ? tryDecodeUtf8(bytes) : text
}

/** A key, value or header value of a request. A plain string is text, unless the request says that it is base64. */
export type RequestBytes = string | { readonly text: string } | { readonly base64: string } | null

/** Throws ApiError. */
export function decodeRequestBytes(
  content: RequestBytes | undefined,
  { base64, field }: { readonly base64: boolean; readonly field: string },
): Uint8Array | null {
  if (content === null || content === undefined) return null
  if (typeof content === 'string') return base64 ? bytesOfBase64(content, field) : utf8Of(content, field)
  return 'text' in content ? utf8Of(content.text, field) : bytesOfBase64(content.base64, field)
}

function bytesOfBase64(text: string, field: string): Uint8Array {
  const bytes = Buffer.from(text, 'base64')
  const canonical = bytes.toString('base64')
  const digits = Math.ceil((bytes.length * 4) / 3)
  if (text.startsWith(canonical.slice(0, digits)) && /^=*$/.test(text.slice(digits))) return bytes
  throw new ApiError('BAD_REQUEST', `${field}: this is not base64`)
}

function utf8Of(text: string, field: string): Uint8Array {
  if (text.isWellFormed()) return Buffer.from(text, 'utf8')
  throw new ApiError('BAD_REQUEST', `${field}: this is not well-formed Unicode`)
}

export interface RequestRecordHeader {
  readonly key: string
  readonly keyBase64?: string | undefined
  readonly value: RequestBytes
}

export function decodeRequestRecordHeaders(headers: readonly RequestRecordHeader[], base64: boolean): RecordHeader[] {
  return headers.map(({ key, keyBase64, value }, i) => ({
    key: keyBase64 === undefined ? utf8Of(key, `headers.${i}.key`) : bytesOfBase64(keyBase64, `headers.${i}.keyBase64`),
    value: decodeRequestBytes(value, { base64, field: `headers.${i}.value` }),
  }))
}
