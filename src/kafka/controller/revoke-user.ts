// Revokes and reinstates users for a caller of the Kafka protocol or of the HTTP API.
//
// One person may have several user names, because listeners can add different prefixes to an identity provider's names.
// `certain` lists the names that surely belong to the same person. A copied revocation comes from another cluster, and
// keeps its original time.

import type { NodeId } from '#foundation/base/brand.ts'
import { parseSuperusers } from '#foundation/base/config/security/superusers.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { principalText, userPrincipal } from '#foundation/security/identity/principal.ts'
import {
  type NamesOfPerson,
  namesOfPerson,
  providerListenersOf,
} from '#foundation/security/identity/provider-listeners.ts'
import type { NamedRevocation, RevocationReport } from '#foundation/security/identity/revocation.ts'
import { COMMAND_OK, commandError, type CommandResult } from './commands.ts'
import type { MetadataImage } from './metadata/metadata-image.ts'
import type { MetadataView } from './metadata/metadata-view.ts'
import { principalWarningsAt } from './metadata/principal-warnings.ts'
import { isNameKnown, otherNameWarnings, superuserWarnings, unknownNameWarning } from './revocation-warnings.ts'

interface RevocationRequest {
  readonly user: string
  /** The caller's principal. */
  readonly by: string
  /** Present to copy an earlier revocation. */
  readonly notBeforeMs?: number
}

/**
 * Also revokes the user's names under the provider's other prefixes. With `refusesUnknown`, a name that may be mistyped
 * gets RESOURCE_NOT_FOUND, because the caller would believe that the person is locked out. The report is null on an error.
 */
export async function revokeAndReport(
  controller: MetadataView,
  { refusesUnknown, ...request }: RevocationRequest & { readonly refusesUnknown: boolean },
  isUp: (node: NodeId) => boolean,
): Promise<CommandResult & { readonly report: RevocationReport | null }> {
  const { user, by } = request
  const { image } = controller
  const names = namesAt(controller, user)
  // The source of a copy has its own revocation for each name.
  const otherNames = request.notBeforeMs === undefined ? [...names.certain] : []
  const refusal = [user, ...otherNames].map((name) => mistakeIn(image, { ...request, user: name })).find(Boolean)
  if (refusal !== undefined) return { ...commandError('INVALID_REQUEST', refusal), report: null }
  const subject = { user, names, image, superusers: parseSuperusers(controller.brokerConfigs()['super.users']) }
  const isKnown = [user, ...otherNames].some((name) => isNameKnown(subject, name))
  const principal = principalText(userPrincipal(user))
  const misses = principalWarningsAt(controller)(principal)
  const doubts = [...(misses === undefined ? [] : [misses]), ...(isKnown ? [] : [unknownNameWarning(subject)])]
  // A repeated request finds the revocation of the first, which may have deleted all that was known of the user.
  if (refusesUnknown && doubts.length > 0 && !image.revocations.has(user)) {
    return { ...commandError('RESOURCE_NOT_FOUND', doubts[0]!), report: null }
  }
  const { revoked, ...result } = await controller.revokeUser(request)
  if (revoked === null) return { ...result, report: null }
  const revocation = { user, notBeforeMs: revoked.notBeforeMs, by }
  let { hadPassword, delegationTokens } = revoked
  for (const name of otherNames) {
    const other = await controller.revokeUser({ user: name, by })
    if (other.revoked === null) {
      const errorMessage = `${user} was revoked, but not yet its other name ${name}. ${other.errorMessage ?? ''}`
      return { errorCode: other.errorCode, errorMessage, report: null }
    }
    hadPassword ||= other.revoked.hadPassword
    delegationTokens += other.revoked.delegationTokens
  }
  const { accessRules, brokers } = controller.image
  const isUnknown = !isKnown && !hadPassword && delegationTokens === 0
  const down = Array.from(brokers.values(), ({ nodeId }) => nodeId).filter((id) => !isUp(id))
  const warnings = [
    ...(hadPassword ? [] : doubts),
    ...down.map(
      (id) => `node ${id} can't be reached; if it still runs, it may serve the user until it is stale or back`,
    ),
    ...otherNameWarnings(subject),
    ...superuserWarnings(subject),
    ...webhookWarnings(image, [user, ...otherNames]),
  ]
  const acls = [...accessRules.matching({ ...MATCH_ALL_ACL_FILTER, principal })].length
  const oauthSkewMs = Math.max(0, ...names.listeners.map(({ skewMs }) => skewMs))
  return {
    ...COMMAND_OK,
    report: { revocation, hadPassword, delegationTokens, acls, warnings, otherNames, isUnknown, oauthSkewMs },
  }
}

/** A request that a user sent just before being revoked may arrive afterwards, and must not undo the revocation. */
export async function reinstateAnotherUser(
  controller: MetadataView,
  { user, by }: Pick<RevocationRequest, 'user' | 'by'>,
): Promise<CommandResult> {
  const names = [...namesAt(controller, user).certain, user]
  if (names.some((name) => by === principalText(userPrincipal(name)))) {
    return commandError('INVALID_REQUEST', "You can't reinstate yourself: authenticate as another user.")
  }
  const results: CommandResult[] = []
  for (const name of names) results.push(await controller.reinstateUser(name))
  const found = results.filter(({ errorCode }) => errorCode !== ErrorCode.RESOURCE_NOT_FOUND)
  return found.find(({ errorCode }) => errorCode !== ErrorCode.NONE) ?? found[0] ?? results.at(-1)!
}

/** It names no topic, because the caller may not be allowed to describe them. */
function webhookWarnings({ webhooks }: MetadataImage, users: readonly string[]): string[] {
  const principals = new Set<string | undefined>(users.map((name) => principalText(userPrincipal(name))))
  const isKnown = [...webhooks.values()].some(
    ({ current, previous }) => principals.has(current.by) || principals.has(previous?.by),
  )
  return isKnown ? ['this user has set webhook secrets, which still work; find them with "chronik webhook list"'] : []
}

const namesAt = (controller: MetadataView, user: string): NamesOfPerson =>
  namesOfPerson(providerListenersOf(controller.brokerConfigLayers().staticBroker), user)

/** Returns why the request would miss its user or lock its caller out, or undefined if it would not. */
function mistakeIn({ users }: MetadataImage, { user, by, notBeforeMs }: RevocationRequest): string | undefined {
  const isCopy = notBeforeMs !== undefined
  // A copy does not delete the password, so it can't lock out a user who has one.
  if (isCopy && users.has(user)) return undefined
  if (!isCopy && !users.has(user) && /^(User|Group|Token):/.test(user)) {
    return "Give one user's name, without User:. A group or the API token can't be revoked."
  }
  return by === principalText(userPrincipal(user))
    ? 'This would lock you out: authenticate as another user.'
    : undefined
}

export const sortedRevocationsOf = ({ revocations }: MetadataImage): NamedRevocation[] =>
  Array.from(revocations, ([user, revocation]) => ({ user, ...revocation })).toSorted((a, b) =>
    a.user < b.user ? -1 : 1,
  )
