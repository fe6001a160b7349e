// Finds the value at a JSON pointer (RFC 6901) in the bytes of a document. It builds no other value, so a large event
// costs no memory, and a number keeps all of its digits. It follows the document's structure, but does not validate it.

export type JsonAtPointer =
  /** `bytes` is a string's content in UTF-8, or a number or boolean as it is written. It may be a view of the document. */
  | { readonly kind: 'scalar'; readonly bytes: Uint8Array }
  /** Null counts as missing. */
  | { readonly kind: 'missing' | 'container' | 'malformed' }

export function stepsOfJsonPointer(pointer: string): string[] | undefined {
  if (!pointer.startsWith('/') || /~(?![01])/.test(pointer)) return undefined
  return pointer
    .slice(1)
    .split('/')
    .map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'))
}

/** If a member is repeated, the last one counts, as in `JSON.parse`. */
export function jsonAtPointer(document: Uint8Array, steps: readonly string[]): JsonAtPointer {
  try {
    return new Scanner(document, steps).document()
  } catch (error) {
    if (error instanceof SyntaxError) return { kind: 'malformed' }
    throw error
  }
}

/** Yields a view of each element. Throws SyntaxError when it reaches what makes the document no array. */
export const jsonArrayElements = (document: Uint8Array): Generator<Uint8Array, void> =>
  new Scanner(document, []).elements()

export const startsWithBom = (bytes: Uint8Array, at = 0): boolean =>
  bytes[at] === 0xef && bytes[at + 1] === 0xbb && bytes[at + 2] === 0xbf
export const BOM_BYTES = 3
export const isJsonSpace = (byte: number | undefined): boolean =>
  byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09

const [QUOTE, COMMA, COLON, BACKSLASH] = [0x22, 0x2c, 0x3a, 0x5c]
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d]
/** How each byte changes the depth. */
const NESTING = Int8Array.from({ length: 256 }, (_, byte) =>
  byte === OPEN_ARRAY || byte === OPEN_OBJECT ? 1 : byte === CLOSE_ARRAY || byte === CLOSE_OBJECT ? -1 : 0,
)
const END = -1
const MISSING: JsonAtPointer = { kind: 'missing' }
const LITERAL = /^(?:true|false|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/
const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** Its methods throw SyntaxError. It recurses once for each step, however deep the document is. */
class Scanner {
  readonly #bytes: Uint8Array
  readonly #steps: readonly string[]
  #at: number

  constructor(bytes: Uint8Array, steps: readonly string[]) {
    this.#bytes = bytes
    this.#steps = steps
    this.#at = startsWithBom(bytes) ? BOM_BYTES : 0
  }

  document(): JsonAtPointer {
    const opening = this.#peek()
    const found = this.#find(0)
    if (this.#peek() !== END) throw new SyntaxError('text after the value')
    // One word, such as a form's fields, is no document.
    if (opening !== OPEN_OBJECT && opening !== OPEN_ARRAY) JSON.parse(this.#text(0, this.#at).trim())
    if (found === undefined) return MISSING
    const first = this.#bytes[found.from]
    if (first === OPEN_OBJECT || first === OPEN_ARRAY) return { kind: 'container' }
    if (first === QUOTE) return { kind: 'scalar', bytes: this.#contentOfString(found.from, found.to) }
    const text = this.#text(found.from, found.to)
    if (text === 'null') return MISSING
    return LITERAL.test(text)
      ? { kind: 'scalar', bytes: this.#bytes.subarray(found.from, found.to) }
      : { kind: 'malformed' }
  }

  *elements(): Generator<Uint8Array, void> {
    if (!this.#accept(OPEN_ARRAY)) throw new SyntaxError('no array')
    for (let hasNext = this.#peek() !== CLOSE_ARRAY; hasNext; hasNext = this.#accept(COMMA)) {
      const { from, to } = this.#find(0)!
      yield this.#bytes.subarray(from, to)
    }
    if (!this.#accept(CLOSE_ARRAY) || this.#peek() !== END) throw new SyntaxError('an unclosed array, or text after it')
  }

  /** The range includes the quotes. */
  #contentOfString(from: number, to: number): Uint8Array {
    const bytes = this.#bytes
    for (let at = from + 1; at < to - 1; at++) {
      const byte = bytes[at]!
      if (byte === BACKSLASH || byte < 0x20 || byte >= 0x80)
        return Buffer.from(JSON.parse(this.#text(from, to)) as string)
    }
    return bytes.subarray(from + 1, to - 1)
  }

  /** Consumes one value, and returns where in it the steps from `depth` on lead. */
  #find(depth: number): { readonly from: number; readonly to: number } | undefined {
    const first = this.#peek()
    const step = this.#steps[depth]
    if (step === undefined || (first !== OPEN_OBJECT && first !== OPEN_ARRAY)) {
      const from = this.#at
      this.#skipValue()
      return step === undefined ? { from, to: this.#at } : undefined
    }
    this.#at++
    const close = first === OPEN_OBJECT ? CLOSE_OBJECT : CLOSE_ARRAY
    if (this.#accept(close)) return undefined
    const wantedIndex = first === OPEN_ARRAY && /^(?:0|[1-9]\d*)$/.test(step) ? Number(step) : -1
    let found
    let index = 0
    do {
      const isWanted = first === OPEN_OBJECT ? this.#isName(step) : index++ === wantedIndex
      if (isWanted) found = this.#find(depth + 1)
      else this.#skipValue()
    } while (this.#accept(COMMA))
    if (!this.#accept(close)) throw new SyntaxError('an unclosed object or array')
    return found
  }

  /** Consumes a member's name and colon. */
  #isName(wanted: string): boolean {
    if (this.#peek() !== QUOTE) throw new SyntaxError('a member without a name')
    const from = this.#at
    this.#skipString()
    const to = this.#at
    if (!this.#accept(COLON)) throw new SyntaxError('a name without a colon')
    // Names are decoded only from the first escape or non-ASCII byte on, because an object may have a million.
    for (let at = from + 1; at < to - 1; at++) {
      const byte = this.#bytes[at]!
      if (byte === BACKSLASH || byte >= 0x80) return JSON.parse(this.#text(from, to)) === wanted
      if (byte !== wanted.charCodeAt(at - from - 1)) return false
    }
    return to - from - 2 === wanted.length
  }

  #skipValue(): void {
    const bytes = this.#bytes
    const first = this.#peek()
    if (first === QUOTE) return this.#skipString()
    if (first !== OPEN_OBJECT && first !== OPEN_ARRAY) {
      const from = this.#at
      let at = from
      while (at < bytes.length && !endsLiteral(bytes[at]!)) at++
      if (at === from) throw new SyntaxError('a missing value')
      this.#at = at
      return
    }
    this.#at = endOfContainer(bytes, this.#at)
  }

  #skipString(): void {
    this.#at = endOfString(this.#bytes, this.#at)
  }

  #text(from: number, to: number): string {
    try {
      return UTF8.decode(this.#bytes.subarray(from, to))
    } catch (error) {
      throw new SyntaxError('not UTF-8', { cause: error })
    }
  }

  #accept(byte: number): boolean {
    if (this.#peek() !== byte) return false
    this.#at++
    return true
  }

  /** Skips white space. It reads nothing beyond the end, which would slow down every read here. */
  #peek(): number {
    const bytes = this.#bytes
    for (; this.#at < bytes.length; this.#at++) {
      const byte = bytes[this.#at]!
      if (byte > 0x20 || !isJsonSpace(byte)) return byte
    }
    return END
  }
}

/** `from` is at the opening bracket. */
function endOfContainer(bytes: Uint8Array, from: number): number {
  let depth = 0
  for (let at = from, end = bytes.length; at < end; at++) {
    const byte = bytes[at]!
    const nesting = NESTING[byte]!
    if (byte === QUOTE) at = endOfString(bytes, at) - 1
    else if ((depth += nesting) === 0) return at + 1
  }
  throw new SyntaxError('an unclosed object or array')
}

/** `from` is at the opening quote. */
function endOfString(bytes: Uint8Array, from: number): number {
  for (let at = from + 1, end = bytes.length; at < end; at++) {
    const byte = bytes[at]
    if (byte === BACKSLASH) at++
    else if (byte === QUOTE) return at + 1
  }
  throw new SyntaxError('an unclosed string')
}

const endsLiteral = (byte: number): boolean =>
  byte === COMMA || byte === CLOSE_OBJECT || byte === CLOSE_ARRAY || isJsonSpace(byte)
