// Lets loops over bytes take four of them at a time. A word is such a group, read in little-endian order.

/** The highest bit of each byte of a word. */
export const HIGH_BITS = 0x80808080 | 0

export const wordsOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length)

/** Has a bit of `HIGH_BITS` for the word's first backslash, and none for the bytes before it. */
export const backslashBits = (word: number): number => ((word ^ 0x5c5c5c5c) - 0x01010101) & ~word

/** Likewise for the first byte below a space. */
export const controlBits = (word: number): number => (word - 0x20202020) & ~word
