// Listening on a host name of this machine's own. A member of a cluster may be started before its name is known, or leads to it: an
// orchestrator tells the name server of a new address only once the node runs.

import { hostPort, isAddress } from '../base/hosts.ts'
import type { Env } from '../env/env.ts'
import { type NetAddress, NetError, type Network } from '../env/network.ts'
import { retry, type RetryLoop } from '../env/retry.ts'

type World = Pick<Env, 'clock' | 'timers' | 'log'>

/** A name that is still wrong then is mistyped, or another machine's. */
const WAIT_MS_MAX = 60_000
const RETRY_MS = 200

/** What its own name may still come to. An address that is not this machine's stays so. */
function reasonToWait(error: unknown, { host }: NetAddress): string | undefined {
  if (!(error instanceof NetError) || isAddress(host)) return undefined
  if (error.code === 'ENOTFOUND') return `its own host name ${host} does not resolve`
  if (error.code === 'EAI_AGAIN') return `no DNS server responds for its own host name ${host}`
  if (error.code === 'EADDRNOTAVAIL') return `its own host name ${host} resolves to another machine`
  return undefined
}

/** Tries to listen until the name leads here, for a minute; then it fails as `listen` does. `onWaiting` is told what the node waits for. */
export async function onceNamed<T>(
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

/** The network of a member, whose ports are opened so; that of a node by itself, where a name is more likely mistyped, as it is. */
export function ownNetwork(env: Env, isMember: boolean, onWaiting: (reason: string) => void): Network {
  const { network } = env
  if (!isMember) return network
  return {
    connect: (address, options) => network.connect(address, options),
    listen: (address, onConnection, options) =>
      onceNamed(env, address, () => network.listen(address, onConnection, options), onWaiting),
  }
}
