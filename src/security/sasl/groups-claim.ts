// Reads a user's groups from the claims of a token. A list that may be incomplete is an error, because a missing group could have a Deny.

import { ACL_NAME_LENGTH_MAX } from '../acl-binding.ts'

export const USER_GROUPS_MAX = 200

type Claims = Readonly<Record<string, unknown>>

/** `claim` is a name, or a JSON pointer (RFC 6901). A problem continues the sentence "the token …", and never quotes the token. */
export function readGroupsClaim(
  claims: Claims,
  claim: string,
  isRequired = false,
): { readonly groups: readonly string[] } | { readonly problem: string } {
  // Microsoft Entra ID sends these in place of a long list.
  if (claims['_claim_names'] !== undefined || (claims['hasgroups'] ?? false) !== false) {
    return { problem: 'has an overage marker (_claim_names or hasgroups); make the provider send fewer groups' }
  }
  const value = valueAt(claims, pathOf(claim))
  if (value === undefined) {
    const nested = claim.split('.')
    if (nested.length === 1 || !Array.isArray(valueAt(claims, nested))) {
      return isRequired ? { problem: `lacks the claim ${claim}; request the scope that adds it` } : { groups: [] }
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
