// Records as JSON: text where the bytes are text, else base64.

import { tryDecodeUtf8 } from '../../base/try-parse.ts'
import type { RecordHeader } from '../../records/record-cursor.ts'
import { ApiError } from '../errors.ts'
import type { OperationResponse } from './operation.ts'
import type { recordOperations } from './operations/records.ts'
import type { MatchedRecord } from './record-scan.ts'

export type RecordJson = OperationResponse<(typeof recordOperations)['records']>['records'][number]

export function recordJson(record: MatchedRecord): RecordJson {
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

function headerKeyJson(bytes: Uint8Array): { readonly key: string; readonly keyBase64?: string } {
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

/** Converts a request's key, value or header value from text or base64 to bytes. Throws ApiError. */
export function decodeRequestBytes(
  text: string | null | undefined,
  { base64, field }: { readonly base64: boolean; readonly field: string },
): Uint8Array | null {
  if (text === null || text === undefined) return null
  if (!base64) return utf8Of(text, field)
  const bytes = Buffer.from(text, 'base64')
  if (bytes.toString('base64').replace(/=+$/, '') === text.replace(/=+$/, '')) return bytes
  throw new ApiError('BAD_REQUEST', `${field}: this is not base64`)
}

function utf8Of(text: string, field: string): Uint8Array {
  if (text.isWellFormed()) return Buffer.from(text, 'utf8')
  throw new ApiError('BAD_REQUEST', `${field}: this is not well-formed Unicode`)
}

export function decodeRequestRecordHeaders(
  headers: readonly { readonly key: string; readonly value: string | null }[],
  base64: boolean,
): RecordHeader[] {
  return headers.map(({ key, value }, i) => ({
    key: utf8Of(key, `headers.${i}.key`),
    value: decodeRequestBytes(value, { base64, field: `headers.${i}.value` }),
  }))
}
