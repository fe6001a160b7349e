// Implements Kafka's `ssl.principal.mapping.rules`, which map a certificate's distinguished name to a user name. A rule
// is DEFAULT, which keeps the name, or `RULE:pattern/replacement/`, optionally followed by L or U. The first rule that
// matches the whole name applies.

import { messageOfError } from '#foundation/base/error-text.ts'

interface MappingRule {
  /** Undefined for DEFAULT, which matches every name and keeps it unchanged. */
  readonly pattern: RegExp | undefined
  readonly replacement: string
  readonly letters: '' | 'L' | 'U'
}

export class PrincipalMapping {
  readonly #rules: readonly MappingRule[]

  private constructor(rules: readonly MappingRule[]) {
    this.#rules = rules
  }

  /** Parses the value of `ssl.principal.mapping.rules`. Throws SyntaxError for an invalid rule. */
  static parse(text: string): PrincipalMapping {
    const rules: MappingRule[] = []
    let rest = text.trim()
    while (rest !== '') {
      const match = RULE.exec(rest)
      if (match === null) {
        throw new SyntaxError(
          `"${rest}" does not begin with a rule; write DEFAULT or RULE:pattern/replacement/, separated by commas`,
        )
      }
      const [whole, pattern, replacement = '', letters = ''] = match
      rules.push({
        pattern: pattern === undefined ? undefined : compiled(pattern, replacement),
        replacement,
        letters: letters as MappingRule['letters'],
      })
      rest = rest.slice(whole.length)
    }
    return new PrincipalMapping(rules.length === 0 ? [AS_IT_IS] : rules)
  }

  /** Returns the user name, or undefined if no rule matches, in which case the client cannot be identified. */
  nameOf(distinguishedName: string): string | undefined {
    for (const { pattern, replacement, letters } of this.#rules) {
      if (pattern === undefined) return distinguishedName
      if (!new RegExp(`^(?:${pattern.source})$`).test(distinguishedName)) continue
      const name = distinguishedName.replace(pattern, (...found: unknown[]) =>
        expandJavaReplacement(replacement, groupsOf(found)),
      )
      if (letters === 'L') return name.toLowerCase()
      return letters === 'U' ? name.toUpperCase() : name
    }
    return undefined
  }
}

/** A slash inside the pattern or the replacement must be escaped with a backslash. */
const RULE = /^(?:DEFAULT|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?))\s*(?:,\s*|$)/su
const AS_IT_IS: MappingRule = { pattern: undefined, replacement: '', letters: '' }

/**
 * Compiles a rule's pattern. It omits the `u` flag, which would forbid backslash escapes that Java's patterns allow.
 */
function compiled(pattern: string, replacement: string): RegExp {
  let groups: number
  try {
    groups = (new RegExp(`${pattern}|`).exec('')?.length ?? 1) - 1
  } catch (error) {
    throw new SyntaxError(`${pattern} is not a valid regular expression: ${messageOfError(error)}`, { cause: error })
  }
  for (const [, digit] of replacement.matchAll(/\\.|\$(\d)/gs)) {
    if (digit === undefined || Number(digit) <= groups) continue
    throw new SyntaxError(`${replacement} refers to $${digit}, but ${pattern} has ${groups} groups`)
  }
  return new RegExp(pattern, 'g')
}

/** Extracts the match and its groups from a replacer's arguments, in which they precede the numeric offset. */
function groupsOf(found: readonly unknown[]): readonly string[] {
  const end = found.findIndex((part) => typeof part === 'number')
  return found.slice(0, end).map((group) => (typeof group === 'string' ? group : ''))
}

/**
 * Expands a replacement string as Java does. `$n` inserts group n, taking the longest digit sequence that is a valid
 * group number, and a backslash escapes the next character.
 */
export function expandJavaReplacement(replacement: string, groups: readonly string[]): string {
  return replacement.replaceAll(/\\(.)|\$(\d+)/gsu, (whole, literal?: string, digits = '') => {
    if (literal !== undefined) return literal
    for (let length = digits.length; length > 0; length--) {
      const group = groups[Number(digits.slice(0, length))]
      if (group !== undefined) return group + digits.slice(length)
    }
    return whole
  })
}
