// Shows bytes as text without replacing any: a decoder would turn all invalid bytes into the same U+FFFD.

const DECODER = new TextDecoder('utf-8', { ignoreBOM: true })

const TAIL = String.raw`[\x80-\xbf]`
const WELL_FORMED = [
  String.raw`[\xc2-\xdf]${TAIL}`,
  String.raw`(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef]${TAIL}|\xed[\x80-\x9f])${TAIL}`,
  String.raw`(?:\xf0[\x90-\xbf]|[\xf1-\xf3]${TAIL}|\xf4[\x80-\x8f])${TAIL}{2}`,
].join('|')
/** One UTF-8 sequence of several bytes, or else one byte that is not ASCII. */
const SEQUENCE = new RegExp(String.raw`(${WELL_FORMED})|[\x80-\xff]`, 'g')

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
