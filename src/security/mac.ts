// Synchronous, pure HMAC-SHA256 (RFC 2104), for the inter-node handshake and for tokens.

import { createHmac, timingSafeEqual } from 'node:crypto'

export const MAC_BYTES = 32

/** Returns the HMAC-SHA256 of the concatenated parts. The caller must delimit the parts if their boundaries matter. */
export function hmacSha256(key: Uint8Array, parts: readonly Uint8Array[]): Uint8Array {
  const hmac = createHmac('sha256', key)
  for (const part of parts) hmac.update(part)
  return new Uint8Array(hmac.digest())
}

/** Compares two MACs in constant time. */
export function equalMacs(a: Uint8Array, b: Uint8Array): boolean {
  return a.byteLength === b.byteLength && timingSafeEqual(a, b)
}
