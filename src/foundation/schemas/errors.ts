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

/**
 * Runs `parse` and adds the reference's name to any schema error, so that the error's line number is not mistaken for
 * one in the main schema.
 */
export function withReferenceNameInErrors<T>(name: string, parse: () => T): T {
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

/**
 * The maximum recursion depth when traversing a schema, chosen to fit any thread's stack. Named types and `$ref`s can
 * make a traversal deeper than the text's nesting.
 */
const WALK_DEPTH_MAX = 500

/**
 * Limits the number of steps and the recursion depth of one schema traversal. Throws SchemaTooComplexError when a limit
 * is exceeded.
 */
export class SchemaTraversalBudget {
  readonly #stepsMax: number
  readonly #depthMax: number
  #steps = 0
  #depth = 0

  constructor({
    stepsMax = SCHEMA_LIMITS.stepsMax,
    depthMax = WALK_DEPTH_MAX,
  }: { stepsMax?: number; depthMax?: number } = {}) {
    this.#stepsMax = stepsMax
    this.#depthMax = depthMax
  }

  spend(steps = 1): void {
    this.#steps += steps
    if (this.#steps > this.#stepsMax) {
      throw new SchemaTooComplexError(`it takes more than ${this.#stepsMax} steps`)
    }
  }

  descend<T>(walk: () => T): T {
    this.spend()
    if (this.#depth >= this.#depthMax) {
      throw new SchemaTooComplexError(`its types are nested more than ${this.#depthMax} levels deep`)
    }
    this.#depth += 1
    try {
      return walk()
    } finally {
      this.#depth -= 1
    }
  }
}
