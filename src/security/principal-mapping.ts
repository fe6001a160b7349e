// Kafka's `ssl.principal.mapping.rules`: how the distinguished name of a certificate becomes the name of a user. A rule is DEFAULT, which
// takes the name as it is, or `RULE:pattern/replacement/`, which may end with L or U. The first rule that fits the whole name counts.

import { messageOfError } from '../base/error-text.ts'

interface MappingRule {
  /** Undefined: the rule takes every name as it is. */
  readonly pattern: RegExp | undefined
  readonly replacement: string
  readonly letters: '' | 'L' | 'U'
}

export class PrincipalMapping {
  readonly #rules: readonly MappingRule[]

  private constructor(rules: readonly MappingRule[]) {
    this.#rules = rules
  }

  /** Throws SyntaxError, which says what is wrong and where. */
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

  /** Undefined where no rule fits: nobody knows then who that is. */
  nameOf(distinguishedName: string): string | undefined {
    for (const { pattern, replacement, letters } of this.#rules) {
      if (pattern === undefined) return distinguishedName
      if (!new RegExp(`^(?:${pattern.source})$`).test(distinguishedName)) continue
      const name = distinguishedName.replace(pattern, (...found: unknown[]) => expanded(replacement, groupsOf(found)))
      if (letters === 'L') return name.toLowerCase()
      return letters === 'U' ? name.toUpperCase() : name
    }
    return undefined
  }
}

/** A slash that belongs to the pattern or the replacement stands after a backslash. */
const RULE = /^(?:DEFAULT|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?))\s*(?:,\s*|$)/su
const AS_IT_IS: MappingRule = { pattern: undefined, replacement: '', letters: '' }

/** Without the flag `u`, with which a backslash may not stand before every character, as in Java's patterns it may. */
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

/** What a call of a replacer is given: the match, its groups, and then where it is. */
function groupsOf(found: readonly unknown[]): readonly string[] {
  const end = found.findIndex((one) => typeof one === 'number')
  return found.slice(0, end).map((group) => (typeof group === 'string' ? group : ''))
}

/** `$1` is the first group, as many digits as name one; a backslash takes the next character as it is. */
function expanded(replacement: string, groups: readonly string[]): string {
  return replacement.replaceAll(/\\(.)|\$(\d+)/gsu, (whole, literal?: string, digits = '') => {
    if (literal !== undefined) return literal
    for (let length = digits.length; length > 0; length--) {
      const group = groups[Number(digits.slice(0, length))]
      if (group !== undefined) return group + digits.slice(length)
    }
    return whole
  })
}
