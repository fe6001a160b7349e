// The command line's requests to the identity provider: the device grant (RFC 8628), refresh and revocation. Import it lazily.

import * as openid from 'openid-client'
import { Failure } from '../../base/failure.ts'
import {
  audienceParameters,
  discoverOpenIdProvider,
  OpenIdError,
  scopeParameter,
  withOpenIdErrors,
} from '../../client/openid.ts'
import { DiskError } from '../../env/disk.ts'
import { NodeDisk } from '../../env/node/disk/node-disk.ts'
import { NodeOutgoingHttp } from '../../env/node/http/node-outgoing-http.ts'
import { NodeClock } from '../../env/node/node-clock.ts'
import { readSmallFile } from '../../env/small-file.ts'
import type { LoginProvider, LoginTokens } from './stored-logins.ts'

/** Before a SASL session re-authenticates, so that it gets a new token then. */
const REFRESH_AT_FRACTION = 0.7
/** Assumed if the provider states none. */
const DEFAULT_LIFETIME_SECONDS = 300

async function discover({ issuer, clientId, caFile }: LoginProvider): Promise<openid.Configuration> {
  try {
    const authorities = caFile === undefined ? undefined : await readSmallFile(caFile, new NodeDisk())
    return await discoverOpenIdProvider({
      http: new NodeOutgoingHttp(),
      issuer,
      clientId,
      authorities,
      usesProxy: true,
    })
  } catch (error) {
    throw error instanceof DiskError ? new Failure(`--issuer-ca-file: ${error.message}`) : error
  }
}

/** Shows the user where to confirm the login, and waits for that. Throws OpenIdError, Failure. */
export async function logInWithDeviceGrant(
  provider: LoginProvider,
  show: (url: string, code: string) => void,
): Promise<LoginTokens> {
  const config = await discover(provider)
  const server = config.serverMetadata()
  if (server.device_authorization_endpoint === undefined)
    throw new OpenIdError('refused', 'does not offer the device grant')
  const audience = audienceParameters(provider.audience)
  // Keycloak refreshes without `offline_access`, for which its users need a role. It may require PKCE in this grant too.
  const isKeycloak = server.device_authorization_endpoint.includes('/protocol/openid-connect/')
  const verifier = openid.randomPKCECodeVerifier()
  const challenge = { code_challenge: await openid.calculatePKCECodeChallenge(verifier), code_challenge_method: 'S256' }
  const defaults = (isKeycloak ? ['profile'] : ['profile', 'offline_access']).filter(
    (name) => server.scopes_supported?.includes(name) !== false,
  )
  const scope = scopeParameter(provider.scopes === undefined ? defaults : [provider.scopes])
  return withOpenIdErrors(async () => {
    const device = await openid.initiateDeviceAuthorization(config, {
      scope,
      ...audience,
      ...(isKeycloak && challenge),
    })
    show(device.verification_uri_complete ?? device.verification_uri, device.user_code)
    const parameters = { ...audience, ...(isKeycloak && { code_verifier: verifier }) }
    const response = await openid.pollDeviceAuthorizationGrant(config, device, parameters).catch((error: unknown) => {
      const hasExpired = error instanceof openid.ClientError && error.code === 'OAUTH_TIMEOUT'
      throw hasExpired ? new Failure('the code has expired; run the command again') : error
    })
    return tokensOf(response, undefined)
  })
}

/** Throws OpenIdError, Failure. */
export async function refreshLoginTokens(provider: LoginProvider, refreshToken: string): Promise<LoginTokens> {
  const config = await discover(provider)
  const audience = audienceParameters(provider.audience)
  return tokensOf(await withOpenIdErrors(() => openid.refreshTokenGrant(config, refreshToken, audience)), refreshToken)
}

/** Throws OpenIdError, Failure. */
export async function revokeRefreshToken(provider: LoginProvider, refreshToken: string): Promise<void> {
  const config = await discover(provider)
  if (config.serverMetadata().revocation_endpoint === undefined)
    throw new OpenIdError('refused', 'offers no revocation')
  await withOpenIdErrors(() => openid.tokenRevocation(config, refreshToken, { token_type_hint: 'refresh_token' }))
}

function tokensOf(response: openid.TokenEndpointResponse, previousRefreshToken: string | undefined): LoginTokens {
  const { access_token: access, refresh_token: refresh = previousRefreshToken } = response
  if (!/^[\w-]+\.[\w-]+\.[\w-]+$/.test(access)) {
    throw new OpenIdError(
      'refused',
      "issued an access token that is not a signed JWT; name the cluster's API with --audience or --scopes",
    )
  }
  const nowMs = new NodeClock().nowMs()
  const lifetimeMs = (response.expires_in ?? DEFAULT_LIFETIME_SECONDS) * 1000
  const expiresMs = nowMs + lifetimeMs
  if (refresh === undefined) return { access, refreshAtMs: expiresMs, expiresMs }
  return { access, refresh, refreshAtMs: nowMs + Math.floor(REFRESH_AT_FRACTION * lifetimeMs), expiresMs }
}
