// Waits until the node's host name resolves to this machine before listening on it. Orchestrators update DNS only after
// the node has started.

import { hostPort, isIpAddress } from '#foundation/base/hosts.ts'
import type { Env } from '#foundation/env/env.ts'
import { type NetAddress, NetError, type NetListener, type Network } from '#foundation/env/network.ts'
import { retry, type RetryLoop } from '#foundation/env/retry.ts'

type World = Pick<Env, 'clock' | 'timers' | 'log'>

/** How long to wait for DNS. After this, the host name is assumed to be mistyped or to belong to another machine. */
const WAIT_MS_MAX = 60_000
const RETRY_MS = 200

/**
 * Describes the error if a DNS update could fix it. Returns undefined for other errors, and if the host is an IP
 * address.
 */
function reasonToWait(error: unknown, { host }: NetAddress): string | undefined {
  if (!(error instanceof NetError) || isIpAddress(host)) return undefined
  if (error.code === 'ENOTFOUND') return `its own host name ${host} does not resolve`
  if (error.code === 'EAI_AGAIN') return `no DNS server responds for its own host name ${host}`
  if (error.code === 'EADDRNOTAVAIL') return `its own host name ${host} resolves to another machine`
  return undefined
}

/**
 * Retries `listen` for up to a minute while the host name does not resolve to this machine, then throws the last error.
 * Calls `onWaiting` whenever the reason changes.
 */
export async function listenWhenResolvable<T>(
  env: World,
  address: NetAddress,
  listen: () => Promise<T>,
  onWaiting: (reason: string) => void = () => {},
): Promise<T> {
  let said: string | undefined
  const isRetriable = (error: unknown, loop: RetryLoop): boolean => {
    const reason = reasonToWait(error, address)
    if (reason === undefined || loop.isExhausted) return false
    if (reason !== said) {
      env.log.warn('the node cannot open its port until its host name resolves to this machine; retrying', {
        address: hostPort(address),
        reason,
      })
      onWaiting(reason)
      said = reason
    }
    return true
  }
  const listening = await retry(env, { delay: RETRY_MS, timeoutMs: WAIT_MS_MAX, isRetriable }, listen)
  if (said !== undefined) onWaiting('it starts')
  return listening
}

/**
 * Returns a network whose `listen` waits for DNS if the node is a cluster member. A standalone node fails immediately,
 * because its host name is more likely just mistyped. It also logs the warning of a dual-stack listener.
 */
export function withDnsWaitOnListen(env: Env, isMember: boolean, onWaiting: (reason: string) => void): Network {
  const { network } = env
  return {
    connect: (address, options) => network.connect(address, options),
    listen: (address, onConnection, options) => {
      const listen = async (): Promise<NetListener> => {
        const listener = await network.listen(address, onConnection, options)
        if (listener.warning !== undefined) env.log.warn(listener.warning)
        return listener
      }
      return isMember ? listenWhenResolvable(env, address, listen, onWaiting) : listen()
    },
  }
}
