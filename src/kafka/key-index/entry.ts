// An entry of a key index: a key's digest, and the offset of its latest record. Entries lie side by side in an
// `Int32Array`, in memory as on disk, so everything here is part of the stored format of runs.

import { digestKey, KEY_DIGEST_WORDS } from '#foundation/records/key-digest.ts'

/** The digest, the low half of the offset, and its high half with the tombstone flag. */
export const INDEX_ENTRY_WORDS = KEY_DIGEST_WORDS + 2
const OFFSET_LOW = KEY_DIGEST_WORDS
const OFFSET_HIGH = KEY_DIGEST_WORDS + 1
const TOMBSTONE_BIT = 1 << 30
const TWO_32 = 2 ** 32

/** MurmurHash3's finalizer, a bijection in which every bit affects all others. */
export function mixWord(word: number): number {
  word = Math.imul(word ^ (word >>> 16), 0x85eb_ca6b)
  word = Math.imul(word ^ (word >>> 13), 0xc2b2_ae35)
  return word ^ (word >>> 16)
}

/** A hash of the digest's words after the first. */
export const hashOfDigestTail = (words: Int32Array, at: number): number =>
  mixWord(words[at + 1]! ^ mixWord(words[at + 2]! ^ mixWord(words[at + 3]!)))

/**
 * Writes the key's digest to the start of `words`. It is compaction's digest with the first word reversibly mixed, so
 * that this word alone nearly always decides the order of two digests.
 */
export function writeIndexDigest(key: Uint8Array, words: Int32Array): void {
  digestKey(key, words)
  words[0] = mixWord(words[0]! ^ hashOfDigestTail(words, 0))
}

export function indexDigestOf(key: Uint8Array): Int32Array {
  const digest = new Int32Array(KEY_DIGEST_WORDS)
  writeIndexDigest(key, digest)
  return digest
}

export function compareDigests(a: Int32Array, aAt: number, b: Int32Array, bAt: number): number {
  for (let i = 0; i < KEY_DIGEST_WORDS; i++) if (a[aAt + i] !== b[bAt + i]) return a[aAt + i]! < b[bAt + i]! ? -1 : 1
  return 0
}

/** Among `count` sorted digests that are `stride` words apart, the index of the last one at or below `digest`, or -1. */
export function floorDigestIndex(words: Int32Array, stride: number, count: number, digest: Int32Array): number {
  let low = 0
  let high = count
  while (low < high) {
    const middle = (low + high) >>> 1
    if (compareDigests(words, middle * stride, digest, 0) <= 0) low = middle + 1
    else high = middle
  }
  return low - 1
}

export function setEntryOffset(words: Int32Array, at: number, offset: number, isTombstone: boolean): void {
  words[at + OFFSET_LOW] = offset
  words[at + OFFSET_HIGH] = Math.floor(offset / TWO_32) | (isTombstone ? TOMBSTONE_BIT : 0)
}

export const entryOffsetAt = (words: Int32Array, at: number): number =>
  (words[at + OFFSET_HIGH]! & ~TOMBSTONE_BIT) * TWO_32 + (words[at + OFFSET_LOW]! >>> 0)

export const isTombstoneEntryAt = (words: Int32Array, at: number): boolean =>
  (words[at + OFFSET_HIGH]! & TOMBSTONE_BIT) !== 0

export function copyIndexEntry(source: Int32Array, from: number, target: Int32Array, to: number): void {
  for (let i = 0; i < INDEX_ENTRY_WORDS; i++) target[to + i] = source[from + i]!
}
