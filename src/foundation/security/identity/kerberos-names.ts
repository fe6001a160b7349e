// Implements Kafka's `sasl.kerberos.principal.to.local.rules`, which map a Kerberos principal (`primary@REALM` or
// `primary/instance@REALM`) to a user name. The first rule that matches applies.
//
//   DEFAULT                               The primary of a principal in the default realm.
//   RULE:[n:format](filter)s/from/to/g/L  Matches a principal of n components if its format matches the filter. In the
//                                         format, $0 is the realm, and $1 and $2 are the components. The substitution
//                                         and L or U (lower or upper case) then yield the name. Only [n:format] is
//                                         required.
//
// Patterns run in RE2, whose syntax is closer to Java's than that of RegExp, and which refuses what it lacks.

import { RE2JS } from 're2js'
import { messageOfError } from '#foundation/base/error-text.ts'
import { ACL_NAME_LENGTH_MAX, ACL_WILDCARD } from '../acls/acl-binding.ts'
import { ANONYMOUS } from './principal.ts'
import { expandJavaReplacement } from './principal-mapping.ts'

/** Returns the user name of a principal, or undefined if it has none and must be refused. */
export type KerberosNameMapping = (principal: string) => string | undefined

/** `parts` are the realm and the components. Returns undefined if the rule does not match. */
type Rule = (parts: readonly string[]) => string | undefined

const RULE = /^RULE:\[(\d+):([^\]]*)\](?:\(([^)]*)\))?(?:s\/([^/]*)\/([^/]*)\/(g?))?\/?([LU]?)$/
const PRINCIPAL = /^([^/@]+)(?:\/([^/@]*))?@([^/@]+)$/
/** An escaped separator or a line break could make a rule take one principal for another. */
const AMBIGUOUS = /[\\\p{Cc}\p{Zl}\p{Zp}]/u
/** A KDC may give a ticket with this name to anybody (RFC 8062). */
const ANONYMOUS_PREFIX = 'WELLKNOWN/ANONYMOUS@'

/** Without a rule, no principal has a name. Throws SyntaxError for an invalid rule. */
export function parseKerberosNameRules(texts: readonly string[], defaultRealm: string): KerberosNameMapping {
  const defaultRule: Rule = ([realm, primary]) => (realm === defaultRealm ? primary : undefined)
  const rules = texts.map((text) => (text === 'DEFAULT' ? defaultRule : parseRule(text)))
  return (principal) => {
    const [, primary, instance, realm = ''] = PRINCIPAL.exec(principal) ?? []
    if (primary === undefined || AMBIGUOUS.test(principal) || principal.startsWith(ANONYMOUS_PREFIX)) return undefined
    const parts = instance === undefined ? [realm, primary] : [realm, primary, instance]
    for (const rule of rules) {
      const name = rule(parts)
      // As in Kafka, a rule that leaves a separator in the name ends the search.
      if (name !== undefined) return isUserName(name) ? name : undefined
    }
    return undefined
  }
}

/**
 * A user must be revocable, which excludes the wildcard and overlong names. Nor may a ticket get the ACLs of
 * User:ANONYMOUS, which is often a superuser for the sake of an internal listener without authentication.
 */
function isUserName(name: string): boolean {
  return /^[^/@]+$/.test(name) && name.length <= ACL_NAME_LENGTH_MAX && name !== ACL_WILDCARD && name !== ANONYMOUS.name
}

function parseRule(text: string): Rule {
  const [, count, format = '', filterText, from, to = '', flag, letters] = RULE.exec(text) ?? []
  if (count === undefined) {
    throw new SyntaxError(`"${text}" is not a rule; write DEFAULT or RULE:[n:format](filter)s/from/to/`)
  }
  const components = Number(count)
  for (const [reference, digits] of format.matchAll(/\$(\d*)/g)) {
    if (digits !== '' && Number(digits) <= components) continue
    throw new SyntaxError(`"${text}" refers to ${reference}; its format can use $0 to $${components}`)
  }
  const filter = filterText === undefined ? undefined : compilePattern(filterText)
  const substitute = from === undefined ? undefined : parseSubstitution(from, to, flag === 'g')
  return (parts) => {
    if (parts.length !== components + 1) return undefined
    const formatted = format.replaceAll(/\$(\d+)/g, (_reference, digits: string) => parts[Number(digits)]!)
    if (filter?.matches(formatted) === false) return undefined
    const name = substitute?.(formatted) ?? formatted
    if (letters === 'L') return name.toLowerCase()
    return letters === 'U' ? name.toUpperCase() : name
  }
}

function parseSubstitution(from: string, to: string, isGlobal: boolean): (text: string) => string {
  const pattern = compilePattern(from)
  const groupCount = pattern.groupCount()
  for (const [, special] of to.matchAll(/\\.|(\$\d?|\\)/gs)) {
    if (special === undefined || Number(special[1]) <= groupCount) continue
    throw new SyntaxError(`"${to}" has ${special}; a replacement for "${from}" can use $0 to $${groupCount}`)
  }
  return (text) => {
    const matcher = pattern.matcher(text)
    let result = ''
    let end = 0
    while (matcher.find()) {
      const groups = Array.from({ length: groupCount + 1 }, (_group, index) => matcher.group(index) ?? '')
      result += text.slice(end, matcher.start()) + expandJavaReplacement(to, groups)
      end = matcher.end()
      if (!isGlobal) break
    }
    return result + text.slice(end)
  }
}

function compilePattern(pattern: string): RE2JS {
  // RE2 would take Java's unions and intersections of character classes for literal characters.
  if (/\[[^\]]*(\[|&&)/.test(pattern.replaceAll(/\\./gs, '_'))) {
    throw new SyntaxError(`"${pattern}" combines character classes, which is not supported; write a single class`)
  }
  try {
    return RE2JS.compile(pattern)
  } catch (cause) {
    throw new SyntaxError(`"${pattern}" is not a regular expression of RE2: ${messageOfError(cause)}`, { cause })
  }
}
