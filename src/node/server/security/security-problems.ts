// Detects security configs that would silently have no effect. They fail startup, because the operator would assume
// that they are enforced.

import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { parseSuperusers } from '#foundation/base/config/security/superusers.ts'
import { tlsConfigs, TLS_FILE_CONFIGS } from '#foundation/base/config/security/tls-configs.ts'
import { parseListenerConfigName, listenerOverrideValue } from '#foundation/base/config/security/listener-configs.ts'
import { JWKS_ACCESS_CONFIGS } from '#foundation/base/config/security/authentication-configs.ts'
import { isKerberosConfig, KERBEROS_CONFIGS } from '#foundation/base/config/security/kerberos-configs.ts'
import type { RawConfigValues } from '#foundation/base/config/resolve.ts'
import { withoutSecrets } from '#foundation/base/text/redaction.ts'
import {
  protocolUsesSasl,
  protocolUsesTls,
  listenerNameImpliesSecurity,
  type SecurityProtocol,
} from '#foundation/security/security-protocol.ts'
import { oauthConfigProblems } from './oauth-problems.ts'
import { gssapiListeners, kerberosConfigProblems } from './kerberos-problems.ts'

interface Listener {
  readonly name: string
  readonly securityProtocol?: SecurityProtocol
}

/** The listener name under which the HTTP port takes per-listener configs. */
const HTTP = 'http'
const CLIENT_AUTH = 'ssl.client.auth'
const PATHS = [
  ...TLS_FILE_CONFIGS,
  JWKS_ACCESS_CONFIGS.tokenFile,
  JWKS_ACCESS_CONFIGS.caFile,
  KERBEROS_CONFIGS.keytab,
  KERBEROS_CONFIGS.configFile,
  'http.oidc.client.secret.file',
]

/** True if the config's value is a file path. Also matches the per-listener forms of the config name. */
export const isSecurityFilePathConfig = (config: string): boolean => PATHS.some((path) => config.endsWith(path))

/** Returns each thing that is wrong, and how to fix it. `placeOf` names a config in these messages. */
export function securityConfigProblems(
  listeners: readonly Listener[],
  texts: RawConfigValues,
  placeOf = (config: string): string => `config ${config}`,
): string[] {
  const open = listeners.find(
    ({ name, securityProtocol }) => securityProtocol === undefined && listenerNameImpliesSecurity(name),
  )
  if (open !== undefined) {
    return [
      `listener ${open.name}: set its securityProtocol; without one it would accept unauthenticated PLAINTEXT connections`,
    ]
  }
  const usesKerberos = gssapiListeners(listeners, texts).length > 0
  const ofConfigs = [...texts].map(([config, text]) => {
    // `kerberosConfigProblems` decides which of these may stay unused.
    if (!usesKerberos && isKerberosConfig(config)) return undefined
    const problem = perListenerProblem(listeners, config, text.trim()) ?? pathProblem(config, text)
    return problem && `${placeOf(config)}: ${problem}`
  })
  return [
    ...ofConfigs,
    clientAuthProblem(listeners, texts),
    authorizerProblem(texts),
    ...kerberosConfigProblems(listeners, texts, placeOf),
    ...oauthConfigProblems(listeners, texts),
  ].filter((problem) => problem !== undefined)
}

function pathProblem(config: string, text: string): string | undefined {
  if (!isSecurityFilePathConfig(config) || text === '') return undefined
  if (text.includes('-----BEGIN')) return 'give the path of a file, not its content'
  return text.startsWith('/') ? undefined : `give an absolute path, not ${withoutSecrets(text)}`
}

function perListenerProblem(listeners: readonly Listener[], name: string, text: string): string | undefined {
  const parsed = parseListenerConfigName(name)
  if (parsed === undefined) return undefined
  const { config } = parsed
  const isTls = Object.hasOwn(tlsConfigs, config)
  const listener = listeners.find((listener) => listener.name.toLowerCase() === parsed.listener)
  if (listener === undefined && parsed.listener === HTTP) {
    if (!isTls) return 'the HTTP port does not use SASL; remove the setting (for OAuth tokens, see http.oauth.listener)'
    return config === CLIENT_AUTH && text === 'required'
      ? 'the HTTP port also accepts passwords and the bearer token, so it never requires a client ' +
          'certificate; change this setting to requested'
      : undefined
  }
  if (listener === undefined) {
    const names = [...listeners.map((listener) => listener.name.toLowerCase()), HTTP]
    return `there is no listener ${parsed.listener}; in lower case, the listeners are ${names.join(', ')}`
  }
  const protocol = listener.securityProtocol ?? 'PLAINTEXT'
  if (isTls ? protocolUsesTls(protocol) : protocolUsesSasl(protocol)) return undefined
  // An empty value or `ssl.client.auth=none` promises no security, so it is harmless on any listener.
  if (text === '' || (config === CLIENT_AUTH && text === 'none')) return undefined
  const wanted = isTls && protocol === 'PLAINTEXT' ? 'SSL' : 'SASL_SSL'
  return (
    `listener ${listener.name} uses ${protocol}, so this ${isTls ? 'TLS' : 'SASL'} setting would not be ` +
    `enforced; set ${listener.name}:${wanted} in listener.security.protocol.map, or remove the setting`
  )
}

/**
 * Rejects a node-wide `ssl.client.auth=required` that has no effect. As in Kafka, it applies to SSL but not SASL_SSL
 * listeners.
 */
function clientAuthProblem(listeners: readonly Listener[], texts: RawConfigValues): string | undefined {
  if (texts.get(CLIENT_AUTH)?.trim() !== 'required') return undefined
  if (listeners.some(({ securityProtocol }) => securityProtocol === 'SSL')) return undefined
  const withSasl = listeners.filter(({ securityProtocol }) => securityProtocol === 'SASL_SSL')
  const undecided = withSasl.find(({ name }) => listenerOverrideValue(texts, name, CLIENT_AUTH) === undefined)
  if (withSasl.length > 0 && undecided === undefined) return undefined
  const remedy =
    undecided === undefined
      ? 'configure an SSL listener'
      : `to require certificates in addition to SASL, set listener.name.${undecided.name.toLowerCase()}.${CLIENT_AUTH}=required`
  return `config ${CLIENT_AUTH}: required applies to SSL listeners only, and this node has none; ${remedy}, or remove the setting`
}

function authorizerProblem(texts: RawConfigValues): string | undefined {
  if ((texts.get('authorizer.class.name') ?? '').trim() !== '') return undefined
  const restrictions = {
    'allow.everyone.if.no.acl.found': texts.get('allow.everyone.if.no.acl.found')?.trim().toLowerCase() === 'false',
    'super.users': parseSuperusers(texts.get('super.users') ?? '').length > 0,
  }
  const [config] = Object.entries(restrictions).find(([, isSet]) => isSet) ?? []
  if (config === undefined) return undefined
  return (
    `config ${config}: without an authorizer everybody is allowed everything; ` +
    `set authorizer.class.name=${STANDARD_AUTHORIZER}, or remove the setting`
  )
}
