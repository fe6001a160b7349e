// Who calls the HTTP API: the bearer of the node's token, a user of the cluster with a password or the session of a console, who shows a
// certificate, or anybody. Whoever can get to a listener of the node without a login needs none here either.

import type { KnownUsers, PasswordChecks } from '../../broker/login/password-checks.ts'
import type { UserImage } from '../../controller/metadata/metadata-image.ts'
import type { Env } from '../../env/env.ts'
import type { HttpRequest } from '../../env/http.ts'
import { type FailedLogin, FailedLogins } from '../../security/audit.ts'
import { equalMacs, hmacSha256 } from '../../security/mac.ts'
import { ANONYMOUS, type Principal, TOKEN_BEARER } from '../../security/principal.ts'
import { ApiError } from '../errors.ts'
import { sleepFor } from '../../env/retry.ts'
import { areSame, Sessions } from './sessions.ts'
import { bearerIn, cookieIn, HTTP_LISTENER, passwordIn, type PasswordShown, viaOf } from './shown.ts'
import { SESSION_HOURS_MAX, type WayIn } from './ways.ts'

/** The users of the cluster, as the node knows them. */
export interface Accounts {
  readonly users: () => KnownUsers['users']
  readonly passwords: Pick<PasswordChecks, 'check'>
  /** How late a login that failed is answered. */
  readonly refusalDelayMs: () => number
}

export interface CallersOptions {
  readonly env: Pick<Env, 'clock' | 'log' | 'random' | 'timers'>
  /** Absent: there is none, and whatever callers send in its place counts for nothing. */
  readonly token?: string | undefined
  /** Who shows this certificate; undefined: its name says nobody. Absent: nobody is known by a certificate. */
  readonly principalOf?: ((certificate: Uint8Array) => Principal | undefined) | undefined
  /** Undefined while the node does not know its cluster. */
  readonly accounts: () => Accounts | undefined
  /** Whether a caller from there would be let in by a listener without showing who it is. */
  readonly letsIn: (host: string) => boolean
}

export interface KnownCaller {
  /** Undefined: it has to log in. */
  readonly principal: Principal | undefined
  /** What it has shown. */
  readonly by: WayIn
  /** It is still who it was: what is answered for long ends with that. */
  readonly holds: () => boolean
}

const NAME_BYTES = 6
const REFUSED = 'the login failed: the user or the password is wrong'
const always = (): boolean => true

export class Callers {
  readonly #options: CallersOptions
  readonly #sessions: Sessions
  readonly #failedLogins: FailedLogins
  /** Cookies are sent to all ports of a host, and there may be several nodes. */
  readonly #cookie: string

  constructor(options: CallersOptions) {
    const { env } = options
    this.#options = options
    this.#sessions = new Sessions(env)
    this.#failedLogins = new FailedLogins(env)
    this.#cookie = `chronik-${Buffer.from(env.random.bytes(NAME_BYTES)).toString('hex')}`
  }

  /** How callers may log in. */
  get ways(): readonly ('password' | 'token')[] {
    const hasUsers = (this.#options.accounts()?.users().size ?? 0) > 0
    return [
      ...(hasUsers ? (['password'] as const) : []),
      ...(this.#options.token === undefined ? [] : (['token'] as const)),
    ]
  }

  /** Throws ApiError where it shows something that is wrong. */
  async identify(request: HttpRequest): Promise<KnownCaller> {
    const { token, principalOf, letsIn } = this.#options
    const given = bearerIn(request)
    if (token !== undefined && given !== undefined) {
      if (!isSame(given, token)) {
        this.#audit(request, { mechanism: 'Bearer', reason: 'the token is wrong' })
        throw new ApiError('UNAUTHORIZED', 'authentication failed: the bearer token is wrong')
      }
      return { principal: TOKEN_BEARER, by: 'token', holds: always }
    }
    const password = passwordIn(request)
    // A proxy may ask for passwords of its own, and send them on to a cluster that has no users.
    if (password !== undefined && this.#knowsUsers) {
      const { user, credentials } = await this.#check(password, request)
      const holds = (): boolean => areSame(credentials, this.#credentialsOf(user))
      return { principal: { type: 'User', name: user }, by: 'password', holds }
    }
    const session = cookieIn(request, this.#cookieName(request))
    const user = session === undefined ? undefined : this.#userOf(session)
    if (session !== undefined && user !== undefined) {
      const holds = (): boolean => this.#userOf(session) === user
      return { principal: { type: 'User', name: user }, by: 'session', holds }
    }
    if (request.certificate !== undefined && principalOf !== undefined) {
      const principal = principalOf(request.certificate)
      if (principal !== undefined) return { principal, by: 'certificate', holds: always }
      const reason = 'no rule of ssl.principal.mapping.rules matches the certificate'
      this.#audit(request, { mechanism: 'TLS', reason })
      throw new ApiError('FORBIDDEN', `authentication failed: ${reason}`)
    }
    const isFree = token === undefined && letsIn(request.remoteHost)
    if (!isFree && token === undefined) this.#accounts()
    return { principal: isFree ? ANONYMOUS : undefined, by: 'nothing', holds: always }
  }

  /** Returns the cookie of a new session. Throws ApiError. */
  async logIn(request: HttpRequest, shown: PasswordShown): Promise<string> {
    const { user, credentials } = await this.#check(shown, request)
    return this.#setCookie(request, this.#sessions.open(user, credentials), SESSION_HOURS_MAX)
  }

  /** Returns a cookie that takes away the one of the session. */
  logOut(request: HttpRequest): string {
    this.#sessions.close(cookieIn(request, this.#cookieName(request)) ?? '')
    return this.#setCookie(request, '', 0)
  }

  get #knowsUsers(): boolean {
    const accounts = this.#options.accounts()
    return accounts === undefined || accounts.users().size > 0
  }

  /** Throws ApiError where it is too early to log in. */
  #accounts(): Accounts {
    const accounts = this.#options.accounts()
    if (accounts !== undefined) return accounts
    const others = 'authenticate with the token of http.token.file or a client certificate'
    throw new ApiError('NOT_READY', `the node has not loaded the users yet; ${others}`)
  }

  #credentialsOf(user: string): UserImage | undefined {
    return this.#options.accounts()?.users().get(user)
  }

  #userOf(session: string): string | undefined {
    const accounts = this.#options.accounts()
    return accounts && this.#sessions.userOf(session, accounts.users())
  }

  /** Whatever is wrong, the answer is the same, and comes equally late. */
  async #check(
    shown: PasswordShown | null,
    request: HttpRequest,
  ): Promise<{ readonly user: string; readonly credentials: UserImage }> {
    const { env } = this.#options
    const accounts = this.#accounts()
    const begunMs = env.clock.monotonicMs()
    const verdict = shown === null ? 'wrong' : await accounts.passwords.check(shown, request.remoteHost)
    const credentials = shown === null ? undefined : this.#credentialsOf(shown.user)
    // Unless it has been deleted since.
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
    const from = { host: request.remoteHost, listener: HTTP_LISTENER, via: viaOf(request) }
    this.#failedLogins.record({ ...failed, ...from })
  }

  /** With the prefix, browsers take it from nobody but this host, and only over HTTPS. */
  #cookieName({ encrypted }: HttpRequest): string {
    return encrypted === true ? `__Host-${this.#cookie}` : this.#cookie
  }

  #setCookie(request: HttpRequest, value: string, hours: number): string {
    const secure = request.encrypted === true ? '; Secure' : ''
    const name = this.#cookieName(request)
    return `${name}=${value}; Path=/; Max-Age=${hours * 3600}; HttpOnly; SameSite=Strict${secure}`
  }
}

function isSame(given: string, token: string): boolean {
  // Of one length, whatever was given: the time tells nothing.
  return equalMacs(digest(given), digest(token))
}

function digest(text: string): Uint8Array {
  return hmacSha256(new TextEncoder().encode('token'), [new TextEncoder().encode(text)])
}
