// Waits for the node's own host name before listening on it. A cluster member may start before its name resolves to it, because an
// orchestrator updates DNS only once the node runs.

import { hostPort, isIpAddress } from '../base/hosts.ts'
import type { Env } from '../env/env.ts'
import { type NetAddress, NetError, type Network } from '../env/network.ts'
import { retry, type RetryLoop } from '../env/retry.ts'

type World = Pick<Env, 'clock' | 'timers' | 'log'>

/** A name that is still wrong after this time is mistyped or belongs to another machine. */
const WAIT_MS_MAX = 60_000
const RETRY_MS = 200

/** Returns a reason to wait if a DNS update may fix the error. A wrong IP address is permanent. */
function reasonToWait(error: unknown, { host }: NetAddress): string | undefined {
  if (!(error instanceof NetError) || isIpAddress(host)) return undefined
  if (error.code === 'ENOTFOUND') return `its own host name ${host} does not resolve`
  if (error.code === 'EAI_AGAIN') return `no DNS server responds for its own host name ${host}`
  if (error.code === 'EADDRNOTAVAIL') return `its own host name ${host} resolves to another machine`
  return undefined
}

/**
 * Retries `listen` for up to a minute until the host name resolves to this machine, then fails with its error. Reports each reason to
 * `onWaiting`.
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
 * For a cluster member, wraps `listen` with `listenWhenResolvable`. A standalone node does not wait, because its name is more likely
 * mistyped.
 */
export function dnsWaitingNetwork(env: Env, isMember: boolean, onWaiting: (reason: string) => void): Network {
  const { network } = env
  if (!isMember) return network
  return {
    connect: (address, options) => network.connect(address, options),
    listen: (address, onConnection, options) =>
      listenWhenResolvable(env, address, () => network.listen(address, onConnection, options), onWaiting),
  }
}
