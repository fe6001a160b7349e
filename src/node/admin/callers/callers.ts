// Authenticates HTTP API callers by the node's bearer token, an OAuth token, a Kerberos ticket, a password, a console
// session or a client certificate. Anonymous callers are accepted if one of the node's Kafka listeners would accept them
// without authentication. If the port offers HTTPS, callers on other machines can authenticate only over HTTPS.

import { isLoopback } from '#foundation/base/hosts.ts'
import type { KnownUsers, PasswordVerifier } from '#kafka/broker/login/password-verifier.ts'
import type { UserImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { Env } from '#foundation/env/env.ts'
import type { HttpRequest } from '#foundation/env/http.ts'
import { type FailedLogin, FailedLoginLog } from '#foundation/security/audit.ts'
import { equalMacs, hmacSha256 } from '#foundation/security/crypto/mac.ts'
import { ANONYMOUS, type Principal, HTTP_TOKEN_PRINCIPAL } from '#foundation/security/identity/principal.ts'
import {
  CREDENTIAL_REVOKED,
  isCertificateRevoked,
  isCredentialRevoked,
  type Revocations,
} from '#foundation/security/identity/revocation.ts'
import { validityEndMs } from '#foundation/security/certificates/key-store.ts'
import { ApiError } from '../errors.ts'
import { isFromLocalProxy } from '../request-guard.ts'
import { poll, sleepFor } from '#foundation/env/retry.ts'
import { hasSameCredentials, Sessions } from './sessions.ts'
import {
  bearerTokenOf,
  readRequestCookie,
  HTTP_LISTENER,
  basicCredentialsOf,
  type BasicCredentials,
  requestSourceOf,
} from './credentials.ts'
import { SESSION_HOURS_MAX, type HttpAuthMethod, type HttpLoginWay } from './auth-methods.ts'
import { type SignedTicket, signedTicketOf, ticketMessageFor, type TicketVerifier } from './kerberos-callers.ts'
import type { ConsoleLogin } from './sso/console-login.ts'
import type { SingleSignOn } from './sso/single-sign-on.ts'

/** The users of the cluster, as the node knows them. */
export interface UserAccounts {
  readonly users: () => KnownUsers['users']
  readonly passwords: Pick<PasswordVerifier, 'check'>
  /** The delay before responding to a failed login. */
  readonly refusalDelayMs: () => number
}

export interface HttpAuthenticatorOptions {
  readonly env: Pick<Env, 'clock' | 'log' | 'random' | 'timers'>
  /** The bearer token. Without it and without `sso`, any token that callers send is ignored. */
  readonly token?: string | undefined
  /** Present if `http.oauth.listener` is set. */
  readonly sso?: SingleSignOn | undefined
  /**
   * Maps a certificate to a principal, or to undefined if no rule matches. If absent, certificates do not authenticate.
   */
  readonly principalOf?: ((certificate: Uint8Array) => Principal | undefined) | undefined
  /** Returns undefined until the node has loaded the cluster metadata. */
  readonly accounts: () => UserAccounts | undefined
  /**
   * The users whose earlier credentials an operator has revoked. Returns undefined until the node has read its
   * metadata, which is earlier than for `accounts`.
   */
  readonly revocations: () => Revocations | undefined
  /** Whether a Kafka listener would accept a client from the caller's host without authentication. */
  readonly letsIn: (request: HttpRequest) => boolean
  /** Whether the port has a certificate. */
  readonly offersHttps?: boolean
  /** Whether the port asks TLS clients for a certificate. */
  readonly asksForCertificate?: boolean
  /** Present if a Kafka listener offers GSSAPI. */
  readonly kerberos?: KerberosCallers | undefined
}

export interface KerberosCallers {
  readonly verifier: TicketVerifier
  /** Whether `http.kerberos` allows tickets from the caller's host. */
  readonly allows: (request: HttpRequest) => boolean
  /** Undefined while the node is starting. */
  readonly fingerprint: () => string | undefined
}

export interface IdentifiedCaller {
  /** Undefined if the caller must log in. */
  readonly principal: Principal | undefined
  /** How the caller authenticated. */
  readonly by: HttpAuthMethod
  /** Whether the authentication is still valid. A streamed response ends when this returns false. */
  readonly holds: () => boolean
  /** Wall-clock time. Present for an OAuth token, and for a session that is valid on every node. */
  readonly expiresMs?: number
}

const NAME_BYTES = 6
/** How often a long request checks that its caller is still authenticated. */
const LOGIN_CHECK_MS = 500
const REFUSED = 'the login failed: the user or the password is wrong'
const HINTS = {
  token: 'send the token of http.token.file as Authorization: Bearer TOKEN',
  password: 'send the name and the password of a user as Authorization: Basic',
  oauth: 'send an access token of the identity provider as Authorization: Bearer TOKEN',
}
const NO_WAY_HINT =
  'this port accepts no password or token yet; set http.token.file on the node, or create a user with "chronik user add"'
export const HTTPS_FOR_LOGINS =
  'callers on other machines must authenticate over HTTPS, which this port offers; use https://, also from a proxy'
const always = (): boolean => true

export class HttpAuthenticator {
  readonly #options: HttpAuthenticatorOptions
  /** Parsing a certificate takes longer than a small request, and a connection's requests share their certificate. */
  readonly #certificateEnds = new WeakMap<Uint8Array, number>()
  readonly #tokenDigest: Uint8Array | undefined
  readonly #sessions: Sessions
  readonly #failedLogins: FailedLoginLog
  /** The cookie name is random, because browsers send cookies to all ports of a host, which may run several nodes. */
  readonly #cookie: string

  constructor(options: HttpAuthenticatorOptions) {
    const { env } = options
    this.#options = options
    this.#tokenDigest = options.token === undefined ? undefined : digest(options.token)
    this.#sessions = new Sessions(env)
    this.#failedLogins = new FailedLoginLog(env)
    this.#cookie = `chronik-${Buffer.from(env.random.bytes(NAME_BYTES)).toString('hex')}`
  }

  /** The authentication methods that this node accepts. */
  get ways(): readonly HttpLoginWay[] {
    const hasUsers = (this.#options.accounts()?.users().size ?? 0) > 0
    return [
      ...(hasUsers ? (['password'] as const) : []),
      ...(this.#options.token === undefined ? [] : (['token'] as const)),
      ...(this.#options.sso?.ways ?? []),
    ]
  }

  /** Tells a caller without credentials what this port accepts. */
  hintFor(request: HttpRequest): string {
    const { asksForCertificate, kerberos } = this.#options
    const accepted = this.ways.flatMap((way) => (way === 'oidc' ? [] : HINTS[way]))
    if (asksForCertificate === true) accepted.push('present a client certificate over HTTPS')
    const hint = accepted.join(', or ') || NO_WAY_HINT
    if (kerberos === undefined) return hint
    const condition = kerberos.allows(request) ? '' : ', and from this address only with http.kerberos=all'
    return `${hint}; Kerberos tickets are accepted only from chronik commands with sasl.mechanism=GSSAPI${condition}`
  }

  /**
   * Whether the request must be repeated over HTTPS, because it has credentials or would be asked for some. A challenge
   * or a login form would make the caller send its password in the clear.
   */
  needsHttps(request: HttpRequest): boolean {
    if (!this.#isExposed(request)) return false
    return request.headers['authorization'] !== undefined || !this.#admitsAnonymous(request)
  }

  /** The principal for which this caller may present a ticket. */
  kerberosPrincipalFor(request: HttpRequest): string | undefined {
    const { kerberos } = this.#options
    return kerberos?.allows(request) === true ? kerberos.verifier.principal : undefined
  }

  get sso(): SingleSignOn | undefined {
    return this.#options.sso
  }

  /** Throws ApiError if the node has no login through OpenID Connect, or is still starting. */
  consoleLogin(): ConsoleLogin {
    const login = this.sso?.consoleLogin
    if (login !== undefined) return login
    if (this.ways.includes('oidc')) throw new ApiError('NOT_READY', 'the node is starting; try again')
    throw new ApiError('NOT_FOUND', 'this node has no single sign-on for the console (http.oidc.client.id)')
  }

  /**
   * `shown` replaces Basic credentials, whose name can't have a colon. Throws ApiError if the credentials are invalid.
   */
  async identify(request: HttpRequest, shown?: BasicCredentials): Promise<IdentifiedCaller> {
    const { token, sso, principalOf } = this.#options
    const presented = bearerTokenOf(request)
    if (this.#tokenDigest !== undefined && presented !== undefined) {
      if (equalMacs(digest(presented), this.#tokenDigest))
        return { principal: HTTP_TOKEN_PRINCIPAL, by: 'token', holds: always }
      if (sso === undefined) {
        this.#audit(request, { mechanism: 'Bearer', reason: 'the token is wrong' })
        throw new ApiError('UNAUTHORIZED', 'authentication failed: the bearer token is wrong')
      }
    }
    // An empty or malformed token is a bad token too, and must not fall back to anonymous access.
    if (sso !== undefined && /^Bearer/i.test(request.headers['authorization'] ?? '')) {
      return sso.identifyToken(request, presented ?? '')
    }
    const ticket = signedTicketOf(request)
    if (ticket !== undefined) return this.#identifyTicket(request, ticket)
    const password = shown ?? basicCredentialsOf(request)
    // Ignore the password if the cluster has no users, because it may be a proxy's own password that was forwarded.
    if (password !== undefined && this.#knowsUsers) {
      const { user, credentials } = await this.#check(password, request)
      const holds = (): boolean => hasSameCredentials(credentials, this.#credentialsOf(user))
      return { principal: { type: 'User', name: user }, by: 'password', holds }
    }
    const ofCluster = sso && (await sso.identifySession(request))
    if (ofCluster !== undefined) return ofCluster
    const session = readRequestCookie(request, this.#cookieName(request))
    const user = session === undefined ? undefined : this.#userOf(session)
    if (session !== undefined && user !== undefined) {
      const holds = (): boolean => this.#userOf(session) === user
      return { principal: { type: 'User', name: user }, by: 'session', holds }
    }
    if (request.certificate !== undefined && principalOf !== undefined) {
      const principal = principalOf(request.certificate)
      if (principal !== undefined) return this.#identifyCertificate(request, principal, request.certificate)
      const reason = 'no rule of ssl.principal.mapping.rules matches the certificate'
      this.#audit(request, { mechanism: 'TLS', reason })
      throw new ApiError('FORBIDDEN', `authentication failed: ${reason}`)
    }
    const isFree = this.#admitsAnonymous(request)
    if (!isFree && token === undefined) this.#accounts()
    return { principal: isFree ? ANONYMOUS : undefined, by: 'nothing', holds: always }
  }

  /** Returns a signal that is aborted when the caller disconnects, its authentication ends, or the response is sent. */
  watchExchange(request: HttpRequest, { holds }: IdentifiedCaller): AbortSignal | undefined {
    const exchange = request.watchExchange?.()
    if (exchange === undefined || exchange.aborted || holds === always) return exchange
    const ended = new AbortController()
    exchange.addEventListener('abort', () => ended.abort())
    void poll(this.#options.env, { delay: LOGIN_CHECK_MS, signal: exchange }, () => !holds()).then(() => ended.abort())
    return ended.signal
  }

  /** Returns the cookies of a new session. Throws ApiError. */
  async logIn(request: HttpRequest, shown: BasicCredentials): Promise<readonly string[]> {
    const { user, credentials } = await this.#check(shown, request)
    const login = this.sso?.consoleLogin
    // At the console's public address, a load balancer may send the next request to another node.
    if (login?.isAtPublicAddress(request) === true) return login.sessions.openWithPassword(request, user, credentials)
    const cookie = this.#setCookie(request, this.#sessions.open(user, credentials), SESSION_HOURS_MAX)
    return [cookie, ...((await login?.sessions.close(request)) ?? [])]
  }

  /** Closes the session and returns the Set-Cookie values that delete its cookies. */
  async logOut(request: HttpRequest): Promise<readonly string[]> {
    this.#sessions.close(readRequestCookie(request, this.#cookieName(request)) ?? '')
    return [this.#setCookie(request, '', 0), ...((await this.sso?.consoleLogin?.sessions.close(request)) ?? [])]
  }

  #admitsAnonymous(request: HttpRequest): boolean {
    const { token, sso, letsIn } = this.#options
    return token === undefined && letsIn(request) && (sso === undefined || !isFromLocalProxy(request, sso.redirectUrl))
  }

  /** Whether the request crossed a network in the clear, although it could have used HTTPS. */
  #isExposed({ encrypted, remoteHost }: HttpRequest): boolean {
    return this.#options.offersHttps === true && encrypted !== true && !isLoopback(remoteHost)
  }

  /** Throws ApiError if the certificate is revoked, or has expired since the TLS handshake. */
  #identifyCertificate(request: HttpRequest, principal: Principal, certificate: Uint8Array): IdentifiedCaller {
    const expiresMs = this.#certificateEnds.get(certificate) ?? validityEndMs(certificate)
    this.#certificateEnds.set(certificate, expiresMs)
    const hasExpired = (): boolean => this.#options.env.clock.nowMs() >= expiresMs
    const holds = (): boolean => {
      const revocations = this.#options.revocations()
      return !hasExpired() && (revocations === undefined || !isCertificateRevoked(revocations, principal, certificate))
    }
    if (holds()) return { principal, by: 'certificate', holds }
    const reason = hasExpired() ? 'the client certificate has expired' : CREDENTIAL_REVOKED
    this.#audit(request, { mechanism: 'TLS', user: principal.name, reason })
    // A renewed certificate takes a new handshake.
    throw new ApiError('UNAUTHORIZED', `authentication failed: ${reason}`, { headers: { connection: 'close' } })
  }

  /** Throws ApiError. As on the Kafka listeners, only the log says why a ticket is refused. */
  async #identifyTicket(request: HttpRequest, ticket: SignedTicket): Promise<IdentifiedCaller> {
    const { kerberos, revocations } = this.#options
    if (kerberos?.allows(request) !== true) {
      throw new ApiError('UNAUTHORIZED', `authentication failed: ${this.hintFor(request)}`)
    }
    const fingerprint = kerberos.fingerprint()
    if (fingerprint === undefined) throw new ApiError('NOT_READY', 'the node is starting; try again')
    const verdict = await kerberos.verifier.verify(ticket, ticketMessageFor(fingerprint), request.remoteHost)
    if (verdict.kind === 'refused') {
      this.#audit(request, { mechanism: 'GSSAPI', reason: verdict.why })
      throw verdict.isUnchecked === true
        ? new ApiError(
            'NOT_READY',
            'the node can not verify the Kerberos ticket now, as when its keytab is missing; its log says why',
          )
        : new ApiError('UNAUTHORIZED', "authentication failed: the Kerberos ticket is refused; the node's log says why")
    }
    const { user } = verdict
    const holds = (): boolean => {
      const known = revocations()
      return known !== undefined && !isCredentialRevoked(known, user, undefined)
    }
    if (holds()) return { principal: { type: 'User', name: user }, by: 'kerberos', holds }
    this.#audit(request, { mechanism: 'GSSAPI', user, reason: CREDENTIAL_REVOKED })
    throw new ApiError('UNAUTHORIZED', `authentication failed: ${CREDENTIAL_REVOKED}`)
  }

  get #knowsUsers(): boolean {
    const accounts = this.#options.accounts()
    return accounts === undefined || accounts.users().size > 0
  }

  /** Throws ApiError if the node has not loaded the users yet. */
  #accounts(): UserAccounts {
    const accounts = this.#options.accounts()
    if (accounts !== undefined) return accounts
    const certificate = this.#options.asksForCertificate === true ? ' or a client certificate' : ''
    const others = `authenticate with the token of http.token.file${certificate}`
    throw new ApiError('NOT_READY', `the node has not loaded the users yet; ${others}`)
  }

  #credentialsOf(user: string): UserImage | undefined {
    return this.#options.accounts()?.users().get(user)
  }

  #userOf(session: string): string | undefined {
    const accounts = this.#options.accounts()
    return accounts && this.#sessions.userOf(session, accounts.users())
  }

  /** Verifies a password. An unknown user and a wrong password get the same response after the same delay. */
  async #check(
    shown: BasicCredentials | null,
    request: HttpRequest,
  ): Promise<{ readonly user: string; readonly credentials: UserImage }> {
    // A login form has its password in the body, where `needsHttps` does not look.
    if (this.#isExposed(request)) throw new ApiError('HTTPS_REQUIRED', HTTPS_FOR_LOGINS)
    const { env } = this.#options
    const accounts = this.#accounts()
    const begunMs = env.clock.monotonicMs()
    const verdict = shown === null ? 'wrong' : await accounts.passwords.check(shown, request.remoteHost)
    const credentials = shown === null ? undefined : this.#credentialsOf(shown.user)
    // The user may have been deleted during the check.
    if (typeof verdict !== 'string' && shown !== null && credentials !== undefined) {
      return { user: shown.user, credentials }
    }
    const reason =
      verdict === 'unchecked'
        ? 'too many password checks are queued'
        : 'there is no such user, or the password is wrong'
    const user = credentials === undefined ? undefined : shown?.user
    this.#audit(request, { mechanism: 'Basic', user, reason })
    if (verdict === 'unchecked') {
      throw new ApiError('TOO_MANY_LOGINS', 'too many authentications are in progress; try again')
    }
    const leftMs = accounts.refusalDelayMs() - (env.clock.monotonicMs() - begunMs)
    await sleepFor(env.timers, Math.max(0, leftMs))
    throw new ApiError('UNAUTHORIZED', REFUSED)
  }

  #audit(request: HttpRequest, failed: Omit<FailedLogin, 'host' | 'listener' | 'via'>): void {
    const from = { host: request.remoteHost, listener: HTTP_LISTENER, via: requestSourceOf(request) }
    this.#failedLogins.record({ ...failed, ...from })
  }

  /** With the `__Host-` prefix, browsers accept the cookie only from this host and only over HTTPS. */
  #cookieName({ encrypted }: HttpRequest): string {
    return encrypted === true ? `__Host-${this.#cookie}` : this.#cookie
  }

  #setCookie(request: HttpRequest, value: string, hours: number): string {
    // The origin shows that a proxy has terminated TLS.
    const isHttps = request.encrypted === true || request.headers['origin']?.startsWith('https:') === true
    const secure = isHttps ? '; Secure' : ''
    const name = this.#cookieName(request)
    return `${name}=${value}; Path=/; Max-Age=${hours * 3600}; HttpOnly; SameSite=Strict${secure}`
  }
}

const DIGEST_KEY = Buffer.from('token')

/** Tokens are compared by digests of one length, so that the timing reveals nothing about them. */
const digest = (text: string): Uint8Array => hmacSha256(DIGEST_KEY, [Buffer.from(text)])
