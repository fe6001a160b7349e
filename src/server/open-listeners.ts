// Which listeners let in whoever connects, without a login or a certificate.

import { listenerConfigText } from '../base/config/listener-configs.ts'
import type { ConfigTexts } from '../base/config/resolve.ts'
import { isLoopback } from '../base/hosts.ts'
import { asksForLogin, encrypts } from '../security/security-protocol.ts'
import type { ListenerOptions } from './options.ts'

export function isOpen({ name, securityProtocol }: ListenerOptions, config: ConfigTexts): boolean {
  if (asksForLogin(securityProtocol)) return false
  const auth = listenerConfigText(config, name, 'ssl.client.auth')
  return !encrypts(securityProtocol ?? 'PLAINTEXT') || auth !== 'required'
}

/** Whether one from `host` can get in so. */
export function letsIn(listeners: readonly ListenerOptions[], config: ConfigTexts): (host: string) => boolean {
  const open = listeners.filter((listener) => isOpen(listener, config))
  const isOpenToAll = open.some(({ host }) => !isLoopback(host))
  return (host) => isOpenToAll || (open.length > 0 && isLoopback(host))
}
