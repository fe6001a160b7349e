// Text as people, Windows and spreadsheets save it, turned into UTF-8 without a byte order mark. UTF-16 shows by its first bytes;
// an encoding of one byte a character (Latin-1) does not, so it has to be named, and what is no UTF-8 is refused by whoever reads.

import { isUtf8 } from 'node:buffer'
import { TextDecoder } from 'node:util'
import { usage } from '../base/failure.ts'

/** Stands in the output where the input had no character, since it never occurs in UTF-8. */
const NO_CHARACTER = Uint8Array.of(0xff)
const NO_BYTES = new Uint8Array(0)

interface Decoder {
  /** As the Encoding Standard names it. */
  readonly encoding: string
  /** UTF-8, with NO_CHARACTER where there was none. */
  push(chunk: Uint8Array): Uint8Array
  end(): Uint8Array
}

/** Takes input in pieces that may end anywhere. */
export class TextConverter {
  /** Undefined once the encoding is known. */
  #head: Uint8Array | undefined = NO_BYTES
  /** Undefined where the input is taken for UTF-8, and left as it is. */
  #decoder: Decoder | undefined

  /** `encoding` as the Encoding Standard names it; it counts where the input does not begin with a byte order mark. */
  constructor(encoding?: string) {
    this.#decoder = encoding === undefined ? undefined : decoderOf(encoding)
  }

  /** For messages. */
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

  /** What was held back. */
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

/** `input` through a converter. */
export async function* converted(
  input: AsyncIterable<Uint8Array>,
  converter: TextConverter,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of input) yield converter.push(chunk)
  yield converter.end()
}

/** The text of UTF-8, or undefined for what is none. A byte order mark stays. */
export function textFrom(bytes: Uint8Array): string | undefined {
  if (!isUtf8(bytes)) return undefined
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString()
}

/** The text of a whole file, without a byte order mark, and with line feeds. Undefined where it is none. */
export function wholeTextOf(bytes: Uint8Array): string | undefined {
  return textFrom(savedAsUtf8(bytes, new TextConverter()))?.replaceAll(/\r\n?/g, '\n')
}

/** The same. Fails with the line that is none. */
export function textOfFile(bytes: Uint8Array, path: string): string {
  const text = wholeTextOf(bytes)
  if (text !== undefined) return text
  const converter = new TextConverter()
  const lines = savedAsUtf8(bytes, converter).toString('latin1').split('\n')
  const at = lines.findIndex((line) => textFrom(Buffer.from(line, 'latin1')) === undefined)
  throw usage(`${path}:${at + 1}: this is not ${converter.encoding} text; save the file as UTF-8`)
}

const savedAsUtf8 = (bytes: Uint8Array, converter: TextConverter): Buffer =>
  Buffer.concat([converter.push(bytes), converter.end()])

/** Says of `bytes`, for which `textFrom` has no text, what is wrong and what to do. */
export function notText(bytes: Uint8Array, encoding: string): string {
  if (encoding !== 'UTF-8') return `this is not ${encoding}, the encoding that the input appears to use`
  const guess = new TextDecoder('windows-1252').decode(bytes)
  const [cell = ''] = /[^"{}:,;\t]{0,20}[^\0-\x7f][^"{}:,;\t]{0,20}/.exec(guess) ?? []
  const shown = cell.trim()
  return (
    `this is not UTF-8 text. If the intended text is ${JSON.stringify(shown)}, add --encoding windows-1252 ` +
    '(Latin-1, as spreadsheets and old programs save it); otherwise save it as UTF-8'
  )
}

/** Undefined for UTF-8, which needs none. */
function decoderOf(label: string): Decoder | undefined {
  let decoder: TextDecoder
  try {
    decoder = new TextDecoder(label)
  } catch {
    // A RangeError, which says nothing but this.
    throw usage(
      `--encoding: unknown encoding ${label}; supported are utf-8, utf-16le, windows-1252, iso-8859-2, shift_jis and others`,
    )
  }
  const { encoding } = decoder
  if (encoding === 'utf-8') return undefined
  if (encoding === 'utf-16le' || encoding === 'utf-16be') return new Utf16(encoding)
  // The older encodings have no replacement character of their own.
  return {
    encoding,
    push: (chunk) => encode(decoder.decode(chunk, { stream: true }), /\uFFFD/),
    end: () => encode(decoder.decode(), /\uFFFD/),
  }
}

/** TextDecoder would not tell a replacement character in the text from half a character. */
class Utf16 implements Decoder {
  readonly encoding: 'utf-16le' | 'utf-16be'
  #begun = false
  /** The beginning of a character. */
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
    return this.#rest.length === 0 ? NO_BYTES : NO_CHARACTER
  }
}

/** Whether a byte order mark, or half a character of UTF-16, may still become whole. */
function isUndecided(head: Uint8Array): boolean {
  return head.length < 2 || (head.length < 3 && head[0] === 0xef && head[1] === 0xbb)
}

/** What the first bytes say; undefined where they say nothing. Text holds no zero bytes, so one of the first two means UTF-16. */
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
  const parts = text.split(noCharacter).flatMap((part) => [NO_CHARACTER, Buffer.from(part)])
  return Buffer.concat(parts.slice(1))
}
