// Turns a term of a text search into a pattern for every spelling that reads the same. A pattern ignores case. The
// search runs it (matcher.ts), and its SQL prints it (sql.ts).

export type TextPattern =
  | { readonly kind: 'character'; readonly character: string }
  /** Any one space or line break of Unicode. */
  | { readonly kind: 'space' }
  | { readonly kind: 'sequence' | 'choice'; readonly parts: readonly TextPattern[] }
  /** Once or more often. */
  | { readonly kind: 'repeat'; readonly part: TextPattern; readonly isOptional: boolean }

const sequence = (...parts: TextPattern[]): TextPattern => ({ kind: 'sequence', parts })
const choice = (...parts: TextPattern[]): TextPattern => ({ kind: 'choice', parts })
const some = (part: TextPattern): TextPattern => ({ kind: 'repeat', part, isOptional: false })
const any = (part: TextPattern): TextPattern => ({ kind: 'repeat', part, isOptional: true })

const characters = (text: string): TextPattern[] => Array.from(text, (character) => ({ kind: 'character', character }))
const literal = (text: string): TextPattern => ({ kind: 'sequence', parts: characters(text) })

const BACKSLASH: TextPattern = { kind: 'character', character: '\\' }

/** JSON inside a JSON string is escaped again, so each backslash of the text stands for a run of them. */
const escaped = (text: string): TextPattern => ({
  kind: 'sequence',
  parts: Array.from(text, (character) => (character === '\\' ? some(BACKSLASH) : literal(character))),
})

const SPACE = choice({ kind: 'space' }, sequence(some(BACKSLASH), choice(...characters('nrt'))))

/**
 * An escape of JSON, a run of backslashes, punctuation with its spaces, a run of spaces, or a character with its
 * accents.
 */
const TERM_PART = /(?:\\+u[\da-f]{4})+|\\+["/nrt]?|\s*[:,{}[\]]\s*|\s+|ss|[^]\p{M}*/giu

export function patternOfTerm(term: string): TextPattern {
  const isJson = /["[{]/.test(term)
  const parts = [...term.toWellFormed().matchAll(TERM_PART)].map(({ 0: part, index }) => {
    if (part.startsWith('\\')) return patternOfEscape(part)
    if (/^(ss|ß)$/iu.test(part)) return choice(literal('ss'), literal('ß'), escaped(String.raw`\u00df`))
    if (!/^[\s:,{}[\]]+$/.test(part)) return choice(...spellingsOf(part))
    const mark = part.trim()
    if (mark === '' || !isJson)
      return sequence(...part.match(/\s+|\S/g)!.map((match) => (match === mark ? literal(match) : some(SPACE))))
    const spaces = (isAtEdge: boolean): TextPattern[] => (isAtEdge ? [] : [any(SPACE)])
    return sequence(...spaces(index === 0), literal(mark), ...spaces(index + part.length === term.length))
  })
  return { kind: 'sequence', parts }
}

/** A term that was copied from a record may have escapes which the searched text has resolved. */
function patternOfEscape(escape: string): TextPattern {
  const single = escape.replaceAll(/\\+/g, '\\').toLowerCase()
  const meant = single === '\\' ? single : (JSON.parse(`"${single}"`) as string).toWellFormed()
  if (meant.includes('\\')) return escaped(single)
  return choice(escaped(single), /^\s$/.test(meant) ? literal(meant) : patternOfTerm(meant))
}

/** JSON escapes some characters, and an accent may be a character of its own. */
function spellingsOf(character: string): TextPattern[] {
  // The writers of Go, Gson and .NET escape these for HTML.
  if (/^["'&+<=>`]$/.test(character)) {
    const own = character === '"' ? sequence(any(BACKSLASH), literal('"')) : literal(character)
    return [own, escaped(unicodeEscapes(character))]
  }
  if (character === '/') return [sequence(any(BACKSLASH), literal('/'))]
  if (/^[iIİ]$/.test(character)) return characters('iİ')
  if (/^[ -~]$/.test(character)) return characters(character)
  const composed = character.normalize('NFC')
  const forms = new Set([character, composed, character.normalize('NFD')])
  const short = /^"(\\[bfnrt])"$/.exec(JSON.stringify(character))?.[1]
  const escapes = short === undefined ? [composed.toLowerCase(), composed.toUpperCase()].map(unicodeEscapes) : [short]
  return [...[...forms].map(literal), ...[...new Set(escapes)].map(escaped)]
}

const unicodeEscapes = (text: string): string =>
  text.replace(/[^]/g, (unit) => String.raw`\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
