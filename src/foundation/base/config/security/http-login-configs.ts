// The configs for single sign-on on the HTTP port: OAuth tokens, and the console's login through OpenID Connect.

import { isLoopback } from '../../hosts.ts'
import { enumConfig, listConfig, stringConfig } from '../definition.ts'

/** Where the identity provider sends the browser back to. */
export const OIDC_CALLBACK_PATH = '/oidc/callback'

export const GOOGLE_ISSUER = 'https://accounts.google.com'

/** Whether requests to the URL are safe from the network: it uses HTTPS, or HTTP to this machine. */
export function isProtectedUrl(text: string): boolean {
  if (!URL.canParse(text)) return false
  const { protocol, hostname } = new URL(text)
  return protocol === 'https:' || (protocol === 'http:' && isLoopback(hostname.replace(/^\[(.*)\]$/, '$1')))
}

function redirectUrlProblem(text: string): string | undefined {
  const origin = /^https?:/i.test(text) && URL.canParse(text) ? new URL(text).origin : 'https://chronik.example.com'
  // Providers compare the URL as text, so it must already have the form in which it is sent.
  const expected = origin + OIDC_CALLBACK_PATH
  return text === expected ? undefined : `give the console's address with the path of the callback: ${expected}`
}

function publicUrlProblem(text: string): string | undefined {
  const isRoot = /^https?:/i.test(text) && URL.canParse(text) && new URL(text).href === `${new URL(text).origin}/`
  return isRoot ? undefined : 'give an address without a path, such as https://chronik.example.com'
}

export const httpLoginConfigs = {
  'http.public.url': stringConfig({
    default: '',
    documentation:
      'The address at which browsers reach the console through a proxy. The node accepts its host name and its ' +
      'origin. With single sign-on, http.oidc.redirect.url gives that address.',
    refuse: (url) => (url === '' ? undefined : publicUrlProblem(url)),
  }),
  'http.oauth.listener': stringConfig({
    default: '',
    documentation:
      'The OAUTHBEARER listener whose tokens the HTTP API, the schema registry and the Iceberg catalog accept too.',
  }),
  'http.kerberos': enumConfig({
    default: 'loopback',
    values: ['loopback', 'all', 'off'],
    documentation:
      'From where the HTTP port accepts the Kerberos tickets of `chronik` commands: this machine, any address, or ' +
      'nowhere. The first listener that offers GSSAPI supplies the principal and the name rules.',
  }),
  'http.oidc.client.id': stringConfig({
    default: '',
    documentation:
      "The console's client id at the identity provider of http.oauth.listener. It turns on single sign-on.",
  }),
  'http.oidc.client.secret.file': stringConfig({
    default: '',
    documentation:
      "A file with the console's client secret, read for each login. Without one, the console is a public client.",
  }),
  'http.oidc.client.auth.method': enumConfig({
    default: 'auto',
    values: ['auto', 'client_secret_basic', 'client_secret_post'],
    documentation:
      'How the console sends its client secret. With `auto`, it tries the other method if the provider refuses the ' +
      'client.',
  }),
  'http.oidc.identity.token': enumConfig({
    default: 'access',
    values: ['access', 'id'],
    documentation:
      "The token from which the console's login takes the user and the groups. With `id`, everybody who can log in " +
      'to the client is authenticated, whatever the audience.',
  }),
  'http.oidc.redirect.url': stringConfig({
    default: '',
    documentation:
      `The address at which browsers reach the console, followed by ${OIDC_CALLBACK_PATH}. With https, the session ` +
      'cookies are `Secure`.',
    refuse: (url) => (url === '' ? undefined : redirectUrlProblem(url)),
  }),
  'http.oidc.scopes': listConfig({
    default: ['openid', 'profile'],
    documentation: "The scopes that the console's login requests. `openid` is always requested.",
  }),
  'http.oidc.audience': stringConfig({
    default: '',
    documentation:
      "The audience that the console's login requests, for providers that need to be told. It is sent as the " +
      'parameter `audience`, and also as `resource` (RFC 8707) if it is a URI.',
  }),
}
