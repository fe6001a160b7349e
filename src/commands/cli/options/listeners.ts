// Parses listeners, given as `NAME://host:port` or `host:port`, and their advertised addresses.

import { isWildcardAddress } from '#foundation/base/hosts.ts'
import { usageError } from '#foundation/base/failure.ts'
import { type Address, parseListenAddress, splitAddress } from '#foundation/base/parse-options.ts'
import type { PlainLogin } from '#foundation/security/sasl/plain.ts'
import {
  SECURITY_PROTOCOLS,
  type SecurityProtocol,
  listenerNameImpliesSecurity,
  securityProtocolOf,
} from '#foundation/security/security-protocol.ts'
import { advertisedListenerRequiredText } from '../start/container.ts'
import type { SettingValue } from './merge-settings.ts'

export interface Listener extends Address {
  readonly name: string
  readonly dualStack?: boolean
  /** Defaults to PLAINTEXT. */
  readonly securityProtocol?: SecurityProtocol
  readonly advertisedHost?: string
  /** Defaults to the port that the listener bound. */
  readonly advertisedPort?: number
  readonly plainUsers?: readonly PlainLogin[]
}

/** The name of a listener that was given without one. */
export const DEFAULT_LISTENER = 'PLAINTEXT'

/**
 * Parses `listeners` and, if given, `advertised.listeners` and `listener.security.protocol.map`. If `inContainer` is
 * true, errors suggest container options. `hasSecuritySettings` is true if the node has TLS or SASL settings.
 */
export function parseListeners(
  listeners: SettingValue,
  advertised: SettingValue | undefined,
  protocolMap?: SettingValue,
  inContainer = false,
  hasSecuritySettings = false,
): Listener[] {
  const bound = parseNamed(listeners, splitListenAddress)
  const protocols = parseProtocols(protocolMap)
  checkMapped([...bound.keys()], protocols, hasSecuritySettings)
  const told = advertised === undefined ? new Map<string, Partial<Address>>() : parseNamed(advertised, splitAddress)
  for (const name of told.keys()) {
    if (bound.has(name)) continue
    throw usageError(
      `${advertised?.place}: there is no listener ${name}; the listeners are ${[...bound.keys()].join(', ')}`,
    )
  }
  return [...bound].map(([name, { host, port, dualStack }]) => {
    if (port === undefined) throw usageError(`${listeners.place}: listener ${name} has no port`)
    const advertisement = told.get(name)
    if (isWildcardAddress(advertisement?.host ?? host)) {
      if (inContainer) throw usageError(advertisedListenerRequiredText({ name, port }))
      throw usageError(
        `listener ${name} is bound to ${host}, which clients cannot connect to: ` +
          `set an advertised address with --advertised-kafka ${name}://host:port`,
      )
    }
    // An unmapped listener that is named after a security protocol uses that protocol.
    const securityProtocol = protocols.get(name) ?? securityProtocolOf(name) ?? 'PLAINTEXT'
    return {
      name,
      ...(securityProtocol === 'PLAINTEXT' && !listenerNameImpliesSecurity(name) ? {} : { securityProtocol }),
      host,
      port,
      ...(dualStack && { dualStack }),
      ...(advertisement?.host === undefined ? {} : { advertisedHost: advertisement.host }),
      ...(advertisement?.port === undefined ? {} : { advertisedPort: advertisement.port }),
    }
  })
}

/**
 * Throws if a custom listener has no entry in listener.security.protocol.map, unless the node uses no security at all,
 * in which case PLAINTEXT is a safe default.
 */
function checkMapped(
  names: readonly string[],
  protocols: ReadonlyMap<string, SecurityProtocol>,
  hasSecuritySettings: boolean,
): void {
  const unmapped = names.find((name) => !protocols.has(name) && !securityProtocolOf(name))
  if (unmapped === undefined) return
  const soundsSecure = names.some((name) => /SSL|TLS|SASL|SECUR|SCRAM|OAUTH/.test(name.replace(/(IN|UN)SECUR/, '')))
  if (!hasSecuritySettings && protocols.size === 0 && !soundsSecure) return
  throw usageError(
    `listener ${unmapped} has no security protocol; add ${unmapped}:PROTOCOL to listener.security.protocol.map, ` +
      `with one of ${SECURITY_PROTOCOLS.join(', ')}`,
  )
}

/** Parses `listener.security.protocol.map`. Kafka's files also map controller listeners, which do not exist here. */
function parseProtocols(setting: SettingValue | undefined): ReadonlyMap<string, SecurityProtocol> {
  const pairs = (setting?.text ?? '').split(',').filter((pair) => pair.trim() !== '')
  return new Map(
    pairs.map((pair) => {
      const [name = '', text = ''] = pair.split(':')
      const protocol = securityProtocolOf(text)
      if (protocol !== undefined) return [name.trim().toUpperCase(), protocol]
      throw usageError(
        `${setting?.place}: "${pair.trim()}" names no protocol; write NAME:PROTOCOL with ${SECURITY_PROTOCOLS.join(', ')}`,
      )
    }),
  )
}

type SplitAddress = ReturnType<typeof splitAddress> & { readonly dualStack?: boolean }

const splitListenAddress = (text: string, place: string): SplitAddress =>
  text.startsWith(':') ? parseListenAddress(text, place) : splitAddress(text, place)

function parseNamed({ text, place }: SettingValue, split: typeof splitListenAddress): Map<string, SplitAddress> {
  const found = new Map<string, SplitAddress>()
  for (const part of text.split(',').map((item) => item.trim())) {
    const match = /^(?:([^:/]*):\/\/)?(.*)$/.exec(part)
    const name = (match?.[1] ?? DEFAULT_LISTENER).toUpperCase()
    if (!/^[A-Z][A-Z0-9_-]*$/.test(name)) throw usageError(`${place}: "${name}" is not a valid listener name`)
    if (found.has(name)) {
      throw usageError(`${place}: two listeners are named ${name}; give each a name, NAME://host:port`)
    }
    found.set(name, split(match?.[2] ?? '', place))
  }
  return found
}
