// Validates the strings within a record.

import { isUtf8 } from 'node:buffer'

/** Below this length, a loop over ASCII is faster than a call into native code. */
const SHORT_BYTES_MAX = 96

export const NOT_UTF8 = 'the string is not valid UTF-8'

export function isUtf8Range(bytes: Uint8Array, start: number, end: number): boolean {
  let at = start
  if (end - start <= SHORT_BYTES_MAX) while (at < end && bytes[at]! < 0x80) at++
  return at === end || isUtf8(bytes.subarray(at, end))
}
