// Cuts JSON into its objects: one a line, as programs write them to each other, or over several lines and in a list, as people and
// exports save them.

import { Failure } from '../../base/failure.ts'

export interface JsonText {
  /** Where it begins, from 1. */
  readonly line: number
  readonly text: string
}

const LENGTH_MAX = 64 * 1024 * 1024

export class JsonValues {
  /** Whether lines are objects, so that a broken one does not take others along. The first one decides; undefined before it. */
  #byLine: boolean | undefined
  /** In a list that is all of the input. */
  #inList = false
  /** Of what is open, where it began; the brackets in it that are not closed yet. */
  #line = 0
  #parts: string[] = []
  #length = 0
  #depth = 0

  /** The objects that end with this line, which counts from 1 and is not blank. Throws Failure. */
  take(text: string, line: number): readonly JsonText[] {
    // What begins with a lone bracket goes over several lines all the same.
    const isWhole = this.#depth === 0 && text.length > 1 && text.startsWith('{')
    if (this.#byLine === true && isWhole) return [{ line, text }]
    const isFirst = this.#byLine === undefined
    const values = this.#cut(text, line)
    if (isFirst) this.#byLine = values.length === 1 && values[0]?.text === text
    return values
  }

  /** Fails where something is still open. */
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
          // The rest of the line is no object, which its reader reports.
          this.#inList = false
          return [...values, { line, text: text.slice(from) }]
        }
      }
      if (isOpening) this.#depth++
      else if (found === '}' || found === ']') this.#depth--
      // A string ends in its line, or is none: then what reads the value says so.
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

/** Moves on to behind the string in which `token` stands; false where it does not end. */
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
