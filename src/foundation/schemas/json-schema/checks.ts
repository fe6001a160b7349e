// The types that the parts of the validator share. A schema is compiled into closures, one for each keyword or for
// each group of keywords that depend on each other.

import type { ExactJson, ExactJsonObject } from '../exact-json.ts'
import type { RecordProblem } from '../records/codec.ts'
import type { JsonSchemaDraft } from './drafts.ts'
import type { Pattern } from './patterns.ts'

/** Violations are shared between records, so they are never changed. */
export interface Violation extends RecordProblem {
  /** Set if the value itself has the wrong type, which makes it the least likely of several alternatives. */
  readonly isWrongType?: true
}

/** The names or indexes within one value that keywords have evaluated. It exists only under `unevaluated…`. */
export type Evaluated = Set<string | number>

export type Check = (value: unknown, evaluated: Evaluated | undefined) => Violation | undefined

/** A compiled schema. `check` is read at each use, because a recursive schema gets it after its users are compiled. */
export interface CompiledSchema {
  check: Check
}

/** One schema object while its keywords are compiled. */
export interface SchemaSite {
  /** Only the keywords that the schema's draft and vocabularies have. */
  readonly keywords: ExactJsonObject
  readonly draft: JsonSchemaDraft
  /** Returns undefined for what is not a schema. */
  readonly compile: (schema: ExactJson | undefined) => CompiledSchema | undefined
  readonly pattern: (text: string) => Pattern
}

export const violation = (reason: string): Violation => ({ path: '', reason })

export const violationWithin = (key: string | number, { path, reason }: Violation): Violation => ({
  path: (typeof key === 'number' ? `[${key}]` : `.${key}`) + path,
  reason,
})

export function allOf(checks: readonly Check[]): Check {
  const [first = () => undefined, second] = checks
  if (second === undefined) return first
  return (value, evaluated) => {
    for (const check of checks) {
      const failed = check(value, evaluated)
      if (failed !== undefined) return failed
    }
    return undefined
  }
}
