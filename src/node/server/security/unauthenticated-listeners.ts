// Determines which listeners accept clients without SASL authentication or a client certificate, and what
// follows from that for the HTTP port.

import { effectiveListenerConfigValue } from '#foundation/base/config/security/listener-configs.ts'
import type { RawConfigValues } from '#foundation/base/config/resolve.ts'
import { isLoopback } from '#foundation/base/hosts.ts'
import { protocolUsesSasl, protocolUsesTls } from '#foundation/security/security-protocol.ts'
import type { ChronikOptions, ListenerOptions } from '../options.ts'

export function isUnauthenticatedListener(
  { name, securityProtocol }: ListenerOptions,
  config: RawConfigValues,
): boolean {
  if (protocolUsesSasl(securityProtocol)) return false
  const auth = effectiveListenerConfigValue(config, name, 'ssl.client.auth')
  return !protocolUsesTls(securityProtocol ?? 'PLAINTEXT') || auth !== 'required'
}

export const authenticatesClients = (listeners: readonly ListenerOptions[], config: RawConfigValues): boolean =>
  listeners.some((listener) => !isUnauthenticatedListener(listener, config))

/** Whether `/metrics` needs a login and Describe on the cluster. The page names topics, groups and users. */
export function guardsMetrics(
  options: Pick<ChronikOptions, 'httpMetrics' | 'httpToken'> & { readonly listeners: readonly ListenerOptions[] },
  config: RawConfigValues,
): boolean {
  const { httpMetrics = 'auto', httpToken, listeners } = options
  if (httpMetrics !== 'auto') return httpMetrics === 'rights'
  const hasAcls = (config.get('authorizer.class.name') ?? '').trim() !== ''
  return httpToken !== undefined || hasAcls || authenticatesClients(listeners, config)
}

/** Returns a predicate that tells whether a client at `host` can reach a listener that requires no authentication. */
export function unauthenticatedHostPredicate(
  listeners: readonly ListenerOptions[],
  config: RawConfigValues,
): (host: string) => boolean {
  const open = listeners.filter((listener) => isUnauthenticatedListener(listener, config))
  const isOpenToAll = open.some(({ host }) => !isLoopback(host))
  return (host) => isOpenToAll || (open.length > 0 && isLoopback(host))
}
