// The controller command that remembers a user's groups at the identity provider, as seen in an OAuth token (decision
// 0160). The Deny ACLs of those groups then also apply when the user authenticates without groups, such as by password.

import { json } from '#foundation/protocol/json.ts'
import { changesSeenGroups } from '#foundation/security/identity/hidden-groups.ts'
import { principalText, userPrincipal } from '#foundation/security/identity/principal.ts'
import { COMMAND_OK, commandResult, defineCommand } from './commands.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import type { MetadataState } from './metadata/metadata-state.ts'

export const USERS_WITH_DENIED_GROUPS_MAX = 10_000

export const deniedGroupCommands = {
  rememberDeniedGroups: defineCommand({
    args: json.tuple(json.object({ user: json.string, groups: json.array(json.string), issuedMs: json.number })),
    result: commandResult,
    refuse: (error) => error,
    decide: (state, [{ user, groups, issuedMs }], { bounds }) => {
      const seen = { groups: [...groups], issuedMs }
      const before = state.deniedGroups.get(user)
      if (!changesSeenGroups(before, seen)) return { changes: [], response: COMMAND_OK }
      const changes: MetadataRecord[] = [{ type: 'deniedGroups', user, seen }]
      if (before === undefined && state.deniedGroups.size >= USERS_WITH_DENIED_GROUPS_MAX) {
        bounds.refused("keeping one more user's groups", 'users with remembered groups', USERS_WITH_DENIED_GROUPS_MAX)
        changes.push({ type: 'deniedGroups', user: leastNeededUser(state), seen: null })
      }
      return { changes, response: COMMAND_OK }
    },
    waitsForAllNodes: () => true,
  }),
}

/**
 * Chooses the user to forget when the table is full. Forgetting could lift a Deny for a user who has a password or is
 * named in an ACL, so such users and the members of denied groups go last. Among equals, the oldest entry goes. The
 * user's next token restores the entry.
 */
function leastNeededUser({ deniedGroups, accessRules, users }: MetadataState): string {
  const needOf = (user: string, groups: readonly string[]): number => {
    if (groups.length === 0) return 0
    const hasOwnAccess = users.has(user) || accessRules.namesPrincipal(principalText(userPrincipal(user)))
    return 1 + (hasOwnAccess ? 2 : 0) + (accessRules.groupsWithDenyAmong(groups).length > 0 ? 1 : 0)
  }
  const entries = Array.from(deniedGroups, ([user, { groups, issuedMs }]) => ({
    user,
    need: needOf(user, groups),
    issuedMs,
  }))
  return entries.reduce((least, entry) =>
    (entry.need - least.need || entry.issuedMs - least.issuedMs) < 0 ? entry : least,
  ).user
}
