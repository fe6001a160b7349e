// The SASL state machine of one connection, from handshake to principal. The reason for a failure is only logged: every
// failing client gets the same error after the same delay.
//
//   handshake → tokens → done        (with `connections.max.reauth.ms`, the client may repeat this any number of times)

import { assert } from '#foundation/base/assert.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import { tryDecodeUtf8 } from '#foundation/base/try-parse.ts'
import type { Clock, Random, Timers } from '#foundation/env/env.ts'
import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { QuietLog } from '#foundation/env/quiet-log.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { FailedLoginLog } from '#foundation/security/audit.ts'
import type { DelegationToken } from '#foundation/security/identity/delegation-token.ts'
import { type Principal, userPrincipal } from '#foundation/security/identity/principal.ts'
import { isCredentialRevoked } from '#foundation/security/identity/revocation.ts'
import { isListedPlainLogin, type PlainLogin, readPlainToken } from '#foundation/security/sasl/plain.ts'
import {
  isScramCredentialCurrent,
  type ScramCredential,
  type ScramMechanism,
} from '#foundation/security/sasl/scram-credential.ts'
import { ScramServer } from '#foundation/security/sasl/scram-server.ts'
import type { TokenSecrets } from '../token-secrets.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { authenticateBearerToken } from './bearer-step.ts'
import { decoyCredentialFor, type KnownUsers, type PasswordVerifier } from './password-verifier.ts'
import {
  EMPTY_SASL_TOKEN,
  type SaslExchange,
  type SaslExchangeFactory,
  type SaslSuccess,
  type SaslStepResult,
} from './step.ts'
import type { AccessTokenServices } from './access-token.ts'
import type { JwksCache } from './jwks-cache.ts'
import type { ProviderGroups } from './provider-groups.ts'

export type Mechanism = 'PLAIN' | 'OAUTHBEARER' | 'GSSAPI' | ScramMechanism

export interface SaslLoginServices {
  readonly env: { readonly clock: Clock; readonly timers: Timers; readonly random: Random }
  /** The listener's configs, including the overrides for `mechanism` if given. */
  readonly configs: (mechanism?: Mechanism) => BrokerConfigs
  readonly users: () => KnownUsers & Pick<MetadataImage, 'delegationTokens' | 'features' | 'revocations'>
  readonly passwords: PasswordVerifier
  /** If given, PLAIN accepts these users instead of the cluster's. */
  readonly plainUsers?: readonly PlainLogin[] | undefined
  /** Present if the listener offers GSSAPI. */
  readonly beginKerberos?: SaslExchangeFactory | undefined
  readonly tokenKeys: JwksCache
  readonly providerGroups: Pick<ProviderGroups, 'ofAccessToken' | 'otherNamesOf' | 'ofDelegationToken'>
  readonly takenNameProblem: AccessTokenServices['takenNameProblem']
  readonly tokenSecrets: TokenSecrets
  readonly quietLog: QuietLog
  /** The audit log. */
  readonly failedLogins: Pick<FailedLoginLog, 'record'>
}

export interface SaslLoginOptions extends SaslLoginServices {
  readonly listener: string
  readonly clientHost: string
  /** Called after each successful authentication or re-authentication. */
  readonly onDone: (principal: Principal) => void
  /** Called after a failure. The connection must close once the pending response has been sent. */
  readonly onRefused: () => void
}

export interface SaslResponse {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
  readonly token: Uint8Array
  /** 0 if the session lasts as long as the connection. */
  readonly sessionLifetimeMs: number
}

type State =
  | { readonly kind: 'before' }
  | {
      readonly kind: 'tokens'
      readonly mechanism: Mechanism
      /** True if tokens are sent raw, without SaslAuthenticate framing. */
      readonly bare: boolean
      readonly scram: ScramServer | undefined
      readonly kerberos: SaslExchange | undefined
    }
  | { readonly kind: 'done' }
  | { readonly kind: 'refused' }

/**
 * `counts` returns whether the credential is still valid. `hidden` describes the user's groups that the credential does
 * not show, but whose Deny ACLs still apply.
 */
type VerifiedIdentity = Omit<SaslSuccess, 'kind' | 'token'>

const TOKEN_IS_GONE = { kind: 'refused', why: 'the delegation token has expired' } as const
const WRONG_PASSWORD = { kind: 'refused', why: 'there is no such user, or the password is wrong' } as const
/** The syntax of mechanism names in RFC 4422. */
const MECHANISM_NAME = /^[A-Z0-9_-]{1,20}$/
const NONCE_BYTES = 24
const FAILED = 'Authentication failed: the user, the password or the token is wrong.'
const KERBEROS_FAILED = "Authentication failed: the Kerberos ticket or its user was refused; the broker's log says why."

export class SaslLogin {
  readonly #options: SaslLoginOptions
  #state: State = { kind: 'before' }
  #principal: Principal | undefined
  #mechanism: Mechanism | undefined
  /**
   * The claimed user name, for the log. Kept only if that user exists, since an unknown name may be a password in the
   * wrong field.
   */
  #claimed: string | undefined
  #expiresMs = Infinity
  /** Returns whether the credential that the client presented is still valid. */
  #isCredentialValid = (): boolean => true

  constructor(options: SaslLoginOptions) {
    this.#options = options
  }

  get isDone(): boolean {
    return this.#principal !== undefined
  }

  /** True if the session expires, so that the client must re-authenticate. */
  get hasExpiry(): boolean {
    return this.#expiresMs !== Infinity
  }

  /** True once the session's lifetime has ended. */
  get isExpired(): boolean {
    if (this.#options.env.clock.monotonicMs() >= this.#expiresMs) return true
    // A delegation token can be expired or deleted before the session's lifetime ends, so check that it is still valid.
    return this.#principal?.isByToken === true && !this.#isCredentialValid()
  }

  /** The principal, if its credential has been deleted, replaced or revoked. Otherwise undefined. */
  get revoked(): Principal | undefined {
    return this.#isCredentialValid() ? undefined : this.#principal
  }

  /** The mechanism with which the client has authenticated. Undefined until then. */
  get mechanism(): Mechanism | undefined {
    return this.#mechanism
  }

  get expectsRawTokens(): boolean {
    return this.#state.kind === 'tokens' && this.#state.bare
  }

  /** True from the connection's first SaslHandshake until the client has authenticated. */
  get isInFirstExchange(): boolean {
    return this.#state.kind === 'tokens' && !this.isDone
  }

  /** Handles SaslHandshake. `bare` is true if raw tokens follow (version 0). */
  async handshake(
    name: string,
    { bare }: { readonly bare: boolean },
  ): Promise<{ readonly errorCode: ErrorCode; readonly mechanisms: readonly string[] }> {
    const mechanisms = this.#options.configs()['sasl.enabled.mechanisms']
    const begunMs = this.#options.env.clock.monotonicMs()
    const isOther = this.#mechanism !== undefined && this.#mechanism !== name
    if (this.#state.kind === 'tokens' || (this.isDone && (bare || isOther))) {
      await this.#refuse('the SASL handshake is not allowed in this state', begunMs)
      return { errorCode: ErrorCode.ILLEGAL_SASL_STATE, mechanisms: [] }
    }
    if (!mechanisms.includes(name)) {
      const named = MECHANISM_NAME.test(name) ? name : undefined
      await this.#refuse('the mechanism is not enabled', begunMs, named)
      return { errorCode: ErrorCode.UNSUPPORTED_SASL_MECHANISM, mechanisms }
    }
    const mechanism = name as Mechanism
    const isScram = mechanism === 'SCRAM-SHA-256' || mechanism === 'SCRAM-SHA-512'
    const scram = isScram ? this.#scram(mechanism) : undefined
    const kerberos = mechanism === 'GSSAPI' ? this.#options.beginKerberos?.(this.#options.clientHost) : undefined
    this.#state = { kind: 'tokens', mechanism, bare, scram, kerberos }
    return { errorCode: ErrorCode.NONE, mechanisms }
  }

  /**
   * Returns undefined if the token could not be checked. The connection then closes without a response, which makes
   * clients retry.
   */
  async authenticate(token: Uint8Array): Promise<SaslResponse | undefined> {
    const begunMs = this.#options.env.clock.monotonicMs()
    try {
      return await this.#authenticate(token, begunMs)
    } catch (error) {
      // Tokens are untrusted input, so an unexpected error must affect only this connection.
      const cause = stackOfError(error)
      this.#options.quietLog.warn('SASL authentication failed unexpectedly; please report this', { cause })
      await this.#refuse('an internal error', begunMs)
      return undefined
    }
  }

  async #authenticate(token: Uint8Array, begunMs: number): Promise<SaslResponse | undefined> {
    const state = this.#state
    if (state.kind !== 'tokens') {
      await this.#refuse('SaslAuthenticate was received without a handshake', begunMs)
      return refusedAnswer(ErrorCode.ILLEGAL_SASL_STATE, null)
    }
    const step = await this.#step(state, token)
    if (step.kind === 'goes-on') return this.#answer(step.token, 0)
    const why = step.kind === 'refused' ? step.why : this.#rejectionReason(step)
    if (step.kind === 'refused' || why !== undefined) {
      await this.#refuse(why ?? '', begunMs, state.mechanism)
      if (step.kind === 'refused' && step.isUnchecked === true) return undefined
      return refusedAnswer(
        ErrorCode.SASL_AUTHENTICATION_FAILED,
        state.mechanism === 'GSSAPI' ? KERBEROS_FAILED : FAILED,
      )
    }
    const lifetimeMs = this.#lifetimeMsOf(step, state.mechanism)
    this.#state = { kind: 'done' }
    this.#mechanism = state.mechanism
    const isByToken = step.isByToken === true ? { isByToken: true as const } : {}
    this.#principal = { ...userPrincipal(step.user, step.groups), ...step.hidden, ...isByToken }
    // Count the session lifetime from now, not from the request, because clients count it from the response.
    this.#expiresMs = this.#options.env.clock.monotonicMs() + (lifetimeMs ?? Infinity)
    this.#isCredentialValid = step.counts ?? (() => true)
    this.#options.onDone(this.#principal)
    return this.#answer(step.token, lifetimeMs ?? 0)
  }

  #answer(token: Uint8Array, sessionLifetimeMs: number): SaslResponse {
    return { errorCode: ErrorCode.NONE, errorMessage: null, token, sessionLifetimeMs }
  }

  /**
   * The time until the configured re-authentication or the token's expiry, whichever is first. Undefined if unlimited.
   */
  #lifetimeMsOf({ expiresMs = Infinity }: SaslSuccess, mechanism: Mechanism): number | undefined {
    const { configs, env } = this.#options
    const configuredMs = configs(mechanism)['connections.max.reauth.ms']
    const leftMs = Math.min(
      configuredMs > 0 ? configuredMs : Infinity,
      Math.max(1, Math.ceil(expiresMs - env.clock.nowMs())),
    )
    return leftMs === Infinity ? undefined : leftMs
  }

  /** Returns the reason to reject a client whose credentials were verified, or undefined to accept it. */
  #rejectionReason({ user, counts }: SaslSuccess): string | undefined {
    if (this.#principal !== undefined && this.#principal.name !== user) {
      return 'the client re-authenticated as another user'
    }
    return counts?.() === false ? 'the credential was revoked' : undefined
  }

  async #step(
    { scram, kerberos, mechanism }: Extract<State, { kind: 'tokens' }>,
    token: Uint8Array,
  ): Promise<SaslStepResult> {
    const { env, users } = this.#options
    if (mechanism === 'OAUTHBEARER')
      return authenticateBearerToken(this.#options, { clock: env.clock, image: users }, token)
    if (mechanism === 'GSSAPI') {
      assert(kerberos !== undefined, 'GSSAPI is enabled only at startup, which prepares the listener')
      const step = await kerberos.step(token)
      if (step.kind !== 'proven') return step
      this.#claimed = step.user
      return { ...step, ...this.#byCredentialOfUnknownAge(step.user) }
    }
    if (scram !== undefined) {
      const answer = scram.step(tryDecodeUtf8(token) ?? '')
      if (answer.kind === 'refused') return answer
      const said = { token: new TextEncoder().encode(answer.text) }
      if (answer.kind === 'goes-on') return { kind: 'goes-on', ...said }
      const shown = answer.isToken ? this.#byToken(answer.user) : this.#byPassword(answer.user, answer.credential)
      return shown === undefined ? TOKEN_IS_GONE : { kind: 'proven', ...said, ...shown }
    }
    const login = readPlainToken(token)
    if (login === undefined) return { kind: 'refused', why: 'the PLAIN message is malformed' }
    const { plainUsers } = this.#options
    if (plainUsers !== undefined) {
      this.#claimed = plainUsers.find(({ user }) => user === login.user)?.user
      if (!isListedPlainLogin(plainUsers, login)) return WRONG_PASSWORD
      return { kind: 'proven', token: EMPTY_SASL_TOKEN, ...this.#byCredentialOfUnknownAge(login.user) }
    }
    this.#claim(login.user)
    const verdict = await this.#options.passwords.check(login, this.#options.clientHost)
    if (verdict === 'unchecked') {
      return { kind: 'refused', why: 'too many password checks are queued', isUnchecked: true }
    }
    if (verdict === 'wrong') return WRONG_PASSWORD
    return { kind: 'proven', token: EMPTY_SASL_TOKEN, ...this.#byPassword(login.user, verdict) }
  }

  #claim(user: string): void {
    this.#claimed = this.#options.users().users.has(user) ? user : undefined
  }

  /** Nothing tells when a Kerberos key or a password in the node's configs was set, so any revocation covers it. */
  #byCredentialOfUnknownAge(user: string): VerifiedIdentity {
    const { users } = this.#options
    return { user, counts: () => !isCredentialRevoked(users().revocations, user, undefined) }
  }

  #byPassword(user: string, credential: ScramCredential): VerifiedIdentity {
    const { users } = this.#options
    return { user, counts: () => isScramCredentialCurrent(credential, users().users.get(user)) }
  }

  /** Returns undefined if the delegation token was deleted or has expired. */
  #byToken(id: string): VerifiedIdentity | undefined {
    const { users, env, providerGroups } = this.#options
    const known = (): DelegationToken | undefined => {
      const token = users().delegationTokens.get(id)
      return token !== undefined && token.expiresMs > env.clock.nowMs() ? token : undefined
    }
    const token = known()
    if (token === undefined) return undefined
    const { owner, expiresMs } = token
    const hidden = providerGroups.ofDelegationToken(owner.name)
    return { user: owner.name, hidden, isByToken: true, expiresMs, counts: () => known() !== undefined }
  }

  #scram(mechanism: ScramMechanism): ScramServer {
    const { env, users, tokenSecrets } = this.#options
    return new ScramServer({
      mechanism,
      nonce: Buffer.from(env.random.bytes(NONCE_BYTES)).toString('base64url'),
      credentialOf: ({ user, isToken }) => {
        if (!isToken) this.#claim(user)
        // Always compute the decoy credential (a fake that no password matches), so that timing does not reveal which
        // users exist. The `\0` prefix gives token ids their own decoys; otherwise comparing the salts for one name as
        // user and as token id would reveal whether that user exists.
        const decoy = decoyCredentialFor(users(), mechanism, isToken ? `\0${user}` : user)
        const known = isToken ? tokenSecrets.credentialOf(mechanism, user) : users().users.get(user)?.get(mechanism)
        return known ?? decoy
      },
    })
  }

  /** Records a failure, and resolves once the failed-authentication delay has elapsed since `begunMs`. */
  async #refuse(reason: string, begunMs: number, mechanism?: string): Promise<void> {
    const { env, configs, quietLog, failedLogins, listener, clientHost, onRefused } = this.#options
    this.#state = { kind: 'refused' }
    quietLog.warn('a SASL client was rejected', { client: clientHost, listener, mechanism, reason })
    failedLogins.record({ host: clientHost, listener, mechanism, user: this.#claimed, reason })
    const tookMs = env.clock.monotonicMs() - begunMs
    const delayMs = configs()['connection.failed.authentication.delay.ms'] - tookMs
    await sleepFor(env.timers, Math.max(0, delayMs))
    onRefused()
  }
}

function refusedAnswer(errorCode: ErrorCode, errorMessage: string | null): SaslResponse {
  return { errorCode, errorMessage, token: EMPTY_SASL_TOKEN, sessionLifetimeMs: 0 }
}
