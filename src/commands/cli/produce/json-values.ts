// Splits JSON input into objects, whether they are one per line (JSON Lines), pretty-printed, or in an array.

import { Failure } from '#foundation/base/failure.ts'

export interface JsonText {
  /** The line on which the value begins, counted from 1. */
  readonly line: number
  readonly text: string
}

const LENGTH_MAX = 64 * 1024 * 1024

export class JsonObjectSplitter {
  /**
   * True if the input has one object per line (JSON Lines), so a malformed line cannot affect later ones. Undefined
   * before the first line.
   */
  #byLine: boolean | undefined
  /** True while inside a top-level array. */
  #inList = false
  /** The state of the unfinished value: its first line, its text so far, its length and its bracket depth. */
  #line = 0
  #parts: string[] = []
  #length = 0
  #depth = 0

  get isInValue(): boolean {
    return this.#depth > 0
  }

  /** Returns the objects that end on this line, which is counted from 1 and must not be blank. Throws `Failure`. */
  take(text: string, line: number): readonly JsonText[] {
    // A line with only an opening brace starts a multi-line object, even in line-by-line mode.
    const isWhole = this.#depth === 0 && text.length > 1 && text.startsWith('{')
    if (this.#byLine === true && isWhole) return [{ line, text }]
    const isFirst = this.#byLine === undefined
    const values = this.#cut(text, line)
    if (isFirst) this.#byLine = values.length === 1 && values[0]?.text === text
    return values
  }

  /** Throws if a value or the top-level array is still open. */
  end(): void {
    if (this.#depth > 0) throw new Failure(`line ${this.#line}: the JSON value that begins here is never closed`)
    if (this.#inList) throw new Failure('the JSON array is never closed; the input may be truncated')
  }

  #cut(text: string, line: number): JsonText[] {
    const values: JsonText[] = []
    let from = 0
    const token = /["{}[\]]|[^\s,"{}[\]]+/g
    for (let match = token.exec(text); match !== null; match = token.exec(text)) {
      const [found] = match
      const isOpening = found === '{' || found === '['
      if (this.#depth === 0) {
        if (found === '[' && !this.#inList) {
          this.#inList = true
          continue
        }
        if (found === ']' && this.#inList) {
          this.#inList = false
          continue
        }
        this.#line = line
        from = match.index
        if (!isOpening) {
          // The rest of the line is not an object. Return it as is, and the caller's parser reports the error.
          this.#inList = false
          return [...values, { line, text: text.slice(from) }]
        }
      }
      if (isOpening) this.#depth++
      else if (found === '}' || found === ']') this.#depth--
      // A string must end on its line. If it does not, the value ends here and the caller's parser reports the error.
      const isBroken = found === '"' && !skipString(text, token)
      if (this.#depth > 0 && !isBroken) continue
      if (isBroken) token.lastIndex = text.length
      const end = token.lastIndex
      values.push({ line: this.#line, text: [...this.#parts, text.slice(from, end)].join('\n') })
      this.#parts = []
      this.#length = 0
      this.#depth = 0
      from = end
    }
    if (this.#depth > 0) this.#keep(text.slice(from))
    return values
  }

  #keep(text: string): void {
    this.#parts.push(text)
    this.#length += text.length
    if (this.#length > LENGTH_MAX) {
      throw new Failure(`line ${this.#line}: the JSON value that begins here is not closed within 64 MB`)
    }
  }
}

/** Advances `token` past the string that it is in. Returns false if the string is not terminated. */
function skipString(text: string, token: RegExp): boolean {
  for (let quote = token.lastIndex - 1; ;) {
    quote = text.indexOf('"', quote + 1)
    if (quote < 0) return false
    let backslashes = 0
    while (text[quote - 1 - backslashes] === '\\') backslashes++
    token.lastIndex = quote + 1
    if (backslashes % 2 === 0) return true
  }
}
