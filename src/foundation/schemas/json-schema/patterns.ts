// Compiles the patterns of a JSON Schema. They mean what they mean in ECMAScript with the `u` flag, but run in RE2,
// which takes linear time. RE2's `\s`, `.` and `\p` differ, so each is translated to its code points. A pattern that
// RE2 cannot run, such as one with a lookahead, uses JavaScript's engine, where only the worker's timeout bounds it.
//
// The `u` flag forbids much that schemas from Java and Python contain, such as `\-`, `[\w-.]`, a lone `{`, `\A`, `\z`
// and a leading `(?i)`. These are accepted where their meaning is clear.

import { RE2JS, RE2JSException } from 're2js'
import { InvalidSchemaError, quoteExcerpt } from '../errors.ts'

export interface Pattern {
  /** Searches the text. A pattern is not anchored. */
  test(text: string): boolean
}

/** A part of a pattern in the syntax of each engine. `re2` is undefined if RE2 has no equivalent. */
interface Piece {
  readonly js: string
  readonly re2: string | undefined
}

const CODE_POINT_MAX = 0x10_ff_ff
const CONTROL_ESCAPES: Readonly<Record<string, number>> = { t: 9, n: 10, v: 11, f: 12, r: 13, b: 8 }
const ANYTHING = '\\x{0}-\\x{10ffff}'
const ASSERTIONS: Readonly<Record<string, string>> = { '\\A': '^', '\\z': '$', '\\Z': '$' }

export class PatternCompiler {
  readonly #patterns = new Map<string, Pattern>()
  readonly #membersByEscape = new Map<string, string>()

  /** Throws InvalidSchemaError. */
  compile(pattern: string): Pattern {
    const setOf = (js: string): Piece => ({
      js,
      re2: this.#membersByEscape.getOrInsertComputed(js, () => re2Members(js)),
    })
    return this.#patterns.getOrInsertComputed(pattern, () => compilePattern(pattern, setOf))
  }
}

/** Translates an escape that stands for a set of code points, such as `\s`. */
type SetOf = (escape: string) => Piece

function compilePattern(pattern: string, setOf: SetOf): Pattern {
  const [prefix = '', flags = ''] = /^\(\?([imsu]+)\)/.exec(pattern) ?? []
  let pieces: Piece[]
  let native: RegExp
  try {
    pieces = new PatternReader(pattern.slice(prefix.length), setOf).read()
    native = new RegExp(pieces.map(({ js }) => js).join(''), [...new Set(`${flags}u`)].join(''))
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    const reason = error.message.slice(error.message.lastIndexOf(': ') + 1).trim()
    throw new InvalidSchemaError(
      `the pattern ${quoteExcerpt(pattern)} is not an ECMAScript regular expression: ${reason}`,
    )
  }
  if (flags !== '' || pieces.some(({ re2 }) => re2 === undefined)) return native
  // RE2 copies a class for each repetition, which would take 5 MB for `\p{L}{1,255}`.
  const hasLargeClass = pieces.some(({ re2 = '' }) => re2.length > 1000)
  if (hasLargeClass && pieces.some(({ js }) => /^\{.*[1-9]\d/.test(js))) return native
  try {
    return RE2JS.compile(pieces.map(({ re2 }) => re2).join(''))
  } catch (error) {
    // RE2 also refuses to repeat more than 1,000 times.
    if (error instanceof RE2JSException) return native
    throw error
  }
}

class PatternReader {
  readonly #text: string
  readonly #isStandard: boolean
  readonly #setOf: SetOf
  #at = 0

  constructor(text: string, setOf: SetOf) {
    this.#setOf = setOf
    this.#text = text
    this.#isStandard = isStandardPattern(text)
  }

  /** Throws SyntaxError. */
  read(): Piece[] {
    const pieces: Piece[] = []
    while (this.#at < this.#text.length) pieces.push(this.#piece())
    return pieces
  }

  #piece(): Piece {
    let match = this.#take(/\(\?:|\((?!\?)|[)|^$*+?]|\{\d+(?:,\d*)?\}|\\[bB]/y)
    if (match) return { js: match[0], re2: match[0] === '(' ? '(?:' : match[0].replace(/\b0+(?=\d)/g, '') }
    if ((match = this.#take(/\{,0*(\d+)\}/y))) return { js: `{0,${match[1]}}`, re2: `{0,${match[1]}}` }
    if ((match = this.#take(/\\[AzZ]/y))) return { js: ASSERTIONS[match[0]]!, re2: ASSERTIONS[match[0]] }
    if ((match = this.#take(/\(\?P?(<[^=!>][^>]*>)/y))) return { js: `(?${match[1]}`, re2: '(?:' }
    // Lookarounds, modifiers and backreferences.
    if ((match = this.#take(/\(\?(?:<?[=!]|[-a-z]*:)?|\\[1-9]\d*|\\k<[^>]*>/y))) return { js: match[0], re2: undefined }
    if (this.#take(/\./y)) return { js: '.', re2: '[^\\n\\r\\x{2028}\\x{2029}]' }
    if ((match = this.#take(/\[(\^?)/y))) return this.#characterClass(match[1]!)
    const atom = this.#atom()
    return typeof atom === 'number' ? literal(atom) : bracketed('', [atom])
  }

  #characterClass(negation: string): Piece {
    const start = this.#at
    const members: Piece[] = []
    // Outside ECMAScript, a class cannot be empty, so a `]` that comes first is a member.
    while ((this.#at === start && !this.#isStandard) || !this.#take(/\]/y)) {
      if (!this.#isStandard && this.#take(/\[:\^?[a-z]+:\]|&&\[/y)) throw new SyntaxError('nested character class')
      const first = this.#atom()
      const last = this.#take(/-(?!\])/y) ? this.#atom() : undefined
      if (typeof first === 'number' && typeof last === 'number') {
        members.push({ js: `${literal(first).js}-${literal(last).js}`, re2: re2Range(first, last) })
        continue
      }
      const atoms = last === undefined ? [first] : [first, '-'.charCodeAt(0), last]
      members.push(...atoms.map((atom) => (typeof atom === 'number' ? literal(atom) : atom)))
    }
    return bracketed(negation, members)
  }

  /** Reads one code point, or an escape that stands for a set of them. */
  #atom(): number | Piece {
    let match = this.#take(/\\(?:[dDwWsS]|[pP]\{[^}]*\})/y)
    if (match) return this.#setOf(match[0])
    if ((match = this.#take(/(\\[pP])([A-Z])/y))) return this.#setOf(`${match[1]}{${match[2]}}`)
    if ((match = this.#take(/\\u([dD][89abAB][\da-fA-F]{2})\\u([dD][c-fC-F][\da-fA-F]{2})/y))) {
      return String.fromCharCode(parseInt(match[1]!, 16), parseInt(match[2]!, 16)).codePointAt(0)!
    }
    if ((match = this.#take(/\\(?:x([\da-fA-F]{2})|u([\da-fA-F]{4})|[ux]\{0*([\da-fA-F]{1,6})\})/y))) {
      return parseInt(match[1] ?? match[2] ?? match[3]!, 16)
    }
    if ((match = this.#take(/\\([tnvfrb])/y))) return CONTROL_ESCAPES[match[1]!]!
    if ((match = this.#take(/\\c([a-zA-Z])/y))) return match[1]!.charCodeAt(0) % 32
    if ((match = this.#take(/\\([0-3][0-7]{0,2}|[4-7][0-7]?)/y))) return parseInt(match[1]!, 8)
    if ((match = this.#take(/\\([^a-zA-Z\d])|([^\\])/uy))) return (match[1] ?? match[2]!).codePointAt(0)!
    const escape = this.#text.slice(this.#at, this.#at + 2)
    throw new SyntaxError(escape === '' ? 'unterminated character class' : `unknown escape ${escape}`)
  }

  #take(token: RegExp): RegExpExecArray | null {
    token.lastIndex = this.#at
    const match = token.exec(this.#text)
    if (match !== null) this.#at = token.lastIndex
    return match
  }
}

function isStandardPattern(text: string): boolean {
  try {
    return new RegExp(text, 'u').unicode
  } catch (error) {
    if (error instanceof SyntaxError) return false
    throw error
  }
}

const literal = (codePoint: number): Piece => ({
  js: `\\u{${codePoint.toString(16)}}`,
  re2: `\\x{${codePoint.toString(16)}}`,
})

const re2Range = (first: number, last: number): string => `${literal(first).re2}-${literal(last).re2}`

function bracketed(negation: string, members: readonly Piece[]): Piece {
  const js = `[${negation}${members.map((member) => member.js).join('')}]`
  const re2 = members.map((member) => member.re2).join('')
  return { js, re2: re2 === '' ? `[${negation === '' ? '^' : ''}${ANYTHING}]` : `[${negation}${re2}]` }
}

/** Asks JavaScript's engine which code points an escape matches, and lists them for a class of RE2. */
function re2Members(escape: string): string {
  if (/^\\[dw]$/i.test(escape)) return escape
  const set = new RegExp(escape, 'u')
  // No space lies beyond U+FFFF, so U+10000 speaks for the rest.
  const last = /^\\s$/i.test(escape) ? 0x1_00_00 : CODE_POINT_MAX
  let members = ''
  for (let codePoint = 0; codePoint <= last; codePoint++) {
    const first = codePoint
    while (codePoint <= last && set.test(String.fromCodePoint(codePoint))) codePoint++
    if (codePoint > first) members += re2Range(first, codePoint > last ? CODE_POINT_MAX : codePoint - 1)
  }
  return members
}
