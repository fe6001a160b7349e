// Reduces record keys to 16-byte digests, as Kafka's cleaner does, so that millions of keys fit in memory during compaction. A key of
// up to 15 bytes is stored as is, and a longer one as a prefix of its SHA-256, for which finding a collision is infeasible.

import { hash } from 'node:crypto'

export const KEY_DIGEST_WORDS = 4
const EXACT_BYTES_MAX = 15
/** Marks a hashed key in the digest's last byte, which otherwise holds the key's length. */
const HASHED = 0xff
const HASH = Buffer.alloc(KEY_DIGEST_WORDS * 4)

/** Writes the key's digest into the first `KEY_DIGEST_WORDS` of `words`. */
export function digestKey(key: Uint8Array, words: Int32Array): void {
  const isExact = key.length <= EXACT_BYTES_MAX
  // A string is much cheaper than a buffer with memory of its own.
  if (!isExact) HASH.write(hash('sha256', key, 'binary'), 'binary')
  const source = isExact ? key : HASH
  const last = isExact ? key.length : HASHED
  for (let word = 0; word < KEY_DIGEST_WORDS; word++) {
    const at = word * 4
    // A read beyond the key's end yields undefined, which the bit operations turn into 0.
    const high = word === KEY_DIGEST_WORDS - 1 ? last : source[at + 3]!
    words[word] = source[at]! | (source[at + 1]! << 8) | (source[at + 2]! << 16) | (high << 24)
  }
}
