// Synchronous, pure HMAC-SHA256 (RFC 2104), for the inter-node handshake, tokens and S3 signatures.

import { createHmac, timingSafeEqual } from 'node:crypto'

/** Returns the HMAC-SHA256 of the concatenated parts. The caller must delimit the parts if their boundaries matter. */
export function hmacSha256(key: Uint8Array, parts: readonly Uint8Array[]): Uint8Array {
  // A string key is three times as fast: `createHmac` throws and catches two errors to learn that bytes are no key
  // object.
  const hmac = createHmac('sha256', Buffer.from(key).toString('hex'), { encoding: 'hex' })
  for (const part of parts) hmac.update(part)
  return new Uint8Array(hmac.digest())
}

/** Compares two MACs in constant time. */
export function equalMacs(a: Uint8Array, b: Uint8Array): boolean {
  return a.byteLength === b.byteLength && timingSafeEqual(a, b)
}
