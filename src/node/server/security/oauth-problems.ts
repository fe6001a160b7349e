// Checks the configs of OAuth and single sign-on against each other and against the listeners.

import {
  GROUPS_CLAIM_CONFIG,
  JWKS_URL_CONFIG,
  PRINCIPAL_PREFIX_CONFIG,
} from '#foundation/base/config/security/authentication-configs.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { SHARED_NAMES_CONFIG, sharesName } from '#foundation/base/config/security/oauth-provider-configs.ts'
import { GOOGLE_ISSUER, isProtectedUrl } from '#foundation/base/config/security/http-login-configs.ts'
import {
  listenerOverrideValue,
  listenerSaslConfigs,
  parseListenerConfigName,
} from '#foundation/base/config/security/listener-configs.ts'
import { type RawConfigValues, resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { validateBrokerConfigs } from '#foundation/base/config/validate.ts'
import { haveSameOAuthProvider } from '#kafka/broker/login/access-token.ts'
import { protocolUsesSasl, type SecurityProtocol } from '#foundation/security/security-protocol.ts'

interface Listener {
  readonly name: string
  readonly securityProtocol?: SecurityProtocol
}

const MECHANISMS = 'sasl.enabled.mechanisms'

/** Returns each thing that is wrong, and how to fix it. Invalid values are left to `validateBrokerConfigs`. */
export function oauthConfigProblems(listeners: readonly Listener[], texts: RawConfigValues): string[] {
  const configuredNames = [...texts].filter(([, text]) => text.trim() !== '').map(([name]) => name)
  if (!configuredNames.some((name) => /\.(oauth|oauthbearer|oidc)\./.test(name))) return []
  const relevant = new Map([...texts].filter(([name]) => /(^|\.)(sasl|oauth|oidc|public|authorizer)\./.test(name)))
  if (validateBrokerConfigs(relevant) !== undefined) return []
  const node = resolveBrokerConfigs({ staticBroker: relevant })
  const withKeys = listeners
    .filter(({ securityProtocol = 'PLAINTEXT' }) => protocolUsesSasl(securityProtocol))
    .map(({ name }) => [name.toLowerCase(), listenerSaslConfigs(relevant, name, () => node)('OAUTHBEARER')] as const)
    .filter(([, configs]) => configs[JWKS_URL_CONFIG] !== '')
  const oauthListeners = new Map(withKeys.filter(([, configs]) => configs[MECHANISMS].includes('OAUTHBEARER')))
  // A listener without a list of its own gets OAUTHBEARER if somebody adds that to the dynamic config.
  const tooOpen = withKeys
    .filter(([name]) => oauthListeners.has(name) || listenerOverrideValue(texts, name, MECHANISMS) === undefined)
    .map(([name, configs]) => recipientProblem(name, configs))
  const unenforced = configuredNames
    .filter((name) => name.includes('chronik.oauth.'))
    .filter((name) => {
      const listener = parseListenerConfigName(name)?.listener
      return listener === undefined ? oauthListeners.size === 0 : !oauthListeners.has(listener)
    })
    .map((name) => `config ${name}: it applies only to ${OAUTH_LISTENER}; configure one, or remove the setting`)
  const trusted = oauthListeners.get(node['http.oauth.listener'].toLowerCase())
  const oidc = configuredNames.find((name) => name.startsWith('http.oidc.'))
  const problem = listenerProblem(node['http.oauth.listener'], trusted) ?? (oidc && oidcProblem(oidc, trusted))
  const lacksClaim = [...oauthListeners]
    .filter(([, configs]) => configs['chronik.oauth.groups.required'] && configs[GROUPS_CLAIM_CONFIG] === '')
    .map(([name]) => `config chronik.oauth.groups.required: listener ${name} has no ${GROUPS_CLAIM_CONFIG}`)
  const idle = [...oauthListeners].map(([name, configs]) => idleConfigProblem(name, configs))
  const names = sharedPrefixProblem(oauthListeners, configuredNames) ?? missingPrefixProblem(oauthListeners)
  return [...tooOpen, ...unenforced, ...idle, ...lacksClaim, names, problem].filter((problem) => problem !== undefined)
}

/** A provider signs the tokens of all its applications, and often of all its tenants, with the same keys. */
function recipientProblem(listener: string, configs: BrokerConfigs): string | undefined {
  const issuer = configs['sasl.oauthbearer.expected.issuer']
  const hasAudience =
    configs['sasl.oauthbearer.expected.audience'].length + configs['chronik.oauth.client.ids'].length > 0
  const missing = [
    ...(issuer === '' ? ['sasl.oauthbearer.expected.issuer'] : []),
    ...(hasAudience ? [] : ['sasl.oauthbearer.expected.audience (or chronik.oauth.client.ids, if tokens have none)']),
  ]
  if (missing.length > 0) {
    return `listener ${listener}: set ${missing.join(' and ')}, or tokens for other applications would be accepted`
  }
  const limitsAccounts = configs['chronik.oauth.required.claims'].some((claim) => /^(hd|email|sub)=/.test(claim))
  if (issuer !== GOOGLE_ISSUER || limitsAccounts) return undefined
  return `listener ${listener}: add hd=YOUR-DOMAIN to chronik.oauth.required.claims, or every Google account could authenticate`
}

function idleConfigProblem(listener: string, configs: BrokerConfigs): string | undefined {
  const [name, needed] = ['chronik.oauth.application.marker', 'chronik.oauth.application.claims'] as const
  if (configs[name] === '' || configs[needed].length > 0) return undefined
  return `config ${name}: listener ${listener} also needs ${needed}`
}

/** Nothing in a token would tell the users of two providers without a prefix apart. */
function missingPrefixProblem(listeners: ReadonlyMap<string, BrokerConfigs>): string | undefined {
  const bare = [...listeners].filter(([, configs]) => configs[PRINCIPAL_PREFIX_CONFIG] === '')
  for (const [name, configs] of bare) {
    if (configs['authorizer.class.name'] === '' || sharesName(configs, '*')) continue
    const [otherName] = bare.find(([, other]) => !haveSameOAuthProvider(configs, other)) ?? []
    if (otherName === undefined) continue
    return (
      `config ${PRINCIPAL_PREFIX_CONFIG}: the provider of listener ${name} could name the users and groups of listener ` +
      `${otherName}; set listener.name.NAME.${PRINCIPAL_PREFIX_CONFIG} for one of them, or ${SHARED_NAMES_CONFIG}=* for both`
    )
  }
  return undefined
}

/**
 * The prefix is put before the user and group names of a provider's tokens. Two providers may share a prefix only if
 * the operator has given it to each of their listeners.
 */
function sharedPrefixProblem(
  listeners: ReadonlyMap<string, BrokerConfigs>,
  configuredNames: readonly string[],
): string | undefined {
  const explicit = configuredNames
    .filter((name) => name.endsWith(PRINCIPAL_PREFIX_CONFIG))
    .map((name) => parseListenerConfigName(name)?.listener)
  for (const [name, configs] of listeners) {
    for (const [otherName, other] of listeners) {
      const [prefix, otherPrefix] = [configs[PRINCIPAL_PREFIX_CONFIG], other[PRINCIPAL_PREFIX_CONFIG]]
      if (prefix === '' || !otherPrefix.startsWith(prefix) || haveSameOAuthProvider(configs, other)) continue
      if (prefix === otherPrefix && explicit.includes(name) && explicit.includes(otherName)) continue
      return (
        `config ${PRINCIPAL_PREFIX_CONFIG}: the provider of listener ${name} could name the users and groups of listener ` +
        `${otherName}; set listener.name.NAME.${PRINCIPAL_PREFIX_CONFIG}, so that neither prefix begins with the other`
      )
    }
  }
  return undefined
}

const OAUTH_LISTENER = `a SASL listener with ${JWKS_URL_CONFIG}, and with OAUTHBEARER in sasl.enabled.mechanisms`

function listenerProblem(name: string, configs: BrokerConfigs | undefined): string | undefined {
  if (name === '' || configs !== undefined) return undefined
  return `config http.oauth.listener: ${name} is not the name of ${OAUTH_LISTENER}`
}

function oidcProblem(configName: string, configs: BrokerConfigs | undefined): string | undefined {
  if (configs === undefined) return `config ${configName}: the console's login also needs http.oauth.listener`
  const missing = (['http.oidc.client.id', 'http.oidc.redirect.url'] as const).filter((name) => configs[name] === '')
  if (missing.length > 0) return `config ${configName}: the console's login also needs ${missing.join(' and ')}`
  if (configs['http.public.url'] !== '')
    return 'config http.public.url: remove it; http.oidc.redirect.url gives the address'
  if (configs['http.oidc.client.auth.method'] !== 'auto' && configs['http.oidc.client.secret.file'] === '') {
    return 'config http.oidc.client.auth.method: it also needs http.oidc.client.secret.file'
  }
  const isAudience = configs['sasl.oauthbearer.expected.audience'].includes(configs['http.oidc.client.id'])
  if (isAudience && !configs['chronik.oauth.id.tokens.enable']) {
    return (
      'config http.oidc.client.id: it is also in sasl.oauthbearer.expected.audience, so ID tokens would pass as access ' +
      'tokens; register the console as a client with another id, or set chronik.oauth.id.tokens.enable=true ' +
      'if the client serves only this cluster'
    )
  }
  if (isProtectedUrl(configs['sasl.oauthbearer.expected.issuer'])) return undefined
  return "config sasl.oauthbearer.expected.issuer: the console's login finds the provider there, so give an https URL"
}
