// The configs for single sign-on on the HTTP port: OAuth tokens, and the console's login through OpenID Connect.

import { isLoopback } from '../hosts.ts'
import { listConfig, stringConfig } from './definition.ts'

/** Where the identity provider sends the browser back to. */
export const OIDC_CALLBACK_PATH = '/oidc/callback'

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

export const httpLoginConfigs = {
  'http.oauth.listener': stringConfig({
    default: '',
    documentation:
      'The OAUTHBEARER listener whose tokens the HTTP API, the schema registry and the Iceberg catalog accept too, as ' +
      '`Authorization: Bearer`. That listener must have an expected issuer and audience.',
  }),
  'http.oidc.client.id': stringConfig({
    default: '',
    documentation:
      "The console's client id at the identity provider of http.oauth.listener. Setting it turns on the login through " +
      'OpenID Connect. The client id must differ from the expected audience.',
  }),
  'http.oidc.client.secret.file': stringConfig({
    default: '',
    documentation:
      "A file with the console's client secret, read for each login. Without one, the console is a public client.",
  }),
  'http.oidc.redirect.url': stringConfig({
    default: '',
    documentation:
      `The address at which browsers reach the console, followed by ${OIDC_CALLBACK_PATH}. Register the same URL at the ` +
      'identity provider. With https, the session cookies are `Secure`.',
    refuse: (url) => (url === '' ? undefined : redirectUrlProblem(url)),
  }),
  'http.oidc.scopes': listConfig({
    default: ['openid', 'profile'],
    documentation: "The scopes that the console's login requests. `openid` is always requested.",
  }),
  'http.oidc.audience': stringConfig({
    default: '',
    documentation:
      "The audience that the console's login requests, for providers that need to be told. It is sent as the parameter " +
      '`audience`, and also as `resource` (RFC 8707) if it is a URI.',
  }),
}
