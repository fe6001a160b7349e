// Converts UUIDs between 16 bytes on the wire and Kafka's text form, 22 characters of URL-safe base64. Nearly all are
// the same few topic ids, so recent conversions are cached. A cache hit also returns the identical string, which speeds
// up map lookups. The cache has no other observable effect.

const UUID_TEXT = /^[A-Za-z0-9_-]{22}$/
const CACHED_UUIDS_MAX = 1024

interface CachedUuid {
  readonly text: string
  readonly bytes: Buffer
}

/** It avoids `Buffer.from`, whose result would keep a whole slab of Node's buffer pool alive for each entry. */
class UuidCache {
  /** Indexed by the UUID's last ten bits, which are random. */
  readonly #byBytes: (CachedUuid | undefined)[] = Array.from({ length: CACHED_UUIDS_MAX })
  readonly #byText = new Map<string, Buffer>()

  text(bytes: Buffer, at: number): string {
    const slot = ((bytes[at + 14]! << 8) | bytes[at + 15]!) % CACHED_UUIDS_MAX
    const kept = this.#byBytes[slot]
    if (kept !== undefined && isAt(kept.bytes, bytes, at)) return kept.text
    const own = Buffer.alloc(16, bytes.subarray(at, at + 16))
    const text = own.toString('base64url')
    this.#byBytes[slot] = { text, bytes: own }
    return text
  }

  bytes(text: string): Buffer | undefined {
    const kept = this.#byText.get(text)
    if (kept !== undefined) return kept
    if (!UUID_TEXT.test(text)) return undefined
    const bytes = Buffer.alloc(16, text, 'base64url')
    if (this.#byText.size === CACHED_UUIDS_MAX) this.#byText.clear()
    this.#byText.set(text, bytes)
    return bytes
  }
}

const uuidCache = new UuidCache()

export function uuidText(bytes: Buffer, at: number): string {
  return uuidCache.text(bytes, at)
}

/** Returns undefined if the text is not a UUID. The returned buffer is shared and must not be modified. */
export function uuidBytes(text: string): Buffer | undefined {
  return uuidCache.bytes(text)
}

function isAt(known: Buffer, bytes: Buffer, at: number): boolean {
  for (let i = 15; i >= 0; i--) if (known[i] !== bytes[at + i]) return false
  return true
}
