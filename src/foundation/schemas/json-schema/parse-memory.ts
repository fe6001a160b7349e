// Estimates the memory that parsing a JSON payload takes. Nothing can interrupt `JSON.parse`, not even the end of its
// thread, and it takes up to 50 times the text's size. So a heap limit has to be applied beforehand.

import { isAscii } from 'node:buffer'

const code = (char: string): number => char.charCodeAt(0)
const [QUOTE, BACKSLASH] = [code('"'), code('\\')]

/** By the character that announces it: an object or an array, a member's name, and a further item or member. */
const STRUCTURE_BYTES = new Uint8Array(256)
STRUCTURE_BYTES[code('{')] = 64
STRUCTURE_BYTES[code('[')] = 56
STRUCTURE_BYTES[code(':')] = 56
STRUCTURE_BYTES[code(',')] = 24
const BYTES_PER_BYTE_MAX = 4 + Math.max(...STRUCTURE_BYTES)

/** The payload need not be valid JSON. One that is too short to exceed `bytesMax` is not read. */
export function parsesWithin(payload: Uint8Array, bytesMax: number): boolean {
  const { length } = payload
  if (length * BYTES_PER_BYTE_MAX <= bytesMax) return true
  // The text, and the strings that are copied from it. Beyond ASCII, each character can take two bytes.
  let bytes = length * (isAscii(payload) ? 2 : 4)
  for (let at = 0; at < length && bytes <= bytesMax; at++) {
    const char = payload[at]!
    if (char !== QUOTE) bytes += STRUCTURE_BYTES[char]!
    else for (at++; at < length && payload[at] !== QUOTE; at++) if (payload[at] === BACKSLASH) at++
  }
  return bytes <= bytesMax
}
