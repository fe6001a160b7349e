// Console sessions that every node accepts, also after a restart and while the identity provider is down (decision
// 0139). The cookie holds the user and the groups, or the digest of a long list of groups, but no permission and no
// token of the provider.

import type { MetadataImage, UserImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { HttpRequest } from '#foundation/env/http.ts'
import { auditChange, truncateForAudit } from '#foundation/security/audit.ts'
import { hmacSha256 } from '#foundation/security/crypto/mac.ts'
import { type HiddenGroups, type Principal, userPrincipal } from '#foundation/security/identity/principal.ts'
import { isTokenRevoked, type RevocableToken } from '#foundation/security/identity/revocation.ts'
import type { IdentifiedCaller } from '../callers.ts'
import { HTTP_LISTENER } from '../credentials.ts'
import { type CookieScope, EncryptedCookie } from './encrypted-cookie.ts'
import type { SessionGroupLists } from './group-lists.ts'
import type { ClusterLogouts } from './logouts.ts'

const SESSION_COOKIE = { purpose: 'session', sameSite: 'Strict', lifetimeSeconds: 3_600, partsMax: 8 } as const
/**
 * For the user and the groups, as JSON. With more, the login's response could exceed the 4 KB of headers that nginx
 * accepts.
 */
export const NAMES_IN_COOKIE_BYTES_MAX = 1_000
/** A minute longer than the session, because the clocks of nodes differ. */
const GROUP_LIST_LIFETIME_MS = (SESSION_COOKIE.lifetimeSeconds + 60) * 1000
const AUDITED_GROUPS_CHARACTERS_MAX = 4_000
const ID_BYTES = 16

/**
 * What a session keeps of the token that it was opened with. `otherNames` are the user's names on other listeners,
 * under which the user can be revoked too.
 */
interface SessionUser extends RevocableToken {
  readonly groups?: readonly string[] | undefined
  /** The groups that the user is or may be in, but that `groups` leaves out. Only their Deny ACLs apply. */
  readonly hidden?: HiddenGroups | undefined
}

interface Session extends Omit<SessionUser, 'hidden'>, Omit<HiddenGroups, 'otherGroups'> {
  readonly id: string
  /** In the cookie, this may take the place of `groups`. See `SessionGroupLists`. */
  readonly groupsDigest?: string
  /**
   * How many entries at the end of `groups` are `HiddenGroups.otherGroups`: groups that only another listener would
   * read from the token. They share the list, so that one digest covers both kinds.
   */
  readonly otherGroupCount?: number
  /** For a login with a password, a digest of the user's credentials at that time. */
  readonly credentials?: string
}

type GroupLists = Pick<SessionGroupLists, 'add' | 'find'>

export class ClusterSessions {
  readonly #scope: CookieScope
  readonly #image: () => Pick<MetadataImage, 'users' | 'revocations'>
  readonly #groupLists: GroupLists
  readonly #cookie: EncryptedCookie<Session>
  readonly #logouts: ClusterLogouts

  constructor(
    scope: CookieScope,
    image: () => Pick<MetadataImage, 'users' | 'revocations'>,
    logouts: ClusterLogouts,
    groupLists: GroupLists,
  ) {
    this.#scope = scope
    this.#image = image
    this.#logouts = logouts
    this.#groupLists = groupLists
    this.#cookie = new EncryptedCookie(scope, SESSION_COOKIE)
  }

  /** Returns Set-Cookie values. Throws ApiError if the groups don't fit. */
  open(request: HttpRequest, { user, groups, hidden = {}, issuedMs, otherNames }: SessionUser): Promise<string[]> {
    const { otherGroups, ...unknown } = hidden
    const other = otherGroups && { groups: [...(groups ?? []), ...otherGroups], otherGroupCount: otherGroups.length }
    return this.#issue(request, { id: this.#newId(), user, groups, issuedMs, otherNames, ...other, ...unknown })
  }

  /** Like `open`, for a session that also ends when its user is deleted or gets a new password. */
  openWithPassword(request: HttpRequest, user: string, credentials: UserImage): Promise<string[]> {
    return this.#issue(request, { id: this.#newId(), user, credentials: this.#digestOf(credentials) })
  }

  async identify(request: Pick<HttpRequest, 'headers'>): Promise<IdentifiedCaller | undefined> {
    const cookie = await this.#cookie.read(request)
    const session = cookie && (await this.#withGroups(cookie.value))
    if (cookie === undefined || session === undefined) return undefined
    const { expiresMs } = cookie
    const holds = (): boolean =>
      this.#scope.env.clock.nowMs() < expiresMs &&
      !this.#logouts.has(session.user, { id: session.id, expiresMs }) &&
      !this.#isRevoked(session)
    return holds() ? { principal: principalOf(session), by: 'session', holds, expiresMs } : undefined
  }

  /** Ends the session on every node, and returns the Set-Cookie values that delete it. */
  async close(request: HttpRequest): Promise<string[]> {
    const cookie = await this.#cookie.read(request)
    if (cookie === undefined) return this.#cookie.clear()
    const { value: session, expiresMs } = cookie
    const ended = { id: session.id, expiresMs: Math.ceil(expiresMs) }
    if (!this.#logouts.has(session.user, ended)) {
      const onAllNodes = await this.#logouts.add(session.user, ended)
      this.#audit(request, 'session.close', (await this.#withGroups(session)) ?? session, { onAllNodes })
    }
    return this.#cookie.clear()
  }

  async #issue(request: HttpRequest, session: Session): Promise<string[]> {
    const cookies = await this.#write(session)
    this.#audit(request, 'session.open', session)
    return cookies
  }

  async #write(session: Session): Promise<string[]> {
    const { groups, ...rest } = session
    const fits =
      Buffer.byteLength(JSON.stringify([session.user, groups, ...(session.otherNames ?? [])])) <=
      NAMES_IN_COOKIE_BYTES_MAX
    if (fits || groups === undefined) return this.#cookie.write(session)
    const groupsDigest = await this.#groupLists.add(groups, this.#scope.env.clock.nowMs() + GROUP_LIST_LIFETIME_MS)
    return this.#cookie.write({ ...rest, groupsDigest }, { isPartial: true })
  }

  /** Returns undefined if the session's groups are lost, because one of them could have a Deny. */
  async #withGroups(session: Session): Promise<Session | undefined> {
    if (session.groupsDigest === undefined) return session
    const groups = await this.#groupLists.find(session.groupsDigest)
    return groups && { ...session, groups }
  }

  /** The audit log is the only record that a session exists. */
  #audit(
    { remoteHost }: HttpRequest,
    action: 'session.open' | 'session.close',
    { id, user, groups = [] }: Session,
    more: { readonly onAllNodes?: boolean } = {},
  ): void {
    const actor = {
      principal: userPrincipal(user),
      clientHost: remoteHost,
      listener: HTTP_LISTENER,
      via: 'console',
    } as const
    const message = action === 'session.open' ? 'logged in to the console' : 'logged out of the console'
    const fields = {
      session: id,
      userGroups: truncateForAudit(groups.join(', '), AUDITED_GROUPS_CHARACTERS_MAX),
      ...more,
    }
    auditChange(this.#scope.env.log, actor, { action, message, outcome: 'done', fields })
  }

  #isRevoked(session: Session): boolean {
    const { user, credentials } = session
    const { users, revocations } = this.#image()
    if (credentials === undefined) return isTokenRevoked(revocations, session)
    // A revocation deletes the password.
    const current = users.get(user)
    return current === undefined || this.#digestOf(current) !== credentials
  }

  #newId(): string {
    return Buffer.from(this.#scope.env.random.bytes(ID_BYTES)).toString('base64url')
  }

  #digestOf(credentials: UserImage): string {
    const keys = [...credentials.keys()].toSorted().map((mechanism) => credentials.get(mechanism)!.storedKey)
    return Buffer.from(hmacSha256(this.#scope.key, keys)).toString('base64url')
  }
}

function principalOf(session: Session): Principal {
  const { user, groups = [], otherGroupCount = 0, hasUnknownGroups, unknownGroupPrefixes } = session
  const ownCount = groups.length - otherGroupCount
  return {
    ...userPrincipal(user, groups.slice(0, ownCount)),
    ...(otherGroupCount > 0 && { otherGroups: groups.slice(ownCount) }),
    ...(hasUnknownGroups && { hasUnknownGroups }),
    ...(unknownGroupPrefixes && { unknownGroupPrefixes }),
  }
}
