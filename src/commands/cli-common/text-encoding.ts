// Decodes text as editors, Windows and spreadsheets save it. A byte order mark names its encoding; any other encoding
// than UTF-8 must otherwise be named by the user.

import { isUtf8 } from 'node:buffer'
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js'
import { usageError } from '#foundation/base/failure.ts'

const LINE_FEED = 0x0a
const BYTE_ORDER_MARK_BYTES_MAX = 3
/** This byte never occurs in UTF-8. */
const INVALID_UTF8 = Uint8Array.of(0xff)

export const INVALID_TEXT_MESSAGE =
  'this is not UTF-8 text; save it as UTF-8, or name its encoding, as in --encoding windows-1252 or --encoding utf-16le'

/** Decodes UTF-8, or returns undefined if it is invalid. A byte order mark is kept. */
export function decodeValidUtf8(bytes: Uint8Array): string | undefined {
  if (!isUtf8(bytes)) return undefined
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString()
}

/** Decodes a whole file, and normalizes its line endings. Throws a usage error that names the first invalid line. */
export function textOfFile(bytes: Uint8Array, path: string): string {
  const { text, isValid } = decodeLines(new TextDecoder(getBOMEncoding(bytes) ?? 'utf-8', { fatal: true }), bytes, true)
  // Text has no zero bytes, whereas UTF-16 without its byte order mark may be valid UTF-8.
  const [valid = '', afterZero] = text.replaceAll(/\r\n?/g, '\n').split('\0', 2)
  if (isValid && afterZero === undefined) return valid
  throw usageError(`${path}:${valid.split('\n').length}: this is not UTF-8 text; save the file as UTF-8`)
}

/** Like `textOfFile`, for a properties file, which Java saves as Latin-1. */
export function textOfPropertiesFile(bytes: Uint8Array, path: string): string {
  const isLatin1 = getBOMEncoding(bytes) === null && !isUtf8(bytes)
  return textOfFile(isLatin1 ? Buffer.from(Buffer.from(bytes).toString('latin1')) : bytes, path)
}

/**
 * Converts a stream to UTF-8. `label` is from the WHATWG Encoding Standard, and a byte order mark overrides it. The
 * caller must check the output, which is invalid in the line in which the input is, and may keep a byte order mark.
 */
export async function* convertToUtf8(input: AsyncIterable<Uint8Array>, label = 'utf-8'): AsyncGenerator<Uint8Array> {
  const named = encodingOf(label)
  let decoder: TextDecoder | undefined
  for await (const chunk of withWholeByteOrderMark(input)) {
    decoder ??= new TextDecoder(getBOMEncoding(chunk) ?? named, { fatal: true })
    if (decoder.encoding === 'utf-8') {
      yield chunk
      continue
    }
    const { text, isValid } = decodeLines(decoder, chunk, false)
    yield Buffer.from(text)
    if (!isValid) return yield INVALID_UTF8
  }
  if (decoder !== undefined && !decodeLines(decoder, new Uint8Array(), true).isValid) yield INVALID_UTF8
}

function encodingOf(label: string): string {
  try {
    return new TextDecoder(label).encoding
  } catch {
    throw usageError(
      `--encoding: unknown encoding ${label}; supported are utf-8, utf-16le, windows-1252, iso-8859-2, shift_jis and others`,
    )
  }
}

/** Joins the first chunks of a pipe until they hold a byte order mark, if there is one. */
async function* withWholeByteOrderMark(input: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let head: Uint8Array | undefined = new Uint8Array()
  for await (const chunk of input) {
    const bytes: Uint8Array = head === undefined ? chunk : Buffer.concat([head, chunk])
    head =
      head !== undefined && bytes.length < BYTE_ORDER_MARK_BYTES_MAX && !bytes.includes(LINE_FEED) ? bytes : undefined
    if (head === undefined) yield bytes
  }
  if (head !== undefined) yield head
}

/** Returns the text before the first invalid line. It decodes line by line, because a decoder's error has no position. */
function decodeLines(decoder: TextDecoder, bytes: Uint8Array, isLast: boolean): { text: string; isValid: boolean } {
  let text = ''
  try {
    for (let from = 0, to = 0; from < bytes.length; from = to) {
      to = bytes.indexOf(LINE_FEED, from) + 1 || bytes.length
      // The second byte of a line feed in UTF-16LE.
      if (bytes[to] === 0) to++
      text += decoder.decode(bytes.subarray(from, to), { stream: true })
    }
    return { text: isLast ? text + decoder.decode() : text, isValid: true }
  } catch (error) {
    if (!(error instanceof TypeError)) throw error
    return { text, isValid: false }
  }
}
