// What a text search looks for, and how its text becomes terms. The console uses it too, so this file imports nothing.

/** Each term costs one more pass over the records that have matched so far. */
export const SEARCH_TERMS_MAX = 32

export interface TextSearch {
  readonly topic: string
  /** From `searchTermsOf`. A record is a hit if each term occurs in its key, its value or a header, ignoring case. */
  readonly terms: readonly string[]
  /** The lowest timestamp of a hit, in Unix milliseconds. */
  readonly sinceMs?: number | undefined
  /** Hits have a timestamp below this. */
  readonly untilMs?: number | undefined
  /** Default: all. */
  readonly partitions?: readonly number[] | undefined
  /** The scan ends after this many hits. */
  readonly limit?: number | undefined
}

/**
 * The columns of a hit, in order. `headers` is a list of `{key, value}`, and `error` says why a record could not be
 * decoded.
 */
export const SEARCH_COLUMNS = ['partition', 'offset', 'timestamp', 'key', 'value', 'headers', 'error'] as const

/** Inside a phrase, a quote is escaped, or is one of a pair that begins a word. */
const TERM = /"((?:\\"|(?<=[\s=([])"[^"\s][^"]*(?<![\s\\])"|[^"])*)"(?!\S)|\S+/g

/**
 * Splits the text into words and "quoted phrases". A quote inside a word is an ordinary character, so that pasted JSON
 * such as `"id":4711` is one term.
 */
export function searchTermsOf(text: string): string[] {
  const terms = [...text.matchAll(TERM)].map(([word, phrase]) => phrase ?? word)
  return [...new Set(terms)].filter((term) => term !== '')
}

/** Operators, wildcards, `field:value` and quotes that delimit no phrase. */
const OTHER_SYNTAX = /^(?:AND|OR|NOT|&&)$|[*|]|^[-+!^%]\p{L}|^\p{L}[\w.]*:[^\s/]|^['‘“„]|^"[^"]*$|^[^"\s]*"$|""/u

/** For a search without hits: names a term that looks like the syntax of another search engine. */
export function literalTermWarning(terms: readonly string[]): string | undefined {
  const term = terms.find((term) => OTHER_SYNTAX.test(term))
  return (
    term &&
    `The term ${term} was searched for as it is written. A search has only words and "phrases", in which \\" is a quote. ` +
      'For operators, wildcards or fields, use SQL.'
  )
}

/** Returns why the terms cannot be searched for, or undefined if they can. */
export function searchTermsProblem(terms: readonly string[]): string | undefined {
  if (terms.length === 0) return 'give at least one word to search for'
  if (terms.length <= SEARCH_TERMS_MAX) return undefined
  return `a search has at most ${SEARCH_TERMS_MAX} words; put a longer text in double quotes to search for it as one phrase`
}
