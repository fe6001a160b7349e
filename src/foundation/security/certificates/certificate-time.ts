// Parses the times of a certificate's validity.

import { X509Certificate } from 'node:crypto'
import { parsePointInTime } from '#foundation/base/text/point-in-time.ts'

const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec']

/**
 * `text` is in OpenSSL's format, such as `Sep  3 21:40:37 2031 GMT`. Returns milliseconds since 1970, or undefined
 * if it has none.
 */
export function certificateTimeMs(text: string): number | undefined {
  const [month = '', day = '', time, year] = text.split(/ +/)
  const padded = (number: number | string): string => String(number).padStart(2, '0')
  const date = `${year}-${padded(MONTHS.indexOf(month) + 1)}-${padded(day)}T${time}Z`
  const found = parsePointInTime(date, { nowMs: undefined, offsetMs: () => 0 })
  return found.ok ? found.timeMs : undefined
}

/** The first time at which the certificate, in DER, is not valid any more. Its validity includes its last second. */
export function validityEndMs(certificate: Uint8Array): number {
  return (certificateTimeMs(new X509Certificate(certificate).validTo) ?? -Infinity) + 1_000
}
