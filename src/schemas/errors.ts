// The errors that parsers and checkers throw. `operations.ts` turns them into results.

import { SCHEMA_LIMITS } from './limits.ts'

/** The schema is malformed or exceeds a limit. */
export class InvalidSchemaError extends Error {
  readonly line: number | undefined
  readonly column: number | undefined

  constructor(reason: string, at?: { readonly text: string; readonly offset: number }) {
    const before = at?.text.slice(0, at.offset)
    const line = before?.split('\n').length
    const column = before === undefined ? undefined : before.length - before.lastIndexOf('\n')
    super(line === undefined ? reason : `line ${line}, column ${column}: ${reason}`)
    this.line = line
    this.column = column
  }
}

export class SchemaTooComplexError extends Error {}

/** Runs `parse` and attributes its errors to the named reference, because their line numbers do not refer to the user's text. */
export function withReferenceContext<T>(name: string, parse: () => T): T {
  try {
    return parse()
  } catch (error) {
    if (!(error instanceof InvalidSchemaError)) throw error
    throw new InvalidSchemaError(`in the reference ${quoteExcerpt(name)}: ${error.message}`)
  }
}

/** Quotes, escapes and truncates user text for an error message. */
export function quoteExcerpt(text: string): string {
  return JSON.stringify(text.length > 100 ? `${text.slice(0, 100)}…` : text)
}

/** Named types and `$ref`s let a walk go deeper than the text is nested. This many levels fit the stack of any thread. */
const WALK_DEPTH_MAX = 500

/** Bounds the steps and the recursion of one walk over schemas. */
export class StepBudget {
  #steps = 0
  #depth = 0

  spend(steps = 1): void {
    this.#steps += steps
    if (this.#steps > SCHEMA_LIMITS.stepsMax) {
      throw new SchemaTooComplexError(`it takes more than ${SCHEMA_LIMITS.stepsMax} steps`)
    }
  }

  descend<T>(walk: () => T): T {
    this.spend()
    if (this.#depth >= WALK_DEPTH_MAX) {
      throw new SchemaTooComplexError(`its types are nested more than ${WALK_DEPTH_MAX} levels deep`)
    }
    this.#depth += 1
    try {
      return walk()
    } finally {
      this.#depth -= 1
    }
  }
}
