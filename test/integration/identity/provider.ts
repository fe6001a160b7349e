// An OpenID Connect provider in this process, on `localhost`. Its login form accepts any password.

import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { SignJWT } from 'jose'
import Provider from 'oidc-provider'

export const AUDIENCE = 'urn:chronik'
export const CLIENT_SECRET = 'console secret +/%'

const BROWSER_CLIENT = {
  application_type: 'native',
  token_endpoint_auth_method: 'none',
  grant_types: ['authorization_code', 'refresh_token'],
  redirect_uris: ['http://localhost/callback', 'http://127.0.0.1/registered'],
}

export const newSigningKey = (): KeyObject => generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey

export async function startProvider(redirectUrl: string, groupsOf: Readonly<Record<string, unknown>>) {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const issuer = `http://localhost:${(server.address() as AddressInfo).port}`
  const key = newSigningKey()
  const lifetimes = ['AccessToken', 'DeviceCode', 'Grant', 'IdToken', 'Interaction', 'RefreshToken', 'Session']
  const provider = new Provider(issuer, {
    jwks: { keys: [{ ...key.export({ format: 'jwk' }), kid: 'first' }] },
    clientDefaults: { id_token_signed_response_alg: 'ES256' },
    clients: [
      { client_id: 'console', client_secret: CLIENT_SECRET, redirect_uris: [redirectUrl] },
      {
        client_id: 'cli',
        token_endpoint_auth_method: 'none',
        grant_types: ['urn:ietf:params:oauth:grant-type:device_code', 'refresh_token'],
        response_types: [],
      },
      { ...BROWSER_CLIENT, client_id: 'browser-cli' },
      { ...BROWSER_CLIENT, client_id: 'narrow-cli', scope: 'openid' },
    ],
    pkce: { required: () => true },
    ttl: Object.fromEntries(lifetimes.map((name) => [name, 900])),
    findAccount: (_: unknown, accountId: string) => ({ accountId, claims: () => ({ sub: accountId }) }),
    extraTokenClaims: (_: unknown, { accountId }: { accountId: string }) => ({ groups: groupsOf[accountId] }),
    features: {
      deviceFlow: { enabled: true },
      revocation: { enabled: true },
      resourceIndicators: {
        enabled: true,
        getResourceServerInfo: () => ({ scope: '', accessTokenFormat: 'jwt', jwt: { sign: { alg: 'ES256' } } }),
      },
    },
  })
  const state = { isDown: false, metadataChanges: {}, refreshes: 0, revocations: 0 }
  provider.on('refresh_token.consumed', () => state.refreshes++)
  provider.on('grant.revoked', () => state.revocations++)
  provider.use(async (context, next) => {
    await next()
    if (context.path.startsWith('/.well-known/')) context.body = { ...context.body, ...state.metadataChanges }
    // Clients poll every five seconds by default.
    if (context.path === '/device/auth') context.body = { ...context.body, interval: 0.05 }
  })
  const handle = provider.callback()
  server.on('request', (request, response) => (state.isDown ? request.socket.destroy() : handle(request, response)))
  return {
    issuer,
    state,
    /** Signs a token as the provider would, or with the given changes. */
    token: (sub: string, claims: object = {}, signer = key): Promise<string> =>
      new SignJWT({
        sub,
        iss: issuer,
        aud: AUDIENCE,
        exp: Math.floor(Date.now() / 1000) + 900,
        groups: groupsOf[sub],
        ...claims,
      })
        .setProtectedHeader({ alg: 'ES256', kid: 'first' })
        .sign(signer),
    stop: (): void => server.close().closeAllConnections(),
  }
}

export class CookieJar {
  readonly values = new Map<string, string>()

  store(setCookies: readonly string[]): void {
    for (const line of setCookies) {
      const [, name = '', value = ''] = /^([^=]+)=([^;]*)/.exec(line)!
      if (value === '') this.values.delete(name)
      else this.values.set(name, value)
    }
  }

  get header(): string {
    return [...this.values].map((pair) => pair.join('=')).join('; ')
  }
}

/** Submits the provider's forms as `user`. Returns the URL at which they end, or with which the browser would leave the provider. */
export async function confirmAtProvider(start: string, user: string): Promise<URL> {
  const jar = new CookieJar()
  let url = new URL(start)
  let form: URLSearchParams | undefined
  for (let step = 0; step < 20; step++) {
    if (url.origin !== new URL(start).origin) return url
    const response = await fetch(url, {
      redirect: 'manual',
      headers: { cookie: jar.header },
      ...(form && { method: 'POST', body: form }),
    })
    jar.store(response.headers.getSetCookie())
    const page = await response.text()
    if (response.status >= 400) throw new Error(`${url.href}: ${page.slice(-500)}`)
    const action = /<form[^>]* action="([^"]+)"/.exec(page)?.[1]
    const next = response.headers.get('location') ?? action
    if (next === undefined) return url
    const hidden = [...page.matchAll(/type="hidden" name="(\w+)" value="([^"]*)"/g)].map(([, name, value]) => [
      name!,
      value!,
    ])
    form =
      action === undefined
        ? undefined
        : new URLSearchParams({ ...Object.fromEntries(hidden), login: user, password: 'any' })
    url = new URL(next, url)
  }
  throw new Error(`the provider's forms do not end: ${url.href}`)
}
