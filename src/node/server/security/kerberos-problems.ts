// Finds the listeners that offer SASL/GSSAPI (Kerberos), and the Kerberos configs that are missing or have no effect.

import type { RawConfigValues } from '#foundation/base/config/resolve.ts'
import { isKerberosConfig, KERBEROS_CONFIGS, listsGssapi } from '#foundation/base/config/security/kerberos-configs.ts'
import {
  effectiveListenerConfigValue,
  listenerOverrideValue,
  parseListenerConfigName,
} from '#foundation/base/config/security/listener-configs.ts'
import { protocolUsesSasl, type SecurityProtocol } from '#foundation/security/security-protocol.ts'

interface NamedListener {
  readonly name: string
  readonly securityProtocol?: SecurityProtocol
}

export function gssapiListeners(listeners: readonly NamedListener[], texts: RawConfigValues): string[] {
  return listeners
    .filter(({ securityProtocol }) => protocolUsesSasl(securityProtocol))
    .map(({ name }) => name)
    .filter((name) => listsGssapi(effectiveListenerConfigValue(texts, name, 'sasl.enabled.mechanisms')))
}

/** `placeOf` names a config in the messages. */
export function kerberosConfigProblems(
  listeners: readonly NamedListener[],
  texts: RawConfigValues,
  placeOf: (config: string) => string,
): string[] {
  const enabled = gssapiListeners(listeners, texts)
  if (enabled.length > 0) {
    return [...enabled.flatMap((listener) => listenerProblem(listener, texts) ?? []), ...misplacedRulesProblems(texts)]
  }
  const usesSasl = listeners.some(({ securityProtocol }) => protocolUsesSasl(securityProtocol))
  if (!usesSasl && listsGssapi(texts.get('sasl.enabled.mechanisms'))) {
    return [
      'config sasl.enabled.mechanisms: no listener uses SASL, so GSSAPI (Kerberos) would not be enforced; ' +
        'configure a SASL_SSL or SASL_PLAINTEXT listener, or remove the setting',
    ]
  }
  // Unused name rules only cause a warning, because version 0.6.0 started with them.
  return [...texts]
    .filter(([name, text]) => isKerberosConfig(name) && !name.endsWith(KERBEROS_CONFIGS.rules) && text.trim() !== '')
    .map(
      ([name]) =>
        `${placeOf(name)}: no listener uses Kerberos, so this setting would not be enforced; ` +
        'add GSSAPI to sasl.enabled.mechanisms of a SASL listener, or remove the setting',
    )
}

/** Name rules under another mechanism would be ignored, and the rules that apply instead may admit more principals. */
function misplacedRulesProblems(texts: RawConfigValues): string[] {
  return [...texts.keys()].flatMap((name) => {
    const { config, mechanism = 'gssapi' } = parseListenerConfigName(name) ?? {}
    if (config !== KERBEROS_CONFIGS.rules || mechanism === 'gssapi') return []
    return `config ${name}: these rules apply only to GSSAPI; write gssapi instead of ${mechanism}`
  })
}

function listenerProblem(listener: string, texts: RawConfigValues): string | undefined {
  const valueOf = (config: string): string =>
    (
      listenerOverrideValue(texts, listener, `gssapi.${config}`) ??
      effectiveListenerConfigValue(texts, listener, config) ??
      ''
    ).trim()
  const missing = [KERBEROS_CONFIGS.keytab, KERBEROS_CONFIGS.principal].filter((config) => valueOf(config) === '')
  if (missing.length > 0) {
    return (
      `listener ${listener} has GSSAPI (Kerberos) in sasl.enabled.mechanisms; set ${missing.join(' and ')}, ` +
      "or give Kafka's Krb5LoginModule entry (docs/operations/authentication.md#kerberos)"
    )
  }
  const principal = valueOf(KERBEROS_CONFIGS.principal)
  const service = /^([^/@*]+)(\/[^/@]+)?(@[^/@]+)?$/.exec(principal)?.[1]
  if (service === undefined) {
    return `listener ${listener}: ${principal} is not a single Kerberos principal; write kafka/HOST@REALM`
  }
  const expected = valueOf(KERBEROS_CONFIGS.serviceName)
  if (expected === '' || expected === service) return undefined
  return (
    `listener ${listener}: ${KERBEROS_CONFIGS.serviceName} is ${expected}, but the principal ${principal} accepts ` +
    `only tickets for the service ${service}; correct one of them`
  )
}
