// Lets loops over bytes take four of them at a time. A word is such a group, read in little-endian order.

/** The highest bit of each byte of a word. */
export const HIGH_BITS = 0x80808080 | 0

export const wordsOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
