// Where a client gets its OAUTHBEARER token: from an identity provider (KIP-768), or unsigned for development
// (KIP-255).

import type { Clock } from '#foundation/env/env.ts'
import type { OutgoingHttp } from '#foundation/env/outgoing-http.ts'
import { ClientError } from './client-error.ts'

/** Returns a current token. Throws ClientError `refused` if a retry would not help. */
export type TokenSource = () => Promise<string>

export interface ClientCredentials {
  readonly url: string
  readonly clientId: string
  readonly clientSecret: string
  /** If empty, no scope is requested. */
  readonly scope: string
  /** The API that the token is for, which providers such as Auth0 require. If empty, none is requested. */
  readonly audience: string
  /** The CAs of the token endpoint, in PEM. Undefined means the well-known public CAs. */
  readonly authorities: Uint8Array | undefined
}

const TIMEOUT_MS = 10_000
const RESPONSE_BYTES_MAX = 1024 * 1024
/**
 * The longest time that a token is reused for new connections. It is short because a SASL session ends when its token
 * expires.
 */
const REUSE_MS_MAX = 60_000

/** The client credentials grant of RFC 6749, section 4.4. */
export function clientCredentialsTokenSource(
  { clock, http }: { readonly clock: Clock; readonly http: OutgoingHttp },
  credentials: ClientCredentials,
): TokenSource {
  let latest: Promise<string> | undefined
  let reuseUntilMs = 0
  const renew = async (): Promise<string> => {
    let reuseMs = 0
    reuseUntilMs = Infinity
    try {
      const { token, lifetimeMs } = await requestToken(http, credentials)
      reuseMs = Math.min(lifetimeMs / 2, REUSE_MS_MAX)
      return token
    } finally {
      reuseUntilMs = clock.monotonicMs() + reuseMs
    }
  }
  return () => {
    if (latest === undefined || clock.monotonicMs() >= reuseUntilMs) latest = renew()
    return latest
  }
}

async function requestToken(
  http: OutgoingHttp,
  { url, clientId, clientSecret, scope, audience, authorities }: ClientCredentials,
): Promise<{ readonly token: string; readonly lifetimeMs: number }> {
  const endpoint = `the OAuth token endpoint at ${new URL(url).host}`
  const form = {
    grant_type: 'client_credentials',
    ...(scope === '' ? {} : { scope }),
    ...(audience === '' ? {} : { audience }),
  }
  const { status, body } = await http
    .send({
      url,
      method: 'POST',
      headers: {
        accept: 'application/json',
        authorization: `Basic ${Buffer.from(`${clientId}:${clientSecret}`).toString('base64')}`,
        'content-type': 'application/x-www-form-urlencoded',
      },
      body: new URLSearchParams(form).toString(),
      timeoutMs: TIMEOUT_MS,
      bytesMax: RESPONSE_BYTES_MAX,
      ...(authorities === undefined ? {} : { authorities }),
    })
    .catch((error: Error) => {
      throw new Error(`${endpoint}: ${error.message}`, { cause: error })
    })
  const { access_token: token, expires_in: seconds, error } = fieldsOf(body)
  if (status === 200 && typeof token === 'string') {
    return { token, lifetimeMs: (Number(seconds) || 0) * 1000 }
  }
  // Quote only an RFC 6749 error code, because free text may echo the credentials.
  const reason = typeof error === 'string' && /^[a-z_]{1,40}$/.test(error) ? `, ${error}` : ''
  const message = `${endpoint} returned no access token (HTTP status ${status}${reason})`
  if (status >= 500 || status === 429 || status === 408) throw new Error(message)
  // This is how Auth0 refuses a request without an audience, or with one that the client is not granted.
  const hint = error === 'access_denied' ? ', and the audience (sasl.oauthbearer.audience)' : ''
  throw new ClientError('refused', `${message}; check its URL, the client id and the secret${hint}`)
}

/** Returns an empty object if the body is not a JSON object. The caller then reports the HTTP status. */
function fieldsOf(body: Uint8Array): Record<string, unknown> {
  try {
    return { ...JSON.parse(new TextDecoder().decode(body)) }
  } catch {
    return {}
  }
}

/** Unsigned tokens, which only a broker without a token validator accepts. */
export function unsecuredTokenSource(clock: Clock, claims: object, lifetimeS: number): TokenSource {
  return async () => {
    const iat = Math.floor(clock.nowMs() / 1000)
    const parts = [{ alg: 'none' }, { ...claims, iat, exp: iat + lifetimeS }]
    return parts.map((part) => `${Buffer.from(JSON.stringify(part)).toString('base64url')}.`).join('')
  }
}
