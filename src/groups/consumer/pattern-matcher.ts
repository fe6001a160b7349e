// Matches clients' patterns against topic names or transactional ids, in RE2 syntax as in Kafka. JavaScript's RegExp backtracks, so
// one pattern could stall the node; RE2 takes time proportional to the name's length times the pattern's size, which is bounded here.

import type * as re2js from 're2js'
import type { Env } from '../../env/env.ts'
import { Turns } from '../../env/turns.ts'

/** In characters, with counted repetitions such as `x{100}` written out. */
const PATTERN_SIZE_MAX = 8_000
/** Instructions times characters of one match: the largest pattern may meet the longest topic name. */
const WORK_MAX = 4_000_000
/** Instructions times characters that count as one step of a turn. */
const WORK_PER_STEP = 2_000

/** An escape, a character class, a counted repetition with its bounds, or any other character. */
const TOKENS = /\\[pPx]\{\w*\}|\\.|\[\^?\]?(?:\[:\w+:\]|\\.|[^\]\\])*\]?|\{(\d+)(?:,(\d*))?\}|./gs

/** One for each node. */
export class PatternMatcher {
  readonly #env: Pick<Env, 'timers' | 'host'>
  #library: Promise<typeof re2js> | undefined
  /** Patterns are matched one after the other, so that together they take one share of each event loop turn. */
  #last: Promise<unknown> = Promise.resolve()

  constructor(env: Pick<Env, 'timers' | 'host'>) {
    this.#env = env
  }

  /** Why the pattern is refused; undefined if it is valid. `longestName`: in characters, if names may be longer than a topic's. */
  async problemOf(pattern: string, longestName = 0): Promise<string | undefined> {
    const compiled = await this.#compile(pattern)
    if (typeof compiled === 'string') return compiled
    if (compiled.programSize() * longestName <= WORK_MAX) return undefined
    return `The pattern is too large for a name of ${longestName} characters.`
  }

  /** The names that the pattern matches as a whole and that `accept` takes. An invalid pattern matches none. */
  matching(pattern: string, names: () => Iterable<string>, accept: (name: string) => boolean): Promise<string[]> {
    const match = async (): Promise<string[]> => {
      const compiled = await this.#compile(pattern)
      if (typeof compiled === 'string') return []
      const turns = new Turns(this.#env.timers)
      // Compiling took a turn's share.
      await turns.take(Infinity)
      const matched: string[] = []
      for (const name of names()) {
        await turns.take(Math.ceil((compiled.programSize() * name.length) / WORK_PER_STEP))
        if (compiled.testExact(name) && accept(name)) matched.push(name)
      }
      return matched
    }
    // A failure is its own caller's to handle.
    const result = this.#last.then(match, match)
    this.#last = result
    return result
  }

  /** Compiled patterns are not kept: each may grow an automaton of several megabytes. */
  async #compile(pattern: string): Promise<re2js.RE2JS | string> {
    const tooLarge = `The pattern is too large: with its repetitions written out, it may have ${PATTERN_SIZE_MAX} characters.`
    if (pattern.length > PATTERN_SIZE_MAX || expandedSize(pattern) > PATTERN_SIZE_MAX) return tooLarge
    const library = await (this.#library ??= this.#env.host.compute(() => import('re2js')))
    try {
      const compiled = library.RE2JS.compile(pattern)
      // A character compiles to at most two instructions, unless the estimate misread the pattern.
      return compiled.programSize() > 2 * PATTERN_SIZE_MAX + 2 ? tooLarge : compiled
    } catch (error) {
      if (!(error instanceof library.RE2JSException)) throw error
      return `The pattern is not a valid RE2 regular expression: ${error.message.slice(0, 200)}`
    }
  }
}

/** An estimate from the text, because compiling a huge pattern would itself take long. */
function expandedSize(pattern: string): number {
  const enclosing: number[] = []
  let [size, last] = [0, 0]
  for (const [token, min, max] of pattern.matchAll(TOKENS)) {
    if (token === '(') {
      enclosing.push(size)
    } else if (min !== undefined) {
      size += last * Math.max(0, Number(max || min) - 1)
    } else {
      last = token === ')' ? size - (enclosing.pop() ?? 0) : 1
      size++
    }
  }
  return size
}
