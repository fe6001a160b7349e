// Converts text, as editors, Windows and spreadsheets save it, to UTF-8 without a byte order mark. UTF-16 is detected
// from the first bytes. A single-byte encoding (Latin-1) cannot be detected and must be named. Callers reject output
// that is not valid UTF-8.

import { isUtf8 } from 'node:buffer'
import { TextDecoder } from 'node:util'
import { usageError } from '#foundation/base/failure.ts'

/** Marks invalid input in the output. This byte never occurs in UTF-8. */
const INVALID_MARKER = Uint8Array.of(0xff)
const NO_BYTES = new Uint8Array(0)

interface Decoder {
  /** The encoding's name in the WHATWG Encoding Standard. */
  readonly encoding: string
  /** Returns UTF-8, with `INVALID_MARKER` in place of invalid input. */
  push(chunk: Uint8Array): Uint8Array
  end(): Uint8Array
}

/** A streaming converter to UTF-8. Chunks may end in the middle of a character. */
export class TextConverter {
  /** The first bytes, buffered until the encoding is known. Undefined afterwards. */
  #head: Uint8Array | undefined = NO_BYTES
  /** Undefined if the input is assumed to be UTF-8 and passed through unchanged. */
  #decoder: Decoder | undefined

  /** `encoding` is a WHATWG Encoding Standard label. A byte order mark in the input overrides it. */
  constructor(encoding?: string) {
    this.#decoder = encoding === undefined ? undefined : decoderOf(encoding)
  }

  /** The encoding's name, for error messages. */
  get encoding(): string {
    return (this.#decoder?.encoding ?? 'utf-8').toUpperCase()
  }

  push(chunk: Uint8Array): Uint8Array {
    if (this.#head === undefined) return this.#convert(chunk)
    const head = this.#head.length === 0 ? chunk : Buffer.concat([this.#head, chunk])
    if (isUndecided(head)) {
      this.#head = head
      return NO_BYTES
    }
    return this.#begin(head)
  }

  /** Returns any bytes still buffered at the end of the input. */
  end(): Uint8Array {
    const rest = this.#head === undefined ? NO_BYTES : this.#begin(this.#head)
    return this.#decoder === undefined ? rest : Buffer.concat([rest, this.#decoder.end()])
  }

  #begin(head: Uint8Array): Uint8Array {
    this.#head = undefined
    const seen = encodingOf(head)
    if (seen !== undefined) this.#decoder = decoderOf(seen)
    return this.#convert(seen === 'utf-8' ? head.subarray(3) : head)
  }

  #convert(chunk: Uint8Array): Uint8Array {
    return this.#decoder === undefined ? chunk : this.#decoder.push(chunk)
  }
}

export async function* convertToUtf8(
  input: AsyncIterable<Uint8Array>,
  converter: TextConverter,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of input) yield converter.push(chunk)
  yield converter.end()
}

/** Decodes UTF-8, or returns undefined if it is invalid. A byte order mark is kept. */
export function decodeValidUtf8(bytes: Uint8Array): string | undefined {
  if (!isUtf8(bytes)) return undefined
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString()
}

/**
 * Decodes a whole file, removes its byte order mark and normalizes line endings. Returns undefined if it is not valid
 * text.
 */
export function tryDecodeTextFile(bytes: Uint8Array): string | undefined {
  return decodeValidUtf8(savedAsUtf8(bytes, new TextConverter()))?.replaceAll(/\r\n?/g, '\n')
}

/** Like `tryDecodeTextFile`, but throws a usage error that names the first invalid line. */
export function textOfFile(bytes: Uint8Array, path: string): string {
  const text = tryDecodeTextFile(bytes)
  if (text !== undefined) return text
  const converter = new TextConverter()
  const lines = savedAsUtf8(bytes, converter).toString('latin1').split('\n')
  const at = lines.findIndex((line) => decodeValidUtf8(Buffer.from(line, 'latin1')) === undefined)
  throw usageError(`${path}:${at + 1}: this is not ${converter.encoding} text; save the file as UTF-8`)
}

const savedAsUtf8 = (bytes: Uint8Array, converter: TextConverter): Buffer =>
  Buffer.concat([converter.push(bytes), converter.end()])

export function invalidTextMessage(bytes: Uint8Array, encoding: string): string {
  if (encoding !== 'UTF-8') return `this is not ${encoding}, the encoding that the input appears to use`
  const guess = new TextDecoder('windows-1252').decode(bytes)
  const [cell = ''] = /[^"{}:,;\t]{0,20}[^\0-\x7f][^"{}:,;\t]{0,20}/.exec(guess) ?? []
  const shown = cell.trim()
  return (
    `this is not UTF-8 text. If the intended text is ${JSON.stringify(shown)}, add --encoding windows-1252 ` +
    '(Latin-1, as spreadsheets and old programs save it); otherwise save it as UTF-8'
  )
}

/** Returns undefined for UTF-8, which needs no decoder. */
function decoderOf(label: string): Decoder | undefined {
  let decoder: TextDecoder
  try {
    decoder = new TextDecoder(label)
  } catch {
    throw usageError(
      `--encoding: unknown encoding ${label}; supported are utf-8, utf-16le, windows-1252, iso-8859-2, shift_jis and others`,
    )
  }
  const { encoding } = decoder
  if (encoding === 'utf-8') return undefined
  if (encoding === 'utf-16le' || encoding === 'utf-16be') return new Utf16(encoding)
  // Legacy encodings cannot encode U+FFFD, so it always marks invalid input.
  return {
    encoding,
    push: (chunk) => encode(decoder.decode(chunk, { stream: true }), /\uFFFD/),
    end: () => encode(decoder.decode(), /\uFFFD/),
  }
}

/** Decodes UTF-16 by hand, because TextDecoder cannot distinguish a literal U+FFFD from an unpaired surrogate. */
class Utf16 implements Decoder {
  readonly encoding: 'utf-16le' | 'utf-16be'
  #begun = false
  /** The bytes of an incomplete character at the end of the last chunk. */
  #rest: Uint8Array = NO_BYTES

  constructor(encoding: 'utf-16le' | 'utf-16be') {
    this.encoding = encoding
  }

  push(chunk: Uint8Array): Uint8Array {
    const all = Buffer.concat([this.#rest, chunk])
    let length = all.length - (all.length % 2)
    const units = Buffer.from(all.subarray(0, length))
    if (this.encoding === 'utf-16be') units.swap16()
    if (length > 0 && (units.readUInt16LE(length - 2) & 0xfc00) === 0xd800) length -= 2
    this.#rest = all.subarray(length)
    const text = units.toString('utf16le', 0, length)
    const isMarked = !this.#begun && text.startsWith('\uFEFF')
    this.#begun ||= length > 0
    return encode(isMarked ? text.slice(1) : text, /\p{Surrogate}/u)
  }

  end(): Uint8Array {
    return this.#rest.length === 0 ? NO_BYTES : INVALID_MARKER
  }
}

/** Whether more bytes are needed, because `head` may be an incomplete byte order mark or UTF-16 code unit. */
function isUndecided(head: Uint8Array): boolean {
  return head.length < 2 || (head.length < 3 && head[0] === 0xef && head[1] === 0xbb)
}

/**
 * Detects the encoding from the first bytes, or returns undefined. Text has no zero bytes, so one in the first two
 * implies UTF-16.
 */
function encodingOf(head: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' | undefined {
  const [first, second, third] = head
  if (first === 0xef && second === 0xbb && third === 0xbf) return 'utf-8'
  if (first === 0xff && second === 0xfe) return 'utf-16le'
  if (first === 0xfe && second === 0xff) return 'utf-16be'
  if (second === undefined || (first === 0) === (second === 0)) return undefined
  return first === 0 ? 'utf-16be' : 'utf-16le'
}

function encode(text: string, noCharacter: RegExp): Uint8Array {
  if (!noCharacter.test(text)) return Buffer.from(text)
  const parts = text.split(noCharacter).flatMap((part) => [INVALID_MARKER, Buffer.from(part)])
  return Buffer.concat(parts.slice(1))
}
