// The authorization code flow with PKCE, state and nonce: the requests to the identity provider. Loaded at the first login.

import * as openid from 'openid-client'
import { JWKS_ACCESS_CONFIGS } from '../../../base/config/authentication-configs.ts'
import type { BrokerConfigs } from '../../../base/config/broker-configs.ts'
import {
  audienceParameters,
  discoverOpenIdProvider,
  OpenIdError,
  scopeParameter,
  withOpenIdErrors,
} from '../../../client/openid.ts'
import { DiskError } from '../../../env/disk.ts'
import type { Env } from '../../../env/env.ts'
import { readSmallFile } from '../../../env/small-file.ts'
import { ApiError } from '../../errors.ts'
import { readOidcClientSecret } from './client-secret.ts'

/** Anybody can begin a login, so discoveries are shared. The time is short, so that the console reports an outage itself. */
const DISCOVERY_REUSE_MS = 2_000

/** The random values that tie the provider's response to one browser's login. */
export interface CodeFlowChecks {
  readonly state: string
  readonly nonce: string
  readonly codeVerifier: string
}

type FlowEnv = Pick<Env, 'clock' | 'disk' | 'outgoingHttp'>

export class CodeFlow {
  readonly #env: FlowEnv
  readonly #configs: BrokerConfigs
  #discovery: Promise<openid.Configuration> | undefined
  #reuseUntilMs = 0

  constructor(env: FlowEnv, configs: BrokerConfigs) {
    this.#env = env
    this.#configs = configs
  }

  /** Throws ApiError. */
  authorizationUrl({ state, nonce, codeVerifier }: CodeFlowChecks, reauthenticate: boolean): Promise<string> {
    return this.#withProvider(async (provider) => {
      const parameters = {
        redirect_uri: this.#configs['http.oidc.redirect.url'],
        scope: scopeParameter(this.#configs['http.oidc.scopes']),
        state,
        nonce,
        code_challenge: await openid.calculatePKCECodeChallenge(codeVerifier),
        code_challenge_method: 'S256',
        ...audienceParameters(this.#configs['http.oidc.audience']),
        ...(reauthenticate ? { prompt: 'login' } : {}),
      }
      return openid.buildAuthorizationUrl(provider, parameters).href
    })
  }

  /** Exchanges the code in the callback's query for an access token, and discards the other tokens. Throws ApiError. */
  redeem(query: string, { state, nonce, codeVerifier }: CodeFlowChecks): Promise<string> {
    return this.#withProvider(async (provider) => {
      const callback = new URL(`${this.#configs['http.oidc.redirect.url']}?${query}`)
      const checks = { expectedState: state, expectedNonce: nonce, pkceCodeVerifier: codeVerifier }
      const audience = audienceParameters(this.#configs['http.oidc.audience'])
      return (await openid.authorizationCodeGrant(provider, callback, checks, audience)).access_token
    })
  }

  async #withProvider<T>(call: (provider: openid.Configuration) => Promise<T>): Promise<T> {
    const { clock } = this.#env
    if (this.#discovery === undefined || clock.monotonicMs() >= this.#reuseUntilMs) {
      this.#reuseUntilMs = Infinity
      this.#discovery = this.#discover().finally(() => (this.#reuseUntilMs = clock.monotonicMs() + DISCOVERY_REUSE_MS))
    }
    try {
      const provider = await this.#discovery
      return await withOpenIdErrors(() => call(provider))
    } catch (error) {
      if (error instanceof DiskError) {
        throw new ApiError(
          'NOT_READY',
          `the node can't read its client secret or the provider's CA file (${error.code})`,
        )
      }
      if (!(error instanceof OpenIdError)) throw error
      throw new ApiError(error.kind === 'unavailable' ? 'UNREACHABLE' : 'FORBIDDEN', error.message)
    }
  }

  async #discover(): Promise<openid.Configuration> {
    const { disk, outgoingHttp } = this.#env
    const configs = this.#configs
    const caFile = configs[JWKS_ACCESS_CONFIGS.caFile]
    return discoverOpenIdProvider({
      http: outgoingHttp,
      issuer: configs['sasl.oauthbearer.expected.issuer'],
      clientId: configs['http.oidc.client.id'],
      clientSecret: await readOidcClientSecret(configs, disk),
      authorities: caFile === '' ? undefined : await readSmallFile(caFile, disk),
      usesProxy: configs['chronik.sasl.oauthbearer.jwks.endpoint.proxy.enable'],
      clockSkewSeconds: configs['sasl.oauthbearer.clock.skew.seconds'],
    })
  }
}
