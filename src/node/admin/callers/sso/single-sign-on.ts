// Single sign-on on the HTTP port: the access tokens of one listener's identity provider, and the console's login
// there. A node loads this folder only if `http.oauth.listener` is set.
//
//   starting (tokens and sessions get 503) → serving

import type { NodeId } from '#foundation/base/brand.ts'
import { allBrokerConfigs, type BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { oauthProviderConfigs } from '#foundation/base/config/security/oauth-provider-configs.ts'
import {
  type AcceptedToken,
  type AccessTokenServices,
  jwtRulesOf,
  verifyAccessToken,
} from '#kafka/broker/login/access-token.ts'
import type { Env } from '#foundation/env/env.ts'
import type { HttpRequest } from '#foundation/env/http.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import { FailedLoginLog } from '#foundation/security/audit.ts'
import { hmacSha256 } from '#foundation/security/crypto/mac.ts'
import { clusterFingerprint } from '#foundation/security/crypto/node-fingerprint.ts'
import { userPrincipal } from '#foundation/security/identity/principal.ts'
import { isTokenRevoked } from '#foundation/security/identity/revocation.ts'
import type { ClaimRules, RecipientRules } from '#foundation/security/sasl/token-claims.ts'
import { ApiError } from '../../errors.ts'
import type { HttpLoginWay } from '../auth-methods.ts'
import type { IdentifiedCaller } from '../callers.ts'
import { HTTP_LISTENER, requestSourceOf } from '../credentials.ts'
import { ClusterSessions } from './cluster-sessions.ts'
import { ConsoleLogin } from './console-login.ts'
import { SessionGroupLists } from './group-lists.ts'
import { ClusterLogouts, type LogoutMetadata } from './logouts.ts'

export interface SingleSignOnOptions {
  readonly env: Env
  /** The name of the listener whose provider is trusted. */
  readonly listener: string
  /** Present if the console logs in through OpenID Connect. */
  readonly console?: { readonly redirectUrl: URL; readonly sessionKey: Uint8Array } | undefined
}

/** What any caller may learn, so that a client can check an address before it sends a token there. */
export interface OAuthDescription extends RecipientRules {
  /** A hash of the cluster id (`clusterFingerprint`). */
  readonly cluster: string
  /** Whether a client that people log in with may have an audience as its id. */
  readonly acceptsIdTokens?: boolean
}

interface ClusterMember {
  readonly nodeId: NodeId
  readonly calls: RpcTransport
}

interface Serving {
  readonly tokens: AccessTokenServices
  readonly metadata: LogoutMetadata
  readonly consoleLogin: ConsoleLogin | undefined
}

export class SingleSignOn {
  readonly #options: SingleSignOnOptions
  readonly #failedLogins: FailedLoginLog
  readonly #stopped = new AbortController()
  #serving: Serving | undefined

  constructor(options: SingleSignOnOptions) {
    this.#options = options
    this.#failedLogins = new FailedLoginLog(options.env)
  }

  get ways(): readonly HttpLoginWay[] {
    return this.#options.console === undefined ? ['oauth'] : ['oauth', 'oidc']
  }

  get redirectUrl(): URL | undefined {
    return this.#options.console?.redirectUrl
  }

  /** Undefined while the node is starting, and without `http.oidc.client.id`. */
  get consoleLogin(): ConsoleLogin | undefined {
    return this.#serving?.consoleLogin
  }

  serve(
    listeners: { of(name: string): AccessTokenServices },
    metadata: Serving['metadata'],
    member: ClusterMember,
  ): void {
    const { configs, ...services } = listeners.of(this.#options.listener)
    // The OAuth configs are static, and merging a listener's configs for each request would be slow.
    const fixed = configs('OAUTHBEARER')
    const consoleLogin = this.#openConsoleLogin(fixed, metadata, member)
    this.#serving = { tokens: { ...services, configs: () => fixed }, metadata, consoleLogin }
  }

  close(): void {
    this.#stopped.abort()
  }

  describe(): OAuthDescription {
    const { tokens, metadata } = this.#requireServing()
    const configs = tokens.configs('OAUTHBEARER')
    const { issuer, audiences, additionalIssuers = [], clientIds = [] } = jwtRulesOf(configs)
    return {
      cluster: clusterFingerprint(metadata.image.clusterId),
      issuer,
      audiences,
      ...(additionalIssuers.length > 0 && { additionalIssuers }),
      ...(clientIds.length > 0 && { clientIds }),
      ...(configs['chronik.oauth.id.tokens.enable'] && { acceptsIdTokens: true }),
    }
  }

  /** Throws ApiError: 401 for a bad token, and 503 for one that can't be verified now. */
  async identifyToken(request: HttpRequest, token: string): Promise<IdentifiedCaller> {
    const { metadata } = this.#requireServing()
    const accepted = await this.#verify(token).catch((error: unknown) => {
      if (error instanceof ApiError) this.#audit(request, 'Bearer', error.message)
      throw error
    })
    // `hidden` describes the user's groups that `groups` leaves out. Only their Deny ACLs apply.
    const { user, groups, hidden, expiresMs } = accepted
    const holds = (): boolean =>
      this.#options.env.clock.nowMs() < expiresMs && !isTokenRevoked(metadata.image.revocations, accepted)
    return { principal: { ...userPrincipal(user, groups), ...hidden }, by: 'oauth', holds, expiresMs }
  }

  /** Returns undefined if the request has no valid session. Throws ApiError while the node is starting. */
  async identifySession(request: HttpRequest): Promise<IdentifiedCaller | undefined> {
    if (this.#options.console === undefined || request.headers['cookie'] === undefined) return undefined
    return this.#requireServing().consoleLogin?.sessions.identify(request)
  }

  #requireServing(): Serving {
    if (this.#serving !== undefined) return this.#serving
    throw new ApiError(
      'NOT_READY',
      'the node is starting, and accepts only the token of http.token.file or a client certificate',
    )
  }

  async #verify(token: string, changedRules?: Partial<ClaimRules>): Promise<AcceptedToken> {
    const { tokens, metadata } = this.#requireServing()
    const node = { clock: this.#options.env.clock, image: () => metadata.image }
    const verdict = await verifyAccessToken(tokens, node, token, changedRules)
    if (verdict.ok) return verdict
    if (verdict.isUnchecked === true)
      throw new ApiError('NOT_READY', `authentication is not possible now: ${verdict.why}`)
    const headers = { 'www-authenticate': 'Bearer error="invalid_token"' }
    throw new ApiError('UNAUTHORIZED', `authentication failed: ${verdict.why}`, { headers })
  }

  #openConsoleLogin(
    configs: BrokerConfigs,
    metadata: Serving['metadata'],
    { nodeId, calls }: ClusterMember,
  ): ConsoleLogin | undefined {
    const { env, console } = this.#options
    if (console === undefined) return undefined
    const { clusterId } = metadata.image
    // A session's names mean something only under the settings that produced them, so a change of these ends all
    // sessions.
    const { issuer, audiences, nameClaim, groupsClaim, requiresGroups, prefix } = jwtRulesOf(configs)
    const provider = [issuer, audiences, configs['sasl.oauthbearer.jwks.endpoint.url'], configs['http.oidc.client.id']]
    const context = JSON.stringify([
      clusterId,
      provider,
      nameClaim,
      groupsClaim,
      requiresGroups,
      prefix,
      ...changedLoginConfigs(configs),
    ])
    const cookies = {
      env,
      key: hmacSha256(console.sessionKey, [Buffer.from(context)]),
      cluster: clusterFingerprint(clusterId),
      isSecure: console.redirectUrl.protocol === 'https:',
    }
    const peers = (): NodeId[] =>
      Array.from(metadata.image.brokers.values(), (node) => node.nodeId).filter((id) => id !== nodeId)
    // Holds the lists of groups that are too long for a session's cookie.
    const lists = new SessionGroupLists({ clock: env.clock, calls, peers })
    void lists.copyFromPeers()
    return new ConsoleLogin({
      env,
      configs,
      cookies,
      sessions: new ClusterSessions(
        cookies,
        () => metadata.image,
        new ClusterLogouts(env, metadata, this.#stopped.signal),
        lists,
      ),
      verify: (token) => this.#verify(token, loginRulesOf(configs)),
      onFailed: (request, reason) => this.#audit(request, 'OIDC', reason),
    })
  }

  #audit(request: HttpRequest, mechanism: 'Bearer' | 'OIDC', reason: string): void {
    const via = mechanism === 'OIDC' ? 'console' : requestSourceOf(request)
    this.#failedLogins.record({ host: request.remoteHost, listener: HTTP_LISTENER, via, mechanism, reason })
  }
}

/**
 * Only people log in to the console, so these rules never yield an application's name. An ID token has the console's
 * client as its audience.
 */
function loginRulesOf(configs: BrokerConfigs): Partial<ClaimRules> {
  const ofPerson = { allowsApplications: false }
  if (configs['http.oidc.identity.token'] === 'access') return ofPerson
  return { ...ofPerson, audiences: [configs['http.oidc.client.id']], refusesUnverifiedEmail: true }
}

/**
 * Leaves out the configs that have their default, so that the key of the sessions is that of the versions without these
 * configs.
 */
function changedLoginConfigs(configs: BrokerConfigs): (readonly [string, unknown])[] {
  const names = [...Object.keys(oauthProviderConfigs), 'http.oidc.identity.token'] as (keyof BrokerConfigs)[]
  return names
    .toSorted()
    .filter((name) => String(configs[name]) !== String(allBrokerConfigs[name]!.default))
    .map((name) => [name, configs[name]])
}
