// Determines which listeners accept clients without SASL authentication or a client certificate.

import { listenerConfigText } from '../base/config/listener-configs.ts'
import type { ConfigTexts } from '../base/config/resolve.ts'
import { isLoopback } from '../base/hosts.ts'
import { protocolUsesSasl, protocolUsesTls } from '../security/security-protocol.ts'
import type { ListenerOptions } from './options.ts'

export function isUnauthenticatedListener({ name, securityProtocol }: ListenerOptions, config: ConfigTexts): boolean {
  if (protocolUsesSasl(securityProtocol)) return false
  const auth = listenerConfigText(config, name, 'ssl.client.auth')
  return !protocolUsesTls(securityProtocol ?? 'PLAINTEXT') || auth !== 'required'
}

/** Returns a predicate that tells whether a client at `host` can reach a listener that requires no authentication. */
export function allowsUnauthenticatedFrom(
  listeners: readonly ListenerOptions[],
  config: ConfigTexts,
): (host: string) => boolean {
  const open = listeners.filter((listener) => isUnauthenticatedListener(listener, config))
  const isOpenToAll = open.some(({ host }) => !isLoopback(host))
  return (host) => isOpenToAll || (open.length > 0 && isLoopback(host))
}
