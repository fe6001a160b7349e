// A user must not escape a Deny ACL on a user group by presenting a credential that leaves the group out (decision
// 0160). So the Deny also applies for three kinds of hidden groups: those that another listener would read from the
// same token, those that an earlier token showed, and, if the user's groups are unknown, all that the user could be in.
// An Allow for the user's own name overrides only the last kind.

import type { AclIndex } from '../acls/acl-index.ts'
import { type Principal, USER_GROUP_PREFIX } from './principal.ts'

/**
 * A user's groups, according to the newest token that changed them. All are kept, because any may get a Deny ACL later.
 */
export interface SeenGroups {
  /**
   * Sorted keys (`groupKeyOf`). It stays empty after the user has left them, so that an older token does not bring them
   * back.
   */
  readonly groups: readonly string[]
  readonly issuedMs: number
}

export function changesSeenGroups(before: SeenGroups | undefined, { groups, issuedMs }: SeenGroups): boolean {
  if (before === undefined) return groups.length > 0
  const isSame = groups.length === before.groups.length && groups.every((group, i) => group === before.groups[i])
  return !isSame && issuedMs >= before.issuedMs
}

export interface HiddenGroupQuestion {
  readonly principal: Principal
  readonly seen: SeenGroups | undefined
  readonly rules: AclIndex
  /** Whether an ACL for the user's own name allows the request. */
  readonly isAllowedByName: () => boolean
  /**
   * Whether the request would be denied if the user were also in this `Group:` principal. `isAssumed`: nothing shows
   * that it is.
   */
  readonly isDeniedWith: (group: string, isAssumed: boolean) => boolean
}

export interface HiddenGroupDenial {
  /** The `Group:` principal. */
  readonly group: string
  /** Why its Deny applies, and what an operator can do about it. */
  readonly reason: string
  /** True if nothing shows that the user is in the group. */
  readonly isAssumed: boolean
}

const OF_OTHER_LISTENER = 'another listener of the identity provider reads a denied group from the token'
const REMEMBERED =
  'an earlier token showed a denied group; it applies until the user authenticates with a newer token that has the groups claim without it'
const UNKNOWN_IN_DELEGATION_TOKEN =
  "a delegation token has no groups, so every group's Deny applies; allow the request to its owner by name"
const UNKNOWN_IN_ACCESS_TOKEN =
  "the token lacks the claim of chronik.oauth.groups.claim, so every group's Deny applies; allow the request to the user by " +
  'name, or set chronik.oauth.groups.omitted.when.empty=true if the provider omits the claim only for users in no group'

/** Returns the group that denies an otherwise allowed request, or undefined if there is none. */
export function hiddenGroupDenial(question: HiddenGroupQuestion): HiddenGroupDenial | undefined {
  const { principal, seen, rules, isAllowedByName, isDeniedWith } = question
  const { groups, otherGroups = [], hasUnknownGroups = false, unknownGroupPrefixes = [''] } = principal
  const denial = (names: readonly string[], reason: string, isAssumed = false): HiddenGroupDenial | undefined => {
    const name = names.find(
      (name) => rules.groupsWithDeny.has(name) && isDeniedWith(USER_GROUP_PREFIX + name, isAssumed),
    )
    return name === undefined ? undefined : { group: USER_GROUP_PREFIX + name, reason, isAssumed }
  }
  const remembered = hasUnknownGroups || groups === undefined ? rules.groupsWithDenyAmong(seen?.groups ?? []) : []
  const known = denial(otherGroups, OF_OTHER_LISTENER) ?? denial(remembered, REMEMBERED)
  // The tokens of applications often have no groups, and an ACL that names one shows that it is meant to have access.
  if (known !== undefined || !hasUnknownGroups || isAllowedByName()) return known
  const possible = [...rules.groupsWithDeny].filter((name) =>
    unknownGroupPrefixes.some((prefix) => name.startsWith(prefix)),
  )
  return denial(possible, principal.isByToken === true ? UNKNOWN_IN_DELEGATION_TOKEN : UNKNOWN_IN_ACCESS_TOKEN, true)
}
