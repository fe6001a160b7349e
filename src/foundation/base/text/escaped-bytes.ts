// Shows bytes as text without replacing any: a decoder would turn all invalid bytes into the same U+FFFD.

const DECODER = new TextDecoder('utf-8', { ignoreBOM: true })

/** One well-formed UTF-8 sequence of several bytes, or else one byte that is not ASCII. */
const SEQUENCE =
  /([\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f])[\x80-\xbf]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2})|[\x80-\xff]/g

/** Decodes UTF-8, and writes each byte that is not valid in it as `\xNN`. */
export function textWithEscapedBytes(bytes: Uint8Array): string {
  const text = DECODER.decode(bytes)
  if (!text.includes('\ufffd')) return text
  return Array.from(bytes, (byte) => String.fromCharCode(byte))
    .join('')
    .replace(SEQUENCE, (found, valid: string | undefined, at: number) =>
      valid === undefined ? `\\x${bytes[at]!.toString(16)}` : DECODER.decode(bytes.subarray(at, at + found.length)),
    )
}
