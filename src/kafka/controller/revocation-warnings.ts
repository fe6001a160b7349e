// The warnings for an operator who revokes a user. They say if the name is probably mistaken, and how the person could
// still authenticate.

import { nearestName } from '#foundation/base/text/nearest.ts'
import { partiesOfToken } from '#foundation/security/identity/delegation-token.ts'
import { groupKeyOf } from '#foundation/security/identity/group-key.ts'
import { principalText, USER_GROUP_PREFIX, userPrincipal } from '#foundation/security/identity/principal.ts'
import type { NamesOfPerson } from '#foundation/security/identity/provider-listeners.ts'
import type { MetadataImage } from './metadata/metadata-image.ts'

export interface RevokedName {
  readonly user: string
  /**
   * The person's user names on other listeners: those that are `certain`, those that are `possible`, and the listeners
   * whose name is `underivable`, because they read another claim of the OAuth token.
   */
  readonly names: NamesOfPerson
  /** The metadata before the revocation. */
  readonly image: MetadataImage
  readonly superusers: readonly string[]
}

/** Comparing a longer name with every known one would take too long. */
const SUGGESTED_LENGTH_MAX = 64
const principalOf = (user: string): string => principalText(userPrincipal(user))

/** Sessions and connections are not in the metadata, so a user may exist although this returns false. */
export function isNameKnown({ image, superusers }: Pick<RevokedName, 'image' | 'superusers'>, user: string): boolean {
  return (
    image.users.has(user) ||
    // The users whose groups were seen in an OAuth token.
    image.deniedGroups.has(user) ||
    image.accessRules.namesPrincipal(principalOf(user)) ||
    superusers.includes(principalOf(user)) ||
    [...image.delegationTokens.values()].some((token) => partiesOfToken(token).some(({ name }) => name === user))
  )
}

export function unknownNameWarning(revoked: RevokedName): string {
  const lacks = 'it has no password, delegation token or ACL, and has shown no token with groups'
  return `nothing is known of the user "${revoked.user}": ${lacks}; ${likelyMistake(revoked)}`
}

function likelyMistake({ user, image, superusers }: RevokedName): string {
  if (user !== user.trim()) return 'the name begins or ends with a space'
  const group = USER_GROUP_PREFIX + user
  const key = groupKeyOf(user)
  const hasMember = [...image.deniedGroups.values()].some(({ groups }) => groups.includes(key))
  if (hasMember || image.accessRules.namesPrincipal(group) || superusers.includes(group)) {
    return "it is the name of a group, which can't be revoked: revoke each member, or add a Deny ACL for the group"
  }
  const similar = [...image.users.keys(), ...image.deniedGroups.keys()].filter(
    (name) => Math.abs(name.length - user.length) <= 1,
  )
  const near = user.length > SUGGESTED_LENGTH_MAX ? undefined : nearestName(user, similar)
  return near === undefined ? 'check its spelling and case' : `did you mean ${near}?`
}

export function otherNameWarnings(revoked: RevokedName): string[] {
  const { possible, underivable } = revoked.names
  return [
    ...possible
      .filter((name) => isNameKnown(revoked, name))
      .map(
        (name) =>
          `on another listener, this user of the identity provider is ${principalOf(name)}, whose password, certificates ` +
          `and delegation tokens still work; if that is the same person, also run "chronik user revoke" for ${name}`,
      ),
    ...underivable.map(
      ({ name, prefix, nameClaim }) =>
        `listener ${name} names users by the claim ${nameClaim}; to end the password and delegation tokens under that name, ` +
        `also run "chronik user revoke" for ${prefix}<${nameClaim}>`,
    ),
  ]
}

export function superuserWarnings({ user, names, image, superusers }: RevokedName): string[] {
  const byName = [user, ...names.certain].map(principalOf).filter((principal) => superusers.includes(principal))
  const warnings = byName.map((principal) => `${principal} is in super.users; remove it from the configs of every node`)
  const prefixes = names.listeners
    .filter((listener) => listener.readsGroups)
    .map((listener) => USER_GROUP_PREFIX + listener.prefix)
  const groups = superusers.filter((superuser) => prefixes.some((prefix) => superuser.startsWith(prefix)))
  if (groups.length === 0) return warnings
  const seen = [user, ...names.certain].flatMap((name) => image.deniedGroups.get(name)?.groups ?? [])
  const own = groups.filter((group) => seen.includes(groupKeyOf(group.slice(USER_GROUP_PREFIX.length))))
  // The user may have joined a group since the last token.
  const status =
    own.length > 0 ? `is a superuser through ${own.join(', ')}` : `may be a superuser through ${groups.join(', ')}`
  return [
    ...warnings,
    `${user} ${status}, and with a new token could undo this; disable the account at the identity provider first, then revoke again`,
  ]
}
