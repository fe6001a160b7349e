// The configs for SASL authentication and delegation tokens, with Kafka's names (BrokerSecurityConfigs).

import { booleanConfig, intConfig, listConfig, longConfig, passwordConfig, stringConfig } from '../definition.ts'
import { httpLoginConfigs, isProtectedUrl } from './http-login-configs.ts'
import { oauthProviderConfigs } from './oauth-provider-configs.ts'
import { kerberosListenerConfigs, kerberosProcessConfigs } from './kerberos-configs.ts'

const positive = (ms: number): string | undefined => (ms > 0 ? undefined : 'give 1 or more')

function keysUrlProblem(url: string): string | undefined {
  if (/^file:\/\/\/[^%?#]+$/.test(url)) return undefined
  const { protocol, username, password } = URL.canParse(url)
    ? new URL(url)
    : { protocol: '', username: '', password: '' }
  if (protocol !== 'https:' && protocol !== 'http:') return 'give https://host/path or file:///path'
  if (username !== '' || password !== '')
    return `leave out the user and the password; for a bearer token, set ${JWKS_ACCESS_CONFIGS.tokenFile}`
  return isProtectedUrl(url) ? undefined : 'use https: over http, an attacker on the network could substitute the keys'
}

export const SASL_MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER', 'GSSAPI'] as const

export const JWKS_URL_CONFIG = 'sasl.oauthbearer.jwks.endpoint.url'
export const JWKS_ACCESS_CONFIGS = {
  tokenFile: 'chronik.sasl.oauthbearer.jwks.endpoint.token.file',
  caFile: 'chronik.sasl.oauthbearer.jwks.endpoint.ca.file',
} as const

export const GROUPS_CLAIM_CONFIG = 'chronik.oauth.groups.claim'
export const PRINCIPAL_PREFIX_CONFIG = 'chronik.oauth.principal.prefix'

function groupsClaimProblem(claim: string): string | undefined {
  if (/^\$[.[]/.test(claim))
    return 'JSONPath is not supported; give a name, or a JSON pointer such as /realm_access/roles'
  return claim.startsWith('/') && /~(?![01])/.test(claim) ? 'in a JSON pointer, write ~ as ~0' : undefined
}

/** Each of these configs can also be set for a single listener, with the prefix `listener.name.NAME.`. */
export const saslConfigs = {
  'sasl.enabled.mechanisms': listConfig({
    default: ['SCRAM-SHA-256', 'SCRAM-SHA-512'],
    dynamic: 'per-broker',
    values: SASL_MECHANISMS,
    documentation:
      'The SASL mechanisms that clients may use. PLAIN sends the password itself, so use it with TLS. GSSAPI ' +
      '(Kerberos) can be listed only at startup.',
    refuse: (mechanisms) => (mechanisms.length === 0 ? 'name at least one mechanism' : undefined),
  }),
  'sasl.server.max.receive.size': intConfig({
    default: 524_288,
    documentation: 'The largest request that a client may send before it has authenticated, in bytes.',
  }),
  'connection.failed.authentication.delay.ms': intConfig({
    default: 100,
    min: 0,
    importance: 'low',
    documentation: 'How long the response to a failed authentication is delayed.',
  }),
  'connections.max.reauth.ms': longConfig({
    default: 0,
    documentation:
      'The lifetime of a SASL session. A client that has not re-authenticated by then is disconnected at its next ' +
      "request (KIP-368). With 0, only a token's expiry ends it.",
  }),
  [JWKS_URL_CONFIG]: stringConfig({
    default: '',
    documentation:
      "The identity provider's JSON Web Key Set (JWKS): an https URL, or a file as file:///path, which is read " +
      'again when it changes. Plain http is accepted only for this machine, because a forged response could ' +
      'authenticate anybody.',
    refuse: (url) => (url === '' ? undefined : keysUrlProblem(url)),
  }),
  [JWKS_ACCESS_CONFIGS.tokenFile]: stringConfig({
    default: '',
    documentation:
      'A file with a bearer token for the JWKS endpoint, such as the token of a Kubernetes service account. It is ' +
      'read for each request. A listener with its own JWKS URL does not inherit it.',
  }),
  [JWKS_ACCESS_CONFIGS.caFile]: stringConfig({
    default: '',
    documentation:
      'A PEM file with the CAs to trust for the JWKS endpoint, instead of the public CAs. It is read for each ' +
      'request.',
  }),
  'chronik.sasl.oauthbearer.jwks.endpoint.proxy.enable': booleanConfig({
    default: false,
    documentation: 'Whether requests to the JWKS endpoint honour HTTPS_PROXY and NO_PROXY.',
  }),
  'sasl.oauthbearer.jwks.endpoint.refresh.ms': longConfig({
    default: 3_600_000,
    refuse: positive,
    documentation:
      'How often the JWKS is fetched. A token with an unknown key also causes a fetch, at most every five seconds.',
  }),
  'sasl.oauthbearer.jwks.endpoint.retry.backoff.ms': longConfig({
    default: 100,
    refuse: positive,
    documentation: 'The wait after a failure to fetch the JWKS. It doubles with each further failure.',
  }),
  'sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms': longConfig({
    default: 10_000,
    refuse: positive,
    documentation: 'The longest wait between two attempts to fetch the JWKS.',
  }),
  'sasl.oauthbearer.expected.issuer': stringConfig({
    default: '',
    documentation: 'The issuer (`iss`) that a token must have. A listener with a JWKS needs it.',
  }),
  'sasl.oauthbearer.expected.audience': listConfig({
    default: [],
    documentation:
      "A token's audience (`aud`) must include one of these. A listener with a JWKS needs it, or " +
      'chronik.oauth.client.ids.',
  }),
  'sasl.oauthbearer.sub.claim.name': stringConfig({
    default: 'sub',
    documentation: 'The claim of a token that holds the user name.',
  }),
  [GROUPS_CLAIM_CONFIG]: stringConfig({
    default: '',
    documentation:
      "The claim of a token that lists the user's groups, which ACLs and super.users name as `Group:NAME`. Give " +
      "the claim's name, or a JSON pointer such as `/realm_access/roles`.",
    refuse: groupsClaimProblem,
  }),
  'chronik.oauth.groups.required': booleanConfig({
    default: false,
    documentation: 'Whether a token without the groups claim is refused.',
  }),
  [PRINCIPAL_PREFIX_CONFIG]: stringConfig({
    default: '',
    documentation:
      'A prefix for the user and group names of tokens: with `sso:`, alice becomes `User:sso:alice`. See also ' +
      'chronik.oauth.shared.names.',
    refuse: (prefix) => (prefix.includes(';') ? 'leave out the semicolon, which separates super.users' : undefined),
  }),
  ...oauthProviderConfigs,
  ...kerberosListenerConfigs,
  'sasl.oauthbearer.clock.skew.seconds': intConfig({
    default: 30,
    refuse: (seconds) => (seconds < 0 ? 'give 0 or more' : undefined),
    documentation: "How far the identity provider's clock may differ from the node's.",
  }),
}

export const authenticationConfigs = {
  ...saslConfigs,
  ...kerberosProcessConfigs,
  ...httpLoginConfigs,
  'delegation.token.secret.key': passwordConfig({
    documentation:
      'The key that signs delegation tokens, the same on all nodes. Without it, they are disabled, and changing it ' +
      'invalidates them. Make it long and random, or the holder of one token could guess it and derive the others.',
  }),
  'delegation.token.max.lifetime.ms': longConfig({
    default: 604_800_000,
    min: 1,
    documentation: 'The maximum lifetime of a delegation token, however often it is renewed.',
  }),
  'delegation.token.expiry.time.ms': longConfig({
    default: 86_400_000,
    min: 1,
    documentation: 'How long a delegation token is valid before it must be renewed.',
  }),
  'delegation.token.expiry.check.interval.ms': longConfig({
    default: 3_600_000,
    min: 1,
    importance: 'low',
    documentation: 'How often expired delegation tokens are removed. They are rejected even before that.',
  }),
  'chronik.delegation.tokens.max': intConfig({
    default: 10_000,
    min: 1,
    max: 20_000,
    documentation: 'The maximum number of delegation tokens in the cluster.',
  }),
  'chronik.audit.topic': stringConfig({
    default: '',
    documentation: 'The topic to which the node also writes its audit log, as JSON.',
    refuse: (name) =>
      /^[\w.-]{0,249}$/.test(name) && !/^\.{1,2}$/.test(name) ? undefined : 'it is not a valid topic name',
  }),
  'chronik.users.max': intConfig({
    default: 100_000,
    min: 1,
    documentation: 'The maximum number of SCRAM users in the cluster.',
  }),
}
