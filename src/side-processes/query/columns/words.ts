// Lets loops over bytes take four of them at a time. A word is such a group, read in little-endian order.

/** The highest bit of each byte of a word. */
export const HIGH_BITS = 0x80808080 | 0

let lastBytes: Uint8Array | undefined
let lastWords: DataView

/** The records of a batch share their bytes, so the last view is kept. */
export function wordsOf(bytes: Uint8Array): DataView {
  if (bytes !== lastBytes) {
    lastBytes = bytes
    lastWords = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  }
  return lastWords
}

/** Has a bit of `HIGH_BITS` for the word's first backslash, and none for the bytes before it. */
export const backslashBits = (word: number): number => ((word ^ 0x5c5c5c5c) - 0x01010101) & ~word

/** Likewise for the first byte below a space. */
export const controlBits = (word: number): number => (word - 0x20202020) & ~word
