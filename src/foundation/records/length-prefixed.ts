// Joins the fields of a record for hashing. Stored hashes depend on these bytes, so they must never change.

const LENGTH_BYTES = 4

/** No other list of parts gives the same bytes. */
export function lengthPrefixed(parts: readonly (Uint8Array | null)[]): Uint8Array {
  const bytes = Buffer.allocUnsafe(parts.reduce((sum, part) => sum + LENGTH_BYTES + (part?.length ?? 0), 0))
  let at = 0
  for (const part of parts) {
    at = bytes.writeInt32BE(part?.length ?? -1, at)
    if (part === null) continue
    bytes.set(part, at)
    at += part.length
  }
  return bytes
}
