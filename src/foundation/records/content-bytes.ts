// The size of a record's content, for limits and quotas.

import type { RecordHeader } from './record-cursor.ts'

/** The bytes of the key, the value and the headers, without any framing. */
export function contentBytes(record: {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers?: readonly RecordHeader[]
}): number {
  let bytes = (record.key?.length ?? 0) + (record.value?.length ?? 0)
  if (record.headers === undefined || record.headers.length === 0) return bytes
  for (const { key, value } of record.headers) bytes += key.length + (value?.length ?? 0)
  return bytes
}
