// Per-listener configs, as in Kafka. For the listener LAN, `listener.name.lan.ssl.keystore.location` overrides
// `ssl.keystore.location`, and `listener.name.lan.oauthbearer.connections.max.reauth.ms` overrides both shorter forms
// for that SASL mechanism.

import { assert } from '../../assert.ts'
import { allBrokerConfigs, type BrokerConfigs } from '../broker/broker-configs.ts'
import type { AnyConfigDefinition, ConfigTable, ConfigValue } from '../definition.ts'
import { tlsConfigs } from './tls-configs.ts'
import { JWKS_ACCESS_CONFIGS, JWKS_URL_CONFIG, SASL_MECHANISMS, saslConfigs } from './authentication-configs.ts'
import { oauthProviderConfigs, PROVIDER_SPECIFIC_CONFIGS } from './oauth-provider-configs.ts'
import { parseConfig } from '../parse.ts'
import type { RawConfigValues } from '../resolve.ts'
import { isKerberosConfig, KERBEROS_CONFIGS } from './kerberos-configs.ts'

const PREFIX = 'listener.name.'
const PROVIDER_CONFIGS = ['sasl.oauthbearer.expected.issuer', JWKS_URL_CONFIG]
const perListenerConfigs: ConfigTable = { ...tlsConfigs, ...saslConfigs }
const PER_LISTENER = new RegExp(
  `^listener\\.name\\.([^.]+)\\.(?:(${SASL_MECHANISMS.join('|').toLowerCase()})\\.)?(.+)$`,
)

export interface ListenerConfigName {
  /** The listener name. Both `listener` and `mechanism` are lower case. */
  readonly listener: string
  readonly mechanism?: string
  readonly config: string
}

/** Splits a per-listener config name into its parts. Returns undefined for any other name. */
export function parseListenerConfigName(name: string): ListenerConfigName | undefined {
  const [, listener = '', mechanism, config = ''] = PER_LISTENER.exec(name) ?? []
  if (!Object.hasOwn(perListenerConfigs, config)) return undefined
  if (mechanism === undefined) return { listener, config }
  const applies =
    config === 'connections.max.reauth.ms' ||
    // The name rules are accepted under any mechanism.
    config === KERBEROS_CONFIGS.rules ||
    (mechanism === 'gssapi' && isKerberosConfig(config)) ||
    (mechanism === 'oauthbearer' && /\.oauth(bearer)?\./.test(config))
  return applies ? { listener, mechanism, config } : undefined
}

/** Looks up the definition of a static broker config, including its per-listener forms. */
export function staticConfigDefinition(name: string): AnyConfigDefinition | undefined {
  const config = parseListenerConfigName(name)?.config ?? name
  return Object.hasOwn(allBrokerConfigs, config) ? allBrokerConfigs[config] : undefined
}

/** Returns the listener's override, else the broker-wide value, else undefined. */
export function effectiveListenerConfigValue(
  texts: RawConfigValues,
  listener: string,
  config: string,
): string | undefined {
  return listenerOverrideValue(texts, listener, config) ?? texts.get(config)
}

/** Returns the listener's own override, without falling back to the broker-wide value. */
export function listenerOverrideValue(texts: RawConfigValues, listener: string, config: string): string | undefined {
  return texts.get(`${PREFIX}${listener.toLowerCase()}.${config}`)
}

/**
 * The effective configs of a SASL listener, optionally for one mechanism. `texts` are the validated static configs;
 * `ofNode` returns the broker-wide configs, which can change at runtime.
 */
export function listenerSaslConfigs(
  texts: RawConfigValues,
  listener: string,
  ofNode: () => BrokerConfigs,
): (mechanism?: string) => BrokerConfigs {
  const common = overridesOf(texts, listener, undefined)
  const byMechanism = new Map<string | undefined, Overrides>(
    SASL_MECHANISMS.map((name) => [name, { ...common, ...overridesOf(texts, listener, name) }]),
  )
  return (mechanism) => {
    const overrides = byMechanism.get(mechanism) ?? common
    return Object.keys(overrides).length === 0 ? ofNode() : { ...ofNode(), ...overrides }
  }
}

type Overrides = Record<string, ConfigValue>

function overridesOf(texts: RawConfigValues, listener: string, mechanism?: string): Overrides {
  const overrides: Overrides = {}
  const prefix = mechanism === undefined ? '' : `${mechanism.toLowerCase()}.`
  for (const [config, definition] of Object.entries(saslConfigs as ConfigTable)) {
    const text = listenerOverrideValue(texts, listener, prefix + config)
    if (text === undefined) continue
    // With `honoured: false`, a value that is valid in Kafka passes even if Chronik does not support it.
    const parsed = parseConfig(config, definition, text, { honoured: false })
    assert(parsed.ok, () => `${config} of listener ${listener} was not validated`)
    overrides[config] = parsed.value
  }
  // A listener with its own JWKS URL does not inherit the token file, which would leak the token to another identity
  // provider.
  const hasOwnUrl = Object.hasOwn(overrides, JWKS_URL_CONFIG)
  const tokenFile = JWKS_ACCESS_CONFIGS.tokenFile
  if (hasOwnUrl && listenerOverrideValue(texts, listener, tokenFile) === undefined) {
    overrides[tokenFile] ??= ''
  }
  if (PROVIDER_CONFIGS.some((config) => Object.hasOwn(overrides, config) && overrides[config] !== texts.get(config))) {
    for (const config of PROVIDER_SPECIFIC_CONFIGS) {
      const isOwn = listenerOverrideValue(texts, listener, config) !== undefined
      if (!isOwn) overrides[config] ??= oauthProviderConfigs[config].default
    }
  }
  return overrides
}
