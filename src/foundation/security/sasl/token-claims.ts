// Decides whether the claims of a token are meant for this cluster, and whom they name. A problem continues the
// sentence "the token …", names the setting that would admit the token, and never quotes the token.

import { type GroupsClaimShape, readGroupsClaim } from './groups-claim.ts'

type Claims = Readonly<Record<string, unknown>>

export interface ClaimRules extends GroupsClaimShape {
  /** An empty issuer accepts any. */
  readonly issuer: string
  readonly additionalIssuers?: readonly string[]
  /** If these and `clientIds` are empty, any audience is accepted. */
  readonly audiences: readonly string[]
  /** The clients whose tokens need no audience. */
  readonly clientIds?: readonly string[]
  /** Each as NAME=VALUE. */
  readonly requiredClaims?: readonly string[]
  readonly nameClaim: string
  /** Refuses a name from the claim `email` if the provider says that it has not verified the address. */
  readonly refusesUnverifiedEmail?: boolean
  /** The claims that name an application, in order of precedence. */
  readonly applicationClaims?: readonly string[]
  /** False for a token that must be a person's. */
  readonly allowsApplications?: boolean
  /** NAME or NAME=VALUE. See `isApplicationToken`. */
  readonly applicationMarker?: string
  /** See `readGroupsClaim`. If it is absent or empty, users have no groups. */
  readonly groupsClaim?: string
  readonly requiresGroups?: boolean
  /** Precedes the names of the user and the groups. */
  readonly prefix?: string
}

export type RecipientRules = Pick<ClaimRules, 'issuer' | 'additionalIssuers' | 'audiences' | 'clientIds'>

interface Problem {
  readonly problem: string
}

/** Keeps the names of applications apart from those of users. */
const APPLICATION_PREFIX = 'app:'

export const isExpectedIssuer = (issuer: unknown, rules: RecipientRules): boolean =>
  rules.issuer === '' ||
  issuer === rules.issuer ||
  (rules.additionalIssuers ?? []).some((trusted) => trusted === issuer)

/** Returns undefined if the expected provider issued the token for this cluster. */
export function recipientProblem({ iss, aud, client_id: client }: Claims, rules: RecipientRules): string | undefined {
  if (!isExpectedIssuer(iss, rules)) {
    return 'has another issuer (iss); check sasl.oauthbearer.expected.issuer, or add it to chronik.oauth.additional.issuers'
  }
  const { audiences, clientIds = [] } = rules
  if (audiences.length === 0 && clientIds.length === 0) return undefined
  // An ID token always has an audience, so it can't pass by its client.
  if (aud === undefined) {
    if (clientIds.some((clientId) => clientId === client)) return undefined
    return 'has no audience (aud); request one, or add its client_id to chronik.oauth.client.ids'
  }
  if (audiences.some((audience) => [aud].flat().includes(audience))) return undefined
  return 'has another audience (aud); request one of sasl.oauthbearer.expected.audience'
}

/** The token's signature and times must have been verified. */
export function readTokenIdentity(
  claims: Claims,
  rules: ClaimRules,
): { readonly user: string; readonly groups: readonly string[] } | Problem {
  const { groupsClaim = '', requiresGroups, prefix = '' } = rules
  const problem = recipientProblem(claims, rules) ?? requiredClaimProblem(claims, rules.requiredClaims ?? [])
  if (problem !== undefined) return { problem }
  const user = nameOf(claims, rules)
  if (typeof user !== 'string') return user
  const claimed = groupsClaim === '' ? { groups: [] } : readGroupsClaim(claims, groupsClaim, requiresGroups, rules)
  return 'problem' in claimed ? claimed : { user: prefix + user, groups: claimed.groups.map((name) => prefix + name) }
}

/** Returns undefined if the rules find no name in the token. It checks nothing else. */
export function tokenUserName(claims: Claims, rules: ClaimRules): string | undefined {
  const name = nameOf(claims, rules)
  return typeof name === 'string' ? (rules.prefix ?? '') + name : undefined
}

function requiredClaimProblem(claims: Claims, required: readonly string[]): string | undefined {
  for (const [name, conditions] of Map.groupBy(required, (condition) => condition.split('=')[0]!)) {
    if (conditions.some((condition) => meets(claims, condition))) continue
    return `lacks the value of ${name} that chronik.oauth.required.claims asks for`
  }
  return undefined
}

/** `condition` is NAME or NAME=VALUE. A claim that is a list must contain the value. */
function meets(claims: Claims, condition: string): boolean {
  const [name = '', ...rest] = condition.split('=')
  const values = Object.hasOwn(claims, name) ? [claims[name]].flat() : []
  const texts = values.filter((value) => typeof value !== 'object').map(String)
  return rest.length === 0 ? texts.length > 0 : texts.includes(rest.join('='))
}

const isName = (name: unknown): name is string => typeof name === 'string' && name !== ''

function nameOf(claims: Claims, rules: ClaimRules): string | Problem {
  const { nameClaim, applicationClaims = [], applicationMarker = '' } = rules
  const name = claims[nameClaim]
  if (isName(name)) {
    if (applicationClaims.length > 0 && name.startsWith(APPLICATION_PREFIX)) {
      return {
        problem: `has a user name that begins with ${APPLICATION_PREFIX}, which chronik.oauth.application.claims reserves`,
      }
    }
    const isUnverified = nameClaim === 'email' && meets(claims, 'email_verified=false')
    return isUnverified && rules.refusesUnverifiedEmail === true ? { problem: 'has an unverified email address' } : name
  }
  const missing = `has no user name in ${nameClaim}`
  if (rules.allowsApplications === false)
    return { problem: `${missing}; add the scope that supplies it to http.oidc.scopes` }
  const application = applicationClaims.map((claim) => claims[claim]).find(isName)
  if (application === undefined) {
    return {
      problem: `${missing}; request the scope that adds it, or set chronik.oauth.application.claims for an application`,
    }
  }
  if (isApplicationToken(claims, applicationMarker)) return APPLICATION_PREFIX + application
  return {
    problem: `${missing}, and may be a person's; request the scope that adds it, or set chronik.oauth.application.marker`,
  }
}

/**
 * A person can get a token without a name by leaving out a scope, and would act as the client, free of their own
 * Denies. So it takes proof that no person is behind a token: its subject is the client (RFC 9068, section 2.2), or
 * Microsoft Entra ID says so.
 */
function isApplicationToken(claims: Claims, marker: string): boolean {
  if (marker !== '') return meets(claims, marker)
  const { sub, idtyp, oid, scp, client_id: clientId, azp, cid } = claims
  if (idtyp !== undefined) return idtyp === 'app'
  if (!isName(sub)) return false
  const isOfEntra = sub === oid && scp === undefined
  // Okta calls the client `cid`, and Auth0 adds a suffix to it.
  return (
    isOfEntra || [clientId, azp, cid].filter(isName).some((client) => sub === client || sub === `${client}@clients`)
  )
}
