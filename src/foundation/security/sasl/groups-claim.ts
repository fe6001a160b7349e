// Reads a user's groups from the claims of a token. A list that may be incomplete is an error, because a missing group
// could have a Deny.

import type { GroupSeparator } from '#foundation/base/config/security/oauth-provider-configs.ts'
import { ACL_NAME_LENGTH_MAX } from '../acls/acl-binding.ts'

export const USER_GROUPS_MAX = 200

type Claims = Readonly<Record<string, unknown>>

/** What the operator has said about the provider's claim. */
export interface GroupsClaimShape {
  readonly groupSeparator?: GroupSeparator
  /** Claims that never supply the groups. */
  readonly unusedClaims?: readonly string[]
}

const SEPARATORS = { comma: ',', space: ' ' } as const
const MAY_BE_A_LIST = /[\s,;|"[\]]/

/**
 * `claim` is a name, or a JSON pointer (RFC 6901). A problem continues the sentence "the token …", and never quotes the
 * token.
 */
export function readGroupsClaim(
  claims: Claims,
  claim: string,
  isRequired = false,
  { groupSeparator = 'unknown', unusedClaims = [] }: GroupsClaimShape = {},
): { readonly groups: readonly string[] } | { readonly problem: string } {
  const path = pathOf(claim)
  const omitted = omittedClaimsOf(claims)
  if (omitted === undefined || omitted.includes(path[0]!)) {
    return { problem: 'has an overage marker (_claim_names or hasgroups); make the provider send fewer groups' }
  }
  const claimValue = valueAt(claims, path)
  if (typeof claimValue === 'string' && groupSeparator === 'unknown' && MAY_BE_A_LIST.test(claimValue)) {
    return { problem: `has a string in ${claim} that may be one group or a list; set chronik.oauth.groups.separator` }
  }
  const value = typeof claimValue === 'string' ? split(claimValue, groupSeparator) : claimValue
  if (value === undefined) {
    if (omitted.some((name) => !unusedClaims.includes(name))) {
      const remedy = `if the provider never sends that as ${claim}, list it in chronik.oauth.unused.claims`
      return {
        problem: `lacks the claim ${claim}, and has an overage marker for another claim, such as groups; ${remedy}`,
      }
    }
    const nested = claim.split('.')
    if (nested.length === 1 || !Array.isArray(valueAt(claims, nested))) {
      if (!isRequired) return { groups: [] }
      const remedy =
        'request the scope that adds it, or put the user in a group, as chronik.oauth.groups.required is set'
      return { problem: `lacks the claim ${claim}; ${remedy}` }
    }
    return { problem: `has its groups in a nested claim; configure that as /${nested.join('/')}` }
  }
  if (!Array.isArray(value) || !value.every(isGroupName)) {
    return { problem: `has a claim ${claim} that is not a list of names of 1 to ${ACL_NAME_LENGTH_MAX} characters` }
  }
  const groups = [...new Set(value)]
  if (groups.length <= USER_GROUPS_MAX) return { groups }
  return { problem: `has more than ${USER_GROUPS_MAX} groups; make the provider send only those that ACLs name` }
}

/**
 * The claims that the provider left out for their length, as Microsoft Entra ID does. Undefined if the marker is
 * malformed.
 */
function omittedClaimsOf({ _claim_names: names = {}, hasgroups }: Claims): string[] | undefined {
  if (typeof names !== 'object' || names === null || Array.isArray(names)) return undefined
  return [...Object.keys(names), ...((hasgroups ?? false) === false ? [] : ['groups'])]
}

function split(text: string, separator: GroupSeparator): string[] {
  if (separator === 'unknown' || separator === 'none') return [text]
  return text.split(SEPARATORS[separator]).flatMap((name) => name.trim() || [])
}

const isGroupName = (name: unknown): name is string =>
  typeof name === 'string' && name !== '' && name.length <= ACL_NAME_LENGTH_MAX

function pathOf(claim: string): readonly string[] {
  if (!claim.startsWith('/')) return [claim]
  return claim
    .slice(1)
    .split('/')
    .map((name) => name.replaceAll('~1', '/').replaceAll('~0', '~'))
}

/** Returns undefined if a member is absent, and null if the path leads into a value that can't have it. */
function valueAt(claims: Claims, path: readonly string[]): unknown {
  let value: unknown = claims
  for (const name of path) {
    if (typeof value !== 'object' || value === null || (Array.isArray(value) && !/^\d+$/.test(name))) return null
    if (!Object.hasOwn(value, name)) return undefined
    value = (value as Claims)[name]
  }
  return value
}
